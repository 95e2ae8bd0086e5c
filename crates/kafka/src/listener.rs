//! Accepts connections, up to a limit, and ends them when the node stops.

use std::{convert::Infallible, io, net::SocketAddr, sync::Arc, time::Duration};

use chronik_config::PrincipalMapping;
use chronik_quota::{Client, Key, Meters};
use chronik_sasl::Mechanism;
use chronik_tls::{Certificate, Tls, client_certificate};
use socket2::{SockRef, TcpKeepalive};
use tokio::{
    io::{AsyncRead, AsyncWrite, AsyncWriteExt, split},
    net::{TcpListener, TcpStream},
    sync::Semaphore,
    task::JoinSet,
    time::{Instant, timeout},
};
use tokio_util::sync::CancellationToken;

use super::{
    Unsupported,
    backend::Backend,
    budget::{Account, Budget},
    connection::{self, Closed, Reauthentication},
    connection_stats::ConnectionStats,
    frame::FrameReader,
    log_rate_limiter::LogRateLimiter,
    login::{self, Authenticator, LoggedIn},
    request::Incoming,
    schema::Malformed,
    session::{ANONYMOUS, Session},
    socket::Socket,
    throttle::Throttle,
    traffic::Traffic,
};

/// Time limit for a TLS handshake, and for closing a TLS connection.
const HANDSHAKE: Duration = Duration::from_secs(10);

/// The longest that a new connection is held back because its address opens too many. Clients give up a
/// connection that gets no response for 30 seconds.
const MAX_CONNECTION_DELAY: Duration = Duration::from_secs(10);

/// How long a connection is held before it is rejected for that reason, as in Kafka.
const REJECTION_DELAY: Duration = Duration::from_secs(1);

/// See [`Server::hashing`].
const HASHING: usize = 2;

/// A socket on which clients connect.
pub struct Listener<S = TcpListener> {
    /// Its name. Clients get the addresses that brokers have for listeners of this name.
    pub name: Arc<str>,
    /// The listening socket.
    pub socket: S,
    /// The TLS configuration; `None` for connections without TLS.
    pub tls: Option<Arc<Tls>>,
    /// Turns the subject of a client's certificate into a user name. A client that authenticates by SASL has
    /// its SASL user name instead.
    pub principal_mapping: PrincipalMapping,
    /// The enabled SASL mechanisms. If there are none, clients do not authenticate by SASL.
    pub sasl: Vec<Mechanism>,
}

/// Limits on what clients may take. Each one bounds memory or time.
#[derive(Debug, Clone)]
pub struct Limits {
    /// `max.connections`: further ones wait in the kernel's queue.
    pub max_connections: usize,
    /// `max.connections.per.ip`; `None`: three quarters of all.
    pub max_connections_per_ip: Option<usize>,
    /// `socket.request.max.bytes`: the largest frame.
    pub max_request_bytes: usize,
    /// Bytes of all requests being read or served on this node.
    pub request_budget: usize,
    /// Bytes of all large responses, such as those with records, that are not yet written.
    pub response_budget: usize,
    /// Requests of one connection that run at the same time.
    pub max_in_flight: usize,
    /// The longest pause within a frame. While other frames wait for memory, the whole frame may take this long,
    /// plus one second for every 256 KiB that has arrived.
    pub frame_timeout: Duration,
    /// `connections.max.idle.ms`.
    pub idle_timeout: Duration,
    /// `connections.max.reauth.ms`: how long a SASL session lasts before the client has to re-authenticate.
    /// `None`: as long as the connection.
    pub max_reauth: Option<Duration>,
    /// How long running requests may go on once the node stops.
    pub drain_timeout: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            max_connections: 10_000,
            max_connections_per_ip: None,
            max_request_bytes: 100 << 20,
            request_budget: 512 << 20,
            response_budget: 512 << 20,
            max_in_flight: 64,
            frame_timeout: Duration::from_secs(30),
            idle_timeout: Duration::from_mins(10),
            max_reauth: None,
            drain_timeout: Duration::from_secs(5),
        }
    }
}

/// A client that has connected and is not yet identified.
struct UnauthenticatedClient {
    peer: SocketAddr,
    account: Arc<Account>,
    /// The certificate that the client presented over TLS.
    certificate: Option<Certificate>,
    /// Ends the connection.
    shutdown: CancellationToken,
}

