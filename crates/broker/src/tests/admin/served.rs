//! Nodes with their disks in memory, and an HTTP client that sends exactly what a test specifies.

use std::fmt::Write;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::time::Duration;

use chronik_admin_types::Problem;
use chronik_admin_types::v1::CreatedKey;
use chronik_cluster::now_ms;
use chronik_config::{Environment, Flags, load};
use chronik_history::Entry;
use chronik_node::base::last_lines::LastLines;
use chronik_wal::disk::MemoryDisk;
use futures::future::join_all;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpSocket, TcpStream};
use tokio::runtime::{Builder, Runtime};
use tokio::time::{Instant, sleep, timeout};

use super::{TIMEOUT, until};
use crate::{Host, Node, Running, start};

/// The configured first key.
pub(super) const KEY: &str = "correct-horse-battery";
/// The setting that makes a node apply ACLs.
pub(super) const ACLS: &str = "acl = { enabled = true }";

/// A node and its admin port. It has no files, so a test need not stop it.
pub(super) struct Served {
    running: Running,
    address: SocketAddr,
    /// The cluster's first key.
    pub(super) key: String,
    /// Reserves a port that refuses connections.
    closed: TcpSocket,
    process: Process,
}

/// The runtime of a node. Its end is like that of a process: it ends all tasks and closes all connections.
struct Process(Option<Runtime>);

impl Drop for Process {
    fn drop(&mut self) {
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}

/// Reserves ports at a loopback address that no other test uses.
pub(super) fn reserve_ports<const N: usize>() -> [TcpSocket; N] {
    static NEXT: AtomicU8 = AtomicU8::new(1);
    let [.., high, low] = std::process::id().to_be_bytes();
    let host = Ipv4Addr::new(127, high | 0x80, low, NEXT.fetch_add(1, Ordering::Relaxed));
    [(); N].map(|()| {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind((host, 0).into()).unwrap();
        socket
    })
}

/// The Kafka, WAL, Raft and admin addresses of a node.
fn free_addresses() -> [SocketAddr; 4] {
    reserve_ports().map(|socket| socket.local_addr().unwrap())
}

impl Served {
    /// Starts a node that runs alone, with these lines in its configuration file.
    pub(super) async fn start(settings: &str) -> Self {
        Self::start_node(1, free_addresses(), settings, Some(KEY)).await
    }

    /// Starts a node that generates its first key.
    pub(super) async fn start_without_key(settings: &str) -> Self {
        Self::start_node(1, free_addresses(), settings, None).await
    }

    /// Starts a node that has the topic `orders`, with three partitions.
    pub(super) async fn start_with_orders(settings: &str) -> Self {
        let served = Self::start(settings).await;
        served.create_orders(1).await;
        served
    }

    /// Starts the nodes 1, 2 and 3 of a cluster that has the topic `orders`, with three partitions on each node.
    pub(super) async fn start_cluster(settings: &str) -> [Self; 3] {
        let addresses = [(); 3].map(|()| free_addresses());
        let mut settings = format!("enabled = true\n{settings}\n");
        for (id, [kafka, wal, raft, _]) in (1..).zip(&addresses) {
            writeln!(settings, "[[peers]]\nid = {id}\nkafka = '{kafka}'\nwal = '{wal}'\nraft = '{raft}'")
                .unwrap();
        }
        let starts = (1..).zip(addresses).map(|(id, own)| Self::start_node(id, own, &settings, Some(KEY)));
        let mut nodes = join_all(starts).await.into_iter();
        let nodes = [(); 3].map(|()| nodes.next().unwrap());
        nodes[0].create_orders(3).await;
        nodes
    }

    async fn start_node(id: u64, addresses: [SocketAddr; 4], settings: &str, key: Option<&str>) -> Self {
        let [kafka, wal, raft, address] = addresses;
        let bind = format!("kafka = '{kafka}', wal = '{wal}', raft = '{raft}', admin = '{address}'");
        let file = format!("node_id = {id}\ndata_dir = '/data'\nbind = {{ {bind} }}\n{settings}");
        let environment = Environment::default().or("CHRONIK_CONFIG_TOML", file);
        let environment = environment.or("CHRONIK_ADMIN_API_KEY", key.unwrap_or_default());
        let mut config = load(&Flags::default(), &environment).unwrap();
        config.wal_file_size = 4 << 20;
        config.offsets_topic_partitions = 1;
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
        let starting = runtime.spawn(async move {
            let mut host = Host::simulated(MemoryDisk::default(), id);
            host.rest = Arc::new(|| Duration::from_millis(1));
            start(config, host, LastLines::default()).await
        });
        let process = Process(Some(runtime));
        let running = timeout(TIMEOUT, starting).await.unwrap().unwrap().unwrap();
        let generated = || Some(running.node.image().admin_key()?.reveal().to_owned());
        until("the node has a key", async || key.is_some() || generated().is_some()).await;
        let key = key.map(str::to_owned).or_else(generated).unwrap();
        let [closed] = reserve_ports();
        let served = Self { running, address, key, closed, process };
        // The topic of the history is the last thing that a new cluster creates.
        until("the history is recorded", async || {
            served.see("/admin/v1/journal").await["unavailable"] != true
        })
        .await;
        served
    }

