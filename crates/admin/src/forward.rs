//! Requests that another node must answer: the leader of a partition, the coordinator of a group, or the node in
//! question.
//!
//! A handler that finds that another node must act forwards its request, body included, before it does anything else
//! (the acting node writes the audit log):
//!
//! ```ignore
//! if leader != backend.node_id() {
//!     return forward::to(&*backend, leader, Call::new(&method, &uri).json(&request)).await;
//! }
//! ```
//!
//! The peer runs its own handlers with the caller's key and role, which this node has checked: nodes trust each other
//! here as in every other call between them. Status, body and the headers in [`CARRIED`] come back;
//! `X-Chronik-Served-By` names the node that acted. [`gather`] sends one request to all other nodes.
//!
//! The peer applies the ACLs of a bound caller again, with the client's address. Authentication admits such a caller
//! only at a feature level at which every node does so.
//!
//! Must never: forward a request that another node has forwarded.

use std::net::IpAddr;
use std::time::Duration;

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::http::header::{CONTENT_TYPE, ETAG, RETRY_AFTER};
use axum::http::{HeaderName, HeaderValue, Method, Request, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use chronik_admin_types::ErrorCode::{self, NodeUnreachable, UnknownNode, WrongNode};
use chronik_admin_types::Problem;
use futures::future::{BoxFuture, join_all};
use hyper::service::Service;
use hyper_util::service::TowerToHyperService;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use super::AdminBackend;
use super::api_error::ApiError;
use super::body::MAX_BODY;
use super::bound::ClientAddress;
use super::caller::{self, Principal};

/// The header that names the node whose handler made the response.
pub(super) const SERVED_BY: HeaderName = HeaderName::from_static("x-chronik-served-by");
/// Headers that are copied from the other node's answer.
const CARRIED: [HeaderName; 5] =
    [CONTENT_TYPE, ETAG, RETRY_AFTER, super::change_headers::UNDO, super::change_headers::DESTRUCTIVE];
/// Longest wait for another node. It is shorter than the lifetime of the caller's connection.
const PATIENCE: Duration = Duration::from_secs(10);
/// Longest wait for each node when all are asked, because one slow node delays the responses of all others.
const GATHERING: Duration = Duration::from_secs(2);
/// Largest response of another node, in bytes.
const MAX_RESPONSE_BYTES: usize = 16 * 1024 * 1024;

/// What the admin API needs to reach the other nodes.
pub trait Neighbours: Send + Sync + 'static {
    /// This node's id.
    fn node_id(&self) -> i32;
    /// The members of the cluster by id, this node among them, and whether each is alive.
    fn members_alive(&self) -> Vec<(i32, bool)>;
    /// Sends a message to another node's [`Api::handle_peer`](super::Api::handle_peer) and gives its
    /// response, or why there is none.
    fn pass_on(&self, node: i32, head: Bytes, body: Bytes) -> BoxFuture<'static, Result<Bytes, String>>;
}

/// A request of the admin API that can be forwarded.
#[derive(Debug, Clone)]
pub(super) struct Call {
    method: String,
    path_and_query: String,
    body: Bytes,
}

impl Call {
    /// Creates a request without a body.
    pub(super) fn new(method: &Method, uri: &Uri) -> Self {
        let path = uri.path_and_query().map_or("/", |path| path.as_str());
        Self { method: method.to_string(), path_and_query: path.to_owned(), body: Bytes::new() }
    }

    /// Adds a body. Types of the admin API can always be written as JSON; if one cannot, the body stays empty.
    pub(super) fn json(self, body: &impl Serialize) -> Self {
        Self { body: serde_json::to_vec(body).unwrap_or_default().into(), ..self }
    }
}

/// The part of a forwarded request that precedes the body.
#[derive(Serialize, Deserialize)]
struct Head {
    method: String,
    path: String,
    principal: Principal,
    /// The address of a bound caller, to which host ACLs apply.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    client_address: Option<IpAddr>,
}

/// The response to a forwarded request. Bodies of the admin API are always text.
#[derive(Serialize, Deserialize)]
struct Reply {
    status: u16,
    headers: Vec<(String, String)>,
    body: String,
}

/// Marks a request that another node has authenticated. Only this module adds the extension, so no client can forge
/// it.
#[derive(Clone)]
pub(super) struct Forwarded(pub Principal);

/// Forwards a request to another node, on behalf of the same caller. Problems: `wrong_node` (503) if the
/// request has already been forwarded once, `node_unreachable` (503) if the node does not respond.
pub(super) async fn to(backend: &dyn AdminBackend, node: i32, call: Call) -> Result<Response, ApiError> {
    let reply = call_node(backend, node, call, PATIENCE).await?;
    let status = StatusCode::from_u16(reply.status).unwrap_or(StatusCode::BAD_GATEWAY);
    let mut response = (status, reply.body).into_response();
    for (name, value) in reply.headers {
        if let (Ok(name), Ok(value)) = (HeaderName::try_from(name), HeaderValue::try_from(value)) {
            response.headers_mut().insert(name, value);
        }
    }
    response.headers_mut().insert(SERVED_BY, HeaderValue::from(node));
    Ok(response)
}

