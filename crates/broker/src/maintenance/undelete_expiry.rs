//! Permanently deletes the records that could be undeleted, once their time is over or a disk needs the
//! space.
//!
//! Must never: let them be in the way of new records.

use std::sync::Arc;
use std::time::Duration;

use futures::{StreamExt, stream};
use tokio_util::sync::CancellationToken;
use tracing::{debug, info};

use super::Maintenance;
use chronik_cluster::expiry_ms;
use chronik_log::Deleted;
use chronik_partition::LivePartition;

/// How often deleted records are looked for. That costs no I/O.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// How many partitions forget their deleted records at the same time.
const AT_ONCE: usize = 16;

/// Runs until `stop`.
pub(crate) async fn run(maintenance: Arc<Maintenance>, stop: CancellationToken) {
    while stop
        .run_until_cancelled(tokio::time::sleep(maintenance.context.partitions.pace(CHECK_INTERVAL)))
        .await
        .is_some()
    {
        let forget = async |partition: Arc<LivePartition>| {
            if let Some(deleted) = partition.deleted().filter(|_| partition.ready_term().is_some())
                && maintenance.is_over(&partition, deleted)
            {
                match partition.forget_deleted().await {
                    Ok(()) => debug!(group = partition.id(), "deleted records can no longer be undeleted"),
                    Err(e) => {
                        info!(group = partition.id(), "cannot remove deleted records permanently yet: {e}");
                    }
                }
            }
        };
        stream::iter(maintenance.context.partitions.all()).for_each_concurrent(AT_ONCE, forget).await;
    }
}

impl Maintenance {
    fn is_over(&self, partition: &LivePartition, deleted: Deleted) -> bool {
        let within = self.context.config.upkeep.undelete_within.unwrap_or_default();
        expiry_ms().saturating_sub(deleted.at_ms) >= within.as_millis() as i64
            || partition.keeps_too_much(self.archived_alone(partition).unwrap_or(0))
            || !self.context.keeps_deleted_records(partition.id())
    }
}
