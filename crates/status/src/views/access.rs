//! Findings about running nodes that clients cannot reach or log in to.

use std::collections::BTreeSet;

use chronik_admin_types::v1::{Affected, FindingCode};
use chronik_metadata::Broker;

use super::health::Findings;
use crate::ClusterSnapshot;

pub(super) fn about_access(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    about_listeners(findings, snapshot);
    about_token_keys(findings, snapshot);
    let problems = snapshot.reports.iter().map(|(node, known)| (node, &known.node.certificate_problems));
    findings.add_listed(
        FindingCode::CertificateUnusable,
        problems
            .filter(|(_, all)| !all.is_empty())
            .map(|(node, all)| Affected::node(*node).with(all.join("; ")))
            .collect(),
        |n| {
            format!("{n} with a certificate that is not valid yet, or with renewed files that cannot be used")
        },
        "node list",
    );
    let starting = snapshot.reports.iter().filter(|(_, known)| known.node.is_starting);
    findings.add_listed(
        FindingCode::NodeStarting,
        starting.map(|(node, _)| Affected::node(*node)).collect(),
        |n| format!("{n} starting, and not serving clients yet"),
        "node list",
    );
}

/// This is only a warning, because a rolling restart that adds or removes a listener passes through it.
fn about_listeners(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    let brokers = || snapshot.image.brokers().values();
    let all: BTreeSet<&str> =
        brokers().flat_map(|broker| broker.listeners.keys()).map(String::as_str).collect();
    let lacked_by = |broker: &Broker| -> Vec<&str> {
        all.iter().copied().filter(|name| broker.kafka(name).is_none()).collect()
    };
    let lacking =
        brokers().map(|broker| (broker.id, lacked_by(broker))).filter(|(_, names)| !names.is_empty());
    let names = Vec::from_iter(brokers().flat_map(lacked_by).collect::<BTreeSet<_>>()).join(" or ");
    findings.add_listed(
        FindingCode::ListenerMissing,
        lacking.map(|(node, names)| Affected::node(node).with(names.join(", "))).collect(),
        |n| {
            format!(
                "{n} without the listener {names}: its clients cannot use the leaders and coordinators there; \
                 configure it on every node"
            )
        },
        "node list",
    );
}

fn about_token_keys(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    let failures =
        || snapshot.reports.iter().filter_map(|(node, known)| Some((node, known.node.token_keys.as_ref()?)));
    let mut add = |code: FindingCode, has_keys: bool, effect: &str| {
        let affected = failures().filter(|(_, failure)| failure.has_keys == has_keys);
        findings.add_listed(
            code,
            affected.map(|(node, failure)| Affected::node(*node).with(&failure.error)).collect(),
            |n| {
                format!("{n} unable to read the keys for tokens: {effect}; check the JWKS URL and the issuer")
            },
            "node list",
        );
    };
    add(FindingCode::TokenKeysMissing, false, "every OAUTHBEARER login there fails");
    add(FindingCode::TokenKeysStale, true, "tokens signed with a new key are rejected");
}
