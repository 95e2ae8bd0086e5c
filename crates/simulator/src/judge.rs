//! The replicas at the end of a run, as they are on the disks. The checker compares them with each other.
//!
//! Each replica of a compacted topic cleans its own log, when it has time. Where it may have done so, not the
//! entries are compared, but what a consumer finds that reads the log from the beginning: the last committed
//! value of each key.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;
use std::time::Duration;

use bytes::Bytes;
use chronik_checker::history::{Action, Operation, Outcome};
use chronik_log::{Chunk, Control, Marker, RecordSet, batches};
use chronik_wal::{GroupLog, Options, Wal};

use crate::cluster::Cluster;
use crate::damage::{WAL_DIR, wal_options};
use crate::machine::Machine;
use crate::network::MachineId;

/// The key that the archive's workload writes once to its table.
pub const PERMANENT_KEY: u8 = 255;
/// The most entries without records that the log of that table may have. It is rewritten when it has 128.
const MOST_DEAD_ENTRIES: usize = 400;

type Records = BTreeMap<i64, (Bytes, Option<u32>)>;

/// How the log of one group looks on one node.
#[derive(Default)]
struct Log {
    /// Index to a checksum of the entry.
    entries: BTreeMap<u64, u64>,
    /// The term of the last entry.
    term: u64,
    /// Offset below which the log may have been cleaned.
    cleaned_below: i64,
    /// Offset below which records were deleted or tiered. Each replica purges them when it has time.
    deleted_below: i64,
    /// The offset of the records after the log.
    end: i64,
    /// Offset, key and checksum of the value of each record that is not aborted. Tombstones have no value.
    records: Records,
    /// The records of the chunks of a compacted prefix that is not complete yet.
    chunks: Records,
    /// The number of entries of which cleaning has left no record.
    dead_entries: usize,
    /// Whether the log has the key [`PERMANENT_KEY`].
    has_permanent_key: bool,
    /// The offsets of the batches of each producer's open transaction.
    open_transactions: BTreeMap<i64, Vec<Range<i64>>>,
}

/// The last value of each key.
type Table<'a> = BTreeMap<&'a Bytes, u32>;

impl Log {
    fn offsets_of(&self, key: &Bytes) -> Vec<i64> {
        self.records.iter().filter(|(_, (its, _))| its == key).map(|(offset, _)| *offset).collect()
    }

    fn last_stable_offset(&self) -> i64 {
        let open = self.open_transactions.values().flatten().filter(|it| it.end > self.deleted_below);
        open.map(|offsets| offsets.start).min().unwrap_or(self.end)
    }

    /// Follows the transactions in batches that begin at the offset `base`, and removes the aborted records.
    fn apply_transactions(&mut self, body: &[u8], mut base: i64) {
        for (header, range) in batches(body).flatten() {
            let end = base + header.offsets().map_or(0, i64::from);
            if let Some(marker) = Marker::decode(&body[range]) {
                let offsets = self.open_transactions.remove(&marker.producer.id).unwrap_or_default();
                if marker.outcome == chronik_log::Outcome::Abort {
                    for offset in offsets.into_iter().flatten() {
                        self.records.remove(&offset);
                    }
                }
            } else if header.is_transactional() {
                self.open_transactions.entry(header.producer_id).or_default().push(base..end);
            }
            base = end;
        }
    }

    fn table(&self, offsets: Range<i64>) -> Table<'_> {
        let mut table = Table::new();
        for (_, (key, value)) in self.records.range(offsets) {
            match value {
                Some(value) => drop(table.insert(key, *value)),
                None => drop(table.remove(key)),
            }
        }
        table
    }
}

/// The logs of each group.
#[derive(Default)]
pub struct Replicas {
    groups: BTreeMap<u64, BTreeMap<MachineId, Log>>,
    /// What cannot be read on sound disks, in whole sentences.
    pub findings: Vec<String>,
}

impl Replicas {
    /// Reads the log of every group from the disks, as they are at this moment.
    pub fn read(cluster: &Cluster) -> Self {
        let mut replicas = Self::default();
        for (id, machine) in cluster.machines.iter().filter(|(_, machine)| !machine.is_retired) {
            let read = replicas.read_disk(*id, machine);
            if let Some(why) = read.err().filter(|_| machine.has_sound_disk()) {
                replicas
                    .findings
                    .push(format!("The WAL of node {id} cannot be read on a sound disk: {why}."));
            }
        }
        replicas
    }

