//! The liveness and readiness routes. They concern this node alone, and need no key.

use std::future::ready;
use std::sync::Arc;

use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::get;
use axum::{Json, Router};
use chronik_admin_types::v1::{LIVENESS, Probe, READINESS};
use futures::future::BoxFuture;
use parking_lot::Mutex;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use super::route::{Backend, Route};
use super::server::{LIMITS, serve_within};

/// Whether a node is ready. Clones share the state.
#[derive(Debug, Clone)]
pub struct Readiness(Arc<Mutex<Probe>>);

impl Default for Readiness {
    fn default() -> Self {
        Self(Arc::new(Mutex::new(Probe { ok: false, detail: "starting".into() })))
    }
}

impl Readiness {
    /// Reports that the node is ready.
    pub fn set_ready(&self) {
        *self.0.lock() = Probe { ok: true, detail: "ready".into() };
    }

    /// Reports that the node is not ready, and what it is doing.
    pub fn set_not_ready(&self, detail: impl Into<String>) {
        *self.0.lock() = Probe { ok: false, detail: detail.into() };
    }

    /// Returns the last report.
    pub fn get(&self) -> Probe {
        self.0.lock().clone()
    }

    /// Serves only the two probes, without TLS, until the future is dropped. The node need not have started.
    pub fn serve(self, listener: TcpListener) -> BoxFuture<'static, ()> {
        let router = self.router();
        Box::pin(serve_within(LIMITS, listener, None, move || router.clone(), CancellationToken::new()))
    }

    pub(super) fn router(self) -> Router {
        Router::new()
            .route(LIVENESS.path, get(live))
            .route(READINESS.path, get(move || ready(respond(self.get()))))
    }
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
