//! The clients of the [admin run](crate::admin): an operator who sends JSON to the router of a node's admin
//! API, and the [Kafka clients](kafka) that create the rest of the content.
//!
//! A simulated node has no admin port. Another node forwards each request to it, as it does for an operator.

pub mod kafka;

use std::time::Duration;

use chronik_admin::AdminRequest;
use chronik_admin_types::v1::UNDO_HEADER;
use serde_json::{Value, json};

use super::session::Session;
use crate::network::MachineId;

const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// The most requests for one result that a node computes in steps.
const MAX_POLLS: usize = 300;

/// A request of the admin API.
#[derive(Clone, Default)]
pub struct Request {
    pub method: &'static str,
    pub path: String,
    pub body: String,
}

/// A response of the admin API. The status is 0 if there was none.
#[derive(Clone, Default)]
pub struct Response {
    pub status: u64,
    pub body: Value,
    /// The audit entry that undoes the change.
    pub undo: Option<String>,
}

impl Response {
    pub fn is_success(&self) -> bool {
        (200..300).contains(&self.status)
    }
}

/// The node that serves a request, and the one that forwards it.
#[derive(Clone, Copy)]
pub struct Route {
    pub server: MachineId,
    pub forwarder: MachineId,
}

/// Sends a request. If the node computes the result in steps, repeats it until the last one, as `chronikctl`
/// does.
pub async fn send(session: &Session, route: Route, request: &Request) -> Response {
    let mut response = send_once(session, route, request.clone()).await;
    for _ in 0..MAX_POLLS {
        let body = &response.body;
        let run = if body["done"] == false { &body["run"] } else { &body["progress"]["run"] };
        let Some(run) = run.as_str() else { break };
        let mut next = request.clone();
        if next.path.ends_with("/link-promotions") {
            next.path = format!("{}?run={run}", next.path);
        } else {
            next.body = next.body.replacen('{', &format!(r#"{{"run": "{run}", "#), 1);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        response = send_once(session, route, next).await;
    }
    response
}

async fn send_once(session: &Session, route: Route, request: Request) -> Response {
    let Request { method, path, body } = request;
    let head = json!({"method": method, "path": path, "principal": {"key_id": "bootstrap", "role": "admin"}});
    let Some(endpoint) = session.endpoints.lock().get(&route.forwarder).cloned() else {
        return Response::default();
    };
    let request = AdminRequest { head: head.to_string().into(), body: body.into() };
    let forward = move |node: chronik_broker::Node| node.context.caller.call(route.server, request);
    let reply: Value = match session.call(&endpoint, forward).await {
        Some(Ok(reply)) => serde_json::from_slice(&reply).expect("a node's reply is JSON"),
        Some(Err(error)) => json!({"body": json!(error.to_string()).to_string()}),
        None => json!({"body": "\"timed out\""}),
    };
    let (status, text) = (reply["status"].as_u64().unwrap_or(0), reply["body"].as_str().unwrap_or_default());
    let body =
        if path == "/metrics" { metrics(text) } else { serde_json::from_str(text).unwrap_or_default() };
    let mut headers = reply["headers"].as_array().into_iter().flatten();
    let undo = headers.find(|header| header[0] == UNDO_HEADER).and_then(|header| header[1].as_str());
    Response { status, body, undo: undo.map(str::to_owned) }
}

/// Converts metrics to JSON: the value of each series, by name and labels.
fn metrics(text: &str) -> Value {
    let mut families = json!({});
    for (series, value) in
        text.lines().filter(|line| !line.starts_with('#')).filter_map(|it| it.rsplit_once(' '))
    {
        let (name, labels) = series.split_once('{').unwrap_or((series, ""));
        families[name][labels.trim_end_matches('}')] = value.into();
    }
    families
}
