//! Stops this cluster's producers once it has read the [fence](chronik_archive::fences) of a promoted standby.
//!
//! | Step | Who rejects records |
//! |---|---|
//! | 1. A node finds the fence when it starts, or when it lists the [claims](super::claims) | that node |
//! | 2. It records the fence in the metadata, which needs a quorum and [`SAFEGUARD_LEVEL`] | all nodes, also after a restart without the store |
//!
//! A fenced cluster keeps archiving, so the records that it has acknowledged can be restored.
//!
//! Must never: reject records because the store is unreachable, or delete the fence of another cluster.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::time::Duration;

use chronik_admin_types::v1::{ChangedTimeline, TimelineRequest};
use tokio::time::timeout;
use tracing::{info, warn};

use crate::Archive;
use chronik_archive::{StoreError, fences, names};
use chronik_metadata::SAFEGUARD_LEVEL;
use chronik_metadata::timelines::{Fence, Fork, TimelineChange};
use chronik_node::base::errors::ServiceError;

/// How long a node that starts waits for the store before it serves clients.
const START_TIMEOUT: Duration = Duration::from_secs(2);
/// How long `backup unfence` waits for the store.
const LIFT_TIMEOUT: Duration = Duration::from_secs(10);

impl Archive {
    /// Keeps a primary that returns after a promotion from accepting records until its first round of uploads.
    pub async fn read_fences_at_start(&self) {
        let image = self.context.metadata.image();
        let may_have_standby = self.context.config.object_store.is_some() && image.archive_id().is_some();
        let Some(timeline) = image.timeline().filter(|_| may_have_standby) else { return };
        let read = async { fences::list(&self.store().await?, timeline).await };
        // The uploads report a failing store, and read the fences later.
        if let Ok(Ok(fences)) = timeout(START_TIMEOUT, read).await {
            self.set_listed_fences(timeline, fences);
        }
    }

    /// Takes over the result of a listing.
    pub(super) fn set_listed_fences(&self, timeline: &str, fences: BTreeSet<Fence>) {
        let is_clone = self.context.metadata.image().timelines().fork() == Some(Fork::Clone);
        let mut state = self.writer_state();
        if state.timeline == timeline && !is_clone {
            for Fence { standby, .. } in fences.difference(&state.fences) {
                warn!(
                    standby,
                    "found the fence of a promoted standby: this cluster rejects records until it is lifted"
                );
            }
            state.fences = fences;
        }
        drop(state);
        self.refresh_fences();
    }

    /// Returns the timeline, and its listed fences that the metadata lacks. Makes the node reject records for these.
    pub(super) fn refresh_fences(&self) -> (String, BTreeSet<Fence>) {
        let (state, image) = (self.writer_state(), self.context.metadata.image());
        let unrecorded: BTreeSet<Fence> =
            state.fences.iter().filter(|fence| !image.timelines().has_recorded(fence)).cloned().collect();
        self.context.has_unrecorded_fence.store(!unrecorded.is_empty(), Ordering::Release);
        (state.timeline.clone(), unrecorded)
    }

    /// The fences because of which this node rejects records.
    pub(crate) fn fences(&self) -> BTreeSet<Fence> {
        &self.refresh_fences().1 | self.context.metadata.image().timelines().fences()
    }

    /// Step 2.
    pub(super) async fn record_fences(&self) -> Result<(), StoreError> {
        let (timeline, unrecorded) = self.refresh_fences();
        if !unrecorded.is_empty() && self.context.metadata.image().level() >= SAFEGUARD_LEVEL {
            self.change_timelines(&timeline, TimelineChange::Fence(unrecorded)).await?;
        }
        Ok(())
    }

    /// Lets the cluster accept records again.
    pub async fn lift_fences(&self, request: TimelineRequest) -> Result<ChangedTimeline, ServiceError> {
        let image = self.context.current_image().await?;
        let (timeline, mut all) = (image.timeline().unwrap_or_default(), self.fences());
        let delete = async {
            let store = self.own_store().await?;
            let listed = fences::list(&store, timeline).await?;
            if !request.dry_run {
                store.delete(listed.iter().map(|fence| names::fence(timeline, fence)).collect()).await?;
            }
            Ok::<_, StoreError>(listed)
        };
        let timed_out = |_| Err(StoreError::Refused("it does not respond".to_owned()));
        let can_record = image.level() >= SAFEGUARD_LEVEL;
        match timeout(LIFT_TIMEOUT, delete).await.unwrap_or_else(timed_out) {
            Ok(listed) => all.extend(listed),
            // The metadata overrides the objects, so a cluster whose store is lost can be unfenced too.
            Err(error) if can_record && !all.is_empty() => {
                warn!("the lifted fence stays in the store: {error}");
            }
            Err(error) => return self.store_for_operators().await.and(Err(error.into())),
        }
        let is_fenced = !all.is_empty();
        if is_fenced && !request.dry_run {
            if can_record {
                self.decide(timeline, TimelineChange::Lift(all), false).await?;
                self.context.current_image().await?;
            }
            self.set_listed_fences(timeline, BTreeSet::new());
            info!("the fence is lifted: this cluster accepts records again");
        }
        Ok(ChangedTimeline::new(timeline, is_fenced))
    }
}
