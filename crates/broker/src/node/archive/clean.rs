//! Deletes from the store what was deleted in the cluster some time ago, so that the store does not grow for ever. Until then topics
//! can be restored as they were.
//!
//! Once a day each leader notes in the store where its partitions begin, with what can still be undeleted. What is older than the offset that was noted a week ago (or
//! whatever the configuration says) goes. Topics that were deleted by then go as a whole; the leader of the metadata does that.
//!
//! Must never: delete what the cluster still has, what somebody is restoring, or what another cluster has written.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};
use uuid::Uuid;

use super::{Archive, settings};
use chronik_archive::{Object, Store, StoreError, names};
use chronik_cluster::now_ms;
use chronik_metadata::MetadataImage;

/// How often the store is cleaned. The first time is this long after a start, or a failure.
const INTERVAL: Duration = Duration::from_hours(24);
const SOON: Duration = Duration::from_hours(1);
/// How far apart two notes of the same partition are at most, in milliseconds: a leader may be away on a day.
const NOTES_MS: i64 = 3 * 24 * 60 * 60 * 1000;

/// Where partitions begin, by topic.
type Starts = BTreeMap<Uuid, BTreeMap<i32, i64>>;

/// Cleans again and again until `stop`.
pub(super) async fn run(archive: Arc<Archive>, stop: CancellationToken) {
    let mut pause = SOON;
    while stop.run_until_cancelled(tokio::time::sleep(pause)).await.is_some() {
        pause = match archive.clean(now_ms()).await {
            Ok(objects) => {
                info!(objects, "deleted from the archive what the cluster deleted long ago");
                INTERVAL
            }
            Err(e) => {
                warn!("cannot clean the archive, and tries again in an hour: {e}");
                SOON
            }
        };
    }
}

impl Archive {
    /// Cleans the store of what had been deleted for long at `now_ms`. Returns how many objects are gone.
    pub(super) async fn clean(&self, now_ms: i64) -> Result<usize, StoreError> {
        let store = self.store().await?;
        let image = self.core.metadata.image();
        let (Some(cluster), Some(config)) = (image.cluster_id(), &self.core.config.object_store) else {
            return Ok(0);
        };
        let until_ms = now_ms - i64::try_from(config.keep_deleted.as_millis()).unwrap_or(i64::MAX);
        self.note_starts(&store, cluster, now_ms).await?;
        let mut count = self.clean_partitions(&store, cluster, until_ms, &being_restored(&image)).await?;
        if self.core.metadata.leader() == Some(self.core.id()) {
            count += clean_topics(&store, cluster, &image, until_ms).await?;
        }
        Ok(count)
    }

    async fn note_starts(&self, store: &Store, cluster: &str, now_ms: i64) -> Result<(), StoreError> {
        let mut starts = Starts::new();
        for partition in self.core.partitions.all() {
            let start = partition.first_kept();
            if start > 0 && partition.ready_term().is_some() {
                starts.entry(partition.topic()).or_default().insert(partition.index(), start);
            }
        }
        if starts.is_empty() {
            return Ok(());
        }
        let starts = serde_json::to_vec(&starts).map_err(|e| StoreError::Refused(e.to_string()))?;
        store.write(&names::starts(cluster, now_ms, self.core.id()), vec![Bytes::from(starts)]).await
    }

    /// Deletes the stretches of this node's partitions that had been deleted from the log at `until_ms`.
    async fn clean_partitions(
        &self,
        store: &Store,
        cluster: &str,
        until_ms: i64,
        needed: &HashSet<Uuid>,
    ) -> Result<usize, StoreError> {
        let (mut noted, mut count) = (Starts::new(), 0);
        for object in store.list(&names::starts_folder(cluster)).await? {
            if !names::read_time(&object.name)
                .is_some_and(|time| (until_ms - NOTES_MS..=until_ms).contains(&time))
            {
                continue;
            }
            // A note that cannot be read is missed by nobody: the next day has another.
            let starts: Starts =
                serde_json::from_slice(&store.read_all(&object.name).await?).unwrap_or_default();
            for (topic, starts) in starts {
                for (partition, start) in starts {
                    let known = noted.entry(topic).or_default().entry(partition).or_default();
                    *known = start.max(*known);
                }
            }
        }
        for partition in self.core.partitions.all() {
            let (topic, index) = (partition.topic(), partition.index());
            let start = noted.get(&topic).and_then(|starts| starts.get(&index));
            let Some(start) = start.filter(|_| partition.ready_term().is_some() && !needed.contains(&topic))
            else {
                continue;
            };
            let start = partition.first_kept().min(*start);
            let stretches = store.stretches(cluster, topic, index).await?;
            let old = stretches.into_iter().filter(|stretch| stretch.part.end <= start);
            count += delete(store, old.map(|stretch| stretch.object), until_ms).await?;
        }
        Ok(count)
    }
}

/// Deletes topics that did not exist any more at `until_ms`, and settings and notes that nobody needs to know what was there then.
async fn clean_topics(
    store: &Store,
    cluster: &str,
    image: &MetadataImage,
    until_ms: i64,
) -> Result<usize, StoreError> {
    let Some(settings) = settings::read(store, cluster, Some(until_ms)).await? else { return Ok(0) };
    let mut stays = being_restored(image);
    stays.extend(settings.topics.iter().map(|topic| topic.id));
    stays.extend(image.topics().map(|topic| topic.id));
    stays.extend(image.deleted_topics().keys());
    let mut count = 0;
    for folder in store.folders(&names::log_folder(cluster)).await? {
        if folder.parse().is_ok_and(|topic: Uuid| !stays.contains(&topic)) {
            let all = store.list(&format!("{}/{folder}", names::log_folder(cluster))).await?;
            count += delete(store, all.into_iter(), until_ms).await?;
        }
    }
    let is_early = |object: &Object, time: i64| names::read_time(&object.name).is_some_and(|at| at < time);
    let mut old = store.list(&names::settings_folder(cluster)).await?;
    old.retain(|object| is_early(object, until_ms + 1));
    // These were in force then.
    old.pop();
    let notes = store.list(&names::starts_folder(cluster)).await?;
    old.extend(notes.into_iter().filter(|object| is_early(object, until_ms - NOTES_MS)));
    store.delete(old.into_iter().map(|object| object.name).collect()).await?;
    Ok(count)
}

/// Topics of which somebody still gets the records.
fn being_restored(image: &MetadataImage) -> HashSet<Uuid> {
    let partitions = image.topics().flat_map(|topic| &topic.partitions);
    partitions.filter_map(|partition| Some(partition.restoring.as_ref()?.topic)).collect()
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
