//! Authentication and authorization. Fails closed: without a known key, access is denied.
//!
//! A request needs the [`Access`] that its endpoint declares. The cluster's first key, configured or drawn,
//! has the id `bootstrap` and may do everything; all other keys have the form `id.secret`. Records need a
//! right instead, which `admin` includes and other keys are granted. A person shows a [token](super::tokens) instead of
//! a key.

use std::net::IpAddr;
use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::header::AUTHORIZATION;
use axum::http::{Extensions, HeaderMap, HeaderValue};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use chronik_admin_types::API_KEY_HEADER;
use chronik_admin_types::ErrorCode::{KeyUnknown, Unauthorized};
use chronik_admin_types::v1::{ADMIN_API_CLIENT, Access, BOUND_HEADER, Right, Role};
use chronik_config::settings::METRICS_REQUIRE_KEY;
use chronik_kafka::{ClientLogin, LoginSecret};
use chronik_metadata::{FIRST_KEY, MetadataImage};
use chronik_node::data::access::keys::{ENABLE_ACLS, FirstKey, has_expired, id_of, proven_key};
use chronik_util::unauthenticated::ConnectionHandle;
use chronik_util::{CommandLine, now_ms};
use parking_lot::Mutex;
use subtle::ConstantTimeEq;
use tokio::time::Instant;

use crate::access::{DeclaredAccess, topic_in_path};
use crate::api_error::ApiError;
use crate::call::{Call, Server};
use crate::forward::{Forwarded, SERVED_BY};
use crate::limiter::FailureLimiter;
use crate::principal::Principal;
use crate::records::action_of;
use crate::tokens::identify_holder;

/// The address that a request comes from. It is one of the request's extensions.
#[derive(Debug, Clone, Copy)]
pub(super) struct PeerAddress(pub IpAddr);

/// The state that authentication needs. Cheap to clone.
#[derive(Clone)]
pub(super) struct Authenticator {
    server: Arc<Server>,
    failures: Arc<Mutex<FailureLimiter>>,
}

impl Authenticator {
    pub(super) fn new(server: Arc<Server>) -> Self {
        Self { server, failures: Arc::new(Mutex::new(FailureLimiter::new(Instant::now()))) }
    }

    /// Returns the principal of a request's key or token. A configured key can look like a token, so keys go first.
    async fn authenticate(&self, headers: &HeaderMap) -> Result<Principal, ApiError> {
        let by_key =
            identify(Some(&self.server.context.metadata.image()), &self.server.access.first_key(), headers);
        match offered_token(headers) {
            Some(token) if by_key.is_err() => identify_holder(&self.server.access, token).await,
            _ => by_key,
        }
    }

    fn admit(
        &self,
        request: &Request,
        authenticated: Result<Principal, ApiError>,
        access: Access,
    ) -> Result<Principal, ApiError> {
        let extensions = request.extensions();
        let forwarded = extensions.get::<Forwarded>();
        let peer = extensions.get::<PeerAddress>().map(|peer| peer.0);
        let note = |refusal: &ApiError, key: Option<&str>| {
            self.server.rejected.note(refusal.status(), peer, request.method(), request.uri(), key);
        };
        let principal = authenticated
            .map_err(|refusal| {
                let peer = peer.filter(|_| *refusal.code() == Unauthorized);
                let wait = peer.and_then(|peer| self.failures.lock().failed(peer, Instant::now()).err());
                wait.map_or(refusal, ApiError::too_many_failures)
            })
            .inspect_err(|refusal| note(refusal, offered(request.headers()).and_then(id_of)))?;
        let host = host_of(extensions);
        if forwarded.is_none() && !principal.has_token() {
            record_key_use(&self.server, &principal.key_id, &host);
        }
        let role = if is_self_service(access, &principal) { Role::Read } else { access.admitted_role() };
        allow_binding(&self.server, &principal)
            .and_then(|()| allow(&principal, role))
            .inspect_err(|refusal| note(refusal, Some(&principal.key_id)))?;
        if let Some(right) = access.right()
            && let Err(refusal) = allow_right(&principal, right)
        {
            note(&refusal, Some(&principal.key_id));
            let topic = topic_in_path(request).unwrap_or_default();
            self.server
                .record_requests
                .log
                .begin(&principal, host, action_of(right), topic, None)
                .fail(refusal.code().as_str());
            return Err(refusal);
        }
        Ok(principal)
    }
}

