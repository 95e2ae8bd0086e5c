//! The moves of a task: those to start, and those in flight.

use std::collections::BTreeMap;

use chronik_metadata::{
    Broker, BrokerId, Command, GroupId, MoveRequest, Partition, ReadReplicaRequest, Replica, brokers_of,
};
use chronik_planner::relocation::{Aim, Host, Obstacle, Placement, Relocation, Relocations, relocate};

use super::facts::{Facts, Sizes};
use super::presence::Contact;
use super::tasks::{Kind, Task};

/// Plans against the disk usage that the moves in flight will lead to.
pub(super) fn plan(task: &Task, facts: &Facts, sizes: &Sizes) -> Relocations {
    let policy = &facts.policy;
    let partitions = placements(task, facts, sizes);
    let aim = match (task.kind, facts.disks.get(&task.node)) {
        (Kind::Rebuild, _) => Aim::Rebuild,
        (_, None) => return Relocations { moves: Vec::new(), blocked: [(Obstacle::Busy, 1)].into() },
        (Kind::Refill, _) => Aim::Refill,
        (Kind::BalanceReads, _) => Aim::BalanceReads,
        (Kind::Relieve, Some(disk)) => {
            let held =
                partitions.iter().filter(|p| p.voters.contains(&task.node) || p.readers.contains(&task.node));
            let live = held.filter_map(|p| p.bytes).fold(disk.fixed, u64::saturating_add);
            let is_needed = task.is_running || live > disk.share(policy.disk_percent);
            Aim::Relieve(if is_needed {
                live.saturating_sub(disk.share(policy.settled_percent()))
            } else {
                0
            })
        }
    };
    relocate(hosts(task, facts, sizes), &partitions, task.node, aim)
}

fn hosts(task: &Task, facts: &Facts, sizes: &Sizes) -> BTreeMap<BrokerId, Host> {
    let Facts { policy, presences, .. } = facts;
    let percent = if task.kind == Kind::Rebuild { policy.disk_percent } else { policy.settled_percent() };
    let host = |broker: &Broker| {
        let disk = facts.disks.get(&broker.id);
        // A countdown does not depend on how long the others have been up.
        let is_ready = if task.is_running || task.delay.is_zero() {
            presences.is_reliable(broker.id, policy)
        } else {
            presences.of(broker.id).contact == Contact::Usable
        };
        let is_eligible = is_ready && disk.is_some() && !broker.draining;
        let (used, limit) = disk.map_or((0, 0), |disk| (disk.fixed, disk.share(percent)));
        (broker.id, Host { rack: broker.rack.clone(), is_eligible, used, limit })
    };
    let mut hosts: BTreeMap<_, _> = facts.image.brokers().values().map(host).collect();
    for partition in facts.partitions() {
        let bytes = sizes.get(&partition.group).copied().unwrap_or(0);
        for replica in partition.members() {
            hosts.entry(replica.broker).and_modify(|host| host.used = host.used.saturating_add(bytes));
        }
    }
    hosts
}

fn placements(task: &Task, facts: &Facts, sizes: &Sizes) -> Vec<Placement> {
    let mut placements = Vec::new();
    for topic in facts.image.topics() {
        let avoided = facts.image.read_rack_brokers(topic);
        placements.extend(topic.partitions.iter().map(|p| {
            // A cancelled move may wait for the missing node for ever, so a rebuild supersedes it.
            let is_superseded =
                task.kind == Kind::Rebuild && p.target() == p.replicas && is_on(&p.replicas, task.node);
            Placement {
                group: p.group,
                bytes: sizes.get(&p.group).copied(),
                voters: brokers_of(p.target()),
                readers: brokers_of(&p.read_replicas),
                in_sync: facts.in_sync(p.group),
                avoided: avoided.clone(),
                is_pinned: p.pinned,
                is_busy: (p.moving.is_some() && !is_superseded) || has_lost_replica(p, facts),
            }
        }));
    }
    placements
}

/// Returns the commands that start the first moves, as many as there are slots.
pub(super) fn commands(planned: &[Relocation], facts: &Facts) -> Vec<Command> {
    // The change of a read replica ends before the copy does, so copies are counted instead.
    let is_copying = |p: &&Partition| {
        let in_sync = (facts.leadership)(p.group).map(|leadership| leadership.read_isr);
        let mut usable =
            p.read_replicas.iter().filter(|r| facts.presences.of(r.broker).contact == Contact::Usable);
        in_sync.is_some_and(|in_sync| usable.any(|r| !in_sync.contains(&r.broker)))
    };
    let read_slots = facts.slots.saturating_sub(facts.read_partitions().filter(is_copying).count());
    let (mut moves, mut changes) = (Vec::new(), Vec::new());
    for &Relocation { group, from, to, is_voter, .. } in planned.iter().take(facts.slots) {
        let Some((_, _, partition)) = facts.image.partition(group) else { continue };
        let replaced =
            |old: &[Replica]| old.iter().map(|r| if r.broker == from { to } else { r.broker }).collect();
        if is_voter {
            moves.push(MoveRequest::planned(partition, replaced(partition.target())));
        } else if changes.len() < read_slots {
            let readers = &partition.read_replicas;
            changes.push(ReadReplicaRequest { group, from: readers.clone(), brokers: replaced(readers) });
        }
    }
    let voters = (!moves.is_empty()).then_some(Command::MoveReplicas { moves });
    voters.into_iter().chain((!changes.is_empty()).then_some(Command::SetReadReplicas { changes })).collect()
}

/// The partitions whose voters are moving for the task. An operator's moves, and those that replace lost
/// replicas, are not among them.
pub(super) fn in_flight<'a>(task: &'a Task, facts: &'a Facts) -> impl Iterator<Item = &'a Partition> {
    let moving = facts.image.moves().filter_map(|group| Some(facts.image.partition(group)?.2));
    moving.filter(|p| {
        let is_meant = match (is_on(&p.replicas, task.node), is_on(p.target(), task.node)) {
            (true, false) => !task.kind.is_inbound(),
            (false, true) => task.kind == Kind::Refill && facts.image.running_operation().is_none(),
            _ => false,
        };
        is_meant && !p.pinned && !has_lost_replica(p, facts)
    })
}

/// The selected moves in flight, without those whose new replica already votes.
pub(super) fn cancellable(task: &Task, facts: &Facts, select: impl Fn(&Partition) -> bool) -> Vec<GroupId> {
    let is_unfinished = |p: &Partition| destinations(p).any(|id| !facts.in_sync(p.group).contains(&id));
    in_flight(task, facts).filter(|p| is_unfinished(p) && select(p)).map(|p| p.group).collect()
}

/// The moves in flight to a node that has become unfit. The controller cancels those to a missing node.
pub(super) fn stalled(task: &Task, facts: &Facts) -> Vec<GroupId> {
    let is_unfit = |id| {
        let presence = facts.presences.of(id);
        presence.contact == Contact::Unfit && presence.unchanged >= facts.policy.notice()
    };
    cancellable(task, facts, |p| destinations(p).any(is_unfit))
}

fn destinations(partition: &Partition) -> impl Iterator<Item = BrokerId> {
    partition.target().iter().filter(|r| !partition.replicas.contains(r)).map(|r| r.broker)
}

fn is_on(replicas: &[Replica], broker: BrokerId) -> bool {
    replicas.iter().any(|replica| replica.broker == broker)
}

fn has_lost_replica(partition: &Partition, facts: &Facts) -> bool {
    partition.is_recovering() || partition.replicas.iter().any(|replica| facts.image.is_lost(replica))
}