/// The Kafka side of a node, for any number of listeners.
#[derive(Debug)]
pub struct Server<B> {
    node: Arc<B>,
    limits: Limits,
    budget: Arc<Budget>,
    connections: Arc<Semaphore>,
    /// Limits how many passwords are hashed at the same time, and so how much an unauthenticated client can
    /// make this node compute.
    hashing: Arc<Semaphore>,
    traffic: Arc<Traffic>,
    /// What clients have used of their quotas.
    meters: Arc<Meters>,
    log: LogRateLimiter,
}

impl<B: Backend> Server<B> {
    /// Creates a server in front of `node` that counts its requests in `traffic`.
    pub fn new(node: Arc<B>, limits: Limits, traffic: Arc<Traffic>) -> Arc<Self> {
        let budget = Budget::new(limits.request_budget, limits.response_budget, limits.max_connections);
        let budget = Arc::new(budget.with_address_connections(limits.max_connections_per_ip));
        drop(traffic.budget.set(Arc::clone(&budget)));
        Arc::new(Self {
            meters: node.quota_meters(),
            node,
            budget,
            connections: Arc::new(Semaphore::new(limits.max_connections.min(Semaphore::MAX_PERMITS))),
            hashing: Arc::new(Semaphore::new(HASHING)),
            limits,
            traffic,
            log: LogRateLimiter::default(),
        })
    }

    /// Accepts connections until `shutdown`, then waits until all of them have ended, which takes at most the
    /// drain timeout. Dropping this future ends them at once.
    pub async fn serve(self: Arc<Self>, listener: Listener, shutdown: CancellationToken) {
        let listener = Arc::new(listener);
        let mut open = JoinSet::new();
        loop {
            let accepted = tokio::select! {
                () = shutdown.cancelled() => break,
                // Without this, the set would grow with every connection that has ended.
                Some(ended) = open.join_next(), if !open.is_empty() => {
                    if let Err(error) = ended {
                        tracing::error!(%error, "a connection ended by a bug");
                    }
                    continue;
                }
                accepted = self.accept(&listener.socket) => accepted,
            };
            let Some((stream, peer)) = accepted else {
                continue;
            };
            let place = Arc::clone(&self.connections).acquire_owned();
            let Some(place) = shutdown.run_until_cancelled(place).await else { break };
            let (server, listener) = (Arc::clone(&self), Arc::clone(&listener));
            let shutdown = shutdown.clone();
            open.spawn(async move {
                server.connection(&listener, stream, peer, shutdown).await;
                drop(place);
            });
        }
        while open.join_next().await.is_some() {}
    }

    /// Serves a simulated connection of the listener `name` until it ends, without TLS and authentication.
    pub async fn serve_stream(&self, name: &str, stream: impl AsyncRead + AsyncWrite, peer: SocketAddr) {
        let Some(account) = self.budget.open(peer.ip()) else { return };
        let (principal_mapping, sasl) = Default::default();
        let listener = Listener { name: name.into(), socket: (), tls: None, principal_mapping, sasl };
        let stats = self.traffic.open.insert(ConnectionStats::new(Arc::clone(&listener.name), peer));
        let shutdown = CancellationToken::new();
        let accepted = UnauthenticatedClient { peer, account, certificate: None, shutdown };
        let ((reading, mut writing), socket) = (split(stream), Socket::simulated(Arc::clone(&stats)));
        let Err(closed) = self.converse(&listener, reading, &mut writing, &socket, accepted).await;
        tracing::debug!(%peer, reason = %closed, "connection closed");
    }

    async fn accept(&self, listener: &TcpListener) -> Option<(TcpStream, SocketAddr)> {
        if self.connections.available_permits() == 0 {
            let limit = self.limits.max_connections;
            self.log_limited(|held_back| {
                tracing::warn!(limit, held_back, "the limit of connections is reached: new clients wait");
            });
        }
        // The semaphore is never closed. An idle listener must hold no place that another one needs.
        drop(self.connections.acquire().await);
        match listener.accept().await {
            Ok(accepted) => Some(accepted),
            Err(error) => {
                self.log_limited(|held_back| tracing::warn!(%error, held_back, "cannot accept a connection"));
                if out_of_descriptors(&error) {
                    // Trying again at once would spin until someone closes a file.
                    tokio::time::sleep(Duration::from_millis(100)).await;
                }
                None
            }
        }
    }

