use std::collections::HashSet;

use bytes::Bytes;
use proptest::prelude::*;

use super::*;
use crate::cleaning::AbortedRecords;
use crate::{
    AppliedEntry, BatchBuilder, Chunk, Control, LastOffsets, PartitionState, Position, RecordFilter, batches,
};

fn marker(id: i64, epoch: i16, outcome: Outcome, serial: i64) -> Marker {
    Marker { producer: ProducerEpoch { id, epoch }, outcome, coordinator_epoch: 3, serial }
}

fn batch(id: i64, sequence: i32, timestamp: i64) -> Bytes {
    let mut batch = BatchBuilder::transactional(ProducerEpoch { id, epoch: 0 }, sequence);
    batch.push(timestamp, Some(b"key"), Some(b"value"));
    batch.finish().unwrap()
}

fn apply(state: &mut PartitionState, batch: &Bytes) {
    let position = Position { term: 1, leader: 0, index: state.applied().index + 1 };
    state.apply(&AppliedEntry { position, base: state.high_watermark(), count: 1, body: &[batch] }).unwrap();
}

#[test]
fn a_marker_is_read_as_it_was_written_and_records_are_no_marker() {
    let written = marker(7, 2, Outcome::Commit, 1 << 40);
    assert_eq!(Marker::decode(&written.encode(5)), Some(written));
    assert_eq!(Marker::decode(&batch(7, 0, 1)), None);
}

#[test]
fn only_a_registered_batch_opens_a_transaction_and_not_after_its_marker() {
    let mut known = Participant::default();
    assert!(!known.takes_batch(0, None));
    assert!(known.takes_batch(0, Some(1)));
    known.record_marker(&marker(7, 0, Outcome::Abort, 1), 0);
    assert!(!known.takes_batch(0, Some(1)));
    assert!(known.takes_batch(0, Some(2)));
    known.record_batch(0, 1);
    assert!(known.takes_batch(0, None));
    assert!(!known.takes_batch(0, Some(1)), "it would become a part of the next transaction");
    assert!(!known.takes_batch(1, Some(3)), "the open one has to end first");
}

#[test]
fn a_marker_that_comes_again_does_not_end_the_next_transaction() {
    let first = marker(7, 0, Outcome::Commit, 1);
    let mut known = Participant::default();
    known.record_marker(&first, 0);
    known.record_batch(0, 1);
    assert_eq!(known.takes_marker(NewMarker::Decided { marker: first, epoch: 0 }), None);

    // With KIP-890 the epoch decides, even if the partition had forgotten the producer.
    let mut forgotten = Participant::default();
    forgotten.record_batch(1, 0);
    let late = NewMarker::Decided { marker: marker(7, 1, Outcome::Commit, 1), epoch: 0 };
    assert_eq!(forgotten.takes_marker(late), None);
}

#[test]
fn a_transaction_that_has_grown_since_the_coordinators_were_queried_is_not_abandoned() {
    let abandoned = NewMarker::Abandoned { producer_id: 7, last_batch: 4 };
    let mut known = Participant::default();
    known.record_batch(0, 4);
    assert_eq!(known.takes_marker(abandoned).map(|marker| marker.outcome), Some(Outcome::Abort));
    known.record_batch(0, 5);
    assert_eq!(known.takes_marker(abandoned), None);
}

#[test]
fn neither_time_nor_a_crowd_lets_the_producer_of_an_open_transaction_be_forgotten() {
    for step_ms in [0, 3_600_000] {
        let mut state = PartitionState::new();
        apply(&mut state, &batch(0, 0, 1));
        for id in 1..2 * MAX_PRODUCERS as i64 {
            apply(&mut state, &batch(id, 0, 1 + id * step_ms));
            apply(&mut state, &marker(id, 0, Outcome::Commit, 1).encode(1));
        }
        assert!(state.producers().get(0).is_some() && state.producers().get(1).is_none());
        assert!(state.transactions().participants().count() <= MAX_PRODUCERS + 1);
        assert_eq!(state.last_stable_offset(), 0);
    }
}

#[test]
fn cleaning_keeps_the_committed_value_and_not_the_aborted_one_after_it() {
    let end = |outcome, serial| marker(7, 0, outcome, serial).encode(1);
    let log = [batch(7, 0, 1), end(Outcome::Commit, 1), batch(7, 1, 1), end(Outcome::Abort, 2)];
    let mut state = PartitionState::new();
    for batch in &log {
        apply(&mut state, batch);
    }
    let mut last = LastOffsets::without(AbortedRecords::new(state.transactions(), 4));
    last.note(&log.concat(), 0);
    let sieve = RecordFilter { last: &last, first: 0, below: 4, tombstones: 0, remembered: &HashSet::new() };
    let cleaned = sieve.clean(&log.concat(), 0).body.unwrap();
    let left: Vec<_> =
        batches(&cleaned).flatten().map(|(batch, _)| (batch.count, batch.is_transactional())).collect();
    assert_eq!(left, [(1, false), (1, true), (0, false), (1, true)]);
}

