//! Finds the partitions that reject writes until their move has copied a replica.
//!
//! Must never: read a clock. The caller passes in the time.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chronik_raft::GroupId;
use tokio::time::Instant;

/// How long an ISR may be too small before that counts. After an election, the followers return by themselves.
const GRACE_PERIOD: Duration = Duration::from_secs(3);

/// Since when each moving partition has had fewer replicas in sync than `min.insync.replicas`.
#[derive(Debug, Default)]
pub(super) struct Outages(BTreeMap<GroupId, Instant>);

impl Outages {
    /// Notes the partitions whose ISR is too small now, and returns those for which that has lasted.
    pub(super) fn update(
        &mut self,
        groups: impl IntoIterator<Item = GroupId>,
        now: Instant,
    ) -> BTreeSet<GroupId> {
        self.0 =
            groups.into_iter().map(|group| (group, self.0.get(&group).copied().unwrap_or(now))).collect();
        self.0.iter().filter(|(_, since)| now - **since >= GRACE_PERIOD).map(|(group, _)| *group).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_uninterrupted_outage_counts() {
        let (mut outages, start) = (Outages::default(), Instant::now());
        assert!(outages.update([1, 2], start).is_empty());
        assert!(outages.update([1], start + GRACE_PERIOD / 2).is_empty());
        assert_eq!(outages.update([1, 2], start + GRACE_PERIOD), [1].into());
        assert!(outages.update([], start + GRACE_PERIOD * 2).is_empty());
    }
}
