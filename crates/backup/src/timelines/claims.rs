//! Makes this node's claims, and finds the objects of other histories.
//!
//! | Step of an upload | What is stored where |
//! |---|---|
//! | 1. The leader notes the end of each log | the records, on their partition's quorum |
//! | 2. The metadata numbers a claim | the claim, on the metadata's quorum |
//! | 3. The node writes the claim | the claim, in the timeline |
//! | 4. It lists the claims, and stops if its metadata lacks one | |
//! | 5. It uploads the records of step 1 | the records, in the timeline |
//!
//! A copy of the disks that lacks uploaded records thus lacks a claim. Of two histories that write at once, at least one
//! finds the other's claim in step 4.
//!
//! Must never: write to a timeline before checking it, or stop a node's uploads because the metadata has no quorum.

use std::collections::{BTreeSet, HashSet};

use bytes::Bytes;
use parking_lot::{Mutex, MutexGuard};
use tokio::time::Instant;

use super::location::Location;
use crate::Archive;
use crate::live_log::LeaderLog;
use chronik_archive::compare::Comparison;
use chronik_archive::inherit::compare_segment;
use chronik_archive::search::Search;
use chronik_archive::timelines::{HEARTBEAT_INTERVAL, claims};
use chronik_archive::{RemoteSegment, Store, StoreError, names};
use chronik_log::epochs::leader_epoch;
use chronik_metadata::Outcome;
use chronik_metadata::timelines::{Claim, Fence, Fork, TimelineChange};
use chronik_node::base::context::Context;
use chronik_partition::LivePartition;

/// How many bytes of a timeline without claims a process compares with its logs.
const SAMPLE_BYTES: u64 = 128 << 20;
/// The least that a segment counts towards them.
const MIN_SAMPLE_BYTES: u64 = 1 << 20;

/// This process as a writer of timelines.
pub(crate) struct Writer {
    pub(super) process: u64,
    pub(super) location: Location,
    /// Held by the task that makes a claim.
    claiming: tokio::sync::Mutex<()>,
    state: Mutex<WriterState>,
}

/// What this process knows about one timeline.
#[derive(Default)]
pub(super) struct WriterState {
    pub(super) timeline: String,
    /// Its fences at the last listing.
    pub(super) fences: BTreeSet<Fence>,
    /// Whether it had only this history's claims when the process began to use it.
    is_accepted: bool,
    /// The number and the time of this process's last claim.
    last: Option<(u64, Instant)>,
    /// The number of the last claim that was listed. A copy that begins to write later makes a claim after it.
    listed: u64,
    /// Set before the metadata records it, which needs a quorum.
    fork: Option<Fork>,
    /// The tails and indexes of a timeline that had no claims.
    unclaimed: Option<Search>,
    /// How much of [`SAMPLE_BYTES`] is used.
    sampled_bytes: u64,
}

impl Writer {
    pub(crate) fn new(context: &Context) -> Self {
        let Context { config, new_id, .. } = context;
        Self {
            process: config.object_store.as_ref().map_or(0, |_| new_id().as_u64_pair().1),
            location: Location::of(context),
            claiming: tokio::sync::Mutex::default(),
            state: Mutex::default(),
        }
    }
}

