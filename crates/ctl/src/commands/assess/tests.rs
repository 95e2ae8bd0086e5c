//! Kafka clusters as they exist, and what the assessment says about them.

use super::facts::{Facts, Group, Protocol, Settings, Topic};
use super::judge::assess;
use super::render::render;

fn settings(settings: &[(&str, &str)]) -> Settings {
    settings.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}

fn topic(name: &str, own: &[(&str, &str)]) -> Topic {
    Topic { name: name.into(), partitions: 6, replicas: 18, settings: Some(settings(own)) }
}

/// A Kafka cluster of which everything would work.
fn plain() -> Facts {
    Facts {
        bootstrap: "old-kafka:9092".into(),
        cluster_id: Some("MkU3OEVBNTcwNTJENDM2Qg".into()),
        brokers: 3,
        silent: vec![],
        oldest_fetch: 4,
        requests: None,
        topics: vec![topic("orders", &[("retention.ms", "86400000")]), topic("payments", &[])],
        defaults: Settings::new(),
        bytes: Ok(3 << 40),
        groups: Ok(vec![Group { id: "billing".into(), protocol: Protocol::Classic }]),
        transactional_ids: Ok(vec![]),
        transaction_log: false,
        acls: Ok(0),
        quotas: Ok(0),
        listeners: Ok(listeners(&[("listeners", "PLAINTEXT://:1")])),
        broker_settings: vec![],
        registry: None,
    }
}

/// A Kafka cluster of which much would not work.
fn rich() -> Facts {
    let group = |id: &str, protocol| Group { id: id.into(), protocol };
    let mut topics: Vec<_> = (0..38).map(|number| topic(&format!("events-{number:02}"), &[])).collect();
    topics.extend([
        topic("clicks", &[("segment.bytes", "3600000"), ("retention.bytes", "1000000000")]),
        topic("connect-configs", &[("cleanup.policy", "compact")]),
        topic("connect-offsets", &[("cleanup.policy", "compact"), ("compression.type", "zstd")]),
        topic("metrics", &[("message.timestamp.type", "LogAppendTime"), ("flush.ms", "1000")]),
        topic("tiered", &[("remote.storage.enable", "true"), ("confluent.placement", "{}")]),
        Topic { replicas: 12, ..topic("wal", &[("cleanup.policy", "compact,delete")]) },
    ]);
    Facts {
        topics,
        defaults: settings(&[
            ("compression.type", "lz4"),
            ("retention.ms", "259200000"),
            ("segment.bytes", "1073741824"),
            ("unclean.leader.election.enable", "false"),
        ]),
        groups: Ok(vec![
            group("billing", Protocol::Classic),
            group("new", Protocol::Consumer),
            group("queue", Protocol::Share),
            group("totals", Protocol::Streams),
        ]),
        transactional_ids: Ok(vec!["ledger-1".into(), "ledger-2".into()]),
        transaction_log: true,
        acls: Ok(24),
        quotas: Ok(1),
        listeners: Ok(listeners(&[("listeners", "PLAINTEXT://:1,SASL_SSL://:2")])),
        ..plain()
    }
}

/// An old Kafka cluster that does not report everything to everybody.
fn reticent() -> Facts {
    let hidden = Topic { settings: None, ..topic("secrets", &[]) };
    let refused = |what: &str| format!("the broker does not support {what}");
    Facts {
        oldest_fetch: 0,
        topics: vec![topic("orders", &[]), hidden],
        silent: vec!["broker 3 at 10.0.0.3:9092: the broker did not respond within 15 s".into()],
        bytes: Err("ClusterAuthorizationFailed".into()),
        transactional_ids: Err(refused("ListTransactions")),
        transaction_log: true,
        acls: Err("ClusterAuthorizationFailed".into()),
        quotas: Err(refused("DescribeClientQuotas")),
        ..plain()
    }
}

#[test]
fn a_page_says_what_works_what_does_not_and_what_to_do() {
    insta::assert_snapshot!("assess_plain", render(&assess(&plain()), Some(80)));
    insta::assert_snapshot!("assess_rich", render(&assess(&rich()), Some(80)));
    insta::assert_snapshot!("assess_rich_wide", render(&assess(&rich()), None));
    insta::assert_snapshot!("assess_reticent", render(&assess(&reticent()), Some(80)));
}

#[test]
fn programs_get_every_topic_with_its_verdict() {
    let mut facts = rich();
    facts.topics.drain(..38);
    insta::assert_snapshot!("assess_json", serde_json::to_string_pretty(&assess(&facts)).unwrap());
}

#[test]
fn only_what_would_change_something_for_programs_is_in_the_way() {
    assert!(assess(&plain()).is_clear());
    assert!(!assess(&rich()).is_clear());
    let noted = Facts { defaults: settings(&[("retention.ms", "1000")]), ..plain() };
    assert!(assess(&noted).is_clear());
    let grouped = |protocol| Facts { groups: Ok(vec![Group { id: "g".into(), protocol }]), ..plain() };
    assert!(assess(&grouped(Protocol::Consumer)).is_clear());
    assert!(assess(&grouped(Protocol::Streams)).is_clear());
}

#[test]
fn a_topic_without_a_policy_has_that_of_the_brokers() {
    let compacted = settings(&[("cleanup.policy", "compact")]);
    let said = topic("said", &[("cleanup.policy", "delete"), ("segment.bytes", "3600000")]);
    let silent = topic("silent", &[("segment.bytes", "1048576")]);
    let facts = Facts { defaults: compacted, topics: vec![said, silent], ..plain() };
    let page = render(&assess(&facts), None);
    assert!(page.contains("ignores\n           settings: segment.bytes\n"), "{page}");
}

#[test]
fn a_setting_of_the_brokers_that_applications_would_miss_is_noted_once() {
    let usual = settings(&[("offsets.retention.minutes", "10080")]);
    let raised = settings(&[("offsets.retention.minutes", "43200")]);
    let assessment = assess(&Facts { broker_settings: vec![usual, raised.clone(), raised], ..plain() });
    let [finding] = &assessment.findings[..] else { panic!("{:?}", assessment.findings) };
    assert!(finding.message.contains("set broker.offsets_retention_minutes = 43200"));
    assert!(assessment.is_clear());

    let refused = assess(&Facts { listeners: Err("ClusterAuthorizationFailed".into()), ..plain() });
    assert!(refused.unseen.iter().any(|unseen| unseen.what == "broker settings"));
}

fn listeners(broker: &[(&str, &str)]) -> Vec<super::facts::Listener> {
    let broker = broker.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect();
    super::listeners::listeners(&broker, &broker)
}

#[test]
fn kerberos_and_delegation_tokens_are_blockers_on_the_listeners_that_offer_them() {
    let listeners = Ok(listeners(&[
        ("listeners", "PLAINTEXT://:1,SASL_SSL://:2,SASL_PLAINTEXT://:3"),
        ("sasl.enabled.mechanisms", "PLAIN, GSSAPI"),
        ("listener.name.sasl_ssl.sasl.enabled.mechanisms", "SCRAM-SHA-256"),
        ("delegation.token.secret.key", ""),
    ]));
    let assessment = super::judge::assess(&Facts { listeners, ..plain() });
    let about = |word| &assessment.findings.iter().find(|it| it.message.contains(word)).unwrap().objects;
    assert_eq!([about("Kerberos"), about("delegation")], [&["SASL_PLAINTEXT"], &["SASL_SSL"]]);
    assert!(!assessment.is_clear());
}
