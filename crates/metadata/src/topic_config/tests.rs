//! Settings of topics: accepted, rejected, in force.

use super::*;
use crate::{CONSUMER_OFFSETS, Topic};

fn refusal(name: &str, value: &str) -> String {
    validate_config(&BTreeMap::from([(name.into(), value.into())])).unwrap_err().to_string()
}

const DEFAULTS: &TopicDefaults = &TopicDefaults {
    min_insync_replicas: 2,
    max_message_bytes: 1_000,
    retention_ms: Some(7_000),
    retention_bytes: None,
    at_run_time: DynamicDefaults::NOTHING,
};

fn topic(name: &str, config: &[(&str, &str)]) -> Topic {
    Topic {
        id: uuid::Uuid::nil(),
        name: name.into(),
        internal: name == CONSUMER_OFFSETS,
        partitions: Vec::new(),
        config: config.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect(),
    }
}

#[test]
fn the_settings_are_in_order_and_their_defaults_are_valid() {
    assert!(DEFINITIONS.is_sorted_by_key(|definition| definition.name));
    for definition in &DEFINITIONS {
        assert_eq!(validate_one(definition.name, definition.default), Ok(()), "{}", definition.name);
        let says_so = definition.documentation.starts_with("Accepted and without effect");
        assert_eq!(says_so, definition.effect == Effect::None, "{}", definition.name);
    }
}

#[test]
fn what_kafka_takes_is_accepted() {
    for (name, value) in [
        ("cleanup.policy", "compact, delete"),
        ("cleanup.policy", ""),
        ("compression.type", "uncompressed"),
        ("compression.gzip.level", "-1"),
        ("compression.zstd.level", "-131072"),
        ("leader.replication.throttled.replicas", "*"),
        ("leader.replication.throttled.replicas", "0:1, 1:2"),
        ("max.message.bytes", "1048588"),
        ("message.timestamp.type", "LogAppendTime"),
        ("retention.ms", "-1"),
        ("retention.bytes", "-7"),
        ("unclean.leader.election.enable", "false"),
    ] {
        assert_eq!(validate_one(name, value), Ok(()), "{name}");
    }
}

#[test]
fn what_no_topic_can_have_is_rejected_by_name() {
    assert_eq!(
        refusal("message.format.version", "3.0"),
        "topic setting 'message.format.version' belongs to older Kafka versions and has no effect: remove it"
    );
    assert_eq!(
        refusal("cleanup.policy", "shrink"),
        "topic setting 'cleanup.policy' cannot be 'shrink': use 'delete', 'compact' or 'compact,delete'"
    );
    assert_eq!(
        refusal("compression.type", "GZIP"),
        "topic setting 'compression.type' cannot be 'GZIP': use 'uncompressed', 'zstd', 'lz4', 'snappy', 'gzip', 'producer'"
    );
    assert_eq!(
        refusal("unclean.leader.election.enable", "true"),
        "topic setting 'unclean.leader.election.enable' cannot be 'true': a replica that lacks acknowledged \
         records is never elected; use 'false'"
    );
}

#[test]
fn blanks_and_capitals_do_not_matter_where_they_do_not_in_kafka() {
    let tidied = |name, value: &str| {
        let mut value = value.to_owned();
        tidy(name, &mut value);
        value
    };
    assert_eq!(tidied("retention.ms", " 5 "), "5");
    assert_eq!(tidied("preallocate", "TRUE"), "true");
    assert_eq!(tidied("compression.type", "GZIP"), "GZIP", "Kafka refuses this");
}

#[test]
fn records_of_compacted_topics_are_never_in_the_object_store_alone() {
    let both = BTreeMap::from([
        ("cleanup.policy".to_owned(), "compact,delete".to_owned()),
        ("remote.storage.enable".to_owned(), "true".to_owned()),
    ]);
    let refused = validate_config(&both).unwrap_err().to_string();
    assert!(refused.ends_with("set remote.storage.enable=false"), "{refused}");
}

#[test]
fn what_stays_on_the_disks_follows_the_whole_topic_unless_it_says_otherwise() {
    let local = |settings: &[(&str, &str)]| {
        let topic = topic("clicks", settings);
        (is_tiered(&topic), local_retention_ms(&topic, DEFAULTS), local_retention_bytes(&topic, DEFAULTS))
    };
    assert_eq!(local(&[]), (false, Some(7_000), None));
    let tiered = ("remote.storage.enable", "true");
    assert_eq!(local(&[tiered, ("retention.ms", "-1"), ("local.retention.ms", "-2")]), (true, None, None));
    assert_eq!(
        local(&[tiered, ("local.retention.ms", "-1"), ("local.retention.bytes", "9")]),
        (true, None, Some(9))
    );
    assert_eq!(local(&[tiered, ("local.retention.ms", "5")]), (true, Some(5), None));
    let read_only = [tiered, ("local.retention.ms", "5"), ("remote.log.copy.disable", "true")];
    assert_eq!(local(&read_only), (true, Some(7_000), None));
}

#[test]
fn every_setting_is_described_and_says_whether_it_matters() {
    let matters = |settings: &[(&str, &str)], name: &str| {
        let described = describe(&topic("repartition", settings), DEFAULTS);
        assert_eq!(described.len(), DEFINITIONS.len());
        described.iter().find(|entry| entry.name == name).unwrap().has_effect
    };
    assert!(matters(&[], "retention.ms"));
    assert!(!matters(&[("flush.ms", "1")], "flush.ms"));
    assert!(!matches!(effect("segment.bytes"), Some(Effect::None)));
    assert!(!matters(&[], "segment.bytes"));
    assert!(matters(&[("cleanup.policy", "compact")], "segment.bytes"));
}

