//! Share groups: what is committed when, and what wakes a fetch.

use std::ops::Range;

use chronik_log::share::{Action, Cause, Demand, RetryBackoff, SharePolicy};
use chronik_log::{Marker, NewMarker, Outcome, ProducerEpoch};

use super::*;
use crate::{AutoOffset, Delivery, ShareError, ShareFetch};

const POLICY: SharePolicy = SharePolicy {
    lock_duration: Duration::from_hours(1),
    delivery_count_limit: 5,
    max_record_locks: 100,
    read_committed: true,
    has_dead_letters: true,
    retry_backoff: RetryBackoff { initial: Duration::ZERO, max: Duration::ZERO },
    transfer_timeout: Duration::from_hours(1),
};

fn fetch(member: &str) -> ShareFetch {
    let now = tokio::time::Instant::now();
    ShareFetch {
        group: "g".into(),
        member: member.into(),
        policy: POLICY,
        auto_offset: AutoOffset::Earliest,
        demand: Demand { max_records: 100, is_record_limit: false, batch_size: 100, has_records: false },
        max_bytes: 1 << 20,
        at_least_one_batch: true,
        received: now,
        remote_deadline: now,
    }
}

impl Node {
    async fn deliver(&self, fetch: ShareFetch) -> Delivery {
        let (delivery, confirmation) = self.partition.acquire_shared(&fetch).await.unwrap();
        if let Some(confirmation) = confirmation {
            confirmation.wait().await.unwrap();
        }
        delivery
    }

    async fn acquire(&self, fetch: ShareFetch) -> Vec<(Range<i64>, i16)> {
        let delivery = self.deliver(fetch).await;
        delivery.acquired.into_iter().map(|records| (records.offsets, records.delivery_count)).collect()
    }

    fn ack(&self, offsets: Range<i64>, action: Action) -> impl Future<Output = Result<(), ShareError>> {
        self.partition.acknowledge_shared("g", &"a".into(), POLICY, &[(offsets, action)])
    }
}

async fn soon<T>(event: impl Future<Output = T>) -> T {
    tokio::time::timeout(Duration::from_secs(10), event).await.unwrap()
}

#[tokio::test]
async fn simultaneous_acknowledgements_share_an_entry_and_survive_a_restart() {
    let node = Node::start().await;
    node.append(&batch(10)).await.unwrap();
    assert_eq!(node.acquire(fetch("a")).await, [(0..10, 1)]);
    let before = node.partition.start_position().0.index;
    let all =
        [node.ack(0..3, Action::Accept), node.ack(5..6, Action::Release), node.ack(8..10, Action::Reject)];
    futures::future::try_join_all(all).await.unwrap();
    assert_eq!(node.partition.start_position().0.index, before + 1);
    let node = node.restart().await;
    assert_eq!(node.acquire(fetch("b")).await, [(3..5, 1), (5..6, 2), (6..8, 1)]);
    assert_eq!(soon(node.partition.node.dead_letters.take()).await, [GROUP].into());
}

#[tokio::test]
async fn an_inherited_lock_expires_without_a_request_of_any_member() {
    let node = Node::start().await;
    node.append(&batch(3)).await.unwrap();
    node.acquire(fetch("a")).await;
    node.ack(2..3, Action::Accept).await.unwrap();
    let transfer = node.partition.transfer_of_locks("g", Duration::from_secs(1));
    let node = node.restart().await;
    node.append(&batch(1)).await.unwrap();
    node.partition.receive_locks(transfer);
    let is_locked = || {
        node.partition.share_view("g", 100).unwrap().in_flight.iter().any(|records| records.member.is_some())
    };
    assert!(is_locked());
    until("the lock has expired", || !is_locked()).await;
}

#[tokio::test]
async fn the_latest_offset_is_committed_before_an_empty_response() {
    let node = Node::start().await;
    node.append(&batch(3)).await.unwrap();
    assert_eq!(node.acquire(ShareFetch { auto_offset: AutoOffset::Latest, ..fetch("a") }).await, []);
    assert_eq!(node.partition.share_state("g").unwrap().start_offset(), Some(3));
}

