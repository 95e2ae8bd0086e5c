//! The limit on starting instances, on a lone node in virtual time.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chronik_wal::disk::MemoryDisk;
use chronik_wal::{Options, Threads, Wal};
use futures::future::join_all;
use tokio::time::sleep;

use super::{ME, PEER, TIMING, lone_node};
use crate::codec::{entry_to_wal, leader_vote, vote_of};
use crate::core::Phase;
use crate::replica::group::Voted;
use crate::replica::starts::{MAX_BACKGROUND_STARTS, MAX_STARTS};
use crate::storage::bootstrap::bootstrap;
use crate::types::{Entry, EntryPayload, log_id};
use crate::wire::{self, envelope::Body};
use crate::{Applied, Command, Group, GroupId, GroupSpec, Groups, RaftNodeId, Reply, Runtimes, StateMachine};

struct Stateless;

impl StateMachine for Stateless {
    fn apply(&self, _: &Applied<'_>) -> Option<Reply> {
        Some(Reply::None)
    }

    fn encode(&self) -> Bytes {
        Bytes::new()
    }

    fn end_offset(&self) -> u64 {
        0
    }

    fn reset(&self) {}

    fn restore(&self, _: &[u8]) -> io::Result<()> {
        Ok(())
    }
}

fn replica(broker: i32) -> RaftNodeId {
    RaftNodeId::new(broker, 1)
}

fn groups() -> Groups {
    let options =
        Options { disk: Arc::new(MemoryDisk::default()), threads: Threads::None, ..Options::default() };
    let (wal, runtimes) = (Wal::open(Path::new("/wal"), options).unwrap().0, Runtimes::current(1));
    let writer = wal.clone();
    tokio::spawn(async move {
        loop {
            while writer.step() {}
            sleep(Duration::from_millis(1)).await;
        }
    });
    let (peers, liveness) = lone_node(&runtimes);
    Groups::new(wal, peers, liveness, TIMING, &runtimes, [].into()).unwrap()
}

/// Starts a replica with one entry of term 1, which `leader` has won.
async fn start(groups: Groups, id: GroupId, leader: i32, is_committed: bool) -> Arc<Group> {
    let (log, founders) = (groups.wal().group(id), vec![replica(ME), replica(PEER)]);
    bootstrap(&log, &founders).await.unwrap();
    let leader = replica(leader).raw();
    let entry = entry_to_wal(Entry { log_id: log_id(1, 1), payload: EntryPayload::Blank }, leader);
    log.save_vote(chronik_wal::Vote { term: 1, leader, committed: true }, Box::new(drop)).unwrap();
    log.append(vec![entry.clone()], Box::new(drop)).unwrap();
    if is_committed {
        log.save_committed(entry.id).unwrap();
    }
    let (me, app) = (replica(ME), Arc::new(Stateless));
    groups
        .start(GroupSpec { id, me, founders, predecessor: None, preference: Vec::new(), app })
        .await
        .unwrap()
}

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
