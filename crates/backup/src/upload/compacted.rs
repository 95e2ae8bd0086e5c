//! Writes compacted copies: the cleaned log of a partition, from its start to the end of its last segment.
//!
//! The segments have every record that was written. A copy lets [`gc`](crate::gc) delete them, with
//! the values that were replaced or erased. It is also what consumers read if the topic is tiered later. A
//! copy is written once a day if the log was cleaned since the last one, and at once when the topic is no
//! longer compacted.

use std::sync::Arc;

use super::{LedPartition, UPLOAD_INTERVAL};
use crate::{Archive, ArchiveError};
use chronik_archive::schedule::millis;
use chronik_archive::{CompactedCopy, MAX_OBJECT_BYTES, Moment, Run, names};
use chronik_cluster::now_ms;
use chronik_metadata::compaction;
use chronik_node::base::tasks::Task;

pub(crate) async fn run(archive: Arc<Archive>, task: Task) {
    loop {
        tokio::time::sleep(archive.context.partitions.pace(UPLOAD_INTERVAL)).await;
        archive.record_upload(&task, "compacted copies", task.long_pass(archive.copy_due()).await);
    }
}

impl Archive {
    /// Writes the copies that are due, one after the other.
    pub(crate) async fn copy_due(&self) -> Result<(), ArchiveError> {
        let _write = self.writes.begin();
        let mut result = Ok(());
        for LedPartition { partition, progress } in self.with_progress() {
            if partition.cleaning().is_none()
                || self.due_copy(&LedPartition { partition: partition.clone(), progress }).is_none()
            {
                continue;
            }
            // A cleaning during the copy could remove a tombstone after the record that it deletes has been copied.
            let _lock = partition.lock_log().await;
            let Some(progress) = self.update(&partition, progress.term, |_| {}) else { continue };
            let led = LedPartition { partition: partition.clone(), progress };
            if let Some(copy) = self.due_copy(&led) {
                result = result.and(self.write_copy(&led, copy).await);
            }
        }
        result
    }

    fn due_copy(&self, LedPartition { partition, progress }: &LedPartition) -> Option<CompactedCopy> {
        let (image, start, now_ms) = (self.context.metadata.image(), partition.first_kept(), now_ms());
        let order = partition
            .cleaning()
            .filter(|order| start < progress.settled && order.below <= progress.settled)?;
        let topic = image.topic_by_id(&partition.topic())?;
        let is_compacted =
            compaction(topic, &self.context.topic_defaults().at(&image, Some(self.context.id()))).is_some();
        // A copy must end where a segment ends. The cleaned offset may be in the middle of a batch.
        if progress.needs_copy && progress.settled == order.below && order.below < partition.bounds().1 {
            return None;
        }
        let local = partition.cleaned();
        let (cleaned, tombstones) = if is_compacted {
            (local.below.min(order.below), local.no_tombstones.min(order.tombstones))
        } else {
            (order.below, order.tombstones)
        };
        let is_new = cleaned > start
            && progress.copy.is_none_or(|last| cleaned > last.cleaned || tombstones > last.tombstones);
        // The last copy stays in the store until a newer one replaces it, with the records that were deleted since.
        let has_deleted =
            is_compacted && progress.copy.is_some_and(|last| last.start < start && start < last.end);
        let is_time = partition.local_log_start_offset() <= start
            && progress.copy.is_none_or(|last| (now_ms - last.ms).abs() >= millis(self.schedule.daily));
        let ms =
            now_ms.max(progress.copy.filter(|last| last.term == progress.term).map_or(0, |last| last.ms + 1));
        (progress.needs_copy || ((is_new || has_deleted) && (is_time || !is_compacted))).then_some(
            CompactedCopy { term: progress.term, ms, start, end: progress.settled, cleaned, tombstones },
        )
    }

    async fn write_copy(
        &self,
        LedPartition { partition, .. }: &LedPartition,
        copy: CompactedCopy,
    ) -> Result<(), ArchiveError> {
        let (store, image) = (self.store().await?, self.context.metadata.image());
        let (cluster, topic, index) =
            (image.timeline().unwrap_or_default(), partition.topic(), partition.index());
        self.claim(&store, cluster).await?;
        let mut next = copy.start;
        while next < copy.end {
            // The markers stay, because consumers of a tiered topic need the aborted transactions that they
            // end.
            let (offsets, records) = partition.read_condensed(next..copy.end, MAX_OBJECT_BYTES, true).await?;
            if partition.ready_term() != Some(copy.term) {
                return Ok(());
            }
            let (term, first, end, log_start) = (copy.term, offsets.start, offsets.end, partition.bounds().0);
            let moments = vec![Moment(copy.ms, end)];
            let run = Run { topic, partition: index, term, first, end, log_start, moments, ..Run::default() };
            let name = names::copy_part(cluster, topic, index, &copy, first, end.min(copy.end));
            store.write_run(&name, run, vec![records]).await?;
            next = end;
        }
        self.update(partition, copy.term, |progress| {
            (progress.copy, progress.needs_copy) = (Some(copy), false);
        });
        Ok(())
    }
}
