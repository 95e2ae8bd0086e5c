//! The archive of the cluster: what is committed here goes to an object store, and comes back from there.
//!
//! - [`upload`]: the leader of each partition archives its records, once for all replicas, and copies of
//!   compacted logs;
//! - [`settings`]: topics, users, access control lists and quotas, archived by the leader of the metadata;
//! - [`gc`]: deleting expired objects and superseded tails (objects shared by many partitions);
//! - [`erase`]: erasing deleted topics on request, after the [`writes`] that are in flight;
//! - [`identity`]: whether this node's store has the cluster's archive;
//! - [`timelines`]: whether that archive has this history of the cluster; [`live_log`]: the log to compare it with;
//! - [`standby`]: a standby cluster;
//! - [`recovery`]: what is there of partitions that have lost their disks;
//! - [`restore`]: restoring topics, their records, committed offsets, share groups and access rules;
//! - [`remote_read`]: reading what topics with `remote.storage.enable` no longer have on the disks, through a
//!   cache;
//! - [`verify`]: which clusters the store has, and whether records can be read back; [`status`]: health and metrics.
//!
//! The logic that needs no node is in [`chronik_archive`].
//!
//! The records stay in the Raft log as well, as long as their retention says. Retention deletes none that is
//! not in the archive yet. What is deleted in the cluster stays in the store for a while ([`gc`]).
//!
//! Must never: keep a producer waiting, or hold more than some 300 MB of records: what is uploaded, fetched and restored at the same time.

mod erase;
mod gc;
mod identity;
mod in_flight;
mod live_log;
mod recovery;
mod remote_read;
pub mod restore;
pub mod settings;
pub mod standby;
pub mod status;
mod timelines;
mod transactions;
pub mod upload;
mod verify;
mod writes;

