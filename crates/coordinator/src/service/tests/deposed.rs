//! A coordinator that has been deposed and does not know it.

use chronik_log::NewMarker;
use kafka_protocol::messages::{ConsumerGroupDescribeRequest, ConsumerGroupHeartbeatRequest};

use super::*;
use crate::transactions::{Cluster, Partitions, TransactionCoordinator};

const NOT_COORDINATOR: i16 = ResponseError::NotCoordinator.code();

/// Returns a deposed coordinator, and the member of its group.
async fn deposed() -> (Arc<Coordinator<Node>>, JoinGroupResponse) {
    let (node, c) = single_node();
    let (joined, _) = one_member(&c).await;
    node.is_deposed.store(true, Ordering::SeqCst);
    (c, joined)
}

fn fetch_groups(names: impl IntoIterator<Item = String>) -> OffsetFetchRequest {
    let one = |name: String| OffsetFetchRequestGroup::default().with_group_id(group(&name));
    OffsetFetchRequest::default().with_groups(names.into_iter().map(one).collect())
}

#[tokio::test]
async fn it_reports_neither_offsets_nor_groups() {
    let (c, _) = deposed().await;
    for name in ["g", "unknown"] {
        let (id, ids) = (|| group(name), || vec![group(name)]);
        let codes = [
            c.call(7, OffsetFetchRequest::default().with_group_id(id())).await.error_code,
            c.call(8, fetch_groups([name.to_owned()])).await.groups[0].error_code,
            c.call(5, DescribeGroupsRequest::default().with_groups(ids())).await.groups[0].error_code,
            c.call(0, ConsumerGroupDescribeRequest::default().with_group_ids(ids())).await.groups[0]
                .error_code,
            c.offset_delete(OffsetDeleteRequest::default().with_group_id(id())).await.error_code,
            code(c.delete_group_named(name.to_owned()).await),
            code(c.report_one(name).await.map(drop)),
        ];
        assert_eq!(codes, [NOT_COORDINATOR; 7], "{name}");
    }
    let listed = c.call(5, ListGroupsRequest::default()).await;
    assert_eq!(listed.error_code, ResponseError::CoordinatorLoadInProgress.code());
}

#[tokio::test]
async fn it_neither_rejects_members_nor_returns_assignments() {
    let (c, joined) = deposed().await;
    let newer = joined.clone().with_member_id(text("joined-at-the-successor"));
    let leave =
        LeaveGroupRequest::default().with_group_id(group("g")).with_member_id(newer.member_id.clone());
    let consumer =
        ConsumerGroupHeartbeatRequest::default().with_group_id(group("other")).with_member_id(text("m"));
    let client = Client { id: "client", host: "/10.0.0.1", api_version: 1 };
    let codes = [
        c.call(4, heartbeat(&newer)).await.error_code,
        c.call(4, heartbeat(&joined).with_generation_id(2)).await.error_code,
        c.call(8, commit(2, &joined.member_id, 0, 1)).await.topics[0].partitions[0].error_code,
        join_as(&c, 5, &newer.member_id).await.error_code,
        c.call(3, sync(&joined, "")).await.error_code,
        c.call(2, leave).await.error_code,
        c.consumer_heartbeat(client, consumer.with_member_epoch(3), Arc::new(|_| true)).await.error_code,
    ];
    assert_eq!(codes, [NOT_COORDINATOR; 7]);
}

#[tokio::test]
async fn heartbeats_and_commits_are_not_confirmed_and_reads_once_per_partition() {
    let (node, c) = single_node();
    let (joined, _) = one_member(&c).await;
    node.confirmations.store(0, Ordering::SeqCst);
    assert_eq!(c.call(4, heartbeat(&joined)).await.error_code, 0);
    assert_eq!(c.call(8, commit(1, &joined.member_id, 0, 1)).await.topics[0].partitions[0].error_code, 0);
    assert_eq!(node.confirmations.load(Ordering::SeqCst), 0);
    let fetched = c.call(8, fetch_groups((0..100).map(|n| n.to_string()))).await;
    assert!(fetched.groups.iter().all(|group| group.error_code == 0));
    assert_eq!(node.confirmations.load(Ordering::SeqCst), u64::from(PARTITIONS));
}

#[tokio::test]
async fn absent_groups_are_confirmed_once_per_partition() {
    let (node, c) = single_node();
    one_member(&c).await;
    node.confirmations.store(0, Ordering::SeqCst);
    let ids: Vec<_> = (0..100).map(|n| group(&n.to_string())).collect();
    assert_eq!(c.are_absent(&ids).await, [true; 100]);
    assert_eq!(node.confirmations.load(Ordering::SeqCst), u64::from(PARTITIONS));
    let mixed: Vec<_> = (0..10_000).map(|n| group(if n % 3 == 0 { "g" } else { "other" })).collect();
    assert!(c.are_absent(&mixed).await.into_iter().eq((0..10_000).map(|n| n % 3 != 0)));
    node.is_deposed.store(true, Ordering::SeqCst);
    assert_eq!(c.are_absent(&ids).await, [false; 100]);
}

#[tokio::test]
async fn it_does_not_deny_that_a_transactional_id_exists() {
    struct Unused;

    impl Cluster for Unused {
        async fn unused_producer_id(&self) -> Result<i64, ResponseError> {
            unreachable!("no producer is initialized")
        }

        async fn write_markers(&self, _: NewMarker, _: Partitions) {}

        fn topic_id(&self, _: &str) -> Option<uuid::Uuid> {
            None
        }

        fn is_held(&self, _: &str) -> bool {
            false
        }
    }

    let node = Node::leading(&Arc::default(), 1);
    let c =
        TransactionCoordinator::new(node.clone(), Arc::new(Unused), 1000, Duration::from_hours(1), 1 << 20);
    assert_eq!(c.describe("t").await.err(), Some(ResponseError::TransactionalIdNotFound));
    node.is_deposed.store(true, Ordering::SeqCst);
    assert_eq!(c.describe("t").await.err(), Some(ResponseError::NotCoordinator));
}

#[tokio::test]
async fn a_leader_with_stale_metadata_reports_no_offsets() {
    let (node, c) = single_node();
    assert_eq!(commit_simple(&c, 8, 0, 42).await, 0);
    node.is_cut_off.store(true, Ordering::SeqCst);
    let codes = [
        c.call(7, OffsetFetchRequest::default().with_group_id(group("g"))).await.error_code,
        c.call(8, fetch_groups(["g".to_owned()])).await.groups[0].error_code,
    ];
    assert_eq!(codes, [ResponseError::CoordinatorNotAvailable.code(); 2]);
}
