//! Busy groups run without openraft, and clients do not notice the transitions.

use std::cell::Cell;
use std::time::Instant;

use chronik_partition::AppendError;
use chronik_raft::transport::{Class, Lane, PeerAddress};
use chronik_raft::{Command, ProposeError, Reply, Timing};
use futures::future::join_all;
use strum::VariantArray;
use tokio::sync::OwnedSemaphorePermit;

use crate::changes::move_to;
use crate::harness::{
    Cluster, GROUP, Node, PATIENCE, TIMING, append_result, batch, open_partition, replica, until, wait_for,
    wake,
};

/// Appends without a pause until the condition holds, and checks that the offsets are consecutive.
async fn append_until(leader: &Node, what: &str, holds: impl Fn() -> bool) {
    let deadline = Instant::now() + PATIENCE;
    while !holds() {
        assert!(Instant::now() < deadline, "not within {PATIENCE:?}: {what}");
        let base = leader.high_watermark();
        let queued: Vec<_> = (0..4).map(|_| append_result(leader.queue(&batch("a"), None))).collect();
        assert_eq!(join_all(queued).await, [0, 1, 2, 3].map(|number| Ok(base + number)));
    }
}

async fn steady() -> (Cluster, (i32, i32, i32)) {
    let cluster = Cluster::start_sleepy().await;
    let all_steady = || cluster.nodes.iter().all(|node| node.group().is_steady());
    append_until(cluster.leader().await, "all are steady", all_steady).await;
    let roles = cluster.roles().await;
    (cluster, roles)
}

/// A cluster whose leader has nothing in flight, so that its next proposal is appended in the steady state.
async fn quiesced() -> (Cluster, (i32, i32, i32)) {
    let (cluster, roles) = steady().await;
    cluster.all_sleep().await;
    (cluster, roles)
}

fn command(value: &str) -> Command {
    Command { count: 1, base: 0, body: batch(value).into() }
}

fn connect(cluster: &Cluster, from: i32, to: i32) {
    let address = cluster.addresses[&to].to_string();
    cluster.node(from).peers.connect(to, &PeerAddress { raft: address.clone(), wal: address });
}

/// Takes the whole byte budget of the leader's stream to the follower, until the result is dropped.
async fn congest(leader: &Node, follower: i32) -> Vec<Option<OwnedSemaphorePermit>> {
    let link = leader.peers.link(follower, Class::Bulk).unwrap();
    futures::future::join_all(Lane::VARIANTS.iter().map(|&lane| link.reserve(lane, usize::MAX))).await
}

#[tokio::test]
async fn a_leader_that_commits_nothing_for_an_unknown_cause_is_replaced() {
    let cluster = Cluster::found(Timing { election: TIMING.election / 4, ..TIMING }, Node::start).await;
    let (old, one, other) = cluster.roles().await;
    // Pings need no budget, so the streams seem to work.
    let _budgets = [congest(cluster.node(old), one).await, congest(cluster.node(old), other).await];
    assert_eq!(cluster.node(old).append(&batch("stuck")).await, Err(AppendError::NotLeader));
    let new = cluster.leader().await;
    assert_ne!(new.id, old);
    assert_eq!(new.append(&batch("b")).await, Ok(0));
}

#[tokio::test]
async fn a_busy_leader_moves_to_openraft_and_back_without_an_election_or_a_failed_append() {
    let (cluster, (leader, ..)) = steady().await;
    let leader = cluster.node(leader);
    let term = leader.group().leads();
    for _ in 0..3 {
        let group = leader.group();
        let confirming = tokio::spawn(wake(group));
        append_until(leader, "openraft has heard a follower", || confirming.is_finished()).await;
        assert_eq!(confirming.await.unwrap(), term);
        append_until(leader, "it is steady again", || leader.group().is_steady()).await;
    }
    cluster.settle(leader.high_watermark()).await;
    cluster.assert_equal_logs().await;
}

#[tokio::test]
async fn a_follower_that_returns_catches_up_while_the_leader_appends() {
    let (mut cluster, (leader, follower, _)) = steady().await;
    cluster.kill(follower).await;
    // More than one message.
    for _ in 0..5 {
        cluster.node(leader).append(&batch(&"x".repeat(500_000))).await.unwrap();
    }
    assert!(!cluster.node(leader).runs_openraft());
    let (group, end) = (cluster.node(leader).group(), cluster.node(leader).high_watermark());
    let term = group.leads().unwrap();
    let producing = tokio::spawn(async move {
        loop {
            group.propose(term, command("b")).await.unwrap();
        }
    });
    cluster.revive(follower).await;
    let has_caught_up = || {
        assert!(!cluster.node(leader).runs_openraft());
        cluster.node(follower).high_watermark() > end
    };
    until("it has caught up", has_caught_up).await;
    until("it is in sync", || cluster.node(leader).isr() == [1, 2, 3]).await;
    producing.abort();
    assert!(producing.await.unwrap_err().is_cancelled());
    cluster.settle(cluster.node(leader).log_end()).await;
    cluster.assert_equal_logs().await;
}

#[tokio::test]
async fn a_congested_follower_delays_no_commit_and_gets_its_backlog_without_openraft() {
    let (cluster, (leader, follower, _)) = quiesced().await;
    let (leader, end) = (cluster.node(leader), cluster.node(leader).high_watermark());
    let budget = congest(leader, follower).await;
    // More than one message.
    for offset in end..end + 5 {
        assert_eq!(leader.append(&batch(&"x".repeat(500_000))).await, Ok(offset));
    }
    assert_eq!(cluster.node(follower).log_end(), end, "an entry was sent without a budget");
    drop(budget);
    let has_caught_up = || {
        assert!(!leader.runs_openraft());
        cluster.node(follower).high_watermark() > end + 5
    };
    append_until(leader, "the follower has caught up", has_caught_up).await;
    cluster.settle(leader.high_watermark()).await;
    cluster.assert_equal_logs().await;
}

