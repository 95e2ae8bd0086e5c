//! Clients that write a trickle of records, and check when each disappears from any replica.
//!
//! No record may disappear before its expiry, whatever breaks. None may be readable after the bound of
//! `docs/data/retention.md`, once the cluster has recovered.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use chronik_kafka::Backend;
use chronik_log::{BatchBuilder, batches};
use chronik_util::clock::TOLERANCE_MS;
use kafka_protocol::error::ResponseError;
use parking_lot::Mutex;
use rand::RngExt;
use rand::seq::IndexedRandom;

use super::consumer::{read_request, values};
use super::producer::{SendOutcome, send};
use super::session::Session;
use super::table::create;
use crate::activity;
use crate::parts::Part;
use crate::settings::RETENTION_CHECK;
use crate::system::date_ms;

/// The bytes that follow the id in each value, by which records are found in files and objects.
pub const MARK: &[u8; 8] = b"#expires";

const SEGMENT_MS: i64 = 10_000;
/// A check interval, and the time to commit and apply the result.
const CHECK_MS: i64 = RETENTION_CHECK.as_millis() as i64 + 3_000;
/// How long the archive may take to catch up after faults.
const RECOVERY_MS: i64 = 30_000;

/// A topic, named after what it tests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Plain,
    /// Most records have no timestamp.
    Untimed,
    /// The leader sets the timestamps.
    AppendTime,
    Tiered,
    /// Each key is written twice. Its first record expires, and its second stays.
    Compacted,
}

pub const KINDS: [Kind; 5] = [Kind::Plain, Kind::Untimed, Kind::AppendTime, Kind::Tiered, Kind::Compacted];

/// When a record must be gone, apart from the check interval.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Due {
    At(i64),
    /// The record, acknowledged at this time, has no timestamp, and no check is known to have dated it.
    Undated(i64),
    Never,
}

/// An acknowledged record.
#[derive(Debug)]
pub struct Record {
    pub kind: Kind,
    offset: i64,
    kept_until_ms: i64,
    pub due: Due,
    pub is_gone: bool,
}

/// What the clients and the run share.
#[derive(Debug, Default)]
pub struct Model {
    /// `retention.ms`, and `max.compaction.lag.ms`.
    limit_ms: i64,
    /// By id.
    pub records: BTreeMap<u64, Record>,
    last_id: u64,
    /// Since when the cluster is healthy and nothing breaks.
    pub calm_since_ms: Option<i64>,
    /// Whether an operator changes leaders between the faults too. Each change can skip a check.
    pub has_leader_changes: bool,
    /// The newest leader epoch of each topic in such a run, and when a reader first saw it.
    epochs: [(i32, i64); KINDS.len()],
    pub stops_writing: bool,
    /// Whether the writers pause.
    pub is_idle: bool,
    /// The first broken promise.
    pub finding: Option<String>,
}

pub type SharedModel = Arc<Mutex<Model>>;

/// What one replica served.
struct Reading {
    began_ms: i64,
    leader_epoch: i32,
    ids: BTreeSet<u64>,
    end: i64,
}

