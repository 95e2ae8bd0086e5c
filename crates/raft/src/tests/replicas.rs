//! Replicas on a lone node, whose disk is in memory.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chronik_wal::disk::MemoryDisk;
use chronik_wal::{Options, Threads, Wal};
use tokio::time::sleep;

use super::{ME, PEER, TIMING, lone_node};
use crate::codec::entry_to_wal;
use crate::storage::bootstrap::bootstrap;
use crate::types::{Entry, EntryPayload, log_id};
use crate::{Applied, Group, GroupId, GroupSpec, Groups, RaftNodeId, Reply, Runtimes, StateMachine};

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

pub(super) fn replica(broker: i32) -> RaftNodeId {
    RaftNodeId::new(broker, 1)
}

pub(super) fn groups() -> Groups {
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
pub(super) async fn start(groups: Groups, id: GroupId, leader: i32, is_committed: bool) -> Arc<Group> {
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