    async fn connection(
        &self,
        listener: &Listener,
        stream: TcpStream,
        peer: SocketAddr,
        shutdown: CancellationToken,
    ) {
        if let Err(error) = set_options(&stream) {
            tracing::debug!(%peer, %error, "connection closed: cannot set socket options");
            return;
        }
        let Some(account) = self.budget.open(peer.ip()) else {
            let log =
                |held_back| tracing::warn!(%peer, held_back, "connection closed: its address has too many");
            return self.log_limited(log);
        };
        tokio::select! {
            () = shutdown.cancelled() => return,
            may_enter = self.may_enter(peer) => if !may_enter {
                let log = |held_back| {
                    tracing::warn!(%peer, held_back, "connection closed: the address exceeded its connection rate quota");
                };
                return self.log_limited(log);
            }
        }
        let stats = self.traffic.open.insert(ConnectionStats::new(Arc::clone(&listener.name), peer));
        let accepted =
            UnauthenticatedClient { peer, account, certificate: None, shutdown: shutdown.child_token() };
        let mut socket = Socket::new(stream, Arc::clone(&stats));
        let closed = match &listener.tls {
            None => {
                let (reading, watched) = (socket.clone(), socket.clone());
                let Err(closed) = self.converse(listener, reading, &mut socket, &watched, accepted).await;
                closed
            }
            Some(tls) => self.over_tls(listener, tls, &socket, accepted).await,
        };
        crate::vitals::closed::count(&*self.node, &stats, &closed);
        match closed {
            Closed::ByClient | Closed::Idle | Closed::Shutdown => {}
            Closed::Malformed(Malformed::NotServed(request)) if request.is_plausible() => {
                let (listener, api, Unsupported { version, client_id, .. }) =
                    (&*listener.name, request.api(), request);
                self.log_limited(|held_back| {
                    tracing::warn!(%peer, listener, api, version, ?client_id, held_back, "connection closed: unsupported request");
                });
            }
            closed => {
                let listener = &*listener.name;
                self.log_limited(
                    |held_back| tracing::info!(%peer, listener, reason = %closed, held_back, "connection closed"),
                );
            }
        }
    }

    /// Holds a connection back until its address may open another one. If too many wait already, the
    /// connection is rejected after a pause, because some clients try again at once.
    async fn may_enter(&self, peer: SocketAddr) -> bool {
        let (quotas, now) = (self.node.quotas(), Instant::now().into_std());
        let allowance =
            self.meters.allowance(&quotas, Key::ConnectionCreationRate, Client::At(peer.ip()), now);
        let Some(allowance) = allowance else { return true };
        let wait = allowance.reserve(1.0, MAX_CONNECTION_DELAY, now);
        tokio::time::sleep(wait.unwrap_or(REJECTION_DELAY)).await;
        wait.is_some()
    }

    async fn over_tls(
        &self,
        listener: &Listener,
        tls: &Arc<Tls>,
        socket: &Socket,
        accepted: UnauthenticatedClient,
    ) -> Closed {
        let agreed = tokio::select! {
            () = accepted.shutdown.cancelled() => return Closed::Shutdown,
            agreed = timeout(HANDSHAKE, Arc::clone(tls).accept(socket.clone())) => agreed,
        };
        let stream = match agreed {
            Ok(Ok(stream)) => stream,
            Ok(Err(error)) => return Closed::Handshake(error),
            Err(_) => return Closed::Handshake(io::ErrorKind::TimedOut.into()),
        };
        let accepted = UnauthenticatedClient { certificate: client_certificate(&stream), ..accepted };
        let (reading, mut writing) = split(stream);
        let Err(closed) = self.converse(listener, reading, &mut writing, socket, accepted).await;
        // Clients take a TLS connection that ends without `close_notify` for an attack, or log it as one. If
        // it cannot be sent, the client has already gone.
        let _ = timeout(HANDSHAKE, writing.shutdown()).await;
        closed
    }

