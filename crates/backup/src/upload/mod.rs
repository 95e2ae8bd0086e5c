//! Archives the newest records of the partitions that this node leads.
//!
//! Every few seconds the new records of all partitions go into one object, the *tail*, because stores charge
//! for each upload. The tail also says where logs begin. Another task writes the [segments](segments), so
//! that a tail never waits for them. A partition with many new records skips the tail, and the few records of
//! the others are uploaded twice.
//!
//! A new leader begins where the last segment ends that the store lists. What it archives again does no harm.
//!
//! Must never: take a record for archived before the store has said so, or give up.

pub(super) mod compacted;
mod flush;
pub(super) mod reader;
pub(super) mod segments;

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use tokio::time::{Instant, MissedTickBehavior};
use tracing::warn;

use super::settings::ArchivedSettings;
use super::{Archive, ArchiveError};
use chronik_archive::progress::{Offsets, UploadProgress};
use chronik_archive::schedule::millis;
use chronik_archive::{
    History, Layout, MAX_OBJECT_BYTES, ObjectBuilder, RemoteSegment, Run, Start, Store, StoreError, names,
};
use chronik_cluster::now_ms;
use chronik_metadata::{MetadataImage, is_tiered};
use chronik_node::base::tasks::Task;
use chronik_partition::LivePartition;
use chronik_raft::GroupId;

/// How often new records are archived.
pub(super) const UPLOAD_INTERVAL: Duration = Duration::from_secs(5);
/// How often the offsets of all logs are noted. A restore to a time has this precision.
pub(super) const MOMENT: Duration = Duration::from_secs(1);
/// From this size on, in bytes, records become a segment at once.
pub(super) const MIN_SEGMENT_BYTES: u64 = 8 << 20;
/// How many partitions are listed at the same time.
const LISTED_AT_ONCE: usize = 64;
/// How often a partition with lost records is listed again: an operator may have put the objects back.
const LOST_LISTED: Duration = Duration::from_mins(1);

/// A partition that this node leads and archives.
pub struct LedPartition {
    /// This node's replica.
    pub partition: Arc<LivePartition>,
    /// How far it is archived.
    pub progress: UploadProgress,
}

impl LedPartition {
    /// The size of the batches from `offset` on that may be uploaded.
    fn claimed_bytes_from(&self, offset: i64) -> u64 {
        let unclaimed = self.partition.bytes_from(self.progress.claimed);
        self.partition.bytes_from(offset).saturating_sub(unclaimed)
    }
}

/// A tail that is being filled.
#[derive(Default)]
struct Tail {
    object: ObjectBuilder,
    /// The partitions in it, with the progress that they have once it is in the store.
    within: Vec<LedPartition>,
    /// Which segments are new, until a tail that says so is in the store.
    notes: Vec<Run>,
}

pub(super) async fn run(archive: Arc<Archive>, task: Task) {
    let mut tick = tokio::time::interval(UPLOAD_INTERVAL);
    tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        tick.tick().await;
        let mut settings = archive.last_settings.lock().await;
        archive.record_upload(&task, "tails", task.long_pass(archive.round(&mut settings)).await);
    }
}

impl Archive {
    /// Notes where the logs begin and end.
    pub(super) fn note_offsets(&self) {
        let (ms, partitions) = (now_ms(), self.context.partitions.all());
        let (mut moments, mut starts) = (self.moments.lock(), self.starts.lock());
        moments.retain(|group, _| self.context.partitions.get(*group).is_some());
        starts.retain(|group, _| moments.contains_key(group));
        for partition in partitions {
            let (position, offset, kept) = partition.start_position();
            let end = partition.bounds().1;
            if end > 0 {
                moments.entry(partition.id()).or_default().note(ms, end);
                let known = starts.entry(partition.id()).or_default();
                known.note(Start { term: position.term, index: position.index, ms, offset, kept, end });
                if partition.ready_term().is_none() {
                    known.forget_before(ms - millis(self.schedule.settles));
                }
            }
        }
    }

    /// Archives what is new. `settings` are those that were archived last.
    pub async fn round(&self, settings: &mut Option<ArchivedSettings>) -> Result<(), ArchiveError> {
        let _write = self.writes.begin();
        self.forget_verified();
        self.remote_reader.segments.evict_unused(self.schedule.daily);
        if !self.context.has_room() {
            self.remote_reader.segments.free_disk();
        }
        let store = self.own_store().await?;
        let image = self.context.metadata.image();
        let Some(cluster) = image.timeline() else { return Ok(()) };
        let records = async {
            let (mut led, found) = self.led(&store, cluster, &image).await;
            self.note_offsets();
            self.claim_records(&store, cluster, &mut led).await?;
            self.archive_tail(&store, cluster, led).await.and(found)
        };
        // Without claims, only the logs can show that the timeline has another history.
        if image.timelines().last_claim() == 0 {
            drop(self.led(&store, cluster, &image).await);
        }
        let (records, settings, identity) =
            tokio::join!(records, self.archive_settings(&store, cluster, settings), async {
                store.check_marker().await.inspect_err(|error| self.note_foreign(error))
            });
        records.and(Ok(settings.and(identity)?))
    }

