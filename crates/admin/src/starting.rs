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
use chronik_admin_types::{Health, Problem, Reason};
use chronik_status::views::starting::{Start, diagnose};

use super::api_error::ApiError;
use super::auth::{PeerAddress, identify, offered};
use super::keys::id_of;
use super::rejected_requests::{Counts, RejectedRequests};
use super::stale_metadata::accepts_stale;
use super::tokens::offered_token;
use super::{FirstKey, Readiness, StoredKey};

/// A node that does not serve yet. All methods return at once.
pub trait StartingNode: Send + Sync + 'static {
    /// Its broker id.
    fn node_id(&self) -> i32;
    /// The state of its start.
    fn start(&self) -> Start;
    /// A key of its metadata, which may be stale.
    fn key(&self, id: &str) -> Option<StoredKey>;
    /// The cluster's first key, likewise.
    fn first_key(&self) -> FirstKey;
}

type Node = State<Arc<dyn StartingNode>>;

pub(super) fn router(node: Arc<dyn StartingNode>, readiness: Readiness) -> Router {
    Router::new()
        .route(NODE_HEALTH.path, get(health))
        .fallback(other_route)
        .layer(Extension(Arc::new(RejectedRequests::default())))
        .with_state(node)
        .merge(crate::probes::router(readiness))
}

async fn health(State(node): Node) -> (StatusCode, Json<Health>) {
    let reasons =
        vec![Reason { code: Starting.to_string(), message: node.start().stage.summary(node.node_id()) }];
    (StatusCode::SERVICE_UNAVAILABLE, Json(Health { healthy: false, node_id: node.node_id(), reasons }))
}

async fn other_route(State(node): Node, Extension(rejected): Counts, request: Request) -> Response {
    let identified = identify(|id| node.key(id), &node.first_key(), request.headers());
    // No ACLs apply yet, so a bound key gets no diagnosis.
    if !identified.as_ref().is_ok_and(|principal| principal.kafka_principal.is_none()) {
        if let (Err(error), Some(key), None) =
            (identified, offered(request.headers()), offered_token(request.headers()))
        {
            let peer = request.extensions().get::<PeerAddress>().map(|peer| peer.0);
            rejected.note(error.status(), peer, &request, id_of(key));
        }
        let hint = "use another node, or see this node's log. Its diagnosis needs a key that it knows, such as its \
                    CHRONIK_ADMIN_API_KEY or admin.key";
        return unavailable(node.start().stage.summary(node.node_id()), hint);
    }
    let (report, uri) = (diagnose(node.node_id(), &node.start()), request.uri());
    if request.method() == Method::GET && uri.path() == HEALTH_REPORT.path && accepts_stale(uri) {
        return Json(report).into_response();
    }
    let detail = report.findings.into_iter().map(|finding| finding.message).collect();
    unavailable(detail, "use another node, or run chronikctl health")
}

fn unavailable(detail: String, hint: &str) -> Response {
    ApiError::from(Problem::new(503, Starting, "Service Unavailable", detail, hint)).into_response()
}
