//! Has the WAL sort old records by partition, and passes it the settings of its disk budget.

use std::sync::Arc;
use std::time::Duration;

use chronik_cluster::now_ms;
use chronik_config::settings::{DISK_BYTES_PER_SECOND, DISK_REQUESTS_PER_SECOND, SORT_AFTER};
use chronik_log::Retention;
use chronik_raft::{GroupId, METADATA_GROUP};
use chronik_wal::{DiskSpeed, Sorting};

use super::Maintenance;
use chronik_node::base::context::Context;
use chronik_node::base::tasks::Task;

/// How often the WAL is reminded. That costs nothing unless a file was sealed or sorting is due.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Records that leave the disk within this many milliseconds are not worth sorting.
const SOON_MS: u64 = 60 * 60 * 1000;

pub(super) async fn run(maintenance: Arc<Maintenance>, task: Task) {
    let (context, wal) = (&maintenance.context, maintenance.context.groups.wal());
    // The WAL may keep a request for a while, and the context owns the WAL.
    let weak = Arc::downgrade(context);
    let retention = Arc::new(move |group| weak.upgrade().and_then(|context| retention(&context, group)));
    loop {
        let config = context.live_config.get();
        let (bytes, requests) = (config.get(&DISK_BYTES_PER_SECOND), config.get(&DISK_REQUESTS_PER_SECOND));
        let is_explicit =
            config.is_explicit(&DISK_BYTES_PER_SECOND) || config.is_explicit(&DISK_REQUESTS_PER_SECOND);
        wal.set_disk_speed(DiskSpeed { bytes, requests, is_explicit });
        wal.sort(config.get(&SORT_AFTER).map(|after| Sorting { after, retention: retention.clone() }));
        task.succeed();
        tokio::time::sleep(CHECK_INTERVAL).await;
    }
}

/// How long the records of a group stay on this disk at most; `None` if they will soon leave it. That holds for the
/// metadata log, and for a deleted topic.
fn retention(context: &Context, group: GroupId) -> Option<Duration> {
    let image = context.metadata.image();
    let Some((topic, ..)) = image.partition(group) else {
        return (group != METADATA_GROUP && !image.kept_groups().contains(&group)).then_some(Duration::ZERO);
    };
    let Retention { ms, bytes } = context.local_retention(topic).unwrap_or_else(|| context.retention(topic));
    // A limit in bytes expires records soon if it has left none that are older.
    let turns_over = context.partitions.get(group).filter(|_| bytes.is_some()).is_some_and(|partition| {
        let start = partition.local_log_start_offset();
        start > 0
            && partition.expired_from(start, Retention { ms: Some(SOON_MS), bytes: None }, now_ms()) == start
    });
    (!turns_over && ms.is_none_or(|ms| ms > SOON_MS)).then(|| ms.map_or(Duration::MAX, Duration::from_millis))
}
