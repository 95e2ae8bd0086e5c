//! A connection's socket, shared by its reader, its writer, and whatever waits for the client to hang up.
//!
//! Over TLS the reader and the writer share one stream. While nothing is read from that stream, only the
//! socket itself can tell that the client has closed its side.

use std::{
    io::{self, IoSlice},
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
};

use tokio::{
    io::{AsyncRead, AsyncWrite, Interest, ReadBuf},
    net::TcpStream,
};

use super::connection_stats::ConnectionStats;

/// A connected socket. At most one clone reads, one writes, and one waits for the client to hang up. The
/// socket closes when the last clone is dropped.
#[derive(Debug, Clone)]
pub(crate) struct Socket {
    /// `None` for a simulated connection, whose bytes do not go through this type.
    stream: Option<Arc<TcpStream>>,
    pub(crate) stats: Arc<ConnectionStats>,
}

impl Socket {
    pub(crate) fn new(stream: TcpStream, stats: Arc<ConnectionStats>) -> Self {
        Self { stream: Some(Arc::new(stream)), stats }
    }

    pub(crate) fn simulated(stats: Arc<ConnectionStats>) -> Self {
        Self { stream: None, stats }
    }

    fn stream(&self) -> io::Result<&TcpStream> {
        self.stream.as_deref().ok_or_else(|| io::ErrorKind::NotConnected.into())
    }

    /// Waits until the client closes its side, even if there are bytes that have not been read.
    pub(crate) async fn hung_up(&self) -> io::Result<()> {
        let Some(stream) = &self.stream else { return std::future::pending().await };
        read_closed(stream).await
    }
}

/// The socket is not registered for priority data, so only the end of the stream makes this ready.
#[cfg(target_os = "linux")]
async fn read_closed(stream: &TcpStream) -> io::Result<()> {
    stream.ready(Interest::PRIORITY).await.map(drop)
}

/// Unread bytes keep the socket ready, so it is polled.
#[cfg(not(target_os = "linux"))]
async fn read_closed(stream: &TcpStream) -> io::Result<()> {
    let mut backoff = chronik_util::retry::Backoff::fixed(std::time::Duration::from_millis(100));
    while !stream.ready(Interest::READABLE).await?.is_read_closed() {
        backoff.pause().await;
    }
    Ok(())
}

impl AsyncRead for Socket {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        loop {
            ready!(self.stream()?.poll_read_ready(context))?;
            match self.stream()?.try_read_buf(buffer) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                read => return Poll::Ready(read.map(|bytes| self.stats.count_received(bytes))),
            }
        }
    }
}

impl AsyncWrite for Socket {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(context, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        loop {
            ready!(self.stream()?.poll_write_ready(context))?;
            match self.stream()?.try_write_vectored(slices) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                written => return Poll::Ready(written.inspect(|bytes| self.stats.count_sent(*bytes))),
            }
        }
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(socket2::SockRef::from(self.stream()?).shutdown(std::net::Shutdown::Write))
    }
}
