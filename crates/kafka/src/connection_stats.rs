//! Describes each open connection for operators: who the client is, and how much it sends and receives.
//!
//! Only a connection's own task writes its counters, so it does not wait for others. Texts are copied once. The
//! table of all connections is locked only to open, close and list them.
//!
//! Must never: keep more than a bounded prefix of a text that a client has chosen.

use std::{
    collections::{HashMap, VecDeque},
    net::SocketAddr,
    ops::Deref,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

use chronik_util::now_ms;
use chronik_vitals::{
    Activity, ClientKey, ClientTable, ConsumerConnection, ConsumerSelection, ConsumerState, Consumption,
    MAX_TEXT, prefix,
};
use kafka_protocol::messages::{ApiKey, ApiVersionsRequest};
use parking_lot::{Mutex, MutexGuard};
use tokio::time::Instant;
use uuid::Uuid;

use super::{
    offset_resets::UnfinishedResets,
    record_bytes::{BytesByTopic, ClientBytes, RecordApi},
    request::Incoming,
    telemetry::{ClientReport, FiguresByClient, Instance},
};

/// A connection that ends sooner counts as short.
const SHORT_CONNECTION_MAX_AGE: Duration = Duration::from_secs(10);
/// The longest part of a software's name or version that is kept, in bytes.
const MAX_SOFTWARE: usize = 64;
/// The most closed connections whose record bytes wait to be taken. Those of further ones are not counted.
const MAX_CLOSED: usize = 20_000;
/// How many closed connections of consumers are remembered.
const MAX_CLOSED_CONSUMERS: usize = 1_000;

/// What is known of one connection.
#[derive(Debug)]
pub struct ConnectionStats {
    pub(crate) listener: Arc<str>,
    peer: SocketAddr,
    opened: Instant,
    principal: OnceLock<String>,
    client_id: OnceLock<String>,
    software: OnceLock<(String, String)>,
    /// When the last request arrived, in milliseconds after `opened`.
    last_request_ms: AtomicU64,
    requests: AtomicU64,
    received: AtomicU64,
    sent: AtomicU64,
    rack: OnceLock<String>,
    records: Mutex<BytesByTopic>,
    activity: Mutex<Activity>,
    consumption: Mutex<Consumption>,
    /// The number of requests and the age when the activity was last taken.
    taken: Mutex<(u64, Duration)>,
    pub(crate) telemetry: Mutex<Instance>,
    pub(crate) resets: UnfinishedResets,
}

impl ConnectionStats {
    /// Describes a connection that has just been accepted.
    pub fn new(listener: Arc<str>, peer: SocketAddr) -> Self {
        Self {
            listener,
            peer: SocketAddr::new(peer.ip().to_canonical(), peer.port()),
            opened: Instant::now(),
            principal: OnceLock::new(),
            client_id: OnceLock::new(),
            software: OnceLock::new(),
            last_request_ms: AtomicU64::new(0),
            requests: AtomicU64::new(0),
            received: AtomicU64::new(0),
            sent: AtomicU64::new(0),
            rack: OnceLock::new(),
            records: Mutex::default(),
            activity: Mutex::default(),
            consumption: Mutex::default(),
            taken: Mutex::default(),
            telemetry: Mutex::default(),
            resets: UnfinishedResets::default(),
        }
    }

    /// The name of the listener.
    pub fn listener(&self) -> &str {
        &self.listener
    }

    /// The client's address.
    pub fn peer(&self) -> SocketAddr {
        self.peer
    }

    /// The client's principal; `None` until it has authenticated.
    pub fn principal(&self) -> Option<&str> {
        self.principal.get().map(String::as_str)
    }

    /// The first client id that was not empty.
    pub fn client_id(&self) -> Option<&str> {
        self.client_id.get().map(String::as_str)
    }

    /// The name and version of the client's software (KIP-511), if it has sent them.
    pub fn software(&self) -> Option<(&str, &str)> {
        self.software.get().map(|(name, version)| (name.as_str(), version.as_str()))
    }

    /// How long the connection has been open.
    pub fn age(&self) -> Duration {
        self.opened.elapsed()
    }

    /// The time since the last request arrived, or else since the connection was opened.
    pub fn idle(&self) -> Duration {
        self.age().saturating_sub(Duration::from_millis(self.last_request_ms.load(Relaxed)))
    }

    /// The number of requests.
    pub fn requests(&self) -> u64 {
        self.requests.load(Relaxed)
    }

    /// The bytes that were read from the socket, including those of TLS.
    pub fn received_bytes(&self) -> u64 {
        self.received.load(Relaxed)
    }

    /// The bytes that were written to the socket, including those of TLS.
    pub fn sent_bytes(&self) -> u64 {
        self.sent.load(Relaxed)
    }

    /// The metrics that the client has recently pushed over this connection, and their age.
    pub fn client_report(&self) -> Option<(ClientReport, Duration)> {
        self.telemetry.lock().report(Instant::now())
    }

    pub(crate) fn count_received(&self, bytes: usize) {
        self.received.fetch_add(bytes as u64, Relaxed);
    }

    pub(crate) fn count_sent(&self, bytes: usize) {
        self.sent.fetch_add(bytes as u64, Relaxed);
    }

    pub(crate) fn count_records(&self, topic: Uuid, api: RecordApi, bytes: usize) {
        if bytes > 0 {
            *self.records.lock().entry((topic, api)).or_default() += bytes as u64;
        }
    }

    pub(crate) fn set_rack(&self, rack: &str) {
        if !rack.is_empty() {
            self.rack.get_or_init(|| prefix(rack, MAX_TEXT).to_owned());
        }
    }

    fn take_record_bytes(&self) -> Option<ClientBytes> {
        let topics = std::mem::take(&mut *self.records.lock());
        (!topics.is_empty()).then(|| ClientBytes {
            address: self.peer.ip(),
            client_id: self.client_id().unwrap_or_default().to_owned(),
            principal: self.principal().unwrap_or_default().to_owned(),
            rack: self.rack.get().cloned(),
            topics,
        })
    }

    pub(crate) fn count_request(&self, now: Instant) {
        self.requests.fetch_add(1, Relaxed);
        self.last_request_ms.store(now.saturating_duration_since(self.opened).as_millis() as u64, Relaxed);
    }

    /// The activity that the node has not taken yet.
    pub(crate) fn activity(&self) -> MutexGuard<'_, Activity> {
        self.activity.lock()
    }

    pub(crate) fn consumption(&self) -> MutexGuard<'_, Consumption> {
        self.consumption.lock()
    }

    fn key(&self) -> ClientKey {
        let client_id = self.client_id().unwrap_or_default().to_owned();
        ClientKey { client_id, principal: self.principal.get().cloned() }
    }

    fn consumer(&self, state: ConsumerState) -> ConsumerConnection {
        ConsumerConnection { key: self.key(), host: self.peer.ip(), state }
    }

    /// Returns the activity since the last call, if there is any. Until the client has authenticated, only a failure counts.
    fn take_activity(&self) -> Option<(ClientKey, Activity)> {
        let (mut taken, mut activity) = (self.taken.lock(), self.activity());
        if activity.counters.errors == 0 && (self.principal().is_none() || self.requests() == 0) {
            return None;
        }
        let (earlier_requests, since) = std::mem::replace(&mut *taken, (self.requests(), self.age()));
        activity.counters.requests = taken.0 - earlier_requests;
        let mut activity = Some(std::mem::take(&mut *activity)).filter(|it| *it != Activity::default())?;
        let (counters, elapsed_ms) =
            (&mut activity.counters, taken.1.saturating_sub(since).as_millis() as u64);
        counters.connections = u64::from(earlier_requests == 0);
        counters.producing_ms = if counters.produces > 0 { elapsed_ms } else { 0 };
        counters.committing_ms = if counters.commits > 0 { elapsed_ms } else { 0 };
        activity.hosts.insert(self.peer.ip());
        activity.software = self.software().map(|(name, version)| format!("{name} {version}"));
        Some((self.key(), activity))
    }

    pub(crate) fn set_client_id(&self, id: &str) {
        if !id.is_empty() {
            self.client_id.get_or_init(|| prefix(id, MAX_TEXT).to_owned());
        }
    }

    pub(crate) fn set_principal(&self, principal: &str) {
        self.principal.get_or_init(|| prefix(principal, MAX_TEXT).to_owned());
    }

    /// Counts a request, and notes what it says about the client if that is not known yet.
    pub(crate) fn record(&self, incoming: &Incoming, now: Instant) {
        self.count_request(now);
        let Incoming::Request(request) = incoming else { return };
        self.set_client_id(request.client_id.as_deref().unwrap_or_default());
        // A large request must not be decoded on the connection's thread.
        if incoming.api() == ApiKey::ApiVersions
            && request.envelope.version >= 3
            && !incoming.is_large()
            && self.software.get().is_none()
            && let Ok(versions) = request.decode::<ApiVersionsRequest>()
        {
            let (name, version) = (&versions.client_software_name, &versions.client_software_version);
            self.software.get_or_init(|| {
                (prefix(name, MAX_SOFTWARE).to_owned(), prefix(version, MAX_SOFTWARE).to_owned())
            });
        }
    }
}

