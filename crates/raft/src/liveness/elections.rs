//! Decides when this node becomes a candidate in its groups without a live leader.
//!
//! The live voters become candidates half an election timeout apart, in the order of the group's voters, so that only one of them
//! runs at a time. A voter that has just voted for another candidate first waits an election timeout for the news that this
//! candidate leads. On a busy machine the news comes late, and a voter that ran in the meantime would depose the new leader.
//!
//! Candidates do not wait for the lease of a lost leader. The first one takes over when a majority of the voters does not hear
//! the leader, or when the leader is alive but has not claimed the group for half an election timeout. If the take-over fails,
//! because this replica's log lacks entries that another one has, ordinary elections follow, with growing pauses.
//!
//! When a node that led thousands of groups dies, all of them are without a leader. This node is a candidate in a
//! limited number of them at a time, first in those that have waited longest. If all elections ran at once, they would
//! delay each other and the gossip, until the next node would be taken for dead. Groups that are awake come first, because somebody uses
//! them. Sleepers have a smaller number of their own, so that neither kind can keep the other waiting.
//!
//! Must never: do I/O, read a clock, or decide who leads. It proposes candidates, and Raft's votes decide.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use tokio::time::Instant;

use crate::timing::Timing;
use crate::types::{GroupId, RaftNodeId};

/// The most elections of this node that may be under way at a time in groups that were awake.
const AT_A_TIME: usize = 256;
/// The same for groups that were woken for the election.
const SLEEPERS_AT_A_TIME: usize = 128;

/// How many more elections this node may begin.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Free {
    awake: usize,
    asleep: usize,
}

impl Free {
    /// Whether one more may begin in a group of that kind.
    pub(super) fn allows(self, is_asleep: bool) -> bool {
        0 < if is_asleep { self.asleep } else { self.awake }
    }

    fn take(&mut self, is_asleep: bool) {
        let left = if is_asleep { &mut self.asleep } else { &mut self.awake };
        *left = left.saturating_sub(1);
    }
}

/// How this node becomes a candidate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Candidacy {
    /// It takes over from the old leader, whose lease may not have run out yet.
    TakeOver,
    /// It holds an ordinary election, which does not begin while a quorum still hears a leader (pre-vote).
    Elect,
}

/// The groups of this node without a live leader, and the elections in them.
pub(super) struct Elections {
    timing: Timing,
    leaderless: HashMap<GroupId, Leaderless>,
}

/// A group without a live leader.
struct Leaderless {
    since: Instant,
    last_try: Option<Instant>,
    next_try: Instant,
    /// The pause before the next election, without its random part.
    pause: Duration,
    took_over: bool,
    /// Whether the group was woken for its last election.
    was_asleep: bool,
}

impl Leaderless {
    fn new(now: Instant, timing: &Timing) -> Self {
        Self {
            since: now,
            last_try: None,
            next_try: now,
            pause: timing.heartbeat,
            took_over: false,
            was_asleep: false,
        }
    }

    /// Whether this node's last election in the group may still be won. After half an election timeout it no longer
    /// counts, so that a slow election does not keep other groups waiting.
    fn has_election(&self, now: Instant, timing: &Timing) -> bool {
        now < self.next_try && self.last_try.is_some_and(|begun| now < begun + timing.election / 2)
    }
}

impl Elections {
    /// Creates the record, with no group that lacks a leader.
    pub(super) fn new(timing: Timing) -> Self {
        Self { timing, leaderless: HashMap::new() }
    }

    /// Sets which groups lack a leader. All others are forgotten: they have a leader, or have left this node.
    pub(super) fn set_leaderless(&mut self, groups: &HashSet<GroupId>, now: Instant) {
        self.leaderless.retain(|group, _| groups.contains(group));
        for group in groups {
            self.leaderless.entry(*group).or_insert_with(|| Leaderless::new(now, &self.timing));
        }
    }

    /// How many more elections this node may begin now.
    pub(super) fn free(&self, now: Instant) -> Free {
        let mut free = Free { awake: AT_A_TIME, asleep: SLEEPERS_AT_A_TIME };
        for group in self.leaderless.values().filter(|group| group.has_election(now, &self.timing)) {
            free.take(group.was_asleep);
        }
        free
    }

    /// Counts an election that has begun in the group.
    pub(super) fn count(&mut self, group: GroupId, was_asleep: bool, free: &mut Free) {
        free.take(was_asleep);
        if let Some(group) = self.leaderless.get_mut(&group) {
            group.was_asleep = was_asleep;
        }
    }

