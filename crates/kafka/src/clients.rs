//! Records which clients have recently written to or read a topic, so that an operator knows whom a change to
//! the topic affects.
//!
//! Each connection records the use of a topic at most every ten seconds. It remembers what it has recorded
//! ([`RecordedTopics`]), so that an ordinary request takes no lock and allocates nothing. All connections share one
//! [`Clients`].
//!
//! Must never: grow with the number of requests, or of names that a client invents.

use std::{
    collections::{HashMap, HashSet},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use kafka_protocol::error::ResponseError;
use parking_lot::Mutex;
use tokio::time::Instant;
use uuid::Uuid;

use super::{
    backend::{Identity, ProduceOutcome},
    offset_resets::OffsetResets,
    recent_uses::RecentUses,
};

/// How long a client is remembered after it has used a topic.
const RETENTION: Duration = Duration::from_mins(5);
/// How long a connection does not record the same use of a topic again.
const PAUSE: Duration = Duration::from_secs(10);
/// The most clients that are remembered. A client counts once for every topic that it uses.
const MAX_CLIENTS: usize = 10_000;
/// The most uses of topics that a connection remembers. Beyond that, its pause ends early.
const MAX_RECORDED: usize = 1_000;
/// The longest part of a client id that is kept, in bytes.
const MAX_CLIENT_ID: usize = 250;

/// What a client does with a topic.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Use {
    /// It produces to it.
    Write,
    /// It fetches from it.
    Read,
}

/// The clients that have used topics in the last minutes. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct Clients {
    table: Arc<Mutex<ClientTable>>,
    uses: RecentUses,
    resets: Arc<OffsetResets>,
}

#[derive(Debug, Default)]
struct ClientTable {
    last: HashMap<Key, LastUse>,
    tidied: Option<Instant>,
    /// When a client was last left out because the table was full.
    left_out: Option<Instant>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Key {
    topic: Uuid,
    client_id: String,
    by: Identity,
}

impl Key {
    fn new(topic: Uuid, client_id: &str, by: &Identity) -> Self {
        let (client_id, _) = client_id.split_at(client_id.floor_char_boundary(MAX_CLIENT_ID));
        Self { topic, client_id: client_id.to_owned(), by: by.clone() }
    }
}

/// When a client last used a topic.
#[derive(Debug, Default)]
struct LastUse {
    wrote: Option<Instant>,
    read: Option<Instant>,
}

/// The clients of one topic.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct RecentClients {
    /// The clients, in no particular order.
    pub clients: Vec<RecentClient>,
    /// Whether clients are missing because the table was recently full.
    pub is_incomplete: bool,
}

/// A client that has used a topic in the last minutes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecentClient {
    /// Its client id, cut if it is long.
    pub client_id: String,
    /// Its principal and host.
    pub by: Identity,
    /// Time since it last produced, which may be up to ten seconds too long; `None` if not recently.
    pub wrote: Option<Duration>,
    /// Time since it last fetched, which may be up to ten seconds too long; `None` if not recently.
    pub read: Option<Duration>,
}

impl Clients {
    /// The uses of topics and secrets. They are complete even if clients are left out.
    pub fn uses(&self) -> &RecentUses {
        &self.uses
    }

    /// The consumers whose offsets were out of range.
    pub fn resets(&self) -> &OffsetResets {
        &self.resets
    }

    /// Returns the clients that have used a topic recently.
    pub fn of(&self, topic: Uuid, now: Instant) -> RecentClients {
        let (clients, is_incomplete) = self.select(Some(topic), now);
        RecentClients { clients: clients.into_iter().map(|(_, client)| client).collect(), is_incomplete }
    }

    /// Returns the recent clients of one topic or of all, each with its topic, and whether some are missing.
    pub fn select(&self, topic: Option<Uuid>, now: Instant) -> (Vec<(Uuid, RecentClient)>, bool) {
        let known = self.table.lock();
        let age = |at: Option<Instant>| at.map(|at| now.duration_since(at)).filter(|age| *age < RETENTION);
        let selected = known.last.iter().filter(|(key, _)| topic.is_none_or(|topic| key.topic == topic));
        let recent = selected.filter(|(_, last)| age(last.wrote).or(age(last.read)).is_some());
        let clients = recent.map(|(key, last)| {
            let (client_id, by) = (key.client_id.clone(), key.by.clone());
            (key.topic, RecentClient { client_id, by, wrote: age(last.wrote), read: age(last.read) })
        });
        (clients.collect(), age(known.left_out).is_some())
    }

    /// Records the use of a topic by a client that has no Kafka connection.
    pub fn note_other(&self, topic: Uuid, client_id: String, by: Identity, does: Use, now: Instant) {
        self.note(Key { topic, client_id, by }, does, now);
    }

