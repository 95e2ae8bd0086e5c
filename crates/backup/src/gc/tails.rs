//! Periodically deletes [old tails](chronik_archive::gc::tails). The metadata leader does it, for all nodes.

use std::sync::Arc;

use tracing::debug;

use crate::Archive;
use chronik_archive::{StoreError, gc, timelines};
use chronik_cluster::expiry_ms;
use chronik_node::base::tasks::Task;

pub(crate) async fn run(archive: Arc<Archive>, task: Task) {
    let mut pause = archive.schedule.sweeps;
    loop {
        tokio::time::sleep(pause).await;
        let leads = archive.context.leads_metadata() && archive.pause_cause().is_none();
        let result = if leads { task.long_pass(archive.sweep(expiry_ms())).await } else { Ok(0) };
        let result = result.map(|tails| debug!(tails, "deleted shared objects (tail/) from the archive"));
        // A new leader, and one that has failed, does not wait for a whole interval.
        pause = archive.schedule.sweeps / if task.record(result) && leads { 1 } else { 4 };
    }
}

impl Archive {
    /// Deletes the tails that are old at `now_ms`. Returns how many.
    pub async fn sweep(&self, now_ms: i64) -> Result<usize, StoreError> {
        let _write = self.writes.begin();
        let (store, image) = (self.own_store().await?, self.context.metadata.image());
        let Some(cluster) = image.timeline() else { return Ok(0) };
        let last_claim = self.claim(&store, cluster).await?;
        let count =
            gc::tails::sweep(&store, cluster, self.context.id(), &image, self.schedule, now_ms).await?;
        timelines::delete_claims(&store, cluster, last_claim).await?;
        Ok(count)
    }
}
