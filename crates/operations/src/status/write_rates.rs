//! Samples the logs that this node leads, for their average rates.
//!
//! Must never: visit an idle partition.

use std::sync::Arc;
use std::time::Duration;

use chronik_status::bursts::SAMPLE_INTERVAL_MS;
use chronik_status::rates::LogExtent;
use tokio::time::{Instant, sleep};

use super::StatusService;
use chronik_node::base::tasks::Task;

pub(super) async fn sample(status: Arc<StatusService>, task: Task) {
    let worklist = status.context.partitions.worklist();
    loop {
        task.succeed();
        sleep(Duration::from_millis(SAMPLE_INTERVAL_MS)).await;
        let image = status.context.metadata.image();
        let changed = worklist.due(|_| false).into_iter().filter_map(|partition| {
            let term = partition.ready_term()?;
            // No quota applies to the internal topics, whose sporadic writes have no meaningful average.
            image.topic_by_id(&partition.topic()).filter(|topic| !topic.internal)?;
            let (log_start, high_watermark) = partition.bounds();
            Some((
                partition.id(),
                term,
                LogExtent { log_start, high_watermark, bytes: partition.log_bytes() },
            ))
        });
        status.past.bursts.lock().sample(status.uptime_ms(Instant::now()), changed);
    }
}
