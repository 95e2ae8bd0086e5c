//! Decides when each share group of a partition stops getting records before a leadership transfer.
//!
//! A transfer waits for each group that holds records, for at most that group's timeout. A group pauses only once the
//! remaining wait for the others is within its own timeout. So each group has its whole timeout to finish its records,
//! and none pauses for longer than that.
//!
//! Must never: read a clock, or resume a group.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

/// A share group of the partition.
pub(super) struct GroupState<'a> {
    pub(super) id: &'a str,
    /// How long the transfer may wait for the group.
    pub(super) timeout: Duration,
    pub(super) has_locks: bool,
}

/// When each group was paused, counted from the beginning of the wait; `None` while it gets records. A group that has
/// begun later is paused from the beginning.
pub(super) struct Pauses(BTreeMap<String, Option<Duration>>);

impl Pauses {
    /// None of these groups is paused before the first call of [`Self::advance`].
    pub(super) fn new(groups: impl IntoIterator<Item = String>) -> Self {
        Self(groups.into_iter().map(|group| (group, None)).collect())
    }

    pub(super) fn is_paused(&self, group: &str) -> bool {
        self.0.get(group).is_none_or(Option::is_some)
    }

    /// Pauses the groups that are due. Returns how long the transfer may still have to wait. If that is zero, all
    /// groups are paused.
    pub(super) fn advance(&mut self, mut groups: Vec<GroupState<'_>>, elapsed: Duration) -> Duration {
        groups.sort_by_key(|group| (!self.is_paused(group.id), Reverse(group.timeout)));
        let mut remaining = Duration::ZERO;
        for group in groups {
            let paused_at = match self.0.get_mut(group.id) {
                Some(None) if group.timeout < remaining => continue,
                Some(paused_at) => *paused_at.get_or_insert(elapsed),
                None => Duration::ZERO,
            };
            if group.has_locks {
                remaining = remaining.max(group.timeout.saturating_sub(elapsed.saturating_sub(paused_at)));
            }
        }
        remaining
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIMEOUTS: [(&str, u64); 3] = [("instant", 0), ("long", 30), ("short", 5)];

    fn pauses() -> Pauses {
        Pauses::new(TIMEOUTS.map(|(id, _)| id.to_owned()))
    }

    /// Returns the remaining seconds, and the paused groups.
    fn advance(pauses: &mut Pauses, second: u64, holding: &[&str]) -> (u64, Vec<&'static str>) {
        let groups = TIMEOUTS.map(|(id, timeout)| GroupState {
            id,
            timeout: Duration::from_secs(timeout),
            has_locks: holding.contains(&id),
        });
        let remaining = pauses.advance(groups.into(), Duration::from_secs(second));
        (remaining.as_secs(), TIMEOUTS.iter().map(|(id, _)| *id).filter(|id| pauses.is_paused(id)).collect())
    }

    #[test]
    fn a_long_job_pauses_no_other_group_for_longer_than_its_own_timeout() {
        let (mut pauses, all) = (pauses(), ["instant", "long", "short"]);
        assert_eq!(advance(&mut pauses, 0, &all), (30, vec!["long"]));
        assert_eq!(advance(&mut pauses, 24, &all), (6, vec!["long"]));
        assert_eq!(advance(&mut pauses, 25, &all), (5, vec!["long", "short"]));
        assert_eq!(advance(&mut pauses, 30, &all), (0, all.to_vec()));
    }

    #[test]
    fn a_group_that_pauses_late_still_has_its_whole_timeout() {
        let mut pauses = pauses();
        advance(&mut pauses, 0, &["long", "short"]);
        assert_eq!(advance(&mut pauses, 10, &["short"]), (5, vec!["long", "short"]));
        assert_eq!(advance(&mut pauses, 12, &["short"]), (3, vec!["long", "short"]));
        assert_eq!(advance(&mut pauses, 13, &[]), (0, vec!["instant", "long", "short"]));
    }

    #[test]
    fn without_locks_all_groups_pause_at_once_and_so_does_a_new_one() {
        let mut pauses = pauses();
        assert_eq!(advance(&mut pauses, 0, &[]), (0, vec!["instant", "long", "short"]));
        assert!(pauses.is_paused("new"));
    }
}
