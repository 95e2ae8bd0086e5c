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
use axum::http::{HeaderMap, HeaderValue};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use chronik_admin_types::ErrorCode::{Forbidden, KeyUnknown, Unauthorized};
use chronik_admin_types::v1::{Access, AclFilter, BOUND_HEADER, Right, Role};
use chronik_admin_types::{API_KEY_HEADER, Problem};
use chronik_history::Recorder;
use chronik_history::entry::{READ_RECORDS, WRITE_RECORDS};
use chronik_util::unauthenticated::ConnectionHandle;
use chronik_util::{CommandLine, now_ms};
use parking_lot::Mutex;
use subtle::ConstantTimeEq;
use tokio::time::Instant;

use super::AdminBackend;
use super::access::{DeclaredAccess, topic_in_path};
use super::api_error::ApiError;
use super::binding;
use super::caller::{BOOTSTRAP, Caller, Principal, on_behalf};
use super::forward::{Forwarded, SERVED_BY};
use super::keys::{FirstKey, StoredKey, by_secret, id_of};
use super::limiter::FailureLimiter;
use super::records::AccessLog;
use super::rejected_requests::RejectedRequests;
use super::tokens::{identify_holder, offered_token};

/// The address that a request comes from. It is one of the request's extensions.
#[derive(Debug, Clone, Copy)]
pub(super) struct PeerAddress(pub IpAddr);

/// The state that authentication needs. Cheap to clone.
#[derive(Clone)]
pub(super) struct Authenticator {
    backend: Arc<dyn AdminBackend>,
    recorder: Arc<Recorder>,
    failures: Arc<Mutex<FailureLimiter>>,
    refused: Arc<RejectedRequests>,
    access_log: AccessLog,
}

impl Authenticator {
    pub(super) fn new(backend: Arc<dyn AdminBackend>, recorder: Arc<Recorder>) -> Self {
        let failures = FailureLimiter::new(Instant::now());
        let access_log = AccessLog::new(recorder.clone());
        Self {
            backend,
            recorder,
            failures: Arc::new(Mutex::new(failures)),
            refused: Arc::default(),
            access_log,
        }
    }

    /// The audit of accesses to records, which includes those that are denied here.
    pub(super) fn access_log(&self) -> AccessLog {
        self.access_log.clone()
    }

    /// The counts of rejected requests.
    pub(super) fn refused(&self) -> Arc<RejectedRequests> {
        self.refused.clone()
    }

    /// Returns the principal of a request's key or token. A configured key can look like a token, so keys go first.
    async fn authenticate(&self, headers: &HeaderMap) -> Result<Principal, ApiError> {
        let by_key = identify(|id| self.backend.key(id), &self.backend.first_key(), headers);
        match offered_token(headers) {
            Some(token) if by_key.is_err() => Ok(identify_holder(&*self.backend, token).await?),
            _ => by_key,
        }
    }