#[tokio::test]
async fn a_proposal_waits_in_the_steady_state_while_both_followers_are_congested() {
    let (cluster, (leader, follower, third)) = quiesced().await;
    let (leader, end) = (cluster.node(leader), cluster.node(leader).high_watermark());
    let (group, term) = (leader.group(), leader.group().leads().unwrap());
    let budgets = (congest(leader, follower).await, congest(leader, third).await);
    let mut proposal = Box::pin(group.propose(term, command("b")));
    assert!(futures::poll!(&mut proposal).is_pending());
    let index = group.log().state().last.unwrap().index;
    until("the leader has flushed it", || group.log().is_durable(index)).await;
    assert!(futures::poll!(&mut proposal).is_pending());

    drop(budgets.0);
    assert_eq!(proposal.await.unwrap(), Reply::BaseOffset(end as u64));
    assert_eq!([follower, third].map(|id| cluster.node(id).log_end()), [end + 1, end]);
    assert!(group.is_steady());
}

#[tokio::test]
async fn a_congested_follower_gets_a_snapshot_if_its_backlog_has_been_purged() {
    let (cluster, (leader, follower, _)) = quiesced().await;
    let (leader, follower) = (cluster.node(leader), cluster.node(follower));
    let budget = congest(leader, follower.id).await;
    let second_file = leader.wal.tail_file() + 2;
    while leader.wal.tail_file() < second_file {
        leader.append(&batch(&"x".repeat(100_000))).await.unwrap();
    }
    leader.purge_to_last_file().await;
    let first = leader.first_offset();
    assert!(first > follower.log_end() && leader.group().is_steady());

    drop(budget);
    let end = leader.append(&batch("b")).await.unwrap() + 1;
    cluster.settle(end).await;
    assert_eq!(follower.first_offset(), first);
    assert_eq!(follower.read_from(first).await, leader.read_from(first).await);
}

#[tokio::test]
async fn a_replica_moves_under_load_and_the_new_voters_enter_the_steady_state() {
    let (mut cluster, (leader, stays, leaves)) = steady().await;
    cluster.join(replica(4)).await;
    let (node, goal) = (cluster.node(leader), [leader, stays, 4]);
    let has_moved = Cell::new(false);
    let moving = async {
        move_to(&cluster, &goal.map(replica)).await;
        has_moved.set(true);
    };
    let is_done = || has_moved.get() && goal.iter().all(|id| cluster.node(*id).group().is_steady());
    tokio::join!(moving, append_until(node, "the new voters are steady", is_done));

    // Only the new voter can complete the quorum now.
    cluster.kill(leaves).await;
    cluster.kill(stays).await;
    let end = cluster.node(leader).append(&batch("b")).await.unwrap() + 1;
    cluster.settle(end).await;
    cluster.assert_equal_logs().await;
}

#[tokio::test]
async fn a_proposal_without_a_quorum_is_committed_by_openraft_when_one_follower_is_back() {
    let (cluster, (leader, follower, third)) = quiesced().await;
    let (node, end) = (cluster.node(leader), cluster.node(leader).high_watermark());
    let (group, term) = (node.group(), node.group().leads().unwrap());
    let mut proposal = Box::pin(group.propose(term, command("b")));
    // With both followers stopped and their nodes alive, there is no election, and the leader does not step down.
    for id in [follower, third] {
        cluster.node(id).groups.stop(GROUP).await;
    }
    assert!(futures::poll!(&mut proposal).is_pending());
    assert_eq!(node.log_end(), end + 1, "it was appended in the steady state");
    until("openraft has taken over", || node.runs_openraft()).await;
    assert!(futures::poll!(&mut proposal).is_pending());
    assert_eq!(node.high_watermark(), end);

    let _back = open_partition(&cluster.node(follower).groups, replica(follower)).await;
    assert_eq!(proposal.await.unwrap(), Reply::BaseOffset(end as u64));
}

#[tokio::test]
async fn a_proposal_that_the_next_leader_replaces_fails() {
    let (cluster, (old, follower, third)) = quiesced().await;
    let (node, end) = (cluster.node(old), cluster.node(old).high_watermark());
    let (group, term) = (node.group(), node.group().leads().unwrap());
    for id in [follower, third] {
        node.peers.disconnect(id);
        cluster.node(id).peers.disconnect(old);
    }
    let mut proposal = Box::pin(group.propose(term, command("lost")));
    assert!(futures::poll!(&mut proposal).is_pending());

    let leads =
        || [follower, third].into_iter().find(|id| cluster.node(*id).partition.ready_term().is_some());
    let new = wait_for("another node leads", leads).await;
    assert_eq!(cluster.node(new).append(&batch("kept")).await, Ok(end));
    for id in [follower, third] {
        connect(&cluster, old, id);
        connect(&cluster, id, old);
    }
    assert!(matches!(proposal.await, Err(ProposeError::NotLeader { .. })));
    cluster.settle(end + 1).await;
    cluster.assert_equal_logs().await;
}

#[tokio::test]
async fn a_proposal_fails_when_its_group_is_stopped() {
    let (cluster, (leader, follower, third)) = quiesced().await;
    let (group, term) = (cluster.node(leader).group(), cluster.node(leader).group().leads().unwrap());
    for id in [follower, third] {
        cluster.node(id).groups.stop(GROUP).await;
    }
    let mut proposal = Box::pin(group.propose(term, command("b")));
    assert!(futures::poll!(&mut proposal).is_pending());
    group.shutdown().await;
    assert!(matches!(proposal.await, Err(ProposeError::Stopped { .. })));
}
