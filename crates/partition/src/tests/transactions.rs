//! Batches and markers of transactions are judged against the log and within a proposal.

use chronik_log::producers::MAX_PRODUCERS;
use chronik_log::{Marker, NewMarker, Outcome, ProducerEpoch};

use super::*;

#[tokio::test]
async fn a_marker_counts_for_what_follows_it_in_its_own_proposal() {
    let node = Node::start().await;
    let producer = ProducerEpoch { id: 9, epoch: 0 };
    let marker = Marker { producer, outcome: Outcome::Abort, coordinator_epoch: 0, serial: 1 };
    let end = || node.partition.append_marker(NewMarker::Decided { marker, epoch: 0 }, None);
    let write =
        |sequence| node.partition.append_registered(new_batch(&transactional(9, 0, sequence), None), Some(1));
    let [first, ended, late, again] = [write(0), end(), write(1), end()];
    assert_eq!(append_result(again).await, Err(AppendError::Ended));
    assert_eq!(node.partition.last_stable_offset(), 2, "no client learns that before it is committed");
    assert_eq!(
        [append_result(first).await, append_result(ended).await, append_result(late).await],
        [Ok(0), Ok(1), Err(AppendError::NotRegistered)]
    );
    assert_eq!(node.entries().len(), 1);
}

#[tokio::test]
async fn the_second_batch_of_a_transaction_does_not_overtake_the_first_in_a_crowded_partition() {
    let node = Node::start().await;
    let crowd = (10..MAX_PRODUCERS as i64).map(|id| node.queue(&sequenced(id, 0, 0, 1)));
    futures::future::join_all(crowd).await;
    let write =
        |sequence| node.partition.append_registered(new_batch(&transactional(9, 0, sequence), None), Some(1));
    assert_eq!(append_result(write(1)).await, Err(AppendError::OutOfOrderSequence { expected: 0 }));
    let [first, second] = [write(0), write(1)];
    assert!(append_result(first).await.is_ok() && append_result(second).await.is_ok());
}
