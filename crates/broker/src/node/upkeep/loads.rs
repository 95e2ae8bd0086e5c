//! Measures how busy the partitions are that this node leads.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::Upkeep;

const LOOK: Duration = Duration::from_secs(5);

/// Runs until `stop`.
pub(crate) async fn run(upkeep: Arc<Upkeep>, stop: CancellationToken) {
    let mut tick = tokio::time::interval(LOOK);
    let mut last = Instant::now();
    loop {
        tokio::select! {
            () = stop.cancelled() => return,
            _ = tick.tick() => tick.reset_after(upkeep.core.partitions.pace(LOOK)),
        }
        let partitions = upkeep.core.partitions.all();
        let traffic = partitions.iter().map(|p| (p.id(), p.take_traffic()));
        upkeep.loads.take_in(last.elapsed(), traffic);
        last = Instant::now();
    }
}
