//! Deletes tails whose records are in stretches by now. The leader of the metadata does it, for all nodes.
//!
//! A partition whose topic was deleted, or whose leader never came back, has no new stretches. What is only in a tail then becomes one.
//!
//! Must never: delete the only copy, or touch what another cluster has written.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::CancellationToken;
use tracing::{debug, info};
use uuid::Uuid;

use super::Archive;
use super::upload::SETTLES_MS;
use chronik_archive::{Coverage, Object, Part, Run, Store, StoreError, names};
use chronik_cluster::now_ms;

/// How often the tails are looked through.
const INTERVAL: Duration = Duration::from_hours(1);
/// How old a tail must be, in milliseconds. By then its records should be in stretches.
const OLD_MS: i64 = 2 * SETTLES_MS;

/// Sweeps again and again until `stop`.
pub(super) async fn run(archive: Arc<Archive>, stop: CancellationToken) {
    while stop.run_until_cancelled(tokio::time::sleep(INTERVAL)).await.is_some() {
        if archive.core.metadata.leader() == Some(archive.core.id()) {
            match archive.sweep(now_ms()).await {
                Ok(0) => {}
                Ok(tails) => debug!(tails, "deleted tails from the archive: their records are in stretches"),
                Err(e) => info!("cannot tidy up the archive, and tries again in an hour: {e}"),
            }
        }
    }
}

impl Archive {
    /// Deletes the tails that are old at `now_ms`. Returns how many.
    pub(super) async fn sweep(&self, now_ms: i64) -> Result<usize, StoreError> {
        let (store, image) = (self.store().await?, self.core.metadata.image());
        let Some(cluster) = image.cluster_id() else { return Ok(0) };
        let mut old = store.list(&names::tail_folder(cluster)).await?;
        old.retain(|tail| names::read_time(&tail.name).is_some_and(|written| written + OLD_MS <= now_ms));
        let (mut stretches, mut count) = (HashMap::new(), 0);
        for tail in old {
            match store.runs(&tail).await {
                Ok(runs) => {
                    for run in runs.into_iter().filter(|run| !run.is_note()) {
                        keep(&store, cluster, &tail, run, &mut stretches).await?;
                    }
                    store.delete(vec![tail.name]).await?;
                    count += 1;
                }
                // What is damaged stays: somebody may still get something out of it.
                Err(StoreError::Missing(_) | StoreError::Damaged(_)) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(count)
    }
}

/// Makes sure that the records of a run are in stretches. `stretches` are those that are known, by partition.
async fn keep(
    store: &Store,
    cluster: &str,
    tail: &Object,
    run: Run,
    stretches: &mut HashMap<(Uuid, i32), Vec<Part>>,
) -> Result<(), StoreError> {
    let known = match stretches.entry((run.topic, run.partition)) {
        Entry::Occupied(known) => known.into_mut(),
        Entry::Vacant(unknown) => {
            let listed = store.stretches(cluster, run.topic, run.partition).await?;
            unknown.insert(listed.iter().map(|stretch| stretch.part).collect())
        }
    };
    if Coverage::of(known.iter().copied()).reaches(run.first) >= run.end {
        return Ok(());
    }
    let records = store.records(&tail.name, &run).await?;
    known.push(Part { term: run.term, first: run.first, end: run.end });
    store.write_stretch(cluster, run, vec![records]).await
}
