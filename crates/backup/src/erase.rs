//! The archive's part in the erasure of deleted topics.

use std::collections::BTreeSet;
use std::time::Duration;

use uuid::Uuid;

use super::Archive;
use chronik_archive::gc::erase::{erase, has_records, topics_named, with_segments};
use chronik_archive::gc::expired::store_time_ms;
use chronik_archive::timelines::{self, IN_USE_MS};
use chronik_archive::{StoreError, names};
use chronik_metadata::MetadataImage;
use chronik_metadata::timelines::Fork;

impl Archive {
    /// Returns a check of whether the uploads have ended that this node has begun so far.
    pub fn upload_barrier(&self) -> impl Fn() -> bool {
        self.writes.barrier()
    }

    /// Drops this node's cache of remote segments.
    pub fn drop_cache(&self) {
        self.remote_reader.segments.forget();
    }

    /// Erases all topics whose erasure was requested. Returns where their records may remain.
    pub async fn erase(&self) -> Result<Option<String>, StoreError> {
        let pause = self.time_until_deletable().await;
        tokio::time::sleep(
            pause.inspect_err(|error| self.record_outcome("erasure", Err(error.clone().into())))?,
        )
        .await;
        let _write = self.writes.begin();
        let image = self.context.metadata.image();
        let Some(cluster) = self.archived_cluster(&image) else { return Ok(None) };
        let erased = self.erase_in_timelines(&image, cluster).await;
        let erased = erased.map(|remains| (!remains.is_empty()).then(|| remains.join("; ")));
        self.record_outcome("erasure", erased.clone().map(drop).map_err(Into::into));
        erased
    }

    /// How long it takes to know that no cluster uses the abandoned timelines. That is only just after a rollback.
    async fn time_until_deletable(&self) -> Result<Duration, StoreError> {
        let _write = self.writes.begin();
        let image = self.context.metadata.image();
        let is_own = !self.fork().is_some_and(Fork::awaits_operator);
        let Some(current) = self.archived_cluster(&image).filter(|_| is_own) else {
            return Ok(Duration::ZERO);
        };
        // This fails until a rollback has abandoned its timeline.
        let store = self.own_store().await?;
        let Some(last_ms) = image.abandoned_timelines().filter_map(|earlier| earlier.ended_ms).max() else {
            return Ok(Duration::ZERO);
        };
        let now_ms = store_time_ms(&store, current, (self.context.new_id)()).await?;
        // The store's times can be rounded to seconds.
        let left_ms = (last_ms + IN_USE_MS + 1000 - now_ms).clamp(0, IN_USE_MS + 1000);
        Ok(Duration::from_millis(left_ms.unsigned_abs()))
    }

    /// Erases in the current timeline and in the abandoned ones. Returns where records may remain.
    async fn erase_in_timelines(
        &self,
        image: &MetadataImage,
        current: &str,
    ) -> Result<Vec<String>, StoreError> {
        let (mut own, mut remains, mut folders) = (Vec::new(), Vec::new(), Vec::new());
        if !self.fork().is_some_and(Fork::awaits_operator) {
            let store = self.own_store().await?;
            self.claim(&store, current).await?;
            // This upload shows whether the store has the marker now, and whether it is versioned.
            let now_ms = store_time_ms(&store, current, (self.context.new_id)()).await?;
            own.push(current);
            for earlier in image.abandoned_timelines() {
                if timelines::is_deletable(&store, earlier, now_ms).await? {
                    own.push(&earlier.name);
                }
            }
        }
        let store = self.store().await?;
        let topics: BTreeSet<Uuid> = image.unfinished_erasures().map(|(id, _)| id).collect();
        for timeline in &own {
            let corrupt = erase(&store, timeline, &image.erased_topics()).await?;
            remains.extend(corrupt.first().map(|name| {
                format!("the archive has corrupt shared objects, such as {name} ({} in all)", corrupt.len())
            }));
            folders.push(names::tail_folder(timeline));
            folders.extend(topics.iter().map(|id| format!("{}/{id}", names::log_folder(timeline))));
        }
        for other in timelines::related(&store, image).await? {
            if !own.contains(&other.as_str()) && has_records(&store, &other, &topics).await? {
                let remedy = if image.owns_timeline(&other) && !own.is_empty() {
                    format!(
                        "if it belongs to no other cluster, not even a stopped original of this one, run chronikctl backup \
                         abandon {other} and repeat the purge"
                    )
                } else if own.is_empty() {
                    "purge the topic in that cluster too; if this cluster has replaced it, run chronikctl backup resume \
                     --moved and repeat the purge"
                        .to_owned()
                } else {
                    "purge the topic in that cluster too".to_owned()
                };
                remains
                    .push(format!("timeline {other} of the archive, which has another history ({remedy})"));
            }
        }
        let name = store.name();
        remains.extend(match store.keeps_versions(folders).await {
            Ok(false) => None,
            Ok(true) => Some(format!("noncurrent versions in {name}, until a lifecycle rule expires them")),
            Err(cause) => {
                Some(format!("any noncurrent versions in {name}, which could not be listed: {cause}"))
            }
        });
        Ok(remains)
    }

    /// Clears the error of an erasure that this node no longer attempts.
    pub fn end_erasure(&self) {
        self.record_outcome("erasure", Ok(()));
    }

    /// The ids of the archived topics of this name that the metadata no longer knows. The search reads all archived
    /// settings, so unless `always` is set, it is skipped if every topic with segments is known.
    pub async fn forgotten_topics(
        &self,
        image: &MetadataImage,
        name: &str,
        always: bool,
    ) -> Result<BTreeSet<Uuid>, StoreError> {
        let Some(cluster) = self.archived_cluster(image) else { return Ok(BTreeSet::new()) };
        let mut known: BTreeSet<Uuid> = image.topics().map(|topic| topic.id).collect();
        known.extend(image.deleted_topics().keys());
        known.extend(image.tombstones().iter().map(|topic| topic.id));
        let store = if self.fork().is_some() { self.store().await? } else { self.own_store().await? };
        let mut forgotten = BTreeSet::new();
        for timeline in store.folders("").await? {
            if (timeline == cluster || image.shares_id_with(&timeline))
                && (always || !with_segments(&store, &timeline).await?.is_subset(&known))
            {
                forgotten.extend(&topics_named(&store, &timeline, name).await? - &known);
            }
        }
        Ok(forgotten)
    }

    fn archived_cluster<'i>(&self, image: &'i MetadataImage) -> Option<&'i str> {
        image.timeline().filter(|_| self.context.config.object_store.is_some())
    }
}