    /// Makes a claim for the new records and log starts of these partitions, or as a heartbeat.
    pub async fn claim_records(
        &self,
        store: &Store,
        cluster: &str,
        led: &mut Vec<LedPartition>,
    ) -> Result<(), StoreError> {
        let mut is_due = self.is_heartbeat_due() || !self.notes.lock().is_empty();
        for LedPartition { partition, progress } in &mut *led {
            let (end, starts) = (partition.bounds().1, self.starts.lock());
            is_due |= progress.claimed < end
                || starts.get(&partition.id()).is_some_and(|all| !all.after(progress.start).is_empty());
            progress.claimed = end;
        }
        // A partition may have changed its leader during the listings. Its later records, archived under the earlier
        // term, would look like those of another history.
        led.retain(|one| one.partition.ready_term() == Some(one.progress.term));
        if is_due {
            self.claim(store, cluster).await?;
            for LedPartition { partition, progress } in led {
                self.update(partition, progress.term, |known| {
                    if known.listed == progress.listed {
                        known.claimed = progress.claimed;
                    }
                });
            }
        }
        Ok(())
    }

    /// The partitions that this node leads and archives, and how far they are.
    async fn led(
        &self,
        store: &Store,
        cluster: &str,
        image: &MetadataImage,
    ) -> (Vec<LedPartition>, Result<(), ArchiveError>) {
        let leads = |partition: Arc<LivePartition>| {
            let (topic, _, assigned) = image
                .partition(partition.id())
                .filter(|_| partition.bounds().1 > 0 && !self.is_inheriting(&partition))?;
            // A standby need not archive its copy yet, unless the disks cannot hold it.
            (assigned.restoring.is_none() || is_tiered(topic)).then_some((partition.ready_term()?, partition))
        };
        let began = Instant::now();
        let led: Vec<_> = self.worklist.due_for_leader().into_iter().filter_map(leads).collect();
        let ids: HashSet<GroupId> = led.iter().map(|(_, partition)| partition.id()).collect();
        self.uploads.lock().retain(|group, _| ids.contains(group));
        let incomplete = self.remote_reader.take_incomplete();
        let query = async |(term, partition): (u64, Arc<LivePartition>)| {
            let is_current = |progress: &UploadProgress| {
                let needs_listing =
                    progress.needs_listing || incomplete.contains(&(partition.topic(), partition.index()));
                progress.term == term
                    && !needs_listing
                    && (progress.lost == 0 || progress.listed.elapsed() < LOST_LISTED)
            };
            if !self.uploads.lock().get(&partition.id()).is_some_and(is_current) {
                self.list_objects(store, cluster, &partition, term).await?;
            }
            let (start, end) = (partition.local_log_start_offset(), partition.bounds().1);
            let cleaned = partition.cleaning().map_or(0, |order| order.below);
            let progress = self.update(&partition, term, |progress| {
                // What is before that was in the archive when it left the disks, or was deleted.
                (progress.settled, progress.safe) = (progress.settled.max(start), progress.safe.max(start));
                progress.needs_copy &= start < cleaned;
                progress.needs_listing |=
                    progress.after_gap.is_some_and(|next| next.first <= progress.settled);
                progress.unsettled_since =
                    (progress.settled < end).then(|| progress.unsettled_since.unwrap_or_else(Instant::now));
            });
            Ok::<_, StoreError>(progress.map(|progress| LedPartition { partition, progress }))
        };
        let found: Vec<_> =
            futures::stream::iter(led).map(query).buffer_unordered(LISTED_AT_ONCE).collect().await;
        let (mut led, mut result) = (Vec::new(), Ok(()));
        for one in found {
            match one {
                Ok(one) => led.extend(one),
                Err(error) => result = Err(error.into()),
            }
        }
        if result.is_ok() {
            *self.last_listing.lock() = began;
        }
        (led, result)
    }

    /// Lists the objects of a partition that this node leads in `term`, and derives its upload progress from
    /// them. Returns them.
    pub(super) async fn list_objects(
        &self,
        store: &Store,
        cluster: &str,
        partition: &LivePartition,
        term: u64,
    ) -> Result<Vec<RemoteSegment>, StoreError> {
        let offsets = Offsets {
            log_start: partition.bounds().0,
            local_start: partition.local_log_start_offset(),
            cleaned: partition.cleaning().map_or(0, |order| order.below),
        };
        let segments = store.segments(cluster, partition.topic(), partition.index()).await?;
        self.check_archived_ends(store, cluster, partition, &segments).await?;
        let mut progress = UploadProgress::of(&own_layout(partition, &segments), offsets, term);
        let mut uploads = self.uploads.lock();
        let known = uploads.get(&partition.id()).copied();
        if let Some(known) = known.filter(|known| known.term == term) {
            (progress.safe, progress.start) = (progress.safe.max(known.safe), known.start);
            progress.unsettled_since = known.unsettled_since;
            // Segments that this leader has not written count only after the next claim.
            progress.claimed = if progress.settled > known.settled {
                known.claimed.min(known.settled)
            } else {
                known.claimed
            };
        }
        if progress.lost > known.map_or(0, |known| known.lost) {
            let (topic, partition, records) = (partition.topic(), partition.index(), progress.lost);
            warn!(%topic, partition, records, "records are lost: they were only in the object store, which no longer has them");
        }
        if known.is_none_or(|known| known.term <= term) {
            uploads.insert(partition.id(), progress);
        }
        Ok(segments)
    }

