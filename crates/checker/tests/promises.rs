//! Each promise, with a small history that breaks it and one that looks much the same and does not.

mod samples;

use chronik_checker::history::{Action, Operation, Which::*};
use chronik_checker::{Kind, Kind::*, check};
use samples::*;

/// What kinds of violations there are.
fn broken<const N: usize>(history: [Operation; N]) -> Vec<Kind> {
    check(&history).found.into_keys().collect()
}

const KEPT: [Kind; 0] = [];

#[test]
fn acknowledged_records_are_there_in_the_end() {
    let (one, two, three) = (send(0..1, &[1], Some(0)), send(2..3, &[2], Some(1)), send(4..5, &[3], Some(2)));
    let hole = last_within(0..3, &[(0, 1), (2, 3)]);
    assert_eq!(broken([one.clone(), two.clone(), three.clone(), last(0, &[1, 2, 3])]), KEPT);
    assert_eq!(broken([one.clone(), two.clone(), three.clone(), hole.clone()]), [Lost]);
    assert_eq!(broken([one.clone(), two.clone(), three.clone(), last(0, &[1, 2])]), [Lost, EndWentBack]);
    assert_eq!(broken([one.clone(), unknown(two.clone()), three.clone(), hole.clone()]), KEPT);
    assert_eq!(broken([one, refused(two), three, hole]), KEPT);
}

#[test]
fn records_that_were_deleted_on_purpose_are_not_lost() {
    let (one, two) = (send(0..1, &[1], Some(0)), send(2..3, &[2], Some(1)));
    let retention = operation("a", 0..1, Action::AllowRetention { topic: "t".into() });
    assert_eq!(broken([one.clone(), two.clone(), delete_before(4..5, 1), last(1, &[2])]), KEPT);
    assert_eq!(broken([one.clone(), two.clone(), unknown(delete_before(4..5, 1)), last(1, &[2])]), KEPT);
    assert_eq!(broken([one.clone(), two.clone(), retention, last(1, &[2])]), KEPT);
    assert_eq!(broken([one.clone(), two.clone(), last(1, &[2])]), [DeletedUnasked]);
    assert_eq!(broken([one, two, refused(delete_before(4..5, 1)), last(1, &[2])]), [DeletedUnasked]);
}

#[test]
fn a_record_without_a_reported_offset_is_lost_if_one_before_it_is_there() {
    let (old, kept, new) = (send(0..1, &[1], None), send(2..3, &[2], None), send(4..5, &[3], None));
    let deletion = delete_before(6..7, 5);
    assert_eq!(broken([old.clone(), kept.clone(), new.clone(), deletion.clone(), last(5, &[2, 3])]), KEPT);
    assert_eq!(broken([old.clone(), kept.clone(), new.clone(), deletion.clone(), last(5, &[2])]), [Lost]);
    // What is there of the second one may be its first attempt, which came late.
    assert_eq!(broken([old, unknown(send(0..1, &[2], None)), kept, new, deletion, last(5, &[2])]), KEPT);
}

#[test]
fn what_was_read_stays() {
    let sent = unknown(send(0..1, &[1], None));
    assert_eq!(broken([sent.clone(), fetch(2..3, 0, &[(0, 1)]), last(0, &[1])]), KEPT);
    assert_eq!(broken([sent, fetch(2..3, 0, &[(0, 1)]), last(0, &[])]), [RolledBack, EndWentBack]);
}

#[test]
fn an_idempotent_producer_writes_each_record_once_however_often_it_sends() {
    let first = unknown(send_once("p", 0..1, &[1], None));
    let again = send_once("p", 2..3, &[1], Some(0));
    let with_a_new_id = send_once("q", 2..3, &[1], Some(1));
    assert_eq!(broken([first.clone(), again.clone(), last(0, &[1])]), KEPT);
    assert_eq!(broken([first.clone(), again, last(0, &[1, 1])]), [Duplicated]);
    assert_eq!(broken([first, with_a_new_id, last(0, &[1, 1])]), KEPT);
}

