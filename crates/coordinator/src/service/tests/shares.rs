//! Share groups, and their state at the leaders of partitions.

use std::collections::BTreeSet;

use futures::future::BoxFuture;
use kafka_protocol::messages::{ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse};

use super::*;
use crate::consumer::Partition;
use crate::share::StateChange;

const T: Uuid = Uuid::from_u128(1);

#[derive(Default)]
struct Leaders {
    start_offsets: Mutex<BTreeMap<Partition, i64>>,
    unavailable: Mutex<BTreeSet<Partition>>,
    /// Changes wait while this is locked.
    gate: tokio::sync::Mutex<()>,
    calls: tokio::sync::Notify,
}

impl SharePartitions for Leaders {
    fn change<'a>(
        &'a self,
        _: &'a str,
        changes: &'a [(Partition, StateChange)],
    ) -> BoxFuture<'a, Vec<Result<(), ResponseError>>> {
        let apply = |(partition, change): &(Partition, StateChange)| {
            let mut offsets = self.start_offsets.lock();
            match change {
                _ if self.unavailable.lock().contains(partition) => {
                    return Err(ResponseError::NotLeaderOrFollower);
                }
                StateChange::Initialize => Some(*offsets.entry(*partition).or_insert(-1)),
                StateChange::InitializeAtStart => Some(*offsets.entry(*partition).or_insert(0)),
                StateChange::Reset(offset) => offsets.insert(*partition, *offset),
                StateChange::Delete => offsets.remove(partition),
            };
            Ok(())
        };
        Box::pin(async move {
            self.calls.notify_one();
            let _gate = self.gate.lock().await;
            changes.iter().map(apply).collect()
        })
    }
}

/// Starts a coordinator that rewrites its log often.
fn start(log: &Arc<Log>, leaders: &Arc<Leaders>) -> Arc<Coordinator<Node>> {
    let config = CoordinatorConfig { superseded_records: 1, ..CoordinatorConfig::default() };
    Arc::new(Coordinator::new(Node::leading(log, 1), config).with_share_partitions(leaders.clone()))
}

async fn beat(c: &Coordinator<Node>, epoch: i32) -> ShareGroupHeartbeatResponse {
    let request = ShareGroupHeartbeatRequest::default().with_group_id(group("g")).with_member_id(text("m"));
    c.call(1, request.with_member_epoch(epoch).with_subscribed_topic_names(Some(vec![topic("t")]))).await
}

/// Rejoins until the member has this many partitions.
async fn receive(c: &Coordinator<Node>, count: usize) {
    for _ in 0..100 {
        let topics = beat(c, 0).await.assignment.unwrap_or_default().topic_partitions;
        if topics.first().is_some_and(|topic| topic.partitions.len() == count) {
            return;
        }
    }
    panic!("the member does not get {count} partitions");
}

#[tokio::test]
async fn an_unavailable_partition_is_assigned_later_by_the_next_coordinator() {
    let (log, leaders) = (Arc::default(), Arc::<Leaders>::default());
    leaders.unavailable.lock().insert((T, 5));
    receive(&start(&log, &leaders), 999).await;
    assert!(!log.starts.lock().is_empty(), "the log was rewritten");
    leaders.unavailable.lock().clear();
    let next = start(&log, &leaders);
    assert_eq!(next.delete_group_named("g".into()).await, Err(ResponseError::NonEmptyGroup));
    assert_eq!(next.set_share_offsets("g", vec![((T, 0), 1)]).await, Err(ResponseError::NonEmptyGroup));
    receive(&next, 1000).await;
    assert_eq!(leaders.start_offsets.lock()[&(T, 5)], -1, "it is no added partition");
    assert_eq!(beat(&next, -1).await.error_code, 0);
    assert_eq!(next.delete_group_named("g".into()).await, Ok(()));
    assert!(leaders.start_offsets.lock().is_empty());
    assert_eq!(start(&log, &leaders).report_one("g").await, Ok(None));
}

