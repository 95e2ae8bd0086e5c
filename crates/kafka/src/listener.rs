//! Accepts connections, up to a limit, and ends them when the node stops.

use std::{convert::Infallible, future, io, net::SocketAddr, sync::Arc, time::Duration};

use chronik_config::{PrincipalMapping, TrustedProxies};
use chronik_quota::{Client, Key, Meters};
use chronik_sasl::Mechanism;
use chronik_tls::{Certificate, Tls, client_certificate};
use chronik_util::login_queue::Ticket;
use socket2::{SockRef, TcpKeepalive};
use tokio::{
    io::{AsyncRead, AsyncWrite, AsyncWriteExt, split},
    net::{TcpListener, TcpStream},
    sync::Semaphore,
    task::JoinSet,
    time::{Instant, sleep, timeout},
};
use tokio_util::sync::CancellationToken;

use super::{
    Unsupported,
    backend::Backend,
    budget::{Account, Budget},
    connection::{self, Closed, Reauthentication},
    connection_stats::ConnectionStats,
    frame::{FrameError, FrameReader},
    log_rate_limiter::LogRateLimiter,
    login::{
        self, Authenticator, LoggedIn,
        pending::{PendingLogin, PendingLogins},
        revocation::{ActiveLogins, Revocation},
    },
    proxy_protocol::{self, HeaderError},
    request::Incoming,
    schema::Malformed,
    session::{ANONYMOUS, Session, SessionClient},
    socket::Socket,
    throttle::Throttle,
    traffic::Traffic,
};

/// Time limit for closing a TLS connection.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(10);

/// Until then the first bytes of a client are read even if it has hung up, so that its error is reported.
const ABANDONED_HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(1);

/// The longest that a new connection is held back because its address opens too many. Clients give up a
/// connection that gets no response for 30 seconds.
const MAX_CONNECTION_DELAY: Duration = Duration::from_secs(10);

