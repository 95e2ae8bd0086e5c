//! Compaction: of each key of a compacted topic, the last record stays.
//!
//! 1. The leader of a partition finds out how much of the log could be cleaned, by Kafka's rules: what would be in closed segments there
//!    (`segment.bytes`, `segment.ms`), and is older than `min.compaction.lag.ms`. If enough of that is new (`min.cleanable.dirty.ratio`), or
//!    the oldest of it has waited for `max.compaction.lag.ms`, the leader writes into the partition's log how far it is to be cleaned.
//! 2. Each replica cleans its own log up to there, when it has time ([`chronik_partition::CleanedLog`]), one partition after the other.
//! 3. Tombstones go with a later cleaning: after `delete.retention.ms`, and once every replica has removed what they delete. A replica
//!    that is away, and would bring deleted records back, holds them up. Kafka would let them go.
//! 4. When many entries are left with few records, or a small log has transaction markers older than `delete.retention.ms`, the leader
//!    rewrites the records as a [compacted prefix](chronik_log::prefix), and each replica purges the entries.
//!
//! With an archive, only what is in it is cleaned, so that the archive has the state at every point in time.
//!
//! Must never: ask a clock which records go, on any node but the leader; or remove the newest record: consumers wait for its offset.

use std::future::{Ready, ready};
use std::sync::Arc;
use std::time::Duration;

use anyhow::anyhow;
use chronik_util::blocking;
use futures::future::join_all;
use futures::{StreamExt, stream};
use serde::{Deserialize, Serialize};
use tracing::{debug, info};

use super::Maintenance;
use chronik_cluster::calls::{Method, PeerError, json_call};
use chronik_cluster::view::{raft_id, replica};
use chronik_cluster::{expiry_ms, now_ms};
use chronik_log::Cleaning;
use chronik_metadata::{Compaction, Replica, compaction};
use chronik_node::base::tasks::Period;
use chronik_partition::{Checked, Cleanable, CleanedLog, CleaningLimits, LivePartition, PrefixError};
use chronik_raft::GroupId;
use chronik_wal::DiskSpaceLevel;

/// The name of the file that says how far each log is clean.
pub(super) const FILE: &str = "cleaning.json";
/// How often partitions are looked at, unless retention looks more often; Kafka's `log.cleaner.backoff.ms`.
const CHECK_INTERVAL: Duration = Duration::from_secs(15);
/// How soon a replica sees that it has been asked to clean.
const SOON: Duration = Duration::from_secs(1);
/// How long a replica waits until the WAL's newest file is full, if some of what it is to clean is in there.
const FULL_WITHIN_MS: i64 = 60_000;
/// How many partitions are asked about at the same time.
const AT_ONCE: usize = 16;
/// How long another node may take to say how far it is.
const TIMEOUT: Duration = Duration::from_secs(10);

/// How far a replica of this node is clean.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Progress {
    replica: Replica,
    log: CleanedLog,
    /// Since when some of what is to be cleaned is in the WAL's newest file, in ms since the epoch.
    waits_since_ms: Option<i64>,
}

/// Asks a node how far its replica is clean.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct CleanedLogRequest {
    group: GroupId,
    /// The replica that is meant.
    replica: Replica,
}

json_call!(Method::Cleaned, CleanedLogRequest => CleanedLog);

/// Cleaning may take hours, so the requests of the leaders have a task of their own.
pub(super) fn start_tasks(maintenance: &Arc<Maintenance>) {
    let interval = maintenance.context.config.upkeep.retention_check_interval.min(CHECK_INTERVAL);
    let tasks = &maintenance.context.tasks;
    tasks.every("compaction requests", interval, maintenance, async |it| it.request_compactions().await);
    tasks.every("compaction", Period::with_long_passes(interval.min(SOON)), maintenance, async |it| {
        it.clean_all().await
    });
}