/// Middleware that lets a request pass only with a key whose role suffices.
pub(super) async fn require_key(
    State((authenticator, declared)): State<(Authenticator, Arc<DeclaredAccess>)>,
    mut request: Request,
    next: Next,
) -> Response {
    let access = declared.of(&request);
    let forwarded = request.extensions().get::<Forwarded>().map(|forwarded| forwarded.0.clone());
    let authenticated = match forwarded {
        Some(principal) => Ok(principal),
        None => authenticator.authenticate(request.headers()).await,
    };
    match authenticator.admit(&request, authenticated, access) {
        Ok(principal) => {
            if let Some(handle) = request.extensions().get::<Arc<ConnectionHandle>>() {
                handle.mark_authenticated();
            }
            let is_bound = principal.kafka_principal.is_some();
            request.extensions_mut().insert(principal);
            request.extensions_mut().insert(access);
            let mut response = next.run(request).await;
            if is_bound {
                response.headers_mut().insert(BOUND_HEADER, HeaderValue::from_static("true"));
            }
            let served_by = HeaderValue::from(authenticator.server.context.id());
            response.headers_mut().entry(SERVED_BY).or_insert(served_by);
            response
        }
        Err(refusal) => refusal.into_response(),
    }
}

/// Middleware for the metrics, which need a key only if the node demands one. With ACLs, a key decides which names they
/// have, so a wrong one is rejected: the reader would otherwise not notice that it gets only totals.
pub(super) async fn accept_key(
    State(state): State<(Authenticator, Arc<DeclaredAccess>)>,
    request: Request,
    next: Next,
) -> Response {
    let server = &state.0.server;
    let is_key_used = offered(request.headers()).is_some() && server.access.acl_authorizer().is_some();
    if is_key_used || server.context.config.get(&METRICS_REQUIRE_KEY) {
        require_key(State(state), request, next).await
    } else {
        next.run(request).await
    }
}

/// Whether the handler decides which role suffices, because the caller can act only on its own principal.
pub(super) fn is_self_service(access: Access, principal: &Principal) -> bool {
    access == Access::AdminOrBound && principal.kafka_principal.is_some()
}

/// Rejects a key whose role does not suffice.
pub(super) fn allow(principal: &Principal, needed: Role) -> Result<(), ApiError> {
    if principal.role >= needed {
        return Ok(());
    }
    let has = principal.role;
    let detail =
        format!("this request requires the role {needed}; {} has the role {has}", principal.described());
    let hint = if let Some(bound) = &principal.kafka_principal {
        format!(
            "ask an administrator; with the role {needed}, the ACLs of {bound} would still limit the caller"
        )
    } else if principal.has_token() {
        format!("an admin can grant you the role {needed} under [[oidc.grants]]")
    } else {
        format!("use a key with the role {needed}; an administrator can create one: chronikctl key create")
    };
    Err(ApiError::forbidden(detail, hint))
}

/// Whether the key or token of an open stream is still valid. If so, the stream counts as a use of the key.
pub(super) fn renew(server: &Server, principal: &Principal, host: &str) -> bool {
    if allow_binding(server, principal).is_err() {
        return false;
    }
    if let Some(at_ms) = principal.token_expires_at_ms {
        return now_ms() < at_ms;
    }
    let is_valid = match principal.key_id.as_str() {
        FIRST_KEY => !matches!(server.access.first_key(), FirstKey::Revoked),
        id => server.access.is_key_valid(id),
    };
    if is_valid {
        record_key_use(server, &principal.key_id, host);
    }
    is_valid
}

fn record_key_use(server: &Server, id: &str, host: &str) {
    let login = ClientLogin {
        secret: LoginSecret::Key(id.to_owned()),
        client_id: ADMIN_API_CLIENT.into(),
        host: host.into(),
    };
    drop(server.clients.uses().open(login));
}

/// The address that a request comes from; empty if another node forwarded it.
pub(super) fn host_of(request: &Extensions) -> String {
    request.get::<PeerAddress>().map_or_default(|peer| peer.0.to_canonical().to_string())
}

/// Rejects a caller that is bound to a Kafka principal whose ACLs would not limit it.
fn allow_binding(server: &Server, principal: &Principal) -> Result<(), ApiError> {
    match &principal.kafka_principal {
        Some(bound) if server.access.acl_settings().is_none() => {
            let detail =
                format!("the caller is limited to the ACLs of {bound:?}, but this node does not apply ACLs");
            Err(ApiError::forbidden(detail, ENABLE_ACLS))
        }
        _ => Ok(()),
    }
}

/// Rejects a key that lacks a right.
pub(super) fn allow_right(principal: &Principal, needed: Right) -> Result<(), ApiError> {
    if Right::in_effect(principal.role, &principal.allow).contains(&needed) {
        return Ok(());
    }
    let detail = format!("this request requires the right {needed}, which {} lacks", principal.described());
    let role = principal.role;
    let hint = if principal.has_token() {
        format!("an admin can add {needed} to allow in your rule under [[oidc.grants]]")
    } else {
        let create = CommandLine::new("chronikctl key create NAME").option("--role", role);
        let rights = principal.allow.iter().chain([&needed]);
        let create = rights.fold(create, |line, right| line.option("--allow", right));
        let create = principal.kafka_principal.iter().fold(create, |line, it| line.option("--principal", it));
        format!("an admin can create a key with it: {create}")
    };
    Err(ApiError::forbidden(detail, hint))
}

