//! The admin API over loopback, as `curl` and Prometheus see it.

mod access;
mod acts;
mod authentication;
mod bound;
mod changes;
mod documented;
mod links;
mod metrics;
mod observe;
mod questions;
mod records;
mod rights;
mod settings;
mod steering;
mod tls;

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use chronik_admin_types::ErrorCode::Unknown;
use chronik_admin_types::{
    Membership, OperationKind, OperationState, Problem, Reason, StorageFile, StorageFileKind,
};
use serde::de::DeserializeOwned;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::server::Limits;
use super::*;

/// More than any test takes.
const PATIENCE: Duration = Duration::from_mins(1);
const KEY: &str = "correct-horse";

/// A node whose health and knowledge of the key can be switched off, and that
/// notes which changes it was asked for.
#[derive(Default)]
struct FakeNode {
    unhealthy: AtomicBool,
    forgot_key: AtomicBool,
    has_stale_metadata: AtomicBool,
    /// Whether changes get no response, ever.
    hangs: AtomicBool,
    calls: Mutex<Vec<String>>,
    access: access::FakeAccess,
    observer: observe::FakeObserver,
}

impl FakeNode {
    /// Records the call. Node 9 and operation 9 are the ones that it does not
    /// know.
    fn changes<T: Send + 'static>(
        &self,
        call: impl std::fmt::Debug,
        known: bool,
        response: T,
    ) -> ResponseFuture<T> {
        self.calls.lock().unwrap().push(format!("{call:?}"));
        if self.hangs.load(Ordering::SeqCst) {
            return Box::pin(std::future::pending());
        }
        let unknown = Problem::new(404, Unknown.into(), "Not Found", "there is no 9", "ask for another");
        let response = if known { Ok(response) } else { Err(unknown) };
        Box::pin(std::future::ready(response))
    }
}

fn operation(kind: OperationKind) -> OperationView {
    OperationView {
        operation_id: Some(7),
        kind,
        node_id: None,
        force: None,
        state: OperationState::Planning,
        percent: 0,
        partitions_total: 0,
        partitions_done: 0,
        bytes_total: 1 << 60,
        bytes_done: 0,
        eta_seconds: None,
        blocked_on: vec![],
        started_at_ms: 1,
        finished_at_ms: None,
        message: String::new(),
        plan: vec![],
        missing_nodes: vec![],
    }
}

impl AdminBackend for FakeNode {
    fn readiness(&self) -> crate::Probe {
        crate::Probe { ok: true, detail: "ready".into() }
    }

    fn confirm_metadata(&self) -> BoxFuture<'static, bool> {
        Box::pin(std::future::ready(!self.has_stale_metadata.load(Ordering::SeqCst)))
    }

    fn health(&self) -> Health {
        let healthy = !self.unhealthy.load(Ordering::SeqCst);
        let reason =
            Reason { code: "no_metadata_leader".into(), message: "the cluster has no leader".into() };
        Health { healthy, node_id: 1, reasons: if healthy { vec![] } else { vec![reason] } }
    }

    fn status(&self) -> Status {
        Status {
            node_id: 1,
            leader_id: Some(2),
            is_leader: false,
            cluster_id: None,
            feature_level: 1,
            nodes: vec![],
            partitions: vec![],
        }
    }

    fn members(&self) -> Members {
        Members { cluster_id: Some("c".into()), leader_id: Some(2), members: vec![] }
    }

    fn first_key(&self) -> FirstKey {
        if self.forgot_key.load(Ordering::SeqCst) { FirstKey::Unknown } else { self.access.first_key() }
    }

    fn metrics(&self) -> BoxFuture<'static, MetricsSnapshot> {
        let measured = MetricsSnapshot { cluster_nodes: Some(3), ..MetricsSnapshot::default() };
        Box::pin(std::future::ready(measured))
    }

    fn add_node(&self, request: AddNodeRequest) -> ResponseFuture<AddNodeAnswer> {
        let node_id = request.node_id;
        let response = AddNodeAnswer {
            node_id,
            state: Membership::Invited,
            message: "it may join".into(),
            next: "start it".into(),
        };
        self.changes(request, node_id != 9, response)
    }

    fn remove_node(&self, request: RemoveNodeRequest) -> ResponseFuture<OperationView> {
        let known = request.node_id != 9;
        self.changes(request, known, operation(OperationKind::RemoveNode))
    }

    fn rebalance(&self, request: RebalanceRequest) -> ResponseFuture<OperationView> {
        self.changes(request, true, operation(OperationKind::Rebalance))
    }

    fn operations(&self) -> ResponseFuture<Operations> {
        let operations = vec![operation(OperationKind::Rebalance)];
        Box::pin(std::future::ready(Ok(Operations { operations })))
    }

    fn operation(&self, id: u64) -> ResponseFuture<OperationView> {
        self.changes(id, id != 9, operation(OperationKind::Rebalance))
    }

    fn cancel_operation(&self, id: u64) -> ResponseFuture<OperationView> {
        self.changes(id, id != 9, operation(OperationKind::Rebalance))
    }

    fn config(&self) -> ConfigView {
        ConfigView { node_id: self.node_id(), entries: vec![] }
    }

    fn clients(&self, _: ClientFilter) -> ResponseFuture<ClientActivity> {
        Box::pin(async { Ok(ClientActivity::default()) })
    }

    fn traffic(&self, _: TrafficFilter) -> ResponseFuture<RackTraffic> {
        Box::pin(async { Ok(RackTraffic::default()) })
    }

    fn connections(&self) -> Vec<Arc<chronik_kafka::ConnectionStats>> {
        vec![Arc::new(chronik_kafka::ConnectionStats::new("default".into(), ([10, 0, 0, 1], 40_000).into()))]
    }

    fn last_lines(&self) -> Vec<String> {
        vec!["INFO serving".into()]
    }

    fn storage(&self) -> ResponseFuture<StorageReport> {
        let file = StorageFile {
            file: "1.wal".into(),
            kind: StorageFileKind::Wal,
            bytes: 64,
            live_bytes: 9,
            pinned_by: vec![],
        };
        let report = StorageReport {
            node_id: 1,
            disk_bytes: 1 << 60,
            live_bytes: 9,
            unsorted_bytes: None,
            files: vec![file],
        };
        Box::pin(std::future::ready(Ok(report)))
    }
}

