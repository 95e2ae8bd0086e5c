//! After a majority is permanently lost, one replica continues alone with its log.

use std::sync::Arc;

use chronik_partition::LivePartition;
use chronik_raft::RaftNodeId;

use crate::harness::{Cluster, GROUP, Node, batch, replica, try_open_as, until, wait_for};

/// Starts the group on that node again, as the replica that has taken over the log of the node's first one.
async fn go_on(node: &Node) -> std::io::Result<Arc<LivePartition>> {
    let me = RaftNodeId::new(node.id, 2);
    node.groups.stop(GROUP).await;
    try_open_as(&node.groups, me, vec![me], Some(replica(node.id))).await
}

async fn ready_term(node: &Node) -> u64 {
    until("it leads", || node.partition.ready_term().is_some()).await;
    node.partition.ready_term().unwrap()
}

#[tokio::test]
async fn the_replica_that_is_left_goes_on_with_its_log_and_those_that_come_back_do_not_disturb_it() {
    let mut cluster = Cluster::start().await;
    let (leader, left, other) = cluster.roles().await;
    let old_term = cluster.node(leader).partition.ready_term().unwrap();
    for offset in 0..5 {
        assert_eq!(cluster.node(leader).append(&batch("a")).await, Ok(offset));
    }
    cluster.settle(5).await;
    let before = cluster.node(left).read_all().await;
    cluster.kill(leader).await;
    cluster.kill(other).await;

    let partition = go_on(cluster.node(left)).await.unwrap();
    cluster.nodes[0].partition = partition;
    let term = ready_term(&cluster.nodes[0]).await;
    assert!(term > old_term + 100, "nobody else can have led it");
    assert_eq!(cluster.nodes[0].read_all().await, before);
    assert_eq!(cluster.nodes[0].append(&batch("b")).await, Ok(5));

    let partition = go_on(cluster.node(left)).await.unwrap();
    cluster.nodes[0].partition = partition;
    let again = ready_term(&cluster.nodes[0]).await;
    assert!(again < term + 100, "the group was founded once");

    // The two others are a majority of the old group, but they hear that the group has a leader.
    cluster.revive(leader).await;
    cluster.revive(other).await;
    let hears = |id| cluster.node(id).liveness.leadership(GROUP).is_some_and(|l| l.leader == left);
    until("both hear who leads", || hears(leader) && hears(other)).await;
    assert_eq!(cluster.node(left).append(&batch("c")).await, Ok(6));
    assert_eq!(ready_term(cluster.node(left)).await, again);
}

#[tokio::test]
async fn without_the_log_that_is_left_nothing_begins() {
    let cluster = Cluster::start().await;
    let node = &cluster.nodes[0];
    node.groups.remove(GROUP).await.unwrap();
    let refused = go_on(node).await.err().unwrap();
    assert!(refused.to_string().contains("the log is not here"), "{refused}");
}

#[tokio::test]
async fn a_survivor_that_missed_a_raised_leader_epoch_continues_above_it() {
    let mut cluster = Cluster::start().await;
    let raise = async |cluster: &Cluster, epoch| {
        cluster.leader().await.partition.raise_leader_epoch(epoch).await;
        wait_for("a leader", || cluster.nodes.iter().find_map(|node| node.partition.ready_term())).await
    };
    let can_raise = || cluster.nodes.iter().any(|node| node.partition.can_raise_leader_epoch());
    while raise(&cluster, 3_000).await < 3_000 {
        until("all replicas follow", can_raise).await;
    }
    let (leader, left, other) = cluster.roles().await;
    cluster.kill(left).await;
    let lost_term = raise(&cluster, 50_000).await;
    cluster.kill(leader).await;
    cluster.kill(other).await;

    cluster.revive(left).await;
    cluster.nodes[0].partition = go_on(cluster.node(left)).await.unwrap();
    assert!(ready_term(&cluster.nodes[0]).await > lost_term + 100);
}