/// Whether it is worth while to clean now.
fn is_due(cleanable: &Cleanable, compaction: &Compaction, now_ms: i64) -> bool {
    let Cleanable { dirty_bytes, bytes, since_ms, .. } = *cleanable;
    let waited_ms = since_ms.map_or(0, |since_ms| now_ms.saturating_sub(since_ms));
    let dirty_millionths = dirty_bytes.saturating_mul(1_000_000) / bytes.max(1);
    let ratio = f64::from(u32::try_from(dirty_millionths).unwrap_or(u32::MAX)) / 1_000_000.0;
    ratio >= compaction.min_dirty_ratio || waited_ms >= compaction.max_lag_ms
}

/// Whether the replicas have all records on their disks.
fn is_all_local(partition: &LivePartition) -> bool {
    partition.local_log_start_offset() <= partition.first_kept()
}

impl Maintenance {
    /// The partitions of compacted topics on this node.
    fn compacted(&self) -> Vec<(Arc<LivePartition>, Compaction)> {
        let image = self.context.metadata.image();
        let defaults = self.context.topic_defaults().at(&image, Some(self.context.id()));
        let mut compacted = Vec::new();
        for topic in image.topics() {
            let Some(compaction) = compaction(topic, &defaults) else { continue };
            let here =
                topic.partitions.iter().filter_map(|partition| self.context.partitions.get(partition.group));
            compacted.extend(here.map(|partition| (partition, compaction)));
        }
        compacted
    }

    /// Asks for all cleanings that are due in partitions that this node leads.
    pub async fn request_compactions(&self) {
        let request = async |(partition, compaction): (Arc<LivePartition>, Compaction)| {
            self.request_cleaning(&partition, &compaction).await;
        };
        stream::iter(self.compacted()).for_each_concurrent(AT_ONCE, request).await;
    }

    /// Cleans what this node's replicas were asked to clean, one after the other.
    pub async fn clean_all(&self) -> anyhow::Result<()> {
        let mut result = Ok(());
        let (image, defaults) = (self.context.metadata.image(), self.context.topic_defaults());
        for partition in self.cleaning_worklist.due(|partition| partition.cleaning().is_some()) {
            // A scrub needs this even if the topic is no longer compacted.
            partition.note_clean(&self.progress(&partition).unwrap_or_default());
            let topic = partition.cleaning().and(image.topic_by_id(&partition.topic()));
            let Some(compaction) = topic.and_then(|topic| compaction(topic, &defaults)) else { continue };
            // A follower may still be catching up after a snapshot.
            if let Some(end) = partition.ready_term().and_then(|_| partition.lost_prefix_end()) {
                let name = self.name_of(&partition);
                result = Err(anyhow!(
                    "the leader of {name} has lost the compacted records before offset {end}; see the known issues"
                ));
                continue;
            }
            let Some(_lock) = partition.try_lock_log() else { continue };
            result = result.and(self.clean(&partition, &compaction).await);
            if let Err(e) = self.remove_dead_entries(&partition, &compaction).await {
                info!(group = partition.id(), "cannot remove the log entries of compacted records: {e}");
            }
        }
        self.cleaned.retain(|group| self.context.partitions.get(group).is_some());
        result
    }

