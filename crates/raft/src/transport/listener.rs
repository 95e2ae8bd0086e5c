//! Accepts the connections of other nodes, with or without TLS.
//!
//! Must never: let silent unauthenticated connections delay a node or exhaust the file descriptors, or accept
//! a connection that [`NodeTls`] rejects.

use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use chronik_tls::{Certificate, NodeStream, NodeTls};
use futures::Stream;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, timeout};
use tonic::Request;
use tonic::transport::server::Connected;
use tracing::warn;

/// How long a handshake may take. The connecting side gives up earlier.
const TIMEOUT: Duration = Duration::from_secs(5);
/// The most handshakes in flight. One more aborts the oldest: a node's handshake takes milliseconds, whereas
/// an unauthenticated connection may stay silent.
const HANDSHAKES: usize = 64;
/// At most one refused connection is logged in this time.
const LOG_PAUSE: Duration = Duration::from_secs(10);
/// How long the listener waits when it cannot accept connections, for example for lack of file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// An accepted connection.
pub(super) struct Connection(NodeStream);

/// The certificate of the other side; `None` without TLS.
#[derive(Clone)]
pub(super) struct PeerCertificate(Option<Certificate>);

/// The certificate of the node that makes a request; `None` without TLS.
pub(super) fn certificate<T>(of: &Request<T>) -> Option<Certificate> {
    of.extensions().get::<PeerCertificate>()?.0.clone()
}

/// The connections to the listener whose handshakes succeed. Without TLS, the first byte counts as the handshake.
pub(super) fn connections(
    listener: TcpListener,
    tls: Option<Arc<NodeTls>>,
) -> impl Stream<Item = io::Result<Connection>> {
    let listener = Listener {
        socket: listener,
        tls,
        handshakes: JoinSet::new(),
        oldest_first: VecDeque::new(),
        logged: None,
        unlogged: 0,
    };
    futures::stream::unfold(listener, |mut listener| async { Some((Ok(listener.accept().await), listener)) })
}

struct Listener {
    socket: TcpListener,
    tls: Option<Arc<NodeTls>>,
    handshakes: JoinSet<Result<Connection, (SocketAddr, io::Error)>>,
    oldest_first: VecDeque<AbortHandle>,
    /// When a refused connection was last logged.
    logged: Option<Instant>,
    /// How many connections were rejected since then.
    unlogged: u64,
}

impl Listener {
    async fn accept(&mut self) -> Connection {
        loop {
            tokio::select! {
                accepted = self.socket.accept() => match accepted {
                    Ok((stream, from)) => self.begin(stream, from),
                    Err(error) => {
                        warn!(%error, "cannot accept a connection from another node");
                        tokio::time::sleep(ACCEPT_PAUSE).await;
                    }
                },
                Some(ended) = self.handshakes.join_next() => match ended {
                    Ok(Ok(connection)) => return connection,
                    Ok(Err((from, error))) => self.log(from, &error),
                    // The handshake was aborted to make room for another one.
                    Err(_) => {}
                },
            }
        }
    }

    fn begin(&mut self, stream: TcpStream, from: SocketAddr) {
        self.oldest_first.retain(|handshake| !handshake.is_finished());
        if self.oldest_first.len() >= HANDSHAKES
            && let Some(oldest) = self.oldest_first.pop_front()
        {
            oldest.abort();
        }
        let tls = self.tls.clone();
        let handshake = async move {
            stream.set_nodelay(true)?;
            if let Some(tls) = tls {
                return timeout(TIMEOUT, tls.accept(stream)).await?.map(Connection);
            }
            timeout(TIMEOUT, stream.peek(&mut [0])).await??;
            Ok(Connection(NodeStream::Left(stream)))
        };
        let handshake = async move { handshake.await.map_err(|error| (from, error)) };
        self.oldest_first.push_back(self.handshakes.spawn(handshake));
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
        PeerCertificate(chronik_tls::shown(&self.0))
    }
}

impl AsyncRead for Connection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(cx, buffer)
    }
}

impl AsyncWrite for Connection {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(cx, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        pieces: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write_vectored(cx, pieces)
    }

    fn is_write_vectored(&self) -> bool {
        self.0.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(cx)
    }
}
