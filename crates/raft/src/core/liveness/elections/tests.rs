//! When a node runs for election, at moments that the tests choose.

use std::collections::HashSet;

use super::queue::{FIRST_WINDOW, WINDOW};
use super::*;

const GROUP: GroupId = 7;
const HEARTBEAT: Duration = Duration::from_millis(100);
const ELECTION: Duration = Duration::from_secs(1);
const MOMENT: Duration = Duration::from_millis(1);
const FIRST: Option<u32> = Some(0);
const TAKE_OVER: Option<Candidacy> = Some(Candidacy::TakeOver);
const ELECT: Option<Candidacy> = Some(Candidacy::Elect);

/// Elections in which the busy [`GROUP`] has just lost its leader, and that moment.
fn elections() -> (Elections, Instant) {
    of([GROUP], Kind::Busy)
}

fn of(groups: impl IntoIterator<Item = GroupId>, kind: Kind) -> (Elections, Instant) {
    let timing = Timing {
        heartbeat: HEARTBEAT,
        election: ELECTION,
        sleep_after: ELECTION,
        replica_lag_max: ELECTION,
        catch_up_rate: 0,
    };
    let (mut elections, now) = (Elections::new(timing), Instant::now());
    groups.into_iter().for_each(|group| elections.note_leaderless(group, kind, now));
    (elections, now)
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
fn a_vote_of_long_ago_delays_no_candidate() {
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
fn a_group_that_had_a_leader_meanwhile_is_run_for_again() {
    let (mut elections, start) = elections();
    assert_eq!(leader_lost(&mut elections, FIRST, start), TAKE_OVER);
    elections.note_leaderless(GROUP, Kind::Busy, start);
    assert_eq!(leader_lost(&mut elections, FIRST, start), None);
    elections.forget(GROUP);
    elections.note_leaderless(GROUP, Kind::Busy, start);
    assert_eq!(leader_lost(&mut elections, FIRST, start), TAKE_OVER);
}

#[test]
fn a_group_is_overdue_once_it_has_lacked_a_leader_for_half_an_election_timeout() {
    let (elections, start) = elections();
    assert!(!elections.is_overdue(GROUP + 1, start + ELECTION), "it has a leader");
    assert_eq!(elections.leaderless_since(GROUP), Some(start));
    assert!(!elections.is_overdue(GROUP, start + (ELECTION / 2).saturating_sub(MOMENT)));
    assert!(elections.is_overdue(GROUP, start + ELECTION / 2));
}

#[test]
fn some_are_run_for_at_a_time_and_who_has_waited_longest_comes_first() {
    let (mut elections, mut now) = of(0..1000, Kind::Busy);
    let mut elected = HashSet::new();
    for _ in 0..4 {
        assert_eq!(elections.free(Kind::Busy, now), BATCH_LIMIT);
        let waiting = elections.busy().into_iter().take(BATCH_LIMIT);
        elected.extend(waiting.filter(|group| leader_silent_of(*group, &mut elections, now) == ELECT));
        assert_eq!(elections.free(Kind::Busy, now), 0);
        // No election succeeds, so each of them counts until its next try.
        now += HEARTBEAT + HEARTBEAT / 2;
    }
    assert_eq!(elected, (0..1000).collect());
}

#[test]
fn quiesced_groups_take_turns() {
    let (mut elections, _) = of([1, 2, 3], Kind::Quiesced);
    assert_eq!([(); 2].map(|()| elections.take_turn(Kind::Quiesced)), [Some(1), Some(2)]);
    elections.forget(1);
    assert_eq!([(); 2].map(|()| elections.take_turn(Kind::Quiesced)), [Some(3), Some(2)]);
}

/// Begins as many elections among the quiesced groups as may begin, and returns their groups.
fn fill(elections: &mut Elections, now: Instant) -> Vec<GroupId> {
    let free = elections.free(Kind::Quiesced, now);
    let groups: Vec<_> = (0..free).filter_map(|_| elections.take_turn(Kind::Quiesced)).collect();
    assert!(groups.iter().all(|group| leader_silent_of(*group, elections, now) == ELECT));
    groups
}

#[test]
fn few_quiesced_groups_are_woken_at_a_time_and_they_take_no_place_from_the_others() {
    let (mut elections, start) = of(0..1000, Kind::Quiesced);
    for woken in fill(&mut elections, start) {
        elections.note_leaderless(woken, Kind::Busy, start);
    }
    elections.note_leaderless(1000, Kind::New, start);
    let free = [Kind::Busy, Kind::New, Kind::Quiesced].map(|kind| elections.free(kind, start));
    assert_eq!(free, [BATCH_LIMIT, FIRST_WINDOW, 0]);
    assert_eq!((elections.busy(), elections.take_turn(Kind::New)), (vec![], Some(1000)));
}

#[test]
fn no_further_quiesced_group_is_woken_while_the_votes_of_the_others_may_still_come() {
    let (mut elections, start) = of(0..1000, Kind::Quiesced);
    fill(&mut elections, start);
    assert_eq!(elections.free(Kind::Quiesced, start + ELECTION.saturating_sub(MOMENT)), 0);
    assert_eq!(elections.free(Kind::Quiesced, start + ELECTION), *WINDOW.start(), "none was won");
}

#[test]
fn more_quiesced_groups_are_woken_while_elections_are_quick_and_fewer_while_they_are_slow() {
    let (mut elections, mut now) = of(0..1000, Kind::Quiesced);
    let mut woken_when_each_takes = |time| {
        let woken = fill(&mut elections, now);
        now += time;
        for group in &woken {
            elections.note_win(*group, now);
        }
        woken.len()
    };
    let (quick, slow) = (MOMENT, ELECTION / 2);
    let woken = [quick, quick, slow, slow, quick, quick].map(&mut woken_when_each_takes);
    assert_eq!(woken, [64, 128, 128, 16, 16, 32]);
}

#[test]
fn among_many_quiesced_groups_a_later_candidate_waits_as_long_as_others_win_elections() {
    let (mut elections, start) = of(0..1000, Kind::Quiesced);
    let (won, busy) = (start + ELECTION * 5, 1000);
    elections.note_leaderless(busy, Kind::Busy, start);
    elections.note_win_of_another(0, won);
    let mut runs = |group, rank, now| elections.candidacy(group, Some(rank), false, None, now, 0.5).is_some();
    assert!(runs(1, 0, won) && runs(busy, 1, won));
    assert!(!runs(2, 1, won + HEARTBEAT) && runs(2, 1, won + ELECTION / 2));
}

#[test]
fn neither_its_own_wins_nor_those_among_few_quiesced_groups_hold_a_candidate_up() {
    let (mut many, start) = of(0..1000, Kind::Quiesced);
    many.note_win(0, start + ELECTION);
    assert_eq!(leader_silent(&mut many, Some(1), start + ELECTION), ELECT);
    let (mut few, start) = of(0..10, Kind::Quiesced);
    few.note_win_of_another(0, start + ELECTION);
    assert_eq!(leader_silent(&mut few, Some(1), start + ELECTION), ELECT);
}

#[test]
fn a_group_that_is_led_again_makes_room_at_once() {
    let (mut elections, start) = of([1, 2], Kind::Busy);
    for group in [1, 2] {
        assert_eq!(leader_silent_of(group, &mut elections, start), ELECT);
    }
    assert_eq!(elections.free(Kind::Busy, start), BATCH_LIMIT - 2);
    elections.forget(1);
    assert_eq!(elections.free(Kind::Busy, start), BATCH_LIMIT - 1);
}

#[test]
fn an_election_that_takes_long_keeps_its_slot_for_half_an_election_timeout() {
    let (mut elections, start) = elections();
    while elections.leaderless.get(&GROUP).is_none_or(|group| group.pause < ELECTION) {
        let now = elections.leaderless.get(&GROUP).map_or(start, |group| group.next_try);
        assert_eq!(leader_silent(&mut elections, FIRST, now), ELECT);
    }
    let now = elections.leaderless[&GROUP].next_try;
    assert_eq!(leader_silent(&mut elections, FIRST, now), ELECT);
    assert_eq!(elections.free(Kind::Busy, now + (ELECTION / 2).saturating_sub(MOMENT)), BATCH_LIMIT - 1);
    assert_eq!(elections.free(Kind::Busy, now + ELECTION / 2), BATCH_LIMIT);
    assert!(elections.leaderless[&GROUP].next_try > now + ELECTION / 2);
}

#[test]
fn groups_are_planned_each_for_itself() {
    let (mut elections, start) = of(0..3, Kind::Busy);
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

#[test]
fn a_candidate_gives_a_slow_election_its_time() {
    let (mut elections, now) = elections();
    let (latency, whole) = (ELECTION, ELECTION * LATENCIES_PER_ELECTION);
    assert!(!elections.must_wait(GROUP, 0, 1, latency, now), "the first candidate never waits");
    assert!(elections.must_wait(GROUP, 1, 1, latency, now + whole / 2 - MOMENT));
    assert!(!elections.must_wait(GROUP, 1, 2, Duration::ZERO, now), "a quick cluster");
    assert!(elections.must_wait(GROUP, 0, 2, latency, now + whole - MOMENT));
    assert!(!elections.must_wait(GROUP, 0, 2, latency, now + whole));
}

#[test]
fn candidates_back_off_while_terms_end_without_a_leader() {
    let (mut elections, mut now) = elections();
    let waits = (1..10).map(|term| {
        let began = now;
        while elections.must_wait(GROUP, 0, term, Duration::ZERO, now) {
            now += ELECTION;
        }
        (now - began).as_secs()
    });
    assert_eq!(waits.collect::<Vec<_>>(), [0, 0, 0, 1, 2, 4, 8, 16, 16]);
}
