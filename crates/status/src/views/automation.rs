//! Automatic actions that are scheduled, running or waiting. The faults that they repair have findings of
//! their own, so only a wait that is overdue is a warning.

use chronik_admin_types::units::duration;
use chronik_admin_types::v1::{Affected, FindingCode, Severity};

use super::health::Findings;
use crate::{ClusterSnapshot, NoticeReport};

/// The command that stops all automatic actions.
const STOP: &str = "config set auto_repair=false";

pub(super) fn about_automation(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    for report in snapshot.reports.values() {
        for NoticeReport { node, action, starts_at_ms, reason, next, is_overdue } in &report.node.notices {
            let nodes = vec![Affected::node(*node)];
            if let Some(at_ms) = starts_at_ms {
                let left = duration(at_ms.saturating_sub(report.node.uptime_ms).div_ceil(1000));
                let message =
                    |_: &str| format!("{action} starts in {left}, unless auto_repair is switched off");
                findings.add(FindingCode::RepairScheduled, nodes, message, STOP);
            } else if reason.is_empty() {
                let message = |_: &str| format!("{action} is in progress");
                findings.add(FindingCode::RepairRunning, nodes, message, "events");
            } else {
                let message = |_: &str| format!("{action} waits: {reason}");
                let severity = if *is_overdue { Severity::Warning } else { Severity::Info };
                findings.add((FindingCode::RepairWaiting, severity), nodes, message, next);
            }
        }
    }
}
