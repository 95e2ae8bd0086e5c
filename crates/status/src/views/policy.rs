//! Findings about the cluster's policy: nodes whose configuration differs from it, or that cannot follow it.

use chronik_admin_types::v1::{Affected, FindingCode, Severity};
use chronik_config::policy::{Setting, Value};
use chronik_metadata::{Broker, BrokerId, Divergence};

use super::health::Findings;
use crate::ClusterSnapshot;

pub(super) fn about_policy(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    let image = &snapshot.image;
    let Some(policy) = image.policy_of(None) else { return };
    let text =
        |value: Option<Value>| value.map_or_else(|| "the default".to_owned(), |value| value.to_string());
    for (setting, divergence) in image.policy_divergences() {
        let (name, in_force) = (setting.name(), text(policy.value(setting)));
        match divergence {
            Divergence::Brokers(own) => {
                let others = image.brokers().keys().filter(|node| !own.contains_key(node));
                let others = others.map(|node| format!("node {node}")).collect::<Vec<_>>().join(", ");
                // After an upgrade, a node applies the value that it had before.
                let in_force_on = |node: BrokerId| image.policy_of(Some(node))?.value(setting);
                let (kept, ignored): (Vec<_>, Vec<_>) =
                    own.into_iter().partition(|(node, _)| in_force_on(*node) != policy.value(setting));
                for (own, is_kept) in [(kept, true), (ignored, false)] {
                    let next =
                        format!("config view {} --show-origin", own.first().map_or(0, |(node, _)| *node));
                    let nodes = own
                        .into_iter()
                        .map(|(node, own)| Affected::node(node).with(format!("{name} is {}", text(own))));
                    let message = |n: &str| difference(setting, &in_force, n, is_kept, &others);
                    findings.add(FindingCode::PolicyDiffers, nodes.collect(), message, &next);
                }
            }
            Divergence::Removed => {
                let message = |_: &str| {
                    format!(
                        "no node sets {name} any more, but {in_force} applies until you confirm its default"
                    )
                };
                let next = format!("config unset {name}");
                findings.add(FindingCode::PolicyUnconfirmed, vec![Affected::other(name)], message, &next);
            }
        }
    }
    let unable = |setting| {
        let brokers = image.brokers().values().filter(|broker| broker.unmet_policy.contains(&setting));
        brokers.map(|Broker { id, .. }| Affected::node(*id)).collect()
    };
    let message = |n: &str| {
        format!(
            "{n} with a listener that stays closed, because the cluster requires a login: copy the [[listeners]] of \
             another node, and restart"
        )
    };
    let closed =
        image.brokers().values().find(|broker| broker.unmet_policy.contains(&Setting::RequiredLogins));
    let next = format!("config view {} --show-origin", closed.map_or(0, |broker| broker.id));
    findings.add(FindingCode::PolicyUnmet, unable(Setting::RequiredLogins), message, &next);
    let message = |n: &str| {
        format!(
            "{n} without the cluster's object store, and so without leaderships: configure it there, and restart"
        )
    };
    findings.add(
        (FindingCode::PolicyUnmet, Severity::Warning),
        unable(Setting::ObjectStore),
        message,
        "backup status",
    );
}

/// Describes how the configuration of the nodes differs from the value in force, and the remedy.
fn difference(setting: Setting, in_force: &str, nodes: &str, is_kept: bool, others: &str) -> String {
    let name = setting.name();
    if setting == Setting::RequiredLogins {
        format!(
            "the listeners of {nodes} require fewer logins than others: give all nodes the same [[listeners]], and \
             restart them"
        )
    } else if is_kept {
        format!(
            "the {name} from before the upgrade still applies on {nodes}, instead of the cluster's, {in_force}: set \
             the same value on every node, and restart them"
        )
    } else {
        let awaited = if others.is_empty() { String::new() } else { format!(", including {others}") };
        format!(
            "the cluster's {name} is {in_force}, and the value of {nodes} is not in force: remove it, or set it on \
             every node{awaited}, and restart them"
        )
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::sync::Arc;

    use chronik_config::policy::Report;
    use chronik_metadata::{Command, SAFEGUARD_LEVEL};

    use super::*;
    use crate::samples::{cluster_snapshot, image};
    use crate::views::can_stop;

    /// An upgraded cluster in which the nodes 1 and 2 keep records forever, and node 3 sets nothing.
    fn upgraded(unmet_on_3: &[Setting]) -> ClusterSnapshot {
        let mut image = image();
        image.apply(Command::RaiseLevel { level: SAFEGUARD_LEVEL }).unwrap();
        for id in [1, 2] {
            let report =
                Report { values: [(Setting::RetentionMs, Value::Number(-1))].into(), ..Report::default() };
            image.apply(Command::ReportPolicy { id, report, unmet: BTreeSet::new() }).unwrap();
        }
        let unmet = unmet_on_3.iter().copied().collect();
        image.apply(Command::ReportPolicy { id: 3, report: Report::default(), unmet }).unwrap();
        ClusterSnapshot { image: Arc::new(image), ..cluster_snapshot() }
    }

    #[test]
    fn a_value_from_before_the_upgrade_is_reported_as_applied() {
        let mut findings = Findings::default();
        about_policy(&mut findings, &upgraded(&[]));
        assert_eq!(findings.0.len(), 1);
        assert!(findings.0[0].message.contains("still applies on node 3"), "{:?}", findings.0);
    }

    #[test]
    fn a_change_names_the_nodes_that_it_waits_for() {
        let mut image = image();
        image.apply(Command::RaiseLevel { level: SAFEGUARD_LEVEL }).unwrap();
        for (id, ms) in [(1, -1), (2, -1), (3, -1), (1, 5), (2, 5)] {
            let report =
                Report { values: [(Setting::RetentionMs, Value::Number(ms))].into(), ..Report::default() };
            image.apply(Command::ReportPolicy { id, report, unmet: BTreeSet::new() }).unwrap();
        }
        let mut findings = Findings::default();
        about_policy(&mut findings, &ClusterSnapshot { image: Arc::new(image), ..cluster_snapshot() });
        assert!(findings.0[0].message.contains("every node, including node 3,"), "{:?}", findings.0);
    }

    #[test]
    fn a_closed_listener_holds_back_the_restart_of_other_nodes() {
        let snapshot = upgraded(&[Setting::RequiredLogins]);
        assert_eq!([1, 2, 3].map(|node| can_stop(&snapshot, node).unwrap().can_stop), [false, false, true]);
        let mut findings = Findings::default();
        about_policy(&mut findings, &snapshot);
        let unmet = findings.0.iter().find(|finding| finding.code == "policy_unmet").unwrap();
        assert_eq!(unmet.next.as_deref(), Some("config view 3 --show-origin"));
    }
}
