//! The findings about nodes that contact the cluster without belonging to it.

use std::collections::BTreeMap;

use chronik_admin_types::v1::{Affected, FindingCode};

use super::health::Findings;
use crate::ClusterSnapshot;

pub(super) fn about_membership(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    // Several members reject the same node.
    let rejected = snapshot.reports.values().flat_map(|report| &report.node.rejected_nodes);
    let rejected: BTreeMap<_, _> = rejected.map(|node| (node.id, &node.description)).collect();
    findings.add(
        FindingCode::JoinRejected,
        rejected.iter().map(|(node, description)| Affected::node(*node).with(*description)).collect(),
        |n| format!("the cluster has not admitted {n} with an empty data directory"),
        "node list",
    );
    let called = snapshot.reports.iter().filter(|(_, report)| !report.node.foreign_callers.is_empty());
    findings.add(
        FindingCode::SecondCluster,
        called
            .map(|(node, report)| Affected::node(*node).with(format!("called by {}", report.node.foreign_callers.join(", "))))
            .collect(),
        |n| {
            format!(
                "{n} has bootstrapped this cluster, but another cluster counts it as a member. If it has lost its \
                 disk, stop it, set its data directory aside, and start it with that cluster's nodes as its seeds \
                 or peers. Otherwise remove it from that cluster"
            )
        },
        "node list",
    );
}
