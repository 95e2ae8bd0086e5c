//! The inputs of a decision.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use chronik_config::{NodeConfig, settings};
use chronik_metadata::{BrokerId, GroupId, MetadataImage, Partition, Replica};
use chronik_raft::liveness::Leadership;

use super::presence::Presences;
use crate::disk_usage::DiskUsage;

/// The size of one replica of each partition whose size is known, in bytes.
pub(crate) type Sizes = HashMap<GroupId, u64>;

/// The settings of automatic repair.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Policy {
    pub(crate) is_enabled: bool,
    pub(crate) rebalances: bool,
    pub(crate) after: Duration,
    pub(crate) disk_percent: u64,
    /// The usage from which health warns of a disk.
    pub(crate) warning_percent: u64,
}

impl Policy {
    pub(crate) fn of(config: &NodeConfig) -> Self {
        Self {
            is_enabled: config.get(&settings::AUTO_REPAIR),
            rebalances: config.upkeep.auto_rebalance,
            after: config.get(&settings::REPAIR_AFTER),
            disk_percent: config.get(&settings::REPAIR_DISK_PERCENT),
            warning_percent: 100 - u64::from(config.health.disk_low_percent),
        }
    }

    /// The shortest countdown, and the time for which a node must have worked before a repair relies on it.
    pub(crate) fn notice(&self) -> Duration {
        (self.after / 4).min(Duration::from_mins(1))
    }

    /// How long an upgrade, or the absence of other nodes, can postpone a repair that is due.
    pub(super) fn guard_timeout(&self) -> Duration {
        2 * self.after
    }

    /// Whether the disk needs relief, unless the WAL can free enough of it.
    pub(crate) fn is_too_full(&self, disk: &DiskUsage) -> bool {
        self.disk_percent < 100 && disk.used > disk.share(self.disk_percent)
    }

    /// The usage at which a relief ends, and up to which live replicas are added: 75% for a limit of 80%.
    pub(super) fn settled_percent(&self) -> u64 {
        self.disk_percent - (100 - self.disk_percent) / 4
    }

    /// The usage below which a relieved node gets replicas back: 60% for a limit of 80%.
    pub(super) fn vacant_percent(&self) -> u64 {
        self.disk_percent.saturating_sub(100 - self.disk_percent)
    }
}

/// The cluster as the controller sees it.
pub(crate) struct Facts<'a> {
    pub(crate) image: &'a MetadataImage,
    pub(crate) policy: Policy,
    pub(crate) presences: &'a Presences,
    /// A node without an entry gets no replicas.
    pub(crate) disks: &'a BTreeMap<BrokerId, DiskUsage>,
    pub(crate) leadership: &'a dyn Fn(GroupId) -> Option<Leadership>,
    /// How many moves may start.
    pub(crate) slots: usize,
    /// The same for spreading partitions over the racks, which yields to all other moves.
    pub(crate) spreading_slots: usize,
    /// The same for the copies that writes wait for.
    pub(crate) urgent_slots: usize,
    /// Whether a partition rejects writes until it gets another replica.
    pub(crate) is_urgent: &'a dyn Fn(GroupId) -> bool,
}

impl Facts<'_> {
    pub(super) fn partitions(&self) -> impl Iterator<Item = &Partition> {
        self.image.topics().flat_map(|topic| &topic.partitions)
    }

    /// The partitions of the topics that have read replicas.
    pub(super) fn read_partitions(&self) -> impl Iterator<Item = &Partition> {
        let topics =
            self.image.topics().filter(|t| t.config.contains_key(chronik_metadata::READ_REPLICA_RACKS));
        topics.flat_map(|topic| &topic.partitions)
    }

    pub(super) fn racks_of(&self, replicas: &[Replica]) -> Vec<Option<&str>> {
        replicas.iter().map(|replica| self.image.rack_of(replica.broker)).collect()
    }

    /// Whether an operator has, or may have, chosen the partition's replicas.
    pub(super) fn may_be_assigned(&self, partition: &Partition) -> bool {
        partition.pinned || self.image.has_inherited_placement(partition)
    }

    /// The brokers of the group's voters that are alive and in sync.
    pub(super) fn in_sync(&self, group: GroupId) -> Vec<BrokerId> {
        let mut isr = (self.leadership)(group).map_or_default(|leadership| leadership.isr);
        isr.retain(|id| !self.presences.is_missing(*id));
        isr
    }
}
