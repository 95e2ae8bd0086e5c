//! Schedules the moves that a leader works on when there are more than it can handle at a time.
//!
//! Moves that writes wait for come first, then those that replace lost replicas.
//! A move that waits for a replica without progress yields its
//! slot and is rechecked periodically, in case the replica has returned.
//!
//! Must never: read a clock. The caller passes in the time.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use chronik_raft::GroupId;
use tokio::time::Instant;

/// How many moves a leader works on at a time.
const MAX_ACTIVE_MOVES: usize = 32;
/// How many stalled moves are also rechecked, in round-robin order.
const MAX_STALLED_CHECKS: usize = 8;
/// How long a move may wait for a replica that is alive and receives nothing more.
const STALL_TIMEOUT: Duration = Duration::from_secs(30);

/// A move of a partition that this node leads.
#[derive(Debug, Clone, Copy)]
pub(super) struct Candidate {
    pub(super) group: GroupId,
    /// Whether it replaces a lost replica.
    pub(super) repairs: bool,
    /// Whether the partition rejects writes until it is done.
    pub(super) is_urgent: bool,
}

/// The state of the replicas that a move waits for.
#[derive(Debug, Clone, Copy)]
pub(super) struct Awaited {
    /// How much of the log these replicas have: the sum of their matched indexes.
    pub(super) matched: u64,
    /// Whether all of these replicas are alive.
    pub(super) alive: bool,
}

/// The moves that wait for a replica.
#[derive(Debug, Default)]
pub(super) struct MoveScheduler {
    waiting: HashMap<GroupId, Waiting>,
}

#[derive(Debug)]
struct Waiting {
    matched: u64,
    since: Instant,
    /// When the move was last checked, if it has yielded its slot.
    rests: Option<Instant>,
}

impl MoveScheduler {
    /// Returns the moves to work on now. Moves that are not among the candidates are forgotten.
    pub(super) fn choose(&mut self, candidates: impl IntoIterator<Item = Candidate>) -> Vec<GroupId> {
        let mut candidates: Vec<Candidate> = candidates.into_iter().collect();
        let groups: HashSet<GroupId> = candidates.iter().map(|c| c.group).collect();
        self.waiting.retain(|group, _| groups.contains(group));
        let rests = |c: &Candidate| self.waiting.get(&c.group).and_then(|w| w.rests);
        candidates.sort_by_key(|c| (rests(c), !c.is_urgent, !c.repairs, c.group));
        let at_work = candidates.iter().filter(|c| rests(c).is_none()).count();
        let chosen = at_work.min(MAX_ACTIVE_MOVES);
        let resting = (MAX_ACTIVE_MOVES - chosen).max(MAX_STALLED_CHECKS);
        let (working, others) = candidates.split_at(at_work);
        working.iter().take(chosen).chain(others.iter().take(resting)).map(|c| c.group).collect()
    }

    /// Notes that a move can only wait for replicas now.
    pub(super) fn waits(&mut self, group: GroupId, awaited: Awaited, now: Instant) {
        let Awaited { matched, alive } = awaited;
        let waiting = self.waiting.entry(group).or_insert(Waiting { matched, since: now, rests: None });
        if matched > waiting.matched {
            *waiting = Waiting { matched, since: now, rests: None };
        }
        let is_stuck = !alive || waiting.rests.is_some() || now - waiting.since >= STALL_TIMEOUT;
        waiting.rests = is_stuck.then_some(now);
    }

    /// Notes that a move no longer waits.
    pub(super) fn resume(&mut self, group: GroupId) {
        self.waiting.remove(&group);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DEAD: Awaited = Awaited { matched: 0, alive: false };

    fn moves(groups: std::ops::Range<u64>) -> impl Iterator<Item = Candidate> {
        groups.map(|group| Candidate { group, repairs: false, is_urgent: false })
    }

    fn having(matched: u64) -> Awaited {
        Awaited { matched, alive: true }
    }

    #[test]
    fn a_move_that_writes_wait_for_precedes_all_repairs() {
        let candidates =
            (0..100).map(|group| Candidate { group, repairs: group < 99, is_urgent: group == 99 });
        assert_eq!(MoveScheduler::default().choose(candidates)[0], 99);
    }

    #[test]
    fn moves_towards_a_dead_node_give_their_slots_to_others() {
        let (mut scheduler, now) = (MoveScheduler::default(), Instant::now());
        assert_eq!(scheduler.choose(moves(0..100)), (0..32).collect::<Vec<_>>());
        (0..32).for_each(|group| scheduler.waits(group, DEAD, now));
        let next = scheduler.choose(moves(0..100));
        assert_eq!(next[..32], (32..64).collect::<Vec<_>>());
        assert_eq!(next[32..], (0..8).collect::<Vec<_>>(), "some are looked at all the same");
    }

    #[test]
    fn those_that_rest_are_looked_at_in_turn_until_they_go_on() {
        let (mut scheduler, mut now) = (MoveScheduler::default(), Instant::now());
        (0..40).for_each(|group| scheduler.waits(group, DEAD, now));
        let mut seen = HashSet::new();
        for _ in 0..5 {
            now += Duration::from_millis(100);
            let chosen = scheduler.choose(moves(0..100));
            assert_eq!(chosen.len(), 40);
            for group in &chosen[32..] {
                seen.insert(*group);
                scheduler.waits(*group, DEAD, now);
            }
        }
        assert_eq!(seen, (0..40).collect());
        scheduler.resume(39);
        assert_eq!(scheduler.choose(moves(0..100))[0], 39);
    }

    #[test]
    fn one_that_gets_nearer_keeps_its_slot_and_one_that_does_not_loses_it() {
        let (mut scheduler, start) = (MoveScheduler::default(), Instant::now());
        for (n, matched) in (0..4).zip([10, 20, 30, 40]) {
            let now = start + STALL_TIMEOUT / 2 * n;
            scheduler.waits(1, having(matched), now);
            scheduler.waits(2, having(10), now);
        }
        assert_eq!(
            scheduler.choose(moves(1..4)),
            [1, 3, 2],
            "while there is room for all, all are looked at"
        );
        scheduler.waits(2, having(11), start + 2 * STALL_TIMEOUT);
        assert_eq!(scheduler.choose(moves(1..4)), [1, 2, 3]);
    }

    #[test]
    fn what_replaces_lost_replicas_comes_first() {
        let repair = Candidate { group: 1_000, repairs: true, is_urgent: false };
        let chosen = MoveScheduler::default().choose(moves(0..100).chain([repair]));
        assert_eq!((chosen[0], chosen.len()), (1_000, 32));
    }

    #[test]
    fn moves_that_are_over_are_forgotten() {
        let mut scheduler = MoveScheduler::default();
        scheduler.waits(7, DEAD, Instant::now());
        scheduler.choose(moves(0..3));
        assert!(scheduler.waiting.is_empty());
    }
}
