//! Keeps the histories of copied clusters apart, each in its [timeline](chronik_metadata::timelines).
//!
//! - [`claims`]: whether the timeline is still this history's;
//! - [`location`]: whether the cluster runs where it ran before;
//! - [`fence`]: whether a standby has taken its place;
//! - this module: beginning the next one, and what its partitions [inherit](chronik_archive::inherit);
//! - [`commands`]: `backup resume` and `backup abandon`.
//!
//! Must never: change a timeline that the cluster has left, unless it is abandoned and unused.

pub(super) mod claims;
mod commands;
mod fence;
mod location;

use std::sync::Arc;
use std::time::Duration;

use chronik_util::retry::Backoff;
use futures::{StreamExt, stream};
use tokio::time::{Instant, sleep};
use tracing::{info, warn};

use super::Archive;
use super::live_log::LeaderLog;
use super::remote_read::read_scope;
use super::upload::{MOMENT, UPLOAD_INTERVAL};
use chronik_archive::inherit::SharedSegments;
use chronik_archive::{PartitionKey, Store, StoreError, fences, names, timelines};
use chronik_cluster::now_ms;
use chronik_metadata::timelines::{CLONE_PREFIX, EarlierTimeline, Fork, TimelineChange, owner_of};
use chronik_metadata::{Command, Outcome};
use chronik_node::base::tasks::Task;
use chronik_partition::LivePartition;

const PROPOSAL_TIMEOUT: Duration = Duration::from_secs(3);
/// How often a standby checks whether its primary has begun another timeline.
const SUCCESSOR_CHECK_INTERVAL: Duration = Duration::from_mins(1);
/// How many partitions inherit at the same time. Each holds one object in memory.
const AT_ONCE: usize = 3;
/// How many partitions share one entry of the metadata log.
const PER_PROPOSAL: usize = 64;
/// The key of this task's errors.
pub(super) const TIMELINES: &str = "timelines";

pub(super) async fn run(archive: Arc<Archive>, task: Task) {
    archive.confirm_location_early().await;
    let mut checked = Instant::now();
    loop {
        let recorded = archive.record_fences().await;
        let result = match archive.fork() {
            Some(fork) => archive.leave_timeline(fork).await,
            None => task.long_pass(archive.inherit_segments()).await,
        };
        let result = result.and(recorded);
        let pause = if result.is_ok() { MOMENT } else { UPLOAD_INTERVAL };
        archive.record_upload(&task, TIMELINES, result.map_err(Into::into));
        if checked.elapsed() >= SUCCESSOR_CHECK_INTERVAL {
            archive.check_followed_timeline().await;
            checked = Instant::now();
        }
        sleep(pause).await;
    }
}

impl Archive {
    /// Why this node changes nothing in the store, with the remedy; `None` if it archives.
    pub(super) fn pause_cause(&self) -> Option<StoreError> {
        let is_relocated = self.is_location_confirmed() == Some(false);
        self.check_not_paused()
            .err()
            .or_else(|| is_relocated.then(|| StoreError::Paused(self.unconfirmed_cause().to_owned())))
    }

    /// Fails with the cause and the remedy if the cluster must leave its timeline.
    pub(super) fn check_not_paused(&self) -> Result<(), StoreError> {
        let Some(fork) = self.fork() else { return Ok(()) };
        let cause = match fork {
            Fork::Rollback => "this cluster was rolled back",
            Fork::Clone => "this cluster is a clone",
            Fork::Divergence | Fork::SuspectedClone => {
                "the archive has another history of this cluster, as after a rollback or in a clone"
            }
        };
        let remedy = match fork {
            Fork::Clone => "to archive to a new timeline, run chronikctl backup resume",
            Fork::SuspectedClone => {
                "to archive to a new timeline, run chronikctl backup resume --clone, or --moved if this cluster has \
                 replaced the original"
            }
            _ if self.is_location_confirmed() == Some(false) => self.unconfirmed_cause(),
            Fork::Rollback | Fork::Divergence => "a new timeline begins automatically",
        };
        Err(StoreError::Paused(format!("{cause}; {remedy}")))
    }

