//! Permanently deletes the records that could be undeleted, once their time is over or a disk needs the
//! space.
//!
//! Must never: let them be in the way of new records.

use std::sync::Arc;
use std::time::Duration;

use anyhow::anyhow;
use tracing::debug;

use super::Maintenance;
use chronik_cluster::expiry_ms;
use chronik_log::Deleted;
use chronik_node::base::partitions::worklist::for_each;
use chronik_node::base::tasks::Task;
use chronik_partition::LivePartition;

/// How often deleted records are looked for. That costs no I/O.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// How many partitions forget their deleted records at the same time.
const AT_ONCE: usize = 16;

pub(super) async fn run(maintenance: Arc<Maintenance>, task: Task) {
    let worklist = maintenance.context.partitions.worklist();
    loop {
        tokio::time::sleep(CHECK_INTERVAL).await;
        let due = worklist.due(|partition| partition.deleted().is_some());
        task.record(
            task.pass(for_each(due, AT_ONCE, |partition| maintenance.forget_if_over(partition))).await,
        );
    }
}

impl Maintenance {
    async fn forget_if_over(&self, partition: Arc<LivePartition>) -> anyhow::Result<()> {
        if let Some(deleted) = partition.deleted().filter(|_| partition.ready_term().is_some())
            && self.is_over(&partition, deleted)
        {
            let result = partition.forget_deleted().await;
            result.map_err(|e| {
                anyhow!("cannot remove the deleted records of {}: {e}", self.name_of(&partition))
            })?;
            debug!(group = partition.id(), "deleted records can no longer be undeleted");
        }
        Ok(())
    }

    fn is_over(&self, partition: &LivePartition, deleted: Deleted) -> bool {
        let within = self.context.config.upkeep.undelete_within.unwrap_or_default();
        expiry_ms().saturating_sub(deleted.at_ms) >= within.as_millis() as i64
            || partition.keeps_too_much(self.archived_alone(partition).unwrap_or(0))
            || !self.context.keeps_deleted_records(partition.id())
    }
}