    fn admit(
        &self,
        request: &Request,
        authenticated: Result<Principal, ApiError>,
        access: Access,
    ) -> Result<Caller, ApiError> {
        let extensions = request.extensions();
        let forwarded = extensions.get::<Forwarded>();
        let peer = extensions.get::<PeerAddress>().map(|peer| peer.0);
        let note =
            |refusal: &ApiError, key: Option<&str>| self.refused.note(refusal.status(), peer, request, key);
        let principal = authenticated
            .map_err(|refusal| {
                let peer = peer.filter(|_| *refusal.code() == Unauthorized);
                let wait = peer.and_then(|peer| self.failures.lock().failed(peer, Instant::now()).err());
                wait.map_or(refusal, ApiError::too_many_failures)
            })
            .inspect_err(|refusal| note(refusal, offered(request.headers()).and_then(id_of)))?;
        let host = peer.map(|peer| peer.to_canonical().to_string()).unwrap_or_default();
        if forwarded.is_none() && !principal.has_token() {
            self.backend.note_key_use(&principal.key_id, &host);
        }
        let is_self_service = access == Access::AdminOrBound && principal.kafka_principal.is_some();
        let role = if is_self_service { Role::Read } else { access.admitted_role() };
        binding::allow_use(&*self.backend, principal.kafka_principal.as_deref())
            .and_then(|()| allow(&principal, role))
            .inspect_err(|refusal| note(refusal, Some(&principal.key_id)))?;
        if let Some(right) = access.right()
            && let Err(refusal) = allow_right(&principal, right)
        {
            note(&refusal, Some(&principal.key_id));
            let action = if right == Right::ReadRecords { READ_RECORDS } else { WRITE_RECORDS };
            let topic = topic_in_path(request).unwrap_or_default();
            self.access_log
                .begin_for(Some(&principal), host, action, topic, None)
                .fail(refusal.code().as_str());
            return Err(refusal);
        }
        Ok(Caller { principal, host, forwarded: forwarded.is_some(), recorder: self.recorder.clone() })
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
        Ok(caller) => {
            if let Some(handle) = request.extensions().get::<Arc<ConnectionHandle>>() {
                handle.mark_authenticated();
            }
            request.extensions_mut().insert(caller.principal.clone());
            request.extensions_mut().insert(access);
            let is_bound = caller.principal.kafka_principal.is_some();
            let mut response = on_behalf(caller, next.run(request)).await;
            if is_bound {
                response.headers_mut().insert(BOUND_HEADER, HeaderValue::from_static("true"));
            }
            let served_by = HeaderValue::from(authenticator.backend.node_id());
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
    let backend = &state.0.backend;
    let is_key_used = offered(request.headers()).is_some() && backend.acl_authorizer().is_some();
    if is_key_used || backend.metrics_require_key() {
        require_key(State(state), request, next).await
    } else {
        next.run(request).await
    }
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
        format!("use a key with the role {needed}; an admin can create one: chronikctl key create")
    };
    Err(Problem::new(403, Forbidden, "Forbidden", detail, hint).into())
}

/// Whether the key or token of an open stream is still valid. If so, the stream counts as a use of the key.
pub(super) fn renew(backend: &dyn AdminBackend, principal: &Principal, host: &str) -> bool {
    if binding::allow_use(backend, principal.kafka_principal.as_deref()).is_err() {
        return false;
    }
    if let Some(at_ms) = principal.token_expires_at_ms {
        return now_ms() < at_ms;
    }
    let is_valid = match principal.key_id.as_str() {
        BOOTSTRAP => !matches!(backend.first_key(), FirstKey::Revoked),
        id => backend.key(id).is_some_and(|key| !key.has_expired()),
    };
    if is_valid {
        backend.note_key_use(&principal.key_id, host);
    }
    is_valid
}

/// Rejects a key that lacks a right.
fn allow_right(principal: &Principal, needed: Right) -> Result<(), ApiError> {
    if Right::in_effect(principal.role, &principal.allow).contains(&needed) {
        return Ok(());
    }
    let detail = format!("this request requires the right {needed}, which {} lacks", principal.described());
    let role = principal.role;
    let hint = if principal.has_token() {
        format!("an admin can add {needed} to allow in your rule under [[oidc.grants]]")
    } else {
        let create = CommandLine::new("chronikctl key create NAME").option("--role", role);
        let create = create.option("--allow", needed);
        let create = principal.kafka_principal.iter().fold(create, |line, it| line.option("--principal", it));
        format!("an admin can create a key with it: {create}")
    };
    Err(Problem::new(403, Forbidden, "Forbidden", detail, hint).into())
}

/// Rejects a key that may not read a topic's records but gives them another name, to which other ACLs apply.
pub(super) fn allow_new_name(
    backend: &dyn AdminBackend,
    principal: &Principal,
    name: Option<&String>,
    new_name: Option<&String>,
) -> Result<(), ApiError> {
    if new_name.is_none() || new_name == name || !backend.known_acls(AclFilter::default()).applied {
        return Ok(());
    }
    allow_right(principal, Right::ReadRecords)
}

/// Returns the principal of the request's key. `lookup` finds a key by its id.
pub(super) fn identify(
    lookup: impl FnOnce(&str) -> Option<StoredKey>,
    first: &FirstKey,
    headers: &HeaderMap,
) -> Result<Principal, ApiError> {
    let offered = offered(headers);
    if let Some(key) = offered.and_then(|key| by_secret(lookup, key)) {
        if key.has_expired() {
            let detail = format!("the key {} has expired", key.view.id);
            let hint = "an admin can create another: chronikctl key create";
            return Err(Problem::new(401, Unauthorized, "Unauthorized", detail, hint).into());
        }
        return Ok(Principal {
            key_id: key.view.id,
            key_name: key.view.name,
            role: key.view.role,
            allow: key.allow,
            kafka_principal: key.principal,
            token_expires_at_ms: None,
        });
    }
    if matches!(first, FirstKey::Unknown) {
        return Err(Problem::new(
            503,
            KeyUnknown,
            "Service Unavailable",
            "this node does not know the cluster's admin API key yet",
            "wait until it has joined the cluster, or use another node",
        )
        .into());
    }
    let Some(offered) = offered else {
        return Err(unauthorized("no key was sent", first));
    };
    // Compares in constant time, so that the duration does not reveal how much of the key is right.
    if first.valid().is_some_and(|first| bool::from(offered.ct_eq(first.reveal().as_bytes()))) {
        Ok(Principal::bootstrap())
    } else if id_of(offered).is_some() {
        let hint = "check the key, or ask an administrator for a new one";
        Err(Problem::new(401, Unauthorized, "Unauthorized", WRONG_KEY, hint).into())
    } else {
        Err(unauthorized(WRONG_KEY, first))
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

const WRONG_KEY: &str = "the key is wrong, or it has been revoked";

fn unauthorized(detail: &str, first: &FirstKey) -> ApiError {
    Problem::new(401, Unauthorized, "Unauthorized", detail, key_hint(first)).into()
}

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
            let refusal = identify(|_| None, &FirstKey::Unknown, &headers).unwrap_err();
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