#[test]
fn what_a_compacted_topic_does_not_say_is_as_described() {
    let table = topic("table", &[("cleanup.policy", "compact"), ("min.compaction.lag.ms", "7")]);
    let expected = Compaction {
        min_lag_ms: 7,
        max_lag_ms: i64::MAX,
        min_dirty_ratio: 0.5,
        tombstones_ms: 86_400_000,
        segment_bytes: 1 << 30,
        segment_ms: 604_800_000,
    };
    assert_eq!(compaction(&table, DEFAULTS), Some(expected));
    assert_eq!(compaction(&topic("log", &[]), DEFAULTS), None);
}

#[test]
fn a_topic_says_what_its_leader_does_to_batches() {
    let usual = Incoming {
        max_ahead_ms: 3_600_000,
        max_behind_ms: i64::MAX,
        stamps: false,
        compression: None,
        max_record_bytes: None,
        requires_keys: false,
    };
    assert_eq!(incoming(&topic("plain", &[]), DEFAULTS), usual);
    let settings = [
        ("cleanup.policy", "compact"),
        ("compression.type", "zstd"),
        ("max.decompressed.message.bytes", "9"),
        ("message.timestamp.type", "LogAppendTime"),
    ];
    let compression = Some(("zstd".to_owned(), 3));
    let expected =
        Incoming { stamps: true, compression, max_record_bytes: Some(9), requires_keys: true, ..usual };
    assert_eq!(incoming(&topic("table", &settings), DEFAULTS), expected);
}

#[test]
fn values_have_their_ranges() {
    for (name, value) in [
        ("segment.bytes", "13"),
        ("segment.ms", "0"),
        ("flush.ms", "soon"),
        ("compression.gzip.level", "0"),
        ("leader.replication.throttled.replicas", "none"),
        ("min.cleanable.dirty.ratio", "1.5"),
        ("min.cleanable.dirty.ratio", "NaN"),
        ("preallocate", "yes"),
    ] {
        assert!(refusal(name, value).contains(&format!("cannot be '{value}': use")), "{name}={value}");
    }
}

#[test]
fn retention_is_the_topics_or_else_the_nodes() {
    let kept = |config: &[(&str, &str)]| {
        let topic = topic("orders", config);
        (retention_ms(&topic, DEFAULTS), retention_bytes(&topic, DEFAULTS))
    };
    assert_eq!(kept(&[]), (Some(7_000), None));
    assert_eq!(kept(&[("retention.ms", "5"), ("retention.bytes", "6")]), (Some(5), Some(6)));
    assert_eq!(kept(&[("retention.ms", "-1"), ("retention.bytes", "-1")]), (None, None));
}

#[test]
fn retention_deletes_nothing_of_topics_that_are_internal_compacted_or_without_a_policy() {
    let limited = [("retention.ms", "5"), ("retention.bytes", "6")];
    let internal = topic(CONSUMER_OFFSETS, &limited);
    let compacted = topic("table", &[limited[0], limited[1], ("cleanup.policy", "compact")]);
    for topic in [internal, compacted] {
        assert!(!deletes_records(&topic, DEFAULTS));
        assert_eq!((retention_ms(&topic, DEFAULTS), retention_bytes(&topic, DEFAULTS)), (None, None));
    }
    let kept = topic("kept", &[limited[0], limited[1], ("cleanup.policy", "")]);
    assert!(deletes_records(&kept, DEFAULTS), "on request, as in Kafka");
    assert_eq!((retention_ms(&kept, DEFAULTS), retention_bytes(&kept, DEFAULTS)), (None, None));
}

#[test]
fn the_values_in_force_are_described() {
    let described = |config| {
        let entries = describe(&topic("orders", config), DEFAULTS);
        let retention = entries.into_iter().filter(|entry| entry.name.starts_with("retention."));
        retention.map(|entry| (entry.name, entry.value, entry.source)).collect::<Vec<_>>()
    };
    let expected = [
        ("retention.bytes", "-1".to_owned(), ConfigSource::Default),
        ("retention.ms", "7000".to_owned(), ConfigSource::StaticBroker),
    ];
    assert_eq!(described(&[]), expected);
    assert_eq!(described(&[("retention.ms", "1")])[1], ("retention.ms", "1".into(), ConfigSource::Topic));
}

#[test]
fn a_typo_is_rejected_with_the_valid_names() {
    assert!(
        refusal("min.isr", "2")
            .starts_with("unknown topic setting 'min.isr'; the settings are cleanup.policy,")
    );
}

#[test]
fn numbers_have_ranges() {
    for (name, value) in [
        ("min.insync.replicas", "0"),
        ("min.insync.replicas", "two"),
        ("max.message.bytes", "-1"),
        ("max.message.bytes", "2147483648"),
        ("max.message.bytes", "99999999999999999999"),
        ("retention.ms", "-2"),
        ("retention.bytes", "1 GB"),
    ] {
        assert!(refusal(name, value).contains("use a whole number from"), "{name}={value}");
    }
}

#[test]
fn a_long_value_is_cut_in_the_message() {
    assert!(refusal("retention.ms", &"é".repeat(10_000)).len() < 400);
}
