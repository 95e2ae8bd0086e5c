//! Accepts the connections of other nodes, with or without TLS. The first byte distinguishes gRPC from a
//! direct stream.
//!
//! Must never: let unauthenticated connections delay a node or exhaust the file descriptors, or accept a
//! connection that [`NodeTls`] rejects.

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use chronik_tls::{Certificate, NodeTls};
use chronik_util::login_queue::LoginQueue;
use chronik_util::retry::Backoff;
use chronik_util::unauthenticated::Unauthenticated;
use futures::future::BoxFuture;
use futures::stream::{BoxStream, Stream, StreamExt};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, ReadBuf};
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};
use tonic::Request;
use tonic::metadata::MetadataMap;
use tonic::transport::server::Connected;
use tracing::warn;

use super::direct::opening;
use super::peer_network::PeerStream;

/// How long a handshake may take. The connecting side gives up earlier.
const TIMEOUT: Duration = Duration::from_secs(5);
/// The most handshakes in flight. One more evicts another: a node's handshake takes milliseconds, whereas
/// an unauthenticated connection may stay silent.
const HANDSHAKES: usize = 64;
/// At most one refused connection is logged in this time.
const LOG_PAUSE: Duration = Duration::from_secs(10);
/// How long the listener waits when it cannot accept connections, for example for lack of file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
/// The origin of a connection on a simulated network.
const SIMULATED: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::UNSPECIFIED), 0);

/// Where connections come from.
pub(super) enum Source {
    Tcp(TcpListener, Option<Arc<NodeTls>>),
    Network(BoxStream<'static, io::Result<PeerStream>>),
}

type Handshake = BoxFuture<'static, io::Result<Connection>>;

impl Source {
    /// Returns the origin of the next connection, and its handshake, whose TLS part runs in `queue`.
    async fn accept(&mut self, queue: &Arc<LoginQueue>) -> io::Result<(SocketAddr, Handshake)> {
        match self {
            Self::Tcp(socket, tls) => {
                let ((stream, from), tls) = (socket.accept().await?, tls.clone());
                let ticket = queue.ticket();
                let handshake = async move {
                    stream.set_nodelay(true)?;
                    let Some(tls) = tls else { return Connection::open(PeerStream::new(stream), None).await };
                    // A silent connection stays out of the queue.
                    stream.readable().await?;
                    let stream = ticket.handshake(Box::pin(async move { tls.accept(stream).await })).await?;
                    let certificate = chronik_tls::shown(&stream);
                    Connection::open(PeerStream::new(stream), certificate).await
                };
                Ok((from, Box::pin(handshake)))
            }
            Self::Network(streams) => match streams.next().await {
                Some(stream) => Ok((SIMULATED, Box::pin(Connection::open(stream?, None)))),
                None => std::future::pending().await,
            },
        }
    }
}

/// An accepted connection.
pub(super) struct Connection {
    pub stream: PeerStream,
    /// The certificate of the other side; `None` without TLS.
    pub certificate: Option<Certificate>,
    /// The headers of the handshake, if this is a direct stream.
    pub direct: Option<MetadataMap>,
    /// The first byte of the stream, until it is read again.
    peeked: Option<u8>,
}

impl Connection {
    async fn open(mut stream: PeerStream, certificate: Option<Certificate>) -> io::Result<Self> {
        let first = stream.read_u8().await?;
        let mut connection = Self { stream, certificate, direct: None, peeked: Some(first) };
        if first == opening::PREFACE[0] {
            connection.direct = Some(opening::read(&mut connection).await?.metadata().clone());
        }
        Ok(connection)
    }
}

/// The certificate of the other side; `None` without TLS.
#[derive(Clone)]
pub(super) struct PeerCertificate(Option<Certificate>);

/// The certificate of the node that makes a request; `None` without TLS.
pub(super) fn certificate<T>(of: &Request<T>) -> Option<Certificate> {
    of.extensions().get::<PeerCertificate>()?.0.clone()
}

/// The connections whose handshakes succeed. That of a gRPC connection ends with its first byte.
pub(super) fn connections(source: Source) -> impl Stream<Item = Connection> {
    let listener = Listener {
        source,
        handshakes: JoinSet::new(),
        unfinished: Unauthenticated::default(),
        queue: LoginQueue::new(1),
        logged: None,
        unlogged: 0,
    };
    futures::stream::unfold(listener, |mut listener| async { Some((listener.accept().await, listener)) })
}

struct Listener {
    source: Source,
    /// Each ends with its origin and its result, or with `None` if it was evicted.
    handshakes: JoinSet<Option<(SocketAddr, io::Result<Connection>)>>,
    unfinished: Unauthenticated,
    /// Keeps the cryptography off this thread, which may also send the node's heartbeats.
    queue: Arc<LoginQueue>,
    /// When a refused connection was last logged.
    logged: Option<Instant>,
    /// How many connections were rejected since then.
    unlogged: u64,
}

impl Listener {
    async fn accept(&mut self) -> Connection {
        let mut backoff = Backoff::fixed(ACCEPT_PAUSE);
        loop {
            tokio::select! {
                accepted = self.source.accept(&self.queue) => match accepted {
                    Ok((from, handshake)) => self.begin(from, handshake),
                    Err(error) => {
                        warn!(%error, "cannot accept a connection from another node");
                        backoff.pause().await;
                    }
                },
                Some(ended) = self.handshakes.join_next() => match ended {
                    Ok(Some((_, Ok(connection)))) => return connection,
                    Ok(Some((from, Err(error)))) => self.log(from, &error),
                    Ok(None) | Err(_) => {}
                },
            }
        }
    }

    fn begin(&mut self, from: SocketAddr, handshake: Handshake) {
        if self.unfinished.count() >= HANDSHAKES {
            self.unfinished.evict_one(&self.queue);
        }
        let handle = self.unfinished.register(from.ip());
        let handshake = async move { timeout(TIMEOUT, handshake).await? };
        self.handshakes.spawn(async move {
            tokio::select! {
                biased;
                () = handle.evicted() => None,
                result = handshake => Some((from, result)),
            }
        });
    }

    fn log(&mut self, from: SocketAddr, error: &io::Error) {
        // The other side hung up by itself, as a mere check of the port does.
        if error.kind() == io::ErrorKind::UnexpectedEof {
            return;
        }
        if self.logged.is_some_and(|logged| logged.elapsed() < LOG_PAUSE) {
            self.unlogged += 1;
            return;
        }
        self.logged = Some(Instant::now());
        let others = std::mem::take(&mut self.unlogged);
        warn!(%from, others, "refused a connection to a port for nodes: {error}");
    }
}

impl Connected for Connection {
    type ConnectInfo = PeerCertificate;

    fn connect_info(&self) -> PeerCertificate {
        PeerCertificate(self.certificate.clone())
    }
}

impl AsyncRead for Connection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if let Some(first) = self.peeked.take_if(|_| buffer.remaining() > 0) {
            buffer.put_slice(&[first]);
            return Poll::Ready(Ok(()));
        }
        Pin::new(&mut self.stream).poll_read(cx, buffer)
    }
}

impl AsyncWrite for Connection {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        pieces: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(cx, pieces)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
