//! Measures how busy the partitions are that this node leads.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::Maintenance;

const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Runs until `stop`.
pub(crate) async fn run(maintenance: Arc<Maintenance>, stop: CancellationToken) {
    let mut tick = tokio::time::interval(CHECK_INTERVAL);
    let mut last = Instant::now();
    loop {
        tokio::select! {
            () = stop.cancelled() => return,
            _ = tick.tick() => tick.reset_after(maintenance.context.partitions.pace(CHECK_INTERVAL)),
        }
        let partitions = maintenance.context.partitions.all();
        let traffic = partitions.iter().map(|p| (p.id(), p.take_traffic()));
        maintenance.loads.record_traffic(last.elapsed(), traffic);
        last = Instant::now();
    }
}