/// Forwards a request that only the node of this id can answer; `None` if it is this node. Problems: `unknown_node`
/// (404), and those of [`to`].
pub(super) async fn to_node(
    backend: &dyn AdminBackend,
    id: &str,
    call: Call,
) -> Result<Option<Response>, ApiError> {
    let hint = "see chronikctl node list";
    let Ok(id) = id.parse::<i32>() else {
        let detail = "a node id must be an integer";
        return Err(ApiError::invalid_request(StatusCode::BAD_REQUEST, detail, hint));
    };
    if id == backend.node_id() {
        return Ok(None);
    }
    if !backend.members_alive().iter().any(|(member, _)| *member == id) {
        let detail = format!("no member of the cluster has the id {id}");
        return Err(Problem::new(404, UnknownNode, "Not Found", detail, hint).into());
    }
    to(backend, id, call).await.map(Some)
}

/// The responses of several nodes.
pub(super) struct Gathered<T> {
    /// Sorted by node id.
    pub responses: Vec<(i32, T)>,
    /// Members that are dead, did not respond in time, or answered with a problem.
    pub missing: Vec<i32>,
}

/// Sends the same request to all other members. A forwarded request is not sent on, because the node that
/// forwarded it contacts all members itself.
pub(super) async fn gather<T: DeserializeOwned>(backend: &dyn AdminBackend, call: Call) -> Gathered<T> {
    let mut gathered = Gathered { responses: Vec::new(), missing: Vec::new() };
    if is_forwarded() {
        return gathered;
    }
    let others = backend.members_alive().into_iter().filter(|(node, _)| *node != backend.node_id());
    let calls = others.map(|(node, alive)| {
        let call = call.clone();
        async move {
            let reply = if alive { call_node(backend, node, call, GATHERING).await.ok() } else { None };
            let reply = reply.filter(|reply| reply.status == 200);
            (node, reply.and_then(|reply| serde_json::from_str(&reply.body).ok()))
        }
    });
    for (node, response) in join_all(calls).await {
        match response {
            Some(response) => gathered.responses.push((node, response)),
            None => gathered.missing.push(node),
        }
    }
    gathered
}

/// Whether the request that is being handled was forwarded by another node.
pub(super) fn is_forwarded() -> bool {
    caller::current().is_some_and(|caller| caller.forwarded)
}

async fn call_node(
    backend: &dyn AdminBackend,
    node: i32,
    call: Call,
    patience: Duration,
) -> Result<Reply, ApiError> {
    let caller = caller::current().filter(|caller| !caller.forwarded);
    let Some(caller) = caller else {
        return Err(unavailable(
            WrongNode,
            format!("node {node} must handle the request, which has already been forwarded once"),
        ));
    };
    let client_address = crate::ambient::view().map(|view| view.address());
    let head =
        Head { method: call.method, path: call.path_and_query, principal: caller.principal, client_address };
    let head = serde_json::to_vec(&head).map_err(|error| unavailable(NodeUnreachable, error.to_string()))?;
    let response = match timeout(patience, backend.pass_on(node, head.into(), call.body)).await {
        Ok(response) => response,
        Err(_) => Err(format!("it did not respond within {patience:?}")),
    };
    response
        .and_then(|bytes| serde_json::from_slice(&bytes).map_err(|error| error.to_string()))
        .map_err(|why| unavailable(NodeUnreachable, format!("node {node} must handle this request: {why}")))
}

fn unavailable(code: ErrorCode, detail: String) -> ApiError {
    let hint = "try again in a moment; see chronikctl node list for which nodes are up";
    Problem::new(503, code, "Service Unavailable", detail, hint).into()
}

/// Serves a forwarded request with this node's own handlers.
pub(super) async fn handle(router: Router, head: &[u8], body: Bytes) -> Result<Bytes, String> {
    let head: Head = serde_json::from_slice(head).map_err(|error| error.to_string())?;
    if body.len() > MAX_BODY {
        return Err(format!("the body is larger than {MAX_BODY} bytes"));
    }
    let mut request = Request::builder()
        .method(head.method.as_str())
        .uri(head.path)
        .body(Body::from(body))
        .map_err(|error| error.to_string())?;
    request.extensions_mut().insert(Forwarded(head.principal));
    if let Some(address) = head.client_address {
        request.extensions_mut().insert(ClientAddress(address));
    }
    let Ok(response) = TowerToHyperService::new(router).call(request).await;
    let (parts, body) = response.into_parts();
    let body = to_bytes(body, MAX_RESPONSE_BYTES).await;
    let body = body.map_err(|_| format!("the response is larger than {MAX_RESPONSE_BYTES} bytes"))?;
    let text = |name: HeaderName| {
        let value = parts.headers.get(&name)?.to_str().ok()?.to_owned();
        Some((name.to_string(), value))
    };
    let reply = Reply {
        status: parts.status.as_u16(),
        headers: CARRIED.into_iter().filter_map(text).collect(),
        body: String::from_utf8(body.into()).map_err(|error| error.to_string())?,
    };
    serde_json::to_vec(&reply).map(Bytes::from).map_err(|error| error.to_string())
}
