//! Puts the replicas in a topic's preferred racks first, which copies nothing. The first replica leads, and the next
//! one succeeds it, so a failover stays in these racks if it can.

use super::Why;
use super::cluster::Cluster;

/// Reorders the replicas. A preferred leader that is in such a rack stays; a new one is the candidate that leads least.
pub(super) fn order(cluster: &mut Cluster) {
    for p in 0..cluster.partitions.len() {
        let before = &cluster.partitions[p].replicas;
        if before.is_sorted_by_key(|n| !cluster.is_leader_candidate(p, *n)) || !cluster.is_settled(p) {
            continue;
        }
        let (mut replicas, others): (Vec<usize>, Vec<usize>) =
            before.iter().partition(|n| cluster.is_leader_candidate(p, **n));
        replicas.sort_by_key(|n| (*n != before[0], !cluster.nodes[*n].may_lead(), cluster.nodes[*n].leaders));
        replicas.extend(others);
        cluster.place(p, replicas, Why::LeaderRacks);
    }
}