/// Creates the topic, and writes to it until the model says to stop.
pub async fn write(mut session: Session, kind: Kind, model: SharedModel) {
    let name = format!("{kind:?}");
    let limit_ms = model.lock().limit_ms;
    let min_lag_ms = limit_ms / 3;
    let [limit, min_lag, segment] = [limit_ms, min_lag_ms, SEGMENT_MS].map(|ms| ms.to_string());
    let mut settings = vec![
        ("retention.ms", &*limit),
        ("segment.ms", &segment),
        ("read.replica.racks", "rack-1,rack-2,rack-3,rack-4"),
    ];
    match kind {
        Kind::Plain | Kind::Untimed => {}
        Kind::AppendTime => settings.push(("message.timestamp.type", "LogAppendTime")),
        Kind::Tiered => settings.extend([("remote.storage.enable", "true"), ("local.retention.ms", "20000")]),
        Kind::Compacted => settings.extend([
            ("cleanup.policy", "compact"),
            ("min.cleanable.dirty.ratio", "1"),
            ("min.compaction.lag.ms", &min_lag),
            ("max.compaction.lag.ms", &limit),
        ]),
    }
    let mut to_replace = None;
    while !model.lock().stops_writing {
        tokio::time::sleep(Duration::from_millis(session.random.random_range(500..8_000))).await;
        if model.lock().is_idle {
            continue;
        }
        let Some(topic) = session.topic(&name).await else {
            create(&mut session, &name, 1, &settings).await;
            continue;
        };
        model.lock().last_id += 1;
        let (id, now_ms, replaced) = (model.lock().last_id, date_ms(), to_replace.take());
        let timestamp = if kind == Kind::Untimed && session.random.random_bool(0.7) { -1 } else { now_ms };
        let mut builder = BatchBuilder::new();
        builder.push(
            timestamp,
            Some(&replaced.unwrap_or(id).to_be_bytes()),
            Some(&[id.to_be_bytes(), *MARK].concat()),
        );
        let SendOutcome::Appended(offset) =
            send(&mut session, topic, 0, builder.finish().unwrap_or_default()).await
        else {
            continue;
        };
        session.trace(format_args!("has written offset {offset} with the timestamp {timestamp}"));
        let (records, due) = (&mut model.lock().records, Due::At(now_ms + limit_ms + SEGMENT_MS));
        let (kept_until_ms, due) = match (kind, replaced.and_then(|id| records.get_mut(&id))) {
            (Kind::Compacted, Some(replaced)) => {
                replaced.due = due;
                (i64::MAX, Due::Never)
            }
            (Kind::Compacted, None) => {
                to_replace = Some(id);
                (now_ms + min_lag_ms, Due::Never)
            }
            // A record with a timestamp waits for those before it.
            (Kind::Untimed, _) => (now_ms + limit_ms - TOLERANCE_MS, Due::Undated(date_ms())),
            (Kind::AppendTime, _) => {
                (now_ms + limit_ms - TOLERANCE_MS, Due::At(date_ms() + limit_ms + SEGMENT_MS))
            }
            _ => (now_ms + limit_ms, due),
        };
        activity::note(Part::Expiry);
        records.insert(id, Record { kind, offset, kept_until_ms, due, is_gone: false });
    }
}

/// Writes records that stay, so that the WAL files are mostly live and only an erasure deletes them.
pub async fn fill(mut session: Session, model: SharedModel) {
    while !model.lock().stops_writing {
        session.rest().await;
        let Some(topic) = session.topic("kept").await else {
            create(&mut session, "kept", 1, &[]).await;
            continue;
        };
        let mut builder = BatchBuilder::new();
        builder.push(date_ms(), None, Some(&[0; 10_000]));
        send(&mut session, topic, 0, builder.finish().unwrap_or_default()).await;
    }
}

/// Reads the whole topic again and again, from any replica.
pub async fn watch(mut session: Session, kind: Kind, model: SharedModel) {
    loop {
        tokio::time::sleep(Duration::from_secs(1)).await;
        if let Some(reading) = read(&mut session, kind).await {
            let mut model = model.lock();
            if let Err(what) = model.judge(kind, &reading) {
                model
                    .finding
                    .get_or_insert(format!("In the topic {kind:?} on node {}, {what}.", session.last_node));
            }
        }
    }
}