    /// The group's place in the order of elections. Of the groups that are awake, those come first whose election is due first. Sleepers may
    /// wait for long, and each node begins with those in which it has the first [`rank`], so that two nodes do not run for the same ones.
    pub(super) fn place(&self, group: GroupId, is_asleep: bool, rank: Option<u32>) -> impl Ord + use<> {
        let due = self.leaderless.get(&group).map(|group| group.next_try);
        (is_asleep, rank.filter(|_| is_asleep), due, group)
    }

    /// Since when the group has lacked a leader, if it does.
    pub(super) fn leaderless_since(&self, group: GroupId) -> Option<Instant> {
        self.leaderless.get(&group).map(|group| group.since)
    }

    /// Whether the group has lacked a leader for half an election timeout.
    pub(super) fn is_overdue(&self, group: GroupId, now: Instant) -> bool {
        self.leaderless.get(&group).is_some_and(|group| now >= group.since + self.timing.election / 2)
    }

    /// Whether some group lacks a leader.
    pub(super) fn any_leaderless(&self) -> bool {
        !self.leaderless.is_empty()
    }

    /// Decides whether this node becomes a candidate now, in a group without a live leader. The node has the given
    /// [`rank`] in the group. `heir_since` is when this replica voted for another live replica, if it did. `jitter` (0
    /// to 1) varies the pause between ordinary elections, so that two candidates do not collide again and again.
    pub(super) fn candidacy(
        &mut self,
        group: GroupId,
        rank: Option<u32>,
        leader_is_lost: bool,
        heir_since: Option<Instant>,
        now: Instant,
        jitter: f64,
    ) -> Option<Candidacy> {
        let Timing { heartbeat, election, .. } = self.timing;
        let group = self.leaderless.entry(group).or_insert_with(|| Leaderless::new(now, &self.timing));
        let since = heir_since.map_or(group.since, |voted| group.since.max(voted + election));
        if now < since + election / 2 * rank? {
            return None;
        }
        let candidacy = if !group.took_over && leader_is_lost {
            group.took_over = true;
            group.next_try = now + heartbeat;
            Candidacy::TakeOver
        } else if now >= group.next_try {
            group.next_try = now + group.pause + group.pause.mul_f64(jitter);
            group.pause = (group.pause * 2).min(election);
            Candidacy::Elect
        } else {
            return None;
        };
        group.last_try = Some(now);
        Some(candidacy)
    }
}