#[tokio::test]
async fn a_waiting_fetch_is_woken_by_records_by_an_expired_lock_and_by_the_end_of_the_leadership() {
    let node = Node::start().await;
    let wait = |member: &str| {
        let waiter = Arc::<Waiter>::default();
        (node.partition.clone().wait_shared(&"g".into(), &member.into(), &waiter, 0).unwrap(), waiter)
    };
    assert_eq!(node.acquire(fetch("a")).await, []);
    let (_place, first) = wait("a");
    node.append(&batch(2)).await.unwrap();
    soon(first.hits()).await;
    let policy = SharePolicy { lock_duration: Duration::from_millis(20), ..POLICY };
    assert_eq!(node.acquire(ShareFetch { policy, ..fetch("a") }).await, [(0..2, 1)]);
    let (_place, second) = wait("b");
    soon(second.hits()).await;
    assert_eq!(node.acquire(fetch("b")).await, [(0..2, 2)]);
    let (_place, third) = wait("c");
    assert!(third.hits().now_or_never().is_none());
    node.partition.close();
    soon(third.hits()).await;
    assert!(matches!(node.partition.acquire_shared(&fetch("c")).await, Err(ShareError::NotLeader)));
}

#[tokio::test]
async fn aborted_records_markers_and_gaps_are_finished_without_a_delivery() {
    let node = Node::start().await;
    node.partition.skip_to(node.term(), 1_000_000).await.unwrap();
    append_result(node.partition.append_registered(new_batch(&transactional(9, 0, 0), None), Some(1)))
        .await
        .unwrap();
    node.append(&batch(1)).await.unwrap();
    assert_eq!(node.acquire(fetch("a")).await, [], "the transaction is open");
    let producer = ProducerEpoch { id: 9, epoch: 0 };
    let marker = Marker { producer, outcome: Outcome::Abort, coordinator_epoch: 0, serial: 1 };
    append_result(node.partition.append_marker(NewMarker::Decided { marker, epoch: 0 }, None)).await.unwrap();
    let delivery = node.deliver(fetch("a")).await;
    assert_eq!(delivery.pieces.concat(), served(&batch(1), 1_000_001, node.epoch()));
    node.ack(1_000_001..1_000_002, Action::Accept).await.unwrap();
    let state = node.partition.share_state("g").unwrap();
    assert_eq!((state.start_offset(), state.discarded().count()), (Some(1_000_003), 0));
}

#[tokio::test]
async fn the_state_outlives_its_purged_entries_and_counts_the_deleted_records() {
    let node = Node::start().await;
    node.append(&batch(3)).await.unwrap();
    node.acquire(fetch("a")).await;
    node.ack(0..3, Action::Accept).await.unwrap();
    node.append(&batch(7)).await.unwrap();
    node.partition.propose_log_start(5).await.unwrap();
    node.partition.purge_deleted().await.unwrap();
    let node = node.restart().await;
    assert_eq!(node.acquire(fetch("a")).await, [(5..10, 1)]);
    assert_eq!(node.partition.share_state("g").unwrap().discarded_total(Cause::Retention), 2);
}

#[tokio::test]
async fn a_batch_that_does_not_fit_is_not_acquired() {
    let node = Node::start().await;
    node.append(&large(1_000)).await.unwrap();
    assert_eq!(
        node.acquire(ShareFetch { max_bytes: 500, at_least_one_batch: false, ..fetch("a") }).await,
        []
    );
    assert_eq!(node.acquire(ShareFetch { max_bytes: 500, ..fetch("a") }).await, [(0..1, 1)]);
}

