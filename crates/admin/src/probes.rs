//! The liveness and readiness routes. They concern this node alone, and need no key.

use std::future::ready;

use axum::http::StatusCode;
use axum::response::IntoResponse;
use axum::routing::get;
use axum::{Json, Router};
use chronik_admin_types::v1::{LIVENESS, Probe, READINESS};
use chronik_node::base::readiness::Readiness;
use futures::future::BoxFuture;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use super::route::Route;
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
        Route::json(&LIVENESS).open(async |_| live().await.into_response()),
        Route::json(&READINESS).open(async |server| respond(server.ports.readiness.get()).into_response()),
    ]
}

async fn live() -> Json<Probe> {
    Json(Probe { ok: true, detail: "live".into() })
}

fn respond(probe: Probe) -> (StatusCode, Json<Probe>) {
    (if probe.ok { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE }, Json(probe))
}