    fn note(&self, key: Key, does: Use, now: Instant) {
        self.uses.note_topic(key.topic, does);
        let mut known = self.table.lock();
        if !known.last.contains_key(&key) && !known.evict_inactive(now) {
            known.left_out = Some(now);
            return;
        }
        let last = known.last.entry(key).or_default();
        match does {
            Use::Write => last.wrote = Some(now),
            Use::Read => last.read = Some(now),
        }
    }
}

impl ClientTable {
    /// Forgets clients that have not been active recently, and returns whether an entry is free. Looks
    /// through the clients only once per pause: doing so for every new client would take too long.
    fn evict_inactive(&mut self, now: Instant) -> bool {
        if self.tidied.is_none_or(|at| now.duration_since(at) >= PAUSE) {
            self.tidied = Some(now);
            let is_recent = |at: Option<Instant>| at.is_some_and(|at| now.duration_since(at) < RETENTION);
            self.last.retain(|_, last| is_recent(last.wrote) || is_recent(last.read));
        }
        self.last.len() < MAX_CLIENTS
    }
}

/// What one connection has recorded in the last seconds.
#[derive(Debug, Default)]
pub(crate) struct RecordedTopics {
    since: Option<Instant>,
    uses: HashSet<(Uuid, Use)>,
    writes: HashMap<Uuid, Arc<TopicWriter>>,
}

impl RecordedTopics {
    fn is_new(&mut self, topic: Uuid, does: Use, now: Instant) -> bool {
        self.expire(now);
        self.uses.insert((topic, does))
    }

    fn expire(&mut self, now: Instant) {
        let is_over = self.since.is_none_or(|since| now.duration_since(since) >= PAUSE);
        if is_over || self.uses.len() + self.writes.len() >= MAX_RECORDED {
            self.since = Some(now);
            self.uses.clear();
            self.writes.clear();
        }
    }
}

/// A connection's attempts to write to one topic within one pause.
#[derive(Debug)]
struct TopicWriter {
    clients: Clients,
    key: Key,
    is_recorded: AtomicBool,
}

/// A write that is recorded when this is dropped, unless it was rejected. The batches of a client that
/// disconnects before their outcome may have been appended.
#[derive(Default)]
pub(crate) struct PendingWrite(Option<Arc<TopicWriter>>);

impl PendingWrite {
    /// Ends the write with the outcomes of its partitions.
    pub(crate) fn finish<'a>(mut self, partitions: impl IntoIterator<Item = &'a ProduceOutcome>) {
        let is_rejected = |outcome: &ProduceOutcome| {
            outcome.result.as_ref().is_err_and(|failure| failure.error != ResponseError::RequestTimedOut)
        };
        self.0.take_if(|_| partitions.into_iter().all(is_rejected));
    }
}

impl Drop for PendingWrite {
    fn drop(&mut self) {
        if let Some(writer) = &self.0
            && !writer.is_recorded.swap(true, Relaxed)
        {
            writer.clients.note(writer.key.clone(), Use::Write, Instant::now());
        }
    }
}

/// Records which topics a request uses.
pub(crate) struct UsageRecorder<'r> {
    pub(crate) clients: &'r Clients,
    pub(crate) noted: &'r mut RecordedTopics,
    pub(crate) by: &'r Identity,
    pub(crate) client_id: &'r str,
    pub(crate) now: Instant,
}

