//! The limit on starting instances, on a lone node in virtual time.

use std::sync::Arc;

use bytes::Bytes;
use futures::future::join_all;
use tokio::time::sleep;

use super::replicas::{groups, replica, start};
use super::{ME, PEER, TIMING};
use crate::codec::{leader_vote, vote_of};
use crate::core::Phase;
use crate::replica::group::Voted;
use crate::replica::starts::{MAX_BACKGROUND_STARTS, MAX_STARTS};
use crate::wire::{self, envelope::Body};
use crate::{Command, Group, GroupId, Groups};

/// Starts a quiesced leader without a stream to its follower.
async fn start_leader(groups: Groups, id: GroupId) -> Arc<Group> {
    let group = start(groups, id, ME, true).await;
    *group.voted.lock() = Some(Voted::now(&vote_of(1, replica(ME).raw(), true)));
    drop(group.awake().await.unwrap());
    sleep(TIMING.election * 3).await;
    assert!(group.is_quiesced());
    group
}

fn propose(group: Arc<Group>) {
    let command = Command { count: 0, base: 0, body: Bytes::new().into() };
    tokio::spawn(async move { group.propose(1, command).await });
}

fn receive(group: Arc<Group>, message: Body) {
    tokio::spawn(async move { group.handle(message).await });
}

fn count(groups: &Groups, phase: Phase) -> usize {
    groups.all().iter().filter(|group| group.phase() == phase).count()
}

fn vote_request() -> Body {
    let vote = Some(wire::RaftVote { term: 2, node: replica(PEER).raw(), committed: false });
    Body::Vote(wire::Vote { vote, ..wire::Vote::default() })
}

#[tokio::test(start_paused = true)]
async fn every_reason_to_wake_waits_for_a_slot() {
    let groups = groups();
    let leaders = join_all((1..=4).map(|id| start_leader(groups.clone(), id))).await;
    let followers = join_all((5..=9).map(|id| start(groups.clone(), id, PEER, true))).await;
    let starts = leaders[0].node.upgrade().unwrap().common().starts.clone();
    let mut slots = join_all((0..MAX_STARTS).map(|_| starts.slot())).await;

    propose(leaders[0].clone());
    leaders[1].heartbeat();
    let (draining, growing) = (leaders[2].clone(), leaders[3].clone());
    tokio::spawn(async move { draining.hand_over(&[replica(PEER)]).await });
    tokio::spawn(async move { growing.add_learners(&[replica(3)].into()).await });
    followers[0].elect();
    followers[1].take_over();
    let vote = Some(leader_vote(2, replica(PEER).raw()));
    receive(followers[2].clone(), vote_request());
    receive(followers[3].clone(), Body::Append(wire::Append { vote, ..wire::Append::default() }));
    receive(
        followers[4].clone(),
        Body::TransferLeader(wire::TransferLeader { from: vote, to: 0, last: None }),
    );
    let recovering = tokio::spawn(start(groups.clone(), 10, PEER, false));
    sleep(TIMING.heartbeat).await;
    assert_eq!((count(&groups, Phase::Changing), recovering.is_finished()), (9, false));

    // No peer ever responds, and yet one slot serves them all.
    slots.pop();
    sleep(TIMING.heartbeat).await;
    assert_eq!(count(&groups, Phase::Awake), 10);
}

#[tokio::test(start_paused = true)]
async fn leaders_that_lose_their_streams_wake_in_batches_and_delay_no_vote() {
    let (groups, all) = (groups(), MAX_STARTS + 10);
    let leaders = join_all((1..=all).map(|id| start_leader(groups.clone(), id as GroupId))).await;
    leaders.into_iter().for_each(propose);
    sleep(TIMING.heartbeat / 2).await;
    assert_eq!(count(&groups, Phase::Awake), MAX_BACKGROUND_STARTS);

    let waiting = groups.all().into_iter().find(|group| group.is_steady()).unwrap();
    assert!(matches!(waiting.handle(vote_request()).await, Ok(Body::VoteReply(_))));
    assert_eq!(count(&groups, Phase::Awake), MAX_BACKGROUND_STARTS + 1);
    sleep(TIMING.heartbeat * 2).await;
    assert_eq!(count(&groups, Phase::Awake), all);
}

#[tokio::test(start_paused = true)]
async fn a_limited_address_space_delays_wakes_but_prevents_none() {
    let groups = groups();
    let followers = join_all((1..=40).map(|id| start(groups.clone(), id, PEER, true))).await;
    followers[0].node.upgrade().unwrap().common().starts.limit_instances(8);
    // The results hold the instances, so none ends.
    let wakes = followers.into_iter().map(|group| tokio::spawn(async move { group.awake().await }));
    let _held: Vec<_> = wakes.collect();
    sleep(TIMING.heartbeat / 2).await;
    assert_eq!(count(&groups, Phase::Awake), 8);
    sleep(TIMING.heartbeat * 3).await;
    assert_eq!(count(&groups, Phase::Awake), 11);
    sleep(TIMING.heartbeat * 30).await;
    assert_eq!(count(&groups, Phase::Awake), 40);
}
