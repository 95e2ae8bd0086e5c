//! The notices and records of repairs.

use std::collections::BTreeSet;

use chronik_admin_types::units::{bytes, count, duration};
use chronik_metadata::{BrokerId, listed};
use chronik_planner::relocation::{Obstacle, Relocations};

use super::facts::Facts;
use super::tasks::{Guard, Kind, Task, missing_rack};
use crate::automation::{Notice, Stage};

pub(super) fn notice(task: &Task, replicas: Option<usize>, stage: Stage) -> Notice {
    Notice { node: task.node, action: action(task, replicas), stage }
}

fn action(&Task { node, kind, .. }: &Task, replicas: Option<usize>) -> String {
    let noun = if kind == Kind::BalanceReads { "read replica" } else { "replica" };
    let replicas = replicas.map_or_else(|| format!("{noun}s"), |n| count(n as u64, noun));
    match kind {
        Kind::Rebuild => format!("rebuilding {replicas} of node {node}"),
        Kind::Relieve => format!("moving {replicas} off the disk of node {node}"),
        Kind::Refill => format!("returning {replicas} to node {node}"),
        Kind::BalanceReads => format!("moving {replicas} to node {node}"),
    }
}

fn nodes(ids: &[BrokerId]) -> String {
    format!("node{} {}", if ids.len() == 1 { "" } else { "s" }, listed(ids))
}

/// Returns the reason, and the command that helps.
pub(super) fn guard(guard: &Guard, node: BrokerId) -> (String, String) {
    let describe = format!("node describe {node}");
    match guard {
        Guard::SwitchedOff => ("auto_repair is off".into(), "config set auto_repair=true".into()),
        Guard::Returned => ("the node is back".into(), describe),
        Guard::Drained => ("the node is drained".into(), format!("node undrain {node}")),
        Guard::Upgrade => ("a rolling upgrade is in progress".into(), "node list -o wide".into()),
        Guard::CutOff => {
            ("the node is alive, and only cut off from the metadata leader".into(), "doctor".into())
        }
        Guard::Missing(ids, rack) => {
            let verb = if ids.len() == 1 { "is" } else { "are" };
            let rack = rack.as_ref().map(|rack| format!(", including all of rack {rack:?}"));
            (format!("{} {verb} missing{}", nodes(ids), rack.unwrap_or_default()), "node list".into())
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
        Obstacle::Busy => "partitions are already moving, or sizes are unknown".into(),
    };
    plan.blocked.keys().map(reason).reduce(|all, next| format!("{all}; {next}"))
}

pub(super) fn blocked(task: &Task, plan: &Relocations, facts: &Facts) -> Option<Notice> {
    let stage = Stage::Waiting { reason: obstacles(task, plan, facts)?, next: "node list -o wide".into() };
    let replicas = (task.kind == Kind::Rebuild).then(|| plan.blocked.values().sum::<u64>() as usize);
    Some(notice(task, replicas, stage))
}

pub(super) fn started(task: &Task, plan: &Relocations, facts: &Facts) -> String {
    let presence = facts.presences.of(task.node);
    let lasted = duration(presence.unchanged.as_secs());
    let evidence = match task.kind {
        Kind::Rebuild if presence.unchanged < presence.downtime => {
            format!("no node has heard it for {lasted}, and it was missing shortly before")
        }
        Kind::Rebuild => format!("no node has heard it for {lasted}"),
        Kind::Relieve => {
            let disk = facts.disks.get(&task.node).copied().unwrap_or_default();
            let (capacity, limit) = (bytes(disk.capacity), facts.policy.disk_percent);
            format!("{} % of {capacity} are used, and repair_disk_percent is {limit}", disk.percent())
        }
        Kind::Refill | Kind::BalanceReads => format!("it lacks its share, and has been stable for {lasted}"),
    };
    let destinations: BTreeSet<BrokerId> = plan.moves.iter().map(|m| m.to).collect();
    format!(
        "started {}: {evidence}; copying {} to {}",
        action(task, Some(plan.moves.len())),
        bytes(plan.moves.iter().map(|m| m.bytes).sum()),
        nodes(&Vec::from_iter(destinations))
    )
}

pub(super) fn finished(task: &Task, plan: &Relocations, facts: &Facts) -> String {
    let held = count(facts.image.replicas_on(task.node).count() as u64, "replica");
    match obstacles(task, plan, facts) {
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
