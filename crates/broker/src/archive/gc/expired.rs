//! Deletes from the store what was deleted in the cluster some time ago, so that the store does not grow for ever. Until then topics
//! can be restored as they were.
//!
//! Once a day each leader lists the objects of its partitions, which also shows whether one is missing. It
//! deletes those below the log start of a week ago (`keep_deleted`), and those that a [compacted
//! copy](crate::archive::upload::compacted) of that age replaces. The leader of the metadata deletes the
//! topics that were deleted by then. Ages are measured by the store's clock if the node's is ahead of it.
//!
//! Must never: delete what the cluster still has, what is being restored, or what another cluster has
//! written.

use std::collections::HashSet;
use std::sync::Arc;

use futures::{StreamExt, TryStreamExt};
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};
use uuid::Uuid;

use crate::archive::schedule::millis;
use crate::archive::search::Search;
use crate::archive::upload::LedPartition;
use crate::archive::{Archive, index, settings};
use chronik_archive::{Layout, Object, RemoteSegment, Store, StoreError, names};
use chronik_cluster::now_ms;
use chronik_metadata::MetadataImage;

/// How many partitions are cleaned at the same time.
const AT_ONCE: usize = 8;

/// Cleans again and again until `stop`.
pub(in crate::archive) async fn run(archive: Arc<Archive>, stop: CancellationToken) {
    let clean = async || archive.clean(archive.safe_now_ms().await?).await;
    let passes = async {
        let mut pause = archive.schedule.sweeps;
        loop {
            tokio::time::sleep(pause).await;
            pause = match clean().await {
                Ok(objects) => {
                    info!(objects, "deleted expired objects from the archive");
                    archive.schedule.daily
                }
                Err(e) => {
                    warn!("cannot clean the archive; retrying in an hour: {e}");
                    archive.schedule.sweeps
                }
            };
        }
    };
    stop.run_until_cancelled(passes).await;
}

impl Archive {
    /// The time by this node's clock or by the store's, whichever is earlier.
    async fn safe_now_ms(&self) -> Result<i64, StoreError> {
        let (store, image) = (self.store().await?, self.context.metadata.image());
        let Some(folder) = image.cluster_id().map(names::clock_folder) else { return Ok(0) };
        store.write(&format!("{folder}/{}", (self.context.new_id)()), Vec::new()).await?;
        let written = store.list(&folder).await?;
        let newest = written.iter().map(|object| object.written_ms).max();
        store.delete(written.into_iter().map(|object| object.name).collect()).await?;
        // Another node may have deleted the object first.
        newest.map(|ms| ms.min(now_ms())).ok_or(StoreError::Missing(folder))
    }

    /// Cleans the store of what had been deleted for long at `now_ms`. Returns how many objects with records are gone.
    pub(in crate::archive) async fn clean(&self, now_ms: i64) -> Result<usize, StoreError> {
        let store = self.store().await?;
        let image = self.context.metadata.image();
        let (Some(cluster), Some(config)) = (image.cluster_id(), &self.context.config.object_store) else {
            return Ok(0);
        };
        let until_ms = now_ms.saturating_sub(millis(config.keep_deleted));
        let then = Search::begin(store.clone(), cluster, &HashSet::new(), Some(until_ms)).await?;
        let needed = being_restored(&self.context.metadata.image());
        let clean = async |LedPartition { partition, progress }: LedPartition| {
            let segments = self.list_objects(&store, cluster, &partition, progress.term).await?;
            if needed.contains(&partition.topic()) {
                return Ok(0);
            }
            let start = then.bounds(partition.topic(), partition.index()).start;
            let kept = start.map_or(0, |start| start.kept).min(partition.first_kept());
            delete(&store, unneeded(segments, kept, until_ms).into_iter(), until_ms).await
        };
        let counts = futures::stream::iter(self.with_progress()).map(clean).buffer_unordered(AT_ONCE);
        let mut count = counts.try_fold(0, async |sum, count| Ok(sum + count)).await?;
        if self.context.metadata.leader() == Some(self.context.id()) {
            count += clean_topics(&store, cluster, &self.context.metadata.image(), until_ms).await?;
        }
        Ok(count)
    }
}

/// The objects that no restore to `until_ms` or later reads, if the log began at `kept` then.
fn unneeded(segments: Vec<RemoteSegment>, kept: i64, until_ms: i64) -> Vec<Object> {
    let layout = Layout::of(&segments);
    let is_old = |copy| {
        segments.iter().all(|stretch| stretch.copy != Some(copy) || stretch.object.written_ms <= until_ms)
    };
    let base = layout.copies(Some(until_ms)).into_iter().find(|copy| layout.is_whole(*copy) && is_old(*copy));
    let is_unneeded = |stretch: &RemoteSegment| match stretch.copy {
        Some(copy) => copy.end <= kept || Some(copy) < base,
        None => stretch.part.end <= base.map_or(kept, |base| base.end.max(kept)),
    };
    segments.into_iter().filter(is_unneeded).map(|stretch| stretch.object).collect()
}

/// Deletes topics that did not exist any more at `until_ms`, and settings and notes that are not needed to
/// reconstruct the state at that time.
async fn clean_topics(
    store: &Store,
    cluster: &str,
    image: &MetadataImage,
    until_ms: i64,
) -> Result<usize, StoreError> {
    let mut old = store.list(&names::settings_folder(cluster)).await?;
    let is_early = |object: &Object| {
        object.written_ms <= until_ms
            && names::read_settings_time(&object.name).is_some_and(|ms| ms <= until_ms)
    };
    let Some(in_force) = old.iter().rposition(is_early) else { return Ok(0) };
    let needed = old.split_off(in_force);
    let mut stays = being_restored(image);
    // Later settings count too: a topic may have been undeleted since, and deleted again.
    for object in needed {
        stays.extend(settings::read_object(store, object.name).await?.topics.iter().map(|topic| topic.id));
    }
    stays.extend(image.topics().map(|topic| topic.id));
    stays.extend(image.deleted_topics().keys());
    let mut count = 0;
    for folder in store.folders(&names::log_folder(cluster)).await? {
        if folder.parse().is_ok_and(|topic: Uuid| !stays.contains(&topic)) {
            let all = store.list(&format!("{}/{folder}", names::log_folder(cluster))).await?;
            count += delete(store, all.into_iter(), until_ms).await?;
        }
    }
    let indexes = index::list(store, cluster).await?;
    let first_needed = index::needed(&indexes, Some(until_ms)).first().copied().unwrap_or(0);
    old.extend(
        indexes
            .into_iter()
            .filter(|(index, _)| index.number < first_needed && index.last_ms <= until_ms)
            .map(|(_, object)| object),
    );
    old.extend(store.list(&names::starts_folder(cluster)).await?);
    old.retain(|object| object.written_ms <= until_ms);
    store.delete(old.into_iter().map(|object| object.name).collect()).await?;
    Ok(count)
}

/// Topics whose records are still being restored.
fn being_restored(image: &MetadataImage) -> HashSet<Uuid> {
    let source = |group| Some(image.partition(group)?.2.restoring.as_ref()?.topic);
    image.restores().filter_map(source).collect()
}

/// Deletes those of these objects that were written before `until_ms`. Returns how many.
async fn delete(
    store: &Store,
    objects: impl Iterator<Item = Object>,
    until_ms: i64,
) -> Result<usize, StoreError> {
    let names: Vec<String> =
        objects.filter(|object| object.written_ms <= until_ms).map(|object| object.name).collect();
    let count = names.len();
    if count > 0 {
        store.delete(names).await?;
    }
    Ok(count)
}
