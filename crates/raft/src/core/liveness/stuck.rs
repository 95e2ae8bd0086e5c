//! Finds groups that stop committing although the disks, threads and streams of their nodes work.
//!
//! Must never: do I/O or read a clock, or count time in which load may explain the wait.

use std::collections::HashMap;
use std::time::Duration;

use tokio::time::Instant;

use crate::types::GroupId;

/// For how many progress timeouts a group counts as stuck, unless it advances.
const HOLD_OFF: u32 = 5;

/// A leader's progress: its term, its last applied index, and the sum of its voters' matched indexes.
pub(crate) type Position = (u64, Option<u64>, u64);

struct Wait {
    position: Position,
    since: Instant,
    checked: Instant,
    is_stuck: bool,
}

/// The groups in which this node waits for a commit.
pub(crate) struct StuckGroups {
    timeout: Duration,
    waits: HashMap<GroupId, Wait>,
}

impl StuckGroups {
    /// `timeout` is the progress timeout.
    pub(crate) fn new(timeout: Duration) -> Self {
        Self { timeout, waits: HashMap::new() }
    }

    /// Returns whether the group is stuck. `should_advance` says that a proposal waits and that no voter is busy.
    pub(crate) fn check(
        &mut self,
        group: GroupId,
        position: Position,
        should_advance: bool,
        now: Instant,
    ) -> bool {
        match self.waits.get_mut(&group).filter(|wait| wait.position == position) {
            Some(wait) if wait.is_stuck => {}
            // A longer time between two checks is a pause of this machine.
            Some(wait) if should_advance && now < wait.checked + self.timeout => {
                (wait.checked, wait.is_stuck) = (now, now >= wait.since + self.timeout);
            }
            _ if should_advance => {
                self.waits.insert(group, Wait { position, since: now, checked: now, is_stuck: false });
            }
            _ => drop(self.waits.remove(&group)),
        }
        self.contains(group)
    }

    pub(crate) fn contains(&self, group: GroupId) -> bool {
        self.waits.get(&group).is_some_and(|wait| wait.is_stuck)
    }

    /// Forgets the groups whose hold-off has ended, and returns whether any is still stuck.
    pub(crate) fn expire(&mut self, now: Instant) -> bool {
        self.waits.retain(|_, wait| now < wait.checked + self.timeout * HOLD_OFF);
        self.waits.values().any(|wait| wait.is_stuck)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks a group at these seconds, with its matched index and whether it should advance.
    fn is_stuck_after(checks: &[(u64, u64, bool)]) -> bool {
        let (mut stuck, began) = (StuckGroups::new(Duration::from_secs(2)), Instant::now());
        for (second, matched, should_advance) in checks {
            let now = began + Duration::from_secs(*second);
            stuck.expire(now);
            stuck.check(7, (1, Some(1), *matched), *should_advance, now);
        }
        stuck.contains(7)
    }

    #[test]
    fn a_group_is_stuck_only_if_nothing_explains_its_wait() {
        assert!(is_stuck_after(&[(0, 1, true), (1, 1, true), (2, 1, true)]));
        assert!(!is_stuck_after(&[(0, 1, true), (1, 2, true), (2, 3, true)]), "a follower catches up");
        assert!(!is_stuck_after(&[(0, 1, true), (1, 1, false), (2, 1, true)]), "a node was busy");
        assert!(!is_stuck_after(&[(0, 1, true), (5, 1, true)]), "this node was paused");
    }

    #[test]
    fn a_group_stays_stuck_until_it_advances_or_the_hold_off_ends() {
        let then = |check| is_stuck_after(&[(0, 1, true), (1, 1, true), (2, 1, true), check]);
        assert!(then((11, 1, false)));
        assert!(!then((3, 2, true)) && !then((12, 1, true)));
    }
}
