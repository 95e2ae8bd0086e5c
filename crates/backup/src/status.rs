//! What a node reports of its archive, to the other nodes and as metrics.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use super::Archive;
use super::timelines::TIMELINES;
use chronik_archive::progress::UploadProgress;
use chronik_archive::schedule::millis;
use chronik_cluster::now_ms;
use chronik_node::base::metrics::ArchiveMetrics;
use chronik_raft::GroupId;
use chronik_status::ArchiveReport;

/// A listing that takes longer than this no longer excuses a lag.
pub const LISTING_TIMEOUT: Duration = Duration::from_mins(1);

/// How far a node's uploads are behind.
pub(super) struct Lag {
    /// When the oldest record or change of a share group was written that is not in the archive yet, in milliseconds since 1970.
    pub(super) since_ms: Option<i64>,
    /// How many partitions that omits. They have earlier records, which their previous leaders have probably archived.
    pub(super) unlisted: u64,
}

impl Archive {
    /// The partitions that this node leads of which records are lost in the store, with their number.
    fn lost(&self) -> Vec<(GroupId, i64)> {
        let mut lost: Vec<_> = self
            .uploads
            .lock()
            .iter()
            .filter(|(_, progress)| progress.lost > 0)
            .map(|(group, progress)| (*group, progress.lost))
            .collect();
        lost.sort_unstable();
        lost
    }

    /// The metrics of the archive; `None` if there is none.
    pub fn metrics(&self) -> Option<ArchiveMetrics> {
        self.context.config.object_store.as_ref()?;
        let (store, now_ms) = (self.lazy_store.opened(), now_ms());
        let count = |counter: fn(&chronik_archive::Usage) -> &AtomicU64| {
            store.as_ref().map_or(0, |store| counter(store.usage()).load(Ordering::Relaxed))
        };
        let age = |since_ms: i64| (now_ms - since_ms).max(0).unsigned_abs() / 1000;
        let is_standby = self.context.metadata.image().following().is_some();
        Some(ArchiveMetrics {
            lag_seconds: self.lag().since_ms.map_or(0, age),
            is_failing: !self.errors.lock().is_empty() || self.share_copy.error().is_some(),
            lost_records: self.lost().iter().map(|(_, records)| records.unsigned_abs()).sum(),
            requests: [
                ("put", count(|usage| &usage.puts)),
                ("get", count(|usage| &usage.gets)),
                ("list", count(|usage| &usage.lists)),
                ("delete", count(|usage| &usage.deletes)),
            ],
            failed_requests: count(|usage| &usage.failures),
            uploaded_bytes: count(|usage| &usage.uploaded_bytes),
            standby_lag_seconds: self.current_as_of_ms().map(age),
            is_standby_failing: is_standby.then(|| !self.standby_errors.lock().is_empty()),
        })
    }

    /// The archive status that this node reports to the others.
    pub fn report(&self) -> Option<ArchiveReport> {
        let config = self.context.config.object_store.as_ref()?;
        let identity = self.identity.state.lock().clone();
        let paused = self.pause_cause().map(|cause| cause.to_string());
        let lag = self.lag();
        Some(ArchiveReport {
            is_paused: paused.is_some(),
            is_location_unconfirmed: self.is_location_confirmed() != Some(true),
            fenced_by: self.fences().into_iter().map(|fence| fence.standby).collect(),
            store: format!("{} {}", config.backend, config.bucket),
            behind_since_ms: lag.since_ms,
            trouble: paused
                .map(|cause| match self.errors.lock().get(TIMELINES) {
                    Some(error) => format!("{cause}; the last attempt failed: {error}"),
                    None => cause,
                })
                .or_else(|| self.errors.lock().values().next_back().cloned())
                .or_else(|| self.share_copy.error())
                .unwrap_or_default(),
            store_ids: identity.markers,
            is_foreign: identity.is_foreign,
            is_versioned: self.lazy_store.opened().is_some_and(|store| store.is_versioned()),
            incomplete: self.lost().into_iter().map(|(group, _)| group).collect(),
            gaps: self.stops.report(&self.context),
            unlisted: lag.unlisted,
            followed_ms: self.current_as_of_ms(),
            has_exposure: *self.has_exposure.lock(),
            follow_trouble: self.standby_errors.lock().values().cloned().collect::<Vec<_>>().join("; "),
        })
    }

    /// The time up to which a standby has its primary's records. It is unknown once the primary has left the timeline.
    fn current_as_of_ms(&self) -> Option<i64> {
        let has_ended = self.standby_errors.lock().contains_key(TIMELINES);
        self.followed_ms.lock().filter(|_| !has_ended)
    }

    pub(super) fn lag(&self) -> Lag {
        let since_listing = self.last_listing.lock().elapsed();
        let expects_listing = since_listing < LISTING_TIMEOUT && self.errors.lock().is_empty();
        let mut unlisted = 0;
        let uploads = self.uploads.lock().clone();
        let (moments, starts) = (self.moments.lock(), self.starts.lock());
        let image = self.context.metadata.image();
        let oldest = self.worklist.due_for_leader().into_iter().filter_map(|partition| {
            partition.ready_term()?;
            // What comes from an archive need not be in another one yet.
            if image.restoring(partition.id()).is_some() {
                return None;
            }
            let progress = uploads.get(&partition.id());
            let end = partition.bounds().1;
            let safe = progress.map_or(0, |progress| progress.safe).max(partition.first_kept());
            let written_ms = || moments.get(&partition.id())?.written_ms(safe);
            let of_records = (safe < end).then(|| written_ms().unwrap_or_else(now_ms));
            if progress.is_none()
                && expects_listing
                && of_records.is_some_and(|ms| now_ms() - ms > millis(since_listing))
                && !self.is_inheriting(&partition)
            {
                unlisted += 1;
                return None;
            }
            let listed_ms =
                progress.map_or_else(now_ms, |progress| now_ms() - millis(progress.listed.elapsed()));
            // A new leader archives starts again that its predecessor has archived.
            let starts = starts
                .get(&partition.id())
                .map(|all| all.after(progress.and_then(|progress| progress.start)));
            let of_start = starts.and_then(|starts| Some(starts.first()?.ms.max(listed_ms)));
            let of_gap = progress.is_some_and(UploadProgress::has_gap).then_some(listed_ms);
            [of_records, of_start, of_gap].into_iter().flatten().min()
        });
        let since_ms = oldest.chain(self.share_copy.behind_since_ms()).min();
        Lag { since_ms, unlisted }
    }
}
