//! Each finding can fire, and what Kafka allows is no finding.

use super::Outcome::{Aborted, Committed, Unknown};
use super::*;

/// A transaction that writes odd values to `a`, and even ones to `b`.
fn wrote(producer: &str, id: u64, values: &[u64], outcome: Outcome) -> Transaction {
    let writes = values.iter().map(|&value| (if value % 2 == 1 { "a" } else { "b" }.into(), value)).collect();
    Transaction { producer: producer.into(), id, writes, outcome, ..Transaction::default() }
}

/// The same with its id as the offset of `g`.
fn moved(producer: &str, id: u64, values: &[u64], outcome: Outcome) -> Transaction {
    Transaction { offsets: vec![("g".into(), id as i64)], ..wrote(producer, id, values, outcome) }
}

fn read(position: i64, records: &[(i64, u64)]) -> Event {
    Event::Read { reader: "r".into(), partition: "a".into(), position, records: records.to_vec() }
}

fn at_last(offset: Option<i64>) -> Event {
    Event::FinalOffset { cursor: "g".into(), offset }
}

/// What is found if `a` and `b` have these values in the end, at the offsets 0, 10, 20 and so on.
fn found(transactions: &[Transaction], a: &[u64], b: &[u64], others: &[Event]) -> Vec<Kind> {
    let logs = [("a", a), ("b", b)].map(|(name, values)| Event::FinalLog {
        partition: name.into(),
        records: (0..).step_by(10).zip(values.iter().copied()).collect(),
    });
    let transactions = transactions.iter().rev().cloned().map(Event::Transaction);
    let history: Vec<Event> = others.iter().cloned().chain(logs).chain(transactions).collect();
    check(&history).found.into_keys().collect()
}

#[test]
fn an_unknown_outcome_may_be_either() {
    let made =
        [moved("p", 1, &[1, 2], Committed), moved("p", 2, &[3, 4], Unknown), moved("p", 3, &[5], Aborted)];
    assert_eq!(found(&made, &[1], &[2], &[at_last(Some(1))]), []);
    assert_eq!(found(&made, &[1, 3], &[2, 4], &[at_last(Some(2)), read(1, &[(10, 3)])]), []);
}

#[test]
fn two_producers_may_be_in_another_order_everywhere() {
    let made = [moved("p", 1, &[1, 2], Committed), moved("q", 2, &[3, 4], Committed)];
    for last in [1, 2] {
        assert_eq!(found(&made, &[1, 3], &[4, 2], &[at_last(Some(last))]), []);
    }
}

#[test]
fn nothing_of_an_aborted_transaction_is_seen() {
    let made = [moved("p", 1, &[1, 2], Aborted)];
    let meanwhile = Event::Offset { cursor: "g".into(), offset: 1 };
    assert_eq!(found(&made, &[1], &[], &[at_last(None)]), [Kind::AbortedRead]);
    assert_eq!(found(&made, &[], &[], &[at_last(Some(1))]), [Kind::AbortedRead]);
    assert_eq!(found(&made, &[], &[], &[at_last(None), meanwhile]), [Kind::AbortedRead]);
    assert_eq!(
        found(&made, &[], &[], &[at_last(None), read(0, &[(0, 1)])]),
        [Kind::AbortedRead, Kind::Disagrees]
    );
}

#[test]
fn records_and_offsets_are_there_together() {
    for outcome in [Committed, Unknown] {
        let made = [moved("p", 1, &[], Committed), moved("p", 2, &[1, 2], outcome)];
        assert_eq!(found(&made, &[1], &[], &[at_last(Some(2))]), [Kind::Partial]);
        assert_eq!(found(&made, &[1], &[2], &[at_last(Some(1))]), [Kind::Partial]);
        assert_eq!(found(&made, &[], &[], &[at_last(Some(2))]), [Kind::Partial]);
    }
}

