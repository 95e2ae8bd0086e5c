//! Deletes old records of the partitions that this node leads, by the rules of retention.
//!
//! This only moves the log start offset, through the partition's log. Files are deleted when nothing in them
//! is alive. Where old records may be in the object store alone, the local log start offset moves too.
//! Records deleted because the retention was shortened can be undeleted for a while.
//!
//! Must never: touch a topic whose records are not to be deleted (the coordinator's own, or compacted), or propose for thousands
//! of partitions at once. With an archive: let go of what is not there yet.

mod baselines;

use std::sync::Arc;
use std::time::Duration;

use anyhow::anyhow;
use futures::StreamExt;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};
use tracing::debug;

use super::Maintenance;
use super::unvalidated::READ_TIME;
use chronik_cluster::{expiry_ms, now_ms};
use chronik_log::Retention;
use chronik_metadata::Topic;
use chronik_node::base::expiry::ExpiryRule;
use chronik_node::base::partitions::worklist::for_each;
use chronik_node::base::tasks::{RETRY_INTERVAL, Task};
use chronik_partition::{DeleteError, LivePartition};

pub(super) use baselines::Baselines;

/// The most partitions whose log start offset is proposed at the same time.
const AT_ONCE: usize = 16;
/// The first round begins at the latest this long after a start, as in Kafka, so that a restart does not delay deletions by a
/// whole interval.
const FIRST: Duration = Duration::from_secs(30);
/// How often local retention runs for partitions that a link or a restore fills. They can outgrow the disks
/// between two rounds.
const WHILE_FILLED: Duration = Duration::from_secs(2);
/// How long retention waits for a quorum; the next round tries again.
const TIMEOUT: Duration = Duration::from_secs(30);

pub(super) fn start_tasks(maintenance: &Arc<Maintenance>) {
    let tasks = &maintenance.context.tasks;
    tasks.spawn("retention", maintenance, run);
    tasks.spawn("retention changes", maintenance, follow_changes);
    if maintenance.context.config.object_store.is_some() {
        tasks.every(
            "local retention of copies",
            WHILE_FILLED,
            maintenance,
            Maintenance::free_disks_of_copies,
        );
    }
}

async fn run(maintenance: Arc<Maintenance>, task: Task) {
    let interval = maintenance.context.config.upkeep.retention_check_interval;
    let mut pause = interval.min(FIRST);
    loop {
        tokio::time::sleep(pause).await;
        let has_succeeded = task.record(task.pass(maintenance.enforce_retention()).await);
        pause = if has_succeeded { interval } else { interval.min(RETRY_INTERVAL) };
    }
}

async fn follow_changes(maintenance: Arc<Maintenance>, task: Task) {
    let changed = Notify::new();
    // This never waits for a quorum, so that it misses no value of a setting.
    let observing = maintenance.context.follow_metadata(|| {
        maintenance.baselines.lock().observe(&maintenance.context);
        changed.notify_one();
    });
    let storing = async {
        loop {
            changed.notified().await;
            task.pass(maintenance.store_changed_baselines()).await;
            task.succeed();
        }
    };
    tokio::select! { () = observing => {} () = storing => {} }
}

impl Maintenance {
    /// Checks each partition that this node leads once, and deletes its expired records.
    pub async fn enforce_retention(&self) -> anyhow::Result<()> {
        let apply = async |partition: Arc<LivePartition>| {
            // Most partitions have nothing to delete and never wait: a round over thousands of them would block the thread.
            tokio::task::yield_now().await;
            self.mark_validated(&partition).await;
            self.stamp(&partition).await;
            self.delete_expired(&partition).await.and(self.free_disks(&partition).await)
        };
        let result = for_each(self.retention_worklist.due_for_leader(), AT_ONCE, apply).await;
        self.baselines.lock().prune(&self.context);
        self.history.record_deletions();
        result
    }

