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

    /// Returns the level to upgrade to now, if any. Call this on every tick.
    pub(super) fn due(
        &mut self,
        image: &MetadataImage,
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
        (now.duration_since(since) >= self.after).then_some(level)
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
        assert_eq!(level_upgrade.due(&image, &all, start + AFTER * 9), None, "node 2 has not been upgraded");

        register(&mut image, 2, 2);
        let upgraded = start + AFTER * 10;
        assert_eq!(level_upgrade.due(&image, &all, upgraded), None);
        assert_eq!(level_upgrade.due(&image, &all, upgraded + AFTER / 2), None);
        assert_eq!(level_upgrade.due(&image, &all, upgraded + AFTER), Some(2));
        image.apply(Command::RaiseLevel { level: 2 }).unwrap();
        assert_eq!(level_upgrade.due(&image, &all, upgraded + AFTER), None, "it is there");
    }

    #[test]
    fn a_node_that_is_down_or_goes_back_or_further_makes_the_time_begin_again() {
        let (mut image, mut level_upgrade, start) =
            (MetadataImage::new(), FeatureLevelUpgrade::new(AFTER), Instant::now());
        let all = BTreeSet::from([1, 2]);
        (1..=2).for_each(|id| register(&mut image, id, 2));
        assert_eq!(level_upgrade.due(&image, &all, start), None);
        assert_eq!(level_upgrade.due(&image, &BTreeSet::from([1]), start + AFTER), None, "node 2 is down");
        assert_eq!(level_upgrade.due(&image, &all, start + AFTER), None);
        register(&mut image, 2, 1);
        assert_eq!(level_upgrade.due(&image, &all, start + AFTER * 2), None, "node 2 went back");
        (1..=2).for_each(|id| register(&mut image, id, 3));
        assert_eq!(level_upgrade.due(&image, &all, start + AFTER * 3), None);
        assert_eq!(level_upgrade.due(&image, &all, start + AFTER * 4), Some(3));
    }
}
