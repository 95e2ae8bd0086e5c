//! What automatic repair must and must not do, judged by snapshots and by the faults that the run has caused.
//! Errors are clauses.
//!
//! Must never: use the planner, or the controller's opinion of a node.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chronik_metadata::{GroupId, MetadataImage, Partition, Replica, Topic, brokers_of};
use chronik_status::ClusterSnapshot;

use crate::network::MachineId;

const REPLICATION: usize = 3;
/// How many entries a replica may lack although it has caught up.
const IN_FLIGHT: u64 = 20;

#[derive(Default)]
pub struct Rules {
    /// Whether an operator changes the cluster too, so that moves are only counted.
    pub has_operator: bool,
    /// The nodes with a fault. They may get no replica.
    pub faulty: BTreeSet<MachineId>,
    /// No move may start before this time.
    pub quiet_until: Duration,
    /// How many more moves may start.
    pub budget: usize,
    /// The replicas that moves have added.
    pub added: BTreeSet<(GroupId, Replica)>,
    /// The voters of each group according to its leader, and the commit index at that time.
    voters: BTreeMap<GroupId, (BTreeSet<MachineId>, u64)>,
}

pub fn partitions(image: &MetadataImage) -> impl Iterator<Item = (&Topic, &Partition)> {
    image.topics().flat_map(|topic| topic.partitions.iter().map(move |partition| (&**topic, partition)))
}

fn rack(image: &MetadataImage, node: MachineId) -> Option<&str> {
    image.broker(node)?.rack.as_deref()
}

/// How many ordered pairs of these nodes are in the same rack.
fn sharing(image: &MetadataImage, nodes: &[MachineId]) -> usize {
    nodes
        .iter()
        .map(|one| nodes.iter().filter(|other| rack(image, **other) == rack(image, *one)).count())
        .sum()
}

impl Rules {
    pub fn check(&mut self, snapshot: &ClusterSnapshot, now: Duration) -> Result<(), String> {
        for (topic, partition) in partitions(&snapshot.image) {
            self.check_moves(&snapshot.image, partition, now)
                .and_then(|()| self.check_voters(snapshot, partition.group))
                .map_err(|what| format!("group {} of {} {what}", partition.group, topic.name))?;
        }
        Ok(())
    }

    fn check_moves(
        &mut self,
        image: &MetadataImage,
        partition: &Partition,
        now: Duration,
    ) -> Result<(), String> {
        let (first, target) = (brokers_of(&partition.founders), brokers_of(partition.target()));
        if !self.has_operator
            && (target.len() < first.len() || sharing(image, &target) > sharing(image, &first))
        {
            return Err(format!("moves from {first:?} to {target:?}, which tolerates fewer failures"));
        }
        for replica in partition.members().filter(|replica| !partition.founders.contains(replica)) {
            if !self.added.insert((partition.group, replica)) || self.has_operator {
                continue;
            }
            if now < self.quiet_until {
                return Err(format!("moves to node {}, although nothing may move", replica.broker));
            }
            if self.faulty.contains(&replica.broker) {
                return Err(format!("moves to the faulty node {}", replica.broker));
            }
            self.budget = self.budget.checked_sub(1).ok_or("exceeds the bound on the number of moves")?;
        }
        Ok(())
    }

    /// The Raft group keeps its number of voters, and a new voter has what was committed before it voted.
    fn check_voters(&mut self, snapshot: &ClusterSnapshot, group: GroupId) -> Result<(), String> {
        let Some(led) = snapshot.led_group(group) else { return Ok(()) };
        let followers = || led.group.followers.iter().filter(|follower| follower.votes);
        let voters: BTreeSet<_> =
            followers().map(|follower| follower.node).chain([led.by.node.node]).collect();
        let (before, committed) = self.voters.entry(group).or_insert_with(|| (voters.clone(), 0));
        let Some(newer) = led.group.committed.filter(|index| index > committed) else { return Ok(()) };
        if voters.len() < REPLICATION.min(before.len()) {
            return Err(format!("has only the voters {voters:?}"));
        }
        let mut new = followers().filter(|follower| !before.contains(&follower.node));
        if let Some(lagging) = new.find(|it| it.matched.is_some_and(|index| index + IN_FLIGHT < *committed)) {
            return Err(format!("has made node {} a voter before it caught up", lagging.node));
        }
        (*before, *committed) = (voters, newer);
        Ok(())
    }

    /// Whether a replica on the node could be replaced by one on a node without a fault.
    pub fn is_repairable(
        &self,
        image: &MetadataImage,
        node: MachineId,
        topic: &Topic,
        p: &Partition,
    ) -> bool {
        let (voters, read_racks) = (brokers_of(&p.replicas), image.read_rack_brokers(topic));
        let can_replace = |spare: &MachineId| {
            if !voters.contains(&node) {
                return rack(image, *spare) == rack(image, node);
            }
            let replaced: Vec<_> = voters.iter().map(|id| if *id == node { *spare } else { *id }).collect();
            sharing(image, &replaced) <= sharing(image, &voters) && !read_racks.contains(spare)
        };
        let mut spares = image.brokers().keys().filter(|id| !self.faulty.contains(id) && !p.involves(**id));
        let are_others_sound = voters.iter().all(|id| *id == node || !self.faulty.contains(id));
        let is_leaving = p.moving.is_some() && !brokers_of(p.target()).contains(&node);
        p.involves(node) && are_others_sound && (is_leaving || spares.any(can_replace))
    }
}
