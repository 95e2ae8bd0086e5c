//! The connections of the admin API and of the schema registry. Everything about them is limited: their number, their lifetime, the time
//! for the TLS handshake, and the size of the request head. Only routes that change something read a body, of
//! at most [`MAX_BODY`](chronik_admin_types::v1::MAX_BODY) bytes and within the lifetime of the connection. When the
//! maximum number of connections is reached, one of the [`Unauthenticated`] connections is evicted. Writes of
//! [records](super::records) have a larger limit of their own. TLS handshakes take one thread of their own.

use std::io;
use std::net::IpAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use chronik_admin_types::v1::MAX_HEAD;
use chronik_tls::{Certificate, Tls, client_certificate};
use chronik_util::login_queue::{LoginQueue, Ticket};
use chronik_util::unauthenticated::{ConnectionHandle, Unauthenticated};
use hyper::Request;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::auth::PeerAddress;
use super::v1::Endless;

/// Pause after a failed accept. If the process has no free file descriptors, the next accept fails at once too.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// Limits on connections, most of all for clients without a valid key.
#[derive(Debug, Clone, Copy)]
pub(super) struct Limits {
    /// Connections served at one time. A new one replaces one without a valid key; if there is none, it waits.
    pub connections: usize,
    /// Time for the request head, and the same time before that for the TLS handshake.
    pub head: Duration,
    /// Time for a whole connection. Streams are exempt.
    pub connection: Duration,
    /// Whether a connection may carry several requests, while fewer than half of the connections are open. `head` then
    /// also limits the time between them.
    pub keep_alive: bool,
}

pub(super) const LIMITS: Limits = Limits {
    connections: 128,
    head: Duration::from_secs(5),
    connection: Duration::from_secs(30),
    keep_alive: false,
};

/// Serves on a listener until `stop` is cancelled; then open connections are dropped. `router` is called for each
/// connection.
pub(super) async fn serve_within(
    limits: Limits,
    listener: TcpListener,
    tls: Option<Arc<Tls>>,
    router: impl Fn() -> Router,
    stop: CancellationToken,
) {
    let (unauthenticated, handshakes) = (Unauthenticated::default(), LoginQueue::new(1));
    let mut connections = JoinSet::new();
    loop {
        let (stream, peer) = tokio::select! {
            () = stop.cancelled() => return,
            Some(_) = connections.join_next() => continue,
            accepted = listener.accept() => match accepted {
                Ok(accepted) => accepted,
                Err(error) => {
                    pause(&error).await;
                    continue;
                }
            },
        };
        while connections.try_join_next().is_some() {}
        while connections.len() >= limits.connections {
            unauthenticated.evict_one(&handshakes);
            tokio::select! {
                () = stop.cancelled() => return,
                _ = connections.join_next() => {}
            }
        }
        let handle = unauthenticated.register(peer.ip());
        let tls = tls.clone().map(|tls| (tls, handshakes.ticket()));
        let limits =
            Limits { keep_alive: limits.keep_alive && connections.len() < limits.connections / 2, ..limits };
        let serving = serve_one(stream, peer.ip(), handle.clone(), tls, router(), limits);
        connections.spawn(async move {
            tokio::select! {
                () = serving => {}
                () = handle.evicted() => tracing::debug!(%peer, "closed an admin API connection to admit a new one"),
            }
        });
    }
}

async fn pause(error: &io::Error) {
    tracing::warn!(%error, "the admin API cannot accept a connection; retrying");
    sleep(ACCEPT_PAUSE).await;
}

/// Waits until a stream has ended, and then for `limit`, the time that its last messages may take.
async fn outlived(stream: &Endless, limit: Duration) {
    stream.over().await;
    sleep(limit).await;
}

async fn serve_one(
    stream: TcpStream,
    peer: IpAddr,
    handle: Arc<ConnectionHandle>,
    tls: Option<(Arc<Tls>, Ticket)>,
    router: Router,
    limits: Limits,
) {
    let Some((tls, ticket)) = tls else { return respond(stream, peer, None, handle, router, limits).await };
    let handshake = async move {
        // A silent connection stays out of the queue.
        stream.readable().await?;
        ticket.handshake(Box::pin(tls.accept(stream))).await
    };
    match timeout(limits.head, handshake).await {
        Ok(Ok(stream)) => {
            let certificate = client_certificate(&stream);
            respond(stream, peer, certificate, handle, router, limits).await;
        }
        Ok(Err(error)) => tracing::debug!(%peer, %error, "TLS handshake with an admin API client failed"),
        Err(_) => tracing::debug!(%peer, "TLS handshake with an admin API client timed out"),
    }
}

async fn respond(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    peer: IpAddr,
    certificate: Option<Certificate>,
    handle: Arc<ConnectionHandle>,
    router: Router,
    limits: Limits,
) {
    let router = TowerToHyperService::new(router);
    let endless = Endless::default();
    let is_endless = endless.clone();
    let service = service_fn(move |mut request: Request<Incoming>| {
        request.extensions_mut().insert(PeerAddress(peer));
        request.extensions_mut().insert(handle.clone());
        request.extensions_mut().insert(endless.clone());
        if let Some(certificate) = &certificate {
            request.extensions_mut().insert(certificate.clone());
        }
        router.call(request)
    });
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(limits.head)
        .max_buf_size(MAX_HEAD)
        .keep_alive(limits.keep_alive)
        .serve_connection(TokioIo::new(stream), service);
    let mut connection = pin!(connection);
    let ended = match timeout(limits.connection, &mut connection).await {
        Ok(ended) => ended,
        // A stream lasts as long as its client reads. The number of streams has its own limit.
        Err(_) if is_endless.is_set() => tokio::select! {
            ended = &mut connection => ended,
            () = outlived(&is_endless, limits.head) => return tracing::debug!("closed a stream whose client stopped reading"),
        },
        Err(_) if limits.keep_alive => {
            connection.as_mut().graceful_shutdown();
            timeout(limits.head, connection).await.unwrap_or(Ok(()))
        }
        Err(_) => return tracing::debug!("an admin API connection timed out"),
    };
    if let Err(error) = ended {
        tracing::debug!(%error, "an admin API connection ended");
    }
}
