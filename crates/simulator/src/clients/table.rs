//! A client that keeps a table in a compacted topic: of each key, the last value counts.
//!
//! However the log is cleaned, a consumer that reads it from the beginning must find what was written last.
//! What the client has got no answer for may have been written, at any time.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use chronik_kafka::Backend;
use chronik_kafka::backend::{NewTopic, OffsetQuery, OffsetSpec};
use chronik_log::{BatchBuilder, RecordSet, batches};
use parking_lot::Mutex;
use rand::RngExt;

use super::consumer::read_request;
use super::producer::{SendOutcome, send};
use super::session::Session;
use crate::activity;
use crate::parts::Part;
use crate::system::date_ms;

const NAME: &str = "values";
const PARTITIONS: i32 = 2;
const KEYS: u8 = 20;
/// With these, the log is cleaned every other minute, and tombstones go soon.
const SETTINGS: [(&str, &str); 4] = [
    ("cleanup.policy", "compact"),
    ("segment.ms", "20000"),
    ("min.cleanable.dirty.ratio", "0.2"),
    ("delete.retention.ms", "30000"),
];
const TIMEOUT: Duration = Duration::from_secs(20);

/// A value, or nothing if the key was deleted.
type Value = Option<u64>;

/// What was written under a key.
#[derive(Debug, Default)]
pub struct KeyWrites {
    last: Value,
    /// What may have been written, too.
    perhaps: BTreeSet<Value>,
}

/// What must be in the table, by partition and key.
pub type Table = Arc<Mutex<BTreeMap<(i32, u8), KeyWrites>>>;

/// Whether the table has an acknowledged value.
pub fn has_values(table: &Table) -> bool {
    table.lock().values().any(|written| written.last.is_some())
}

/// Writes until the run ends.
pub async fn run(mut session: Session, table: Table) {
    let mut value = 0;
    loop {
        session.rest().await;
        if session.topic(NAME).await.is_none() {
            // An older version rejects it. Then the topic is created once all nodes are upgraded.
            create(&mut session, NAME, PARTITIONS, &SETTINGS).await;
            continue;
        }
        let partition = session.random.random_range(0..PARTITIONS);
        let key = session.random.random_range(0..KEYS);
        value += 1;
        let written = session.random.random_bool(0.8).then_some(value);
        write(&mut session, &table, partition, key, written).await;
    }
}

/// Asks for a new topic.
pub async fn create(session: &mut Session, name: &str, partitions: i32, settings: &[(&str, &str)]) {
    let Some((_, endpoint, _)) = session.connect(None) else { return };
    let setting = |(key, value): (&str, &str)| (key.to_owned(), Some(value.to_owned()));
    let topic = NewTopic {
        name: name.to_owned(),
        partitions: Some(partitions),
        replication_factor: None,
        assignments: Vec::new(),
        configs: settings.iter().copied().map(setting).collect(),
    };
    let by = session.identity();
    session
        .call(&endpoint, async move |node| node.create_topics(by, vec![topic], false, TIMEOUT).await)
        .await;
}

/// Writes a value, and returns whether it was.
async fn write(session: &mut Session, table: &Table, partition: i32, key: u8, value: Value) -> bool {
    let Some(topic) = session.topic(NAME).await else { return false };
    let mut builder = BatchBuilder::new();
    let size = if session.random.random_bool(0.05) { 20_000 } else { 2_000 };
    let bytes = value.map(|value| [&value.to_be_bytes()[..], &vec![b'x'; size]].concat());
    builder.push(date_ms(), Some(&[key]), bytes.as_deref());
    let batch = builder.finish().unwrap_or_default();
    // Noted before, since the run may end while the client waits.
    let is_news = table.lock().entry((partition, key)).or_default().perhaps.insert(value);
    let outcome = send(session, topic, partition, batch).await;
    let mut table = table.lock();
    let written = table.entry((partition, key)).or_default();
    if is_news && !matches!(outcome, SendOutcome::Perhaps) {
        written.perhaps.remove(&value);
    }
    if let SendOutcome::Appended(_) = outcome {
        written.last = value;
        activity::note(Part::Table);
    }
    matches!(outcome, SendOutcome::Appended(_))
}

/// Reads the whole table after the last fault. Returns, in whole sentences, what is not as it was written.
pub async fn audit(mut session: Session, table: Table, patience: Duration) -> Vec<String> {
    let until = tokio::time::Instant::now() + patience;
    let mut findings = Vec::new();
    if table.lock().is_empty() {
        return findings;
    }
    for partition in 0..PARTITIONS {
        loop {
            // A consumer that reads this has all that came before it.
            let is_written = write(&mut session, &table, partition, KEYS, Some(0)).await;
            let found = if is_written { read(&mut session, partition).await } else { None };
            if let Some(found) = found {
                findings.extend(compare(&table, partition, &found));
                break;
            }
            if tokio::time::Instant::now() > until {
                findings.push(format!("{NAME}-{partition} cannot be written and read."));
                break;
            }
            tokio::time::sleep(Duration::from_millis(500)).await;
        }
    }
    findings
}

fn compare(table: &Table, partition: i32, found: &BTreeMap<u8, Value>) -> Vec<String> {
    let table = table.lock();
    let wrong = table.iter().filter(|((of, _), _)| *of == partition).filter_map(|((_, key), written)| {
        let value = found.get(key).copied().flatten();
        let is_right = value == written.last || written.perhaps.contains(&value);
        let describe =
            || format!("{NAME}-{partition} has {value:?} under the key {key}, which got {written:?}.");
        (!is_right).then(describe)
    });
    wrong.collect()
}

/// The last value of each key, as seen by a consumer that reads from the beginning.
async fn read(session: &mut Session, partition: i32) -> Option<BTreeMap<u8, Value>> {
    let topic = session.topic(NAME).await?;
    let (_, endpoint, connection) = session.connect(topic.partitions[partition as usize].leader)?;
    let query = OffsetQuery {
        partition,
        spec: OffsetSpec::Latest,
        current_leader_epoch: None,
        read_committed: false,
    };
    let requested = topic.clone();
    let end =
        session.call(&endpoint, async move |node| node.list_offset(&connection, requested, query).await);
    let (end, mut next, mut values) = (end.await?.ok()?.offset, 0, BTreeMap::new());
    while next < end {
        let (topic, request) = (topic.clone(), read_request(partition, next, 64 << 10));
        let read = session.call(&endpoint, async move |node| node.read(topic, request).await).await?;
        let bytes = read.records.concat();
        let before = next;
        for (header, range) in batches(&bytes).flatten() {
            for record in RecordSet::open(&bytes[range], usize::MAX).ok()?.iter().flatten() {
                let value = record.value.and_then(|value| value.first_chunk()).copied();
                values.insert(*record.key?.first()?, value.map(u64::from_be_bytes));
            }
            next = header.base_offset + i64::from(header.last_offset_delta) + 1;
        }
        if next <= before {
            return None;
        }
    }
    Some(values)
}
