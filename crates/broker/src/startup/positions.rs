//! Stores what the streams have shown of WAL [positions](chronik_raft::transport::positions): those of the peers, and
//! a loss on this node.

use std::time::Duration;

use chronik_cluster::identity::{DataDir, Identity};
use chronik_raft::transport::Positions;
use chronik_util::blocking;
use chronik_wal::Wal;
use tokio_util::sync::CancellationToken;
use tracing::error;

use super::StartError;
use chronik_node::base::tasks::Task;

/// A node that is killed forgets the positions of at most this long.
const STORE_INTERVAL: Duration = Duration::from_secs(1);

/// Returns the positions with which a node starts.
pub(super) fn load(data_dir: &DataDir, wal: &Wal, identity: &Identity) -> Positions {
    let peers = data_dir.peer_positions().unwrap_or_else(|error| {
        error!("starting without the positions of the other nodes; the file is replaced: {error}");
        std::collections::BTreeMap::new()
    });
    Positions::new(wal.clone(), identity.incarnation, identity.directory_id, peers)
}

/// Stores the positions of the peers when they have changed, and a last time at `stop`.
pub(super) async fn store(data_dir: DataDir, positions: Positions, task: Task, stop: CancellationToken) {
    let mut stored = positions.peers();
    while !stop.is_cancelled() {
        stop.run_until_cancelled(tokio::time::sleep(STORE_INTERVAL)).await;
        let current = positions.peers();
        if current == stored {
            task.succeed();
            continue;
        }
        let (data_dir, copy) = (data_dir.clone(), current.clone());
        if blocking::run(move || data_dir.store_peer_positions(copy)).await.is_some_and(|it| task.record(it))
        {
            stored = current;
        }
    }
}

/// Waits until this node is known to have lost writes, and records that for its next start.
pub(super) async fn loss(positions: &Positions, wal: &Wal) -> StartError {
    let (evidence, wal) = (positions.loss().await, wal.clone());
    match blocking::run(move || wal.record_lost_writes()).await {
        Some(Err(error)) => error.into(),
        _ => StartError::LostWrites(evidence),
    }
}
