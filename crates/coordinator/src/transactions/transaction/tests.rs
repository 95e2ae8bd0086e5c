use chronik_log::Outcome::{Abort, Commit};
use proptest::prelude::*;

use super::Protocol::{Older, Version2};
use super::*;

fn epoch(epoch: i16) -> ProducerEpoch {
    ProducerEpoch { id: 7, epoch }
}

fn partition(index: i32) -> Partitions {
    [("orders".to_owned(), index)].into()
}

fn open() -> Transaction {
    let mut id = Transaction::new(7, None, 1000);
    id.add(epoch(0), &partition(0), 5).unwrap();
    id
}

#[test]
fn with_version_2_a_late_commit_or_abort_cannot_hit_the_next_transaction() {
    let mut id = open();
    assert_eq!(id.end(epoch(0), Commit, Version2, None), Ok(epoch(1)));
    assert_eq!(id.end(epoch(0), Commit, Version2, None), Ok(epoch(1)), "the answer was lost");
    assert_eq!(id.end(epoch(0), Abort, Version2, None), Err(InvalidTxnState.into()));
    assert_eq!(id.add(epoch(1), &partition(0), 5), Ok(6), "it need not wait for the markers");
    for late in [Commit, Abort] {
        assert_eq!(id.end(epoch(0), late, Version2, None), Err(ProducerFenced.into()));
    }
    assert_eq!(id.phase, Phase::Ongoing);
}

#[test]
fn with_the_older_protocol_the_next_transaction_waits_for_the_markers() {
    let mut id = open();
    assert_eq!(id.verify(epoch(0), &partition(1)), Err(InvalidTxnState));
    assert_eq!(id.end(epoch(0), Commit, Older, None), Ok(epoch(0)));
    assert_eq!(id.verify(epoch(0), &partition(0)), Err(InvalidTxnState));
    assert_eq!(id.add(epoch(0), &partition(0), 9), Err(Rejection::Ending));
    id.ending = None;
    assert_eq!(id.add(epoch(0), &partition(0), 9), Ok(9));
}

#[test]
fn a_new_producer_aborts_what_is_open_and_the_old_one_cannot_come_back() {
    let mut id = open();
    assert_eq!(id.init(None, 1000, None), Ok(epoch(1)));
    assert_eq!(id.ending.as_ref().map(|ending| (ending.outcome, ending.next_epoch)), Some((Abort, 1)));
    assert_eq!(id.end(epoch(0), Abort, Version2, None), Err(ProducerFenced.into()));
    assert_eq!(id.init(Some(epoch(0)), 1000, None), Err(ProducerFenced.into()));
}

#[test]
fn after_a_timeout_the_producer_cannot_commit_and_can_recover() {
    let mut id = open();
    id.abort(5, None).unwrap();
    assert_eq!(id.end(epoch(0), Commit, Version2, None), Err(ProducerFenced.into()));
    assert_eq!(id.init(Some(epoch(0)), 1000, None), Ok(epoch(2)));
    assert_eq!(id.init(Some(epoch(0)), 1000, None), Ok(epoch(2)), "the answer was lost");
}

#[test]
fn a_producer_whose_epochs_are_used_up_gets_another_id() {
    let (last, next) = (epoch(i16::MAX - 1), ProducerEpoch { id: 8, epoch: 0 });
    let mut id = Transaction { producer: last, ..open() };
    assert_eq!(id.end(last, Commit, Version2, None), Err(Rejection::NeedsProducerId));
    assert_eq!(id.end(last, Commit, Version2, Some(8)), Ok(next));
    assert_eq!(id.end(last, Commit, Version2, None), Ok(next));
    assert_eq!(id.ending.map(|ending| (ending.producer, ending.next_epoch)), Some((last, i16::MAX)));
}

proptest! {
    #[test]
    fn whatever_is_requested_no_decision_is_lost_and_all_can_be_stored(
        requests in proptest::collection::vec((0..6, 0..2_i16, any::<bool>(), any::<bool>()), 1..50),
    ) {
        let mut id = open();
        for (kind, behind, commits, is_new) in requests {
            let (before, producer) = (id.clone(), epoch(id.producer.epoch - behind));
            let result = match kind {
                0 => id.init(is_new.then_some(producer), 1000, None).map(drop),
                1 | 2 => id.add(producer, &partition(kind), 0).map(drop),
                3 => {
                    let outcome = if commits { Commit } else { Abort };
                    id.end(producer, outcome, if is_new { Version2 } else { Older }, None).map(drop)
                }
                4 => id.abort(id.serial, None),
                _ => {
                    id.ending = None;
                    continue;
                }
            };
            prop_assert!(result.is_ok() || id == before);
            prop_assert!(before.ending.is_none() || id.ending == before.ending);
            if before.phase == Phase::Ongoing && id.phase != Phase::Ongoing {
                prop_assert_eq!(&id.ending.as_ref().unwrap().partitions, &before.partitions);
            }
            prop_assert_eq!(&Transaction::decode(id.encode().unwrap()).unwrap(), &id);
        }
    }
}

#[test]
fn a_decision_keeps_the_ids_that_its_topics_had() {
    let (mut state, id) = (Transaction::new(1, None, 1000), Uuid::from_u128(7));
    state.add(state.producer, &[("a".to_owned(), 0), ("deleted".to_owned(), 0)].into(), 10).unwrap();
    state.end(state.producer, Outcome::Commit, Protocol::Older, None).unwrap();
    let stored = |state: &Transaction| Transaction::decode(state.encode().unwrap()).unwrap().ending.unwrap();
    assert_eq!(stored(&state).topic_ids, None);
    for id in [id, Uuid::from_u128(8)] {
        state.ending.as_mut().unwrap().identify_topics(|name| (name == "a").then_some(id));
    }
    assert_eq!(stored(&state).topic_ids, Some([("a".to_owned(), id)].into()));
}
