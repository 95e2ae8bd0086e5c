//! What scrubbing has shown of each group on this node, and which group is next.
//!
//! All nodes of a group share its state, so a new leader can resume from there. A file in the data directory
//! keeps it over a restart. Nothing depends on it: what is not known is found out again.
//!
//! Must never: read a clock.

use std::collections::HashSet;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::state_file::StateFile;
use chronik_admin_types::v1::Difference;
use chronik_metadata::BrokerId;
use chronik_raft::GroupId;
use chronik_status::{CopyReport, DifferenceReport};
use chronik_wal::disk::Disk;

/// The name of the file.
const FILE: &str = "scrub.json";
/// A group of which not all replicas could be read is scrubbed again after this time, unless the interval is shorter.
const SOON: Duration = Duration::from_hours(1);

/// What scrubbing has shown of a group.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScrubState {
    /// When the group was last scrubbed, in milliseconds since 1970, even if some replicas could not be read; 0 if it never was,
    /// or if it is to be scrubbed at once.
    pub(super) tried_at_ms: i64,
    /// When all replicas were last read through and were the same.
    pub(super) scrubbed_at_ms: Option<i64>,
    pub(super) found: Option<Divergence>,
}

/// A difference between the replicas of a group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Divergence {
    /// The index of the first entry that differs.
    pub(super) entry: u64,
    pub(super) difference: Difference,
}

impl Divergence {
    /// Whether a majority disagrees with this node's copy.
    pub(super) fn outvotes(&self, node: BrokerId) -> bool {
        let Difference { copies, is_decided, .. } = &self.difference;
        *is_decided && copies.iter().skip(1).any(|nodes| nodes.contains(&node))
    }
}

impl ScrubState {
    /// When the group is to be scrubbed next, in milliseconds since 1970.
    fn due_ms(&self, interval: Duration) -> i64 {
        let is_complete = self.scrubbed_at_ms >= Some(self.tried_at_ms);
        let pause = if is_complete { interval } else { interval.min(SOON) };
        if self.tried_at_ms == 0 { 0 } else { self.tried_at_ms.saturating_add(pause.as_millis() as i64) }
    }

    /// The difference, as it is reported to other nodes.
    pub fn difference(&self) -> Option<DifferenceReport> {
        let Difference { from_offset, end_offset, ref copies, is_decided } = self.found.as_ref()?.difference;
        let copies = copies.iter().map(|nodes| CopyReport { nodes: nodes.clone() }).collect();
        Some(DifferenceReport { from_offset, end_offset, copies, is_decided })
    }

    /// When all replicas were last read through and were the same, in milliseconds since 1970.
    pub fn scrubbed_at_ms(&self) -> Option<i64> {
        self.scrubbed_at_ms
    }
}

/// What scrubbing has shown of the groups on this node. Cheap to clone.
#[derive(Clone)]
pub struct ScrubStates {
    kept: Arc<StateFile<ScrubState>>,
    read_bytes: Arc<AtomicU64>,
}

impl ScrubStates {
    /// Reads the file in the data directory, if there is one.
    pub fn open(disk: &Arc<dyn Disk>, data_dir: &Path) -> Self {
        Self { kept: Arc::new(StateFile::open(disk, data_dir, FILE)), read_bytes: Arc::default() }
    }

    /// What is known of the group.
    pub fn of(&self, group: GroupId) -> ScrubState {
        self.kept.of(group).unwrap_or_default()
    }

    pub(super) fn note(&self, group: GroupId, state: ScrubState) {
        self.kept.note(group, state);
    }

    /// Forgets the groups that are not on this node any more.
    pub(super) fn retain(&self, is_here: impl Fn(GroupId) -> bool) {
        self.kept.retain(is_here);
    }

    /// Forgets the scrubs that precede a recovery, which may have combined logs of different times.
    pub(super) fn forget_recovered(&self, recovered_at_ms: impl Fn(GroupId) -> Option<i64>, now_ms: i64) {
        let is_outdated = |(group, state): (&GroupId, &ScrubState)| {
            recovered_at_ms(*group)
                .filter(|at_ms| state.tried_at_ms < *at_ms && *at_ms <= now_ms)
                .map(|_| *group)
        };
        let outdated: HashSet<GroupId> = self.kept.all().iter().filter_map(is_outdated).collect();
        self.retain(|group| !outdated.contains(&group));
    }

