//! What the archive has: which clusters, and whether the records of a partition can be read back as they were written.
//!
//! Must never: change anything in the store.

use std::time::Duration;

use chronik_common::admin::Problem;
use chronik_common::admin::v1::{ArchivedCluster, ArchivedClusters, VerifiedLog};
use tokio::time::Instant;

use super::Archive;
use super::restore::{lost, no_archive};
use super::settings;
use crate::node::refusals::partition_named;
use chronik_archive::{Coverage, Object, Run, Store, StoreError, Stretch, names};

/// How long records are read for one answer. One object more at most.
const READS_FOR: Duration = Duration::from_secs(2);

impl Archive {
    /// The clusters in the store.
    pub(crate) async fn clusters(&self) -> Result<ArchivedClusters, Problem> {
        let store = self.store_for_operators().await?;
        let image = self.core.metadata.image();
        let mut clusters = Vec::new();
        for cluster in store.folders("").await.map_err(|e| lost(&e))? {
            let times = async |folder: String| {
                let found = store.list(&folder).await.map_err(|e| lost(&e))?;
                let mut times = found.iter().filter_map(|object| names::read_time(&object.name));
                Ok::<_, Problem>((times.next(), times.next_back()))
            };
            let (first_ms, changed_ms) = times(names::settings_folder(&cluster)).await?;
            let (first_tail_ms, last_tail_ms) = times(names::tail_folder(&cluster)).await?;
            let topics = settings::read(&store, &cluster, None)
                .await
                .map_err(|e| lost(&e))?
                .unwrap_or_default()
                .topics;
            clusters.push(ArchivedCluster {
                own: image.cluster_id() == Some(&cluster),
                topics: topics.iter().filter(|topic| !topic.internal).count() as u64,
                first_ms,
                last_ms: [first_ms, changed_ms, first_tail_ms, last_tail_ms].into_iter().flatten().max(),
                cluster,
            });
        }
        Ok(ArchivedClusters { clusters })
    }

    /// Reads back what is in stretches of a partition of this cluster, from an offset on.
    pub(crate) async fn verify(
        &self,
        topic: &str,
        partition: i32,
        from: i64,
    ) -> Result<VerifiedLog, Problem> {
        let image = self.core.metadata.image();
        partition_named(&image, topic, partition)?;
        let store = self.store_for_operators().await?;
        let (Some(cluster), Some(topic)) = (image.cluster_id(), image.topic(topic)) else {
            return Ok(VerifiedLog::default());
        };
        let stretches = store.stretches(cluster, topic.id, partition).await.map_err(|e| lost(&e))?;
        let coverage = Coverage::of(stretches.iter().map(|stretch| stretch.part));
        let (mut told, began, mut end) = (VerifiedLog::default(), Instant::now(), None);
        for (number, offsets) in coverage.0.into_iter().filter(|(_, offsets)| offsets.end > from) {
            if began.elapsed() >= READS_FOR {
                told.next_offset = end;
                break;
            }
            let Some(Stretch { object, .. }) = stretches.get(number) else { continue };
            let before = end.or(Some(from).filter(|from| *from > 0)).unwrap_or(offsets.start);
            match read_back(&store, object).await {
                Ok(run) => {
                    told.records += offsets.end - offsets.start.max(from);
                    told.bytes += run.bytes;
                    // Records that had been deleted by then are not missed.
                    told.missing += (offsets.start - before.max(run.log_start)).max(0);
                }
                Err(StoreError::Damaged(name) | StoreError::Missing(name)) => told.damaged.push(name),
                Err(error) => return Err(lost(&error)),
            }
            end = Some(offsets.end);
        }
        Ok(told)
    }

    async fn store_for_operators(&self) -> Result<Store, Problem> {
        if self.core.config.object_store.is_none() {
            return Err(no_archive());
        }
        self.store().await.map_err(|e| lost(&e))
    }
}

async fn read_back(store: &Store, object: &Object) -> Result<Run, StoreError> {
    let run = store.runs(object).await?.into_iter().next();
    let run = run.ok_or_else(|| StoreError::Damaged(object.name.clone()))?;
    store.records(&object.name, &run).await?;
    Ok(run)
}