#[tokio::test]
async fn fetches_that_split_and_span_large_entries_get_their_own_batches() {
    let (node, record) = (Node::start().await, large(40_000));
    for _ in 0..3 {
        futures::future::join_all((0..5).map(|_| node.queue(&record))).await;
    }
    assert_eq!(node.entries().len(), 3);
    let demand = Demand { max_records: 3, is_record_limit: true, batch_size: 3, has_records: false };
    for first in (0..15).step_by(3) {
        let delivery = node.deliver(ShareFetch { demand, ..fetch("a") }).await;
        let expected = [0, 1, 2].map(|index| served(&record, first + index, node.epoch()));
        assert!(delivery.pieces.concat() == expected.concat(), "from {first}");
    }
}

#[tokio::test]
async fn records_are_neither_delivered_nor_counted_if_the_leadership_is_not_confirmed() {
    let node = Node::start().await;
    node.acquire(fetch("a")).await;
    node.append(&batch(2)).await.unwrap();
    let (delivery, confirmation) = node.partition.acquire_shared(&fetch("a")).await.unwrap();
    assert_eq!(delivery.acquired.len(), 1, "the records are locked before the round begins");
    node.partition.unsettled.store(true, Ordering::Release);
    assert!(matches!(soon(confirmation.unwrap().wait()).await, Err(ShareError::NotLeader)));
    node.partition.unsettled.store(false, Ordering::Release);
    assert_eq!(node.acquire(fetch("b")).await, [(0..2, 1)]);
}

#[tokio::test]
async fn a_read_does_not_load_a_long_run_of_control_entries() {
    let node = Node::start().await;
    node.append(&batch(1)).await.unwrap();
    for _ in 0..crate::reader::MAX_ENTRIES / 512 {
        let entries =
            (0..512).map(|_| node.partition.propose(node.term(), chronik_log::Control::LogStart(0)));
        futures::future::try_join_all(entries).await.unwrap();
    }
    node.append(&batch(1)).await.unwrap();
    assert_eq!(node.acquire(fetch("a")).await, [(0..1, 1)]);
    assert_eq!(node.acquire(fetch("a")).await, [(1..2, 1)]);
}

#[tokio::test]
async fn a_suspension_waits_for_held_records_and_delivers_nothing_until_it_ends() {
    let node = Node::start().await;
    node.append(&batch(10)).await.unwrap();
    assert_eq!(node.acquire(fetch("a")).await, [(0..10, 1)]);
    let suspension = node.partition.suspend_deliveries(Duration::MAX).unwrap();
    node.append(&batch(10)).await.unwrap();
    assert_eq!(node.acquire(fetch("b")).await, []);
    assert!(futures::FutureExt::now_or_never(suspension.wait_for_members()).is_none());
    node.ack(0..10, Action::Accept).await.unwrap();
    soon(suspension.wait_for_members()).await;
    drop(suspension);
    assert_eq!(node.acquire(fetch("b")).await, [(10..20, 1)]);
    soon(node.partition.suspend_deliveries(Duration::ZERO).unwrap().wait_for_members()).await;
}

#[tokio::test]
async fn a_group_with_a_shorter_timeout_gets_records_while_a_transfer_waits_for_another() {
    let node = Node::start().await;
    let policy = SharePolicy { transfer_timeout: Duration::ZERO, ..POLICY };
    let other = || ShareFetch { group: "other".into(), policy, ..fetch("b") };
    node.append(&batch(10)).await.unwrap();
    assert_eq!(node.acquire(fetch("a")).await, [(0..10, 1)]);
    assert_eq!(node.acquire(other()).await, [(0..10, 1)]);
    let suspension = node.partition.suspend_deliveries(Duration::MAX).unwrap();
    node.append(&batch(10)).await.unwrap();
    assert_eq!(node.acquire(other()).await, [(10..20, 1)]);
    node.ack(0..10, Action::Accept).await.unwrap();
    soon(suspension.wait_for_members()).await;
    node.append(&batch(10)).await.unwrap();
    assert_eq!(node.acquire(other()).await, []);
}
