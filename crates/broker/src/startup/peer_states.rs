//! Queries the states of the other nodes with hello requests, which need no quorum.

use std::collections::BTreeMap;

use chronik_cluster::joining::JoiningNode;
use chronik_metadata::{BrokerId, MIN_SERVING_LEVEL};
use chronik_raft::transport::hello::{self, HelloError};
use chronik_status::views::starting::{Absence, NodeState};
use futures::future::{join, join_all};

/// Returns the states of the members at these Raft addresses, and of those in DNS. If a node has several addresses,
/// the first one that responds counts.
pub(super) async fn peer_states(
    node: &JoiningNode,
    cluster_id: &str,
    addresses: &[(BrokerId, String)],
) -> BTreeMap<BrokerId, NodeState> {
    let me = node.as_initial_voter();
    let known = join_all(addresses.iter().map(|(_, address)| hello::query(&node.dialer, address, me)));
    let discovered = async {
        let Some(discovery) = &node.discovery else { return Vec::new() };
        // Without DNS, the other addresses may still be right.
        let Ok(addresses) = discovery.addresses().await else { return Vec::new() };
        let dialer = discovery.dialer(&node.dialer);
        join_all(addresses.iter().map(|address| hello::query(&dialer, address, me))).await
    };
    let (known, discovered) = join(known, discovered).await;

    let mut states = BTreeMap::new();
    for peer in discovered.iter().chain(&known).flatten() {
        if peer.cluster.as_ref().is_some_and(|cluster| cluster.id == cluster_id) {
            let state = if peer.levels.newest < MIN_SERVING_LEVEL {
                NodeState::TooOld
            } else if peer.is_marked {
                NodeState::Marked
            } else {
                NodeState::Running { metadata: peer.metadata, has_lost_writes: peer.awaits_renewal }
            };
            states.entry(peer.node_id).or_insert(state);
        }
    }
    for ((id, address), response) in addresses.iter().zip(known) {
        states.entry(*id).or_insert_with(|| {
            let (absence, reason) = match response.map(|peer| (peer.node_id, peer.cluster)) {
                Err(HelloError::NoConnection(reason)) => (Absence::Unreachable, reason),
                Err(HelloError::NoResponse(reason)) => (Absence::Unresponsive, reason),
                Ok((_, None)) => {
                    (Absence::Empty, format!("the node at {address} has an empty data directory"))
                }
                Ok((other, Some(cluster))) => {
                    (Absence::Unreachable, format!("{address} is node {other} of cluster {}", cluster.id))
                }
            };
            NodeState::Missing(absence, reason)
        });
    }
    states
}