/// How long a connection is held before it is rejected for that reason, as in Kafka.
const REJECTION_DELAY: Duration = Duration::from_secs(1);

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
    /// The addresses whose connections begin with a PROXY header, which has the address of the client.
    pub proxies: TrustedProxies,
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
    /// `connections.max.idle.ms`. It also limits the total time of a login.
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
    pending: PendingLogin,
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
    logins: Arc<PendingLogins>,
    active_logins: Arc<ActiveLogins>,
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
        let connections = Arc::new(Semaphore::new(limits.max_connections.min(Semaphore::MAX_PERMITS)));
        Arc::new(Self {
            meters: node.quota_meters(),
            node,
            budget,
            logins: PendingLogins::new(Arc::clone(&connections), limits.idle_timeout),
            active_logins: Arc::default(),
            connections,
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
        if !listener.sasl.is_empty() {
            let (server, shutdown) = (Arc::clone(&self), shutdown.clone());
            open.spawn(async move {
                shutdown.run_until_cancelled(server.active_logins.watch(&*server.node)).await;
            });
        }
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
        let (principal_mapping, sasl, proxies) = Default::default();
        let listener =
            Listener { name: name.into(), socket: (), tls: None, principal_mapping, sasl, proxies };
        let stats = self.traffic.open.insert(ConnectionStats::new(Arc::clone(&listener.name), peer));
        let (pending, shutdown) = (self.logins.begin(), CancellationToken::new());
        let accepted = UnauthenticatedClient { peer, account, certificate: None, pending, shutdown };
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
                    sleep(Duration::from_millis(100)).await;
                }
                None
            }
        }
    }

    async fn connection(
        &self,
        listener: &Listener,
        mut stream: TcpStream,
        peer: SocketAddr,
        shutdown: CancellationToken,
    ) {
        if let Err(error) = set_options(&stream) {
            tracing::debug!(%peer, %error, "connection closed: cannot set socket options");
            return;
        }
        let pending = self.logins.begin();
        let client = self.client_address(listener, &mut stream, peer, &pending);
        let Some(Some(peer)) = shutdown.run_until_cancelled(client).await else { return };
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
        let shutdown = shutdown.child_token();
        let accepted = UnauthenticatedClient { peer, account, certificate: None, pending, shutdown };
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
            closed if is_health_check(&closed, stats.received_bytes()) => {}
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

    /// Returns `peer`, or the client that `peer` reports if it is a trusted proxy. `None` ends the connection.
    async fn client_address(
        &self,
        listener: &Listener,
        stream: &mut TcpStream,
        peer: SocketAddr,
        pending: &PendingLogin,
    ) -> Option<SocketAddr> {
        if !listener.proxies.contains(peer.ip()) {
            return Some(peer);
        }
        let reason = tokio::select! {
            closed = pending.overdue(None) => format!("no PROXY header: {closed}"),
            header = proxy_protocol::read(stream) => match header {
                Ok(client) => return Some(client.unwrap_or(peer)),
                // A health check may close or reset its connection without a header.
                Err(HeaderError::Io(_)) => return None,
                Err(error) => error.to_string(),
            },
        };
        let listener = &*listener.name;
        self.log_limited(|held_back| {
            tracing::warn!(%peer, listener, %reason, held_back, "connection from a proxy closed");
        });
        None
    }

    /// Holds a connection back until its address may open another one. If too many wait already, the
    /// connection is rejected after a pause, because some clients try again at once.
    async fn may_enter(&self, peer: SocketAddr) -> bool {
        let (quotas, now) = (self.node.quotas(), Instant::now().into_std());
        let allowance =
            self.meters.allowance(&quotas, Key::ConnectionCreationRate, Client::At(peer.ip()), now);
        let Some(allowance) = allowance else { return true };
        let wait = allowance.reserve(1.0, MAX_CONNECTION_DELAY, now);
        sleep(wait.unwrap_or(REJECTION_DELAY)).await;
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
            closed = accepted.pending.overdue(Some(&*accepted.account)) => return closed,
            () = abandoned(socket) => return Closed::ByClient,
            agreed = accepted.pending.ticket.handshake(Box::pin(Arc::clone(tls).accept(socket.clone()))) => agreed,
        };
        let stream = match agreed {
            Ok(stream) => stream,
            Err(error) => return Closed::Handshake(error),
        };
        let accepted = UnauthenticatedClient { certificate: client_certificate(&stream), ..accepted };
        let (reading, mut writing) = split(stream);
        let Err(closed) = self.converse(listener, reading, &mut writing, socket, accepted).await;
        // Clients take a TLS connection that ends without `close_notify` for an attack, or log it as one. If
        // it cannot be sent, the client has already gone.
        let _ = timeout(CLOSE_TIMEOUT, writing.shutdown()).await;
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
        let UnauthenticatedClient { peer, account, certificate, pending, shutdown } = accepted;
        let Limits { max_request_bytes, frame_timeout, .. } = self.limits;
        let mut reader = FrameReader::new(reading, max_request_bytes, frame_timeout, Arc::clone(&account));
        let revocation = Revocation::new(shutdown.clone());
        let mut login = None;
        if !listener.sasl.is_empty() {
            login = Some(tokio::select! {
                () = shutdown.cancelled() => return Err(Closed::Shutdown),
                closed = pending.overdue(Some(&*account)) => return Err(closed),
                logged_in = self.log_in(listener, &mut reader, writing, (socket, &revocation), &pending.ticket, None) => logged_in?,
            });
        }
        drop(pending);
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
        let key = login.as_ref().and_then(|login| login.key);
        let client = SessionClient { user: &user, key, peer, revocation: Arc::clone(&revocation) };
        let session = Arc::new(Session::new(node, stats, client, account, shutdown, throttle));
        socket.stats.set_principal(&session.identity.principal);
        loop {
            // Taken now, so that the client's next login goes before those of clients that connect later.
            let ticket = self.logins.ticket();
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
            let time = self.limits.idle_timeout;
            let log_in = self.log_in(listener, &mut reader, writing, (socket, &revocation), &ticket, again);
            let logged_in = session.shutdown.run_until_cancelled(timeout(time, log_in)).await;
            login = Some(logged_in.ok_or(Closed::Shutdown)?.map_err(|_| Closed::NoLogIn(time))??);
        }
    }

    /// Lets a client log in, with small frames. The caller limits the time. `again`: see [`login::log_in`].
    async fn log_in<R: AsyncRead + Unpin, W: AsyncWrite + Unpin>(
        &self,
        listener: &Listener<impl Sync>,
        reader: &mut FrameReader<R>,
        writing: &mut W,
        (socket, revocation): (&Socket, &Arc<Revocation>),
        ticket: &Ticket,
        again: Option<(Incoming, LoggedIn)>,
    ) -> Result<LoggedIn, Closed> {
        let authenticator = Authenticator {
            users: &*self.node,
            mechanisms: &listener.sasl,
            ticket,
            lifetime: self.limits.max_reauth,
            stats: &socket.stats,
            active: &self.active_logins,
            revocation,
        };
        reader.allow(login::MAX_FRAME);
        // Boxed, so that the connection's own future does not reserve memory for authentication.
        let logged_in = Box::pin(login::log_in(reader, writing, &authenticator, again)).await?;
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

/// Waits until the client gives up a handshake that is still queued. Signing it would delay the clients that
/// wait, until these give up too.
async fn abandoned(socket: &Socket) {
    sleep(ABANDONED_HANDSHAKE_TIMEOUT).await;
    // After the node's response, the client may have sent an alert that names its reason.
    if socket.hung_up().await.is_err() || socket.stats.sent_bytes() > 0 {
        future::pending::<()>().await;
    }
}

/// Whether the peer has ended the connection without sending anything but a PROXY header, which is not counted.
fn is_health_check(closed: &Closed, received_bytes: u64) -> bool {
    let (Closed::Frame(FrameError::Io(error)) | Closed::Handshake(error)) = closed else { return false };
    received_bytes == 0
        && matches!(error.kind(), io::ErrorKind::ConnectionReset | io::ErrorKind::UnexpectedEof)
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

#[cfg(test)]
mod tests {
    use std::io::ErrorKind::{ConnectionReset, TimedOut, UnexpectedEof};

    use super::*;

    #[test]
    fn only_a_peer_that_leaves_before_its_first_byte_is_a_health_check() {
        let read = |kind: io::ErrorKind| Closed::Frame(FrameError::Io(kind.into()));
        let handshake = |kind: io::ErrorKind| Closed::Handshake(kind.into());
        for closed in [read(ConnectionReset), handshake(ConnectionReset), handshake(UnexpectedEof)] {
            assert!(is_health_check(&closed, 0) && !is_health_check(&closed, 1), "{closed}");
        }
        for closed in [read(TimedOut), Closed::NoLogIn(Duration::from_secs(1))] {
            assert!(!is_health_check(&closed, 0), "{closed}");
        }
    }
}
