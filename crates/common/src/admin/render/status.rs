//! The status of a cluster as text: a fixed layout that scripts read, with notes in parentheses where something is going on.
//!
//! Each list begins with what is not healthy. The problems stand at the end, where they are seen however long the lists
//! are.

use chronik_admin_types::v1::{FaultTolerance, PartitionState, PartitionView};
use chronik_admin_types::{NodeState, NodeStatus, PartitionStatus, Status};
use chronik_util::screen::{line, paragraph};
use chronik_util::units::count;

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::ids;
use super::lag::render_lag;

/// Renders the text of `chronikctl status`. `lagging` are partitions whose leaders reported how far their replicas are
/// behind. `tolerance` is absent if the node has not reported it.
pub fn render_status(
    status: &Status,
    lagging: &[PartitionView],
    tolerance: Option<&FaultTolerance>,
) -> String {
    let mut out = String::from("Chronik Cluster Status\n======================\n\n");
    line(&mut out, format_args!("Nodes: {}", node_count(&status.nodes)));
    match status.leader_id {
        Some(id) => line(&mut out, format_args!("Leader: Node {id} (elected by Raft)")),
        None => line(&mut out, format_args!("Leader: none (no quorum, or an election is in progress)")),
    }
    if let Some(upgrade) = upgrade(status) {
        line(&mut out, format_args!("Feature Level: {upgrade}"));
    }
    paragraph(&mut out, format_args!("Node Details:"));
    let (lost, others): (Vec<_>, Vec<_>) = status.nodes.iter().partition(|node| is_lost(node));
    for node in lost.into_iter().chain(others) {
        line(&mut out, format_args!("  {}", node_line(node)));
    }
    if !status.partitions.is_empty() {
        paragraph(&mut out, format_args!("Partition Assignments:"));
    }
    let (mut own, mut others): (Vec<_>, Vec<_>) =
        status.partitions.iter().partition(|p| p.topic.starts_with("__"));
    others.sort_by_key(|p| Reverse(state(p)));
    for partition in others {
        line(&mut out, format_args!("  {}", partition_line(partition)));
    }
    // The cluster has more than fifty partitions of its own, so those in the same state share a line.
    own.sort_by_key(|p| Reverse(state(p)));
    for alike in own.chunk_by(|a, b| (&a.topic, state(a)) == (&b.topic, state(b))) {
        let partitions = count(alike.len() as u64, "partition");
        line(&mut out, format_args!("  {}: {partitions} {}", alike[0].topic, state(alike[0]).in_words()));
    }
    out += &render_lag(lagging);
    if let Some(tolerance) = tolerance {
        paragraph(&mut out, format_args!("Fault Tolerance: {}", tolerance.with_cause()));
    }
    let problems = problems(status);
    if !problems.is_empty() {
        paragraph(&mut out, format_args!("Problems:"));
    }
    for problem in problems {
        line(&mut out, format_args!("  {problem}"));
    }
    out
}

/// Returns what is wrong with the cluster, the worst first; nothing if it is healthy. A node that never started and a
/// replica that is still being filled are work in progress, not problems.
pub fn problems(status: &Status) -> Vec<String> {
    let mut problems = Vec::new();
    if status.leader_id.is_none() {
        problems.push("the cluster has no leader: nothing can be created, moved or registered".to_owned());
    }
    for node in status.nodes.iter().filter(|node| is_lost(node)) {
        problems.push(format!("lost contact with node {}, as seen by node {}", node.node_id, status.node_id));
    }
    let leaderless: Vec<_> = status.partitions.iter().filter(|p| p.leader.is_none()).collect();
    if !leaderless.is_empty() {
        problems.push(format!("{} leaderless: nothing can be written or read there", subject(&leaderless)));
    }
    problems.extend(under_replicated(status));
    problems
}

/// Reports partitions that lack the same replicas together.
fn under_replicated(status: &Status) -> Vec<String> {
    let mut by_lack: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for partition in status.partitions.iter().filter(|p| p.leader.is_some() && !behind(p).is_empty()) {
        let mut lack = behind(partition);
        lack.sort_unstable();
        by_lack.entry((Reverse(lack.len()), lack)).or_default().push(partition);
    }
    let describe = |((_, lack), partitions): (&(_, Vec<i32>), &Vec<_>)| {
        format!("{} under-replicated: {} out of sync", subject(partitions), nodes(lack))
    };
    by_lack.iter().map(describe).collect()
}

