//! Batches of a linked cluster keep their offsets, and its producers are forgotten at the promotion.

use chronik_log::{Control, Marker, Outcome, ProducerEpoch, gap};

use super::*;
use crate::Isolation;

fn commit(id: i64) -> Bytes {
    let producer = ProducerEpoch { id, epoch: 0 };
    Marker { producer, outcome: Outcome::Commit, coordinator_epoch: 0, serial: 0 }.encode(0)
}

#[tokio::test]
async fn a_gap_between_records_and_their_commit_marker_aborts_nothing() {
    let node = Node::start().await;
    node.partition.copy(node.term(), 0, vec![(1, vec![transactional(9, 0, 0)])]).await.unwrap();
    node.partition.copy(node.term(), 1, vec![(10, vec![gap(9), commit(9)])]).await.unwrap();
    let read = node.partition.read_records(0, 1000, true, Isolation::ReadCommitted).await.unwrap();
    assert_eq!((read.last_stable_offset, read.aborted.len(), read.offsets), (11, 0, 0..11));
}

#[tokio::test]
async fn nothing_is_copied_to_another_offset_in_another_term_or_after_the_seal() {
    let node = Node::start().await;
    let copy = |term, first| node.partition.copy(term, first, vec![(2, vec![batch(2)])]);
    assert_eq!(copy(node.term(), 0).await, Ok(()));
    for (term, first) in [(node.term(), 0), (node.term(), 3), (node.term() + 1, 2)] {
        assert_eq!(copy(term, first).await, Err(AppendError::NotLeader));
    }
    node.partition.seal(node.term(), || true).await.unwrap();
    assert_eq!(copy(node.term(), 2).await, Err(AppendError::NotLeader));
    assert_eq!(node.partition.bounds(), (0, 2));
}

#[tokio::test]
async fn the_last_batch_keeps_the_leader_epoch_of_the_source() {
    let node = Node::start().await;
    let last = Bytes::from(served(&batch(2), 5, 77));
    node.partition.copy(node.term(), 0, vec![(7, vec![gap(5), last])]).await.unwrap();
    let node = node.restart().await;
    let (end, header) = node.partition.last_copied().await.unwrap();
    assert_eq!((end, header.map(|header| (header.base_offset, header.leader_epoch))), (7, Some((5, 77))));
}

#[tokio::test]
async fn a_producer_with_a_copied_id_is_no_duplicate_after_the_seal() {
    let node = Node::start().await;
    let copied = vec![sequenced(9, 0, 0, 1), transactional(8, 0, 0)];
    node.partition.copy(node.term(), 0, vec![(2, copied)]).await.unwrap();
    node.partition.seal(node.term(), || true).await.unwrap();
    assert_eq!(node.partition.last_stable_offset(), 3, "the open transaction is aborted");
    assert_eq!(node.append(&sequenced(9, 0, 0, 1)).await, Ok(3));
    node.partition.propose(node.term(), Control::ForgetCopied(3)).await.unwrap();
    assert_eq!(node.append(&sequenced(9, 0, 0, 1)).await, Ok(3), "a late seal forgets no producer");
}

#[tokio::test]
async fn a_transaction_whose_records_are_discarded_holds_back_no_consumer() {
    let node = Node::start().await;
    node.partition.copy(node.term(), 0, vec![(1, vec![transactional(9, 0, 0)])]).await.unwrap();
    node.partition.discard_copied(node.term()).await.unwrap();
    node.partition.copy(node.term(), 1, vec![(11, vec![gap(9), batch(2)])]).await.unwrap();
    assert_eq!((node.partition.bounds(), node.partition.last_stable_offset()), ((1, 12), 12));
}

#[tokio::test]
async fn every_leader_epoch_of_the_source_reaches_to_the_end_of_the_copied_records() {
    let node = Node::start().await;
    node.partition.copy(node.term(), 0, vec![(2, vec![batch(2)])]).await.unwrap();
    while node.partition.ready_term().is_none_or(|term| term <= 100) {
        node.partition.raise_leader_epoch(100).await;
        tokio::task::yield_now().await;
    }
    node.partition.copy(node.term(), 2, vec![(3, vec![batch(3)])]).await.unwrap();
    let end =
        |node: &Node, epoch, is_linked| Some(node.partition.end_offset_for_consumer(epoch, is_linked)?.1);
    assert_eq!([1, 7, 500].map(|epoch| end(&node, epoch, true)), [Some(5); 3]);

    node.partition.seal(node.term(), || true).await.unwrap();
    node.append(&batch(4)).await.unwrap();
    let (own, node) = (node.epoch(), node.restart().await);
    assert_eq!([1, 7, 500].map(|epoch| end(&node, epoch, false)), [Some(5); 3]);
    assert_eq!([own, -1].map(|epoch| end(&node, epoch, false)), [Some(9), None]);
    let state = chronik_log::PartitionState::decode(&node.partition.encoded_state()).unwrap();
    assert_eq!(state.copied_end(), Some(5));
}
