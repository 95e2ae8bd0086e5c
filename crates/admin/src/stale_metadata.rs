//! Brings this node's metadata up to date before a request looks up an object in it.
//!
//! Must never: report an object as missing from metadata that may be stale, unless the caller accepts that; or
//! reject any other request, because operators must be able to repair a cluster without a quorum.

use axum::http::{StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use chronik_admin_types::ErrorCode;
use chronik_admin_types::v1::{Declaration, Resource, Scope};

use crate::api_error::ApiError;
use crate::call::Server;

/// Whether the path names such an object. Groups depend on the topic that stores them.
fn applies_to(declaration: &Declaration) -> bool {
    use Resource::{Group, Link, Operation, Topic, User};
    declaration.resources.iter().any(|resource| {
        matches!(resource, Topic(_) | Group(_) | Link(_) | User(_) | Operation(_))
            && matches!(resource.scope(), Scope::Path(_))
    })
}

/// Whether the caller accepts a response from metadata that may be stale.
pub(super) fn accepts_stale(uri: &Uri) -> bool {
    uri.query().unwrap_or_default().split('&').any(|pair| pair == "consistency=stale")
}

/// Waits until this node knows all committed metadata, if the request needs that. Returns whether that failed.
pub(super) async fn is_stale(server: &Server, declaration: &Declaration, uri: &Uri) -> bool {
    applies_to(declaration) && !accepts_stale(uri) && !server.context.read_index.clone().confirm().await
}

/// Replaces an unconfirmed 404 with a 503.
pub(super) fn without_not_found(response: Response) -> Response {
    if response.status() != StatusCode::NOT_FOUND {
        return response;
    }
    let detail = "this node does not know the object, and cannot confirm that its metadata is current";
    let hint = "retry, or use another node; see chronikctl health";
    ApiError::new(503, ErrorCode::StaleMetadata, detail, hint).into_response()
}
