//! The live data in each file, as input for the reclaimer.

use std::collections::HashSet;
use std::sync::Arc;

use super::file::{PAGE, WalFile};
use super::group::Group;
use super::policy::{FileUse, SegmentUse};
use super::segment::Segment;
use super::space::{self, Holder, Holders};
use super::{GroupId, Shared};

/// The use of the disk at the beginning of a reclaimer's step.
pub struct Usage {
    /// The sealed WAL files, oldest first.
    pub files: Vec<Arc<WalFile>>,
    /// The segments, oldest first.
    pub segments: Vec<Arc<Segment>>,
    holders: Holders,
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
            let holders = self.holders_of(file.seq).iter().filter(|holder| !holder.quarantined);
            FileUse {
                seq: file.seq,
                bytes: file.len(),
                live: holders.clone().map(|holder| holder.live).sum(),
                groups: holders.clone().count() as u64,
                settled: holders.clone().all(|holder| holder.committed),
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
            let head = holders.iter().map(|holder| holder.begin - PAGE).min().unwrap_or(0);
            SegmentUse {
                number,
                bytes: segment.file.len().saturating_sub(head),
                live: holders.iter().map(|holder| holder.live).sum(),
                movable: !holders.is_empty() && !holders.iter().any(|holder| holder.quarantined),
            }
        };
        self.segments.iter().map(describe).collect()
    }

    /// The groups with live entries in `file`.
    pub fn holders_of(&self, file: u64) -> &[Holder] {
        self.holders.get(&file).map(Vec::as_slice).unwrap_or_default()
    }
}
