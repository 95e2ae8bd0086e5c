//! Groups whose members and leaders change.

use std::collections::{BTreeSet, HashSet};
use std::time::Duration;

use chronik_raft::RaftNodeId;
use chronik_raft::membership::{Goal, Step, next_step};

use crate::harness::{Cluster, Node, batch, replica, until};

/// Lets the leader take one step towards these voters. Returns true when there is nothing left to do.
async fn advance(cluster: &Cluster, goal: &[RaftNodeId]) -> bool {
    let leader = cluster.leader().await;
    let group = leader.group();
    let replication = group.replication().unwrap_or_default();
    let caught_up =
        |id: RaftNodeId| replication.followers.iter().any(|f| f.node == id && f.matched == replication.last);
    let learners = BTreeSet::new();
    let goal = Goal { voters: goal, learners: &learners, min_in_sync: 1 };
    match next_step(group.me(), &group.members(), &goal, caught_up) {
        Step::Done => return true,
        Step::AddLearners(ids) => group.add_learners(&ids).await.unwrap(),
        Step::ChangeVoters(ids) => drop(group.change_voters(&ids).await),
        Step::DropLearners(ids) => group.drop_learners(&ids).await.unwrap(),
        Step::HandOver(transfer_targets) => assert!(group.hand_over(&transfer_targets).await),
        Step::Await(_) => tokio::task::yield_now().await,
    }
    false
}

pub(crate) async fn move_to(cluster: &Cluster, goal: &[RaftNodeId]) {
    while !advance(cluster, goal).await {}
}

async fn produce(node: &Node, count: i64) -> i64 {
    let mut last = 0;
    for _ in 0..count {
        last = node.append(&batch("value")).await.unwrap();
    }
    last + 1
}

#[tokio::test]
async fn a_newcomer_gets_the_whole_log_and_the_one_it_replaces_is_out() {
    let mut cluster = Cluster::start().await;
    let (leader, stays, leaves) = cluster.roles().await;
    let end = produce(cluster.node(leader), 10).await;
    cluster.join(replica(4)).await;
    move_to(&cluster, &[replica(leader), replica(stays), replica(4)]).await;

    let voters: BTreeSet<_> = [leader, stays, 4].map(replica).into();
    assert_eq!(cluster.node(leader).group().members().voters(), voters);
    cluster.kill(leaves).await;
    let end = end + i64::from(cluster.leader().await.append(&batch("more")).await.is_ok());
    cluster.settle(end).await;
    cluster.assert_equal_logs().await;
}

#[tokio::test]
async fn all_replicas_can_be_exchanged_the_leader_among_them() {
    let mut cluster = Cluster::start().await;
    let end = produce(cluster.leader().await, 10).await;
    for id in [4, 5, 6] {
        cluster.join(replica(id)).await;
    }
    move_to(&cluster, &[replica(5), replica(4), replica(6)]).await;
    for id in [1, 2, 3] {
        cluster.kill(id).await;
    }
    let offset = cluster.leader().await.append(&batch("after")).await;
    assert_eq!(offset, Ok(end));
    cluster.settle(end + 1).await;
    cluster.assert_equal_logs().await;
}

#[tokio::test]
async fn a_replica_that_left_comes_back_as_another_one_with_an_empty_log() {
    let mut cluster = Cluster::start().await;
    let (leader, stays, away) = cluster.roles().await;
    produce(cluster.node(leader), 5).await;
    move_to(&cluster, &[replica(leader), replica(stays)]).await;
    cluster.kill(away).await;
    let end = produce(cluster.leader().await, 5).await;

    let back = RaftNodeId::new(away, 2);
    cluster.join(back).await;
    move_to(&cluster, &[replica(leader), replica(stays), back]).await;
    cluster.settle(end).await;
    cluster.assert_equal_logs().await;
}

#[tokio::test]
async fn a_leader_without_a_majority_cannot_say_that_it_leads_one() {
    let mut cluster = Cluster::start().await;
    let (leader, one, other) = cluster.roles().await;
    let group = cluster.node(leader).group().clone();
    let term = group.leads();
    assert!(term.is_some());
    assert_eq!(group.leads_a_majority().await, term);
    cluster.kill(one).await;
    assert_eq!(group.leads_a_majority().await, term, "two of three are one");
    cluster.kill(other).await;
    assert_eq!(group.leads_a_majority().await, None);
}

async fn has_whole_log(cluster: &Cluster, leader: i32, follower: i32) {
    let replication = || cluster.node(leader).group().replication();
    until("it has the log", || replication().is_some_and(|it| it.matched(replica(follower)) == it.last))
        .await;
}

