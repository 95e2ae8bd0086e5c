//! The admin API of a node. All its listeners, and the requests that other nodes forward, share one instance, and
//! thereby the count of wrong keys.

use std::sync::{Arc, OnceLock};

use axum::Router;
use bytes::Bytes;
use chronik_cluster::calls::{Handlers, PeerError};
use chronik_node::base::readiness::Readiness;
use chronik_operations::Services;
use chronik_tls::Tls;
use futures::TryFutureExt;
use futures::future::BoxFuture;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use crate::call::Server;
use crate::forward::{self, AdminRequest};
use crate::router::router;
use crate::server::{LIMITS, serve_within};
use crate::starting::{self, StartingNode};

/// The admin API. Cheap to clone.
#[derive(Clone)]
pub struct Api {
    router: Router,
}

impl Api {
    /// Creates the API of a node.
    pub fn new(services: Services) -> Self {
        Self { router: router(&Arc::new(Server::new(services))) }
    }

    /// Serves the requests that other nodes forward.
    pub fn serve_peers(&self, handlers: &Handlers) {
        handlers.serve(self, |api, AdminRequest { head, body }| {
            api.handle_peer(head, body).map_err(PeerError::other)
        });
    }

    /// Serves one forwarded request, and returns the encoded response.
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
    /// Creates the port of a node that is starting. `node` must return at once.
    pub fn new(
        node: impl Fn() -> StartingNode + Send + Sync + 'static,
        readiness: Readiness,
        tls: Option<Arc<Tls>>,
    ) -> Self {
        Self { starting: starting::router(Arc::new(node), readiness), api: Arc::default(), tls }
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
