//! Writes remote segments: objects with the records of one partition, which stay until these are deleted.
//!
//! Records become a segment as soon as there are many, and after `segment.ms` or a quarter of an hour at the
//! latest. Retention waits for that.

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use tokio::time::Instant;

use super::{LedPartition, MIN_SEGMENT_BYTES, MOMENT, UPLOAD_INTERVAL};
use crate::{Archive, ArchiveError};
use chronik_archive::schedule::millis;
use chronik_archive::{MAX_OBJECT_BYTES, Store};
use chronik_cluster::now_ms;
use chronik_metadata::segment_ms;
use chronik_node::base::tasks::Task;

/// How many segments of up to [`MAX_OBJECT_BYTES`] bytes are written at the same time, and how many of less than
/// [`MIN_SEGMENT_BYTES`] bytes.
const LARGE_AT_ONCE: usize = 3;
const SMALL_AT_ONCE: usize = 8;

pub(crate) async fn run(archive: Arc<Archive>, task: Task) {
    loop {
        let began = Instant::now();
        let result = task.long_pass(archive.write_due_segments()).await;
        let usual = archive.context.partitions.pace(MOMENT).min(UPLOAD_INTERVAL);
        let pause = if result.is_ok() { usual } else { UPLOAD_INTERVAL };
        archive.record_upload(&task, "segments", result);
        tokio::time::sleep_until(began + pause).await;
    }
}

impl Archive {
    /// Writes segments that are due, those that have waited longest first. It begins none after the time of a
    /// round, so that a partition with many records does not wait for thousands with few.
    async fn write_due_segments(&self) -> Result<(), ArchiveError> {
        let _write = self.writes.begin();
        let image = self.context.metadata.image();
        let mut due = self.with_progress();
        due.retain(|led| self.is_due(led));
        let Some(cluster) = image.timeline().filter(|_| !due.is_empty()) else { return Ok(()) };
        let (store, until) = (&self.store().await?, Instant::now() + UPLOAD_INTERVAL);
        due.sort_by_key(|led| led.progress.unsettled_since);
        let (large, small): (Vec<LedPartition>, Vec<LedPartition>) = due.into_iter().partition(is_large);
        let write_all_segments = |all: Vec<LedPartition>, at_once, most| {
            futures::stream::iter(all)
                .map(move |led| self.settle(store, cluster, led, most, until))
                .buffer_unordered(at_once)
                .fold(Ok(()), async |all: Result<(), ArchiveError>, one| all.and(one))
        };
        let (large, small) = tokio::join!(
            write_all_segments(large, LARGE_AT_ONCE, MAX_OBJECT_BYTES),
            write_all_segments(small, SMALL_AT_ONCE, MIN_SEGMENT_BYTES as usize)
        );
        large.and(small)
    }

    /// Whether the records that are in no segment yet become one now.
    fn is_due(&self, led: &LedPartition) -> bool {
        let LedPartition { partition, progress } = led;
        // The moments know how long records have waited for earlier leaders, but they follow a clock that can be set back.
        let written_ms = || self.moments.lock().get(&partition.id())?.written_ms(progress.settled);
        let has_waited = || {
            let image = self.context.metadata.image();
            let topic = image.topic_by_id(&partition.topic());
            let ms = topic.map_or(u64::MAX, |topic| segment_ms(topic, &self.context.topic_defaults()));
            let max_wait = Duration::from_millis(ms).max(UPLOAD_INTERVAL).min(self.schedule.settles);
            progress.unsettled_since.is_some_and(|since| since.elapsed() >= max_wait)
                || written_ms().is_some_and(|written| now_ms() - written >= millis(max_wait))
        };
        let is_needed_by_copy = || {
            progress.needs_copy && partition.cleaning().is_some_and(|order| order.below == progress.settled)
        };
        !progress.needs_listing
            && progress.settled < progress.claimed
            && (progress.after_gap.is_some() || is_needed_by_copy() || is_large(led) || has_waited())
    }

    /// Writes segments of about `most` bytes of a partition, as long as they are due and it is not `until`
    /// yet.
    async fn settle(
        &self,
        store: &Store,
        cluster: &str,
        mut led: LedPartition,
        most: usize,
        until: Instant,
    ) -> Result<(), ArchiveError> {
        while Instant::now() < until
            && led.partition.ready_term() == Some(led.progress.term)
            && self.is_due(&led)
        {
            let LedPartition { partition, progress } = &led;
            // A segment replaces all later ones of earlier terms. So one that fills a gap gets the term of
            // the segment after it.
            let (term, limit) =
                progress.after_gap.map_or((progress.term, progress.claimed), |next| (next.term, next.first));
            let Some(gathered) = self.gather(partition, term, progress.settled..limit, most).await? else {
                break;
            };
            let (note, from) = (gathered.run.note(), progress.settled);
            store.write_segment(cluster, gathered.run, gathered.pieces).await?;
            let end = note.end;
            self.notes.lock().push(note);
            if let Some(moments) = self.moments.lock().get_mut(&partition.id()) {
                moments.forget_below(end);
            }
            let updated = self.update(partition, progress.term, |progress| {
                // The objects may have been listed again meanwhile, and a gap found.
                if progress.settled >= from {
                    (progress.settled, progress.safe) = (progress.settled.max(end), progress.safe.max(end));
                }
                progress.unsettled_since = (end < partition.bounds().1).then(Instant::now);
                progress.needs_listing |=
                    progress.after_gap.is_some_and(|next| next.first <= progress.settled);
            });
            let Some(progress) = updated else { break };
            led.progress = progress;
        }
        Ok(())
    }
}

fn is_large(led: &LedPartition) -> bool {
    led.claimed_bytes_from(led.progress.settled) >= MIN_SEGMENT_BYTES
}