#[test]
fn other_producers_write_a_record_as_often_as_they_send_it_at_most() {
    let first = unknown(send(0..1, &[1], None));
    let again = send(2..3, &[1], None);
    assert_eq!(broken([first.clone(), again.clone(), last(0, &[1, 1])]), KEPT);
    assert_eq!(broken([first, last(0, &[1, 1])]), [Duplicated]);
    assert_eq!(broken([refused(send(0..1, &[1], None)), again, last(0, &[1, 1])]), [Duplicated]);
}

#[test]
fn an_offset_has_one_record() {
    let (one, two) = (send(0..1, &[1], None), send(0..1, &[2], None));
    assert_eq!(
        broken([one.clone(), two.clone(), fetch(2..3, 0, &[(0, 1)]), fetch(2..3, 0, &[(0, 1)])]),
        KEPT
    );
    assert_eq!(broken([one, two, fetch(2..3, 0, &[(0, 1)]), fetch(2..3, 0, &[(0, 2)])]), [Replaced]);
}

#[test]
fn refused_records_do_not_appear() {
    assert_eq!(broken([unknown(send(0..1, &[1], None)), last(0, &[1])]), KEPT);
    assert_eq!(broken([refused(send(0..1, &[1], None)), last(0, &[1])]), [RefusedButThere]);
    let again = send(2..3, &[1], Some(0));
    assert_eq!(broken([refused(send(0..1, &[1], None)), again, last(0, &[1])]), KEPT);
}

#[test]
fn nothing_appears_that_was_not_sent() {
    assert_eq!(broken([send(0..1, &[1], Some(0)), fetch(2..3, 0, &[(0, 1)])]), KEPT);
    assert_eq!(broken([send(0..1, &[1], Some(0)), fetch(2..3, 0, &[(0, 1), (1, 9)])]), [NeverSent]);
}

#[test]
fn records_are_at_their_acknowledged_offset() {
    let sent = send(0..1, &[1, 2], Some(4));
    assert_eq!(broken([sent.clone(), fetch(2..3, 4, &[(4, 1), (5, 2)])]), KEPT);
    assert_eq!(broken([sent, fetch(2..3, 4, &[(4, 1), (6, 2)])]), [Misplaced, Skipped]);
}

#[test]
fn a_retry_gets_the_offset_of_the_original() {
    let log = last_within(0..2, &[(1, 7)]);
    let retry = |offset| send_once("p", 2..3, &[7], Some(offset));
    for original in [Some(1), None].map(|offset| send_once("p", 0..1, &[7], offset)) {
        assert_eq!(broken([original.clone(), retry(1), log.clone()]), KEPT);
        assert_eq!(broken([original, retry(0), log.clone()]), [Misplaced]);
    }
}

#[test]
fn the_records_of_an_idempotent_producer_stay_in_order() {
    let (one, two) = (send_once("p", 0..9, &[1], None), send_once("p", 1..9, &[2], None));
    let other = send_once("q", 1..9, &[2], None);
    assert_eq!(broken([one.clone(), two.clone(), last(0, &[1, 2])]), KEPT);
    assert_eq!(broken([one.clone(), two, last(0, &[2, 1])]), [Reordered]);
    assert_eq!(broken([one, other, last(0, &[2, 1])]), KEPT);
}

#[test]
fn what_is_sent_after_an_acknowledgement_comes_after_it_in_the_log() {
    let first = send(0..5, &[1], None);
    assert_eq!(broken([first.clone(), send(4..9, &[2], None), last(0, &[2, 1])]), KEPT);
    assert_eq!(broken([first.clone(), send(6..9, &[2], None), last(0, &[2, 1])]), [OutOfTime]);
    assert_eq!(broken([first.clone(), unknown(send(6..9, &[2], None)), last(0, &[2, 1])]), [OutOfTime]);
    assert_eq!(broken([unknown(first), send(6..9, &[2], None), last(0, &[2, 1])]), KEPT);
}

#[test]
fn a_fetch_returns_all_from_its_position_on() {
    let sent = send(0..1, &[1, 2, 3], Some(0));
    assert_eq!(broken([sent.clone(), fetch(2..3, 1, &[(1, 2)]), fetch(2..3, 0, &[])]), KEPT);
    assert_eq!(broken([sent.clone(), fetch(2..3, 0, &[(0, 1), (2, 3)])]), [Skipped]);
    assert_eq!(broken([sent, fetch(2..3, 0, &[(1, 2)])]), [Skipped]);
}

