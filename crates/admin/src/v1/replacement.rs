//! Replacing a node that has lost its disk.

use axum::Json;
use axum::body::Body;
use axum::extract::{Path, State};
use chronik_admin_types::v1::{NodeReplacement, ReplaceNodeRequest};

use super::number;
use crate::api_error::ApiError;
use crate::audit::Audit;
use crate::body::{RequestBody, read};
use crate::route::{Backend, Route};

impl RequestBody for ReplaceNodeRequest {
    const EXAMPLE: &str = r#"{"successor": 5, "reason": "its disk has failed"}"#;
}

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::json::<NodeReplacement>("nodes", "post", "/admin/v1/nodes/{id}/replacement")
            .summary("Check that a node that has lost its disk can be replaced, and audit the replacement.")
            .body::<ReplaceNodeRequest>()
            .handler(replace),
        Route::json::<NodeReplacement>("nodes", "get", "/admin/v1/nodes/{id}/replacement")
            .summary("How far the replicas of a node that has lost its disk are rebuilt.")
            .handler(progress),
    ]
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

async fn progress(
    State(backend): Backend,
    Path(id): Path<String>,
) -> Result<Json<NodeReplacement>, ApiError> {
    Ok(Json(backend.node_replacement(number(&id, "a node id")?, None).await?))
}