struct Served {
    node: Arc<FakeNode>,
    address: SocketAddr,
    stop: CancellationToken,
    _stop_at_the_end: DropGuard,
}

async fn served() -> Served {
    // On a loaded machine a test may be slow to send, which must not cause a timeout.
    served_within(Limits { connections: 128, head: PATIENCE, connection: PATIENCE }).await
}

async fn served_within(limits: Limits) -> Served {
    serving(Arc::default(), limits).await
}

async fn serving(node: Arc<FakeNode>, limits: Limits) -> Served {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let stop = CancellationToken::new();
    let api = Api::new(node.clone(), node.observer.recorder.clone());
    tokio::spawn(crate::server::serve_within(
        limits,
        listener,
        None,
        move || api.router.clone(),
        stop.clone(),
    ));
    Served { node, address, stop: stop.clone(), _stop_at_the_end: stop.drop_guard() }
}

struct HttpResponse {
    status: u16,
    head: String,
    body: String,
}

impl HttpResponse {
    fn json<T: DeserializeOwned>(&self) -> T {
        serde_json::from_str(&self.body).unwrap()
    }

    fn problem(&self) -> Problem {
        assert!(self.head.contains("content-type: application/problem+json"), "{}", self.head);
        let problem: Problem = self.json();
        assert_eq!(problem.status, self.status);
        problem
    }
}

impl Served {
    async fn raw(&self, request: &[u8]) -> HttpResponse {
        let mut stream = TcpStream::connect(self.address).await.unwrap();
        // A server that rejects may close before all is written.
        let _ = stream.write_all(request).await;
        let mut bytes = Vec::new();
        let _ = stream.read_to_end(&mut bytes).await;
        let text = String::from_utf8(bytes).unwrap();
        let (head, body) = text.split_once("\r\n\r\n").unwrap_or_default();
        let status = head.split(' ').nth(1).and_then(|code| code.parse().ok()).unwrap_or_default();
        HttpResponse { status, head: head.to_lowercase(), body: body.to_owned() }
    }

    async fn request(&self, method: &str, path: &str, headers: &[(&str, &str)]) -> HttpResponse {
        self.request_with(method, path, headers, "").await
    }

    async fn request_with(
        &self,
        method: &str,
        path: &str,
        headers: &[(&str, &str)],
        body: &str,
    ) -> HttpResponse {
        let headers: Vec<_> = headers.iter().map(|(name, value)| format!("{name}: {value}\r\n")).collect();
        let headers = headers.concat();
        self.raw(format!("{method} {path} HTTP/1.1\r\nhost: x\r\n{headers}\r\n{body}").as_bytes()).await
    }

    async fn get(&self, path: &str) -> HttpResponse {
        self.request("GET", path, &[("X-API-Key", KEY)]).await
    }

    async fn post(&self, path: &str, body: &str) -> HttpResponse {
        let length = body.len();
        let head = format!(
            "POST {path} HTTP/1.1\r\nhost: x\r\nx-api-key: {KEY}\r\ncontent-length: {length}\r\n\r\n"
        );
        self.raw((head + body).as_bytes()).await
    }
}

/// Waits until something has happened.
async fn until(happened: impl Fn() -> bool) {
    let happened = async {
        while !happened() {
            tokio::task::yield_now().await;
        }
    };
    timeout(PATIENCE, happened).await.unwrap();
}