#[test]
fn a_fetch_does_not_contradict_itself() {
    let sent = send(0..1, &[1, 2, 3], Some(0));
    let fetched = |start, end| fetch_within(2..3, 1, &[(1, 2), (2, 3)], Some(start), Some(end));
    let deletion = delete_before(1..2, 2);
    assert_eq!(broken([sent.clone(), deletion.clone(), fetched(1, 3)]), KEPT);
    assert_eq!(broken([sent.clone(), deletion.clone(), fetched(2, 3)]), [ImpossibleFetch]);
    assert_eq!(broken([sent.clone(), deletion, fetched(0, 2)]), [ImpossibleFetch]);
    assert_eq!(broken([sent.clone(), fetch(2..3, 0, &[(1, 2), (0, 1)])]), [ImpossibleFetch]);
    assert_eq!(broken([sent, fetch(2..3, 1, &[(0, 1), (1, 2)])]), [ImpossibleFetch]);
}

#[test]
fn the_latest_offset_is_never_behind_what_was_acknowledged_or_read_before() {
    let sent = send(0..5, &[1, 2], Some(0));
    assert_eq!(broken([sent.clone(), list(4..6, Latest, 0), list(6..7, Latest, 2)]), KEPT);
    assert_eq!(broken([sent.clone(), list(6..7, Latest, 1)]), [EndWentBack]);
    assert_eq!(
        broken([unknown(sent.clone()), fetch(2..3, 0, &[(0, 1)]), list(6..7, Latest, 0)]),
        [EndWentBack]
    );
    assert_eq!(broken([unknown(sent), list(2..3, Latest, 2), last(0, &[])]), [EndWentBack]);
}

#[test]
fn deleted_records_do_not_come_back() {
    let (sent, deletion) = (send(0..1, &[1, 2], Some(0)), delete_before(2..5, 1));
    assert_eq!(broken([sent.clone(), deletion.clone(), list(4..6, Earliest, 0), last(1, &[2])]), KEPT);
    assert_eq!(broken([sent.clone(), deletion.clone(), list(6..7, Earliest, 0)]), [DeletedAndBack]);
    assert_eq!(broken([sent.clone(), unknown(deletion.clone()), list(6..7, Earliest, 0)]), KEPT);
    assert_eq!(broken([sent, deletion, last(0, &[1, 2])]), [DeletedAndBack]);
}

#[test]
fn replicas_are_the_same_from_where_all_of_them_start() {
    assert_eq!(broken([replica(1, 0, &[7, 8, 9]), replica(2, 1, &[8, 9])]), KEPT);
    assert_eq!(broken([replica(1, 0, &[7, 8, 9]), replica(2, 1, &[8, 6])]), [ReplicasDiffer]);
    assert_eq!(broken([replica(1, 0, &[7, 8, 9]), replica(2, 0, &[7, 8])]), [ReplicasDiffer]);
    let in_two_parts = [replica(1, 0, &[7, 8, 9]), replica(2, 2, &[9]), replica(2, 0, &[7, 8])];
    assert_eq!(broken(in_two_parts), KEPT);
}

#[test]
fn the_committed_offset_is_the_one_that_was_committed_last() {
    let (ten, twenty) = (commit(0..1, 10), commit(2..3, 20));
    assert_eq!(broken([ten.clone(), twenty.clone(), committed(4..5, Some(20))]), KEPT);
    assert_eq!(broken([ten.clone(), twenty.clone(), committed(4..5, Some(10))]), [CommittedOffset]);
    assert_eq!(broken([ten.clone(), twenty.clone(), committed(4..5, None)]), [CommittedOffset]);
    assert_eq!(broken([ten.clone(), twenty.clone(), commit(4..5, 10), committed(6..7, Some(10))]), KEPT);
    assert_eq!(broken([ten.clone(), refused(twenty.clone()), committed(4..5, Some(20))]), [CommittedOffset]);
    assert_eq!(broken([ten.clone(), refused(twenty), committed(4..5, Some(10))]), KEPT);
    assert_eq!(broken([ten, committed(4..5, Some(11))]), [CommittedOffset]);
}