#[tokio::test]
async fn a_leader_keeps_its_term_if_the_target_of_a_transfer_lags() {
    let mut cluster = Cluster::start().await;
    let (leader, target, _) = cluster.roles().await;
    cluster.kill(target).await;
    let leader = cluster.node(leader);
    assert_eq!(leader.append(&batch("a")).await, Ok(0));
    assert!(!leader.group().hand_over(&[replica(target)]).await);
    assert_eq!(leader.append(&batch("b")).await, Ok(1));
}

#[tokio::test]
async fn a_leader_whose_heir_is_dead_does_not_stay_mute() {
    let mut cluster = Cluster::start().await;
    let (leader, target, _) = cluster.roles().await;
    has_whole_log(&cluster, leader, target).await;
    cluster.kill(target).await;
    assert!(cluster.node(leader).group().hand_over(&[replica(target)]).await, "another one takes it");
    until("it is known", || cluster.node(leader).group().leads().is_none()).await;
    assert_eq!(cluster.leader().await.append(&batch("a")).await, Ok(0));
}

#[tokio::test]
async fn a_hand_over_goes_on_though_its_caller_is_gone() {
    let mut cluster = Cluster::start().await;
    let (leader, target, _) = cluster.roles().await;
    has_whole_log(&cluster, leader, target).await;
    cluster.kill(target).await;
    let group = cluster.node(leader).group();
    let transfer_targets = [replica(target)];
    drop(tokio::time::timeout(Duration::from_millis(10), group.hand_over(&transfer_targets)).await);
    until("another one leads", || group.leads().is_none()).await;
    assert_eq!(cluster.leader().await.append(&batch("a")).await, Ok(0));
}

#[tokio::test]
async fn a_leader_without_a_successor_is_replaced_once_the_others_are_back() {
    let mut cluster = Cluster::start().await;
    let (leader, target, third) = cluster.roles().await;
    has_whole_log(&cluster, leader, target).await;
    cluster.kill(target).await;
    cluster.kill(third).await;
    assert!(!cluster.node(leader).group().hand_over(&[replica(target)]).await, "nobody is there");
    cluster.revive(target).await;
    cluster.revive(third).await;
    assert_eq!(cluster.leader().await.append(&batch("a")).await, Ok(0));
}

/// Appends until every node has begun two more WAL files, and lets all nodes purge their logs up to the file that holds the last
/// entry. Returns the end of the log.
async fn fill_and_purge(cluster: &Cluster) -> i64 {
    let leader = cluster.leader().await;
    let first = leader.wal.tail_file();
    let large = batch(&"x".repeat(100_000));
    let mut end = leader.high_watermark();
    while cluster.nodes.iter().any(|n| n.wal.tail_file() < first + 2) {
        end = leader.append(&large).await.unwrap() + 1;
    }
    cluster.settle(end).await;
    for node in &cluster.nodes {
        node.purge_to_last_file().await;
    }
    end
}

#[tokio::test]
async fn a_newcomer_behind_the_purge_point_gets_the_state_there_and_then_the_log() {
    let mut cluster = Cluster::start().await;
    let (leader, stays, _) = cluster.roles().await;
    let end = fill_and_purge(&cluster).await;
    cluster.join(replica(4)).await;
    move_to(&cluster, &[replica(leader), replica(stays), replica(4)]).await;
    cluster.settle(end).await;

    let (old, new) = (cluster.node(leader), cluster.node(4));
    assert!(old.first_offset() > 0);
    assert_eq!(new.first_offset(), old.first_offset(), "it begins where its leader's log begins");
    let from = new.first_offset();
    assert_eq!(new.read_from(from).await, old.read_from(from).await);
    // The records are there before the last change of membership is, and the state says how far it has been applied.
    until("both have the same state", || new.partition.encoded_state() == old.partition.encoded_state())
        .await;
}

#[tokio::test]
async fn a_follower_that_was_away_while_the_others_purged_catches_up_and_survives_a_restart() {
    let mut cluster = Cluster::start().await;
    let (_, _, away) = cluster.roles().await;
    cluster.kill(away).await;
    fill_and_purge(&cluster).await;
    let end = fill_and_purge(&cluster).await;
    cluster.revive(away).await;
    cluster.settle(end).await;
    assert!(cluster.node(away).first_offset() > 0);

    cluster.kill(away).await;
    cluster.revive(away).await;
    let offset = cluster.leader().await.append(&batch("after")).await.unwrap();
    cluster.settle(offset + 1).await;
    let states = || cluster.nodes.iter().map(|n| n.partition.encoded_state()).collect::<HashSet<_>>();
    until("all have the same state", || states().len() == 1).await;
}