    /// Returns those of `groups` that are due and whose replicas are not known to differ, the one that has waited longest first.
    pub(super) fn due(&self, groups: Vec<GroupId>, now_ms: i64, interval: Duration) -> Vec<GroupId> {
        let by_group = self.kept.all();
        let due = |group| match by_group.get(&group) {
            Some(ScrubState { found: Some(_), .. }) => None,
            known => Some((known.map_or(0, |state| state.due_ms(interval)), group)),
        };
        let mut due: Vec<(i64, GroupId)> = groups.into_iter().filter_map(due).collect();
        due.retain(|(at_ms, _)| *at_ms <= now_ms);
        due.sort_unstable();
        due.into_iter().map(|(_, group)| group).collect()
    }

    /// Returns those of `groups` whose replicas are known to differ.
    pub fn differing(&self, groups: Vec<GroupId>) -> Vec<(GroupId, Divergence)> {
        let by_group = self.kept.all();
        groups.into_iter().filter_map(|group| Some((group, by_group.get(&group)?.found.clone()?))).collect()
    }

    /// Counts bytes that were read to compare replicas.
    pub(super) fn count_read(&self, bytes: u64) {
        self.read_bytes.fetch_add(bytes, Ordering::Relaxed);
    }

    /// How many bytes this node has read to compare replicas, since it started.
    pub fn read_bytes(&self) -> u64 {
        self.read_bytes.load(Ordering::Relaxed)
    }

    /// Writes the file if it lacks something. Blocks.
    pub(super) fn save(&self) {
        self.kept.save();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR_MS: i64 = 3_600_000;
    const DAY: Duration = Duration::from_hours(24);

    fn open(data_dir: &Path) -> ScrubStates {
        ScrubStates::open(&(Arc::new(chronik_wal::disk::LocalDisk) as Arc<dyn Disk>), data_dir)
    }

    fn scrubbed(tried_at_ms: i64, scrubbed_at_ms: i64) -> ScrubState {
        ScrubState { tried_at_ms, scrubbed_at_ms: Some(scrubbed_at_ms), found: None }
    }

    fn differing(tried_at_ms: i64) -> ScrubState {
        let difference =
            Difference { from_offset: 5, end_offset: 6, copies: vec![vec![1], vec![2]], is_decided: false };
        ScrubState { found: Some(Divergence { entry: 3, difference }), ..scrubbed(tried_at_ms, 1) }
    }

    #[test]
    fn the_group_that_has_waited_longest_is_next_and_none_before_the_interval() {
        let dir = tempfile::tempdir().unwrap();
        let scrub_states = open(dir.path());
        scrub_states.note(1, scrubbed(3 * HOUR_MS, 3 * HOUR_MS));
        scrub_states.note(2, scrubbed(2 * HOUR_MS, 2 * HOUR_MS));
        scrub_states.note(3, scrubbed(4 * HOUR_MS, 1));
        scrub_states.note(4, differing(1));
        let due = |now_ms| scrub_states.due(vec![1, 2, 3, 4, 5], now_ms, DAY);
        assert_eq!(due(4 * HOUR_MS), [5], "it was never scrubbed");
        assert_eq!(due(5 * HOUR_MS), [5, 3], "a replica could not be read");
        assert_eq!(due(30 * HOUR_MS), [5, 3, 2, 1]);
        assert_eq!(scrub_states.differing(vec![1, 4]), [(4, differing(1).found.unwrap())]);
    }

    #[test]
    fn a_group_is_due_at_once_after_a_recovery() {
        let dir = tempfile::tempdir().unwrap();
        let scrub_states = open(dir.path());
        for (group, state) in (1..).zip([scrubbed(5, 5), differing(5), scrubbed(6, 6), scrubbed(5, 5)]) {
            scrub_states.note(group, state);
        }
        scrub_states.forget_recovered(|group| (group < 4).then_some(6), 7);
        assert_eq!(scrub_states.due(vec![1, 2, 3, 4], 7, DAY), [1, 2]);
    }

    #[test]
    fn what_is_known_outlives_a_restart() {
        let dir = tempfile::tempdir().unwrap();
        let scrub_states = open(dir.path());
        scrub_states.note(7, differing(9));
        scrub_states.note(8, ScrubState::default());
        scrub_states.retain(|group| group == 7);
        scrub_states.save();
        let again = open(dir.path());
        assert_eq!((again.of(7), again.of(8)), (differing(9), ScrubState::default()));
        std::fs::write(dir.path().join(FILE), "{").unwrap();
        assert_eq!(open(dir.path()).of(7), ScrubState::default());
    }
}
