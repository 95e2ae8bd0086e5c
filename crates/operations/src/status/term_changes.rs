//! Counts how often partitions change their terms, for an alert that must work without the partitions' names.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

/// The help text of the metric and the alert name this time too.
const WINDOW: Duration = Duration::from_mins(15);
/// The most changes that are remembered of one partition.
const MAX_CHANGES: usize = 100;

/// A partition's last term, and the times at which it was found to have changed.
struct TermHistory {
    term: u64,
    changes: VecDeque<Instant>,
}

/// The terms of the partitions at the last scrape, by topic and index.
#[derive(Default)]
pub(super) struct TermChanges(HashMap<(Arc<str>, i32), TermHistory>);

impl TermChanges {
    /// Records the present terms, and returns the most changes of one partition within the window. Like Prometheus's
    /// `changes`, it counts several elections between two scrapes once.
    pub(super) fn record(
        &mut self,
        now: Instant,
        terms: impl Iterator<Item = ((Arc<str>, i32), u64)>,
    ) -> u64 {
        let mut before = std::mem::take(&mut self.0);
        for (partition, term) in terms {
            let mut history =
                before.remove(&partition).unwrap_or(TermHistory { term, changes: VecDeque::new() });
            history.changes.retain(|at| now.duration_since(*at) < WINDOW);
            if history.term != term {
                history.term = term;
                history.changes.push_front(now);
                history.changes.truncate(MAX_CHANGES);
            }
            self.0.insert(partition, history);
        }
        self.0.values().map(|history| history.changes.len() as u64).max().unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_repeated_changes_of_one_partition_add_up() {
        let (mut changes, start) = (TermChanges::default(), Instant::now());
        let mut record = |minute, terms: &[u64]| {
            let terms = (0..).zip(terms).map(|(index, term)| ((Arc::from("orders"), index), *term));
            changes.record(start + Duration::from_mins(minute), terms)
        };
        assert_eq!(record(0, &[90, 1]), 0);
        assert_eq!(record(1, &[91, 1, 7]), 1);
        assert_eq!(record(2, &[91, 4, 7]), 1);
        assert_eq!(record(3, &[91, 5, 7]), 2);
        assert_eq!(record(17, &[91, 5, 7]), 1);
        assert_eq!(record(18, &[91, 5]), 0);
    }
}
