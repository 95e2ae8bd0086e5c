//! Writes stretches: objects with the records of one partition, which stay until these are deleted.
//!
//! Records become a stretch as soon as there are many, and after a quarter of an hour at the latest. Retention waits for that.

use std::sync::Arc;

use futures::StreamExt;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::schedule::millis;
use super::upload::{LARGE, Led, MOMENT, MOST, ROUND};
use super::{Archive, Trouble};
use chronik_archive::Store;
use chronik_cluster::now_ms;

/// How many stretches of up to [`MOST`] bytes are written at the same time, and how many of less than [`LARGE`] bytes.
const LARGE_AT_ONCE: usize = 3;
const SMALL_AT_ONCE: usize = 8;

/// Runs until `stop`.
pub(super) async fn run(archive: Arc<Archive>, stop: CancellationToken) {
    let passes = async {
        loop {
            let began = Instant::now();
            let result = archive.settle_due().await;
            let pause = if result.is_ok() { archive.core.partitions.pace(MOMENT).min(ROUND) } else { ROUND };
            archive.tell("stretches", result);
            tokio::time::sleep_until(began + pause).await;
        }
    };
    stop.run_until_cancelled(passes).await;
}

impl Archive {
    /// Writes stretches that are due, those that have waited longest first. It begins none after the time of a round, so that a
    /// partition with many records does not wait for thousands with few.
    async fn settle_due(&self) -> Result<(), Trouble> {
        let image = self.core.metadata.image();
        let mut due = self.with_courses();
        due.retain(|led| self.is_due(led));
        let Some(cluster) = image.cluster_id().filter(|_| !due.is_empty()) else { return Ok(()) };
        let (store, until) = (&self.store().await?, Instant::now() + ROUND);
        due.sort_by_key(|led| led.course.unsettled_since);
        let (large, small): (Vec<Led>, Vec<Led>) = due.into_iter().partition(is_large);
        let settle_all = |all: Vec<Led>, at_once, most| {
            futures::stream::iter(all)
                .map(move |led| self.settle(store, cluster, led, most, until))
                .buffer_unordered(at_once)
                .fold(Ok(()), async |all: Result<(), Trouble>, one| all.and(one))
        };
        let (large, small) = tokio::join!(
            settle_all(large, LARGE_AT_ONCE, MOST),
            settle_all(small, SMALL_AT_ONCE, LARGE as usize)
        );
        large.and(small)
    }

    /// Whether the records that are in no stretch yet become one now.
    fn is_due(&self, led: &Led) -> bool {
        let Led { partition, course } = led;
        // The moments know how long records have waited for earlier leaders, but they follow a clock that can be set back.
        let written_ms = || self.moments.lock().get(&partition.id())?.written_ms(course.settled);
        let has_waited = || {
            course.unsettled_since.is_some_and(|since| since.elapsed() >= self.schedule.settles)
                || written_ms().is_some_and(|written| now_ms() - written >= millis(self.schedule.settles))
        };
        let is_needed_by_copy =
            || course.needs_copy && partition.cleaning().is_some_and(|order| order.below == course.settled);
        !course.is_doubted
            && course.settled < partition.bounds().1
            && (course.after_gap.is_some() || is_needed_by_copy() || is_large(led) || has_waited())
    }

    /// Writes stretches of about `most` bytes of a partition, as long as they are due and it is not `until` yet.
    async fn settle(
        &self,
        store: &Store,
        cluster: &str,
        mut led: Led,
        most: usize,
        until: Instant,
    ) -> Result<(), Trouble> {
        while Instant::now() < until
            && led.partition.ready_term() == Some(led.course.term)
            && self.is_due(&led)
        {
            let Led { partition, course } = &led;
            // A stretch replaces all later ones of earlier terms. So one that fills a gap gets the term of the stretch after it.
            let (term, limit) =
                course.after_gap.map_or((course.term, partition.bounds().1), |next| (next.term, next.first));
            let Some(gathered) = self.gather(partition, term, course.settled..limit, most).await? else {
                break;
            };
            let (note, from) = (gathered.run.note(), course.settled);
            store.write_stretch(cluster, gathered.run, gathered.pieces).await?;
            let end = note.end;
            self.notes.lock().push(note);
            if let Some(moments) = self.moments.lock().get_mut(&partition.id()) {
                moments.forget_below(end);
            }
            let updated = self.update(partition, course.term, |course| {
                // The objects may have been listed again meanwhile, and a gap found.
                if course.settled >= from {
                    (course.settled, course.safe) = (course.settled.max(end), course.safe.max(end));
                }
                course.unsettled_since = Some(Instant::now()).filter(|_| end < partition.bounds().1);
                course.is_doubted |= course.after_gap.is_some_and(|next| next.first <= course.settled);
            });
            let Some(course) = updated else { break };
            led.course = course;
        }
        Ok(())
    }
}

fn is_large(led: &Led) -> bool {
    led.partition.bytes_from(led.course.settled) >= LARGE
}
