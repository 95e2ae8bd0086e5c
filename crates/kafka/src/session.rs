//! The state that the handlers of one connection share.

use std::{
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
};

use chronik_quota::Key;
use futures::FutureExt;
use parking_lot::Mutex;
use tokio::{sync::oneshot, time::Instant};
use tokio_util::sync::CancellationToken;

use super::{
    KeyRights,
    api::FetchSession,
    backend::{Backend, Identity},
    budget::Account,
    clients::{RecordedTopics, UsageRecorder},
    connection_stats::ConnectionStats,
    login::revocation::Revocation,
    request::Request,
    share_sessions::OpenedSessions,
    throttle::{Quota, Throttle},
};

/// The user name of clients on listeners without authentication.
pub(crate) const ANONYMOUS: &str = "ANONYMOUS";
/// How many leader or coordinator look-ups a client may send to an isolated node before it is disconnected.
const MAX_LOOKUPS_WHILE_ISOLATED: u32 = 3;

/// The client of a connection, once it is identified.
pub(crate) struct SessionClient<'a> {
    pub(crate) user: &'a str,
    pub(crate) key: Option<KeyRights>,
    pub(crate) peer: SocketAddr,
    pub(crate) revocation: Arc<Revocation>,
}

/// One connection as its handlers see it.
#[derive(Debug)]
pub(crate) struct Session<B: Backend> {
    pub(crate) node: Arc<B>,
    /// The name of the listener that the client connected to.
    pub(crate) listener: Arc<str>,
    /// The node's own state for the connection.
    pub(crate) conn: Arc<B::Connection>,
    pub(crate) peer: SocketAddr,
    pub(crate) stats: Arc<ConnectionStats>,
    pub(crate) account: Arc<Account>,
    /// When cancelled, ends the connection and makes waiting Fetch requests return early.
    pub(crate) shutdown: CancellationToken,
    /// Applies the client's quotas by not reading the connection for a while.
    pub(crate) throttle: Arc<Throttle>,
    /// The client's principal and host, which stay the same until the connection ends.
    pub(crate) identity: Identity,
    /// The limits of the client's API key, if it has logged in with one.
    pub(crate) key: Option<KeyRights>,
    /// Whether `shutdown` was cancelled because the client's password or key is no longer valid.
    pub(crate) revocation: Arc<Revocation>,
    pub(crate) fetches: Arc<FetchSession<B::Watch>>,
    pub(crate) share_sessions: OpenedSessions,
    last_turn: Mutex<Option<oneshot::Receiver<()>>>,
    /// The client's leader or coordinator look-ups since this node became isolated.
    lookups_while_isolated: AtomicU32,
}

impl<B: Backend> Drop for Session<B> {
    fn drop(&mut self) {
        self.node.share_sessions().close_all(&*self.node, &self.share_sessions);
    }
}

/// The turn of a request among those of its connection with large responses. The turn is over when this is
/// dropped.
#[derive(Debug)]
pub(crate) struct Turn {
    _over: oneshot::Sender<()>,
}

/// Waits until the previous such response has been written.
#[derive(Debug)]
pub(crate) struct PreviousTurn(Option<oneshot::Receiver<()>>);

impl PreviousTurn {
    pub(crate) async fn over(self) {
        if let Some(before) = self.0 {
            // Nothing is ever sent: the sender signals by being dropped.
            let _ = before.await;
        }
    }
}

impl<B: Backend> Session<B> {
    /// Creates the session of a client on the connection that `stats` describes.
    pub(crate) fn new(
        node: Arc<B>,
        stats: Arc<ConnectionStats>,
        SessionClient { user, key, peer, revocation }: SessionClient<'_>,
        account: Arc<Account>,
        shutdown: CancellationToken,
        throttle: Throttle,
    ) -> Self {
        let host = chronik_acl::host_text(peer.ip()).into();
        let identity = Identity { principal: format!("User:{user}").into(), host };
        let (conn, last_turn) = (Arc::default(), Mutex::default());
        let throttle = Arc::new(throttle);
        let lookups_while_isolated = AtomicU32::new(0);
        Self {
            node,
            listener: Arc::clone(&stats.listener),
            stats,
            conn,
            peer,
            account,
            shutdown,
            throttle,
            identity,
            key,
            revocation,
            fetches: Arc::default(),
            share_sessions: OpenedSessions::default(),
            last_turn,
            lookups_while_isolated,
        }
    }

    /// Called for each leader or coordinator look-up, which any broker can serve.
    ///
    /// An isolated node may have stale metadata, while the others do not. librdkafka would never try them: it
    /// keeps using the broker that it last sent to. So after a few such requests the connection ends as at a
    /// shutdown, with every request completed, and the client tries another broker.
    pub(crate) fn note_lookup(&self) {
        if !self.node.is_cut_off() {
            self.lookups_while_isolated.store(0, Ordering::Relaxed);
        } else if self.lookups_while_isolated.fetch_add(1, Ordering::Relaxed) + 1
            >= MAX_LOOKUPS_WHILE_ISOLATED
        {
            self.shutdown.cancel();
        }
    }

    /// Queues a request whose response may be large after the previous such request. Responses are written
    /// in order anyway. Making each one only after the previous one has been written keeps a slow reader from
    /// piling them up in memory.
    pub(crate) fn turn(&self) -> (PreviousTurn, Turn) {
        let (over, next) = oneshot::channel();
        (PreviousTurn(self.last_turn.lock().replace(next)), Turn { _over: over })
    }

    /// Runs a look-up of offsets after the connection's earlier fetches, and before its later ones. The Java consumer
    /// keeps the end offset that arrives last; if that is the older one, Kafka Streams stalls on a negative lag.
    pub(crate) fn between_fetches<F: Future>(
        &self,
        look_up: F,
    ) -> impl Future<Output = F::Output> + use<B, F> {
        let (before, turn) = self.turn();
        before.over().then(|()| look_up).inspect(|_| drop(turn))
    }

    /// Returns the quota for `key` of the client that sent this request.
    pub(crate) fn quota(&self, key: Key, request: &Request) -> Quota {
        let id = request.client_id.as_deref().unwrap_or_default();
        self.throttle.quota(key, self.node.quotas(), || self.identity.principal.clone(), id)
    }

    /// Returns a recorder for the topics that this request uses. It skips those that the connection has
    /// recorded recently.
    pub(crate) fn noting<'r>(
        &'r self,
        request: &'r Request,
        noted: &'r mut RecordedTopics,
    ) -> UsageRecorder<'r> {
        let client_id = request.client_id.as_deref().unwrap_or_default();
        UsageRecorder {
            clients: self.node.clients(),
            noted,
            by: &self.identity,
            client_id,
            now: Instant::now(),
        }
    }
}
