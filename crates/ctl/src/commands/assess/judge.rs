//! Judges what would work on Chronik and what would not: turns facts into verdicts.
//!
//! What Chronik supports is looked up in the tables by which its nodes decide: [`served_versions`] for
//! everything that needs an API of its own, and those in [`super::topics`] for settings.
//!
//! Must never: send a request.

use std::collections::BTreeSet;

use chronik_config::kafka_settings::differences;
use chronik_kafka::served_versions;
use kafka_protocol::messages::ApiKey;
use serde::Serialize;

use super::facts::{Fact, Facts, Listener, Protocol};
use super::finding::{Finding, Verdict};
use super::needs::{Needs, needs};
use super::topics::{TopicView, defaults, topics};

/// Something that the Kafka cluster did not report.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Unseen {
    pub what: &'static str,
    pub why: String,
}

/// The result of an assessment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Assessment {
    pub bootstrap: String,
    pub cluster_id: Option<String>,
    pub brokers: usize,
    /// `None` if not all groups were reported.
    pub groups: Option<usize>,
    /// The size of all replicas together.
    pub bytes: Option<u64>,
    pub topics: Vec<TopicView>,
    /// The worst first.
    pub findings: Vec<Finding>,
    pub needs: Needs,
    pub unseen: Vec<Unseen>,
}

impl Assessment {
    /// Whether everything that was seen would work as it is.
    pub fn is_clear(&self) -> bool {
        self.findings.iter().all(|finding| finding.verdict <= Verdict::Note)
    }

    /// The names of the topics that would work as they are.
    pub fn working_topics(&self) -> Vec<String> {
        let works = |topic: &&TopicView| topic.verdict.is_some_and(|verdict| verdict <= Verdict::Note);
        self.topics.iter().filter(works).map(|topic| topic.name.clone()).collect()
    }
}

pub fn assess(facts: &Facts) -> Assessment {
    let (topics, mut findings) = topics(facts);
    findings.extend(transactions(facts));
    findings.extend(groups(facts));
    findings.extend(unsupported_requests(facts));
    findings.extend(unsupported_logins(facts));
    findings.extend(security(facts));
    findings.extend(facts.registry.iter().flatten().flat_map(super::registry::judge));
    findings.extend(two_replicas(facts));
    findings.extend(defaults(facts));
    findings.extend(broker_settings(facts));
    findings.sort_by_key(|finding| std::cmp::Reverse(finding.verdict));
    Assessment {
        bootstrap: facts.bootstrap.clone(),
        cluster_id: facts.cluster_id.clone(),
        brokers: facts.brokers,
        groups: facts.groups.as_ref().ok().filter(|_| facts.silent.is_empty()).map(Vec::len),
        bytes: facts.bytes.as_ref().ok().copied(),
        topics,
        findings,
        needs: needs(facts),
        unseen: unseen(facts),
    }
}

fn transactions(facts: &Facts) -> Option<Finding> {
    let ids = facts.transactional_ids.clone().unwrap_or_default();
    let used = !ids.is_empty() || (facts.transactional_ids.is_err() && facts.transaction_log);
    let finding = Finding::new(Verdict::Note, "open transactions are not copied")
        .instead("let their producers finish them before the final copy");
    used.then(|| finding.about("transactional ids", ids))
}

fn groups(facts: &Facts) -> Vec<Finding> {
    let of = |protocol| {
        let groups = facts.groups.iter().flatten().filter(move |group| group.protocol == protocol);
        groups.map(|group| group.id.clone()).collect::<Vec<_>>()
    };
    let notes = [
        (
            Protocol::Share,
            "a link copies only the start offsets of share groups, so records finished beyond them are delivered again",
        ),
        (Protocol::Streams, "Streams groups need their changelog and repartition topics copied too"),
    ];
    let note = |(protocol, message)| {
        let groups = of(protocol);
        (!groups.is_empty()).then(|| Finding::new(Verdict::Note, message).about("groups", groups))
    };
    notes.into_iter().filter_map(note).collect()
}

fn unsupported_requests(facts: &Facts) -> Option<Finding> {
    let requests: Vec<_> = facts.requests.as_ref()?.unsupported.iter().map(ToString::to_string).collect();
    let finding = Finding::new(Verdict::Change, "clients send requests that Chronik does not support")
        .instead(
            "upgrade these clients, or configure them for Kafka 0.11 or later and group.protocol=classic",
        );
    (!requests.is_empty()).then(|| finding.about("requests", requests))
}

/// Returns a property of the listeners of all brokers, without repetitions.
fn of_listeners(facts: &Facts, property: impl Fn(&Listener) -> Option<&String>) -> Vec<String> {
    let distinct: BTreeSet<_> = facts.listeners.iter().flatten().filter_map(property).collect();
    distinct.into_iter().cloned().collect()
}