    /// Lets the client log in if the listener demands it, and serves it until the connection ends.
    async fn converse<R: AsyncRead + Unpin, W: AsyncWrite + Unpin>(
        &self,
        listener: &Listener<impl Sync>,
        reading: R,
        writing: &mut W,
        socket: &Socket,
        accepted: UnauthenticatedClient,
    ) -> Result<Infallible, Closed> {
        let UnauthenticatedClient { peer, account, certificate, shutdown } = accepted;
        let Limits { max_request_bytes, frame_timeout, .. } = self.limits;
        let mut reader = FrameReader::new(reading, max_request_bytes, frame_timeout, Arc::clone(&account));
        let mut login = None;
        if !listener.sasl.is_empty() {
            login = Some(self.log_in(listener, &mut reader, writing, socket, &shutdown, None).await?);
        }
        let user = match (&login, certificate) {
            (Some(login), _) => login.user.clone(),
            (None, Some(certificate)) => {
                let subject = certificate.subject().ok_or(Closed::Unreadable)?;
                listener.principal_mapping.name(&subject).ok_or(Closed::Nameless(subject))?
            }
            (None, None) => ANONYMOUS.to_owned(),
        };
        let (node, stats) = (Arc::clone(&self.node), Arc::clone(&socket.stats));
        let throttle = Throttle::new(Arc::clone(&self.meters), Arc::clone(&self.traffic), Arc::clone(&stats));
        let session = Arc::new(Session::new(node, stats, &user, peer, account, shutdown, throttle));
        socket.stats.set_principal(&session.identity.principal);
        loop {
            let until = login.as_ref().and_then(|login| login.until);
            let serving =
                connection::serve(reader, writing, socket, &session, until, &self.limits, &self.traffic);
            let Reauthentication { handshake, reader: back } = serving.await.inspect_err(|closed| {
                // Counted here and not before authentication, so that an unauthenticated connection cannot
                // degrade health.
                if let Closed::Malformed(Malformed::NotServed(request)) = closed
                    && request.is_plausible()
                {
                    self.traffic.unsupported.count(request, Instant::now());
                }
            })?;
            reader = back;
            let again = login.map(|login| (handshake, login));
            login =
                Some(self.log_in(listener, &mut reader, writing, socket, &session.shutdown, again).await?);
        }
    }

    /// Lets a client log in, with small frames and a time limit. `again`: see [`login::log_in`].
    async fn log_in<R: AsyncRead + Unpin, W: AsyncWrite + Unpin>(
        &self,
        listener: &Listener<impl Sync>,
        reader: &mut FrameReader<R>,
        writing: &mut W,
        socket: &Socket,
        shutdown: &CancellationToken,
        again: Option<(Incoming, LoggedIn)>,
    ) -> Result<LoggedIn, Closed> {
        let authenticator = Authenticator {
            users: &*self.node,
            mechanisms: &listener.sasl,
            hashing: &self.hashing,
            lifetime: self.limits.max_reauth,
            stats: &socket.stats,
        };
        // A client that logs in again may be busy with records that it has fetched, and is served nothing
        // else meanwhile.
        let time = if again.is_some() { self.limits.idle_timeout } else { login::TIME };
        reader.allow(login::MAX_FRAME);
        // Boxed, so that the connection's own future does not reserve memory for authentication.
        let log_in = Box::pin(login::log_in(reader, writing, &authenticator, again));
        let logged_in = tokio::select! {
            () = shutdown.cancelled() => return Err(Closed::Shutdown),
            logged_in = timeout(time, log_in) => logged_in.unwrap_or(Err(Closed::NoLogIn))?,
        };
        reader.allow(self.limits.max_request_bytes);
        Ok(logged_in)
    }

    fn log_limited(&self, log: impl FnOnce(u64)) {
        if let Some(held_back) = self.log.may_log(Instant::now()) {
            log(held_back);
        }
    }

    #[cfg(test)]
    pub(crate) fn budget(&self) -> &Budget {
        &self.budget
    }

    #[cfg(test)]
    pub(crate) fn open_connections(&self) -> usize {
        self.limits.max_connections - self.connections.available_permits()
    }
}

/// Sends small responses at once, and detects that a peer's machine is gone.
fn set_options(stream: &TcpStream) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let keepalive =
        TcpKeepalive::new().with_time(Duration::from_mins(1)).with_interval(Duration::from_secs(10));
    SockRef::from(stream).set_tcp_keepalive(&keepalive)
}

fn out_of_descriptors(error: &io::Error) -> bool {
    /// `ENFILE` and `EMFILE`.
    const CODES: [i32; 2] = [23, 24];
    error.raw_os_error().is_some_and(|code| CODES.contains(&code))
}
