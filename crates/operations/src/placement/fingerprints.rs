//! Shows whether one restored log can catch up from another, without reading long logs in full.
//!
//! In Raft, equal terms at one index prove that. Restored logs need two more checks:
//!
//! - Nodes that were started without a mark may have used a term a second time. So the entries are compared too, from
//!   the newest back, up to [`MAX_BYTES`]. The [scrub](chronik_maintenance) that follows a recovery compares the rest.
//! - Compaction removes a tombstone once every replica has removed the records that it deletes. An older snapshot has
//!   those records again, and would never receive the tombstone.
//!
//! Must never: change anything.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use chronik_cluster::calls::{Method, PeerError, json_call};
use chronik_metadata::BrokerId;
use chronik_partition::{LivePartition, PartitionMachine};
use chronik_raft::{GroupId, Groups};
use chronik_util::blocking;
use chronik_wal::GroupLog;
use crc32c::crc32c_append;
use futures::future::try_join_all;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::Placement;

/// A volume that was just restored may load each block on its first read.
const TIMEOUT: Duration = Duration::from_mins(5);
/// How much a node reads for one request, which its logs share equally. Writes wait meanwhile.
const MAX_BYTES: u64 = 512 << 20;
/// The least that reading an entry costs, in bytes.
const PAGE: u64 = 4096;
/// How many entries are read beyond that limit to find one with records.
const MAX_EMPTY_ENTRIES: u64 = 256;
/// How many bytes are in memory at once.
const READ_BYTES: usize = 4 << 20;

/// The end of a prefix of a log.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Fingerprint {
    pub(super) index: u64,
    /// The offset after the records of the prefix.
    end_offset: u64,
    /// The first index and the checksum of consecutive ranges of entries, the newest first. Each range is twice as long
    /// as the previous one, unless the log begins in it.
    ranges: Vec<(u64, u32)>,
    /// The whole log may have lost its tombstones before this offset. Only a source, which is given the index, reports it.
    no_tombstones: u64,
}

impl Fingerprint {
    /// Whether a replica with this prefix gets the records of the `source` by appending the source's later entries.
    pub(super) fn can_follow(&self, source: &Self) -> bool {
        let mut common =
            self.ranges.iter().zip(&source.ranges).filter(|(own, other)| own.0 == other.0).peekable();
        common.peek().is_some()
            && common.all(|(own, other)| own == other)
            && source.no_tombstones <= self.end_offset
    }
}

/// A group's log up to an index, or else as far as it is committed.
pub(super) type Prefix = (GroupId, Option<u64>);

/// Requests the fingerprints of logs that do not run.
#[derive(Debug, Serialize, Deserialize)]
pub struct FingerprintRequest(BTreeSet<Prefix>);

json_call!(Method::Fingerprints, FingerprintRequest => Vec<(Prefix, Fingerprint)>);

impl Placement {
    /// Returns the fingerprints of those prefixes that their nodes have and can read.
    pub(super) async fn fingerprints(
        &self,
        prefixes: Vec<(BrokerId, Prefix)>,
    ) -> anyhow::Result<BTreeMap<(BrokerId, Prefix), Fingerprint>> {
        let mut by_node: BTreeMap<BrokerId, BTreeSet<Prefix>> = BTreeMap::new();
        for (node, prefix) in prefixes {
            by_node.entry(node).or_default().insert(prefix);
        }
        let calls = by_node.into_iter().map(|(node, prefixes)| async move {
            let response = self.context.caller.call_node(node, FingerprintRequest(prefixes), TIMEOUT).await;
            response
                .map(|found| found.into_iter().map(|(prefix, it)| ((node, prefix), it)).collect::<Vec<_>>())
        });
        Ok(try_join_all(calls).await?.into_iter().flatten().collect())
    }

    /// Reports the fingerprints of this node's logs.
    pub async fn report_fingerprints(
        self: Arc<Self>,
        FingerprintRequest(prefixes): FingerprintRequest,
    ) -> Result<Vec<(Prefix, Fingerprint)>, PeerError> {
        let (groups, max_bytes) = (self.context.groups.clone(), MAX_BYTES / prefixes.len().max(1) as u64);
        let read = move |(group, index): Prefix| {
            let last = index.or_else(|| groups.committed_index(group))?;
            let fingerprint = fingerprint(&groups.wal().existing_group(group)?, last, max_bytes)?;
            let no_tombstones = if index.is_some() { no_tombstones(&groups, group)? } else { 0 };
            Some(((group, index), Fingerprint { no_tombstones, ..fingerprint }))
        };
        let found = blocking::run(move || prefixes.into_iter().filter_map(read).collect()).await;
        found.ok_or_else(|| "the node is stopping".into())
    }
}

