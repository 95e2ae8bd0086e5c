//! The moves of a task: those to start, and those in flight.

use std::collections::BTreeMap;

use chronik_metadata::{
    Broker, BrokerId, Command, GroupId, MoveRequest, Partition, ReadReplicaRequest, Replica, brokers_of,
};
use chronik_planner::relocation::{
    Aim, Host, Obstacle, Placement, Relocation, Relocations, relocate, spread_over_racks,
};

use super::facts::{Facts, Sizes};
use super::presence::Contact;
use super::tasks::{Kind, Task};

/// Plans against the disk usage that the moves in flight will lead to.
pub(super) fn plan(task: &Task, facts: &Facts, sizes: &Sizes) -> Relocations {
    let policy = &facts.policy;
    let partitions = placements(task, facts, sizes);
    let aim = match (task.kind, facts.disks.get(&task.node)) {
        (Kind::Rebuild, _) => Aim::Rebuild,
        (Kind::Spread, _) => {
            let mut plan = spread_over_racks(hosts(task, facts, sizes), &partitions);
            plan.blocked.remove(&Obstacle::Pinned);
            return plan;
        }
        (_, None) => return Relocations { moves: Vec::new(), blocked: [(Obstacle::Busy, 1)].into() },
        (Kind::Refill | Kind::Balance, _) => Aim::Refill,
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
        let is_ready = match task.kind {
            _ if !task.is_running && !task.delay.is_zero() => presences.usable_for(broker.id).is_some(),
            Kind::Spread => presences.usable_for(broker.id) >= Some(policy.after),
            _ => presences.is_reliable(broker.id, policy),
        };
        let is_eligible = is_ready && disk.is_some() && !broker.draining;
        let (used, limit) = disk.map_or((0, 0), |disk| (disk.fixed, disk.share(percent)));
        (
            broker.id,
            Host {
                rack: broker.rack.clone(),
                is_eligible,
                is_drained: broker.avoids_leadership(),
                used,
                limit,
            },
        )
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
        let leader_candidates = facts.image.leader_candidates(&topic.config);
        placements.extend(topic.partitions.iter().map(|p| {
            // A move that includes the missing node may never end, so a rebuild supersedes it.
            let is_superseded = task.kind == Kind::Rebuild
                && is_on(p.target(), task.node)
                && !p.target().iter().any(|replica| facts.image.is_lost(replica));
            let mut in_sync = facts.in_sync(p.group);
            if is_superseded && !in_sync.is_empty() {
                // The voters do not change before these have caught up.
                in_sync.extend(destinations(p).filter(|id| !facts.presences.is_missing(*id)));
            }
            let is_correction = matches!(task.kind, Kind::Spread | Kind::Balance);
            Placement {
                group: p.group,
                bytes: sizes.get(&p.group).copied(),
                voters: brokers_of(p.target()),
                readers: brokers_of(&p.read_replicas),
                in_sync,
                avoided: avoided.clone(),
                leader_candidates: leader_candidates.clone(),
                is_pinned: if is_correction { facts.may_be_assigned(p) } else { p.pinned },
                is_busy: !is_superseded && (p.moving.is_some() || has_lost_replica(p, facts)),
            }
        }));
    }
    placements
}

/// Returns the commands that start the first moves, as many as there are slots. Urgent moves go first.
pub(super) fn commands(task: &Task, planned: &[Relocation], facts: &Facts) -> Vec<Command> {
    let slots = if task.kind == Kind::Spread { facts.spreading_slots } else { facts.slots };
    // The change of a read replica ends before the copy does, so copies are counted instead.
    let is_copying = |p: &&Partition| {
        let in_sync = (facts.leadership)(p.group).map(|leadership| leadership.read_isr);
        let mut usable =
            p.read_replicas.iter().filter(|r| facts.presences.of(r.broker).contact == Contact::Usable);
        in_sync.is_some_and(|in_sync| usable.any(|r| !in_sync.contains(&r.broker)))
    };
    let read_slots = slots.saturating_sub(facts.read_partitions().filter(is_copying).count());
    let is_urgent =
        |it: &&Relocation| task.kind == Kind::Rebuild && it.is_voter && (facts.is_urgent)(it.group);
    let (urgent, others): (Vec<&Relocation>, Vec<&Relocation>) = planned.iter().partition(is_urgent);
    let slots = slots.max(facts.urgent_slots.min(urgent.len()));
    let (mut moves, mut changes) = (Vec::new(), Vec::new());
    for &Relocation { group, from, to, is_voter, .. } in urgent.into_iter().chain(others).take(slots) {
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

/// The partitions whose voters are moving for the task. An operator's moves are not among them.
pub(super) fn in_flight<'a>(task: &'a Task, facts: &'a Facts) -> impl Iterator<Item = &'a Partition> {
    let moving = facts.image.moves().filter_map(|group| Some(facts.image.partition(group)?.2));
    moving.filter(|p| {
        let is_meant = match (is_on(&p.replicas, task.node), is_on(p.target(), task.node)) {
            _ if task.kind.is_inbound() && facts.image.running_operation().is_some() => false,
            _ if task.kind == Kind::Spread => {
                rack_sharing(p.target(), facts) < rack_sharing(&p.replicas, facts)
            }
            (true, false) => !task.kind.is_inbound(),
            (false, true) => task.kind.is_inbound(),
            _ => false,
        };
        is_meant && !p.pinned && (task.kind == Kind::Rebuild || !has_lost_replica(p, facts))
    })
}

/// The selected moves in flight, without those whose new replica already votes or replaces a lost one.
pub(super) fn cancellable(task: &Task, facts: &Facts, select: impl Fn(&Partition) -> bool) -> Vec<GroupId> {
    let is_unfinished = |p: &Partition| destinations(p).any(|id| !facts.in_sync(p.group).contains(&id));
    in_flight(task, facts)
        .filter(|p| is_unfinished(p) && !has_lost_replica(p, facts) && select(p))
        .map(|p| p.group)
        .collect()
}

/// The moves in flight to a node that has become unfit. The controller cancels those to a missing node.
pub(super) fn stalled(task: &Task, facts: &Facts) -> Vec<GroupId> {
    let is_unfit = |id| {
        let presence = facts.presences.of(id);
        matches!(presence.contact, Contact::Unfit | Contact::FaultyVolume)
            && presence.unchanged >= facts.policy.notice()
    };
    cancellable(task, facts, |p| destinations(p).any(is_unfit))
}

/// How many pairs of these replicas are in the same rack.
fn rack_sharing(replicas: &[Replica], facts: &Facts) -> usize {
    let racks = facts.racks_of(replicas);
    (0..racks.len()).map(|i| racks[..i].iter().filter(|rack| **rack == racks[i]).count()).sum()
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
