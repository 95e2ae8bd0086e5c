//! The replicas at the end of a run, as they are on the disks. The checker compares them with each other.
//!
//! Each replica of a compacted topic cleans its own log, when it has time. Where it may have done so, not the
//! entries are compared, but what a consumer finds that reads the log from the beginning: the last value of
//! each key.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use bytes::Bytes;
use chronik_checker::history::{Action, Operation, Outcome};
use chronik_log::{Chunk, Control, RecordSet, batches};
use chronik_wal::{Entry, GroupLog, Options, Wal};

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
    /// The offset of the records after the log.
    end: i64,
    /// Offset, key and checksum of the value of each record, if the log may have been cleaned. Tombstones have no value.
    records: Records,
    /// The records of the chunks of a compacted prefix that is not complete yet.
    chunks: Records,
    /// The number of entries of which cleaning has left no record.
    dead_entries: usize,
    /// Whether the log has the key [`PERMANENT_KEY`].
    has_permanent_key: bool,
    /// Whether it has a batch of a transaction, whose records only a cleaned replica has removed if it was aborted.
    has_transactions: bool,
}

/// The last value of each key.
type Table<'a> = BTreeMap<&'a Bytes, u32>;

impl Log {
    fn offsets_of(&self, key: &Bytes) -> Vec<i64> {
        self.records.iter().filter(|(_, (its, _))| its == key).map(|(offset, _)| *offset).collect()
    }

    fn table(&self, end: i64) -> Table<'_> {
        let mut table = Table::new();
        for (_, (key, value)) in self.records.range(..end) {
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

    /// Compares the last values of each key in compacted topics without transactions. Returns, in whole sentences, where replicas differ.
    pub fn differing_tables(&self) -> Vec<String> {
        let mut findings = Vec::new();
        for (group, logs) in
            self.groups.iter().filter(|(_, logs)| !logs.values().any(|it| it.has_transactions))
        {
            let (below, term) = (cleaned_below(logs), logs.values().map(|log| log.term).max());
            // A replica that has cleaned knew all records before that offset. A replica that does not know
            // them yet may have other last values.
            let logs: Vec<_> =
                logs.iter().filter(|(_, log)| Some(log.term) == term && log.end >= below.max(1)).collect();
            let Some(end) = logs.iter().map(|(_, log)| log.end).min().filter(|_| below > 0) else { continue };
            for pair in logs.windows(2) {
                let [(one, log), (other, its)] = pair else { continue };
                let (ours, theirs) = (log.table(end), its.table(end));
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

fn read_records(entry: &Entry, log: &mut Log) {
    let body = entry.body.to_bytes();
    if entry.count > 0 {
        let records = records_of(&body, entry.base as i64);
        log.has_transactions |= batches(&body).flatten().any(|(header, _)| header.is_transactional());
        log.dead_entries += usize::from(records.is_empty());
        log.records.extend(records);
        log.end = entry.base as i64 + i64::from(entry.count);
    } else if let Ok(Control::Clean { below, .. }) = Control::decode(&body) {
        log.cleaned_below = log.cleaned_below.max(below);
    } else if let Some(Chunk { first, end, below }) = Chunk::decode(&body) {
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
            read_records(&entry, read);
            next = entry.id.index + 1;
        }
    }
    Ok(())
}
