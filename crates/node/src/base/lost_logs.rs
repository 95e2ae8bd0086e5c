//! The logs that this node still has of replicas that it gave up in a renewal.
//!
//! Such a log lacks its end, or may. No replica continues with it, but it may be the only copy of what it has. So it
//! stays, and keeps a new replica on this node from starting, until it is released or `chronikctl recover` selects it.

use std::collections::BTreeMap;

use chronik_cluster::view::replica;
use chronik_metadata::{BrokerId, FIRST_INCARNATION, MetadataImage, Replica};
use chronik_raft::{GroupId, Groups};

/// The lost logs of a node, by group.
#[derive(Debug, Default)]
pub(crate) struct LostLogs(BTreeMap<GroupId, LostLog>);

#[derive(Debug)]
struct LostLog {
    owner: Replica,
    /// Whether the operator has restored it from a snapshot, and it is intact.
    is_expected: bool,
    is_released: bool,
}

impl LostLogs {
    /// Notes the lost replica that owns the group's log, if one does. Returns whether the log is to be removed now.
    pub(crate) fn update(&mut self, group: GroupId, owner: Option<Replica>, is_expected: bool) -> bool {
        let is_released = owner.is_some_and(|owner| {
            self.0.entry(group).or_insert(LostLog { owner, is_expected, is_released: false }).is_released
        });
        if owner.is_none() || is_released {
            self.0.remove(&group);
        }
        is_released
    }

    /// Lets the next update remove the log.
    pub(crate) fn release(&mut self, group: GroupId) {
        self.0.entry(group).and_modify(|log| log.is_released = true);
    }

    /// The replica that owns the group's log, if that is a lost one.
    pub(crate) fn owner(&self, group: GroupId) -> Option<Replica> {
        self.0.get(&group).map(|log| log.owner)
    }

    /// The groups whose logs are not released.
    pub(crate) fn groups(&self) -> impl Iterator<Item = GroupId> {
        self.0.iter().filter(|(_, log)| !log.is_released).map(|(group, _)| *group)
    }

    /// Those of them that a fault has caused.
    pub(crate) fn unexpected(&self) -> impl Iterator<Item = GroupId> {
        self.groups().filter(|group| self.0.get(group).is_some_and(|log| !log.is_expected))
    }
}

/// Returns the lost replica that owns the log of a partition on the node `me`, unless a recovery continues with it.
pub(crate) fn lost_owner(
    groups: &Groups,
    image: &MetadataImage,
    me: BrokerId,
    group: GroupId,
) -> Option<Replica> {
    image.broker(me).filter(|broker| broker.incarnation > FIRST_INCARNATION)?;
    let (_, _, partition) = image.partition(group)?;
    let log = groups.wal().existing_group(group)?;
    // The log of an initial voter names no owner if an old version began it, and a corrupt log may have lost the name.
    let oldest =
        || partition.members().chain(partition.founders.iter().copied()).filter(|it| it.broker == me).min();
    let owner = groups.owner(group).map(replica).or_else(oldest)?;
    let successor = partition.replica_on(me).filter(|new| !image.is_lost(new));
    let is_continued =
        successor.and_then(|new| partition.predecessor(new).or(partition.reused_log(me))) == Some(owner);
    (image.is_lost(&owner) && !is_continued && (log.state().last.is_some() || log.is_quarantined()))
        .then_some(owner)
}
