//! Restores of the state of share groups.

use std::sync::Arc;

use chronik_admin_types::v1::{RestoreRequest, Role};
use chronik_archive::search::Search;
use chronik_backup::restore::shares::ArchivedShares;
use chronik_history::Consequences;
use chronik_metadata::SHARE_GROUP_STATE_ID;
use chronik_node::base::caller::Caller;
use chronik_partition::LivePartition;

use super::{archive, archived_in, is_current, until};
use crate::tests::test_node::TestNode;

/// Restores a topic with two groups as `copy`, and returns its partition.
async fn restore(target: &TestNode, request: RestoreRequest) -> Arc<LivePartition> {
    let node = target.node();
    let report = node
        .archive
        .clone()
        .restore(request, &Caller::unbound(Role::Operator), &Consequences::default())
        .await
        .unwrap();
    assert_eq!((report.groups, report.warnings), (2, Vec::new()));
    let copy = || node.context.metadata.image().topic("copy").cloned();
    until("it is restored", async || copy().is_some_and(|it| it.partitions[0].restoring.is_none())).await;
    target.partition(copy().unwrap().id)
}

#[tokio::test]
async fn a_restored_topic_opens_with_the_state_of_its_share_groups() {
    let dir = tempfile::tempdir().unwrap();
    let alone = TestNode::start(archived_in(dir.path())).await;
    let (node, topic) = (alone.node(), alone.topic("jobs", "-1").await);
    for timestamp in 0..5 {
        alone.append(topic, timestamp).await;
    }
    let original = alone.partition(topic);
    let wait_archived = async |groups: &[&str]| {
        until("the groups are archived", async || {
            let is_archived = archive(&alone).await && is_current(&alone);
            let (store, image) = (node.archive.store().await.unwrap(), node.context.metadata.image());
            let (topics, mut shares) = ([SHARE_GROUP_STATE_ID].into(), ArchivedShares::of([topic]));
            let search = Search::begin(store, image.cluster_id().unwrap(), &topics, None).await.unwrap();
            shares.read(&search).await.unwrap();
            is_archived && shares.snapshots.groups(topic).eq(groups.iter().copied())
        })
        .await;
    };
    original.reset_share("ahead", 9, None).await.unwrap();
    original.reset_share("deleted", 1, None).await.unwrap();
    wait_archived(&["ahead", "deleted"]).await;
    original.reset_share("working", 2, None).await.unwrap();
    original.skip_share("working", std::slice::from_ref(&(3..4)), &[]).await.unwrap();
    original.delete_share("deleted", None).await.unwrap();
    wait_archived(&["ahead", "working"]).await;

    let request =
        RestoreRequest { topic: Some("jobs".into()), new_name: Some("copy".into()), ..Default::default() };
    let copy = restore(&alone, request).await;
    let state =
        |group| copy.share_state(group).map(|it| (it.start_offset(), it.lag(0..5), it.discarded().count()));
    assert_eq!(state("working"), Some((Some(2), Some(2), 1)));
    assert_eq!(state("ahead"), Some((Some(5), Some(0), 0)));
    assert_eq!(state("deleted"), None);

    alone.stop().await;
}