    /// Reads whatever can be read, and returns why something could not be.
    fn read_disk(&mut self, id: MachineId, machine: &Machine) -> Result<(), String> {
        let options = Options { file_size: machine.config().wal_file_size, ..wal_options(machine.disk()) };
        let (wal, _) = Wal::open(Path::new(WAL_DIR), options).map_err(|error| error.to_string())?;
        let mut result = Ok(());
        for group in wal.groups() {
            let mut log = Log::default();
            result = result.and(read_log(&wal.group(group), &mut log));
            self.groups.entry(group).or_default().insert(id, log);
        }
        result
    }

    /// Compares the last values of each key in compacted topics. Returns, in whole sentences, where replicas differ.
    pub fn differing_tables(&self) -> Vec<String> {
        let mut findings = Vec::new();
        for (group, logs) in &self.groups {
            let start = logs.values().map(|log| log.deleted_below).max().unwrap_or(0);
            let (below, term) = (cleaned_below(logs), logs.values().map(|log| log.term).max());
            // A replica that has cleaned knew all records before that offset. A replica that does not know
            // them yet may have other last values.
            let logs: Vec<_> = logs
                .iter()
                .filter(|(_, log)| Some(log.term) == term && log.last_stable_offset() >= below.max(1))
                .collect();
            let end = logs.iter().map(|(_, log)| log.last_stable_offset()).min();
            let Some(end) = end.filter(|end| below > 0 && start < *end) else { continue };
            for pair in logs.windows(2) {
                let [(one, log), (other, its)] = pair else { continue };
                let (ours, theirs) = (log.table(start..end), its.table(start..end));
                if let Some(key) =
                    ours.keys().chain(theirs.keys()).find(|key| ours.get(*key) != theirs.get(*key))
                {
                    findings.push(format!(
                        "Nodes {one} and {other} have other values in group {group}: the key {key:?} is at {:?} and at {:?}.",
                        log.offsets_of(key),
                        its.offsets_of(key)
                    ));
                }
            }
        }
        findings
    }

    /// Returns, in whole sentences, where the log of the archive workload's table has grown with the updates and not with the keys.
    pub fn overgrown_tables(&self) -> Vec<String> {
        let logs = self
            .groups
            .values()
            .flatten()
            .filter(|(_, log)| log.has_permanent_key && log.dead_entries > MOST_DEAD_ENTRIES);
        logs.map(|(node, log)| {
            format!("The table has {} entries without a record on node {node}.", log.dead_entries)
        })
        .collect()
    }

    /// What the replicas hold, as operations that the checker compares.
    pub fn readings(&self, now: Duration) -> Vec<Operation> {
        let mut readings = Vec::new();
        for (group, logs) in self.groups.iter().filter(|(_, logs)| cleaned_below(logs) == 0) {
            // Where a topic was deleted while a replica was behind, the replica may hold entries that it would have had to give up:
            // those of an older leader. Logs that end in the same term hold the same (section 5.3 of the Raft paper).
            let term = logs.values().map(|log| log.term).max().unwrap_or(0);
            let logs: Vec<_> = logs
                .iter()
                .filter(|(_, log)| log.term == term)
                .map(|(node, log)| (node, &log.entries))
                .collect();
            // A replica may have purged more than another, or lack the newest entries.
            let from = logs.iter().filter_map(|(_, log)| Some(*log.first_key_value()?.0)).max().unwrap_or(0);
            let end = |log: &BTreeMap<u64, u64>| log.last_key_value().map_or(0, |(last, _)| last + 1);
            let to = logs.iter().map(|(_, log)| end(log)).min().unwrap_or(0);
            for (node, log) in logs.into_iter().filter(|_| from < to) {
                let action = Action::ReadReplica {
                    topic: format!("group {group}").into(),
                    partition: 0,
                    node: *node as u64,
                    from,
                    to,
                    records: log.range(from..to).map(|(index, sum)| (*index, *sum)).collect(),
                };
                let at = now.as_micros() as u64;
                let (client, outcome) = ("judge".into(), Outcome::Done);
                readings.push(Operation { client, began: at, ended: Some(at), outcome, action });
            }
        }
        readings
    }
}

/// Offset below which one of the replicas may have cleaned its log; 0 if none has.
fn cleaned_below(logs: &BTreeMap<MachineId, Log>) -> i64 {
    logs.values().map(|log| log.cleaned_below).max().unwrap_or(0)
}