impl UsageRecorder<'_> {
    /// Records that the client uses a topic. The caller has checked that it may.
    pub(crate) fn note(&mut self, topic: Uuid, does: Use) {
        if self.noted.is_new(topic, does, self.now) {
            self.clients.note(Key::new(topic, self.client_id, self.by), does, self.now);
        }
    }

    /// Begins a write, which counts as a use unless all its batches are rejected.
    pub(crate) fn begin_write(&mut self, topic: Uuid) -> PendingWrite {
        self.noted.expire(self.now);
        let writer = self.noted.writes.entry(topic).or_insert_with(|| {
            let key = Key::new(topic, self.client_id, self.by);
            Arc::new(TopicWriter { clients: self.clients.clone(), key, is_recorded: false.into() })
        });
        PendingWrite((!writer.is_recorded.load(Relaxed)).then(|| Arc::clone(writer)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TOPIC: Uuid = Uuid::from_u128(1);

    fn alice() -> Identity {
        Identity { principal: "User:alice".into(), host: "10.0.0.1".into() }
    }

    fn note(clients: &Clients, noted: &mut RecordedTopics, client_id: &str, does: Use, now: Instant) {
        UsageRecorder { clients, noted, by: &alice(), client_id, now }.note(TOPIC, does);
    }

    #[test]
    fn a_client_that_writes_and_reads_counts_once_and_is_forgotten_after_some_minutes() {
        let (clients, start) = (Clients::default(), Instant::now());
        let mut noted = RecordedTopics::default();
        note(&clients, &mut noted, "shop", Use::Write, start);
        note(&clients, &mut noted, "shop", Use::Read, start + PAUSE);
        let seen = |at| clients.of(TOPIC, at).clients;
        let client = |wrote, read| RecentClient { client_id: "shop".into(), by: alice(), wrote, read };
        assert_eq!(seen(start + PAUSE), [client(Some(PAUSE), Some(Duration::ZERO))]);
        assert_eq!(seen(start + RETENTION), [client(None, Some(RETENTION.saturating_sub(PAUSE)))]);
        assert_eq!(seen(start + RETENTION + PAUSE), []);
        assert_eq!(clients.of(Uuid::from_u128(2), start), RecentClients::default());
    }

    #[test]
    fn a_new_client_evicts_inactive_ones_before_the_table_is_full() {
        let (clients, start) = (Clients::default(), Instant::now());
        for day in 0..10 {
            note(
                &clients,
                &mut RecordedTopics::default(),
                &day.to_string(),
                Use::Read,
                start + RETENTION * day,
            );
        }
        assert_eq!(clients.table.lock().last.len(), 1);
    }

    #[test]
    fn a_connection_notes_the_same_once_in_a_while() {
        let (mut noted, start) = (RecordedTopics::default(), Instant::now());
        assert!(noted.is_new(TOPIC, Use::Write, start));
        assert!(!noted.is_new(TOPIC, Use::Write, start + PAUSE / 2));
        assert!(noted.is_new(TOPIC, Use::Read, start + PAUSE / 2));
        assert!(noted.is_new(TOPIC, Use::Write, start + PAUSE));
        for topic in 0..5 * MAX_RECORDED as u128 {
            noted.is_new(Uuid::from_u128(topic), Use::Read, start + PAUSE);
        }
        assert!(noted.uses.len() <= MAX_RECORDED);
    }

    #[test]
    fn neither_many_topics_nor_a_full_table_hide_a_use() {
        let (clients, noted) = (&Clients::default(), &mut RecordedTopics::default());
        let mut recorder =
            UsageRecorder { clients, noted, by: &alice(), client_id: "c", now: Instant::now() };
        for topic in (0..2 * MAX_CLIENTS as u128).map(Uuid::from_u128) {
            recorder.note(topic, Use::Read);
            drop(recorder.begin_write(topic));
        }
        assert_eq!(clients.uses().take_topics().len(), 4 * MAX_CLIENTS);
    }

    #[test]
    fn a_rejected_write_is_no_use_and_does_not_hide_a_concurrent_one() {
        let (clients, noted) = (&Clients::default(), &mut RecordedTopics::default());
        let mut recorder =
            UsageRecorder { clients, noted, by: &alice(), client_id: "c", now: Instant::now() };
        let failed = |error: ResponseError| [ProduceOutcome { result: Err(error.into()), leader: None }];
        let (first, second) = (recorder.begin_write(TOPIC), recorder.begin_write(TOPIC));
        first.finish(&failed(ResponseError::MessageTooLarge));
        assert!(clients.uses().take_topics().is_empty());
        second.finish(&failed(ResponseError::RequestTimedOut));
        assert_eq!(clients.uses().take_topics().len(), 1);
        assert!(recorder.begin_write(TOPIC).0.is_none());
    }

    #[test]
    fn invented_client_names_do_not_fill_the_memory_and_omissions_are_reported() {
        let (clients, start) = (Clients::default(), Instant::now());
        let come = |first: usize, count: usize, now| {
            for number in first..first + count {
                let name = format!("{number}{}", "\u{e9}".repeat(9_000));
                note(&clients, &mut RecordedTopics::default(), &name, Use::Write, now);
            }
        };
        come(0, MAX_CLIENTS, start);
        assert!(!clients.of(TOPIC, start).is_incomplete);
        come(MAX_CLIENTS, 5, start);
        let RecentClients { clients: seen, is_incomplete } = clients.of(TOPIC, start);
        assert_eq!((seen.len(), is_incomplete), (MAX_CLIENTS, true));
        assert!(seen.iter().all(|client| client.client_id.len() <= MAX_CLIENT_ID));
        // Inactive clients are evicted.
        come(MAX_CLIENTS, 5, start + RETENTION);
        assert_eq!(clients.of(TOPIC, start + RETENTION).clients.len(), 5);
    }
}