/// The replica's place among the group's live voters, from 0; `None` if it is not one of them.
pub(super) fn rank(voters: &[RaftNodeId], me: RaftNodeId, is_alive: impl Fn(i32) -> bool) -> Option<u32> {
    let alive = voters.iter().filter(|v| is_alive(v.broker()));
    alive.enumerate().find(|(_, v)| **v == me).map(|(rank, _)| rank as u32)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    const GROUP: GroupId = 7;
    const HEARTBEAT: Duration = Duration::from_millis(100);
    const ELECTION: Duration = Duration::from_secs(1);
    const MOMENT: Duration = Duration::from_millis(1);
    const FIRST: Option<u32> = Some(0);
    const TAKE_OVER: Option<Candidacy> = Some(Candidacy::TakeOver);
    const ELECT: Option<Candidacy> = Some(Candidacy::Elect);

    fn elections() -> (Elections, Instant) {
        let timing = Timing {
            heartbeat: HEARTBEAT,
            election: ELECTION,
            sleep_after: ELECTION,
            replica_lag_max: ELECTION,
            catch_up_rate: 0,
        };
        (Elections::new(timing), Instant::now())
    }

    /// The decision of a node when the group's leader is silent but may be alive.
    fn leader_silent(elections: &mut Elections, rank: Option<u32>, now: Instant) -> Option<Candidacy> {
        elections.candidacy(GROUP, rank, false, None, now, 0.5)
    }

    fn leader_silent_of(group: GroupId, elections: &mut Elections, now: Instant) -> Option<Candidacy> {
        elections.candidacy(group, FIRST, false, None, now, 0.5)
    }

    /// The decision of a node when a majority does not hear the group's leader.
    fn leader_lost(elections: &mut Elections, rank: Option<u32>, now: Instant) -> Option<Candidacy> {
        elections.candidacy(GROUP, rank, true, None, now, 0.5)
    }

    fn voters() -> [RaftNodeId; 3] {
        [3, 1, 2].map(|broker| RaftNodeId::new(broker, 1))
    }

    #[test]
    fn the_first_voter_alive_runs_at_once() {
        let (mut elections, start) = elections();
        assert_eq!(leader_silent(&mut elections, FIRST, start), ELECT);
    }

    #[test]
    fn each_further_voter_waits_half_an_election_timeout_more() {
        for place in 1..4 {
            let (mut elections, start) = elections();
            let wait = ELECTION / 2 * place;
            assert_eq!(leader_silent(&mut elections, Some(place), start), None);
            assert_eq!(leader_silent(&mut elections, Some(place), start + wait.saturating_sub(MOMENT)), None);
            assert_eq!(leader_silent(&mut elections, Some(place), start + wait), ELECT);
        }
    }

    #[test]
    fn a_node_that_is_no_voter_never_runs_but_its_wait_counts_if_it_becomes_one() {
        let (mut elections, start) = elections();
        assert_eq!(leader_silent(&mut elections, None, start), None);
        assert_eq!(leader_silent(&mut elections, None, start + ELECTION * 10), None);
        assert_eq!(leader_silent(&mut elections, Some(2), start + ELECTION * 10), ELECT);
    }

    #[test]
    fn an_election_is_tried_again_after_a_heartbeat_and_a_random_part_of_one() {
        let (mut elections, start) = elections();
        assert_eq!(leader_silent(&mut elections, FIRST, start), ELECT);
        let pause = HEARTBEAT + HEARTBEAT / 2;
        assert_eq!(leader_silent(&mut elections, FIRST, start + pause.saturating_sub(MOMENT)), None);
        assert_eq!(leader_silent(&mut elections, FIRST, start + pause), ELECT);
    }

    #[test]
    fn the_pauses_between_elections_double_up_to_the_election_timeout() {
        let (mut elections, start) = elections();
        let mut now = start;
        for pause in [1, 2, 4, 8, 10, 10].map(|heartbeats| HEARTBEAT * heartbeats) {
            assert_eq!(leader_silent(&mut elections, FIRST, now), ELECT);
            now += pause + pause / 2;
            assert_eq!(leader_silent(&mut elections, FIRST, now.checked_sub(MOMENT).unwrap()), None);
        }
    }

    #[test]
    fn who_voted_for_another_waits_an_election_timeout_for_its_word_and_then_its_turn() {
        for leader_is_lost in [false, true] {
            for place in 0..2 {
                let (mut elections, start) = elections();
                let voted = Some(start + HEARTBEAT);
                let mut at = |now| elections.candidacy(GROUP, Some(place), leader_is_lost, voted, now, 0.5);
                let turn = start + HEARTBEAT + ELECTION + ELECTION / 2 * place;
                assert_eq!(at(start + HEARTBEAT), None);
                assert_eq!(at(turn.checked_sub(MOMENT).unwrap()), None);
                assert_eq!(at(turn), if leader_is_lost { TAKE_OVER } else { ELECT });
            }
        }
    }

    #[test]
    fn a_vote_of_long_ago_holds_nobody_up() {
        let (mut elections, start) = elections();
        let later = start + ELECTION;
        assert_eq!(elections.candidacy(GROUP, FIRST, true, Some(start), later, 0.5), TAKE_OVER);
    }

    #[test]
    fn a_leader_that_is_lost_is_taken_over_from_once_and_then_elections_follow() {
        let (mut elections, start) = elections();
        assert_eq!(leader_lost(&mut elections, FIRST, start), TAKE_OVER);
        assert_eq!(leader_lost(&mut elections, FIRST, start + HEARTBEAT.saturating_sub(MOMENT)), None);
        assert_eq!(leader_lost(&mut elections, FIRST, start + HEARTBEAT), ELECT);
        assert_eq!(leader_lost(&mut elections, FIRST, start + HEARTBEAT * 3), ELECT);
    }

    #[test]
    fn a_take_over_waits_for_its_turn_but_for_no_pause() {
        let (mut elections, start) = elections();
        assert_eq!(leader_lost(&mut elections, Some(1), start), None);
        assert_eq!(leader_silent(&mut elections, Some(1), start + ELECTION / 2), ELECT);
        assert_eq!(leader_lost(&mut elections, Some(1), start + ELECTION / 2), TAKE_OVER);
    }

    #[test]
    fn a_group_that_had_a_leader_meanwhile_is_run_for_anew() {
        let (mut elections, start) = elections();
        assert_eq!(leader_lost(&mut elections, FIRST, start), TAKE_OVER);
        elections.set_leaderless(&HashSet::from([GROUP]), start);
        assert_eq!(leader_lost(&mut elections, FIRST, start), None);
        elections.set_leaderless(&HashSet::new(), start);
        assert_eq!(leader_lost(&mut elections, FIRST, start), TAKE_OVER);
    }

    #[test]
    fn a_group_is_overdue_once_it_has_lacked_a_leader_for_half_an_election_timeout() {
        let (mut elections, start) = elections();
        assert!(!elections.is_overdue(GROUP, start + ELECTION), "nobody has looked yet");
        leader_silent(&mut elections, FIRST, start);
        assert_eq!(elections.leaderless_since(GROUP), Some(start));
        assert!(!elections.is_overdue(GROUP, start + (ELECTION / 2).saturating_sub(MOMENT)));
        assert!(elections.is_overdue(GROUP, start + ELECTION / 2));
    }

    #[test]
    fn some_are_run_for_at_a_time_and_who_has_waited_longest_comes_first() {
        let (mut elections, start) = elections();
        let many: HashSet<GroupId> = (0..1000).collect();
        let mut now = start;
        let mut elected = HashSet::new();
        for _ in 0..4 {
            elections.set_leaderless(&many, now);
            let mut waiting: Vec<GroupId> = many.iter().copied().collect();
            waiting.sort_unstable_by_key(|group| elections.place(*group, false, FIRST));
            let free = elections.free(now).awake;
            assert_eq!(free, AT_A_TIME);
            let turn = waiting[..free].iter().filter(|g| leader_silent_of(**g, &mut elections, now) == ELECT);
            elected.extend(turn.copied().collect::<Vec<_>>());
            assert_eq!(elections.free(now).awake, 0);
            // No election succeeds, so each of them counts until its next try.
            now += HEARTBEAT + HEARTBEAT / 2;
        }
        assert_eq!(elected, many);
    }

    #[test]
    fn groups_that_are_awake_come_first_and_then_the_sleepers_that_this_node_should_lead() {
        let (mut elections, start) = elections();
        elections.set_leaderless(&HashSet::from([1, 2, 3]), start);
        elections.set_leaderless(&HashSet::from([1, 2, 3, 4]), start + HEARTBEAT);
        let mut groups = [(1, true, Some(1)), (2, true, FIRST), (3, false, Some(1)), (4, false, FIRST)];
        groups.sort_by_key(|(group, is_asleep, rank)| elections.place(*group, *is_asleep, *rank));
        assert_eq!(groups.map(|(group, ..)| group), [3, 4, 2, 1]);
    }

    #[test]
    fn few_sleepers_are_woken_at_a_time_and_they_take_no_place_from_the_others() {
        let (mut elections, start) = elections();
        let mut free = elections.free(start);
        for group in 0..SLEEPERS_AT_A_TIME as GroupId {
            assert!(free.allows(true));
            assert_eq!(leader_silent_of(group, &mut elections, start), ELECT);
            elections.count(group, true, &mut free);
        }
        assert_eq!([free, elections.free(start)], [Free { awake: AT_A_TIME, asleep: 0 }; 2]);
        assert!(free.allows(false) && !free.allows(true));
    }

    #[test]
    fn a_group_that_is_led_again_makes_room_at_once() {
        let (mut elections, start) = elections();
        elections.set_leaderless(&HashSet::from([1, 2]), start);
        for group in [1, 2] {
            assert_eq!(leader_silent_of(group, &mut elections, start), ELECT);
        }
        assert_eq!(elections.free(start).awake, AT_A_TIME - 2);
        elections.set_leaderless(&HashSet::from([2]), start);
        assert_eq!(elections.free(start).awake, AT_A_TIME - 1);
    }

    #[test]
    fn an_election_that_takes_long_keeps_its_place_for_half_an_election_timeout() {
        let (mut elections, start) = elections();
        while elections.leaderless.get(&GROUP).is_none_or(|group| group.pause < ELECTION) {
            let now = elections.leaderless.get(&GROUP).map_or(start, |group| group.next_try);
            assert_eq!(leader_silent(&mut elections, FIRST, now), ELECT);
        }
        let now = elections.leaderless[&GROUP].next_try;
        assert_eq!(leader_silent(&mut elections, FIRST, now), ELECT);
        assert_eq!(elections.free(now + (ELECTION / 2).saturating_sub(MOMENT)).awake, AT_A_TIME - 1);
        assert_eq!(elections.free(now + ELECTION / 2).awake, AT_A_TIME);
        assert!(elections.leaderless[&GROUP].next_try > now + ELECTION / 2);
    }

    #[test]
    fn groups_are_planned_each_for_itself() {
        let (mut elections, start) = elections();
        for group in 0..3 {
            assert_eq!(elections.candidacy(group, FIRST, true, None, start, 0.0), TAKE_OVER);
        }
    }

    #[test]
    fn the_rank_counts_the_voters_alive_in_the_order_of_the_group() {
        let [a, b, c] = voters();
        assert_eq!([a, b, c].map(|v| rank(&voters(), v, |_| true)), [Some(0), Some(1), Some(2)]);
        let without_a = |broker| broker != a.broker();
        assert_eq!([b, c].map(|v| rank(&voters(), v, without_a)), [Some(0), Some(1)]);
    }

    #[test]
    fn who_is_no_voter_or_one_of_an_earlier_incarnation_has_no_rank() {
        assert_eq!(rank(&voters(), RaftNodeId::new(4, 1), |_| true), None);
        assert_eq!(rank(&voters(), RaftNodeId::new(3, 2), |_| true), None);
    }
}
