//! Automatic actions that are scheduled, running or waiting. The faults that they repair have findings of
//! their own, so these do not change the verdict.

use chronik_admin_types::units::duration;
use chronik_admin_types::v1::Severity;

use super::health::Findings;
use crate::{ClusterSnapshot, NoticeReport};

/// The command that stops all automatic actions.
const STOP: &str = "config set auto_repair=false";

pub(super) fn about_automation(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    for report in snapshot.reports.values() {
        for NoticeReport { node, action, starts_at_ms, reason, next } in &report.node.notices {
            let (code, state, next) = match starts_at_ms {
                Some(at_ms) => {
                    let left = duration(at_ms.saturating_sub(report.node.uptime_ms).div_ceil(1000));
                    (
                        "repair_scheduled",
                        format!("starts in {left}, unless auto_repair is switched off"),
                        STOP,
                    )
                }
                None if reason.is_empty() => ("repair_running", "is in progress".to_owned(), "events"),
                None => ("repair_waiting", format!("waits: {reason}"), next.as_str()),
            };
            let message = |_: &str| format!("{action} {state}");
            findings.add(code, Severity::Info, vec![format!("node {node}")], message, next);
        }
    }
}
