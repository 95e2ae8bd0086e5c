//! Decides when the share groups of a partition are copied.
//!
//! Progress can wait, because a restore without it only repeats records. A new group and a start offset that has moved
//! back are copied at once, because a restore without them skips records.

use std::collections::BTreeMap;
use std::time::Duration;

use chronik_log::share::ShareState;
use tokio::time::Instant;

/// How often unchanged states are copied again.
pub const REFRESH_INTERVAL: Duration = Duration::from_hours(1);
/// Progress waits in proportion to the size of its snapshot, which a list of discarded records increases.
const DELAY_PER_BYTE: Duration = Duration::from_millis(5);
const MIN_DELAY: Duration = Duration::from_secs(5);
const MAX_DELAY: Duration = Duration::from_secs(30);

/// By group.
pub(super) type States = BTreeMap<String, ShareState>;

/// What this node has copied last of a partition.
#[derive(Default)]
pub(super) struct LastCopy {
    /// The leader's term, and when progress is copied next. `None`: all groups are due.
    next: Option<(u64, Instant)>,
    /// The revision and the start offset of each group.
    groups: BTreeMap<String, (u64, Option<i64>)>,
}

fn position(state: &ShareState) -> (u64, Option<i64>) {
    (state.revision(), state.start_offset())
}

impl LastCopy {
    pub(super) fn new(term: u64, states: &States, snapshot_bytes: usize, now: Instant) -> Self {
        let delay = DELAY_PER_BYTE.saturating_mul(snapshot_bytes as u32).clamp(MIN_DELAY, MAX_DELAY);
        let groups = states.iter().map(|(group, state)| (group.clone(), position(state))).collect();
        Self { next: Some((term, now + delay)), groups }
    }

    pub(super) fn expire(&mut self) {
        self.next = None;
    }

    /// The groups that have changed or are deleted. `None`: there are some, and they can wait.
    pub(super) fn due(&self, term: u64, states: &States, now: Instant) -> Option<Vec<String>> {
        let next = self.next.filter(|(last, _)| *last == term).map(|(_, at)| at);
        let changed = states
            .iter()
            .filter(|(group, state)| next.is_none() || self.groups.get(*group) != Some(&position(state)));
        let deleted = self.groups.keys().filter(|group| !states.contains_key(*group));
        let groups: Vec<String> = changed.map(|(group, _)| group).chain(deleted).cloned().collect();
        let is_progress = |group: &String| {
            let before = self.groups.get(group).and_then(|(_, start)| *start);
            before.is_some() && before <= states.get(group).and_then(ShareState::start_offset)
        };
        let can_wait = next.is_some_and(|at| now < at) && groups.iter().all(is_progress);
        (groups.is_empty() || !can_wait).then_some(groups)
    }

    pub(super) fn newly_imported(&self, states: &States) -> Vec<String> {
        let new =
            states.iter().filter(|(group, state)| state.is_imported() && !self.groups.contains_key(*group));
        new.map(|(group, _)| group.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn states(starts: &[(&str, i64)]) -> States {
        starts
            .iter()
            .map(|(group, start)| ((*group).to_owned(), ShareState::from_batches(*start, &[])))
            .collect()
    }

    #[test]
    fn only_progress_waits() {
        let (now, before) = (Instant::now(), [("a", 10), ("b", -1)]);
        let mut last = LastCopy::new(1, &states(&before), 100, now);
        let due = |term, starts: &[_], at| last.due(term, &states(starts), at).map(|groups| groups.concat());
        assert_eq!(due(1, &before, now).unwrap(), "");
        assert_eq!(due(1, &[("a", 11), ("b", -1)], now), None);
        assert_eq!(due(1, &[("a", 11), ("b", -1)], now + MIN_DELAY).unwrap(), "a");
        assert_eq!(due(1, &[("a", 9), ("b", -1)], now).unwrap(), "a");
        assert_eq!(due(1, &[("a", 10), ("b", 0)], now).unwrap(), "b");
        assert_eq!(due(1, &[("a", 10), ("b", -1), ("c", -1)], now).unwrap(), "c");
        assert_eq!(due(1, &[("b", -1)], now).unwrap(), "a");
        assert_eq!(due(2, &before, now).unwrap(), "ab");
        last.expire();
        assert_eq!(last.due(1, &states(&before), now).unwrap(), ["a", "b"]);
    }
}