    async fn free_disks_of_copies(self: Arc<Self>) -> anyhow::Result<()> {
        let image = self.context.metadata.image();
        let linked = image.linked_topics().flat_map(|(topic, _)| &topic.partitions).map(|it| it.group);
        let due: Vec<_> = linked
            .chain(image.restores())
            .filter_map(|group| self.context.partitions.ready_leader(group))
            .filter(|it| self.archived_alone(it) > Some(it.local_log_start_offset()))
            .collect();
        let free = async |partition: Arc<LivePartition>| self.free_disks(&partition).await;
        for_each(due, AT_ONCE, free).await
    }

    /// Lets the replicas drop what is old enough to be in the object store alone.
    async fn free_disks(&self, partition: &LivePartition) -> anyhow::Result<()> {
        // What can be undeleted may not be in the archive, and cannot leave the disks after later records.
        if partition.ready_term().is_none() || partition.deleted().is_some() {
            return Ok(());
        }
        let image = self.context.metadata.image();
        let Some(topic) = image.topic_by_id(&partition.topic()) else { return Ok(()) };
        let Some(retention) = self.context.local_retention(topic) else { return Ok(()) };
        let mut rule = ExpiryRule::of(topic, &self.context.topic_defaults());
        rule.retention = retention;
        let (start, deadline) = (partition.local_log_start_offset(), Instant::now() + READ_TIME);
        let archived = start..self.archive.readable_below(partition);
        let found = partition.find_expired(archived, retention, rule.delay_ms(), expiry_ms(), deadline).await;
        let offset = found.below.max(self.archived_alone(partition).unwrap_or(0));
        if offset <= start {
            return Ok(());
        }
        if let Some(local_log_start) =
            self.propose(partition, partition.propose_local_log_start(offset)).await?
        {
            let (topic, partition) = (&topic.name, partition.index());
            debug!(
                topic,
                partition, local_log_start, "local retention removed records; they remain in the archive"
            );
        }
        Ok(())
    }

    /// Waits for a deletion, and returns the new start. Returns `None` if another node leads now, which applies
    /// retention itself.
    async fn propose(
        &self,
        partition: &LivePartition,
        deletion: impl Future<Output = Result<i64, DeleteError>>,
    ) -> anyhow::Result<Option<i64>> {
        let cause = match timeout(TIMEOUT, deletion).await {
            Ok(Ok(start)) => return Ok(Some(start)),
            Ok(Err(DeleteError::NotLeader)) => return Ok(None),
            Ok(Err(error)) => error.to_string(),
            Err(_) => "no quorum is responding".to_owned(),
        };
        Err(anyhow!("cannot delete records of {}: {cause}", self.name_of(partition)))
    }

    /// The offset below which records may be in the object store alone.
    pub(super) fn archived_alone(&self, partition: &LivePartition) -> Option<i64> {
        let image = self.context.metadata.image();
        let retention = self.context.local_retention(image.topic_by_id(&partition.topic())?)?;
        let expired = partition.expired_from(partition.bounds().0, retention, expiry_ms());
        Some(expired.min(self.archive.readable_below(partition)))
    }

    /// Whether this node leads the partition, and keeps write times and a baseline in its log.
    fn stores_expiry(&self, partition: &LivePartition) -> bool {
        let image = self.context.metadata.image();
        let may_expire =
            |topic: &Topic| !topic.internal || self.context.retention(topic) != Retention::default();
        partition.ready_term().is_some()
            && partition.bounds().1 > 0
            && image.topic_by_id(&partition.topic()).is_some_and(|topic| may_expire(topic))
    }

    /// Dates the records without a timestamp. After a failure, the next round tries again.
    async fn stamp(&self, partition: &LivePartition) {
        if self.stores_expiry(partition) {
            drop(timeout(TIMEOUT, partition.stamp(now_ms)).await);
        }
    }

    /// The partition's [baseline](baselines), if it is known. The caller holds the lock of the log start, and
    /// stores the result.
    fn take_baseline(&self, partition: &LivePartition) -> Option<Retention> {
        let mut baselines = self.baselines.lock();
        baselines.observe(&self.context);
        let changed = baselines.changed.remove(&partition.id());
        let baseline = partition.baseline().or_else(|| baselines.unstored.get(&partition.id()).copied())?;
        Some(changed.map_or(baseline, |changed| baseline.longest(changed)))
    }

