//! The limits on connections, in front of a router that needs no key.

use std::net::SocketAddr;
use std::time::Duration;

use axum::Router;
use axum::routing::get;
use chronik_admin_types::v1::MAX_HEAD;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::TIMEOUT;
use crate::server::{Limits, serve_within};

const GET: &[u8] = b"GET / HTTP/1.1\r\nhost: x\r\n\r\n";
/// On a busy machine a test may be slow to send, which must not cause a timeout.
const GENEROUS: Limits = Limits { connections: 128, head: TIMEOUT, connection: TIMEOUT, keep_alive: false };

struct Served {
    address: SocketAddr,
    stop: DropGuard,
}

impl Served {
    /// Serves `GET /`, and `POST /`, which reads its body.
    async fn start(limits: Limits) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (address, stop) = (listener.local_addr().unwrap(), CancellationToken::new());
        let router = Router::new().route("/", get(|| async { "ok" }).post(|body: String| async { body }));
        tokio::spawn(serve_within(limits, listener, None, move || router.clone(), stop.clone()));
        Self { address, stop: stop.drop_guard() }
    }

    async fn connect(&self) -> TcpStream {
        TcpStream::connect(self.address).await.unwrap()
    }

    /// The status of the response; `None` if the connection ends without one.
    async fn status(&self, request: &[u8]) -> Option<u16> {
        let (mut stream, mut response) = (self.connect().await, Vec::new());
        // A server that rejects a request may close the connection before all of it is written.
        drop(stream.write_all(request).await);
        drop(timeout(TIMEOUT / 2, stream.read_to_end(&mut response)).await.unwrap());
        String::from_utf8(response).unwrap().split(' ').nth(1).map(|status| status.parse().unwrap())
    }
}

#[tokio::test]
async fn an_endless_head_is_refused() {
    let served = Served::start(GENEROUS).await;
    let request = format!("GET / HTTP/1.1\r\nhost: x\r\nx: {}\r\n\r\n", "a".repeat(4 * MAX_HEAD));
    assert!([None, Some(431)].contains(&served.status(request.as_bytes()).await));
    assert_eq!(served.status(b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03 TLS \r\n\r\n").await, Some(400));
    assert_eq!(served.status(GET).await, Some(200));
}

#[tokio::test]
async fn a_silent_client_is_cut_off_and_lets_others_in() {
    let served = Served::start(Limits { connections: 2, head: Duration::from_millis(500), ..GENEROUS }).await;
    let mut silent = [served.connect().await, served.connect().await];
    assert_eq!(served.status(GET).await, Some(200));
    for stream in &mut silent {
        timeout(TIMEOUT / 2, stream.read_to_end(&mut Vec::new())).await.unwrap().unwrap();
    }
}

#[tokio::test]
async fn a_connection_whose_head_or_body_never_ends_is_dropped() {
    let served = Served::start(Limits { connection: Duration::from_millis(50), ..GENEROUS }).await;
    for request in ["GET /admin/hea", "POST / HTTP/1.1\r\nhost: x\r\ncontent-length: 99\r\n\r\n{"] {
        assert_eq!(served.status(request.as_bytes()).await, None, "{request}");
    }
}

/// No connection times out here: only a new connection causes an eviction.
#[tokio::test]
async fn idle_connections_are_evicted_however_often_a_client_connects() {
    let served = Served::start(Limits { connections: 4, ..GENEROUS }).await;
    let mut idle = Vec::new();
    for _ in 0..5 {
        for _ in 0..8 {
            idle.push(served.connect().await);
        }
        assert_eq!(served.status(GET).await, Some(200));
    }
}

#[tokio::test]
async fn after_the_stop_the_port_is_closed() {
    let served = Served::start(GENEROUS).await;
    assert_eq!(served.status(GET).await, Some(200));
    drop(served.stop);
    let closed = async {
        while TcpStream::connect(served.address).await.is_ok() {
            tokio::task::yield_now().await;
        }
    };
    timeout(TIMEOUT, closed).await.unwrap();
}