impl Archive {
    /// The state of the current timeline.
    pub(super) fn writer_state(&self) -> MutexGuard<'_, WriterState> {
        let mut state = self.writer.state.lock();
        let image = self.context.metadata.image();
        if let Some(timeline) = image.timeline().filter(|timeline| *timeline != state.timeline) {
            *state = WriterState { timeline: timeline.to_owned(), ..WriterState::default() };
        }
        state
    }

    /// The state of a timeline, if this node may still write to it.
    fn writable(&self, timeline: &str) -> Result<MutexGuard<'_, WriterState>, StoreError> {
        self.check_not_paused()?;
        Some(self.writer_state())
            .filter(|state| state.timeline == timeline)
            .ok_or_else(|| StoreError::Paused(format!("the cluster has left timeline {timeline}")))
    }

    /// Why the cluster must leave its timeline, as far as this node knows.
    pub fn fork(&self) -> Option<Fork> {
        self.context.metadata.image().timelines().fork().or(self.writer_state().fork)
    }

    /// Whether this process has yet to accept the timeline or to make its first claim there.
    pub(crate) fn needs_first_claim(&self) -> bool {
        let state = self.writer_state();
        !state.is_accepted || state.last.is_none()
    }

    /// Whether this node must make a claim to show that the timeline is in use, or to learn that a fence was deleted.
    pub(crate) fn is_heartbeat_due(&self) -> bool {
        let has_unrecorded_fence = !self.refresh_fences().1.is_empty();
        has_unrecorded_fence
            || self.context.leads_metadata()
                && self.writer_state().last.is_some_and(|(_, at)| at.elapsed() >= HEARTBEAT_INTERVAL)
    }

    /// Allows the upload of everything that was committed before the call, and confirms that all objects that were listed
    /// before it are this history's. Returns the number of the last claim in the timeline.
    pub async fn claim(&self, store: &Store, timeline: &str) -> Result<u64, StoreError> {
        let _claiming = self.writer.claiming.lock().await;
        let is_first = self.writable(timeline)?.last.is_none();
        if is_first {
            Box::pin(self.accept(store, timeline)).await?;
        }
        let (node, process, location) =
            (self.context.id(), self.writer.process, self.writer.location.encode());
        match self.change_timelines(timeline, TimelineChange::Claim { node, process, location }).await {
            Ok(Outcome::ArchiveClaimed { number }) => {
                let name = names::claim(timeline, Claim { number, node, process });
                store.write(&name, vec![Bytes::from(store.name().to_owned())]).await?;
                self.writable(timeline)?.last = Some((number, Instant::now()));
            }
            Ok(_) => return Err(StoreError::Paused(format!("the cluster is leaving timeline {timeline}"))),
            Err(error) if is_first => return Err(error),
            // Partitions accept records without the metadata, and a backup matters most then.
            Err(_) => {}
        }
        self.check_claims(store, timeline).await
    }

    /// Checks a timeline before this process writes to it.
    async fn accept(&self, store: &Store, timeline: &str) -> Result<(), StoreError> {
        self.check_claims(store, timeline).await?;
        if self.writable(timeline)?.is_accepted {
            return Ok(());
        }
        if !self.check_location().await? {
            return Err(StoreError::Paused(self.unconfirmed_cause().to_owned()));
        }
        if self.context.metadata.image().timelines().last_claim() == 0 {
            let search = Search::begin(store.clone(), timeline, &HashSet::new(), None).await?;
            self.writable(timeline)?.unclaimed = Some(search);
        }
        self.writable(timeline)?.is_accepted = true;
        Ok(())
    }

    /// Whether this node runs elsewhere than at its last claim; `None` if it has made none.
    fn has_moved(&self) -> Option<bool> {
        let image = self.context.metadata.image();
        Some(!self.writer.location.matches(image.timelines().location(self.context.id())?))
    }

    /// Checks that this history has made all claims in the timeline, and returns the number of the last. Writes nothing.
    pub(crate) async fn check_claims(&self, store: &Store, timeline: &str) -> Result<u64, StoreError> {
        let first = self.writable(timeline)?.listed;
        let (claims, fences) = claims(store, timeline, first).await?;
        self.set_listed_fences(timeline, fences);
        let are_own = || {
            let (image, last) =
                (self.context.metadata.image(), self.writer_state().last.map_or(0, |last| last.0));
            let is_mine = |claim: &Claim| claim.process == self.writer.process && claim.number <= last;
            claims.iter().all(|claim| is_mine(claim) || image.timelines().has_made(claim))
        };
        if !are_own() {
            self.context.current_image().await.map_err(|error| StoreError::Paused(error.message))?;
            if !are_own() {
                let mut state = self.writable(timeline)?;
                state.fork = Some(self.kind_of_fork(state.is_accepted));
            }
        }
        let mut state = self.writable(timeline)?;
        state.listed = claims.last().map_or(0, |claim| claim.number);
        Ok(state.listed)
    }

    /// Checks that no leader has archived more of a partition than its log had in that leader's term. This finds the
    /// histories of versions without claims, and a partition whose snapshots are older than the metadata's.
    pub(crate) async fn check_archived_ends(
        &self,
        store: &Store,
        timeline: &str,
        partition: &LivePartition,
        segments: &[RemoteSegment],
    ) -> Result<(), StoreError> {
        let noted = |search: &Search| search.bounds(partition.topic(), partition.index()).end;
        let noted = self.writable(timeline)?.unclaimed.as_ref().and_then(noted);
        let is_ahead = || {
            let ends = segments.iter().map(|segment| (segment.part.term, segment.part.end));
            ends.chain(noted.map(|end| (end.term, end.offset))).any(|(term, end)| {
                let own = partition.end_offset_for(leader_epoch(term));
                term > partition.applied_term() || end > own.map_or(partition.bounds().1, |(_, end)| end)
            })
        };
        // A recovery with losses shortens a log within its timeline.
        let image = self.context.metadata.image();
        if image.partition(partition.id()).is_none_or(|(_, _, it)| it.recovery.is_some()) {
            return Ok(());
        }
        if is_ahead() && partition.confirm_leadership().await.is_none() {
            return Err(StoreError::Paused("a partition has changed its leader".to_owned()));
        }
        if is_ahead()
            || noted.is_some() && Box::pin(self.last_segment_differs(store, partition, segments)).await?
        {
            self.writable(timeline)?.fork = Some(self.kind_of_fork(false));
        }
        self.check_not_paused()
    }

    /// Finds a history that has reached the same term and offset. One partition is enough, so a sample is compared.
    async fn last_segment_differs(
        &self,
        store: &Store,
        partition: &LivePartition,
        segments: &[RemoteSegment],
    ) -> Result<bool, StoreError> {
        let is_sampled = |last: &&RemoteSegment| {
            let mut state = self.writer_state();
            state.sampled_bytes += last.object.size.max(MIN_SAMPLE_BYTES);
            state.sampled_bytes <= SAMPLE_BYTES
        };
        let last =
            segments.iter().filter(|segment| segment.copy.is_none()).max_by_key(|segment| segment.part);
        let local = last.filter(|last| last.part.end > partition.local_log_start_offset());
        let Some(last) = local.filter(is_sampled) else { return Ok(false) };
        let log = LeaderLog { context: &self.context, group: partition.id() };
        Ok(compare_segment(store, last, &(last.part.first..last.part.end), &log).await?
            == Comparison::Different)
    }

    /// A process that wrote to the timeline before the other history did belongs to the original.
    fn kind_of_fork(&self, was_first: bool) -> Fork {
        if was_first || self.has_moved() == Some(false) { Fork::Divergence } else { Fork::SuspectedClone }
    }
}