/// The open connections of a node.
#[derive(Debug, Default)]
pub(crate) struct ConnectionTable {
    next_id: AtomicU64,
    open: Mutex<HashMap<u64, Arc<ConnectionStats>>>,
    closed: Mutex<Vec<ClientBytes>>,
    closed_activity: Mutex<ClientTable>,
    closed_consumers: Mutex<VecDeque<ConsumerConnection>>,
}

impl ConnectionTable {
    pub(crate) fn insert(&self, stats: ConnectionStats) -> TableEntry<'_> {
        let (id, stats) = (self.next_id.fetch_add(1, Relaxed), Arc::new(stats));
        self.open.lock().insert(id, Arc::clone(&stats));
        TableEntry { table: self, id, stats }
    }

    pub(crate) fn len(&self) -> usize {
        self.open.lock().len()
    }

    pub(crate) fn all(&self) -> Vec<Arc<ConnectionStats>> {
        self.open.lock().values().cloned().collect()
    }

    pub(crate) fn take_record_bytes(&self) -> Vec<ClientBytes> {
        let mut all: Vec<_> = self.all().iter().filter_map(|stats| stats.take_record_bytes()).collect();
        all.extend(std::mem::take(&mut *self.closed.lock()));
        all
    }

    /// The oldest connections come first, so that new ones do not displace them from a full table.
    pub(crate) fn take_activity(&self) -> ClientTable {
        let (mut all, mut table) = (self.all(), ClientTable::default());
        all.sort_unstable_by_key(|stats| stats.opened);
        for (key, activity) in all.iter().filter_map(|stats| stats.take_activity()) {
            table.add(key, activity);
        }
        let closed = std::mem::take(&mut *self.closed_activity.lock());
        table.append(closed);
        table
    }

    /// The closed connections come first, in the order in which they ended, and then the open ones, oldest first.
    pub(crate) fn consumers(&self, selection: &ConsumerSelection) -> Vec<ConsumerConnection> {
        let mut open = self.all();
        open.sort_unstable_by_key(|stats| stats.opened);
        let open = open.iter().filter_map(|stats| {
            let state = stats.consumption().report(selection, stats.client_id().unwrap_or_default())?;
            Some(stats.consumer(state))
        });
        let mut all: Vec<_> =
            self.closed_consumers.lock().iter().filter(|it| it.is_selected(selection)).cloned().collect();
        all.extend(open);
        all
    }

    /// Merges what the clients have pushed. The oldest connections come first, so that new ones displace no series.
    pub(crate) fn client_figures(&self) -> FiguresByClient {
        let (mut all, mut figures) = (self.all(), FiguresByClient::default());
        all.sort_unstable_by_key(|stats| stats.opened);
        for stats in all {
            if let Some((report, _)) = stats.client_report() {
                figures.add(stats.client_id().unwrap_or_default(), &report.figures);
            }
        }
        figures
    }
}

/// A connection that is in the table until this is dropped.
pub(crate) struct TableEntry<'t> {
    table: &'t ConnectionTable,
    id: u64,
    stats: Arc<ConnectionStats>,
}

impl Deref for TableEntry<'_> {
    type Target = Arc<ConnectionStats>;

    fn deref(&self) -> &Self::Target {
        &self.stats
    }
}

impl Drop for TableEntry<'_> {
    fn drop(&mut self) {
        self.stats.activity().counters.short_connections =
            u64::from(self.stats.age() < SHORT_CONNECTION_MAX_AGE);
        if let Some((key, activity)) = self.stats.take_activity() {
            self.table.closed_activity.lock().add(key, activity);
        }
        let consumption = std::mem::take(&mut *self.stats.consumption());
        if let Some(state) = consumption.close(now_ms()) {
            let mut consumers = self.table.closed_consumers.lock();
            if consumers.len() >= MAX_CLOSED_CONSUMERS {
                consumers.pop_front();
            }
            consumers.push_back(self.stats.consumer(state));
        }
        let mut closed = self.table.closed.lock();
        if closed.len() < MAX_CLOSED {
            closed.extend(self.stats.take_record_bytes());
        }
        self.table.open.lock().remove(&self.id);
    }
}
