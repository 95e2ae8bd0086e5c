//! Findings about the background tasks of the nodes.

use chronik_admin_types::v1::Severity;

use super::health::Findings;
use crate::ClusterSnapshot;

pub(super) fn about_tasks(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    let reports = || snapshot.reports.iter().map(|(node, known)| (node, &known.node));
    let failing = reports().filter(|(_, report)| !report.failing_tasks.is_empty());
    findings.add_listed(
        "task_failing",
        Severity::Warning,
        failing.map(|(node, report)| format!("node {node}: {}", report.failing_tasks.join("; "))).collect(),
        |n| format!("{n} with a background task that has been failing for more than a minute"),
        "node list",
    );
    let panics = reports().filter_map(|(node, report)| Some((node, report.recent_panic.as_ref()?)));
    findings.add(
        "node_panicked",
        Severity::Warning,
        panics.map(|(node, location)| format!("node {node}: at {location}")).collect(),
        |n| format!("{n} with a panic in the last hour; this is a bug, so please report it"),
        "debug bundle",
    );
}