async fn read(session: &mut Session, kind: Kind) -> Option<Reading> {
    let topic = session.topic(&format!("{kind:?}")).await?;
    let replica = topic.partitions[0].replicas.choose(&mut session.random).copied();
    let (_, endpoint, _) = session.connect(replica)?;
    let leader_epoch = topic.partitions[0].leader_epoch;
    let mut reading = Reading { began_ms: date_ms(), leader_epoch, ids: BTreeSet::new(), end: 0 };
    loop {
        let (topic, mut request) = (topic.clone(), read_request(0, reading.end, 1 << 20));
        let read = async move |node: chronik_broker::Node| {
            // Tiered records take time, by the clock of the node.
            request.older_until = tokio::time::Instant::now() + Duration::from_secs(1);
            node.read(topic, request).await
        };
        let read = session.call(&endpoint, read).await?;
        if read.error == Some(ResponseError::OffsetOutOfRange) && read.log_start_offset > reading.end {
            reading.end = read.log_start_offset;
            continue;
        }
        let Some((last, _)) = batches(&read.records.concat()).flatten().last() else { return Some(reading) };
        reading.ids.extend(values(&read.records, reading.end).into_iter().map(|(_, id)| id));
        reading.end = last.base_offset + i64::from(last.last_offset_delta) + 1;
    }
}

impl Model {
    pub fn new(limit: Duration) -> Self {
        Self { limit_ms: limit.as_millis() as i64, ..Self::default() }
    }

    fn judge(&mut self, kind: Kind, reading: &Reading) -> Result<(), String> {
        let now_ms = date_ms();
        let epoch = &mut self.epochs[kind as usize];
        if self.has_leader_changes && reading.leader_epoch > epoch.0 {
            *epoch = (reading.leader_epoch, now_ms);
        }
        let elected_ms = epoch.1;
        for (id, record) in
            self.records.iter_mut().filter(|(_, it)| it.kind == kind && it.offset < reading.end)
        {
            let offset = record.offset;
            if !reading.ids.contains(id) {
                record.is_gone = true;
                if now_ms < record.kept_until_ms {
                    return Err(format!(
                        "offset {offset} is gone {} ms early",
                        record.kept_until_ms - now_ms
                    ));
                }
                continue;
            }
            match (record.due, self.calm_since_ms) {
                (Due::Undated(written_ms), Some(calm_ms))
                    if now_ms >= written_ms.max(calm_ms).max(elected_ms) + CHECK_MS =>
                {
                    record.due = Due::At(now_ms + self.limit_ms + SEGMENT_MS);
                }
                (Due::At(due_ms), Some(calm_ms))
                    if reading.began_ms > due_ms.max(calm_ms + RECOVERY_MS).max(elected_ms) + CHECK_MS =>
                {
                    return Err(format!(
                        "offset {offset} is readable {} ms after it was due",
                        reading.began_ms - due_ms
                    ));
                }
                _ => {}
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_leader_has_one_check_interval_for_an_overdue_record() {
        let is_late = |has_leader_changes, after_ms| {
            let record =
                Record { kind: Kind::Plain, offset: 0, kept_until_ms: 0, due: Due::At(0), is_gone: false };
            let records = [(1, record)].into();
            let mut model = Model { records, calm_since_ms: Some(0), has_leader_changes, ..Model::default() };
            let reading =
                Reading { began_ms: date_ms() + after_ms, leader_epoch: 2, ids: [1].into(), end: 1 };
            model.judge(Kind::Plain, &reading).is_err()
        };
        assert!(is_late(false, 0) && !is_late(true, 0) && is_late(true, 2 * CHECK_MS));
    }

    #[test]
    fn faults_excuse_a_late_record_until_the_recovery_and_never_an_early_loss() {
        let now_ms = date_ms();
        let is_accepted = |calm_since_ms, id| {
            let (kept_until_ms, due) = (i64::MAX, Due::At(0));
            let record = Record { kind: Kind::Compacted, offset: 0, kept_until_ms, due, is_gone: false };
            let mut model = Model { records: [(1, record)].into(), calm_since_ms, ..Model::default() };
            let reading = Reading { began_ms: now_ms, leader_epoch: 1, ids: [id].into(), end: 1 };
            model.judge(Kind::Compacted, &reading).is_ok()
        };
        let recovered_ms = now_ms - RECOVERY_MS - CHECK_MS;
        assert!(is_accepted(None, 1) && is_accepted(Some(recovered_ms), 1));
        assert!(!is_accepted(Some(recovered_ms - 1), 1));
        assert!(!is_accepted(None, 2));
    }
}
