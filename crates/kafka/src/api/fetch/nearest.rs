//! Sends a consumer that names its rack to an in-sync replica in that rack (KIP-392).

use super::super::super::backend::{ClusterInfo, LeaderHint, PartitionInfo};

/// Where a consumer reads a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Route {
    /// At this node.
    Here,
    /// At this follower.
    Follower(i32),
    /// At the leader, because this follower has fallen behind.
    Leader(LeaderHint),
}

/// Returns the brokers in `rack` that receive entries. A follower that receives none stays in the ISR for a while.
pub(super) fn brokers_in(cluster: &ClusterInfo, rack: &str, receives: impl Fn(i32) -> bool) -> Vec<i32> {
    // Brokers that are down, or that the client's listener does not reach, are not in `cluster`.
    let in_rack = cluster.brokers.iter().filter(|broker| broker.rack.as_deref() == Some(rack));
    in_rack.map(|broker| broker.id).filter(|id| receives(*id)).collect()
}

/// Returns where the node `me` sends a consumer that has the brokers `near` in its rack.
pub(super) fn route(near: &[i32], me: i32, partition: &PartitionInfo) -> Route {
    let is_near = |id: &i32| near.contains(id);
    match partition.leader {
        Some(leader) if leader != me && !partition.isr.contains(&me) => {
            Route::Leader(LeaderHint { leader, leader_epoch: partition.leader_epoch })
        }
        Some(leader) if leader == me && !is_near(&me) => {
            let near = || partition.isr.iter().copied().filter(is_near);
            let nth = (partition.index as usize).checked_rem(near().count());
            nth.and_then(|nth| near().nth(nth)).map_or(Route::Here, Route::Follower)
        }
        _ => Route::Here,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::backend::BrokerInfo;

    #[test]
    fn only_a_leader_redirects_and_only_to_a_live_follower_in_sync() {
        let broker = |(id, rack): (i32, &str)| BrokerInfo {
            id,
            host: String::new(),
            port: 0,
            rack: Some(rack.into()),
        };
        let brokers = [(1, "a"), (2, "b"), (3, "b"), (4, "c"), (6, "e")].map(broker).into();
        let cluster =
            ClusterInfo { cluster_id: String::new(), controller: None, brokers, stopped: Vec::new() };
        for (me, rack, index, expected) in [
            (1, "a", 0, Route::Here),
            (1, "b", 0, Route::Follower(2)),
            (1, "b", 1, Route::Follower(3)),
            (1, "c", 0, Route::Here),
            (1, "d", 0, Route::Here),
            (1, "e", 0, Route::Here),
            (2, "a", 0, Route::Here),
            (4, "c", 0, Route::Leader(LeaderHint { leader: 1, leader_epoch: 0 })),
        ] {
            let (replicas, isr) = (vec![1, 2, 3, 4, 5, 6], vec![1, 2, 3, 5, 6]);
            let partition =
                PartitionInfo { index, leader: Some(1), leader_epoch: 0, replicas, isr, offline: vec![5] };
            let near = brokers_in(&cluster, rack, |id| id != 6);
            assert_eq!(route(&near, me, &partition), expected, "node {me}, rack {rack}");
        }
    }
}