/// The offset before which the log's entries order the removal of tombstones; `None` if the log cannot be applied.
pub fn no_tombstones(groups: &Groups, group: GroupId) -> Option<u64> {
    let scratch = LivePartition::new(group, Uuid::nil(), 0, Arc::default());
    groups.replay(group, Arc::new(PartitionMachine(scratch.clone()))).ok()?;
    let order = scratch.broken().is_none().then(|| scratch.cleaning().unwrap_or_default())?;
    order.tombstones.try_into().ok()
}

/// `None` if the log lacks the entry at `index`, or cannot be read.
fn fingerprint(log: &GroupLog, index: u64, max_bytes: u64) -> Option<Fingerprint> {
    let first = Some(log.state().first_index()).filter(|first| *first <= index)?;
    let end = index.checked_add(1)?;
    let last = log.headers(index..end, usize::MAX).ok()?.pop()?;
    let (mut ranges, mut start, mut bytes, mut has_records) = (Vec::new(), end, 0, false);
    while start > first {
        let compared = end - start;
        let entries = start.saturating_sub(compared + 1).max(first)..start;
        bytes += log.bytes(entries.clone()).max((entries.end - entries.start) * PAGE);
        if bytes > max_bytes && (has_records || compared >= MAX_EMPTY_ENTRIES) {
            break;
        }
        start = entries.start;
        let (checksum, records) = checksum(log, entries)?;
        has_records |= records > 0;
        ranges.push((start, checksum));
    }
    Some(Fingerprint { index, end_offset: last.base + u64::from(last.count), ranges, no_tombstones: 0 })
}

/// The checksum of the entries, and the number of their offsets.
fn checksum(log: &GroupLog, mut entries: Range<u64>) -> Option<(u32, u64)> {
    let (mut checksum, mut offsets) = (0, 0);
    while !entries.is_empty() {
        let piece = log.read(entries.clone(), READ_BYTES).ok()?;
        entries.start = piece.last()?.id.index + 1;
        for entry in piece {
            let header = [entry.id.term, entry.base, entry.count.into()].map(u64::to_be_bytes);
            checksum = crc32c_append(checksum, header.as_flattened());
            checksum = entry.body.chunks().iter().fold(checksum, |sum, chunk| crc32c_append(sum, chunk));
            offsets += u64::from(entry.count);
        }
    }
    Some((checksum, offsets))
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use chronik_wal::{Body, Entry, LogId, Options, Wal};

    use super::*;

    const ENTRIES: u64 = 300;

    /// The fingerprint of a log with one offset per entry, of which the entry `other` is from another history.
    fn of_log(other: Option<u64>, first: u64, max_bytes: u64) -> Fingerprint {
        let dir = tempfile::tempdir().unwrap();
        let (wal, _) = Wal::open(dir.path(), Options::with_file_size(1 << 20)).unwrap();
        let (log, id) = (wal.group(7), |index| LogId { term: 3, leader: 1, index });
        let entry = |index| {
            let body = Body::One(if other == Some(index) { "b" } else { "a" }.into());
            Entry { id: id(index), kind: 1, count: 1, base: index, body }
        };
        let (done, written) = mpsc::channel();
        let appended = done.clone();
        log.append((0..ENTRIES).map(entry).collect(), Box::new(move |result| drop(appended.send(result))))
            .unwrap();
        written.recv().unwrap().unwrap();
        if first > 0 {
            log.purge(id(first - 1), first, Box::new(move |result| drop(done.send(result)))).unwrap();
            written.recv().unwrap().unwrap();
        }
        fingerprint(&log, ENTRIES - 1, max_bytes).unwrap()
    }

    #[test]
    fn a_log_that_differs_long_before_its_last_entries_cannot_follow() {
        let source = of_log(None, 0, MAX_BYTES);
        assert!(of_log(None, 0, MAX_BYTES).can_follow(&source));
        for other in [0, 150, ENTRIES - 1] {
            assert!(!of_log(Some(other), 0, MAX_BYTES).can_follow(&source), "entry {other}");
        }
    }

    #[test]
    fn logs_are_compared_as_far_as_both_have_and_may_read_their_entries() {
        let source = of_log(None, 0, MAX_BYTES);
        assert!(of_log(None, 100, MAX_BYTES).can_follow(&source));
        assert!(!of_log(Some(200), 100, MAX_BYTES).can_follow(&source));
        assert!(of_log(Some(ENTRIES - 8), 0, 7 * PAGE).can_follow(&source));
        assert!(!of_log(Some(ENTRIES - 7), 0, 7 * PAGE).can_follow(&source));
        assert!(!of_log(Some(ENTRIES - 1), 0, 0).can_follow(&source), "the last records are always read");
        assert!(!Fingerprint::default().can_follow(&source));
    }

    #[test]
    fn a_log_that_ends_before_a_removed_tombstone_cannot_follow() {
        let own = of_log(None, 0, 0);
        let source = |no_tombstones| Fingerprint { no_tombstones, ..own.clone() };
        assert!(own.can_follow(&source(ENTRIES)) && !own.can_follow(&source(ENTRIES + 1)));
    }
}
