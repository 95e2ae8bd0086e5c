//! Deletes old records of the partitions that this node leads, by the rules of retention.
//!
//! This only moves the log start offset, through the partition's log. Files are deleted when nothing in them
//! is alive. Where old records may be in the object store alone, the local log start offset moves too.
//! Records deleted because the retention was shortened can be undeleted for a while.
//!
//! Must never: touch a topic whose records are not to be deleted (the coordinator's own, or compacted), or propose for thousands
//! of partitions at once. With an archive: let go of what is not there yet.

#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use tokio_util::sync::CancellationToken;
use tracing::{debug, warn};

use super::Maintenance;
use chronik_cluster::now_ms;
use chronik_log::Retention;
use chronik_partition::{Checked, DeleteError, LivePartition};

/// The most partitions whose log start offset is proposed at the same time.
const AT_ONCE: usize = 16;
/// The first round begins at the latest this long after a start, as in Kafka, so that a restart does not delay deletions by a
/// whole interval.
const FIRST: Duration = Duration::from_secs(30);
/// How long retention waits for a quorum; the next round tries again.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The retention by which the records of a partition were deleted.
#[derive(Debug, Clone, Copy)]
pub(super) struct Applied {
    /// All of them.
    to_all: Retention,
    /// Some of them, because it was changed since.
    in_part: Option<Retention>,
}

impl Applied {
    fn all(retention: Retention) -> Self {
        Self { to_all: retention, in_part: None }
    }

    /// Whether `retention` is shorter than before, and nothing was deleted by it yet.
    fn is_first_by(&self, retention: Retention) -> bool {
        retention.is_shorter_than(&self.to_all) && self.in_part != Some(retention)
    }
}

/// Deletes what retention lets go, again and again, until the node stops.
pub(crate) async fn run(maintenance: Arc<Maintenance>, stop: CancellationToken) {
    let interval = maintenance.context.config.upkeep.retention_check_interval;
    let rounds = async {
        tokio::time::sleep(interval.min(FIRST)).await;
        loop {
            maintenance.enforce_retention().await;
            tokio::time::sleep(interval).await;
        }
    };
    tokio::select! {
        () = stop.cancelled() => {}
        () = rounds => {}
    }
}

impl Maintenance {
    pub(crate) async fn enforce_retention(&self) {
        let partitions = futures::stream::iter(self.context.partitions.all());
        let apply = async |partition: Arc<LivePartition>| {
            // Most partitions have nothing to delete and never wait: a round over thousands of them would block the thread.
            tokio::task::yield_now().await;
            self.mark_validated(&partition).await;
            self.delete_expired(&partition).await;
            self.free_disks(&partition).await;
        };
        partitions.for_each_concurrent(AT_ONCE, apply).await;
        self.retentions.lock().retain(|group, _| self.context.partitions.get(*group).is_some());
        self.history.record_deletions();
    }

    /// Lets the replicas drop what is old enough to be in the object store alone.
    async fn free_disks(&self, partition: &LivePartition) {
        // What can be undeleted may not be in the archive, and cannot leave the disks behind later records.
        if partition.ready_term().is_none() || partition.deleted().is_some() {
            return;
        }
        let Some(offset) = self.archived_alone(partition) else { return };
        if offset <= partition.local_log_start_offset() {
            return;
        }
        let image = self.context.metadata.image();
        let Some(topic) = image.topic_by_id(&partition.topic()) else { return };
        let (topic, index) = (&topic.name, partition.index());
        match tokio::time::timeout(TIMEOUT, partition.propose_local_log_start(offset)).await {
            Ok(Ok(local_log_start)) => {
                debug!(
                    topic,
                    partition = index,
                    local_log_start,
                    "local retention removed records; they remain in the archive"
                );
            }
            Ok(Err(DeleteError::NotLeader)) => {}
            Ok(Err(e)) => warn!(topic, partition = index, "local retention cannot remove records: {e}"),
            Err(_) => {
                warn!(
                    topic,
                    partition = index,
                    "local retention cannot remove records: no quorum is responding"
                );
            }
        }
    }

    /// The offset below which records may be in the object store alone.
    pub(super) fn archived_alone(&self, partition: &LivePartition) -> Option<i64> {
        let image = self.context.metadata.image();
        let retention = self.context.local_retention(image.topic_by_id(&partition.topic())?)?;
        Some(partition.expired_locally(retention, now_ms())?.min(self.archive.readable_below(partition)))
    }

    /// Returns the offset below which records may be deleted now, and whether that includes all expired records. It does not if
    /// some are not archived yet, or if their age could not be checked.
    async fn deletable(&self, partition: &LivePartition, retention: Retention) -> (i64, bool) {
        let (now_ms, (first, _)) = (now_ms(), partition.bounds());
        let Some(expired) = partition.expired(retention, now_ms) else { return (first, true) };
        let archived = self.archive.may_delete(partition.id(), expired);
        let Some(oldest_kept) = retention.oldest_kept(now_ms) else { return (archived, archived == expired) };
        let surplus = partition.expired(Retention { ms: None, ..retention }, now_ms).unwrap_or(first);
        match self.check_age(partition, surplus.min(archived)..archived, oldest_kept).await {
            Checked::AllOlder => (archived, archived == expired),
            Checked::NewerAt(offset) => (offset, true),
            Checked::Below(offset) => (offset, false),
        }
    }

    async fn delete_expired(&self, partition: &LivePartition) {
        let image = self.context.metadata.image();
        let Some(topic) = image.topic_by_id(&partition.topic()) else { return };
        let (group, retention) = (partition.id(), self.context.retention(topic));
        if partition.ready_term().is_none() || self.archive.follows_log_start(group) || image.is_linked(group)
        {
            // Its leader, or the cluster that this one follows, deletes what has expired.
            self.retentions.lock().insert(group, Applied::all(retention));
            return;
        }
        let (offset, is_done) = self.deletable(partition, retention).await;
        let (topic, index) = (&topic.name, partition.index());
        let (first, _) = partition.bounds();
        if offset <= first {
            if is_done {
                self.retentions.lock().insert(group, Applied::all(retention));
            }
            return;
        }
        let before = self.retentions.lock().get(&group).copied().unwrap_or(Applied::all(retention));
        let is_kept = before.is_first_by(retention) && self.context.keeps_deleted_records(group);
        let deletion = async {
            if is_kept {
                partition.set_aside(offset, now_ms()).await
            } else {
                partition.propose_log_start(offset).await
            }
        };
        match tokio::time::timeout(TIMEOUT, deletion).await {
            Ok(Ok(log_start)) => {
                let after = if is_done {
                    Applied::all(retention)
                } else {
                    Applied { in_part: Some(retention), ..before }
                };
                self.retentions.lock().insert(group, after);
                debug!(topic, partition = index, log_start, "retention deleted records");
                self.history.note_deletion(topic, index, u64::try_from(log_start - first).unwrap_or(0));
            }
            // The new leader applies retention itself.
            Ok(Err(DeleteError::NotLeader)) => {}
            Ok(Err(e)) => warn!(topic, partition = index, "retention cannot delete records: {e}"),
            Err(_) => {
                warn!(topic, partition = index, "retention cannot delete records: no quorum is responding");
            }
        }
    }
}