/// The brokers report which logins they offer, and not which ones are used.
fn unsupported_logins(facts: &Facts) -> impl Iterator<Item = Finding> {
    let kerberos =
        of_listeners(facts, |it| it.mechanisms.iter().any(|one| one == "GSSAPI").then_some(&it.name));
    let tokens = of_listeners(facts, |it| it.accepts_tokens.then_some(&it.name));
    [
        ("clients can log in with Kerberos, which Chronik does not support", kerberos),
        ("clients can log in with delegation tokens, which Chronik does not support", tokens),
    ]
    .into_iter()
    .filter(|(_, listeners)| !listeners.is_empty())
    .map(|(message, listeners)| {
        let instead = "switch such clients to SCRAM with a password, OAUTHBEARER or client certificates";
        Finding::new(Verdict::Change, message).about("listeners", listeners).instead(instead)
    })
}

/// Assesses authentication, ACLs and quotas.
fn security(facts: &Facts) -> Vec<Finding> {
    let count = |fact: &Fact<usize>| fact.as_ref().ok().copied().filter(|count| *count > 0);
    let logins =
        of_listeners(facts, |listener| listener.protocol.starts_with("SASL").then_some(&listener.protocol));
    let users = (!logins.is_empty()).then(|| {
        Finding::new(Verdict::Note, "users are not copied: Kafka does not store recoverable passwords")
            .about("listeners", logins)
            .instead("create them again, with chronikctl user create or kafka-configs")
    });
    let acls = count(&facts.acls).map(|count| {
        Finding::new(
            Verdict::Note,
            format!("a link copies no ACLs for the cluster; this Kafka has {count} in all"),
        )
        .instead("enable [acl], and recreate those that link describe lists as not copied")
    });
    let quotas = count(&facts.quotas).map(|count| {
        Finding::new(
            Verdict::Note,
            format!("a link copies only the quotas of users and client ids; this Kafka has {count} in all"),
        )
        .instead("set the others with kafka-configs or chronikctl quota")
    });
    [users, acls, quotas].into_iter().flatten().collect()
}

fn two_replicas(facts: &Facts) -> Option<Finding> {
    let topics = facts.topics.iter().filter(|topic| topic.replicas == 2 * topic.partitions);
    let topics: Vec<_> = topics.map(|topic| topic.name.clone()).collect();
    let finding =
        Finding::new(Verdict::Note, "with two replicas, writes need both: a majority of two is two");
    (!topics.is_empty())
        .then(|| finding.about("topics", topics).instead("use three replicas, which tolerates one failure"))
}

/// Compares the brokers' settings with a node's defaults. The brokers do not report whether an application needs
/// a value, so a difference is only a note.
fn broker_settings(facts: &Facts) -> Vec<Finding> {
    let distinct: BTreeSet<_> =
        facts.broker_settings.iter().flat_map(|broker| differences(broker, None)).collect();
    distinct.into_iter().map(|difference| Finding::new(Verdict::Note, difference)).collect()
}

fn unseen(facts: &Facts) -> Vec<Unseen> {
    let mut unseen = Vec::from_iter(clients(facts).map(|why| Unseen { what: "client versions", why }));
    let silent = facts.silent.iter().cloned();
    unseen.extend(silent.map(|why| Unseen { what: "groups, transactions and sizes of a broker", why }));
    let undescribed = facts.topics.iter().filter(|topic| topic.settings.is_none()).count();
    if undescribed > 0 {
        unseen.push(Unseen { what: "topic settings", why: format!("not reported for {undescribed}") });
    }
    let mut add = |what, why: Option<&String>| unseen.extend(why.cloned().map(|why| Unseen { what, why }));
    add("sizes", facts.bytes.as_ref().err());
    add("groups", facts.groups.as_ref().err());
    add("transactional ids", facts.transactional_ids.as_ref().err());
    add("ACLs", facts.acls.as_ref().err());
    add("quotas", facts.quotas.as_ref().err());
    add("schemas", facts.registry.as_ref().and_then(|registry| registry.as_ref().err()));
    add("listeners", facts.listeners.as_ref().err());
    add("broker settings", facts.listeners.as_ref().err());
    unseen
}

/// Says why the clients could not be judged. No Kafka request lists the clients that are connected.
fn clients(facts: &Facts) -> Option<String> {
    let oldest = served_versions(ApiKey::Fetch as i16).map_or(0, |served| *served.start());
    let floor = if facts.oldest_fetch < oldest {
        "; consumers older than Kafka 0.11, which this Kafka still serves, would not work"
    } else {
        ""
    };
    let why = match &facts.requests {
        None => "pass the brokers' kafka-request.log with --request-log",
        Some(requests) if requests.count == 0 => "the request log has no requests",
        Some(_) => return None,
    };
    Some(format!("{why} (set the logger kafka.request.logger to DEBUG for a minute){floor}"))
}
