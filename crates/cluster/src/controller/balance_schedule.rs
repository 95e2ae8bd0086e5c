//! The schedule of automatic leader balancing by load, and the partitions that are exempt from it.
//!
//! Loads vary, and a partition briefly takes no writes while its leader changes. The controller therefore
//! checks rarely and only while the cluster is stable, changes little at a time, and leaves changed
//! partitions alone for a while. The planner decides whether the load is uneven enough.
//!
//! Must never: read a clock. The caller passes in the time.

use std::collections::BTreeMap;
use std::time::Duration;

use chronik_planner::{Goal, View};
use chronik_raft::GroupId;
use tokio::time::Instant;

/// A few exchanges of leaders at a time.
pub(super) const BALANCE_GOAL: Goal = Goal::EvenLoad { exchanges: 4 };
/// How long a partition that was given another leader keeps it.
const COOLDOWN: Duration = Duration::from_mins(10);

/// The schedule on which leaders are balanced by load.
#[derive(Debug)]
pub(super) struct BalanceSchedule {
    /// The time between two checks; `None` if there are none.
    interval: Option<Duration>,
    /// When the next check is due, once the first interval has begun.
    next: Option<Instant>,
    /// Partitions that were given another leader, and when.
    changed: BTreeMap<GroupId, Instant>,
}

impl BalanceSchedule {
    pub(super) fn new(interval: Option<Duration>) -> Self {
        Self { interval, next: None, changed: BTreeMap::new() }
    }

    /// Changes the interval. A new one begins with the next call of [`Self::is_due`].
    pub(super) fn set_interval(&mut self, interval: Option<Duration>) {
        if self.interval != interval {
            (self.interval, self.next) = (interval, None);
        }
    }

    /// Resets the state because this node no longer leads the metadata group.
    pub(super) fn forget(&mut self) {
        self.next = None;
        self.changed.clear();
    }

    /// Whether it is time to look: one interval after the first call, and then once in each interval.
    pub(super) fn is_due(&mut self, now: Instant) -> bool {
        let Some(interval) = self.interval else { return false };
        let due = self.next.is_some_and(|next| next <= now);
        if due || self.next.is_none() {
            self.next = Some(now + interval);
        }
        due
    }

    /// Whether a broker that has been up for this long has led long enough to know how busy it is.
    pub(super) fn knows_its_load(&self, up: Duration) -> bool {
        self.interval.is_some_and(|interval| up >= 2 * interval)
    }

    /// Fixes the partitions that were changed recently, so that the planner leaves them alone.
    pub(super) fn exclude_recently_changed(&mut self, view: &mut View, now: Instant) {
        self.changed.retain(|_, at| now.duration_since(*at) < COOLDOWN);
        for partition in &mut view.partitions {
            partition.fixed |= self.changed.contains_key(&partition.group);
        }
    }

    /// Notes the partitions that get another leader now.
    pub(super) fn changed(&mut self, groups: impl IntoIterator<Item = GroupId>, now: Instant) {
        self.changed.extend(groups.into_iter().map(|group| (group, now)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use chronik_planner::{Broker, Partition, Replica, plan};

    const MINUTE: Duration = Duration::from_mins(1);

    fn every_minute() -> BalanceSchedule {
        BalanceSchedule::new(Some(MINUTE))
    }

    /// Three brokers; the first leads two busy partitions, the others idle ones.
    fn lopsided() -> View {
        let broker = |id| Broker {
            id,
            rack: None,
            alive: true,
            draining: false,
            drained: false,
            full: false,
            capacity: None,
        };
        let partition = |(group, first, mib): (u64, i32, u64)| Partition {
            group,
            bytes: 0,
            load: mib << 20,
            replicas: (0..3).map(|n| Replica { broker: (first + n) % 3, lost: false }).collect(),
            fixed: false,
            wanted: None,
            avoided: Vec::new(),
            leader_candidates: Vec::new(),
            allow_shrink: false,
            is_recovered: false,
        };
        let partitions = [(1, 0, 9), (2, 0, 9), (3, 1, 0), (4, 1, 0), (5, 2, 0), (6, 2, 0)];
        View { brokers: (0..3).map(broker).collect(), partitions: partitions.map(partition).into() }
    }

    #[test]
    fn it_looks_once_in_each_interval_and_not_at_once() {
        let (mut balance_schedule, start) = (every_minute(), Instant::now());
        let looks =
            (0..300).filter(|s| balance_schedule.is_due(start + Duration::from_secs(*s))).collect::<Vec<_>>();
        assert_eq!(looks, [60, 120, 180, 240]);
    }

    #[test]
    fn who_leads_the_metadata_again_waits_as_at_first() {
        let (mut balance_schedule, start) = (every_minute(), Instant::now());
        assert!(!balance_schedule.is_due(start) && balance_schedule.is_due(start + MINUTE));
        balance_schedule.forget();
        assert!(!balance_schedule.is_due(start + 5 * MINUTE) && balance_schedule.is_due(start + 6 * MINUTE));
    }

    #[test]
    fn without_an_interval_it_never_looks() {
        let (mut balance_schedule, start) = (BalanceSchedule::new(None), Instant::now());
        assert!(!(0..100).any(|minute| balance_schedule.is_due(start + minute * MINUTE)));
    }

    #[test]
    fn one_that_has_just_come_up_does_not_know_its_load() {
        assert!(!every_minute().knows_its_load(MINUTE) && every_minute().knows_its_load(2 * MINUTE));
    }

    #[test]
    fn what_was_changed_is_left_alone_for_ten_minutes() {
        let (mut balance_schedule, start) = (every_minute(), Instant::now());
        let moved = plan(&lopsided(), BALANCE_GOAL).moves;
        assert_eq!(moved.len(), 2);
        // Whatever is planned, these two are not touched, as if the change had been for nothing.
        balance_schedule.changed(moved.iter().map(|m| m.group), start);
        let planned_after = |balance_schedule: &mut BalanceSchedule, minutes| {
            let mut view = lopsided();
            balance_schedule.exclude_recently_changed(&mut view, start + minutes * MINUTE);
            plan(&view, BALANCE_GOAL).moves
        };
        let is_one_of_them = |group| moved.iter().any(|m| m.group == group);
        assert!(!planned_after(&mut balance_schedule, 9).iter().any(|m| is_one_of_them(m.group)));
        assert_eq!(planned_after(&mut balance_schedule, 10), moved);
        assert!(balance_schedule.changed.is_empty(), "and forgotten then");
    }
}
