//! `Idempotency-Key`: a change that is requested again under the same key is not repeated; the caller gets the first
//! answer again.
//!
//! Answers are kept for ten minutes, per API key, in the memory of the node that answered. A caller must
//! therefore repeat a request at the same node, and a restart loses the responses: all changes are also made
//! safe to repeat. Problems with status 429 and 5xx are not kept, because the caller is meant to try again. A
//! response with a secret is not kept either: a repeated request gets the substitute that the handler
//! provided ([`Repeated`]). A caller that is bound to a Kafka principal gets a response again only under the same
//! ACLs, and its denials are not kept.
//!
//! Must never: run two requests under one key at a time, or grow beyond [`MAX_RESPONSES`] responses.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, to_bytes};
use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderName, Method, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use chronik_admin_types::ErrorCode::{
    self, IdempotencyKeyReused, IdempotencyKeyRunning, IdempotencyResponseWithheld,
};
use chronik_admin_types::Problem;
use chronik_admin_types::v1::{Access, MAX_BODY};
use chronik_node::base::acl_view::ViewId;
use parking_lot::Mutex;
use sha2::{Digest, Sha256};
use tokio::time::Instant;

use crate::api_error::ApiError;
use crate::body::too_large;
use crate::bound::view_of;
use crate::call::Server;
use crate::principal::Principal;

const IDEMPOTENCY_KEY: HeaderName = HeaderName::from_static("idempotency-key");
/// Longest key, in bytes.
const MAX_KEY: usize = 200;
/// How long a response is remembered.
const REMEMBERED_FOR: Duration = Duration::from_mins(10);
/// Responses remembered at one time.
const MAX_RESPONSES: usize = 500;
/// Largest response that is remembered, in bytes.
const MAX_RESPONSE_BYTES: usize = 64 * 1024;

/// The API key's id, and the `Idempotency-Key` of the request.
type Name = (String, String);
/// The SHA-256 of method, path and body.
type Fingerprint = [u8; 32];

/// A complete response, kept for repeated requests.
#[derive(Clone)]
struct KeptResponse {
    status: StatusCode,
    headers: HeaderMap,
    body: Bytes,
    /// The view for which the response was filtered.
    view: Option<ViewId>,
}

impl IntoResponse for KeptResponse {
    fn into_response(self) -> Response {
        (self.status, self.headers, self.body).into_response()
    }
}

/// The response to repeated requests, if the first response contains a secret. A handler adds it to the
/// response's extensions.
#[derive(Clone)]
pub(super) struct Repeated(pub Problem);

/// The kept responses. Pure: the caller provides the time.
#[derive(Default)]
pub(super) struct ResponseCache(HashMap<Name, Entry>);

type SharedCache = Arc<Mutex<ResponseCache>>;

struct Entry {
    fingerprint: Fingerprint,
    since: Instant,
    /// `None` while the first request runs.
    response: Option<KeptResponse>,
}

/// The state of an `Idempotency-Key`.
enum KeyState {
    /// It was not in use. The request is registered as running.
    New,
    Running,
    Completed(KeptResponse),
    /// It was used for a different request.
    Other,
}

impl ResponseCache {
    fn begin(&mut self, name: &Name, fingerprint: Fingerprint, now: Instant) -> KeyState {
        let fresh = |entry: &Entry| {
            entry.response.is_none() || now.saturating_duration_since(entry.since) < REMEMBERED_FOR
        };
        match self.0.get(name).filter(|entry| fresh(entry)) {
            Some(entry) if entry.fingerprint != fingerprint => return KeyState::Other,
            Some(Entry { response: Some(response), .. }) => return KeyState::Completed(response.clone()),
            Some(_) => return KeyState::Running,
            None => {}
        }
        if self.0.len() >= MAX_RESPONSES {
            self.0.retain(|_, entry| fresh(entry));
            self.forget_oldest();
        }
        self.0.insert(name.clone(), Entry { fingerprint, since: now, response: None });
        KeyState::New
    }

    /// Forgets the oldest answers. Running requests are kept; the limit on connections bounds their number.
    fn forget_oldest(&mut self) {
        while self.0.len() >= MAX_RESPONSES {
            let completed = self.0.iter().filter(|(_, entry)| entry.response.is_some());
            let Some(oldest) = completed.min_by_key(|(_, entry)| entry.since).map(|(name, _)| name.clone())
            else {
                return;
            };
            self.0.remove(&oldest);
        }
    }

    /// Ends a running request. `None`: no response is kept, and the request may be repeated.
    fn end(&mut self, name: &Name, response: Option<KeptResponse>, now: Instant) {
        match (response, self.0.get_mut(name)) {
            (Some(response), Some(entry)) => {
                entry.since = now;
                entry.response = Some(response);
            }
            _ => drop(self.0.remove(name)),
        }
    }
}

/// A running request. Dropping it ends the request, even if the caller disconnects first.
struct Running {
    responses: SharedCache,
    name: Name,
    response: Option<KeptResponse>,
}

impl Drop for Running {
    fn drop(&mut self) {
        self.responses.lock().end(&self.name, self.response.take(), Instant::now());
    }
}

/// Middleware that runs a change only once per key. Requests without a key, and those that only read, pass.
pub(super) async fn once(
    State((responses, server)): State<(SharedCache, Arc<Server>)>,
    request: Request,
    next: Next,
) -> Response {
    let is_read = [Method::GET, Method::HEAD].contains(request.method())
        || request.extensions().get::<Access>() == Some(&Access::ReadRecords);
    let key = request.headers().get(IDEMPOTENCY_KEY).filter(|_| !is_read).cloned();
    match (key, request.extensions().get::<Principal>().cloned()) {
        (Some(key), Some(principal)) => match key.to_str() {
            Ok(key) if (1..=MAX_KEY).contains(&key.len()) => {
                run(responses, &server, &principal, key, request, next)
                    .await
                    .unwrap_or_else(IntoResponse::into_response)
            }
            _ => {
                let detail = format!("an Idempotency-Key is 1 to {MAX_KEY} characters of printable ASCII");
                let hint = "generate a random key, such as a UUID, for each request";
                ApiError::bad_request(detail, hint).into_response()
            }
        },
        _ => next.run(request).await,
    }
}

