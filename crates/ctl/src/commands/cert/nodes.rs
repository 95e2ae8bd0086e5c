//! Finds the names by which the nodes of a cluster are reached.

use chronik_config::{DnsName, Formation, NodeConfig};

/// A host with one or more nodes, which share their certificates.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Node {
    /// The name by which other nodes know the host.
    pub name: String,
    /// The hosts of its ports for other nodes.
    pub for_nodes: Vec<String>,
    /// The hosts of its ports for Kafka clients and operators.
    pub for_clients: Vec<String>,
}

impl Node {
    pub(super) fn clients_reach_it_by(&mut self, host: &str) {
        add(&mut self.for_clients, host);
    }
}

fn add(hosts: &mut Vec<String>, host: &str) {
    if !hosts.iter().any(|known| known == host) {
        hosts.push(host.to_owned());
    }
}

/// Returns the nodes on these hosts, each of which is reached by one name.
pub(super) fn on(hosts: &[String]) -> Vec<Node> {
    let mut nodes = Vec::new();
    for host in hosts {
        note(&mut nodes, &[host], &[host]);
    }
    nodes
}

/// Returns all nodes that a configuration names, including the node that it belongs to.
pub(super) fn of(config: &NodeConfig) -> Vec<Node> {
    let mut nodes = Vec::new();
    let own = &config.advertise;
    let listeners = config.further_listeners.iter().map(|listener| &*listener.advertise.host);
    let for_clients: Vec<&str> = [&*own.kafka.host, &*own.admin.host].into_iter().chain(listeners).collect();
    note(&mut nodes, &[&own.raft.host, &own.wal.host], &for_clients);
    if let Some(DnsName::Addresses(name)) = config.discovery() {
        note(&mut nodes, &[&own.raft.host, &name.host], &[]);
    }
    match &config.formation {
        Formation::Standalone => {}
        Formation::Peers(peers) => {
            for peer in peers {
                // The admin API is where Raft is, unless the node's own configuration says otherwise.
                note(&mut nodes, &[&peer.raft.host, &peer.wal.host], &[&peer.kafka.host, &peer.raft.host]);
            }
        }
        Formation::Seeds(seeds) => {
            for seed in seeds {
                note(&mut nodes, &[&seed.address.host], &[&seed.address.host]);
            }
        }
    }
    nodes.sort_by(|a, b| a.name.cmp(&b.name));
    nodes
}

/// Adds the names of a node. The first of `for_nodes` identifies its host.
fn note(nodes: &mut Vec<Node>, for_nodes: &[&str], for_clients: &[&str]) {
    let Some(name) = for_nodes.first() else { return };
    let known = nodes.iter().position(|node| node.name == **name);
    let position = known.unwrap_or_else(|| {
        nodes.push(Node { name: (*name).to_owned(), for_nodes: Vec::new(), for_clients: Vec::new() });
        nodes.len() - 1
    });
    let node = &mut nodes[position];
    for host in for_nodes {
        add(&mut node.for_nodes, host);
    }
    for host in for_clients {
        add(&mut node.for_clients, host);
    }
}