/// Reads the body of an entry that has these offsets.
fn read_records(body: &[u8], offsets: Range<i64>, log: &mut Log) {
    if !offsets.is_empty() {
        let records = records_of(body, offsets.start);
        log.dead_entries += usize::from(records.is_empty());
        log.records.extend(records);
        log.apply_transactions(body, offsets.start);
        log.end = offsets.end;
    } else if let Ok(Control::Clean { below, .. }) = Control::decode(body) {
        log.cleaned_below = log.cleaned_below.max(below);
    } else if let Ok(
        Control::LogStart(below)
        | Control::LocalLogStart(below)
        | Control::SetAside { below, .. }
        | Control::Retain { below, .. },
    ) = Control::decode(body)
    {
        log.deleted_below = log.deleted_below.max(below);
    } else if let Some(Chunk { first, end, below }) = Chunk::decode(body) {
        log.chunks.retain(|offset, _| *offset < first);
        log.chunks.extend(
            records_of(&body[Chunk::HEADER_LEN..], first).into_iter().filter(|(offset, _)| *offset < end),
        );
        if end == below && below >= log.cleaned_below {
            log.records = log.records.split_off(&below);
            log.records.append(&mut log.chunks);
            log.cleaned_below = below;
        }
    }
    log.has_permanent_key |=
        log.records.first_key_value().is_some_and(|(_, (key, _))| **key == [PERMANENT_KEY]);
}

/// The records with keys in batches that begin at the offset `base`, other than markers.
fn records_of(body: &[u8], mut base: i64) -> Records {
    let mut all = Records::new();
    for (header, range) in batches(body).flatten() {
        let records = RecordSet::open(&body[range], usize::MAX).ok().filter(|_| !header.is_control());
        for record in records.iter().flat_map(RecordSet::iter).flatten() {
            let Some(key) = record.key else { continue };
            all.insert(
                base + i64::from(record.offset_delta),
                (Bytes::copy_from_slice(key), record.value.map(crc32c::crc32c)),
            );
        }
        base += header.offsets().map_or(0, i64::from);
    }
    all
}

/// Reads a log as far as that is possible.
fn read_log(log: &GroupLog, read: &mut Log) -> Result<(), String> {
    let state = log.state();
    read.term = state.last.map_or(0, |last| last.term);
    let (mut next, end) = (state.first_index(), state.next_index());
    while next < end {
        let entries = log.read(next..end, 1 << 20).map_err(|error| error.to_string())?;
        if entries.is_empty() {
            return Err(format!("group {} has no entry {next}", log.id()));
        }
        for entry in entries {
            let mut crc = crc32c::crc32c(&entry.id.term.to_be_bytes());
            for chunk in entry.body.chunks() {
                crc = crc32c::crc32c_append(crc, chunk);
            }
            read.entries.insert(entry.id.index, u64::from(crc));
            let base = entry.base as i64;
            read_records(&entry.body.to_bytes(), base..base + i64::from(entry.count), read);
            next = entry.id.index + 1;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use chronik_log::Outcome::{Abort, Commit};
    use chronik_log::{BatchBuilder, ProducerEpoch, gap};

    use super::*;

    const PRODUCER: ProducerEpoch = ProducerEpoch { id: 7, epoch: 0 };

    fn record() -> Bytes {
        let mut batch = BatchBuilder::transactional(PRODUCER, 0);
        batch.push(0, Some(b"key"), Some(b"value"));
        batch.finish().unwrap()
    }

    /// Whether a replica that has cleaned away the only record of a transaction differs from one that has it.
    fn differ(outcome: chronik_log::Outcome, log_start: i64) -> bool {
        let marker = Marker { producer: PRODUCER, outcome, coordinator_epoch: 0, serial: 0 }.encode(0);
        let logs = [(1, record()), (2, gap(1))].map(|(node, first)| {
            let mut log = Log::default();
            read_records(&first, 0..1, &mut log);
            read_records(&marker, 1..2, &mut log);
            for control in
                [Control::LogStart(log_start), Control::Clean { below: 2, tombstones: 0, at_ms: 0 }]
            {
                read_records(&control.encode(), 2..2, &mut log);
            }
            (node, log)
        });
        let replicas = Replicas { groups: [(1, logs.into())].into(), findings: Vec::new() };
        !replicas.differing_tables().is_empty()
    }

    #[test]
    fn a_replica_may_lack_the_last_value_of_a_key_only_if_it_is_aborted_or_deleted() {
        assert!(differ(Commit, 0));
        assert!(!differ(Abort, 0));
        assert!(!differ(Commit, 1));
    }
}
