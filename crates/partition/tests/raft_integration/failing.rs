//! A replica whose storage fails, in part or altogether.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use chronik_partition::AppendError;
use chronik_raft::liveness::Liveness;
use chronik_raft::transport::{Dialer, PeerAddress, Peers};
use chronik_raft::{Groups, RaftNodeId, Runtimes};
use chronik_wal::{Entry, LogId, Options, Wal};
use uuid::Uuid;

use crate::harness::{
    CLUSTER, Cluster, GROUP, TIMING, batch, open_partition, replica, try_open_partition, until, wait_for,
};

/// Flips a bit of the value in every file that contains it: while space is given back, the value may be in two files for a
/// moment. Returns the files, with the positions of the bit's byte.
fn damage(dir: &Path, value: &[u8]) -> Vec<(File, u64)> {
    let mut damaged = Vec::new();
    for file in std::fs::read_dir(dir).unwrap().map(|file| file.unwrap().path()) {
        let Ok(content) = std::fs::read(&file) else { continue };
        if let Some(at) = content.windows(value.len()).position(|bytes| bytes == value) {
            let file = File::options().write(true).open(file).unwrap();
            file.write_all_at(&[value[0] ^ 1], at as u64).unwrap();
            damaged.push((file, at as u64));
        }
    }
    assert!(!damaged.is_empty(), "the value is in no file of {}", dir.display());
    damaged
}

#[tokio::test]
async fn a_leader_whose_storage_fails_says_so_and_another_takes_over() {
    let cluster = Cluster::start().await;
    let old = cluster.leader().await;
    assert_eq!(old.append(&batch("a")).await, Ok(0));
    old.wal.close().unwrap();
    assert_eq!(old.append(&batch("b")).await, Err(AppendError::NotLeader));
    until("nothing of it runs", || old.groups.get(GROUP).is_none()).await;
    assert_eq!(old.group().leads(), None);
    for node in &cluster.nodes {
        let another_leads = || node.liveness.leadership(GROUP).is_some_and(|l| l.leader != old.id);
        until("all know another leader", another_leads).await;
    }
    assert_eq!(cluster.leader().await.append(&batch("c")).await, Ok(1));
}

#[tokio::test]
async fn a_replica_whose_core_has_ended_is_started_again_in_its_place() {
    let mut cluster = Cluster::start().await;
    let old = cluster.leader().await.id;
    assert_eq!(cluster.node(old).append(&batch("a")).await, Ok(0));
    cluster.node(old).group().shutdown().await;
    until("nothing of it runs", || cluster.node(old).groups.get(GROUP).is_none()).await;
    assert_eq!(cluster.leader().await.append(&batch("b")).await, Ok(1));

    let groups = cluster.node(old).groups.clone();
    let partition = open_partition(&groups, replica(old)).await;
    cluster.nodes.iter_mut().find(|node| node.id == old).unwrap().partition = partition;
    assert_eq!(cluster.leader().await.append(&batch("c")).await, Ok(2));
    cluster.settle(3).await;
    cluster.assert_equal_logs().await;
}

#[tokio::test]
async fn a_follower_that_lacks_what_the_leader_cannot_read_waits_and_all_others_go_on() {
    let needle = "a value that is easily found in a file";
    let mut cluster = Cluster::start_sleepy().await;
    let (_, _, late) = cluster.roles().await;
    cluster.kill(late).await;
    assert_eq!(cluster.leader().await.append(&batch(needle)).await, Ok(0));
    // More than the WAL keeps in memory.
    for _ in 0..10 {
        cluster.leader().await.append(&batch(&"x".repeat(1_000_000))).await.unwrap();
    }
    cluster.settle(11).await;
    // openraft reads what it sends before it waits for the next try: only a group that sleeps has no sound copy on its way.
    cluster.all_sleep().await;
    // The value is corrupt on both nodes, so that neither can read it as the leader.
    let dirs = cluster.nodes.iter().map(|node| cluster.dir.path().join(replica(node.id).to_string()));
    let damaged: Vec<_> = dirs.flat_map(|dir| damage(&dir, needle.as_bytes())).collect();

    cluster.revive(late).await;
    let found = || cluster.nodes.iter().find_map(|node| node.group().log().damaged_entry());
    let found = wait_for("it is read for the follower that is back", found).await;
    let end = cluster.leader().await.append(&batch("more")).await.unwrap() + 1;
    let waiting = cluster.node(late);
    assert!(waiting.group().log().state().next_index() <= found, "nothing damaged is sent");
    assert!(cluster.nodes.iter().all(|node| node.groups.get(GROUP).is_some()), "no core has ended");

    for (file, at) in damaged {
        file.write_all_at(&needle.as_bytes()[..1], at).unwrap();
    }
    until("it has everything", || waiting.high_watermark() == end).await;
    let read = waiting.partition.read(0, 1, true).await.unwrap().pieces.concat();
    assert!(read.windows(needle.len()).any(|bytes| bytes == needle.as_bytes()));
    cluster.end().await;
}

