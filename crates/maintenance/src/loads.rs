//! Measures how busy the partitions are that this node leads.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::Maintenance;
use chronik_node::base::tasks::Task;

const CHECK_INTERVAL: Duration = Duration::from_secs(5);

pub(super) async fn run(maintenance: Arc<Maintenance>, task: Task) {
    loop {
        let began = Instant::now();
        tokio::time::sleep(CHECK_INTERVAL).await;
        maintenance.loads.record_traffic(began.elapsed(), maintenance.context.partitions.take_traffic());
        task.succeed();
    }
}
