//! New groups start quiesced, and elect their leaders some at a time.

use std::sync::Arc;

use chronik_partition::{LivePartition, PartitionMachine};
use chronik_raft::{Group, GroupId, GroupSpec};
use uuid::Uuid;

use crate::harness::{Cluster, GROUP, Node, replica, until};

/// Starts the node's replica of a new group. The first initial voter is the preferred leader.
async fn found(node: &Node, id: GroupId, founders: [i32; 3]) -> Arc<Group> {
    let partition = LivePartition::new(id, Uuid::nil(), 0, Arc::default());
    let spec = GroupSpec {
        id,
        me: replica(node.id),
        founders: founders.map(replica).into(),
        predecessor: None,
        preference: founders.into(),
        app: Arc::new(PartitionMachine(partition)),
    };
    node.groups.start(spec).await.unwrap()
}

#[tokio::test]
async fn a_founder_knows_the_voters_and_begins_asleep() {
    let cluster = Cluster::start().await;
    let group = found(cluster.node(1), GROUP + 1, [1, 8, 9]).await;
    assert_eq!(group.voters(), [1, 8, 9].map(replica));
    assert_eq!((group.is_quiesced(), group.log().state().vote, group.leads()), (true, None, None));
}

#[tokio::test]
async fn a_founder_that_comes_late_follows_the_leader_that_the_others_have_elected() {
    let (cluster, id) = (Cluster::start().await, GROUP + 1);
    let early = [found(cluster.node(2), id, [1, 2, 3]).await, found(cluster.node(3), id, [1, 2, 3]).await];
    until("one of the two leads", || early.iter().any(|group| group.leads().is_some())).await;
    let late = found(cluster.node(1), id, [1, 2, 3]).await;
    let last = |group: &Arc<Group>| group.log().state().last.map(|id| (id.term, id.index));
    until("it has their log", || last(&late) > Some((0, 0)) && last(&late) == last(&early[0])).await;
}

#[tokio::test]
async fn more_new_groups_than_may_elect_at_a_time_all_get_a_leader() {
    let (cluster, ids) = (Cluster::start().await, GROUP + 1..GROUP + 301);
    let all = ids.clone().flat_map(|id| cluster.nodes.iter().map(move |node| found(node, id, [1, 2, 3])));
    futures::future::join_all(all).await;
    for id in ids {
        until("it is led", || cluster.node(3).liveness.leadership(id).is_some()).await;
    }
    cluster.end().await;
}