/// The groups of a node that knows no other nodes.
fn alone(dir: &Path) -> Groups {
    let (wal, recovered) = Wal::open(dir, Options::with_file_size(1 << 20)).unwrap();
    let runtimes = Runtimes::current(1);
    let liveness = Liveness::new(1, TIMING, &runtimes);
    let events = Arc::new(liveness.clone());
    let peers = Peers::new(1, CLUSTER.into(), Uuid::nil(), Dialer::default(), events, &runtimes);
    Groups::new(wal, peers, liveness, TIMING, &runtimes, recovered.app_states).unwrap()
}

#[tokio::test]
async fn a_damaged_log_is_kept_however_often_its_replica_is_started() {
    let (dir, copy) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let joined_later = RaftNodeId::new(1, 5);
    let groups = alone(dir.path());
    open_partition(&groups, joined_later).await;
    groups.stop(GROUP).await;
    for (index, value) in (0..).zip(["a value to be found", "and one behind it"]) {
        let id = LogId { term: 1, leader: 2, index };
        let entry =
            Entry { id, kind: 1, count: 0, base: 0, body: Bytes::from_static(value.as_bytes()).into() };
        let (sender, receiver) = tokio::sync::oneshot::channel();
        let done = Box::new(|result| drop(sender.send(result)));
        groups.wal().group(GROUP).append(vec![entry], done).unwrap();
        receiver.await.unwrap().unwrap();
    }
    // Copy the files as a kill would leave them.
    for file in std::fs::read_dir(dir.path()).unwrap().map(|file| file.unwrap()) {
        if file.file_name().to_string_lossy().ends_with(".wal") {
            std::fs::copy(file.path(), copy.path().join(file.file_name())).unwrap();
        }
    }
    damage(copy.path(), b"a value to be found");

    let groups = alone(copy.path());
    for _ in 0..3 {
        assert!(try_open_partition(&groups, joined_later).await.is_err());
        assert!(groups.wal().group(GROUP).is_quarantined(), "its votes and entries must not be forgotten");
    }
    open_partition(&groups, RaftNodeId::new(1, 6)).await;
    assert!(!groups.wal().group(GROUP).is_quarantined(), "another replica has taken its place");
}

/// The others may have had a later leader meanwhile, which claims nothing now. The old one would tell clients where the log ended in its time.
#[tokio::test]
async fn a_leader_that_was_cut_off_goes_on_when_replicas_respond_and_not_when_it_hears_their_nodes() {
    let mut cluster = Cluster::start().await;
    let (leader, silent, dead) = cluster.roles().await;
    cluster.node(silent).groups.stop(GROUP).await;
    cluster.kill(dead).await;
    let (leader, address) = (cluster.node(leader), cluster.addresses[&silent].to_string());
    leader.peers.disconnect(silent);
    until("it steps aside", || leader.group().leads().is_none()).await;

    leader.peers.connect(silent, &PeerAddress { raft: address.clone(), wal: address });
    let has_looked = || leader.liveness.alive_for(silent) > Some(TIMING.heartbeat * 10);
    until("it has heard the node for some heartbeats", has_looked).await;
    assert_eq!(leader.group().leads(), None);

    let back = open_partition(&cluster.node(silent).groups, replica(silent)).await;
    until("one of them leads", || leader.partition.ready_term().or(back.ready_term()).is_some()).await;
}