/// `orders-3 is`, `621 partitions are`.
fn subject(partitions: &[&PartitionStatus]) -> String {
    match partitions {
        [one] => format!("{}-{} is", one.topic, one.partition),
        more => format!("{} are", count(more.len() as u64, "partition")),
    }
}

/// Returns the cluster's feature level and the levels that each node knows; `None` if no node knows a newer
/// one, so that no upgrade is in progress.
fn upgrade(status: &Status) -> Option<String> {
    let known: Vec<_> =
        status.nodes.iter().filter_map(|node| Some((node.node_id, node.feature_levels?))).collect();
    known.iter().find(|(_, levels)| levels.newest > status.feature_level)?;
    let known: Vec<_> = known.iter().map(|(id, levels)| format!("Node {id} supports {levels}")).collect();
    let is_due =
        status.nodes.iter().all(|it| it.feature_levels.is_some_and(|it| it.newest > status.feature_level));
    let rise = if is_due { "; it rises once all nodes have been up for feature_level_after_ms" } else { "" };
    Some(format!("{} ({}){rise}", status.feature_level, known.join(", ")))
}

/// Whether the other nodes have lost contact with the node. A node that never started is not lost.
fn is_lost(node: &NodeStatus) -> bool {
    !node.alive && node.state != NodeState::Invited
}

/// Whether any partition lacks a replica that should be in sync.
pub fn is_behind(status: &Status) -> bool {
    status.partitions.iter().any(|p| p.leader.is_some() && !behind(p).is_empty())
}

/// Returns the state of a partition. A status does not contain `min.insync.replicas`, so `UnderMinIsr` is never
/// returned.
fn state(p: &PartitionStatus) -> PartitionState {
    match p.leader {
        None => PartitionState::Leaderless,
        Some(_) if !behind(p).is_empty() => PartitionState::UnderReplicated,
        Some(_) if p.adding.is_empty() && p.removing.is_empty() => PartitionState::Healthy,
        Some(_) => PartitionState::Moving,
    }
}

/// Returns the replicas that should be in sync and are not. Replicas that are still being added do not count.
fn behind(p: &PartitionStatus) -> Vec<i32> {
    p.replicas.iter().copied().filter(|id| !p.isr.contains(id) && !p.adding.contains(id)).collect()
}

fn node_count(all: &[NodeStatus]) -> String {
    let invited = all.iter().filter(|node| node.state == NodeState::Invited).count();
    let lost: Vec<_> = all.iter().filter(|node| is_lost(node)).map(|node| node.node_id).collect();
    let note = match (&*lost, invited) {
        ([], 0) => String::new(),
        ([], _) => format!(" (and {invited} invited)"),
        (_, 0) => format!(" (lost contact with {})", nodes(&lost)),
        _ => format!(" (lost contact with {}, and {invited} invited)", nodes(&lost)),
    };
    format!("{}{note}", all.len() - invited)
}

/// `node 3`, `nodes 2,3`.
fn nodes(some: &[i32]) -> String {
    format!("node{} {}", if some.len() == 1 { "" } else { "s" }, ids(some))
}

fn node_line(node: &NodeStatus) -> String {
    let NodeStatus { node_id, kafka, wal, raft, .. } = node;
    let note = match (node.state, node.alive) {
        (NodeState::Active, true) => "",
        (NodeState::Active, false) => " (lost contact)",
        (NodeState::Draining, true) => " (removing)",
        (NodeState::Draining, false) => " (removing, lost contact)",
        (NodeState::Invited, _) => " (invited, not started yet)",
    };
    format!("Node {node_id}: kafka={kafka}, wal={wal}, raft={raft}{note}")
}

fn partition_line(p: &PartitionStatus) -> String {
    let leader = p.leader.map_or_else(|| "none".to_owned(), |id| id.to_string());
    let note = move_note(p);
    format!("{}-{}: leader={leader}, replicas={:?}, ISR={:?}{note}", p.topic, p.partition, p.replicas, p.isr)
}

fn move_note(p: &PartitionStatus) -> String {
    match (p.adding.is_empty(), p.removing.is_empty()) {
        (true, true) => String::new(),
        (false, true) => format!(" (moving: adding {:?})", p.adding),
        (true, false) => format!(" (moving: removing {:?})", p.removing),
        (false, false) => format!(" (moving: adding {:?}, removing {:?})", p.adding, p.removing),
    }
}