    /// If this node leads the partition, requests that all replicas clean what is due.
    async fn request_cleaning(&self, partition: &LivePartition, compaction: &Compaction) {
        // A new order would void the chunks of a prefix that is being written.
        if partition.ready_term().is_none() || partition.try_lock_log().is_none() {
            return;
        }
        let (id, expiry_ms) = (partition.id(), expiry_ms());
        let before = partition.cleaning().unwrap_or_default();
        let Compaction { segment_ms, segment_bytes, min_lag_ms, max_lag_ms, .. } = *compaction;
        let at_most = self.archive.may_delete(id, i64::MAX);
        let limits = CleaningLimits { at_most, segment_ms, segment_bytes, min_lag_ms, max_lag_ms };
        let due = partition
            .cleanable(limits, expiry_ms, |cleanable| is_due(cleanable, compaction, expiry_ms))
            .await;
        let due = due.inspect_err(|error| self.warn_of_unknown_age(partition, error)).ok().flatten();
        let mut below = due.map_or(before.below, |due| due.until);
        if compaction.min_lag_ms > 0 {
            let dirty = before.below.max(partition.bounds().0)..below;
            let oldest_kept = expiry_ms.saturating_sub(compaction.min_lag_ms).saturating_add(1);
            if let Checked::NewerAt(offset) | Checked::Below(offset) =
                self.check_age(partition, dirty, oldest_kept).await
            {
                below = offset;
            }
        }
        let next_tombstones = before.next_tombstones.min(partition.bounds().1 - 1);
        let has_tombstones = || self.progress(partition).is_some_and(|log| log.tombstones > 0);
        // Records that are only in the archive cannot be cleaned, so the tombstones that delete them have to stay.
        let may_go = next_tombstones > before.tombstones
            && is_all_local(partition)
            && expiry_ms.saturating_sub(before.since_ms) >= compaction.tombstones_ms
            && (below > before.next_tombstones || has_tombstones())
            && self.is_clean_everywhere(partition, before.next_tombstones).await;
        let tombstones = if may_go { next_tombstones } else { before.tombstones };
        if (below, tombstones) == (before.below, before.tombstones) {
            return;
        }
        // An undo reads the order under this lock, and must not be followed by one under the earlier settings.
        let _lock = partition.lock_log_start().await;
        let (image, defaults) = (self.context.metadata.image(), self.context.topic_defaults());
        let topic = image.topic_by_id(&partition.topic());
        if topic.and_then(|topic| chronik_metadata::compaction(topic, &defaults)) != Some(*compaction) {
            return;
        }
        match tokio::time::timeout(TIMEOUT, partition.propose_cleaning(below, tombstones, now_ms())).await {
            Ok(Ok(())) => debug!(group = id, below, tombstones, "requested log compaction"),
            Ok(Err(e)) => info!(group = id, "cannot request log compaction: {e}"),
            Err(_) => info!(group = id, "cannot request log compaction: no quorum is responding"),
        }
    }

    /// Whether all replicas, those that are being added among them, have cleaned their logs up to this offset.
    async fn is_clean_everywhere(&self, partition: &LivePartition, below: i64) -> bool {
        let Some(group) = partition.group() else { return false };
        // After a recovery, replicas join the group with their old logs, which may have records that the tombstones delete.
        if self.context.metadata.image().partition(group.id()).is_none_or(|(.., it)| it.is_recovering()) {
            return false;
        }
        let members = group.members();
        let all = members.voters().into_iter().chain(members.learners);
        let others: Vec<_> = all.filter(|replica| *replica != group.me()).collect();
        if !others.iter().all(|other| self.context.liveness.is_alive(other.broker())) {
            return false;
        }
        let responses = others.into_iter().map(|other| {
            let question = CleanedLogRequest { group: group.id(), replica: replica(other) };
            self.context.caller.call_node(other.broker(), question, TIMEOUT)
        });
        let is_clean =
            |log: Option<CleanedLog>| log.is_some_and(|log| log.below >= below && log.unreadable == 0);
        let logs = join_all(responses).await;
        logs.into_iter().all(|log| log.is_ok_and(|log| is_clean(Some(log))))
            && is_clean(self.progress(partition))
    }

    /// How far this node's replica is clean.
    fn progress(&self, partition: &LivePartition) -> Option<CleanedLog> {
        let me = replica(partition.group()?.me());
        self.cleaned.of(partition.id()).filter(|progress| progress.replica == me).map(|progress| progress.log)
    }

    /// Answers the leader of a partition.
    pub fn report_cleaned(
        self: Arc<Self>,
        question: CleanedLogRequest,
    ) -> Ready<Result<CleanedLog, PeerError>> {
        let CleanedLogRequest { group, replica } = question;
        let partition = self.context.partitions.get(group);
        let is_meant = |partition: &Arc<LivePartition>| {
            partition.group().is_some_and(|group| group.me() == raft_id(replica))
        };
        let progress = partition.filter(is_meant).and_then(|partition| self.progress(&partition));
        ready(progress.ok_or_else(|| "the replica does not run on this node, or was never cleaned".into()))
    }