/// Rejects a key that may not read and write records but gives a topic's records another name, to which other ACLs apply.
pub(super) fn allow_new_name(
    call: &Call,
    name: Option<&String>,
    new_name: Option<&String>,
) -> Result<(), ApiError> {
    if new_name.is_none() || new_name == name || call.access.acl_settings().is_none() {
        return Ok(());
    }
    allow_right(&call.principal, Right::ReadRecords)?;
    allow_right(&call.principal, Right::WriteRecords)
}

/// Returns the principal of the request's key. `image` has the keys besides the first one.
pub(super) fn identify(
    image: Option<&MetadataImage>,
    first: &FirstKey,
    headers: &HeaderMap,
) -> Result<Principal, ApiError> {
    let offered = offered(headers);
    let parts = offered.and_then(|key| std::str::from_utf8(key).ok()?.split_once('.'));
    if let Some(key) = parts.and_then(|(id, secret)| proven_key(image?, id, secret)) {
        if has_expired(key) {
            let detail = format!("the key {} has expired", key.id);
            let hint = "an admin can create another: chronikctl key create";
            return Err(ApiError::unauthorized(detail, hint));
        }
        return Ok(Principal {
            key_id: key.id.clone(),
            key_name: key.name.clone(),
            role: key.role,
            allow: key.allow.clone(),
            kafka_principal: key.principal.clone(),
            token_expires_at_ms: None,
        });
    }
    if matches!(first, FirstKey::Unknown) {
        return Err(ApiError::new(
            503,
            KeyUnknown,
            "this node does not know the cluster's admin API key yet",
            "wait until it has joined the cluster, or use another node",
        ));
    }
    let Some(offered) = offered else {
        return Err(ApiError::unauthorized("no key was sent", key_hint(first)));
    };
    // Compares in constant time, so that the duration does not reveal how much of the key is right.
    if first.valid().is_some_and(|first| bool::from(offered.ct_eq(first.reveal().as_bytes()))) {
        Ok(Principal::bootstrap())
    } else if id_of(offered).is_some() {
        let hint = "check the key, or ask an administrator for a new one";
        Err(ApiError::unauthorized(WRONG_KEY, hint))
    } else {
        Err(ApiError::unauthorized(WRONG_KEY, key_hint(first)))
    }
}

/// Returns the key from `X-API-Key` or, without that header, from `Authorization: Bearer`.
pub(super) fn offered(headers: &HeaderMap) -> Option<&[u8]> {
    if let Some(key) = headers.get(API_KEY_HEADER) {
        return Some(key.as_bytes());
    }
    let value = headers.get(AUTHORIZATION)?.as_bytes();
    let (scheme, key) = value.split_at_checked("bearer ".len())?;
    scheme.eq_ignore_ascii_case(b"bearer ").then_some(key)
}

/// Returns the bearer credential of a request if it has the three parts of a JWT.
pub(super) fn offered_token(headers: &HeaderMap) -> Option<&str> {
    let bearer = offered(headers).filter(|_| !headers.contains_key(API_KEY_HEADER))?;
    std::str::from_utf8(bearer).ok().filter(|token| token.split('.').count() == 3)
}

const WRONG_KEY: &str = "the key is wrong, or it has been revoked";

/// Says where to get a valid key.
fn key_hint(first: &FirstKey) -> &'static str {
    if matches!(first, FirstKey::Revoked) {
        "the cluster's first key has been revoked; send another key in the header X-API-Key, or \
         pass it to chronikctl with --api-key-file"
    } else {
        "send the header X-API-Key; the first key is in the nodes' CHRONIK_ADMIN_API_KEY, or else in admin.key in \
         their data directories"
    }
}

#[cfg(test)]
mod tests {
    use axum::http::HeaderName;

    use super::*;

    #[test]
    fn each_role_may_do_what_those_before_it_may() {
        for (has, may) in [(Role::Read, 1), (Role::Operator, 2), (Role::Admin, 3)] {
            let principal = Principal { key_id: "k1".into(), role: has, ..Principal::bootstrap() };
            let allowed =
                [Role::Read, Role::Operator, Role::Admin].map(|role| allow(&principal, role).is_ok());
            assert_eq!(allowed.iter().filter(|allowed| **allowed).count(), may);
        }
    }

    #[test]
    fn as_long_as_the_first_key_is_unknown_no_client_gets_in() {
        for key in [None, Some(""), Some("correct-horse")] {
            let mut headers = HeaderMap::new();
            headers
                .extend(key.map(|key| (API_KEY_HEADER.parse::<HeaderName>().unwrap(), key.parse().unwrap())));
            let refusal = identify(None, &FirstKey::Unknown, &headers).unwrap_err();
            assert_eq!(
                (refusal.status(), refusal.code().to_string().as_str()),
                (503, "key_unknown"),
                "{key:?}"
            );
        }
    }

    #[test]
    fn a_revoked_first_key_is_not_suggested() {
        assert!(key_hint(&FirstKey::Drawn("correct-horse".parse().unwrap())).contains("admin.key"));
        assert!(!key_hint(&FirstKey::Revoked).contains("admin.key"));
    }
}
