//! The live data in each file, as input for the reclaimer.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use super::file::{PAGE, WalFile};
use super::group::Group;
use super::policy::{FileUse, SegmentUse};
use super::segment::Segment;
use super::space::{self, Holders};
use super::{GroupId, Shared};

/// The use of the disk at the beginning of a reclaimer's step.
pub struct Usage {
    /// The sealed WAL files, oldest first.
    pub files: Vec<Arc<WalFile>>,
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
        files.pop();
        let segments = shared.segments.read().values().cloned().collect();
        let quarantined = |group: &Arc<Group>| group.lock().durable.quarantined;
        let quarantined =
            shared.live_groups().into_iter().filter(quarantined).map(|group| group.id).collect();
        space::count_live(shared);
        Self { files, segments, holders: space::holders(shared), quarantined }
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
            SegmentUse {
                number,
                bytes: segment.file.len().saturating_sub(head),
                live: holders.live,
                movable: holders.movable_groups > 0 && segment.is_readable(),
            }
        };
        self.segments.iter().map(describe).collect()
    }

    /// The groups with live entries in `file`.
    pub fn holders_of(&self, file: u64) -> Holders {
        self.holders.get(&file).cloned().unwrap_or_default()
    }
}
