//! Limits that are nearly or fully used.

use std::collections::BTreeSet;

use chronik_admin_types::v1::{Affected, FindingCode};
use chronik_limits::{self as limits, Limit};

use super::health::Findings;
use crate::ClusterSnapshot;

pub(super) fn about_limits(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    let (objects, message) = describe(snapshot, true, |it| {
        format!("the limit {} is reached, so {}: {}", it.name, it.effect, it.remedy)
    });
    findings.add(FindingCode::LimitReached, objects, |_| message, "health -o wide");
    let (objects, message) =
        describe(snapshot, false, |it| format!("most of the limit {} is used: {}", it.name, it.remedy));
    findings.add(FindingCode::LimitNear, objects, |_| message, "health -o wide");
}

/// Returns the usage on each node, and one sentence for each limit.
fn describe(
    snapshot: &ClusterSnapshot,
    is_reached: bool,
    sentence: fn(&Limit) -> String,
) -> (Vec<Affected>, String) {
    let (mut objects, mut sentences) = (Vec::new(), BTreeSet::new());
    for (node, known) in &snapshot.reports {
        for usage in known.node.limits.iter().filter(|usage| usage.is_reached == is_reached) {
            objects
                .push(Affected::node(*node).with(format!("{} {} of {}", usage.name, usage.used, usage.max)));
            // A newer node may have further limits.
            let limit = limits::ALL.iter().copied().find(|limit| limit.name == usage.name);
            sentences.insert(limit.map_or_else(|| format!("see the limit {}", usage.name), sentence));
        }
    }
    (objects, Vec::from_iter(sentences).join("; "))
}
