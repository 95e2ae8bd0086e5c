//! The findings about wrong clocks.
//!
//! Must never: take the responding node's clock for correct against the evidence of the others.

use std::collections::BTreeMap;

use chronik_admin_types::v1::{Affected, FindingCode};

use super::health::Findings;
use crate::ClusterSnapshot;

/// Clocks that differ by more than this, in milliseconds, make it hard to compare the times of records and events.
const CLOCK_SKEW_MS: u64 = 2000;

pub(super) fn about_clocks(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    about_skew(findings, snapshot);
    about_time_bound(findings, snapshot);
}

/// The reference is the clock that most others agree with, among those that are not far behind the lower bound.
fn about_skew(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    let mut offsets: BTreeMap<_, _> =
        snapshot.reports.iter().map(|(node, report)| (*node, report.clock_offset_ms)).collect();
    offsets.insert(snapshot.me, 0);
    let skewed = |from: i64| offsets.iter().filter(move |(_, ms)| ms.abs_diff(from) > CLOCK_SKEW_MS);
    let reference = offsets.iter().min_by_key(|&(node, ms)| {
        let is_behind = snapshot.reports.get(node).is_some_and(|report| report.node.clocks_behind.is_some());
        (is_behind, skewed(*ms).count(), *node != snapshot.me)
    });
    let Some((reference, offset_ms)) = reference else { return };
    findings.add(
        FindingCode::ClockSkew,
        skewed(*offset_ms).map(|(node, _)| Affected::node(*node)).collect(),
        |n| format!("{n} whose clock differs from node {reference}'s by more than {CLOCK_SKEW_MS} ms"),
        "doctor",
    );
}

fn about_time_bound(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    let reports =
        || snapshot.reports.iter().filter_map(|(node, report)| Some((node, report.node.clocks_behind?)));
    let Some((epoch, by_ms)) = reports().map(|(_, behind)| (behind.epoch, behind.by_ms)).max() else {
        return;
    };
    let message = |_: &str| {
        format!(
            "most clocks are {} behind a time that the cluster has reached: correct them. If clients wrote after a \
             downtime while no clock was correct, first add that downtime to retention.ms and \
             offsets_retention_minutes, or those writes expire early. If the clocks are correct, run \
             `chronikctl config set clock_epoch={}`",
            chronik_admin_types::units::duration(by_ms / 1000),
            epoch.saturating_add(1)
        )
    };
    let nodes = reports().map(|(node, _)| Affected::node(*node)).collect();
    findings.add(FindingCode::ClocksBehind, nodes, message, "doctor");
}
