//! The admin API of a node. All its listeners, and the requests that other nodes forward, share one instance, and
//! thereby the count of wrong keys.

use std::sync::Arc;

use axum::Router;
use bytes::Bytes;
use chronik_history::Recorder;
use chronik_tls::Tls;
use futures::future::BoxFuture;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use super::AdminBackend;
use super::auth::Authenticator;
use super::forward;
use super::router::router;
use super::server::{LIMITS, Limits, serve_within};

/// The admin API. Cheap to clone.
#[derive(Clone)]
pub struct Api {
    router: Router,
    tls: Option<Arc<Tls>>,
}

impl Api {
    /// Creates the API of a node. `recorder` is where changes are noted; the node's other ways to make changes use
    /// the same one.
    pub fn new(backend: Arc<dyn AdminBackend>, recorder: Arc<Recorder>) -> Self {
        let authenticator = Authenticator::new(backend.clone(), recorder);
        Self { router: router(backend, authenticator), tls: None }
    }

    /// Returns the same API with TLS on its listeners. `None`: without TLS.
    #[must_use]
    pub fn with_tls(self, tls: Option<Arc<Tls>>) -> Self {
        Self { tls, ..self }
    }

    /// Serves on a listener until `stop` is cancelled; then open connections are dropped.
    pub fn serve(self, listener: TcpListener, stop: CancellationToken) -> BoxFuture<'static, ()> {
        Box::pin(self.serve_within(LIMITS, listener, stop))
    }

    pub(super) async fn serve_within(self, limits: Limits, listener: TcpListener, stop: CancellationToken) {
        serve_within(limits, listener, self.tls, self.router, stop).await;
    }

    /// Handles a message that another node sent with [`Neighbours::pass_on`](super::Neighbours::pass_on).
    ///
    /// # Errors
    /// The message cannot be read or handled; the text says why.
    pub fn handle_peer(self, head: Bytes, body: Bytes) -> BoxFuture<'static, Result<Bytes, String>> {
        Box::pin(async move { forward::handle(self.router, &head, body).await })
    }
}
