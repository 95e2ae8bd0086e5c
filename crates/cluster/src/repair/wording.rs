//! The notices and records of repairs.

use std::collections::BTreeSet;

use chronik_metadata::BrokerId;
use chronik_metadata::named_nodes;
use chronik_planner::relocation::{Obstacle, Relocations};
use chronik_util::units::{bytes, count, duration};

use super::facts::Facts;
use super::guards::{Guard, missing_rack};
use super::tasks::{Kind, Task};
use crate::automation::{Notice, Stage};

pub(super) fn notice(task: &Task, replicas: Option<usize>, stage: Stage) -> Notice {
    Notice { node: task.node, action: action(task, replicas), stage }
}

fn action(&Task { node, kind, .. }: &Task, replicas: Option<usize>) -> String {
    let noun = if kind == Kind::Spread { "partition" } else { "replica" };
    let replicas = replicas.map_or_else(|| format!("{noun}s"), |n| count(n as u64, noun));
    match kind {
        Kind::Rebuild => format!("rebuilding {replicas} of node {node}"),
        Kind::Relieve => format!("moving {replicas} off the disk of node {node}"),
        Kind::Refill => format!("returning {replicas} to node {node}"),
        Kind::Spread => format!("spreading {replicas} over the racks"),
        Kind::Balance => format!("moving {replicas} to node {node}"),
    }
}

/// An operator ends the wait of a rebuild that is due by removing its node. Until then, the node may still return.
fn next_command(task: &Task) -> String {
    let is_due = task.kind == Kind::Rebuild && task.delay.is_zero() && !task.has_faulty_volume;
    if is_due { format!("remove-node {} --force", task.node) } else { "node list -o wide".into() }
}

/// Returns the reason, and the command that helps.
pub(super) fn guard(guard: &Guard, task: &Task) -> (String, String) {
    let describe = format!("node describe {}", task.node);
    let next = next_command(task);
    match guard {
        Guard::SwitchedOff(setting) => (format!("{setting} is off"), format!("config set {setting}=true")),
        Guard::Returned => ("the node is back".into(), describe),
        Guard::Drained => ("the node is drained".into(), format!("node undrain {}", task.node)),
        Guard::Upgrade => ("a rolling upgrade is in progress".into(), next),
        Guard::CutOff => {
            ("the node is alive, and only cut off from the metadata leader".into(), "doctor".into())
        }
        Guard::RackOutage(rack) => (
            format!("all of rack {rack:?} is missing; start its nodes, or remove them if they are lost"),
            next,
        ),
        Guard::Missing(ids) => {
            (format!("{} {} missing", named_nodes(ids), if ids.len() == 1 { "is" } else { "are" }), next)
        }
        Guard::Operation(id) => (format!("operation {id} is running"), format!("operation show {id}")),
        Guard::Unstable => ("the node has not been stable for repair_after_ms".into(), describe),
    }
}

/// Returns the reasons of all obstacles, if there are any.
fn obstacles(task: &Task, plan: &Relocations, facts: &Facts) -> Option<String> {
    let reason = |obstacle: &Obstacle| match obstacle {
        Obstacle::DiskSpace => {
            format!("a disk would get too full (repair_disk_percent is {})", facts.policy.disk_percent)
        }
        Obstacle::Racks => match missing_rack(task.node, facts) {
            Some(rack) => format!("all of rack {rack:?} is missing, and no other rack can replace it"),
            None => "no healthy node is in a suitable rack".into(),
        },
        Obstacle::NoBroker => "there is no healthy spare node".into(),
        Obstacle::OutOfSync => "too few other replicas are in sync".into(),
        Obstacle::Pinned => "an operator has placed the partitions".into(),
        Obstacle::Drained => "the replicas are on a drained node".into(),
        Obstacle::Busy => "partitions are already moving, or sizes are unknown".into(),
    };
    plan.blocked.keys().map(reason).reduce(|all, next| format!("{all}; {next}"))
}

pub(super) fn blocked(task: &Task, plan: &Relocations, facts: &Facts) -> Option<Notice> {
    let next = match plan.blocked.keys().next()? {
        Obstacle::Racks => next_command(task),
        Obstacle::DiskSpace | Obstacle::NoBroker => "add-node --help".into(),
        Obstacle::OutOfSync if task.kind == Kind::Rebuild && !task.has_faulty_volume => {
            "recover --help".into()
        }
        Obstacle::Pinned => "rebalance".into(),
        Obstacle::OutOfSync | Obstacle::Drained => "node list -o wide".into(),
        Obstacle::Busy => "partition list --state moving".into(),
    };
    let stage = Stage::Waiting { reason: obstacles(task, plan, facts)?, next, is_overdue: false };
    let replicas = (task.kind == Kind::Rebuild).then(|| plan.blocked.values().sum::<u64>() as usize);
    Some(notice(task, replicas, stage))
}

pub(super) fn started(task: &Task, plan: &Relocations, facts: &Facts) -> String {
    let presence = facts.presences.of(task.node);
    let lasted = duration(presence.unchanged.as_secs());
    let evidence = match task.kind {
        Kind::Rebuild if task.has_faulty_volume => format!("its segment volume has not worked for {lasted}"),
        Kind::Rebuild if presence.unchanged < presence.downtime => {
            format!("no node has heard it for {lasted}, and it was missing shortly before")
        }
        Kind::Rebuild => format!("no node has heard it for {lasted}"),
        Kind::Relieve => {
            let disk = facts.disks.get(&task.node).copied().unwrap_or_default();
            let (capacity, limit) = (bytes(disk.capacity), facts.policy.disk_percent);
            format!("{} % of {capacity} are used, and repair_disk_percent is {limit}", disk.percent())
        }
        Kind::Spread => format!("they share racks, and node {} has been stable for {lasted}", task.node),
        Kind::Refill | Kind::Balance => format!("it lacks its share, and has been stable for {lasted}"),
    };
    let destinations: BTreeSet<BrokerId> = plan.moves.iter().map(|m| m.to).collect();
    format!(
        "started {}: {evidence}; copying {} to {}",
        action(task, Some(plan.moves.len())),
        bytes(plan.moves.iter().map(|m| m.bytes).sum()),
        named_nodes(&Vec::from_iter(destinations))
    )
}

pub(super) fn finished(task: &Task, plan: &Relocations, facts: &Facts) -> String {
    let held = count(facts.image.replicas_on(task.node).count() as u64, "replica");
    match obstacles(task, plan, facts) {
        Some(reason) if task.kind == Kind::Spread => stopped(task, &reason),
        None if task.kind == Kind::Spread => format!("finished {}", action(task, None)),
        Some(reason) => format!("{}; it has {held}", stopped(task, &reason)),
        None => format!("finished {}: it has {held}", action(task, None)),
    }
}

pub(super) fn stopped(task: &Task, reason: &str) -> String {
    format!("stopped {}: {reason}", action(task, None))
}

pub(super) fn cancelled(task: &Task, moves: usize, reason: &str) -> String {
    format!("cancelled {}: {reason}", action(task, Some(moves)))
}
