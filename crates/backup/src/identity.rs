//! Ensures that this node archives only to the store that has the cluster's archive.
//!
//! The first store in which a majority of the metadata's voters [register](chronik_archive::identity) becomes
//! the archive, and the metadata records the id of its marker. Every write then requires that marker.
//!
//! Must never: write a marker once an id is known, or let retention rely on uploads to another store.

use std::time::Duration;

use chronik_util::retry::Backoff;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::Archive;
use chronik_archive::{Store, StoreError, identity, names, settings};
use chronik_cluster::ProposalError;
use chronik_metadata::timelines::Fork;
use chronik_metadata::{Command, is_tiered};
use chronik_node::base::errors::TIMEOUT;
use chronik_raft::METADATA_GROUP;

/// How long after its start a node waits for the others to register before it reports an error.
const GRACE: Duration = Duration::from_secs(12);
/// How often it lists them meanwhile.
const POLL: Duration = Duration::from_millis(500);

/// What this node knows about its store.
pub(super) struct Identity {
    started: Instant,
    /// Held by the task that identifies the store.
    identifying: tokio::sync::Mutex<()>,
    pub(super) state: Mutex<IdentityState>,
}

#[derive(Clone, Default)]
pub(super) struct IdentityState {
    /// The id of the marker by which the store was accepted.
    accepted: Option<String>,
    /// The ids of all markers in the store. Health compares them between nodes.
    pub(super) markers: Vec<String>,
    /// Whether the marker was missing at the last check.
    pub(super) is_foreign: bool,
}

impl Identity {
    pub(super) fn new() -> Self {
        Self { started: Instant::now(), identifying: tokio::sync::Mutex::default(), state: Mutex::default() }
    }
}

impl Archive {
    /// The store, which requires the marker if that is known. A restore can read it before then.
    pub async fn store(&self) -> Result<Store, StoreError> {
        let (store, image) = (self.lazy_store.store().await?, self.context.metadata.image());
        let state = self.identity.state.lock();
        // A clone may have a store of its own.
        let timeline = image.timeline().filter(|_| image.timelines().fork() != Some(Fork::Clone));
        Ok(match timeline.zip(image.archive_id().or(state.accepted.as_deref())) {
            Some((cluster, id)) => store.requiring(&names::marker(cluster, id)),
            None => store,
        })
    }

    /// The store, if it has the cluster's archive, and this history may write to its timeline.
    pub async fn own_store(&self) -> Result<Store, StoreError> {
        let _identifying = self.identity.identifying.lock().await;
        self.check_not_paused()?;
        let mut backoff = Backoff::fixed(POLL);
        while !self.is_identified()
            && !Box::pin(self.identify()).await.inspect_err(|error| self.note_foreign(error))?
        {
            if self.identity.started.elapsed() >= GRACE {
                let cause = "a majority of the nodes must share it before archiving starts; give all nodes \
                             the same object_store, and check their mounts";
                return Err(StoreError::Refused(cause.to_owned()));
            }
            backoff.pause().await;
        }
        let (store, image) = (self.store().await?, self.context.metadata.image());
        if let Some(timeline) = image.timeline().filter(|_| self.needs_first_claim()) {
            self.claim(&store, timeline).await.inspect_err(|error| self.note_foreign(error))?;
        }
        Ok(store)
    }

    /// Whether this node has found the cluster's archive in its store since the start. If not, it tries again.
    pub async fn reaches_own_store(&self) -> bool {
        self.own_store().await.is_ok() || self.identity.state.lock().accepted.is_some()
    }

    /// Drops the upload progress if `error` shows that the marker is missing. That pauses retention until the
    /// marker is back and the objects have been listed again.
    pub(super) fn note_foreign(&self, error: &StoreError) {
        if matches!(error, StoreError::Foreign { .. }) {
            self.identity.state.lock().is_foreign = true;
            self.uploads.lock().clear();
        }
    }

    pub(super) fn is_identified(&self) -> bool {
        let (image, state) = (self.context.metadata.image(), self.identity.state.lock());
        state.accepted.is_some() && !state.is_foreign && image.archive_id() == state.accepted.as_deref()
    }

    /// Returns whether the store was accepted; `false` if there is no evidence yet.
    async fn identify(&self) -> Result<bool, StoreError> {
        let metadata = &self.context.metadata;
        let failed = |error: ProposalError| StoreError::Refused(format!("it cannot be identified: {error}"));
        if metadata.image().archive_id().is_none() {
            metadata.catch_up(TIMEOUT).await.map_err(failed)?;
        }
        let (store, image) = (self.store().await?, metadata.image());
        let Some(cluster) = image.timeline() else { return Ok(false) };
        let mut markers = identity::markers(&store, cluster).await?;
        let known =
            image.archive_id().map(ToOwned::to_owned).or_else(|| self.identity.state.lock().accepted.clone());
        if known.is_none() {
            store.check_declared_mounts().await?;
        }
        if markers.is_empty() && known.is_none() {
            if settings::newest(&store, cluster, None).await?.is_none() {
                match self.needs_earlier_archive() {
                    Some(true) => return Err(store.foreign(&names::marker(cluster, "marker"))),
                    Some(false) => {}
                    None => return Ok(false),
                }
            }
            markers = identity::mark(&store, cluster, (self.context.new_id)()).await?;
        }
        self.identity.state.lock().markers.clone_from(&markers);
        let Some(mut id) = known.or_else(|| markers.first().cloned()) else { return Ok(false) };
        if image.archive_id().is_none() && markers.contains(&id) {
            let store = store.clone().requiring(&names::marker(cluster, &id));
            let nodes = identity::register(&store, cluster, self.context.id()).await?;
            if !self.is_majority(&nodes) {
                return Ok(false);
            }
            metadata.propose(Command::SetArchiveId { id }, TIMEOUT).await.map_err(failed)?;
            self.context.wait_until_applied(TIMEOUT, |image| image.archive_id().is_some()).await;
            // Another node may have proposed first, with a marker that is newer than the listing.
            let Some(recorded) = metadata.image().archive_id().map(ToOwned::to_owned) else {
                return Ok(false);
            };
            (id, markers) = (recorded, identity::markers(&store, cluster).await?);
        }
        if !markers.contains(&id) {
            return Err(store.foreign(&names::marker(cluster, &id)));
        }
        *self.identity.state.lock() = IdentityState { accepted: Some(id), markers, is_foreign: false };
        Ok(true)
    }

    fn is_majority(&self, nodes: &[i32]) -> bool {
        self.context.groups.get(METADATA_GROUP).is_some_and(|group| {
            !group.voters().is_empty() && group.is_majority(|voter| nodes.contains(&voter.broker()))
        })
    }

    /// Whether a single node has records that are only in an archive. It is a majority in any store, so it needs
    /// other evidence against an empty one. `None` while its logs are not loaded.
    fn needs_earlier_archive(&self) -> Option<bool> {
        let image = self.context.metadata.image();
        if image.brokers().len() > 1 {
            return Some(false);
        }
        let mut tiered = image.topics().filter(|topic| is_tiered(topic)).flat_map(|topic| &topic.partitions);
        tiered.try_fold(false, |found, partition| {
            let live = self.context.partitions.ready_leader(partition.group)?;
            Some(found || live.local_log_start_offset() > live.bounds().0)
        })
    }
}
