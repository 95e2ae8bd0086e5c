//! Appending: order, offsets, proposals, terms.

use std::sync::mpsc;

use super::*;
use chronik_wal::{Entry, LogId};

#[tokio::test]
async fn batches_get_consecutive_offsets_in_the_order_of_the_calls() {
    let node = Node::start().await;
    let receivers: Vec<_> = [2, 1, 3].map(|records| node.queue(&batch(records))).into();
    let mut offsets = Vec::new();
    for receiver in receivers {
        offsets.push(append_result(receiver).await);
    }
    assert_eq!(offsets, [Ok(0), Ok(2), Ok(3)]);
    assert_eq!(node.append(&batch(1)).await, Ok(6));
    assert_eq!(node.partition.bounds(), (0, 7));
}

#[tokio::test]
async fn an_acknowledged_batch_is_readable_with_its_base_offset_and_leader_epoch() {
    let node = Node::start().await;
    let (first, second) = (batch(2), batch(1));
    assert_eq!(node.partition.bounds(), (0, 0));
    node.append(&first).await.unwrap();
    assert_eq!(node.read(0, 1 << 20).await, served(&first, 0, node.epoch()));
    let epoch = node.epoch();

    let node = node.restart().await;
    assert!(node.epoch() > epoch, "each leadership is a new epoch");
    node.append(&second).await.unwrap();
    let both = [served(&first, 0, epoch), served(&second, 2, node.epoch())].concat();
    assert_eq!(node.read(0, 1 << 20).await, both);
}

#[tokio::test]
async fn what_is_queued_during_a_proposal_shares_the_next_entry() {
    let node = Node::start().await;
    let first = node.queue(&batch(1));
    until("the first proposal is in flight", || node.partition.node.queued.load(Ordering::Relaxed) == 0)
        .await;
    let others = [2, 3].map(|records| node.queue(&batch(records)));
    append_result(first).await.unwrap();
    for other in others {
        append_result(other).await.unwrap();
    }
    let entries: Vec<_> = node.entries().iter().map(|entry| (entry.base, entry.count)).collect();
    assert_eq!(entries, [(0, 1), (1, 5)]);
}

#[tokio::test]
async fn an_entry_is_closed_before_it_grows_beyond_a_mebibyte() {
    let node = Node::start().await;
    let receivers = [600, 300, 300, 900].map(|kib| node.queue(&large(kib << 10)));
    for (offset, receiver) in (0..).zip(receivers) {
        assert_eq!(append_result(receiver).await, Ok(offset));
    }
    let counts: Vec<_> = node.entries().iter().map(|entry| entry.count).collect();
    assert_eq!(counts, [2, 1, 1]);
}

#[tokio::test]
async fn a_batch_for_another_term_is_rejected_and_takes_no_offset() {
    let node = Node::start().await;
    let before = node.partition.group().unwrap().log().state();
    let stale = node.partition.append(new_batch(&batch(3), Some(node.term() - 1)));
    assert_eq!(append_result(stale).await, Err(AppendError::NotLeader));
    assert_eq!(node.partition.group().unwrap().log().state(), before, "nothing was appended");

    let stale = node.partition.append(new_batch(&batch(3), Some(node.term() + 1)));
    let current = node.partition.append(new_batch(&batch(1), Some(node.term())));
    assert_eq!(append_result(stale).await, Err(AppendError::NotLeader));
    assert_eq!(append_result(current).await, Ok(0));
}

#[tokio::test]
async fn what_passes_through_the_leader_is_counted_until_it_is_taken_in() {
    let node = Node::start().await;
    let (one, other) = (batch(2), batch(3));
    node.append(&one).await.unwrap();
    node.append(&other).await.unwrap();
    let stale = node.partition.append(new_batch(&one, Some(node.term() + 1)));
    assert_eq!(append_result(stale).await, Err(AppendError::NotLeader), "and not counted");
    node.partition.count_traffic(1000);
    assert_eq!(node.partition.take_traffic(), (one.len() + other.len() + 1000) as u64);
    assert_eq!(node.partition.take_traffic(), 0);

    let leaderless = lone_partition();
    leaderless.count_traffic(1000);
    assert_eq!(leaderless.take_traffic(), 0);
}

#[tokio::test]
async fn a_group_that_has_stopped_is_led_elsewhere() {
    let node = Node::start().await;
    node.groups.stop(GROUP).await;
    assert_eq!(node.append(&batch(1)).await, Err(AppendError::NotLeader));
}

#[tokio::test]
async fn a_partition_that_has_not_started_leads_nothing() {
    let partition = lone_partition();
    let rejected = append_result(partition.append(new_batch(&batch(1), None))).await;
    assert_eq!(rejected, Err(AppendError::NotLeader));
    assert_eq!(partition.ready_term(), None);
}

#[tokio::test]
async fn batches_wait_while_the_disk_is_behind() {
    let node = Node::start().await;
    let other = node.wal.group(GROUP + 1);
    let entry = |index, size| Entry {
        id: LogId { term: 1, leader: 1, index },
        kind: 0,
        count: 0,
        base: 0,
        body: Body::One(vec![0; size].into()),
    };
    // The WAL's writer thread blocks in this callback until the test lets it go on, and writes nothing meanwhile.
    let (hold, held) = mpsc::channel();
    let (go_on, may_go_on) = mpsc::channel::<()>();
    let wait = move |_| {
        hold.send(()).unwrap();
        let _ = may_go_on.recv();
    };
    other.append(vec![entry(0, 1)], Box::new(wait)).unwrap();
    held.recv().unwrap();
    // This exceeds the limit of the WAL's queue. The WAL would reject the next entry, and a rejected append
    // ends a group's core.
    other.append(vec![entry(1, 5 << 20)], Box::new(drop)).unwrap();
    let appended = node.queue(&batch(1));
    tokio::time::sleep(Duration::from_millis(50)).await;
    drop(go_on);
    assert_eq!(append_result(appended).await, Ok(0));
}
