//! The schedule by which a leader computes the ISRs of its groups that are awake: all of them at every heartbeat while peers come and
//! go, and otherwise one part of them at each heartbeat.
//!
//! Computing an ISR takes microseconds, and nearly always gives the same result as before. With thousands of groups
//! this is most of an idle node's work. Three events change an ISR. A peer that comes or goes is noticed by this
//! schedule. A change of the voters is reported by the code that makes it ([`Liveness::voters_changed`]). A follower
//! that falls behind or catches up may be noticed [`PARTS`] heartbeats late.
//!
//! Must never: let a peer's coming or going wait.
//!
//! [`Liveness::voters_changed`]: crate::groups::liveness::Liveness::voters_changed

use std::time::Duration;

use crate::types::GroupId;

/// The number of parts that the groups are divided into. Each heartbeat computes the ISRs of one part.
const PARTS: u64 = 8;

/// Says which groups are due, as heartbeats pass.
pub(crate) struct IsrSchedule {
    /// The time that a returned peer needs to answer in all groups.
    settled_after: Duration,
    heartbeats: u64,
    /// Which peers were reachable at the last heartbeat.
    reachable: Vec<bool>,
}

/// The groups that are due at one heartbeat.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Due {
    /// Every group.
    All,
    /// The groups of this part.
    Part(u64),
}

impl Due {
    /// Whether the group is due.
    pub(crate) fn includes(self, group: GroupId) -> bool {
        match self {
            Self::All => true,
            Self::Part(part) => group % PARTS == part,
        }
    }
}

impl IsrSchedule {
    /// Creates a schedule for which no peer was reachable before. All groups are due until every reachable peer has
    /// been so for `settled_after`.
    pub(crate) fn new(settled_after: Duration) -> Self {
        Self { settled_after, heartbeats: 0, reachable: Vec::new() }
    }

    /// Returns the groups that are due at the next heartbeat. `reachable_for` says how long each peer has been
    /// reachable without a break, with `None` for a peer that is not reachable.
    pub(crate) fn next(&mut self, reachable_for: Vec<Option<Duration>>) -> Due {
        self.heartbeats += 1;
        let reachable: Vec<bool> = reachable_for.iter().map(Option::is_some).collect();
        let changed = std::mem::replace(&mut self.reachable, reachable) != self.reachable;
        let newcomer = reachable_for.into_iter().flatten().any(|since| since < self.settled_after);
        if changed || newcomer { Due::All } else { Due::Part(self.heartbeats % PARTS) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SETTLED: Duration = Duration::from_secs(2);
    const LONG: Option<Duration> = Some(Duration::from_hours(1));

    /// The schedule in a cluster in which no peer has come or gone for a long time.
    fn schedule() -> IsrSchedule {
        let mut schedule = IsrSchedule::new(SETTLED);
        assert_eq!(schedule.next(vec![LONG, LONG]), Due::All);
        schedule
    }

    #[test]
    fn while_no_peer_comes_or_goes_every_group_is_due_once_in_eight_heartbeats() {
        let mut schedule = schedule();
        let mut times_due = [0; 20];
        for _ in 0..PARTS {
            let due = schedule.next(vec![LONG, LONG]);
            (0..20).filter(|group| due.includes(*group)).for_each(|group| times_due[group as usize] += 1);
        }
        assert_eq!(times_due, [1; 20]);
    }

    #[test]
    fn when_a_peer_goes_all_groups_are_due_once() {
        let mut schedule = schedule();
        assert_eq!(schedule.next(vec![LONG, None]), Due::All);
        assert_ne!(schedule.next(vec![LONG, None]), Due::All);
    }

    #[test]
    fn when_a_peer_comes_all_groups_are_due_until_it_had_time_to_respond() {
        let mut schedule = schedule();
        assert_eq!(schedule.next(vec![LONG, Some(Duration::ZERO)]), Due::All);
        assert_eq!(schedule.next(vec![LONG, Some(SETTLED / 2)]), Due::All);
        assert_ne!(schedule.next(vec![LONG, Some(SETTLED)]), Due::All);
    }

    #[test]
    fn a_peer_that_was_away_between_two_heartbeats_is_noticed() {
        let mut schedule = schedule();
        assert_eq!(schedule.next(vec![Some(Duration::from_millis(30)), LONG]), Due::All);
    }

    #[test]
    fn a_peer_that_is_new_in_the_cluster_is_noticed() {
        let mut schedule = schedule();
        assert_eq!(schedule.next(vec![LONG, LONG, None]), Due::All);
    }
}
