//! The planner's view of the cluster: the metadata, which brokers are up and have disk space, and partition
//! sizes.

use std::collections::{BTreeMap, BTreeSet};

use chronik_util::units::bytes;

use super::reports::Reports;
use chronik_metadata::{BrokerId, MetadataImage, MoveRequest, OperationKind, Partition, Replica, Topic};
use chronik_planner::{Goal, Move, Plan};
use chronik_raft::RaftNodeId;
use chronik_raft::liveness::Liveness;

/// The replication factor of internal topics, once there are as many brokers.
pub(crate) const INTERNAL_REPLICATION: usize = 3;

/// How much of the disk space that is available for replicas an operation may fill.
const MAX_FILL_PERCENT: u64 = 90;

/// Returns the Raft id of a replica.
pub fn raft_id(replica: Replica) -> RaftNodeId {
    RaftNodeId::new(replica.broker, replica.incarnation)
}

/// Returns the replica with this Raft id.
pub fn replica(id: RaftNodeId) -> Replica {
    Replica { broker: id.broker(), incarnation: id.incarnation() }
}

/// The present condition of a broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Condition {
    /// Whether the broker is believed to be up.
    pub alive: bool,
    /// Whether one of its volumes is low on space or cannot be written.
    pub full: bool,
}

/// Returns the condition of each broker, as this node knows it.
pub fn condition(liveness: &Liveness) -> impl Fn(BrokerId) -> Condition {
    |broker| Condition { alive: liveness.is_alive(broker), full: !liveness.accepts_replicas(broker) }
}

/// Returns the registered brokers, for the planner.
pub fn brokers(
    image: &MetadataImage,
    condition: impl Fn(BrokerId) -> Condition,
) -> Vec<chronik_planner::Broker> {
    let broker = |b: &chronik_metadata::Broker| {
        let Condition { alive, full } = condition(b.id);
        let (id, rack, draining, drained) = (b.id, b.rack.clone(), b.draining, b.avoids_leadership());
        chronik_planner::Broker { id, rack, alive, draining, drained, full, capacity: None }
    };
    image.brokers().values().map(broker).collect()
}

/// Plans how to reach the goal from the present metadata. `rebalance` is the operation that a rebalance is planned
/// for: it selects the topics and the replication factor. `reports` are the sizes and loads that the nodes report.
pub fn plan(
    image: &MetadataImage,
    condition: impl Fn(BrokerId) -> Condition,
    goal: Goal,
    rebalance: Option<&OperationKind>,
    reports: &Reports,
) -> Plan {
    chronik_planner::plan(&view(image, condition, rebalance, reports), goal)
}

/// Turns the moves of a plan into requests to the metadata. `image` must be the one that the plan was made
/// from: if a partition has changed since, the metadata rejects to move it.
pub fn requests(image: &MetadataImage, moves: Vec<Move>) -> Vec<MoveRequest> {
    let request = |m: Move| {
        let (_, _, partition) = image.partition(m.group)?;
        Some(MoveRequest { renew: m.renew, ..MoveRequest::planned(partition, m.to) })
    };
    moves.into_iter().filter_map(request).collect()
}

/// Describes how the load that nodes lead changes by the moves. Empty if it does not change.
pub fn describe_load_change(view: &chronik_planner::View, moves: &[Move]) -> String {
    let led = chronik_planner::led(view, moves).into_iter().filter(|(_, led)| led.now != led.then);
    let descriptions = led.map(|(id, led)| {
        format!("node {id} leads {}/s now, {}/s afterwards", bytes(led.now), bytes(led.then))
    });
    descriptions.collect::<Vec<_>>().join("; ")
}

