//! The archive of the cluster: what is committed here goes to an object store, and comes back from there.
//!
//! - [`upload`]: the leader of each partition archives its records, once for all replicas; [`gather`]: reading them for that;
//! - [`settings`]: topics, users, access control lists and quotas, archived by the leader of the metadata;
//! - [`sweep`]: tidying up what was only written to be safe within seconds;
//! - [`search`]: what the store has of a partition;
//! - [`follow`]: a standby cluster;
//! - [`recovery`]: what is there of partitions that have lost their disks;
//! - [`restore`]: the request to restore topics; [`offsets`]: the offsets that groups had committed; [`refill`]: the leaders of restored
//!   partitions get the records;
//! - [`older`]: reading what topics with `remote.storage.enable` no longer have on the disks; [`cache`]: objects that were fetched for
//!   that;
//! - [`verify`]: which clusters the store has, and whether records can be read back.
//!
//! The records stay in the Raft log as well, as long as their retention says. Retention deletes none that is not in the archive yet.
//! What is deleted in the cluster stays in the store for a while ([`clean`]).
//!
//! Must never: keep a producer waiting, or hold more than some 300 MB of records: what is uploaded, fetched and restored at the same time.

mod access;
mod begun;
mod cache;
mod clean;
mod follow;
mod gather;
mod offsets;
mod older;
mod opening;
mod recovery;
mod refill;
mod restore;
mod search;
mod settings;
mod sweep;
#[cfg(test)]
mod tests;
mod underway;
mod upload;
mod verify;

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::consumer_groups::ConsumerGroups;
use super::core::Core;
use chronik_archive::{Moments, Run, Store, StoreError};
use chronik_cluster::now_ms;
use chronik_common::admin::v1::{PromoteRequest, Promoted, RestoreAnswer, RestoreRequest};
use chronik_metadata::Partition;
use chronik_raft::GroupId;
use chronik_survey::ArchiveSurvey;
use older::Older;
use opening::Opening;
use underway::Underway;

/// The service that archives this node's partitions and restores topics.
pub(crate) struct Archive {
    core: Arc<Core>,
    consumer_groups: Arc<ConsumerGroups>,
    opening: Arc<Opening>,
    older: Arc<Older>,
    /// When the logs on this node had which end, whether it leads them or not.
    moments: Mutex<HashMap<GroupId, Moments>>,
    /// How far the partitions are archived that this node leads.
    courses: Mutex<HashMap<GroupId, Course>>,
    /// What has become a stretch since the last tail: it tells a standby where to look.
    notes: Mutex<Vec<Run>>,
    /// What went wrong in the last round; empty if nothing did.
    trouble: Mutex<String>,
    restoring: Underway<RestoreRequest, RestoreAnswer>,
    promoting: Underway<PromoteRequest, Promoted>,
    /// Held by whoever takes over topics, settings or offsets of the cluster that is followed.
    following: tokio::sync::Mutex<()>,
    /// Of a standby: all that was archived until then is here, in milliseconds since 1970, as far as this node leads.
    followed_ms: Mutex<Option<i64>>,
    /// Of a standby: what keeps topics and records from following, by where that was noticed.
    follow_trouble: Mutex<BTreeMap<&'static str, String>>,
}

/// How far a partition is archived.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Course {
    /// The term in which this node found that out. In another one, others may have led meanwhile.
    term: u64,
    /// Where the log began then. It goes back when records are undeleted, of which the archive may not have all.
    log_start: i64,
    /// The records below this offset are in stretches of their own, for good.
    settled: i64,
    /// The records below this offset are in the archive.
    safe: i64,
}

impl Archive {
    pub(crate) fn new(core: Arc<Core>, consumer_groups: Arc<ConsumerGroups>) -> Self {
        let opening = Arc::new(Opening::new(core.config.object_store.clone()));
        let older = Arc::new(Older::new(&core, opening.clone()));
        core.partitions.set_older(older.clone());
        Self {
            core,
            consumer_groups,
            opening,
            older,
            moments: Mutex::default(),
            courses: Mutex::default(),
            notes: Mutex::default(),
            trouble: Mutex::default(),
            follow_trouble: Mutex::default(),
            restoring: Underway::default(),
            promoting: Underway::default(),
            following: tokio::sync::Mutex::default(),
            followed_ms: Mutex::default(),
        }
    }

    /// Starts to archive, if there is an object store, and to refill restored partitions. Runs until `stop`.
    pub(crate) fn begin(self: &Arc<Self>, stop: &CancellationToken, tasks: &TaskTracker) {
        if self.core.config.object_store.is_some() {
            tasks.spawn(upload::note_moments(self.clone(), stop.clone()));
            tasks.spawn(upload::run(self.clone(), stop.clone()));
            tasks.spawn(sweep::run(self.clone(), stop.clone()));
            tasks.spawn(clean::run(self.clone(), stop.clone()));
            tasks.spawn(refill::run(self.clone(), stop.clone()));
            tasks.spawn(follow::topics::run(self.clone(), stop.clone()));
        }
    }

    async fn store(&self) -> Result<Store, StoreError> {
        self.opening.store().await
    }

    /// Returns the offset below which retention may delete records: `wanted`, or less if not all of them are archived for good.
    pub(crate) fn may_delete(&self, group: GroupId, wanted: i64) -> i64 {
        if self.core.config.object_store.is_none() {
            return wanted;
        }
        let image = self.core.metadata.image();
        // What comes from an archive is there already.
        if image.partition(group).is_some_and(|(_, _, partition)| partition.restoring.is_some()) {
            return wanted;
        }
        self.settled(group).min(wanted)
    }

    /// Returns the offset below which this cluster has archived all records of a partition that this node leads, for good.
    pub(crate) fn settled(&self, group: GroupId) -> i64 {
        let log_start = self.core.partitions.get(group).map_or(0, |partition| partition.bounds().0);
        let known = self.courses.lock().get(&group).copied().filter(|course| course.log_start <= log_start);
        known.map_or(0, |course| course.settled)
    }

    /// What this node tells the others of its archive.
    pub(crate) fn survey(&self) -> Option<ArchiveSurvey> {
        let config = self.core.config.object_store.as_ref()?;
        Some(ArchiveSurvey {
            store: format!("{} {}", config.backend, config.bucket),
            behind_since_ms: self.behind_since_ms(),
            trouble: self.trouble.lock().clone(),
            followed_ms: *self.followed_ms.lock(),
            follow_trouble: self.follow_trouble.lock().values().cloned().collect::<Vec<_>>().join("; "),
        })
    }

    /// When the oldest record was written that is not in the archive yet, in milliseconds since 1970.
    fn behind_since_ms(&self) -> Option<i64> {
        let (courses, moments) = (self.courses.lock().clone(), self.moments.lock());
        let image = self.core.metadata.image();
        let oldest = self.core.partitions.all().into_iter().filter_map(|partition| {
            partition.ready_term()?;
            // What comes from an archive need not be in another one yet.
            let is_copy = |(_, _, partition): (_, _, &Partition)| partition.restoring.is_some();
            if image.partition(partition.id()).is_some_and(is_copy) {
                return None;
            }
            let safe = courses.get(&partition.id()).map_or(0, |course| course.safe);
            let (log_start, end) = partition.bounds();
            let written_ms = || moments.get(&partition.id())?.written_ms(safe.max(log_start));
            (safe < end && log_start < end).then(|| written_ms().unwrap_or_else(now_ms))
        });
        oldest.min()
    }
}
