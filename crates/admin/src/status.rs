//! Routes that report this node's own view: health, status, members, storage and metrics.

use axum::Json;
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use chronik_admin_types::v1::{MEMBERS, METRICS, NODE_HEALTH, STATUS, STORAGE};

use crate::api_error::ApiError;
use crate::call::Server;
use crate::metrics::{Audience, metrics_text};
use crate::route::Route;

/// The media type of `OpenMetrics` text.
const OPENMETRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::json(&NODE_HEALTH).open(async |server| {
            let health = server.status.health();
            let status = if health.healthy { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
            (status, Json(health)).into_response()
        }),
        Route::read(&STATUS, async |call, ()| {
            let mut status = call.status.status();
            status.partitions.retain(|partition| call.caller.sees_topic(&partition.topic));
            Ok(status)
        }),
        Route::json(&MEMBERS).open(async |server| Json(server.status.members()).into_response()),
        Route::text(&METRICS, "application/openmetrics-text")
            .raw(async |call, (), _| {
                metrics(&call, call.caller.view.clone().map_or(Audience::Unlimited, Audience::Bound)).await
            })
            .open(async |server| {
                let applies_acls = server.access.acl_authorizer().is_some();
                let audience = if applies_acls { Audience::Anonymous } else { Audience::Unlimited };
                metrics(&server, audience).await.into_response()
            }),
        Route::read(&STORAGE, async |call, ()| Ok(call.status.storage().await?)),
    ]
}

async fn metrics(server: &Server, audience: Audience) -> Result<Response, ApiError> {
    Ok(([(CONTENT_TYPE, OPENMETRICS)], text_of_metrics(server, audience).await?).into_response())
}

/// Measures the node, and writes the metrics that the audience may see.
pub(super) async fn text_of_metrics(server: &Server, audience: Audience) -> Result<String, ApiError> {
    let mut snapshot = server.status.metrics().await;
    snapshot.admin_refused = server.rejected.counts().collect();
    metrics_text(snapshot, audience).await.map_err(ApiError::internal)
}