/// Returns the view of the whole cluster that a plan is made from.
pub fn view(
    image: &MetadataImage,
    condition: impl Fn(BrokerId) -> Condition,
    rebalance: Option<&OperationKind>,
    reports: &Reports,
) -> chronik_planner::View {
    let mut brokers = brokers(image, condition);
    set_capacities(&mut brokers, image, reports);
    let targets = brokers.iter().filter(|b| b.alive && !b.draining).count();
    let selection = Selection::of(image, rebalance);
    let partitions = image
        .topics()
        .flat_map(|topic| topic.partitions.iter().map(move |p| (topic, p)))
        .map(|(topic, p)| chronik_planner::Partition {
            group: p.group,
            bytes: reports.bytes.get(&p.group).copied().unwrap_or(0),
            load: reports.load(p.group),
            replicas: p.target().iter().map(|r| planner_replica(image, *r)).collect(),
            avoided: image.read_rack_brokers(topic),
            leader_candidates: image.leader_candidates(&topic.config),
            fixed: is_move_in_progress(image, p) || !selection.includes(topic, p),
            wanted: selection.factor(topic, p, targets),
            allow_shrink: topic.internal,
            is_recovered: p.is_recovering(),
        })
        .collect();
    chronik_planner::View { brokers, partitions }
}

/// The planner counts only the targeted voters, so all other replicas reduce a broker's capacity.
fn set_capacities(brokers: &mut [chronik_planner::Broker], image: &MetadataImage, reports: &Reports) {
    let mut others: BTreeMap<BrokerId, u64> = BTreeMap::new();
    for partition in image.topics().flat_map(|topic| &topic.partitions) {
        for replica in partition.members().filter(|r| !partition.target().contains(r) && !image.is_lost(r)) {
            let sum = others.entry(replica.broker).or_default();
            *sum = sum.saturating_add(reports.bytes.get(&partition.group).copied().unwrap_or(0));
        }
    }
    for broker in brokers {
        let available = reports.disks.get(&broker.id).map(|disk| disk.capacity.saturating_sub(disk.fixed));
        let taken = others.remove(&broker.id).unwrap_or(0);
        broker.capacity = available.map(|bytes| (bytes / 100 * MAX_FILL_PERCENT).saturating_sub(taken));
    }
}

/// Whether a rebalance leaves pinned partitions alone. An operator's rebalance of replicas has unpinned them; one of
/// leaders keeps the pins, and reorders these partitions too.
pub(crate) fn spares_pinned(image: &MetadataImage, kind: &OperationKind) -> bool {
    let is_requested = image.running_operation().is_some_and(|running| running.kind == *kind);
    let is_for_leaders = matches!(kind, OperationKind::Rebalance { leaders_only: true, .. });
    !(is_requested && is_for_leaders)
}

fn planner_replica(image: &MetadataImage, replica: Replica) -> chronik_planner::Replica {
    chronik_planner::Replica { broker: replica.broker, lost: image.is_lost(&replica) }
}

/// Whether the partition is being moved and can arrive, because none of its new replicas is lost.
fn is_move_in_progress(image: &MetadataImage, partition: &Partition) -> bool {
    partition.moving.is_some() && !partition.target().iter().any(|r| image.is_lost(r))
}

/// Which partitions a rebalance includes, and the replication factor that it gives them.
struct Selection<'a> {
    spares_pinned: bool,
    topics: Option<BTreeSet<&'a str>>,
    factor: Option<usize>,
    raise_internal: bool,
}

impl<'a> Selection<'a> {
    fn of(image: &MetadataImage, kind: Option<&'a OperationKind>) -> Self {
        match kind {
            Some(kind @ OperationKind::Rebalance { topics, replication_factor, leaders_only, .. }) => Self {
                spares_pinned: spares_pinned(image, kind),
                topics: topics.as_ref().map(|t| t.iter().map(String::as_str).collect()),
                factor: replication_factor.and_then(|f| usize::try_from(f).ok()),
                raise_internal: !leaders_only,
            },
            _ => Self { spares_pinned: false, topics: None, factor: None, raise_internal: false },
        }
    }

    fn includes(&self, topic: &Topic, partition: &Partition) -> bool {
        let is_spared = self.spares_pinned && partition.pinned;
        !is_spared && self.topics.as_ref().is_none_or(|t| t.contains(topic.name.as_str()))
    }

