//! Findings about the background tasks of the nodes, and the bugs that they have met.

use chronik_admin_types::v1::{Affected, FindingCode};

use super::health::Findings;
use crate::ClusterSnapshot;

/// Sorting lags if it has not caught up for this many minutes.
const SORTING_LAG_MINUTES: u64 = 30;

pub(super) fn about_tasks(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    let reports = || snapshot.reports.iter().map(|(node, known)| (node, &known.node));
    let failing = reports().filter(|(_, report)| !report.failing_tasks.is_empty());
    findings.add_listed(
        FindingCode::TaskFailing,
        failing.map(|(node, report)| Affected::node(*node).with(report.failing_tasks.join("; "))).collect(),
        |n| format!("{n} with a background task that has been failing for more than a minute"),
        "node list",
    );
    let hung = reports().filter(|(_, report)| !report.hung_tasks.is_empty());
    findings.add(
        FindingCode::TaskHung,
        hung.map(|(node, report)| Affected::node(*node).with(report.hung_tasks.join("; "))).collect(),
        |n| format!("{n} with a background task that hangs: collect a debug bundle, and restart the node"),
        "debug bundle",
    );
    let lagging = reports().filter(|(_, report)| report.sorting_overdue_ms >= SORTING_LAG_MINUTES * 60_000);
    findings.add(
        FindingCode::SortingLags,
        lagging.map(|(node, report)| Affected::node(*node).with(format!("{} MiB", report.unsorted_bytes.div_ceil(1 << 20)))).collect(),
        |n| {
            format!(
                "{n} with records that have waited over {SORTING_LAG_MINUTES} minutes to be sorted, and are slow to \
                 replay; the disk lacks speed or space, or disk_bytes_per_second is below its speed"
            )
        },
        "config list",
    );
    let panics = reports().filter_map(|(node, report)| Some((node, report.recent_panic.as_ref()?)));
    findings.add(
        FindingCode::NodePanicked,
        panics.map(|(node, location)| Affected::node(*node).with(format!("at {location}"))).collect(),
        |n| format!("{n} with a panic in the last hour; this is a bug, so please report it"),
        "debug bundle",
    );
    let violating = reports().filter(|(_, report)| !report.violated_invariants.is_empty());
    findings.add(
        FindingCode::InvariantViolated,
        violating
            .map(|(node, report)| {
                Affected::node(*node).with(format!("at {}", report.violated_invariants.join(", ")))
            })
            .collect(),
        |n| format!("{n} with a failed internal check in the last hour; this is a bug, so please report it"),
        "debug bundle",
    );
}
