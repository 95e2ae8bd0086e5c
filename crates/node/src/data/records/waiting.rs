//! Counts the produced batches that have waited too long for their quorum, so that health can report an overloaded node.
//!
//! Batches that arrive close together share a reference count, so a batch costs no allocation.
//!
//! Must never: read a clock, or keep anything for batches that no longer wait.

use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// Batches that arrive within this time are taken to have arrived together, at its end.
const RESOLUTION: Duration = Duration::from_millis(100);

/// Held as long as a batch waits.
pub(super) type Waiting = Arc<()>;

/// The batches that wait at this node.
#[derive(Default)]
pub(super) struct WaitingBatches(Mutex<Arrivals>);

#[derive(Default)]
struct Arrivals {
    /// The end of the present period, and what its batches hold.
    present: Option<(Instant, Waiting)>,
    earlier: Vec<(Instant, Weak<()>)>,
}

impl WaitingBatches {
    /// Counts a batch that arrives `now`, until the result is dropped.
    pub(super) fn add(&self, now: Instant) -> Waiting {
        let mut arrivals = self.0.lock();
        arrivals.end_period(now);
        arrivals.present.get_or_insert_with(|| (now + RESOLUTION, Waiting::default())).1.clone()
    }

    /// The number of batches that have waited for more than `limit`.
    pub(super) fn older_than(&self, limit: Duration, now: Instant) -> usize {
        let mut arrivals = self.0.lock();
        arrivals.end_period(now);
        let overdue = arrivals.earlier.iter().filter(|(arrived, _)| *arrived + limit <= now);
        overdue.map(|(_, waiting)| waiting.strong_count()).sum()
    }
}

impl Arrivals {
    fn end_period(&mut self, now: Instant) {
        if let Some((end, waiting)) = self.present.take_if(|(end, _)| *end <= now) {
            self.earlier.retain(|(_, waiting)| waiting.strong_count() > 0);
            self.earlier.push((end, Arc::downgrade(&waiting)));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMIT: Duration = Duration::from_secs(2);

    #[test]
    fn a_batch_counts_from_the_limit_until_it_completes() {
        let (batches, start) = (WaitingBatches::default(), Instant::now());
        let (first, second) = (batches.add(start), batches.add(start));
        let _later = batches.add(start + LIMIT);
        assert_eq!(batches.older_than(LIMIT, start + LIMIT), 0);
        let late = start + LIMIT + RESOLUTION;
        assert_eq!(batches.older_than(LIMIT, late), 2);
        drop(first);
        assert_eq!(batches.older_than(LIMIT, late), 1);
        drop(second);
        assert_eq!(batches.older_than(LIMIT, late), 0);
    }

    #[test]
    fn completed_batches_take_no_memory_while_an_older_one_waits() {
        let (batches, start) = (WaitingBatches::default(), Instant::now());
        let _stuck = batches.add(start);
        for period in 1..1000 {
            drop(batches.add(start + RESOLUTION * period));
        }
        assert_eq!(batches.0.lock().earlier.len(), 2);
    }
}
