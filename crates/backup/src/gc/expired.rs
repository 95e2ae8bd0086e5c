//! Deletes from the store what was deleted in the cluster some time ago, so that the store does not grow for ever. Until then topics
//! can be restored as they were.
//!
//! Once a day each leader lists the objects of its partitions, which also shows whether one is missing. It
//! deletes those below the log start of a week ago (`keep_deleted`), and those that a [compacted
//! copy](crate::upload::compacted) of that age replaces. The leader of the metadata deletes the
//! topics that were deleted by then. Ages are measured by the store's clock if the agreed time is ahead of it.
//!
//! Must never: delete what the cluster still has, what is being restored, or what another cluster has
//! written.

use std::collections::HashSet;
use std::sync::Arc;

use futures::{StreamExt, TryStreamExt};
use tracing::info;

use crate::Archive;
use crate::upload::LedPartition;
use chronik_archive::StoreError;
use chronik_archive::gc::expired::{being_restored, clean_partition, clean_topics, store_time_ms};
use chronik_archive::schedule::millis;
use chronik_archive::search::Search;
use chronik_cluster::expiry_ms;
use chronik_node::base::tasks::Task;

/// How many partitions are cleaned at the same time.
const AT_ONCE: usize = 8;

pub(crate) async fn run(archive: Arc<Archive>, task: Task) {
    let clean = async || archive.clean(archive.safe_now_ms().await?).await;
    let mut pause = archive.schedule.sweeps;
    loop {
        tokio::time::sleep(pause).await;
        if archive.pause_cause().is_some() {
            task.succeed();
            continue;
        }
        let result = task
            .long_pass(clean())
            .await
            .map(|objects| info!(objects, "deleted expired objects from the archive"));
        pause = if task.record(result) { archive.schedule.daily } else { archive.schedule.sweeps };
    }
}

impl Archive {
    /// The agreed time or the store's, whichever is earlier.
    async fn safe_now_ms(&self) -> Result<i64, StoreError> {
        let (store, image) = (self.own_store().await?, self.context.metadata.image());
        let Some(cluster) = image.timeline() else { return Ok(0) };
        Ok(store_time_ms(&store, cluster, (self.context.new_id)()).await?.min(expiry_ms()))
    }

    /// Cleans the store of what had been deleted for long at `now_ms`. Returns how many objects with records are gone.
    pub async fn clean(&self, now_ms: i64) -> Result<usize, StoreError> {
        let store = self.own_store().await?;
        let image = self.context.metadata.image();
        let in_force = self.context.live_config.get();
        let (Some(cluster), Some(config)) = (image.timeline(), &in_force.object_store) else {
            return Ok(0);
        };
        let until_ms = now_ms.saturating_sub(millis(config.keep_deleted));
        self.claim(&store, cluster).await?;
        let then = Search::begin(store.clone(), cluster, &HashSet::new(), Some(until_ms)).await?;
        let needed = being_restored(&self.context.metadata.image());
        let clean = async |LedPartition { partition, progress }: LedPartition| {
            let segments = self.list_objects(&store, cluster, &partition, progress.term).await?;
            if needed.contains(&partition.topic()) {
                return Ok(0);
            }
            let start = then.bounds(partition.topic(), partition.index()).start;
            let kept = start.map_or(0, |start| start.kept).min(partition.first_kept());
            clean_partition(&store, segments, kept, until_ms).await
        };
        let counts = futures::stream::iter(self.with_progress()).map(clean).buffer_unordered(AT_ONCE);
        let mut count = counts.try_fold(0, async |sum, count| Ok(sum + count)).await?;
        if self.context.leads_metadata() {
            count += clean_topics(&store, cluster, &self.context.metadata.image(), until_ms).await?;
            self.delete_abandoned(&store, now_ms, until_ms).await?;
        }
        Ok(count)
    }
}
