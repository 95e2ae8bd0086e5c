//! Draining a node, and replacing one that has lost its disk.

use axum::Json;
use axum::body::Body;
use axum::extract::{Path, State};
use chronik_admin_types::v1::{
    DRAIN_NODE, DrainAnswer, DrainRequest, NODE_REPLACEMENT, NodeReplacement, REPLACE_NODE,
    ReplaceNodeRequest, UNDRAIN_NODE,
};

use super::number;
use crate::ResponseFuture;
use crate::api_error::ApiError;
use crate::audit::Audit;
use crate::body::{RequestBody, read};
use crate::route::{Backend, Route};

/// The operations on a node.
pub trait NodeAdmin {
    /// Moves the leaderships of a node away and keeps them away (`drained`), or allows them to return.
    fn drain(&self, node: i32, drained: bool, request: DrainRequest) -> ResponseFuture<DrainAnswer>;
    /// The state of a node's replacement. Problems: `node_running` (409) if it has a successor.
    fn node_replacement(&self, node: i32, successor: Option<i32>) -> ResponseFuture<NodeReplacement>;
}

impl RequestBody for DrainRequest {
    const EXAMPLE: &str = r#"{"dry_run": true, "reason": "a new disk"}"#;
}

impl RequestBody for ReplaceNodeRequest {
    const EXAMPLE: &str = r#"{"successor": 5, "reason": "its disk has failed"}"#;
}

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::change("nodes", &DRAIN_NODE)
            .summary("Drain a node: move its leaderships away and keep them away, so that it can be stopped.")
            .handler(drain),
        Route::change("nodes", &UNDRAIN_NODE)
            .summary("Let a drained node lead partitions again.")
            .handler(undrain),
        Route::change("nodes", &REPLACE_NODE)
            .summary("Check that a node that has lost its disk can be replaced, and audit the replacement.")
            .handler(replace),
        Route::read("nodes", &NODE_REPLACEMENT)
            .summary("How far the replicas of a node that has lost its disk are rebuilt.")
            .handler(replacement_progress),
    ]
}

async fn drain(backend: Backend, id: Path<String>, body: Body) -> Result<Json<DrainAnswer>, ApiError> {
    set_drained(backend, &id, body, true).await
}

async fn undrain(backend: Backend, id: Path<String>, body: Body) -> Result<Json<DrainAnswer>, ApiError> {
    set_drained(backend, &id, body, false).await
}

async fn set_drained(
    State(backend): Backend,
    id: &str,
    body: Body,
    drained: bool,
) -> Result<Json<DrainAnswer>, ApiError> {
    let node = number(id, "a node id")?;
    let request: DrainRequest = read(body).await?;
    let action = if drained { "node.drain" } else { "node.undrain" };
    let audit = Audit::new(action, format!("node {node}"), request.dry_run, request.reason.as_ref());
    audit.record(backend.drain(node, drained, request)).await.map(Json)
}

async fn replace(
    State(backend): Backend,
    Path(id): Path<String>,
    body: Body,
) -> Result<Json<NodeReplacement>, ApiError> {
    let node = number(&id, "a node id")?;
    let request: ReplaceNodeRequest = read(body).await?;
    let audit = Audit::new("node.replace", format!("node {node}"), request.dry_run, request.reason.as_ref());
    audit.record(backend.node_replacement(node, request.successor)).await.map(Json)
}

async fn replacement_progress(
    State(backend): Backend,
    Path(id): Path<String>,
) -> Result<Json<NodeReplacement>, ApiError> {
    Ok(Json(backend.node_replacement(number(&id, "a node id")?, None).await?))
}
