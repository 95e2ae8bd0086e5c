//! Drains and undrains nodes: moves leaderships away and back. Replicas stay in place.

use axum::Json;
use axum::body::Body;
use axum::extract::{Path, State};
use chronik_admin_types::v1::{DrainAnswer, DrainRequest};

use super::number;
use crate::api_error::ApiError;
use crate::audit::Audit;
use crate::body::{RequestBody, read};
use crate::route::{Backend, Route};

impl RequestBody for DrainRequest {
    const EXAMPLE: &str = r#"{"dry_run": true, "reason": "a new disk"}"#;
}

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::json::<DrainAnswer>("nodes", "post", "/admin/v1/nodes/{id}/drain")
            .summary("Drain a node: move its leaderships away and keep them away, so that it can be stopped.")
            .body::<DrainRequest>()
            .handler(drain),
        Route::json::<DrainAnswer>("nodes", "post", "/admin/v1/nodes/{id}/undrain")
            .summary("Let a drained node lead partitions again.")
            .body::<DrainRequest>()
            .handler(undrain),
    ]
}

async fn drain(backend: Backend, id: Path<String>, body: Body) -> Result<Json<DrainAnswer>, ApiError> {
    set(backend, &id, body, true).await
}

async fn undrain(backend: Backend, id: Path<String>, body: Body) -> Result<Json<DrainAnswer>, ApiError> {
    set(backend, &id, body, false).await
}

async fn set(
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