    /// Returns the wanted replication factor; `None` keeps the present one. Internal topics of a cluster that
    /// grew from one node get as many replicas as in a cluster that was bootstrapped with more nodes.
    fn factor(&self, topic: &Topic, partition: &Partition, brokers: usize) -> Option<usize> {
        if !self.includes(topic, partition) {
            return None;
        }
        let (now, internal) = (partition.target().len(), INTERNAL_REPLICATION.min(brokers));
        match self.factor {
            Some(factor) => Some(factor),
            None => (topic.internal && self.raise_internal && now < internal).then_some(internal),
        }
    }
}

#[cfg(test)]
mod tests {
    use chronik_util::HostPort;
    use uuid::Uuid;

    use super::*;
    use chronik_metadata::{Assignment, Command, Endpoints, LEVELS, MetadataError, Standing};

    /// Three nodes, of which the first has everything: two partitions, groups 1 and 2.
    fn grown() -> MetadataImage {
        let mut image = MetadataImage::new();
        for id in 1..=3 {
            let at = |port| HostPort::new(format!("host{id}"), port);
            let endpoints = Endpoints { kafka: at(9092), wal: at(9291), raft: at(5001), admin: at(10_000) };
            let (rack, version, standing) = (None, String::new(), Standing::InitialVoter);
            let directory_id = Uuid::from_u128(id as u128);
            let levels = LEVELS;
            let command =
                Command::RegisterBroker { id, directory_id, endpoints, rack, version, levels, standing };
            image.apply(command).unwrap();
        }
        let (id, config, unavailable) = (Uuid::from_u128(9), BTreeMap::new(), BTreeSet::new());
        let assignment = Assignment::Explicit(vec![vec![1], vec![1]]);
        let command = Command::CreateTopic { name: "a".into(), id, assignment, config, unavailable };
        image.apply(command).unwrap();
        image
    }

    fn spread() -> OperationKind {
        let (topics, replication_factor, leaders_only, reason) = (None, None, false, String::new());
        OperationKind::Rebalance { topics, replication_factor, leaders_only, reason }
    }

    /// All brokers are up and have disk space.
    fn well(_: BrokerId) -> Condition {
        Condition { alive: true, full: false }
    }

    fn rebalance(image: &MetadataImage) -> Vec<MoveRequest> {
        let goal = Goal::Rebalance { leaders_only: false };
        requests(image, plan(image, well, goal, Some(&spread()), &Reports::default()).moves)
    }

    fn request_move(image: &mut MetadataImage, group: u64, replicas: &[BrokerId]) {
        let moves = vec![MoveRequest::by_operator(group, replicas.to_vec())];
        image.apply(Command::MoveReplicas { moves }).unwrap();
    }

    #[test]
    fn what_was_planned_before_an_operator_moved_the_partition_is_rejected() {
        let mut image = grown();
        let moves = rebalance(&image);
        request_move(&mut image, moves[0].group, &[1, 2, 3]);
        let refused = image.apply(Command::MoveReplicas { moves });
        assert!(matches!(refused, Err(MetadataError::StaleMove { .. })), "{refused:?}");
    }

    #[test]
    fn a_rebalance_moves_a_pinned_partition_only_on_request() {
        let mut image = grown();
        let automatic = rebalance(&image);
        request_move(&mut image, automatic[0].group, &[1]);
        let others = rebalance(&image);
        assert!(!others.is_empty() && others.iter().all(|m| m.group != automatic[0].group), "{others:?}");
        let command = Command::StartOperation { kind: spread(), now_ms: 0, partitions: 0, by_operator: true };
        image.apply(command).unwrap();
        assert_eq!(rebalance(&image), automatic);
    }

    #[test]
    fn a_node_that_leaves_takes_no_account_of_who_put_a_partition_there() {
        let mut image = grown();
        request_move(&mut image, 1, &[1]);
        let drained = plan(&image, well, Goal::RemoveNode(1), None, &Reports::default());
        assert_eq!(drained.moves.len(), 2);
    }
}