use std::collections::{BTreeMap, HashMap, HashSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;
use tracing::{info, warn};

use chronik_admin_types::v1::{PromoteRequest, Promoted, RestoreResult};
use chronik_archive::lazy_store::LazyStore;
use chronik_archive::progress::UploadProgress;
use chronik_archive::schedule::Schedule;
use chronik_archive::{Moments, Run, Starts, Store, StoreError};
use chronik_history::Recorder;
use chronik_metadata::is_tiered;
use chronik_metadata::timelines::Fork;
use chronik_node::base::audit::Audit;
use chronik_node::base::context::Context;
use chronik_node::base::partitions::worklist::Worklist;
use chronik_node::base::tasks::Task;
use chronik_node::coordinators::groups::ConsumerGroups;
use chronik_node::coordinators::share_copy::ShareCopy;
use chronik_partition::{LivePartition, ReadError};
use chronik_raft::GroupId;
use in_flight::InFlight;
use remote_read::RemoteReader;

/// The service that archives this node's partitions and restores topics.
pub struct Archive {
    context: Arc<Context>,
    audit: Audit,
    recorder: Arc<Recorder>,
    consumer_groups: Arc<ConsumerGroups>,
    share_copy: Arc<ShareCopy>,
    lazy_store: Arc<LazyStore>,
    remote_reader: Arc<RemoteReader>,
    schedule: Schedule,
    worklist: Worklist,
    writes: writes::Writes,
    identity: identity::Identity,
    writer: timelines::claims::Writer,
    /// Where the logs on this node began recently, whether it leads them or not.
    starts: Mutex<HashMap<GroupId, Starts>>,
    /// When the logs on this node had which end, whether it leads them or not.
    pub moments: Mutex<HashMap<GroupId, Moments>>,
    /// How far the partitions are archived that this node leads.
    pub uploads: Mutex<HashMap<GroupId, UploadProgress>>,
    /// When the last complete pass over these partitions began. Records from before it were another leader's, unless that
    /// pass has listed their partition.
    pub last_listing: Mutex<Instant>,
    /// The settings that this node has archived last. A round of uploads holds the lock.
    last_settings: tokio::sync::Mutex<Option<settings::ArchivedSettings>>,
    /// What has become a segment since the last tail: it tells a standby where to look.
    notes: Mutex<Vec<Run>>,
    /// What went wrong in the last round of each task.
    errors: Mutex<BTreeMap<&'static str, String>>,
    verifying: Mutex<verify::Steps>,
    verified: Mutex<Option<verify::Verified>>,
    /// Of a standby: the partitions whose log start the other cluster does not archive, because it runs an older version.
    expiring_here: Mutex<HashSet<GroupId>>,
    restoring: InFlight<restore::RestoreKey, RestoreResult>,
    stops: restore::stops::Stops,
    promoting: InFlight<PromoteRequest, Promoted>,
    /// Held by the task that copies topics, settings or offsets of the cluster that is followed.
    following: tokio::sync::Mutex<()>,
    /// Of a standby: all that was archived until then is here, in milliseconds since 1970, as far as this node leads.
    followed_ms: Mutex<Option<i64>>,
    /// Of a standby: whether the last comparison found topics that are more open here than at their source.
    has_exposure: Mutex<bool>,
    /// Of a standby: what keeps topics and records from following, by where that was noticed.
    standby_errors: Mutex<BTreeMap<&'static str, String>>,
}

/// Why records were not archived now.
#[derive(Debug, thiserror::Error)]
pub enum ArchiveError {
    /// The object store has failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The local log cannot be read.
    #[error("a partition cannot be read: {0}")]
    Log(#[from] ReadError),
}

impl Archive {
    /// `store` is that of a simulation. Fetched objects are kept in `cache_dir`, or in memory.
    pub fn new(
        recorder: Arc<Recorder>,
        consumer_groups: Arc<ConsumerGroups>,
        store: Option<Store>,
        cache_dir: Option<PathBuf>,
    ) -> Self {
        let (context, audit) = (consumer_groups.context.clone(), consumer_groups.audit.clone());
        let config = context.config.object_store.clone();
        let schedule = Schedule::of(config.as_ref().map_or(Duration::MAX, |config| config.keep_deleted));
        let lazy_store = Arc::new(LazyStore::new(config, store));
        let remote_reader = Arc::new(RemoteReader::new(&context, lazy_store.clone(), cache_dir));
        context.partitions.shared.set_remote_log(remote_reader.clone());
        Self {
            worklist: context.partitions.worklist(),
            writer: timelines::claims::Writer::new(&context),
            context,
            audit,
            recorder,
            share_copy: Arc::new(ShareCopy::new(consumer_groups.clone())),
            consumer_groups,
            lazy_store,
            remote_reader,
            schedule,
            writes: writes::Writes::default(),
            identity: identity::Identity::new(),
            starts: Mutex::default(),
            verifying: Mutex::default(),
            verified: Mutex::default(),
            expiring_here: Mutex::default(),
            moments: Mutex::default(),
            uploads: Mutex::default(),
            last_listing: Mutex::new(Instant::now()),
            last_settings: tokio::sync::Mutex::default(),
            notes: Mutex::default(),
            errors: Mutex::default(),
            standby_errors: Mutex::default(),
            restoring: InFlight::default(),
            stops: restore::stops::Stops::default(),
            promoting: InFlight::default(),
            following: tokio::sync::Mutex::default(),
            followed_ms: Mutex::default(),
            has_exposure: Mutex::default(),
        }
    }

    /// Starts to archive, if there is an object store, and to restore the records of partitions.
    pub fn start_tasks(self: &Arc<Self>) {
        let tasks = &self.context.tasks;
        // Kafka's tools read this copy too, so it needs no object store.
        tasks.spawn("share state copy", &self.share_copy, ShareCopy::run);
        if self.context.config.object_store.is_some() {
            tasks.every("archive offsets", upload::MOMENT, self, async |archive| archive.note_offsets());
            tasks.spawn("archive timelines", self, timelines::run);
            tasks.spawn("archive tails", self, upload::run);
            tasks.spawn("archive segments", self, upload::segments::run);
            tasks.spawn("archive compacted copies", self, upload::compacted::run);
            tasks.spawn("archive tail deletion", self, gc::tails::run);
            tasks.spawn("archive expiry", self, gc::expired::run);
            tasks.spawn("restore", self, restore::records::run);
            tasks.spawn("standby topics", self, standby::topics::run);
        }
    }

    /// Records the outcome of a pass that uploads. Its errors are part of the finding about the archive.
    fn record_upload(&self, task: &Task, name: &'static str, result: Result<(), ArchiveError>) {
        task.record_reported(result.as_ref().copied());
        self.record_outcome(name, result);
    }

    /// Remembers the outcome of a round of a task. Logs when archiving fails and when it resumes.
    fn record_outcome(&self, task: &'static str, result: Result<(), ArchiveError>) {
        if let Err(ArchiveError::Store(error)) = &result {
            self.note_foreign(error);
        }
        let mut known = self.errors.lock();
        match result {
            Ok(()) => {
                if known.remove(task).is_some() && known.is_empty() {
                    info!("archiving has resumed");
                }
            }
            Err(error) => {
                if known.is_empty() {
                    warn!("cannot archive; retrying every {} s: {error}", upload::UPLOAD_INTERVAL.as_secs());
                }
                known.insert(task, error.to_string());
            }
        }
    }

    /// Whether the log start of a partition follows that of another cluster, so that retention must not move it.
    pub fn follows_log_start(&self, group: GroupId) -> bool {
        self.context.metadata.image().restoring(group).is_some_and(|from| from.follows)
            && !self.expiring_here.lock().contains(&group)
    }

    /// Returns the offset below which retention or compaction may remove records: `wanted`, or less if not
    /// all of them are in segments.
    pub fn may_delete(&self, group: GroupId, wanted: i64) -> i64 {
        if self.context.config.object_store.is_none() {
            // The next leader that has the cluster's store archives the records.
            return if self.context.policy_has_store() { 0 } else { wanted };
        }
        let image = self.context.metadata.image();
        // What comes from an archive is there already.
        if image.restoring(group).is_some() {
            return wanted;
        }
        // A clone needs no backup until the operator requests one.
        if image.timelines().fork() == Some(Fork::Clone)
            && image.partition(group).is_some_and(|(topic, ..)| !is_tiered(topic))
        {
            return wanted;
        }
        self.settled(group).min(wanted)
    }

    /// Returns the offset below which this cluster has archived all records of a partition that this node
    /// leads in remote segments.
    fn settled(&self, group: GroupId) -> i64 {
        self.uploads
            .lock()
            .get(&group)
            .filter(|progress| !progress.needs_copy)
            .map_or(0, |progress| progress.settled.min(progress.claimed))
    }

    /// Returns the offset below which consumers can read a partition from the archive. If its log was
    /// cleaned, that needs a compacted copy: the segments have erased records, and aborted ones of which the
    /// replicas no longer know.
    pub fn readable_below(&self, partition: &LivePartition) -> i64 {
        let cleaned = partition.cleaning().map_or(0, |order| order.below);
        let copied = self
            .uploads
            .lock()
            .get(&partition.id())
            .and_then(|progress| progress.copy)
            .map_or(0, |copy| copy.cleaned);
        if cleaned > copied.max(partition.first_kept()) { 0 } else { self.settled(partition.id()) }
    }
}
