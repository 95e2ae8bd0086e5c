//! Writes compacted copies: the cleaned log of a partition, from its start to the end of its last stretch.
//!
//! The stretches have every record that was written. A copy lets [`clean`](super::clean) delete them, with the values that were
//! replaced or erased. It is also what consumers read if the topic is tiered later. A copy is written once a day if the log was cleaned
//! since the last one, and at once when the topic is no longer compacted.

use std::sync::Arc;

use tokio_util::sync::CancellationToken;

use super::schedule::millis;
use super::upload::{Led, MOST, ROUND};
use super::{Archive, Trouble};
use chronik_archive::{CompactedCopy, Moment, Run, names};
use chronik_cluster::now_ms;
use chronik_metadata::{COMPACTED_COPY_LEVEL, compaction};

/// Runs until `stop`.
pub(super) async fn run(archive: Arc<Archive>, stop: CancellationToken) {
    let passes = async {
        loop {
            tokio::time::sleep(archive.core.partitions.pace(ROUND)).await;
            archive.tell("compacted copies", archive.copy_due().await);
        }
    };
    stop.run_until_cancelled(passes).await;
}

impl Archive {
    /// Writes the copies that are due, one after the other.
    pub(super) async fn copy_due(&self) -> Result<(), Trouble> {
        let mut result = Ok(());
        for Led { partition, course } in self.with_courses() {
            if partition.cleaning().is_none()
                || self.due_copy(&Led { partition: partition.clone(), course }).is_none()
            {
                continue;
            }
            // A cleaning during the copy could remove a tombstone after the record that it deletes has been copied.
            let _lock = partition.lock_log().await;
            let Some(course) = self.update(&partition, course.term, |_| {}) else { continue };
            let led = Led { partition: partition.clone(), course };
            if let Some(copy) = self.due_copy(&led) {
                result = result.and(self.write_copy(&led, copy).await);
            }
        }
        result
    }

    fn due_copy(&self, Led { partition, course }: &Led) -> Option<CompactedCopy> {
        let (image, start, now_ms) = (self.core.metadata.image(), partition.first_kept(), now_ms());
        let order =
            partition.cleaning().filter(|order| start < course.settled && order.below <= course.settled)?;
        let topic =
            image.topic_by_id(&partition.topic()).filter(|_| image.level() >= COMPACTED_COPY_LEVEL)?;
        let is_compacted =
            compaction(topic, &self.core.topic_defaults().at(&image, Some(self.core.id()))).is_some();
        // A copy must end where a stretch ends. The cleaned offset may be in the middle of a batch.
        if course.needs_copy && course.settled == order.below {
            return None;
        }
        let local = partition.cleaned();
        let (cleaned, tombstones) = if is_compacted {
            (local.below.min(order.below), local.no_tombstones.min(order.tombstones))
        } else {
            (order.below, order.tombstones)
        };
        let is_new = cleaned > start
            && course.copy.is_none_or(|last| cleaned > last.cleaned || tombstones > last.tombstones);
        let is_time = partition.local_log_start_offset() <= start
            && course.copy.is_none_or(|last| (now_ms - last.ms).abs() >= millis(self.schedule.daily));
        let ms =
            now_ms.max(course.copy.filter(|last| last.term == course.term).map_or(0, |last| last.ms + 1));
        (course.needs_copy || (is_new && (is_time || !is_compacted))).then_some(CompactedCopy {
            term: course.term,
            ms,
            start,
            end: course.settled,
            cleaned,
            tombstones,
        })
    }

    async fn write_copy(&self, Led { partition, .. }: &Led, copy: CompactedCopy) -> Result<(), Trouble> {
        let (store, image) = (self.store().await?, self.core.metadata.image());
        let (cluster, topic, index) =
            (image.cluster_id().unwrap_or_default(), partition.topic(), partition.index());
        let mut next = copy.start;
        while next < copy.end {
            // The markers stay, because consumers of a tiered topic are told of the aborted transactions that they end.
            let (offsets, records) = partition.read_condensed(next..copy.end, MOST, true).await?;
            if partition.ready_term() != Some(copy.term) {
                return Ok(());
            }
            let (term, first, end, log_start) = (copy.term, offsets.start, offsets.end, partition.bounds().0);
            let moments = vec![Moment(copy.ms, end)];
            let run = Run {
                topic,
                partition: index,
                term,
                first,
                end,
                log_start,
                moments,
                at: 0,
                bytes: 0,
                crc: 0,
            };
            let name = names::copy_part(cluster, topic, index, &copy, first, end.min(copy.end));
            store.write_run(&name, run, vec![records]).await?;
            next = end;
        }
        self.update(partition, copy.term, |course| (course.copy, course.needs_copy) = (Some(copy), false));
        Ok(())
    }
}