    /// Archives the new records of partitions that have few, where logs begin, and which segments are new.
    async fn archive_tail(
        &self,
        store: &Store,
        cluster: &str,
        led: Vec<LedPartition>,
    ) -> Result<(), ArchiveError> {
        let mut tail = Tail { notes: std::mem::take(&mut *self.notes.lock()), ..Tail::default() };
        for note in &tail.notes {
            tail.object.push(note.clone(), Vec::new());
        }
        let result = self.fill_tails(store, cluster, led, &mut tail).await;
        self.notes.lock().append(&mut tail.notes);
        result
    }

    async fn fill_tails(
        &self,
        store: &Store,
        cluster: &str,
        led: Vec<LedPartition>,
        tail: &mut Tail,
    ) -> Result<(), ArchiveError> {
        let mut result = Ok(());
        for one in led {
            let (mut progress, end) = (one.progress, one.progress.claimed);
            let first = if progress.has_gap() { progress.safe } else { progress.settled };
            let has_few = progress.safe < end && one.claimed_bytes_from(first) < MIN_SEGMENT_BYTES;
            let LedPartition { partition, progress: before } = one;
            if has_few {
                match self.gather(&partition, progress.term, progress.safe..end, MAX_OBJECT_BYTES).await {
                    Ok(Some(gathered)) => {
                        progress.safe = gathered.run.end;
                        tail.object.push(gathered.run, gathered.pieces);
                    }
                    Ok(None) => {}
                    // The others continue.
                    Err(error) => result = Err(error.into()),
                }
            }
            let mut starts =
                self.starts.lock().get(&partition.id()).map_or_default(|all| all.after(progress.start));
            starts.retain(|start| start.end <= progress.safe);
            if !starts.is_empty() {
                progress.start = starts.last().copied();
                tail.object
                    .push_history(History { starts, ..History::new((partition.topic(), partition.index())) });
            }
            if progress != before {
                tail.within.push(LedPartition { partition, progress });
            }
            if tail.object.bytes() >= MAX_OBJECT_BYTES as u64 {
                self.write_tail(store, cluster, tail).await?;
            }
        }
        if !tail.object.is_empty() {
            self.write_tail(store, cluster, tail).await?;
        }
        result
    }

    async fn write_tail(&self, store: &Store, cluster: &str, tail: &mut Tail) -> Result<(), StoreError> {
        let name = names::tail(cluster, now_ms(), self.context.id(), (self.context.new_id)().as_fields().0);
        store.write(&name, std::mem::take(&mut tail.object).finish().0).await?;
        tail.notes.clear();
        for LedPartition { partition, progress } in tail.within.drain(..) {
            self.update(&partition, progress.term, |known| {
                (known.safe, known.start) = (known.safe.max(progress.safe), progress.start);
            });
            if let Some((starts, start)) = self.starts.lock().get_mut(&partition.id()).zip(progress.start) {
                starts.forget_before(start.ms);
            }
        }
        Ok(())
    }

    /// Changes the upload progress of a partition, unless this node has lost it since `term`. Returns the new
    /// progress.
    pub(super) fn update(
        &self,
        partition: &LivePartition,
        term: u64,
        change: impl FnOnce(&mut UploadProgress),
    ) -> Option<UploadProgress> {
        let mut uploads = self.uploads.lock();
        let progress = uploads.get_mut(&partition.id()).filter(|progress| progress.term == term)?;
        change(progress);
        partition.note_archived(progress.settled);
        Some(*progress)
    }

    /// The partitions that this node leads, and whose upload progress it knows.
    pub(super) fn with_progress(&self) -> Vec<LedPartition> {
        let uploads: Vec<_> =
            self.uploads.lock().iter().map(|(group, progress)| (*group, *progress)).collect();
        let led = |(group, progress): (GroupId, UploadProgress)| {
            let partition = self.context.partitions.get(group)?;
            (partition.ready_term() == Some(progress.term) && !self.is_inheriting(&partition))
                .then_some(LedPartition { partition, progress })
        };
        uploads.into_iter().filter_map(led).collect()
    }
}

/// The layout of the segments that count for this replica. What a leader wrote in a term counts as far as the
/// replica has records of that term: a partition that was recovered with losses has others after that
/// (KIP-101).
pub fn own_layout(partition: &LivePartition, segments: &[RemoteSegment]) -> Layout {
    let own = |segment: &RemoteSegment| {
        let mut part = segment.part;
        let known = partition.end_offset_for(i32::try_from(part.term).unwrap_or(i32::MAX));
        part.end = part.end.min(known.map_or(part.end, |(_, end)| end));
        (part.first < part.end).then_some((part, segment.copy))
    };
    Layout(segments.iter().filter_map(own).collect())
}