#[test]
fn what_was_committed_or_seen_stays() {
    assert_eq!(found(&[wrote("p", 1, &[1, 2], Committed)], &[], &[], &[]), [Kind::Lost]);
    assert_eq!(found(&[moved("p", 1, &[], Committed)], &[], &[], &[at_last(None)]), [Kind::Lost]);
    let meanwhile = Event::Offset { cursor: "g".into(), offset: 1 };
    assert_eq!(found(&[moved("p", 1, &[1], Unknown)], &[], &[], &[meanwhile, at_last(None)]), [Kind::Lost]);
}

#[test]
fn the_log_has_what_was_sent_once_and_in_order() {
    let made = [wrote("p", 1, &[1, 3], Committed), wrote("p", 2, &[5], Committed)];
    assert_eq!(found(&made, &[1, 3, 5, 1], &[], &[]), [Kind::Doubled]);
    assert_eq!(found(&made, &[1, 5, 3], &[], &[]), [Kind::Reordered]);
    assert_eq!(found(&made, &[3, 1, 5], &[], &[]), [Kind::Reordered]);
    assert_eq!(found(&made, &[1, 3, 5, 7], &[], &[]), [Kind::NeverSent]);
    assert_eq!(found(&made, &[1, 3, 5], &[1], &[]), [Kind::NeverSent]);
    assert_eq!(found(&made, &[1, 3, 5], &[], &[at_last(Some(9))]), [Kind::NeverSent]);
}

#[test]
fn a_reader_gets_a_stretch_of_the_final_log() {
    let with = |read| found(&[wrote("p", 1, &[1, 3, 5], Committed)], &[1, 3, 5], &[], &[read]);
    assert_eq!(with(read(0, &[(0, 1), (10, 3)])), []);
    assert_eq!(with(read(0, &[(0, 1), (20, 5)])), [Kind::Skipped]);
    assert_eq!(with(read(1, &[(20, 5)])), [Kind::Skipped]);
    assert_eq!(with(read(0, &[(0, 3), (10, 3)])), [Kind::Disagrees]);
    assert_eq!(with(read(0, &[(0, 1), (0, 1)])), [Kind::Disagrees]);
    assert_eq!(with(read(1, &[(0, 1)])), [Kind::Disagrees]);
}

#[test]
fn the_output_may_have_no_reader() {
    let after = |value, transaction| Transaction { reads: vec![value], ..transaction };
    let p = |id, value| wrote("p", id, &[value], Committed);
    let q = || wrote("q", 1, &[2], Committed);
    assert_eq!(found(&[p(1, 1), after(1, q()), after(2, p(2, 3))], &[1, 3], &[2], &[]), []);
    assert_eq!(found(&[after(1, p(1, 1))], &[1], &[], &[]), [Kind::Cycle]);
    assert_eq!(found(&[after(2, p(1, 1)), after(1, q())], &[1], &[2], &[]), [Kind::Cycle]);
    assert_eq!(found(&[after(2, p(1, 1)), p(2, 3), after(3, q())], &[1, 3], &[2], &[]), [Kind::Cycle]);
}

#[test]
fn a_history_that_proves_nothing_is_not_clean() {
    let twice = [wrote("p", 1, &[1], Aborted), wrote("p", 2, &[1], Committed)];
    assert_eq!(found(&twice, &[1], &[], &[]), [Kind::BadHistory]);
    assert_eq!(found(&[moved("p", 1, &[], Committed)], &[], &[], &[]), [Kind::BadHistory]);
    assert!(!check(&[Event::Transaction(wrote("p", 1, &[1], Aborted))]).is_clean());
}

#[test]
fn a_million_transactions_in_one_cycle_are_judged() {
    let values: Vec<u64> = (0..1_000_000).map(|id| 2 * id + 1).collect();
    let mut made: Vec<_> = values.iter().map(|&value| wrote("p", value, &[value], Committed)).collect();
    made[0].reads.extend(values.last());
    assert_eq!(found(&made, &values, &[], &[]), [Kind::Cycle]);
}
