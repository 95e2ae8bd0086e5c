//! Removes the bytes of deleted records from this node's disk within `erase_within_ms`.
//!
//! [Purging](crate::purge) frees space when that is cheap, which on an idle node is never. So ten passes run
//! in that time. Each pass purges every log right up to its start, ends the WAL's newest file, and
//! [erases](chronik_wal::Wal::erase) the files that were ended seven passes ago. A deleted record is therefore
//! in an erasure after nine passes at the latest, which leaves the time of one pass for the copying. Records
//! that expire within seven passes are not copied.
//!
//! Must never: start the time again at a restart.

use std::sync::Arc;
use std::time::Duration;

use anyhow::anyhow;
use chronik_config::settings::ERASE_WITHIN;
use chronik_util::blocking;

use crate::Maintenance;
use chronik_archive::schedule::millis;
use chronik_cluster::now_ms;
use chronik_node::base::partitions::worklist::for_each;
use chronik_node::base::tasks::Task;
use chronik_partition::LivePartition;
use chronik_wal::Erasure;

/// The name of the file that says when each pass ended a WAL file.
pub(crate) const FILE: &str = "erasure.json";
const PASSES: u32 = 10;
/// For how many passes an ended WAL file is left alone.
const KEPT_PASSES: u32 = 7;
/// The longest time between two looks at the clock and at the erasure.
const CHECK_INTERVAL: Duration = Duration::from_mins(1);
/// How many logs are purged at the same time.
const AT_ONCE: usize = 4;

pub(super) async fn run(maintenance: Arc<Maintenance>, task: Task) {
    let Some(within) = maintenance.context.config.get(&ERASE_WITHIN) else { return };
    let (interval, wal) = (within.max(Duration::from_secs(1)) / PASSES, maintenance.context.groups.wal());
    let mut last_ms = maintenance.ended_files.all().values().max().copied();
    let mut erasure = Some(maintenance.due_erasure(interval));
    loop {
        tokio::time::sleep((interval / 10).min(CHECK_INTERVAL)).await;
        erasure = erasure.filter(|erasure| !wal.erase(*erasure));
        if last_ms.is_none_or(|ms| now_ms().abs_diff(ms) >= millis(interval).unsigned_abs()) {
            last_ms = Some(now_ms());
            maintenance.end_file().await;
            task.record(task.long_pass(maintenance.purge_deleted()).await);
            erasure = Some(maintenance.due_erasure(interval));
        }
    }
}

impl Maintenance {
    /// Ends the WAL's newest file, and stores when.
    async fn end_file(&self) {
        let (wal, ended) = (self.context.groups.wal(), self.ended_files.clone());
        let tail = wal.tail_file();
        let oldest = (tail + 1).saturating_sub(wal.stats().files);
        ended.retain(|file| (oldest..=tail).contains(&file));
        if ended.of(tail).is_none() {
            ended.note(tail, now_ms());
        }
        wal.end_file(tail);
        blocking::run(move || ended.save()).await;
    }

    async fn purge_deleted(&self) -> anyhow::Result<()> {
        let purge = async |partition: Arc<LivePartition>| {
            let result = partition.purge_deleted().await;
            result.map_err(|e| {
                anyhow!("deleted records of {} stay on this disk: {e}", self.name_of(&partition))
            })
        };
        for_each(self.context.partitions.all(), AT_ONCE, purge).await
    }

    fn due_erasure(&self, interval: Duration) -> Erasure {
        let (ended, until_ms) =
            (self.ended_files.all(), now_ms().saturating_sub(millis(interval * KEPT_PASSES)));
        let last_file = ended.iter().filter(|(_, ms)| **ms <= until_ms).map(|(file, _)| *file).max();
        self.context.groups.wal().erasure(last_file.unwrap_or(0))
    }
}
