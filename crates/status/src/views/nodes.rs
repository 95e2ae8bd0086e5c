//! Views of nodes, from the metadata and the nodes' own reports.

use std::collections::HashMap;

use chronik_admin_types::v1::{NodeInfo, NodeView};
use chronik_admin_types::{NodeState, Role};

use crate::ClusterSnapshot;
use crate::rates::Flow;
use chronik_metadata::{Broker, BrokerId, Endpoints};

/// Sums over the partitions that a node holds.
#[derive(Default)]
struct Share {
    leaders: u64,
    replicas: u64,
    preferred: u64,
    out_of_sync: u64,
    flow: Flow,
}

/// Returns the registered and the invited nodes, by id.
pub fn nodes(snapshot: &ClusterSnapshot) -> Vec<NodeView> {
    let shares = shares(snapshot);
    let nothing = Share::default();
    let registered = snapshot.image.brokers().values().map(|broker| {
        let share = shares.get(&broker.id).unwrap_or(&nothing);
        node(snapshot, broker.id, &broker.endpoints, Some(broker), share)
    });
    let invited =
        snapshot.image.invited().iter().map(|(id, endpoints)| node(snapshot, *id, endpoints, None, &nothing));
    let mut nodes: Vec<NodeView> = registered.chain(invited).collect();
    nodes.sort_by_key(|node| node.node_id);
    nodes
}

fn shares(snapshot: &ClusterSnapshot) -> HashMap<BrokerId, Share> {
    let mut shares: HashMap<BrokerId, Share> = HashMap::new();
    for partition in snapshot.image.topics().flat_map(|t| &t.partitions) {
        let leadership = snapshot.leaderships.get(&partition.group);
        for (place, replica) in partition.replicas.iter().enumerate() {
            let share = shares.entry(replica.broker).or_default();
            share.replicas += 1;
            share.preferred += u64::from(place == 0);
            share.out_of_sync += u64::from(leadership.is_none_or(|l| !l.isr.contains(&replica.broker)));
        }
        if let Some(leadership) = leadership {
            let share = shares.entry(leadership.leader).or_default();
            share.leaders += 1;
            if let Some(flow) = snapshot.rates.flows.get(&partition.group) {
                share.flow.records += flow.records;
                share.flow.bytes += flow.bytes;
            }
        }
    }
    shares
}

/// Describes a node. One that is only invited has no `broker`, and only its addresses are known.
fn node(
    snapshot: &ClusterSnapshot,
    id: BrokerId,
    endpoints: &Endpoints,
    broker: Option<&Broker>,
    share: &Share,
) -> NodeView {
    let reported = broker.and(snapshot.reports.get(&id));
    let report = reported.map(|known| &known.node);
    let Endpoints { kafka, wal, raft, admin } = endpoints.clone();
    NodeView {
        node_id: id,
        state: match broker {
            None => NodeState::Invited,
            Some(broker) if broker.draining => NodeState::Draining,
            Some(_) => NodeState::Active,
        },
        drained: broker.is_some_and(|broker| broker.drained),
        alive: broker.is_some() && snapshot.alive.contains(&id),
        role: broker.map(|_| match () {
            () if snapshot.leader == Some(id) => Role::Leader,
            () if snapshot.metadata_voters.contains(&id) => Role::Follower,
            () => Role::Learner,
        }),
        kafka,
        wal,
        raft,
        admin: Some(admin),
        rack: broker.and_then(|broker| broker.rack.clone()),
        version: broker.map_or_default(|broker| broker.version.clone()),
        leaders: share.leaders,
        replicas: share.replicas,
        preferred: share.preferred,
        out_of_sync: share.out_of_sync,
        log_bytes: report.map(|s| s.log_bytes),
        wal_bytes: report.map(|s| s.wal_bytes),
        disk_free_bytes: report.and_then(|s| s.disk_free),
        disk_total_bytes: report.and_then(|s| s.disk_total),
        memory_bytes: report.and_then(|s| s.memory),
        cpu_percent: broker.and(snapshot.rates.cpu_percent.get(&id)).copied(),
        cores: report.and_then(|s| s.cores),
        memory_total_bytes: report.and_then(|s| s.memory_total),
        uptime_seconds: report.map(|s| s.uptime_ms / 1000),
        clock_offset_ms: reported.filter(|_| id != snapshot.me).map(|known| known.clock_offset_ms),
        bytes_in_per_second: report.map(|_| share.flow.bytes),
        records_in_per_second: report.map(|_| share.flow.records),
        bytes_out_per_second: broker.and(snapshot.rates.bytes_out.get(&id)).copied(),
        produce_p50_us: report.and_then(|s| s.produce_p50_us),
        produce_p99_us: report.and_then(|s| s.produce_p99_us),
        commit_p99_us: report.and_then(|s| s.commit_p99_us),
        fsync_p99_us: report.and_then(|s| s.fsync_p99_us),
        disk_full_in_seconds: report.and_then(|s| s.forecast.as_ref()?.full_in_seconds),
        certificate_expires_ms: report.and_then(|s| s.certificate_expires_ms),
    }
}

/// Returns the views of all nodes with the details that only their list has.
pub fn node_infos(snapshot: &ClusterSnapshot) -> Vec<NodeInfo> {
    let info = |node: NodeView| {
        let report = snapshot.reports.get(&node.node_id).map(|report| &report.node);
        let listeners = snapshot.image.broker(node.node_id).into_iter().flat_map(|broker| &broker.listeners);
        NodeInfo {
            listeners: listeners.map(|(name, address)| (name.clone(), address.to_string())).collect(),
            disk_growth_bytes_per_second: report.and_then(|it| it.forecast.as_ref()).map(|it| it.growth),
            optimised: report.and_then(|it| it.is_optimised),
            configuration_warnings: report.map_or_default(|it| it.configuration_warnings.clone()),
            node,
        }
    };
    nodes(snapshot).into_iter().map(info).collect()
}