    /// Stores the baselines of the partitions whose retention has changed, without waiting for the next round.
    async fn store_changed_baselines(&self) {
        let mut partitions = Vec::new();
        self.baselines.lock().changed.retain(|group, _| {
            self.context.partitions.get(*group).map(|partition| partitions.push(partition)).is_some()
        });
        let store = async |partition: Arc<LivePartition>| {
            let _lock = partition.lock_log_start().await;
            let (baseline, image) = (self.take_baseline(&partition), self.context.metadata.image());
            if let Some(topic) = image.topic_by_id(&partition.topic()) {
                self.store_baseline(&partition, baseline, self.context.retention(topic)).await;
            }
        };
        futures::stream::iter(partitions).for_each_concurrent(AT_ONCE, store).await;
    }

    /// Stores the baseline of a partition from which `retention` has not deleted anything just now.
    async fn store_baseline(
        &self,
        partition: &LivePartition,
        baseline: Option<Retention>,
        retention: Retention,
    ) {
        if partition.ready_term().is_none() {
            return;
        }
        // In an empty log, no record was written under the earlier retention.
        let (start, end) = partition.bounds();
        let baseline =
            baseline.filter(|_| start < end).map_or(retention, |earlier| earlier.longest(retention));
        if !self.stores_expiry(partition) {
            self.baselines.lock().unstored.insert(partition.id(), baseline);
        } else if partition.baseline() != Some(baseline) {
            drop(timeout(TIMEOUT, partition.retain(baseline, 0, None)).await);
        }
    }

    async fn delete_expired(&self, partition: &Arc<LivePartition>) -> anyhow::Result<()> {
        let (_lock, group) = (partition.lock_log_start().await, partition.id());
        if partition.ready_term().is_none() {
            partition.reset_source_silence();
            if partition.deleted().is_some() {
                // The leader may have applied a shorter retention already.
                self.baselines.lock().unstored.remove(&group);
            }
            return Ok(());
        }
        let baseline = self.take_baseline(partition);
        let (image, defaults) = (self.context.metadata.image(), self.context.topic_defaults());
        let Some(topic) = image.topic_by_id(&partition.topic()) else { return Ok(()) };
        if self.archive.follows_log_start(group) || self.context.follows_source(partition, topic, &defaults) {
            // The cluster that this one follows deletes what has expired.
            self.store_baseline(partition, baseline, self.context.retention(topic)).await;
            return Ok(());
        }
        let (rule, first) = (self.context.expiry_rule(partition, topic, &defaults), partition.bounds().0);
        let archived = first..self.archive.may_delete(group, i64::MAX);
        let found = self.context.find_expired(partition, archived, rule, expiry_ms(), 2 * READ_TIME).await;
        if let Some(error) = &found.error {
            self.warn_of_unknown_age(partition, error);
        }
        if found.below <= first {
            // An unknown baseline stays so while expired records wait for the archive or cannot be read.
            if baseline.is_some() || partition.expired_from(first, rule.retention, now_ms()) == first {
                self.store_baseline(partition, baseline, rule.retention).await;
            }
            return Ok(());
        }
        // Without a baseline the retention may have been shortened. If records are set aside already, a plain
        // deletion adds to them.
        let is_shortened =
            baseline.map_or_else(|| partition.deleted().is_none(), |it| rule.retention.is_shorter_than(&it));
        // A linked topic may be the only copy that is left.
        let may_be_last_copy = image.is_linked(group) && partition.deleted().is_none();
        let is_kept = (is_shortened || may_be_last_copy) && self.context.keeps_deleted_records(group);
        let deletion = partition.retain(rule.retention, found.below, is_kept.then(now_ms));
        let deletion = self.context.note_deleted(partition, found.below, deletion);
        if let Some(log_start) = self.propose(partition, deletion).await? {
            let (topic, index) = (&topic.name, partition.index());
            debug!(topic, partition = index, log_start, "retention deleted records");
            self.history.note_deletion(topic, index, u64::try_from(log_start - first).unwrap_or(0));
        }
        Ok(())
    }
}
