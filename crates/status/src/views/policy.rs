//! Findings about the cluster's policy: nodes whose configuration differs from it, or that cannot follow it.

use chronik_admin_types::v1::Severity;
use chronik_config::policy::{Setting, Value};
use chronik_metadata::{Broker, Divergence};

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
                let first = own.keys().next().copied().unwrap_or_default();
                let nodes =
                    own.into_iter().map(|(node, own)| format!("node {node}: {name} is {}", text(own)));
                let message = |n: &str| {
                    format!(
                        "{n} with another {name} than the cluster's, {in_force}: give all nodes the same value or \
                         none, and restart them"
                    )
                };
                let next = format!("config view {first} --show-origin");
                findings.add("policy_differs", Severity::Warning, nodes.collect(), message, &next);
            }
            Divergence::Removed => {
                let message = |_: &str| {
                    format!(
                        "no node sets {name} any more, but {in_force} applies until you confirm its default"
                    )
                };
                let next = format!("config unset {name}");
                findings.add("policy_unconfirmed", Severity::Warning, vec![name.to_owned()], message, &next);
            }
        }
    }
    let unable = |setting| {
        let brokers = image.brokers().values().filter(|broker| broker.unmet_policy.contains(&setting));
        brokers.map(|Broker { id, .. }| format!("node {id}")).collect()
    };
    let message = |n: &str| {
        format!(
            "{n} with a listener that stays closed, because the cluster requires a login: add one, or allow \
             anonymous clients"
        )
    };
    let next = format!("config unset {}", Setting::RequiredLogins.name());
    findings.add("policy_unmet", Severity::Critical, unable(Setting::RequiredLogins), message, &next);
    let message = |n: &str| {
        format!(
            "{n} without the cluster's object store, and so without leaderships: configure it there, and restart"
        )
    };
    findings.add("policy_unmet", Severity::Warning, unable(Setting::ObjectStore), message, "backup status");
}
