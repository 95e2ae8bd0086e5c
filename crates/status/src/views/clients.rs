//! Clients that fail because they send requests that the nodes do not serve, or exceed a limit, and
//! producers that wait for an overloaded node.

use std::collections::BTreeSet;
use std::time::Duration;

use chronik_admin_types::units::duration;
use chronik_admin_types::v1::{Affected, FindingCode};

use super::health::Findings;
use crate::ClusterSnapshot;

/// How long health reports an unsupported request after it last came.
pub const UNSUPPORTED_REPORTED: Duration = Duration::from_mins(5);
/// Health reports a node at which a produced batch has waited longer than this for its quorum.
pub const OVERDUE: Duration = Duration::from_secs(2);

pub(super) fn about_clients(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    let requests: BTreeSet<_> =
        snapshot.reports.values().flat_map(|known| &known.node.unsupported_requests).collect();
    let within = duration(UNSUPPORTED_REPORTED.as_secs());
    findings.add(
        FindingCode::UnsupportedRequests,
        requests.into_iter().map(Affected::other).collect(),
        |_| format!("clients sent unsupported requests in the last {within}: upgrade them, or configure a newer Kafka version"),
        "health -o wide",
    );
    let rejecting = snapshot.reports.iter().filter(|(_, known)| known.node.rejects_offsets);
    findings.add(
        FindingCode::OffsetMemoryFull,
        rejecting.map(|(node, _)| Affected::node(*node)).collect(),
        |n| {
            format!(
                "{n} rejected new committed offsets in the last {within}: delete unused groups, or add memory"
            )
        },
        "group list",
    );
    let overloaded = snapshot.reports.iter().filter(|(_, known)| known.node.overdue_batches > 0);
    findings.add_listed(
        FindingCode::NodeOverloaded,
        overloaded
            .map(|(node, known)| {
                Affected::node(*node).with(format!("{} overdue", known.node.overdue_batches))
            })
            .collect(),
        |n| {
            format!(
                "{n} with produced batches that have waited more than {} for a quorum: check the CPU, disks \
                 and network of the replicas",
                duration(OVERDUE.as_secs())
            )
        },
        "node list",
    );
}
