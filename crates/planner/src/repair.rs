//! Replaces replicas that are lost, or on a broker that is being removed.
//!
//! Each partition is handled separately: one that cannot be repaired is reported and left unchanged. Balance
//! only affects which broker gets a new replica; nothing moves unnecessarily.

use super::cluster::Cluster;
use super::destination::RackCost;
use super::{Reason, Why};

/// Replaces every lost replica. A broker that is back with an empty disk gets its own replica again.
pub(super) fn repair(cluster: &mut Cluster) {
    for p in 0..cluster.partitions.len() {
        if !cluster.partitions[p].lost.is_empty() {
            replace_replicas(cluster, p, None, Why::Repair);
        }
    }
}

/// Replaces every replica on `broker`, and the lost replicas of the same partitions.
pub(super) fn remove_node(cluster: &mut Cluster, broker: i32) {
    let Some(node) = cluster.nodes.iter().position(|n| n.id == broker) else { return };
    for p in 0..cluster.partitions.len() {
        if cluster.partitions[p].replicas.contains(&node) {
            replace_replicas(cluster, p, Some(node), Why::Drain);
        }
    }
}

fn replace_replicas(cluster: &mut Cluster, p: usize, leaving: Option<usize>, why: Why) {
    if cluster.partitions[p].given.fixed {
        return;
    }
    match repaired_replicas(cluster, p, leaving) {
        Ok(replicas) => cluster.place(p, replicas, why),
        Err(reason) => cluster.block(p, reason),
    }
}

/// Returns the partition's replicas after replacing those that are lost or on the `leaving` node.
fn repaired_replicas(cluster: &Cluster, p: usize, leaving: Option<usize>) -> Result<Vec<usize>, Reason> {
    let partition = &cluster.partitions[p];
    let is_recovered = partition.given.is_recovered;
    if !is_recovered {
        cluster.check_quorum(p)?;
    }
    let keeps = |n: usize| leaving != Some(n) && (!partition.lost.contains(&n) || cluster.nodes[n].open());
    let mut kept: Vec<usize> = partition.replicas.iter().copied().filter(|n| keeps(*n)).collect();
    // A broker that is down or full now can take the replica later: the partition waits for it, and does not shrink.
    let could_take_it =
        |kept: &[usize]| (0..cluster.nodes.len()).any(|n| cluster.nodes[n].staying && !kept.contains(&n));

    let mut replicas = Vec::with_capacity(partition.replicas.len());
    for &old in &partition.replicas {
        if keeps(old) {
            replicas.push(old);
            continue;
        }
        match cluster.best_beside(p, &kept, rack_limit(cluster, p, &kept, old)) {
            Ok(new) => {
                kept.push(new);
                replicas.push(new);
            }
            Err(_) if is_recovered || (partition.given.allow_shrink && !could_take_it(&kept)) => {}
            Err(shortage) => return Err(shortage.into()),
        }
    }
    if !is_recovered {
        check_result(cluster, &replicas)?;
    }
    if partition.replicas.first() != replicas.first() {
        prefer_fewest_leaders(cluster, &mut replicas);
    }
    Ok(replicas)
}

/// A working replica waits for a rack that is as good as its own, if the layout has one. A partition that lacks a
/// replica is better off with a new one in any rack.
fn rack_limit(cluster: &Cluster, p: usize, kept: &[usize], old: usize) -> Option<RackCost> {
    if !cluster.nodes[old].alive || !cluster.partitions[p].lost.is_empty() {
        return None;
    }
    let staying = (0..cluster.nodes.len()).filter(|n| cluster.nodes[*n].staying && !kept.contains(n));
    let best = staying.map(|n| cluster.rack_cost(p, kept, n)).min()?;
    Some(best.max(cluster.rack_cost(p, kept, old)))
}

/// A partition that shrinks must not be left without a quorum, or without a replica.
fn check_result(cluster: &Cluster, replicas: &[usize]) -> Result<(), Reason> {
    let sound = replicas.iter().filter(|n| cluster.nodes[**n].alive).count();
    match replicas.len() {
        0 => Err(Reason::NoBroker),
        of if sound * 2 <= of => Err(Reason::NoQuorum { sound, of }),
        _ => Ok(()),
    }
}

/// Puts the replica first whose broker is the preferred leader of the fewest partitions. Called once the preferred
/// leader has been replaced.
fn prefer_fewest_leaders(cluster: &Cluster, replicas: &mut [usize]) {
    let open = (0..replicas.len()).filter(|i| cluster.nodes[replicas[*i]].open());
    if let Some(first) = open.min_by_key(|i| cluster.nodes[replicas[*i]].leaders) {
        replicas.swap(0, first);
    }
}
