//! Replicas on this node that have failed, and when they are started again.
//!
//! A replica fails when it cannot start, or when its Raft core stops at a storage error. The cause may pass (a slow disk, too
//! many open files), so the replica is started again: soon at first, then after pauses that double. A replica that has run for
//! longer than the longest pause has recovered.
//!
//! Must never: read a clock, or take a replica for another one on the same node.

use std::collections::HashMap;
use std::time::Duration;

use chronik_raft::{GroupId, RaftNodeId};
use tokio::time::Instant;

const FIRST_PAUSE: Duration = Duration::from_millis(250);
const LONGEST_PAUSE: Duration = Duration::from_mins(1);

/// The failures of a node's replicas. A replica that runs again stays here until it has recovered.
#[derive(Debug, Default)]
pub(super) struct Failures {
    of: HashMap<GroupId, Failure>,
}

#[derive(Debug)]
struct Failure {
    replica: RaftNodeId,
    at: Instant,
    pause: Duration,
    is_down: bool,
}

impl Failures {
    /// Notes that the replica has failed.
    pub(super) fn note(&mut self, group: GroupId, replica: RaftNodeId, now: Instant) {
        let lately = |f: &&Failure| f.replica == replica && now < f.at + f.pause + LONGEST_PAUSE;
        let before = self.of.get(&group).filter(lately);
        let pause = before.map_or(FIRST_PAUSE, |f| (f.pause * 2).min(LONGEST_PAUSE));
        self.of.insert(group, Failure { replica, at: now, pause, is_down: true });
    }

    /// Notes that the group's replica runs.
    pub(super) fn runs(&mut self, group: GroupId) {
        if let Some(failure) = self.of.get_mut(&group) {
            failure.is_down = false;
        }
    }

    /// Forgets the failures of the group, whose replica is being stopped.
    pub(super) fn forget(&mut self, group: GroupId) {
        self.of.remove(&group);
    }

    /// Forgets the groups that this node is not to run any more.
    pub(super) fn retain(&mut self, shall_run: impl Fn(GroupId) -> bool) {
        self.of.retain(|group, _| shall_run(*group));
    }

    /// Returns the group's replica if it is down.
    pub(super) fn replica(&self, group: GroupId) -> Option<RaftNodeId> {
        self.of.get(&group).filter(|f| f.is_down).map(|f| f.replica)
    }

    /// Whether the group's replica may be started now.
    pub(super) fn may_start(&self, group: GroupId, now: Instant) -> bool {
        self.of.get(&group).is_none_or(|f| now >= f.at + f.pause)
    }

    /// The groups whose replicas are down.
    pub(super) fn down(&self) -> impl Iterator<Item = GroupId> {
        self.of.iter().filter(|(_, f)| f.is_down).map(|(group, _)| *group)
    }

    /// When the next replica may be started.
    pub(super) fn next_start(&self) -> Option<Instant> {
        self.of.values().filter(|f| f.is_down).map(|f| f.at + f.pause).min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GROUP: GroupId = 7;

    fn replica(incarnation: u32) -> RaftNodeId {
        RaftNodeId::new(1, incarnation)
    }

    /// Lets a replica fail `times` times, each time as soon as it is started. Returns the pauses before the restarts.
    fn pauses(failures: &mut Failures, mut now: Instant, times: usize) -> Vec<Duration> {
        let mut pauses = Vec::new();
        for _ in 0..times {
            failures.note(GROUP, replica(1), now);
            let next = failures.next_start().unwrap();
            assert!(
                !failures.may_start(GROUP, next.checked_sub(Duration::from_millis(1)).unwrap())
                    && failures.may_start(GROUP, next)
            );
            pauses.push(next - now);
            failures.runs(GROUP);
            now = next;
        }
        pauses
    }

    #[test]
    fn the_pauses_double_up_to_a_minute() {
        let pauses = pauses(&mut Failures::default(), Instant::now(), 12);
        assert_eq!(pauses[..3], [1, 2, 4].map(|times| FIRST_PAUSE * times));
        assert_eq!(pauses[10..], [LONGEST_PAUSE; 2]);
    }

    #[test]
    fn one_that_has_run_for_long_is_started_again_soon() {
        let (mut failures, start) = (Failures::default(), Instant::now());
        pauses(&mut failures, start, 3);
        let later = start + LONGEST_PAUSE * 3;
        assert_eq!(pauses(&mut failures, later, 1), [FIRST_PAUSE]);
    }

    #[test]
    fn what_runs_is_not_down_and_what_has_left_is_forgotten() {
        let (mut failures, now) = (Failures::default(), Instant::now());
        failures.note(GROUP, replica(1), now);
        assert_eq!((failures.down().count(), failures.replica(GROUP)), (1, Some(replica(1))));
        failures.runs(GROUP);
        assert_eq!(
            (failures.down().count(), failures.replica(GROUP), failures.next_start()),
            (0, None, None)
        );
        failures.forget(GROUP);
        assert!(failures.may_start(GROUP, now));
    }

    #[test]
    fn another_replica_on_the_node_does_not_pay_for_the_one_before_it() {
        let (mut failures, now) = (Failures::default(), Instant::now());
        pauses(&mut failures, now, 5);
        failures.note(GROUP, replica(2), now);
        assert_eq!(failures.next_start(), Some(now + FIRST_PAUSE));
    }
}
