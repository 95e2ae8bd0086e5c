//! The liveness and readiness routes. They concern this node alone, and need no key.

use std::future::ready;

use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::get;
use axum::{Json, Router};
use chronik_admin_types::v1::{LIVENESS, Probe, READINESS};
use chronik_node::base::readiness::Readiness;
use futures::future::BoxFuture;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use super::route::{Backend, Route};
use super::server::{LIMITS, serve_within};

/// Serves only the two probes, without TLS, until the future is dropped. The node need not have started.
pub fn serve_probes(readiness: Readiness, listener: TcpListener) -> BoxFuture<'static, ()> {
    let router = router(readiness);
    Box::pin(serve_within(LIMITS, listener, None, move || router.clone(), CancellationToken::new()))
}

pub(super) fn router(readiness: Readiness) -> Router {
    Router::new()
        .route(LIVENESS.path, get(live))
        .route(READINESS.path, get(move || ready(respond(readiness.get()))))
}

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read("nodes", &LIVENESS).summary("Whether this process responds.").handler(live),
        Route::read("nodes", &READINESS)
            .summary(
                "Whether this node can store records, has caught up, and is not stopping. 503 with the same body if \
                 not. Failures of other nodes do not change it.",
            )
            .statuses(&[200, 503])
            .handler(readiness),
    ]
}

async fn live() -> Json<Probe> {
    Json(Probe { ok: true, detail: "live".into() })
}

async fn readiness(State(backend): Backend) -> (StatusCode, Json<Probe>) {
    respond(backend.readiness())
}

fn respond(probe: Probe) -> (StatusCode, Json<Probe>) {
    (if probe.ok { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE }, Json(probe))
}
