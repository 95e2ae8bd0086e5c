//! Recognises consumers that keep reading, and have stopped committing.
//!
//! A sink may commit once an hour, or once per file of some size. So a consumer has stopped only if it has both waited
//! much longer and read much more than before any of its earlier commits.

use std::collections::HashMap;

use chronik_admin_types::v1::GroupPartition;

use super::trends::{Key, MAX_PARTITIONS, key};
use super::{Group, waiting_since_ms};

/// The bounds of the wait after which a consumer has stopped. The upper one applies until its habits are known.
const MIN_WAIT_MS: i64 = 30 * 60_000;
const MAX_WAIT_MS: i64 = 25 * 60 * 60_000;
/// The habits are known after this many commits. One may be due to a rebalance or a shutdown.
const MIN_COMMITS: u32 = 3;
/// How far a consumer may exceed its habits.
const MARGIN: i64 = 4;

/// The commits of a group in one partition, as far as the samples show them.
#[derive(Debug, Clone, Copy, Default)]
struct Habit {
    committed: i64,
    /// For how long the last sample had waited for a commit.
    wait_ms: i64,
    commits: u32,
    longest_wait_ms: i64,
    largest_step: i64,
}

/// The habits of the groups of one coordinator.
#[derive(Debug, Default)]
pub(super) struct Habits(HashMap<Key, Habit>);

impl Habits {
    /// Samples the partitions of these groups, and forgets the others.
    pub(super) fn update<'a>(&mut self, groups: impl Iterator<Item = &'a Group<'a>>, now_ms: i64) {
        let mut before = std::mem::take(&mut self.0);
        let all = groups.flat_map(|group| group.partitions.iter().map(|it| (key(group.name, it), *it)));
        for (key, partition) in all.take(MAX_PARTITIONS) {
            let committed = partition.committed;
            let mut habit = before.remove(&key).unwrap_or(Habit { committed, ..Habit::default() });
            if committed > habit.committed {
                habit.commits = habit.commits.saturating_add(1);
                habit.longest_wait_ms = habit.longest_wait_ms.max(habit.wait_ms);
                habit.largest_step = habit.largest_step.max(committed.saturating_sub(habit.committed));
            }
            let wait_ms = waiting_since_ms(partition).map_or(0, |since_ms| now_ms.saturating_sub(since_ms));
            self.0.insert(key, Habit { committed, wait_ms, ..habit });
        }
    }

    /// Whether a commit is overdue for a consumer that has waited this long, and has read up to `position`.
    pub(super) fn is_overdue(
        &self,
        group: &str,
        partition: &GroupPartition,
        wait_ms: i64,
        position: i64,
    ) -> bool {
        let habit = self.0.get(&key(group, partition)).filter(|it| it.commits >= MIN_COMMITS);
        // Some applications commit the offset of the last record, instead of the next one.
        let (usual_ms, usual_step) =
            habit.map_or((MAX_WAIT_MS, 1), |it| (it.longest_wait_ms, it.largest_step));
        wait_ms >= usual_ms.saturating_mul(MARGIN).clamp(MIN_WAIT_MS, MAX_WAIT_MS)
            && position.saturating_sub(partition.committed) > usual_step.saturating_mul(MARGIN)
    }
}
