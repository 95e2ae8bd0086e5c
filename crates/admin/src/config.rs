//! The configuration of a node. Only the node itself knows it, so the request is forwarded there.

use axum::Json;
use axum::extract::{Path, State};
use axum::http::{Method, Uri};
use axum::response::{IntoResponse, Response};
use chronik_admin_types::v1::NODE_CONFIG;

use super::api_error::ApiError;
use super::forward::{self, Call};
use super::route::{Backend, Route};

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read("nodes", &NODE_CONFIG)
            .summary("A node's configuration in force, without secrets.")
            .handler(node_config),
    ]
}

/// `GET /admin/v1/nodes/{id}/config`. Problems: those of [`forward::to_node`].
async fn node_config(
    State(backend): Backend,
    Path(id): Path<String>,
    method: Method,
    uri: Uri,
) -> Result<Response, ApiError> {
    let response = forward::to_node(&*backend, &id, Call::new(&method, &uri)).await?;
    Ok(response.unwrap_or_else(|| Json(backend.config()).into_response()))
}
