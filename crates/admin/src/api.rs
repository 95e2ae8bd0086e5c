//! The admin API of a node. All its listeners, and the requests that other nodes forward, share one instance, and
//! thereby the count of wrong keys.

use std::sync::{Arc, OnceLock};

use axum::Router;
use bytes::Bytes;
use chronik_history::Recorder;
use chronik_tls::Tls;
use futures::future::BoxFuture;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use super::auth::Authenticator;
use super::forward;
use super::router::router;
use super::server::{LIMITS, serve_within};
use super::{AdminBackend, Readiness, StartingNode, starting};

/// The admin API. Cheap to clone.
#[derive(Clone)]
pub struct Api {
    pub(super) router: Router,
}

impl Api {
    /// Creates the API of a node. `recorder` is where changes are noted; the node's other ways to make changes use
    /// the same one.
    pub fn new(backend: Arc<dyn AdminBackend>, recorder: Arc<Recorder>) -> Self {
        let authenticator = Authenticator::new(backend.clone(), recorder);
        Self { router: router(backend, authenticator) }
    }

    /// Handles a message that another node sent with [`Neighbours::pass_on`](super::Neighbours::pass_on).
    ///
    /// # Errors
    /// The message cannot be read or handled; the text says why.
    pub fn handle_peer(self, head: Bytes, body: Bytes) -> BoxFuture<'static, Result<Bytes, String>> {
        Box::pin(async move { forward::handle(self.router, &head, body).await })
    }
}

/// The admin listeners of a node. They serve its diagnosis until it has started, and then the [`Api`]. Clones share
/// that state.
#[derive(Clone)]
pub struct AdminPort {
    starting: Router,
    api: Arc<OnceLock<Api>>,
    tls: Option<Arc<Tls>>,
}

impl AdminPort {
    /// Creates the port of a node that is starting.
    pub fn new(node: Arc<dyn StartingNode>, readiness: Readiness, tls: Option<Arc<Tls>>) -> Self {
        Self { starting: starting::router(node, readiness), api: Arc::default(), tls }
    }

    /// Serves the whole API on all further connections.
    pub fn open(&self, api: Api) {
        drop(self.api.set(api));
    }

    /// Serves on a listener until `stop` is cancelled; then open connections are dropped.
    pub fn serve(self, listener: TcpListener, stop: CancellationToken) -> BoxFuture<'static, ()> {
        let Self { starting, api, tls } = self;
        let router = move || api.get().map_or(&starting, |api| &api.router).clone();
        Box::pin(serve_within(LIMITS, listener, tls, router, stop))
    }
}