    /// Rewrites the compacted prefix if this node leads and that is worthwhile, and purges what a prefix replaces.
    async fn remove_dead_entries(
        &self,
        partition: &LivePartition,
        compaction: &Compaction,
    ) -> Result<(), PrefixError> {
        let is_possible = is_all_local(partition);
        let order = partition.cleaning().filter(|order| is_possible && partition.cleaned().fulfils(order));
        if let Some((order, term)) = order.zip(partition.ready_term()) {
            // A replica with a full disk accepts control entries, and chunks are large ones.
            let has_space = |broker| self.context.liveness.room(broker) == DiskSpaceLevel::Ample;
            let voters = partition.group().map_or_default(|group| group.voters());
            let all_have_space =
                || self.context.has_room() && voters.iter().all(|voter| has_space(voter.broker()));
            let has_waited = expiry_ms().saturating_sub(order.since_ms) >= compaction.tombstones_ms;
            let old_markers = if has_waited { order.next_tombstones } else { order.tombstones };
            partition.rewrite_prefix(term, order.below, old_markers, all_have_space).await?;
        }
        partition.purge_before_prefix(self.context.groups.wal()).await
    }

    /// Cleans this node's replica as far as its leader has asked for.
    async fn clean(&self, partition: &LivePartition, compaction: &Compaction) -> anyhow::Result<()> {
        let Some((order, group)) = partition.cleaning().zip(partition.group()) else { return Ok(()) };
        let (id, me, now_ms) = (partition.id(), replica(group.me()), now_ms());
        let before = self.progress(partition).unwrap_or_default();
        partition.note_clean(&before);
        if before.fulfils(&order) {
            return Ok(());
        }
        let wal = self.context.groups.wal();
        let log = partition.clean(wal, before).await;
        let log = log.map_err(|e| anyhow!("cannot compact {}: {e}", self.name_of(partition)))?;
        let is_done = log.fulfils(&order);
        let waited = self.cleaned.of(id).and_then(|progress| progress.waits_since_ms);
        let waits_since_ms = (!is_done).then(|| waited.unwrap_or(now_ms));
        let Cleaning { below, tombstones, .. } = order;
        let progress = Progress { replica: me, log, waits_since_ms };
        if self.cleaned.of(id) != Some(progress) {
            debug!(
                group = id,
                below,
                tombstones,
                reached = log.below,
                "cleaned the log of a compacted topic"
            );
            self.cleaned.note(id, progress);
            let cleaned = self.cleaned.clone();
            blocking::run(move || cleaned.save()).await;
        }
        let max_wait_ms = FULL_WITHIN_MS.min(compaction.segment_ms).min(compaction.max_lag_ms);
        if waits_since_ms.is_some_and(|since_ms| now_ms.saturating_sub(since_ms) >= max_wait_ms)
            && partition.is_being_written(wal, below - 1)
        {
            wal.end_file(wal.tail_file());
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cleaning_is_due_when_enough_is_new_or_has_waited_for_long() {
        let compaction = Compaction {
            min_lag_ms: 0,
            max_lag_ms: 1_000,
            min_dirty_ratio: 0.5,
            tombstones_ms: 0,
            segment_bytes: 0,
            segment_ms: 0,
        };
        let cleanable = |dirty_bytes, since_ms| Cleanable { until: 1, bytes: 100, dirty_bytes, since_ms };
        assert!(is_due(&cleanable(50, None), &compaction, 5_000));
        assert!(!is_due(&cleanable(49, None), &compaction, 5_000));
        assert!(!is_due(&cleanable(1, Some(4_001)), &compaction, 5_000));
        assert!(is_due(&cleanable(1, Some(4_000)), &compaction, 5_000));
    }
}