async fn run(
    responses: SharedCache,
    server: &Server,
    principal: &Principal,
    key: &str,
    request: Request,
    next: Next,
) -> Result<Response, ApiError> {
    let name = (principal.key_id.clone(), key.to_owned());
    let view = view_of(server, principal, request.extensions())?.map(|view| view.id());
    let (parts, body) = request.into_parts();
    let body = to_bytes(body, MAX_BODY).await.map_err(|_| too_large(MAX_BODY, "send a smaller body"))?;
    let fingerprint = fingerprint(&parts.method, &parts.uri.to_string(), &body);
    let known = responses.lock().begin(&name, fingerprint, Instant::now());
    match known {
        KeyState::New => {}
        KeyState::Completed(kept) if kept.view == view => return Ok(kept.into_response()),
        KeyState::Completed(kept) => {
            let detail = format!(
                "the first request with this key ended with status {}, but the ACLs or the caller's address have \
                 changed since",
                kept.status.as_u16()
            );
            let hint = "read the current state instead; the request was not repeated";
            return Err(ApiError::new(409, IdempotencyResponseWithheld, detail, hint));
        }
        KeyState::Running => {
            return Err(conflict(
                IdempotencyKeyRunning,
                "the first request with this key is still in progress",
            ));
        }
        KeyState::Other => {
            let detail = "this Idempotency-Key was already used for a different request";
            let hint = "generate a new key for each request; reuse a key only with the same path and body";
            return Err(Problem::new(422, IdempotencyKeyReused, "Unprocessable Content", detail, hint).into());
        }
    }
    let mut running = Running { responses, name, response: None };
    let mut response = next.run(Request::from_parts(parts, Body::from(body))).await;
    if let Some(Repeated(problem)) = response.extensions_mut().remove() {
        running.response = Some(read(ApiError::from(problem).into_response(), view).await);
        return Ok(response);
    }
    let kept = read(response, view).await;
    let is_retriable = kept.status.is_server_error()
        || kept.status == StatusCode::TOO_MANY_REQUESTS
        || (kept.status == StatusCode::FORBIDDEN && kept.view.is_some());
    running.response = (!is_retriable && kept.body.len() <= MAX_RESPONSE_BYTES).then(|| kept.clone());
    Ok(kept.into_response())
}

async fn read(response: Response, view: Option<ViewId>) -> KeptResponse {
    let (parts, body) = response.into_parts();
    let body = to_bytes(body, usize::MAX).await.unwrap_or_default();
    KeptResponse { status: parts.status, headers: parts.headers, body, view }
}

fn conflict(code: ErrorCode, detail: &str) -> ApiError {
    ApiError::new(409, code, detail, "wait a moment, then retry to get its response")
}

fn fingerprint(method: &Method, path: &str, body: &[u8]) -> Fingerprint {
    let head = format!("{method} {path}\n");
    Sha256::new().chain_update(head).chain_update(body).finalize().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn name(key: &str) -> Name {
        ("k1".into(), key.into())
    }

    #[expect(clippy::unnecessary_wraps, reason = "as the store takes it")]
    fn kept_response() -> Option<KeptResponse> {
        Some(KeptResponse {
            status: StatusCode::OK,
            headers: HeaderMap::new(),
            body: Bytes::from_static(b"{}"),
            view: None,
        })
    }

    fn state_name(known: &KeyState) -> &'static str {
        match known {
            KeyState::New => "new",
            KeyState::Running => "running",
            KeyState::Completed(_) => "answered",
            KeyState::Other => "other",
        }
    }

    #[test]
    fn a_response_is_repeated_for_ten_minutes_to_the_same_request_only() {
        let start = Instant::now();
        let mut responses = ResponseCache::default();
        let begin =
            |responses: &mut ResponseCache, n: &Name, f, at| state_name(&responses.begin(n, [f; 32], at));
        assert_eq!(begin(&mut responses, &name("a"), 1, start), "new");
        assert_eq!(begin(&mut responses, &name("a"), 1, start + 2 * REMEMBERED_FOR), "running");
        responses.end(&name("a"), kept_response(), start);
        assert_eq!(begin(&mut responses, &name("a"), 1, start), "answered");
        assert_eq!(begin(&mut responses, &name("a"), 2, start), "other");
        assert_eq!(begin(&mut responses, &("k2".into(), "a".into()), 2, start), "new");
        assert_eq!(begin(&mut responses, &name("a"), 2, start + REMEMBERED_FOR), "new");
        responses.end(&name("a"), None, start);
        assert_eq!(begin(&mut responses, &name("a"), 3, start), "new");
    }

    #[test]
    fn the_oldest_responses_are_forgotten_first() {
        let start = Instant::now();
        let mut responses = ResponseCache::default();
        for n in 0..=MAX_RESPONSES {
            let at = start + Duration::from_millis(n as u64);
            responses.begin(&name(&n.to_string()), [0; 32], at);
            responses.end(&name(&n.to_string()), kept_response(), at);
        }
        assert_eq!(responses.0.len(), MAX_RESPONSES);
        assert_eq!(state_name(&responses.begin(&name("0"), [0; 32], start)), "new");
        assert_eq!(state_name(&responses.begin(&name("2"), [0; 32], start)), "answered");
    }
}