    async fn create_orders(&self, replicas: u8) {
        let request = json!({ "topic": "orders", "partitions": 3, "replication_factor": replicas });
        let response = self.post("/admin/v1/topics", &request.to_string()).await;
        assert_eq!(response.status, 201, "{}", response.body);
        let is_healthy = async || self.see("/admin/v1/topics/orders").await["state"] == "healthy";
        until("the topic is healthy", is_healthy).await;
    }

    /// Ends the node as a crash does, and waits until its connections are closed.
    pub(super) async fn kill(mut self) {
        let runtime = self.process.0.take();
        tokio::task::spawn_blocking(move || drop(runtime)).await.unwrap();
    }

    pub(super) fn node(&self) -> &Node {
        &self.running.node
    }

    /// An address of this test at which nothing listens.
    pub(super) fn closed_address(&self) -> String {
        self.closed.local_addr().unwrap().to_string()
    }

    /// Records that the leader of a partition has changed.
    pub(super) fn record_event(&self, partition: &str) {
        let recorder = &self.node().history.recorder;
        let event = json!({
            "id": recorder.ids().next(), "at_ms": now_ms(), "kind": "leader_changed", "object": partition,
            "message": format!("{partition}: leader node 1 → node 2"),
        });
        recorder.record(Entry::Event(serde_json::from_value(event).unwrap()));
    }

    pub(super) async fn connect(&self) -> TcpStream {
        TcpStream::connect(self.address).await.unwrap()
    }

    /// Sends a request with only these headers, and returns its connection.
    pub(super) async fn begin(
        &self,
        method: &str,
        path: &str,
        headers: &[(&str, &str)],
        body: &str,
    ) -> TcpStream {
        let mut request =
            format!("{method} {path} HTTP/1.1\r\nhost: x\r\ncontent-length: {}\r\n", body.len());
        for (name, value) in headers {
            write!(request, "{name}: {value}\r\n").unwrap();
        }
        let mut stream = self.connect().await;
        // A server that rejects a request may close the connection before all of it is written.
        drop(stream.write_all(format!("{request}\r\n{body}").as_bytes()).await);
        stream
    }

    /// Like [`Self::begin`], but returns the response.
    pub(super) async fn request(
        &self,
        method: &str,
        path: &str,
        headers: &[(&str, &str)],
        body: &str,
    ) -> Response {
        let (mut stream, mut bytes) = (self.begin(method, path, headers, body).await, Vec::new());
        drop(timeout(TIMEOUT, stream.read_to_end(&mut bytes)).await.expect(path));
        let text = String::from_utf8(bytes).unwrap();
        let (head, body) = text.split_once("\r\n\r\n").expect(path);
        let status = head.split(' ').nth(1).unwrap().parse().unwrap();
        Response { status, head: head.to_lowercase(), body: body.to_owned() }
    }

    pub(super) async fn send_as(&self, key: &str, method: &str, path: &str, body: &str) -> Response {
        self.request(method, path, &[("x-api-key", key)], body).await
    }

    /// Sends a request with the first key.
    pub(super) async fn send(&self, method: &str, path: &str, body: &str) -> Response {
        self.send_as(&self.key, method, path, body).await
    }

    pub(super) async fn get(&self, path: &str) -> Response {
        self.send("GET", path, "").await
    }

    pub(super) async fn post(&self, path: &str, body: &str) -> Response {
        self.send("POST", path, body).await
    }

    /// Reads something that exists. As any client does, it repeats the request while the cluster is unavailable.
    pub(super) async fn see(&self, path: &str) -> Value {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let response = self.get(path).await;
            if response.status != 503 || Instant::now() > deadline {
                assert_eq!(response.status, 200, "{path}: {}", response.body);
                return response.json();
            }
            sleep(Duration::from_millis(10)).await;
        }
    }

    /// The entries of the audit log, newest first.
    pub(super) async fn audit(&self) -> Value {
        self.see("/admin/v1/audit").await["entries"].take()
    }

    pub(super) async fn create_key(&self, request: Value) -> CreatedKey {
        let response = self.post("/admin/v1/keys", &request.to_string()).await;
        assert_eq!(response.status, 201, "{}", response.body);
        serde_json::from_str(&response.body).unwrap()
    }

    pub(super) async fn key_for(&self, role: &str) -> CreatedKey {
        self.create_key(json!({ "name": "n", "role": role })).await
    }

    /// A key with the role `admin` that is bound to `User:a`.
    pub(super) async fn bound_key(&self) -> CreatedKey {
        self.create_key(json!({ "name": "a", "role": "admin", "principal": "User:a" })).await
    }
}

pub(super) struct Response {
    pub(super) status: u16,
    /// In lower case.
    pub(super) head: String,
    pub(super) body: String,
}

impl Response {
    pub(super) fn json(&self) -> Value {
        serde_json::from_str(&self.body).expect(&self.body)
    }

    pub(super) fn header(&self, name: &str) -> Option<&str> {
        self.head.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
    }

    #[track_caller]
    pub(super) fn problem(&self) -> Problem {
        assert_eq!(self.header("content-type"), Some("application/problem+json"), "{}", self.body);
        let problem: Problem = serde_json::from_str(&self.body).unwrap();
        assert_eq!(problem.status, self.status);
        problem
    }

    /// Asserts that the response is this problem, and returns it.
    #[track_caller]
    pub(super) fn assert_problem(&self, status: u16, code: &str) -> Problem {
        let problem = self.problem();
        assert_eq!((problem.status, problem.code.as_str()), (status, code), "{}", self.body);
        problem
    }
}