    /// Whether a partition has yet to inherit its segments. It uploads nothing until then.
    pub(super) fn is_inheriting(&self, partition: &LivePartition) -> bool {
        self.context.metadata.image().timelines().source(partition.topic(), partition.index()).is_some()
    }

    async fn change_timelines(&self, current: &str, change: TimelineChange) -> Result<Outcome, StoreError> {
        let command = Command::ChangeTimelines { current: current.to_owned(), change };
        let proposed = self.context.metadata.propose(command, PROPOSAL_TIMEOUT).await;
        proposed.map_err(|error| StoreError::Paused(error.to_string()))
    }

    /// Stops the other nodes' uploads too. The metadata leader then begins the next timeline, if that needs no decision.
    async fn leave_timeline(&self, fork: Fork) -> Result<(), StoreError> {
        self.uploads.lock().clear();
        let image = self.context.metadata.image();
        let Some(current) = image.timeline() else {
            return Ok(());
        };
        if image.timelines().fork().is_none() && self.fork().is_some() {
            self.change_timelines(current, TimelineChange::Diverge(fork)).await?;
        } else if !fork.awaits_operator() && self.check_location().await? && self.context.leads_metadata() {
            self.begin_timeline(current, false, false).await?;
        }
        Ok(())
    }

    /// Begins the timeline after `current`, and returns its name. The name of a clone's shows that it has another owner.
    async fn begin_timeline(
        &self,
        current: &str,
        is_clone: bool,
        dry_run: bool,
    ) -> Result<String, StoreError> {
        let (store, image) = (self.store().await?, self.context.metadata.image());
        store.check_declared_mounts().await?;
        store.check_marker().await?;
        let cluster = image.cluster_id().unwrap_or_default();
        let is_first = (!image.shares_id_with(current) || image.archive_id().is_none())
            && store.folders(cluster).await?.is_empty();
        // A retry chooses the same name.
        let suffix = twox_hash::XxHash3_64::oneshot_with_seed(self.writer.process, current.as_bytes()) as u32;
        let name = if is_first {
            cluster.to_owned()
        } else if is_clone && image.shares_id_with(current) {
            format!("{cluster}.{CLONE_PREFIX}{suffix:08x}")
        } else {
            format!("{}.{suffix:08x}", image.timeline_owner().unwrap_or(cluster))
        };
        if !dry_run {
            let last_write_ms = timelines::last_write_ms(&store, current).await?;
            if let Some(id) = image.archive_id() {
                store.write(&names::marker(&name, id), Vec::new()).await?;
            }
            // The disks of a rollback may be older than the promotion of a standby.
            if owner_of(&name) == owner_of(current) {
                for fence in fences::list(&store, current).await? {
                    store.write(&names::fence(&name, &fence), Vec::new()).await?;
                }
            }
            let begin = TimelineChange::Begin { name: name.clone(), now_ms: now_ms(), last_write_ms };
            self.change_timelines(current, begin).await?;
            warn!(left = current, timeline = name, "the archive continues in a new timeline");
            // Until its first claim records a location, any copy could take the timeline over. The next round reports a failure.
            if let Ok(store) = self.own_store().await {
                drop(self.claim(&store, &name).await);
            }
        }
        Ok(name)
    }

