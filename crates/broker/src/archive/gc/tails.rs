//! Periodically deletes [old tails](chronik_archive::gc::tails). The metadata leader does it, for all nodes.

use std::sync::Arc;

use tokio_util::sync::CancellationToken;
use tracing::{debug, info};

use crate::archive::Archive;
use chronik_archive::{StoreError, gc};
use chronik_cluster::expiry_ms;

/// Sweeps again and again until `stop`.
pub(in crate::archive) async fn run(archive: Arc<Archive>, stop: CancellationToken) {
    let sweeps = async {
        let mut pause = archive.schedule.sweeps;
        loop {
            tokio::time::sleep(pause).await;
            // A new leader, and one that has failed, does not wait for a whole interval.
            pause = archive.schedule.sweeps / 4;
            if archive.context.metadata.leader() == Some(archive.context.id()) {
                match archive.sweep(expiry_ms()).await {
                    Ok(tails) => {
                        debug!(
                            tails,
                            "deleted shared objects (tail/) from the archive: their records are in remote segments"
                        );
                        pause = archive.schedule.sweeps;
                    }
                    Err(e) => info!("cannot delete old shared objects (tail/) from the archive: {e}"),
                }
            }
        }
    };
    stop.run_until_cancelled(sweeps).await;
}

impl Archive {
    /// Deletes the tails that are old at `now_ms`. Returns how many.
    pub(in crate::archive) async fn sweep(&self, now_ms: i64) -> Result<usize, StoreError> {
        let _write = self.writes.begin();
        let (store, image) = (self.own_store().await?, self.context.metadata.image());
        let Some(cluster) = image.cluster_id() else { return Ok(0) };
        gc::tails::sweep(&store, cluster, self.context.id(), &image, self.schedule, now_ms).await
    }
}
