//! The admin API of a node that does not serve yet.
//!
//! Keyed routes return the problem `starting`, on which clients try the next node. With a valid key, it contains the
//! node's diagnosis, and `/admin/v1/health?consistency=stale` returns that diagnosis as a report. An unknown key gets
//! the problem too, and no 401, because the key may be newer than this node's metadata.
//!
//! Must never: grant more than the diagnosis, since a key may have been revoked; or reveal more than the stage of the
//! start without a key.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Extension, Json, Router};
use chronik_admin_types::ErrorCode::Starting;
use chronik_admin_types::v1::{HEALTH_REPORT, NODE_HEALTH};
use chronik_admin_types::{Health, Reason};
use chronik_metadata::MetadataImage;
use chronik_node::base::readiness::Readiness;
use chronik_node::data::access::keys::{FirstKey, id_of};
use chronik_status::views::starting::{Start, diagnose};

use crate::api_error::ApiError;
use crate::auth::{PeerAddress, identify, offered, offered_token};
use crate::rejected_requests::RejectedRequests;
use crate::stale_metadata::accepts_stale;

/// The state of a node that does not serve yet.
pub struct StartingNode {
    /// Its broker id.
    pub node_id: i32,
    /// The state of its start.
    pub start: Start,
    /// Its metadata, which may be stale; `None` until it is read.
    pub image: Option<Arc<MetadataImage>>,
    /// The cluster's first key, which may be stale too.
    pub first_key: FirstKey,
}

/// Returns the current state.
type Node = Arc<dyn Fn() -> StartingNode + Send + Sync>;

pub(super) fn router(node: Node, readiness: Readiness) -> Router {
    Router::new()
        .route(NODE_HEALTH.path, get(health))
        .fallback(other_route)
        .layer(Extension(Arc::new(RejectedRequests::default())))
        .with_state(node)
        .merge(crate::probes::router(readiness))
}

async fn health(State(node): State<Node>) -> (StatusCode, Json<Health>) {
    let node = node();
    let reasons =
        vec![Reason { code: Starting.to_string(), message: node.start.stage.summary(node.node_id) }];
    (StatusCode::SERVICE_UNAVAILABLE, Json(Health { healthy: false, node_id: node.node_id, reasons }))
}

async fn other_route(
    State(node): State<Node>,
    Extension(rejected): Extension<Arc<RejectedRequests>>,
    request: Request,
) -> Response {
    let node = node();
    let identified = identify(node.image.as_deref(), &node.first_key, request.headers());
    // No ACLs apply yet, so a bound key gets no diagnosis.
    if !identified.as_ref().is_ok_and(|principal| principal.kafka_principal.is_none()) {
        if let (Err(error), Some(key), None) =
            (identified, offered(request.headers()), offered_token(request.headers()))
        {
            let peer = request.extensions().get::<PeerAddress>().map(|peer| peer.0);
            rejected.note(error.status(), peer, request.method(), request.uri(), id_of(key));
        }
        let hint = "use another node, or see this node's log. Its diagnosis needs a key that it knows, such as its \
                    CHRONIK_ADMIN_API_KEY or admin.key";
        return unavailable(node.start.stage.summary(node.node_id), hint);
    }
    let (report, uri) = (diagnose(node.node_id, &node.start), request.uri());
    if request.method() == Method::GET && uri.path() == HEALTH_REPORT.path && accepts_stale(uri) {
        return Json(report).into_response();
    }
    let detail = report.findings.into_iter().map(|finding| finding.message).collect();
    unavailable(detail, "use another node, or run chronikctl health")
}

fn unavailable(detail: String, hint: &str) -> Response {
    ApiError::new(503, Starting, detail, hint).into_response()
}