    /// Lets the partitions that this node leads inherit, the smallest first.
    async fn inherit_segments(&self) -> Result<(), StoreError> {
        let image = self.context.metadata.image();
        let led = |(topic, index): PartitionKey| {
            let group = image.topic_by_id(&topic)?.partitions.get(index as usize)?.group;
            self.context.partitions.ready_leader(group)
        };
        let mut due: Vec<_> = image
            .timelines()
            .earlier()
            .iter()
            .flat_map(EarlierTimeline::partitions)
            .filter_map(led)
            .collect();
        let Some(timeline) = image.timeline().filter(|_| !due.is_empty()) else { return Ok(()) };
        due.sort_by_cached_key(|partition| partition.bytes_from(0));
        // An upload to the earlier timeline must not count as progress in this one.
        Backoff::fixed(MOMENT).until(self.writes.barrier()).await;
        let (store, mut result) = (self.own_store().await?, Ok(()));
        for partitions in due.chunks(PER_PROPOSAL) {
            let _write = self.writes.begin();
            self.claim(&store, timeline).await?;
            let inherit =
                async |partition: Arc<LivePartition>| self.inherit(&store, timeline, &partition).await;
            let all: Vec<_> =
                stream::iter(partitions.to_vec()).map(inherit).buffer_unordered(AT_ONCE).collect().await;
            let done = all.iter().flatten().flatten().copied().collect();
            self.change_timelines(timeline, TimelineChange::Inherit(done)).await?;
            result = result.and(all.into_iter().try_for_each(|one| one.map(drop)));
        }
        result
    }

    /// Returns the partition if it has now inherited its segments.
    async fn inherit(
        &self,
        store: &Store,
        timeline: &str,
        partition: &LivePartition,
    ) -> Result<Option<PartitionKey>, StoreError> {
        // The local log start precedes the fork only if no earlier leader had finished when it was read.
        let (key, scope) = ((partition.topic(), partition.index()), read_scope(partition));
        let image = self.context.current_image().await.map_err(|error| StoreError::Paused(error.message))?;
        let source = image.timelines().source(key.0, key.1).filter(|_| image.topic_by_id(&key.0).is_some());
        let Some((source, term)) = source.zip(partition.ready_term()) else { return Ok(None) };
        self.uploads.lock().remove(&partition.id());
        if scope.first_kept == partition.bounds().1 {
            return Ok(Some(key));
        }
        let log = LeaderLog { context: &self.context, group: partition.id() };
        let shared = SharedSegments::find(store, &source.name, key, scope, &log).await?;
        // Every leader chooses the same names, so that a later one resumes the copy.
        let max_term = partition.epoch_of(shared.end - 1).map_or(term, |epoch| epoch as u64);
        shared.copy_to(store, timeline, max_term).await?;
        Ok((partition.local_log_start_offset() <= shared.end.max(partition.first_kept())).then_some(key))
    }

    /// Deletes the timelines that were abandoned by `until_ms`, unless a cluster still uses them.
    pub(super) async fn delete_abandoned(
        &self,
        store: &Store,
        now_ms: i64,
        until_ms: i64,
    ) -> Result<(), StoreError> {
        let image = self.context.metadata.image();
        let restored_from = |group| Some(&image.restoring(group)?.cluster);
        for earlier in image.abandoned_timelines() {
            let is_needed = earlier.at_ms > until_ms
                || image.inherits_from(earlier)
                || image.restores().any(|group| restored_from(group) == Some(&earlier.name));
            if !is_needed && timelines::is_deletable(store, earlier, now_ms).await? {
                timelines::delete(store, &earlier.name).await?;
                let forget = TimelineChange::Forget(earlier.name.clone());
                self.change_timelines(image.timeline().unwrap_or_default(), forget).await?;
                info!(timeline = earlier.name, "deleted an abandoned timeline from the archive");
            }
        }
        Ok(())
    }

    /// A warning if the cluster of this timeline has continued in another one.
    pub(super) async fn successor_warning(&self, timeline: &str) -> Result<Option<String>, StoreError> {
        timelines::successor_warning(&self.store().await?, timeline).await
    }

    /// A standby cannot follow its primary into a new timeline, because it may have records from after the fork.
    async fn check_followed_timeline(&self) {
        let image = self.context.metadata.image();
        let warning = match image.following().filter(|_| self.context.leads_metadata()) {
            Some(followed) => self.successor_warning(followed).await,
            None => Ok(None),
        };
        // The other tasks of a standby report a failing store.
        if let Ok(warning) = warning {
            let mut errors = self.standby_errors.lock();
            errors.remove(TIMELINES);
            errors.extend(warning.map(|warning| (TIMELINES, format!("{warning} on a new cluster"))));
        }
    }
}
