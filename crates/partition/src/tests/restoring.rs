//! Records of another log keep their offsets.

use super::*;

#[tokio::test]
async fn batches_keep_their_offsets_and_what_is_missing_between_takes_up_its_own() {
    let node = Node::start().await;
    let (first, second) = (batch(3), batch(2));
    assert_eq!(node.partition.restore(node.term(), 100, vec![vec![first.clone()]]).await, Ok(103));
    assert_eq!(
        node.partition.restore(node.term(), 5_000_000_000, vec![vec![second.clone()]]).await,
        Ok(5_000_000_002)
    );
    assert_eq!(node.partition.propose_log_start(101).await, Ok(101));
    let read = node.partition.read(101, 1, true).await.unwrap();
    assert_eq!((read.pieces.concat(), read.offsets), (served(&first, 100, node.epoch()), 100..103));
    assert_eq!(node.read(5_000_000_000, usize::MAX).await, served(&second, 5_000_000_000, node.epoch()));
    assert_eq!(node.append(&batch(1)).await, Ok(5_000_000_002));

    let node = node.restart().await;
    assert_eq!(node.partition.bounds(), (101, 5_000_000_003));
    assert_eq!(node.read(5_000_000_000, 1).await, served(&second, 5_000_000_000, node.epoch() - 1));
}

#[tokio::test]
async fn what_the_log_has_already_is_not_appended_again() {
    let node = Node::start().await;
    node.append(&batch(4)).await.unwrap();
    assert_eq!(node.partition.restore(node.term(), 0, vec![vec![batch(2)]]).await, Ok(4));
    assert_eq!(node.partition.restore(node.term(), 3, vec![vec![batch(2)]]).await, Ok(4));
    assert_eq!(node.partition.skip_to(node.term(), 2).await, Ok(4));
    assert_eq!(node.partition.bounds(), (0, 4));
}

#[tokio::test]
async fn a_producer_that_has_the_id_of_a_restored_one_is_no_duplicate_of_it() {
    let node = Node::start().await;
    assert_eq!(node.partition.restore(node.term(), 10, vec![vec![sequenced(9, 0, 0, 1)]]).await, Ok(11));
    assert_eq!(node.append(&sequenced(9, 0, 0, 1)).await, Ok(10), "it is taken for one");
    node.partition.seal(node.term(), || true).await.unwrap();
    assert_eq!(node.append(&sequenced(9, 0, 0, 1)).await, Ok(11));
    assert_eq!(node.append(&sequenced(9, 0, 1, 1)).await, Ok(12));
}

#[tokio::test]
async fn a_transaction_whose_end_is_not_in_the_archive_is_aborted() {
    let node = Node::start().await;
    assert_eq!(node.partition.restore(node.term(), 0, vec![vec![transactional(9, 4, 0)]]).await, Ok(1));
    node.partition.seal(node.term(), || true).await.unwrap();
    let read = node.partition.read_records(0, 1000, true, crate::Isolation::ReadCommitted).await.unwrap();
    assert_eq!((read.last_stable_offset, read.aborted.len()), (2, 1));
    assert_eq!(node.append(&sequenced(9, 0, 0, 1)).await, Ok(2), "its epoch fences nobody here");
}

#[tokio::test]
async fn a_transaction_whose_end_may_be_in_a_gap_does_not_end_with_the_next_one() {
    let node = Node::start().await;
    assert_eq!(node.partition.restore(node.term(), 0, vec![vec![transactional(9, 0, 0)]]).await, Ok(1));
    assert_eq!(node.partition.restore(node.term(), 10, vec![vec![transactional(9, 1, 0)]]).await, Ok(11));
    assert_eq!(node.partition.last_stable_offset(), 10);
}

#[tokio::test]
async fn a_gap_with_fewer_offsets_than_open_transactions_commits_none_of_them() {
    let commit = |id| {
        let (producer, outcome) = (chronik_log::ProducerEpoch { id, epoch: 0 }, chronik_log::Outcome::Commit);
        chronik_log::Marker { producer, outcome, coordinator_epoch: 0, serial: 0 }.encode(0)
    };
    let node = Node::start().await;
    let open = [7, 8, 9].map(|id| transactional(id, 0, 0)).into();
    assert_eq!(node.partition.restore(node.term(), 0, vec![open]).await, Ok(3));
    // Offset 3 had the abort marker of producer 8.
    assert_eq!(node.partition.skip_to(node.term(), 4).await, Ok(4));

    let node = node.restart().await;
    let later = vec![transactional(8, 0, 1), commit(8), transactional(8, 0, 2), commit(8), commit(7)];
    assert_eq!(node.partition.restore(node.term(), 4, vec![later]).await, Ok(9));
    node.partition.abort_undecided(node.term()).await.unwrap();
    let read = node.partition.read_records(0, 10_000, true, crate::Isolation::ReadCommitted).await.unwrap();
    assert_eq!(read.last_stable_offset, 10);
    let aborted: Vec<_> =
        node.partition.state.lock().transactions().aborted(0..10).map(|it| (it.first, it.marker)).collect();
    assert_eq!(aborted, [(1, 5), (0, 8), (2, 9)]);
}

#[tokio::test]
async fn a_batch_is_either_rejected_by_the_fence_or_prevents_it() {
    let (node, long) = (Node::start().await, Duration::from_hours(1));
    assert!(node.partition.fence_if_empty(long));
    assert_eq!(node.append(&batch(1)).await, Err(AppendError::NotLeader));
    assert!(node.partition.fence_if_empty(Duration::ZERO), "nothing was appended");

    let in_flight = node.queue(&batch(1));
    while node.partition.group().unwrap().log().state().end == 0 {
        tokio::task::yield_now().await;
    }
    let is_fenced = node.partition.fence_if_empty(long);
    assert_eq!(append_result(in_flight).await, if is_fenced { Err(AppendError::NotLeader) } else { Ok(0) });
    node.partition.unfence();
    assert!(!node.partition.fence_if_empty(long));
    assert_eq!(node.append(&batch(1)).await, Ok(1));
}
