//! The live data in each file, as input for the reclaimer.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use super::file::{PAGE, WalFile};
use super::group::Group;
use super::policy::{FileUse, SEGMENT_COST, SegmentUse};
use super::segment::Segment;
use super::space::{self, Holders};
use super::{GroupId, Shared};

/// The use of the disk at the beginning of a reclaimer's step.
pub struct Usage {
    /// The sealed WAL files, oldest first.
    pub files: Vec<Arc<WalFile>>,
    /// The number of the WAL file after them.
    pub tail: u64,
    /// The segments, oldest first.
    pub segments: Vec<Arc<Segment>>,
    holders: HashMap<u64, Holders>,
    /// The groups that are quarantined.
    pub quarantined: HashSet<GroupId>,
}

impl Usage {
    /// Collects the live entries of all groups. Reads the disk where only the disk knows how much is live.
    pub fn take(shared: &Shared) -> Self {
        // List the files first: a sealed file can lose live entries, but never gains any.
        let mut files: Vec<_> = shared.files.read().values().cloned().collect();
        let tail = files.pop().map_or(0, |file| file.seq);
        let segments = shared.segments.read().values().cloned().collect();
        let quarantined = |group: &Arc<Group>| group.lock().durable.quarantined;
        let quarantined =
            shared.live_groups().into_iter().filter(quarantined).map(|group| group.id).collect();
        space::count_live(shared);
        Self { files, tail, segments, holders: space::holders(shared), quarantined }
    }

    /// The files, as the policy sees them.
    pub fn file_uses(&self) -> Vec<FileUse> {
        let describe = |file: &Arc<WalFile>| {
            let holders = self.holders_of(file.seq);
            FileUse {
                seq: file.seq,
                bytes: file.len(),
                live: holders.movable_bytes,
                groups: holders.movable_groups,
                entries: holders.entries,
                settled: !holders.has_uncommitted,
            }
        };
        self.files.iter().map(describe).collect()
    }

    /// The segments, as the policy sees them.
    pub fn segment_uses(&self) -> Vec<SegmentUse> {
        let describe = |segment: &Arc<Segment>| {
            let number = segment.name.number;
            let holders = self.holders_of(number);
            // The state at its head is rewritten with the entries.
            let head = holders.begin.unwrap_or(0).saturating_sub(PAGE);
            let bytes = segment.file.len().saturating_sub(head);
            // Slots and summaries can be larger than their entries, so a rewrite frees only the dead entries' share.
            let frames = u128::from(holders.live + holders.dead).max(1);
            let live =
                (u128::from(bytes.saturating_sub(SEGMENT_COST)) * u128::from(holders.live) / frames) as u64;
            SegmentUse { number, bytes, live, movable: holders.movable_groups > 0 && segment.is_readable() }
        };
        self.segments.iter().map(describe).collect()
    }

    /// The length of the segments whose entries may also be in a WAL file.
    pub fn duplicated_bytes(&self) -> u64 {
        let oldest = self.files.first().map_or(self.tail, |file| file.seq);
        self.segments
            .iter()
            .filter(|segment| segment.origin >= oldest)
            .map(|segment| segment.file.len())
            .sum()
    }

    /// The groups with live entries in `file`.
    pub fn holders_of(&self, file: u64) -> Holders {
        self.holders.get(&file).cloned().unwrap_or_default()
    }
}
