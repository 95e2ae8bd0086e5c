//! Brings this node's metadata up to date before a request looks up an object in it.
//!
//! Must never: report an object as missing from metadata that may be stale, unless the caller accepts that; or
//! reject any other request, because operators must be able to repair a cluster without a quorum.

use axum::extract::{Request, State};
use axum::http::{StatusCode, Uri};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use chronik_admin_types::ErrorCode::StaleMetadata;
use chronik_admin_types::Problem;
use chronik_admin_types::v1::{Resource, Scope};

use crate::api_error::ApiError;
use crate::route::{Backend, Route};

/// Whether the route's path names such an object. Groups depend on the topic that stores them.
pub(super) fn applies_to(route: &Route) -> bool {
    use Resource::{Group, Link, Operation, Topic, User};
    route.resources.iter().any(|resource| {
        matches!(resource, Topic(_) | Group(_) | Link(_) | User(_) | Operation(_))
            && matches!(resource.scope(), Scope::Path(_))
    })
}

/// Whether the caller accepts a response from metadata that may be stale.
pub(super) fn accepts_stale(uri: &Uri) -> bool {
    uri.query().unwrap_or_default().split('&').any(|pair| pair == "consistency=stale")
}

/// Middleware that replaces an unconfirmed 404 with a 503.
pub(super) async fn confirm(State(backend): Backend, request: Request, next: Next) -> Response {
    let is_stale = !accepts_stale(request.uri()) && !backend.confirm_metadata().await;
    let response = next.run(request).await;
    if !is_stale || response.status() != StatusCode::NOT_FOUND {
        return response;
    }
    let detail = "this node does not know the object, and cannot confirm that its metadata is current";
    let hint = "retry, or use another node; see chronikctl health";
    ApiError::from(Problem::new(503, StaleMetadata, "Service Unavailable", detail, hint)).into_response()
}