#[tokio::test]
async fn an_interrupted_deletion_is_completed_before_the_topic_is_read_again() {
    let (log, leaders) = (Arc::default(), Arc::<Leaders>::default());
    let c = start(&log, &leaders);
    c.set_share_offsets("g", vec![((T, 5), 42)]).await.unwrap();
    leaders.unavailable.lock().insert((T, 5));
    assert_eq!(c.delete_group_named("g".into()).await, Err(ResponseError::CoordinatorNotAvailable));
    leaders.unavailable.lock().clear();
    receive(&start(&log, &leaders), 1000).await;
    assert_eq!(leaders.start_offsets.lock()[&(T, 5)], -1);
}

#[tokio::test]
async fn no_member_joins_during_a_reset_whose_client_has_gone() {
    let leaders = Arc::<Leaders>::default();
    let (c, gate) = (start(&Arc::default(), &leaders), leaders.gate.lock().await);
    tokio::select! {
        _ = c.set_share_offsets("g", vec![((T, 0), 42)]) => panic!("the leaders have not responded"),
        () = leaders.calls.notified() => {}
    }
    assert_eq!(beat(&c, 0).await.error_code, ResponseError::CoordinatorLoadInProgress.code());
    drop(gate);
    receive(&c, 1000).await;
    assert_eq!(leaders.start_offsets.lock()[&(T, 0)], 42);
}

#[tokio::test]
async fn a_deposed_coordinator_changes_no_partition() {
    let leaders = Arc::<Leaders>::default();
    let c = start(&Arc::default(), &leaders);
    c.set_share_offsets("g", vec![((T, 0), 42)]).await.unwrap();
    c.store.is_deposed.store(true, Ordering::SeqCst);
    assert_eq!(c.set_share_offsets("g", vec![((T, 0), 0)]).await, Err(ResponseError::NotCoordinator));
    assert_eq!(leaders.start_offsets.lock()[&(T, 0)], 42);
}

#[tokio::test]
async fn an_id_belongs_to_one_kind_of_group() {
    let (c, not_found) = (start(&Arc::default(), &Arc::default()), ResponseError::GroupIdNotFound.code());
    let commit = async || c.call(9, commit(-1, &text(""), 0, 1)).await.topics[0].partitions[0].error_code;
    assert_eq!((commit().await, beat(&c, 0).await.error_code), (0, not_found));
    c.delete_group_named("g".into()).await.unwrap();
    assert_eq!((beat(&c, 0).await.error_code, commit().await), (0, not_found));
    assert_eq!(join_as(&c, 0, &text("")).await.error_code, ResponseError::InconsistentGroupProtocol.code());
}

#[tokio::test]
async fn a_group_lists_a_deleted_topic_while_it_can_return() {
    let (log, leaders) = (Arc::<Log>::default(), Arc::default());
    start(&log, &leaders).adopt_share_partitions("g", vec![(T, 3)]).await.unwrap();
    log.topics.lock().insert("t".into(), 0);
    log.kept_topics.lock().push(T);
    let c = start(&log, &leaders);
    assert_eq!(c.share_partitions("g").await, Ok(vec![(T, 3)]));
    log.kept_topics.lock().clear();
    c.forget_deleted_topics().await.unwrap();
    assert_eq!(c.share_partitions("g").await, Ok(vec![]));
}

#[tokio::test]
async fn restored_partitions_are_adopted_while_a_member_waits_for_them() {
    let leaders = Arc::<Leaders>::default();
    let (c, _gate) = (start(&Arc::default(), &leaders), leaders.gate.lock().await);
    assert_eq!(beat(&c, 0).await.error_code, 0);
    assert_eq!(c.adopt_share_partitions("g", vec![(T, 3)]).await, Ok(()));
    receive(&c, 1).await;
}

#[tokio::test]
async fn a_topic_that_replaces_a_subscribed_one_is_read_from_its_start() {
    let leaders = Arc::<Leaders>::default();
    let c = start(&Arc::default(), &leaders);
    receive(&c, 1000).await;
    c.store.topics.lock().insert("t".into(), 0);
    assert_eq!(beat(&c, 0).await.error_code, 0);
    c.store.topics.lock().insert("t".into(), 2);
    receive(&c, 1000).await;
    let offsets = leaders.start_offsets.lock();
    assert_eq!([offsets[&(T, 0)], offsets[&(Uuid::from_u128(2), 0)]], [-1, 0]);
}
