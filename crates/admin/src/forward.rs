//! Requests that another node must answer: the leader of a partition, the coordinator of a group, or the node in
//! question.
//!
//! A handler that finds that another node must act forwards its request with [`to`], body included, before it does
//! anything else: the acting node writes the audit log.
//!
//! The peer runs its own handlers with the caller's key and role, which this node has checked: nodes trust each other
//! here as in every other call between them. Status, body and the headers in [`CARRIED`] come back;
//! `X-Chronik-Served-By` names the node that acted. [`gather`] sends one request to all other nodes.
//!
//! The peer applies the ACLs of a bound caller again, with the client's address.
//!
//! Must never: forward a request that another node has forwarded.

use std::net::IpAddr;
use std::time::Duration;

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::http::header::{CONTENT_TYPE, ETAG, RETRY_AFTER};
use axum::http::{HeaderName, HeaderValue, Method, Request, StatusCode};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use chronik_admin_types::ErrorCode::{self, NodeUnreachable, UnknownNode, WrongNode};
use chronik_admin_types::v1::MAX_BODY;
use chronik_cluster::calls::{self, CodecError, Message, Raw};
use chronik_node::base::acl_view::AclView;
use futures::future::join_all;
use hyper::service::Service;
use hyper_util::service::TowerToHyperService;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use crate::api_error::ApiError;
use crate::audit::{DESTRUCTIVE, UNDO};
use crate::bound::ClientAddress;
use crate::call::Call;
use crate::principal::Principal;

/// The header that names the node whose handler made the response.
pub(super) const SERVED_BY: HeaderName = HeaderName::from_static("x-chronik-served-by");
/// Headers that are copied from the other node's answer.
const CARRIED: [HeaderName; 5] = [CONTENT_TYPE, ETAG, RETRY_AFTER, UNDO, DESTRUCTIVE];
/// Longest wait for another node. It is shorter than the lifetime of the caller's connection.
const PATIENCE: Duration = Duration::from_secs(10);
/// Longest wait for each node when all are asked, because one slow node delays the responses of all others.
const GATHERING: Duration = Duration::from_secs(2);
const SEE_NODES: &str = "see chronikctl node list";
/// Largest response of another node, in bytes.
const MAX_RESPONSE_BYTES: usize = 16 * 1024 * 1024;

/// The call between nodes that carries a request, after the sender has authenticated it.
pub struct AdminRequest {
    /// The method, the path and the caller, as JSON.
    pub head: Bytes,
    /// The body of the request.
    pub body: Bytes,
}

impl calls::Call for AdminRequest {
    const METHOD: calls::Method = calls::Method::Admin;
    type Reply = Bytes;
    type ReplyCodec = Raw;

    fn encode(self) -> Result<Message, CodecError> {
        Ok(Message { header: self.head, body: vec![self.body] })
    }

    fn decode(message: Message) -> Result<Self, CodecError> {
        Ok(Self { head: message.header, body: message.body.into_iter().next().unwrap_or_default() })
    }
}

/// A request of the admin API that can be forwarded.
#[derive(Debug, Clone)]
pub(super) struct Outgoing {
    method: String,
    path_and_query: String,
    body: Bytes,
}

impl Outgoing {
    /// The request that is being handled, without its body.
    pub(super) fn of(call: &Call) -> Self {
        let path = call.head.uri.path_and_query().map_or("/", |path| path.as_str());
        Self { method: call.head.method.to_string(), ..Self::get(path) }
    }

    /// A read of another path.
    pub(super) fn get(path_and_query: &str) -> Self {
        Self {
            method: Method::GET.to_string(),
            path_and_query: path_and_query.to_owned(),
            body: Bytes::new(),
        }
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
pub(super) async fn to(call: &Call, node: i32, request: Outgoing) -> Result<Response, ApiError> {
    let reply = call_node(call, node, request, PATIENCE).await?;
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
pub(super) async fn to_node(call: &Call, id: &str, request: Outgoing) -> Result<Option<Response>, ApiError> {
    let Ok(id) = id.parse::<i32>() else {
        let detail = "a node id must be an integer";
        return Err(ApiError::bad_request(detail, SEE_NODES));
    };
    if id == call.context.id() {
        return Ok(None);
    }
    require_member(call, id)?;
    to(call, id, request).await.map(Some)
}

/// Rejects the id of a node that is not a member of the cluster.
pub(super) fn require_member(call: &Call, id: i32) -> Result<(), ApiError> {
    if call.context.metadata.image().brokers().contains_key(&id) {
        return Ok(());
    }
    let detail = format!("no member of the cluster has the id {id}");
    Err(ApiError::new(404, UnknownNode, detail, SEE_NODES))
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
pub(super) async fn gather<T: DeserializeOwned>(call: &Call, request: Outgoing) -> Gathered<T> {
    let mut gathered = Gathered { responses: Vec::new(), missing: Vec::new() };
    if call.is_forwarded {
        return gathered;
    }
    let members: Vec<i32> = call.context.metadata.image().brokers().keys().copied().collect();
    let calls = members.into_iter().filter(|node| *node != call.context.id()).map(|node| {
        let (request, alive) = (request.clone(), call.context.liveness.is_alive(node));
        async move {
            let reply = if alive { call_node(call, node, request, GATHERING).await.ok() } else { None };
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

async fn call_node(call: &Call, node: i32, request: Outgoing, patience: Duration) -> Result<Reply, ApiError> {
    if call.is_forwarded {
        return Err(unavailable(
            WrongNode,
            format!("node {node} must handle the request, which has already been forwarded once"),
        ));
    }
    let client_address = call.caller.view.as_ref().map(AclView::address);
    let head = Head {
        method: request.method,
        path: request.path_and_query,
        principal: call.principal.clone(),
        client_address,
    };
    let head = serde_json::to_vec(&head).map_err(|error| unavailable(NodeUnreachable, error.to_string()))?;
    let sent = call.context.caller.call(node, AdminRequest { head: head.into(), body: request.body });
    let response = match timeout(patience, sent).await {
        Ok(response) => response.map_err(|error| error.to_string()),
        Err(_) => Err(format!("it did not respond within {patience:?}")),
    };
    response
        .and_then(|bytes| serde_json::from_slice(&bytes).map_err(|error| error.to_string()))
        .map_err(|why| unavailable(NodeUnreachable, format!("node {node} must handle this request: {why}")))
}

fn unavailable(code: ErrorCode, detail: String) -> ApiError {
    let hint = "try again in a moment; see chronikctl node list for which nodes are up";
    ApiError::new(503, code, detail, hint)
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
