//! Archives the last records and settings before a node stops.
//!
//! The other nodes archive theirs too. An upload needs a claim in the metadata, and this stop may end its majority.
//!
//! Must never: keep a node from stopping.

use std::sync::Arc;
use std::time::Duration;

use chronik_cluster::calls::{Method, PeerError, json_call};
use chronik_raft::GroupId;
use chronik_util::retry::Backoff;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;
use tracing::warn;

use crate::{Archive, ArchiveError};

const FLUSH_TIMEOUT: Duration = Duration::from_secs(5);

/// Asks a node to archive what it has now.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct FlushRequest;

json_call!(Method::FlushArchive, FlushRequest => ());

impl Archive {
    /// Archives the settings, and the records that are committed by now, on all running nodes.
    pub async fn flush(self: &Arc<Self>) {
        let context = &self.context;
        if context.config.object_store.is_none() {
            return;
        }
        let is_peer = |id: &i32| *id != context.id() && context.liveness.is_alive(*id);
        let peers = context.metadata.image().brokers().keys().copied().filter(is_peer).collect();
        let others = context.caller.call_nodes(peers, FlushRequest, FLUSH_TIMEOUT);
        // Each node logs its own failure.
        drop(tokio::join!(self.clone().flush_here(FlushRequest), others));
    }

    /// Archives the settings and the partitions that this node leads.
    pub async fn flush_here(self: Arc<Self>, _: FlushRequest) -> Result<(), PeerError> {
        if !self.is_identified() || self.pause_cause().is_some() {
            return Ok(());
        }
        let flush = async {
            self.round(&mut *self.last_settings.lock().await).await?;
            // Many records skip the tail, and the task for segments uploads them.
            let due: Vec<_> = self.uploads.lock().iter().map(|(group, it)| (*group, it.claimed)).collect();
            let is_safe = |(group, end): &(GroupId, i64)| {
                self.uploads.lock().get(group).is_none_or(|it| it.safe >= *end)
            };
            Backoff::POLL.until(|| due.iter().all(is_safe)).await;
            Ok::<_, ArchiveError>(())
        };
        if !matches!(timeout(FLUSH_TIMEOUT, Box::pin(flush)).await, Ok(Ok(()))) {
            warn!("a node stops, and the archive may lack this node's last records");
        }
        Ok(())
    }
}
