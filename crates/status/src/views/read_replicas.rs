//! Findings about read replicas. No write depends on them, so none is critical.

use chronik_admin_types::v1::{Affected, FindingCode};
use chronik_metadata::{Partition, READ_REPLICA_RACKS, read_racks};

use super::health::{Findings, describe};
use crate::ClusterSnapshot;

pub(super) fn about_read_replicas(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    let is_behind = |partition: &Partition| {
        let led = snapshot.leaderships.get(&partition.group).filter(|_| partition.moving.is_none());
        led.is_some_and(|led| partition.read_replicas.iter().any(|r| !led.read_isr.contains(&r.broker)))
    };
    let (mut behind, mut unplaced) = (Vec::new(), Vec::new());
    for topic in snapshot.image.topics().filter(|topic| findings.sees(&topic.name)) {
        let racks = read_racks(&topic.config);
        let has_empty_rack = racks.iter().any(|rack| snapshot.image.brokers_in(rack).next().is_none());
        for (index, partition) in (0..).zip(&topic.partitions).filter(|_| !racks.is_empty()) {
            behind.extend(is_behind(partition).then(|| Affected::partition(&topic.name, index)));
            unplaced.extend(has_empty_rack.then(|| Affected::partition(&topic.name, index)));
        }
    }
    let next = behind.first().map_or_default(describe);
    findings.add(
        FindingCode::ReadReplicasBehind,
        behind,
        |n| format!("{n} with an out-of-sync read replica: consumers in its rack read from the leader"),
        &next,
    );
    findings.add(
        FindingCode::ReadRackEmpty,
        unplaced,
        |n| format!("{n} without a read replica: {READ_REPLICA_RACKS} names a rack that has no node"),
        "node list",
    );
}