#[test]
fn an_aborted_record_in_the_entry_in_which_the_prefix_ends_replaces_nothing() {
    let plain = |key: &[u8]| {
        let mut batch = BatchBuilder::new();
        batch.push(1, Some(key), Some(b"committed"));
        batch.finish().unwrap()
    };
    let entry = [plain(b"key"), batch(7, 0, 1), marker(7, 0, Outcome::Abort, 1).encode(1), plain(b"other")];
    let mut state = PartitionState::new();
    for batch in &entry {
        apply(&mut state, batch);
    }
    let chunk = Control::Chunk(Chunk { first: 0, end: 3, below: 3 });
    for control in [Control::Clean { below: 3, tombstones: 0, at_ms: 1 }, chunk] {
        let position = Position { term: 1, leader: 0, index: state.applied().index + 1 };
        state.control(position, &control.encode()).unwrap();
    }
    assert_eq!((state.prefix().end(), state.transactions().aborted(0..4).count()), (3, 0));

    let mut last = LastOffsets::without(state.aborted_for_cleaning(4));
    last.note(&entry.concat(), 0);
    let filter = RecordFilter { last: &last, first: 0, below: 4, tombstones: 0, remembered: &HashSet::new() };
    assert_eq!(filter.clean(&entry[0], 0).body, None, "the prefix keeps the committed value");
    assert_eq!(filter.clean(&entry.concat(), 0).body, None, "the aborted batch stays in its transaction");
}

#[test]
fn a_record_of_an_open_transaction_replaces_nothing() {
    let log = [batch(7, 0, 1), marker(7, 0, Outcome::Commit, 1).encode(1), batch(7, 1, 1)].concat();
    let mut last = LastOffsets::without(AbortedRecords::new(&Transactions::default(), 2));
    last.note(&log, 0);
    let sieve =
        RecordFilter { last: &last, first: 0, below: 2, tombstones: 0, remembered: &HashSet::from([0]) };
    assert_eq!(sieve.clean(&log, 0).body, None);
}

proptest! {
    #[test]
    fn the_stable_offset_and_the_aborted_are_those_of_a_plain_list(
        steps in proptest::collection::vec((0..4_i64, 0..4_u8), 1..60),
        (from, length) in (0..60_i64, 1..20_i64),
    ) {
        let (mut state, mut open, mut aborted) = (PartitionState::new(), BTreeMap::new(), Vec::new());
        for (offset, (id, kind)) in (0_i64..).zip(steps) {
            if kind < 2 {
                apply(&mut state, &batch(id, -1, 1));
                open.entry(id).or_insert(offset);
            } else {
                let outcome = if kind == 2 { Outcome::Commit } else { Outcome::Abort };
                apply(&mut state, &marker(id, 0, outcome, offset).encode(1));
                aborted.extend(open.remove(&id).filter(|_| kind == 3).map(|first| (id, first, offset)));
            }
            prop_assert_eq!(state.last_stable_offset(), open.values().copied().min().unwrap_or(offset + 1));
        }
        state.advance_log_start(from);
        prop_assert_eq!(&PartitionState::decode(&state.encode()).unwrap(), &state);
        aborted.retain(|(_, first, marker)| *marker >= from && *first < from + length);
        let found = state.transactions().aborted(from..from + length);
        prop_assert_eq!(found.map(|one| (one.producer_id, one.first, one.marker)).collect::<Vec<_>>(), aborted);
    }
}

#[test]
fn an_expired_producer_is_not_listed_but_cannot_reopen_its_transaction() {
    let (mut all, producer) = (Transactions::default(), ProducerEpoch { id: 1, epoch: 0 });
    all.record_batch(producer, 0);
    assert!(!all.any_idle_since(1), "its transaction is open");
    all.record_marker(&Marker { producer, outcome: Outcome::Abort, coordinator_epoch: 0, serial: 5 }, 1);
    assert!(!all.any_idle_since(1) && all.any_idle_since(2));
    all.expire(2);
    assert_eq!((all.participants().count(), all.any_idle_since(2)), (0, false));
    assert!(!all.of(1).takes_batch(0, Some(5)) && all.of(1).takes_batch(0, Some(6)));
}
