//! Decides when to raise the cluster's feature level.
//!
//! The controller raises it automatically, so a rolling upgrade needs no final command. It waits until all
//! nodes have been up and supported the newer level for a while, because nodes can only be downgraded until
//! the level is raised.
//!
//! Must never: read a clock.

use std::collections::BTreeSet;
use std::time::Duration;

use chronik_metadata::{BrokerId, Level, MetadataImage};
use tokio::time::Instant;

/// The shortest wait while an initial voter has not registered, so that its levels are unknown. The wait is
/// limited, because the removal of such a node needs the newer level.
const REGISTRATION_WAIT: Duration = Duration::from_mins(10);

/// Tracks whether a rolling upgrade has finished.
#[derive(Debug)]
pub(super) struct FeatureLevelUpgrade {
    /// How long all nodes must have been ready.
    after: Duration,
    /// The newest level that all nodes know, and since when that has been so.
    ready: Option<(Level, Instant)>,
}

impl FeatureLevelUpgrade {
    pub(super) fn new(after: Duration) -> Self {
        Self { after, ready: None }
    }

    /// Resets the state because this node no longer leads the metadata group.
    pub(super) fn forget(&mut self) {
        self.ready = None;
    }

    /// Returns the level to upgrade to now, if any. `voters` are those of the metadata group. Call this on
    /// every tick.
    pub(super) fn due(
        &mut self,
        image: &MetadataImage,
        voters: &BTreeSet<BrokerId>,
        alive: &BTreeSet<BrokerId>,
        now: Instant,
    ) -> Option<Level> {
        let level = image.common_level();
        if level <= image.level() || !image.brokers().keys().all(|broker| alive.contains(broker)) {
            self.ready = None;
            return None;
        }
        let since = self.ready.filter(|(known, _)| *known == level).map_or(now, |(_, since)| since);
        self.ready = Some((level, since));
        let are_known = !voters.iter().any(|id| image.has_never_registered(*id));
        let wait = if are_known { self.after } else { self.after.max(REGISTRATION_WAIT) };
        (now.duration_since(since) >= wait).then_some(level)
    }
}

#[cfg(test)]
mod tests {
    use chronik_metadata::{Command, Endpoints, Standing};
    use chronik_util::{HostPort, VersionRange};
    use uuid::Uuid;

    use super::*;

    const AFTER: Duration = Duration::from_mins(10);

    fn register(image: &mut MetadataImage, id: BrokerId, newest: Level) {
        let at = |port| HostPort::new(format!("host{id}"), port);
        let endpoints = Endpoints { kafka: at(9092), wal: at(9291), raft: at(5001), admin: at(10_000) };
        let (directory_id, rack, version) = (Uuid::from_u128(id as u128), None, String::new());
        let (levels, standing) = (VersionRange { oldest: 1, newest }, Standing::InitialVoter);
        let command =
            Command::RegisterBroker { id, directory_id, endpoints, rack, version, levels, standing };
        image.apply(command).unwrap();
    }

    #[test]
    fn the_level_goes_up_some_time_after_the_last_node_was_upgraded() {
        let (mut image, mut level_upgrade, start) =
            (MetadataImage::new(), FeatureLevelUpgrade::new(AFTER), Instant::now());
        let all = BTreeSet::from([1, 2]);
        register(&mut image, 1, 3);
        register(&mut image, 2, 1);
        assert_eq!(
            level_upgrade.due(&image, &all, &all, start + AFTER * 9),
            None,
            "node 2 has not been upgraded"
        );

        register(&mut image, 2, 2);
        let upgraded = start + AFTER * 10;
        assert_eq!(level_upgrade.due(&image, &all, &all, upgraded), None);
        assert_eq!(level_upgrade.due(&image, &all, &all, upgraded + AFTER / 2), None);
        assert_eq!(level_upgrade.due(&image, &all, &all, upgraded + AFTER), Some(2));
        image.apply(Command::RaiseLevel { level: 2 }).unwrap();
        assert_eq!(level_upgrade.due(&image, &all, &all, upgraded + AFTER), None, "it is there");
    }

    #[test]
    fn the_level_waits_for_an_initial_voter_to_register() {
        let (voters, start) = (BTreeSet::from([1, 2, 3]), Instant::now());
        for (newest, after, expected) in [
            (Some(1), REGISTRATION_WAIT, None),
            (Some(2), Duration::ZERO, Some(2)),
            (None, REGISTRATION_WAIT, Some(2)),
        ] {
            let (mut image, mut level_upgrade) =
                (MetadataImage::new(), FeatureLevelUpgrade::new(Duration::ZERO));
            (1..=2).for_each(|id| register(&mut image, id, 2));
            assert_eq!(level_upgrade.due(&image, &voters, &voters, start), None);
            if let Some(newest) = newest {
                register(&mut image, 3, newest);
            }
            assert_eq!(level_upgrade.due(&image, &voters, &voters, start + after), expected, "{newest:?}");
        }
    }

    #[test]
    fn a_node_that_is_down_or_goes_back_or_further_makes_the_time_begin_again() {
        let (mut image, mut level_upgrade, start) =
            (MetadataImage::new(), FeatureLevelUpgrade::new(AFTER), Instant::now());
        let all = BTreeSet::from([1, 2]);
        (1..=2).for_each(|id| register(&mut image, id, 2));
        assert_eq!(level_upgrade.due(&image, &all, &all, start), None);
        assert_eq!(
            level_upgrade.due(&image, &all, &BTreeSet::from([1]), start + AFTER),
            None,
            "node 2 is down"
        );
        assert_eq!(level_upgrade.due(&image, &all, &all, start + AFTER), None);
        register(&mut image, 2, 1);
        assert_eq!(level_upgrade.due(&image, &all, &all, start + AFTER * 2), None, "node 2 went back");
        (1..=2).for_each(|id| register(&mut image, id, 3));
        assert_eq!(level_upgrade.due(&image, &all, &all, start + AFTER * 3), None);
        assert_eq!(level_upgrade.due(&image, &all, &all, start + AFTER * 4), Some(3));
    }
}
