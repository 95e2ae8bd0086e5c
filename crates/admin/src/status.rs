//! Routes that report this node's own view: health, status, members, storage and metrics.

use axum::extract::State;
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use chronik_admin_types::ErrorCode::Internal;
use chronik_admin_types::v1::{MEMBERS, METRICS, NODE_HEALTH, STATUS, STORAGE};
use chronik_admin_types::{Health, Members, Problem, Status, StorageReport};

use super::api_error::ApiError;
use super::bound::{self};
use super::caller::Principal;
use super::metrics::{Audience, metrics_text};
use super::rejected_requests::Counts;
use super::route::{Backend, Route};

/// The media type of `OpenMetrics` text.
const OPENMETRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read("cluster", &NODE_HEALTH)
            .summary("Whether this node can serve all partitions. 503 with the same body if not; for probes, use /admin/ready.")
            .statuses(&[200, 503])
            .handler(health),
        Route::read("cluster", &STATUS)
            .summary("Nodes and partitions as seen by this node.")
            .handler(status),
        Route::read("cluster", &MEMBERS)
            .summary("Members of the metadata group.")
            .handler(members),
        Route::text("cluster", &METRICS, "application/openmetrics-text")
            .summary("Metrics of this node. With ACLs, a request without a key gets totals in place of names. With the setting metrics_require_key, it is rejected.")
            .handler(metrics),
        Route::read("nodes", &STORAGE)
            .summary("What this node's WAL holds, and why.")
            .handler(storage),
    ]
}

async fn health(State(backend): Backend) -> (StatusCode, Json<Health>) {
    let health = backend.health();
    let code = if health.healthy { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    (code, Json(health))
}

async fn status(State(backend): Backend) -> Json<Status> {
    let mut status = backend.status();
    status.partitions.retain(|partition| bound::sees_topic(&partition.topic));
    Json(status)
}

async fn members(State(backend): Backend) -> Json<Members> {
    Json(backend.members())
}

async fn storage(State(backend): Backend) -> Result<Json<StorageReport>, ApiError> {
    Ok(Json(backend.storage().await?))
}

async fn metrics(
    State(backend): Backend,
    Extension(rejected): Counts,
    caller: Option<Extension<Principal>>,
) -> Result<Response, ApiError> {
    let audience = match crate::ambient::view() {
        Some(view) => Audience::Bound(view),
        None if caller.is_none() && backend.acl_authorizer().is_some() => Audience::Anonymous,
        None => Audience::Unlimited,
    };
    let broken = |error: &dyn std::error::Error| {
        let hint = "report this as a bug in Chronik";
        ApiError::from(Problem::new(500, Internal, "Internal Server Error", error.to_string(), hint))
    };
    let text = metrics_text(rejected.measured(&*backend).await, audience).await.map_err(|e| broken(&e))?;
    Ok(([(CONTENT_TYPE, OPENMETRICS)], text).into_response())
}