#[test]
fn an_unknown_commit_may_happen_late_but_once() {
    let (ten, late) = (commit(0..1, 10), unknown(commit(2..3, 20)));
    let seen = [committed(4..5, Some(10)), committed(6..7, Some(20)), committed(8..9, Some(10))];
    let [before, after, again] = seen;
    assert_eq!(broken([ten.clone(), late.clone(), before.clone(), after.clone()]), KEPT);
    assert_eq!(broken([ten, late, before, after, again]), [CommittedOffset]);
}

#[test]
fn a_partition_has_one_owner_in_a_generation() {
    let (one, two) = (owns("a", 0..2, 1, &[0, 1]), owns("b", 0..2, 1, &[2]));
    assert_eq!(broken([one.clone(), two, owns("b", 3..4, 2, &[1])]), KEPT);
    assert_eq!(broken([one, owns("b", 0..2, 1, &[1, 2])]), [TwoOwners]);
}

#[test]
fn a_newer_generation_ends_the_older_one() {
    let (old, new) = (owns("a", 0..1, 1, &[0]), owns("b", 3..5, 2, &[0]));
    assert_eq!(broken([old.clone(), new.clone(), commit_in(Some(1), 4..6, 10)]), KEPT);
    assert_eq!(broken([old.clone(), new.clone(), commit_in(Some(1), 6..7, 10)]), [OldGeneration]);
    assert_eq!(broken([old.clone(), new.clone(), refused(commit_in(Some(1), 6..7, 10))]), KEPT);
    assert_eq!(broken([old, new, owns("a", 6..7, 1, &[0])]), [OldGeneration]);
}

#[test]
fn a_topic_is_there_from_its_creation_to_its_deletion() {
    let (created, deleted, again) = (create(0..1, Some("x")), delete(4..5), create(8..9, Some("y")));
    let seen = |when, id| describe(when, id);
    let all = |then, later| {
        [created.clone(), deleted.clone(), again.clone(), seen(6..7, then), seen(10..11, later)]
    };
    assert_eq!(broken(all(None, Some("y"))), KEPT);
    assert_eq!(broken(all(Some("x"), Some("y"))), [Topic]);
    assert_eq!(broken(all(None, Some("x"))), [Topic]);
    assert_eq!(broken(all(None, None)), [Topic]);
    assert_eq!(broken([created.clone(), seen(2..3, None)]), [Topic]);
    assert_eq!(broken([created, unknown(delete(2..3)), seen(4..5, Some("x")), seen(6..7, None)]), KEPT);
}

#[test]
fn a_topic_may_be_older_than_the_run_or_its_creation_unconfirmed() {
    assert_eq!(broken([describe(0..1, Some("x")), describe(2..3, Some("x"))]), KEPT);
    assert_eq!(broken([describe(0..1, Some("x")), describe(2..3, Some("y"))]), [Topic]);
    let unconfirmed = unknown(create(0..1, None));
    assert_eq!(broken([unconfirmed, describe(2..3, None), describe(4..5, Some("x"))]), KEPT);
}

#[test]
fn a_setting_is_what_was_set_last() {
    let (one, two) = (set(2..3, "1"), set(4..5, "2"));
    assert_eq!(broken([get(0..1, "default"), one.clone(), two.clone(), get(6..7, "2")]), KEPT);
    assert_eq!(broken([get(0..1, "default"), one.clone(), two.clone(), get(6..7, "1")]), [Setting]);
    assert_eq!(broken([get(0..1, "default"), one.clone(), two.clone(), get(6..7, "default")]), [Setting]);
    assert_eq!(broken([one, two, get(4..7, "1"), get(4..7, "2")]), KEPT);
}

#[test]
fn a_violation_is_reported_with_its_evidence() {
    let history = [
        send(0..1_000_000, &[1], Some(0)),
        send_once("q", 2_000_000..2_500_000, &[2], Some(1)),
        last_within(0..2, &[(0, 1)]),
    ];
    assert_eq!(
        check(&history).display(&history).to_string(),
        "Record 2 of t-0 was acknowledged at offset 1, and it is lost.\n    \
         2.000000 to 2.500000 s: q sent 2 to t-0, acknowledged at offset 1\n\
         Operations: 3, of which 0 had an unknown outcome.\n\
         Records: 2 acknowledged, 0 read.\n\
         Partitions: 1, of which 1 were read from start to end after the run, and 0 on more than one replica.\n"
    );
}
