//! Settings of brokers at run time: which are taken, and what topics have from them.

use super::topics::DEFAULTS;
use super::*;

pub(super) fn on(broker: Option<BrokerId>, name: &str, value: Option<&str>) -> Command {
    Command::AlterBrokerConfig { broker, changes: BTreeMap::from([(name.into(), value.map(Into::into))]) }
}

/// A cluster at the newest level, with topic `a`.
fn image() -> MetadataImage {
    let mut image = cluster(3);
    image.apply(Command::RaiseLevel { level: LEVELS.newest }).unwrap();
    image.apply(create("a", 1, 1, 3)).unwrap();
    image
}

#[test]
fn the_topic_goes_before_its_broker_and_that_before_all_brokers() {
    let mut image = image();
    for (command, on_1, on_2, source) in [
        (on(None, "log.retention.ms", Some(" -1")), None, None, ConfigSource::DynamicDefaultBroker),
        (on(Some(1), "log.retention.ms", Some("5")), Some(5), None, ConfigSource::DynamicBroker),
        (set(1, "retention.ms", Some("6")), Some(6), Some(6), ConfigSource::Topic),
        (set(1, "retention.ms", None), Some(5), None, ConfigSource::DynamicBroker),
        (on(None, "log.retention.ms", None), Some(5), DEFAULTS.retention_ms, ConfigSource::DynamicBroker),
    ] {
        image.apply(command).unwrap();
        let (topic, defaults) = (image.topic("a").unwrap(), |id| DEFAULTS.at(&image, Some(id)));
        assert_eq!([1, 2].map(|id| retention_ms(topic, &defaults(id))), [on_1, on_2]);
        let described = describe(topic, &defaults(1));
        assert_eq!(described.iter().find(|entry| entry.name == "retention.ms").unwrap().source, source);
        let snapshot = serde_json::to_string(&image).unwrap();
        assert_eq!(serde_json::from_str::<MetadataImage>(&snapshot).unwrap(), image);
    }
    image.apply(on(Some(1), "log.retention.ms", None)).unwrap();
    assert!(!serde_json::to_string(&image).unwrap().contains("broker_settings"));
}

#[test]
fn topics_follow_the_brokers_unless_they_are_the_brokers_own() {
    let mut image = image();
    image.apply(create(CLUSTER_HISTORY, 2, 1, 3)).unwrap();
    for (name, value) in
        [("log.cleanup.policy", "compact"), ("log.roll.ms", "7"), ("min.insync.replicas", "3")]
    {
        image.apply(on(None, name, Some(value))).unwrap();
    }
    let defaults = DEFAULTS.at(&image, Some(1));
    let in_force = |name| {
        let topic = image.topic(name).unwrap();
        let segment_ms = compaction(topic, &defaults).map(|compaction| compaction.segment_ms);
        (
            segment_ms,
            retention_ms(topic, &defaults),
            min_insync_replicas(topic, &topic.partitions[0], &defaults),
        )
    };
    assert_eq!(in_force("a"), (Some(7), None, 3));
    assert_eq!(in_force(CLUSTER_HISTORY), (None, DEFAULTS.retention_ms, 2));
}

#[test]
fn a_topic_takes_along_what_it_has_from_all_brokers() {
    let mut image = image();
    image.apply(on(None, "log.retention.ms", Some("-1"))).unwrap();
    image.apply(on(None, "log.roll.ms", Some("7"))).unwrap();
    image.apply(on(None, "num.io.threads", Some("9"))).unwrap();
    image.apply(set(1, "segment.ms", Some("8"))).unwrap();
    let expected = BTreeMap::from([("retention.ms".into(), "-1".into()), ("segment.ms".into(), "8".into())]);
    assert_eq!(image.broker_settings().with_inherited(image.topic("a").unwrap()), expected);
}

#[test]
fn what_cannot_hold_is_rejected() {
    for (command, why) in [
        (on(None, "delete.topic.enable", Some("false")), "cannot be changed at run time"),
        (on(None, "log.retention.ms", Some("soon")), "cannot be 'soon'"),
        (on(None, "unclean.leader.election.enable", Some("true")), "is never elected"),
        (on(Some(1), "log.cleanup.policy", Some("compact")), "the same on all brokers"),
        (on(Some(9), "log.retention.ms", Some("5")), "9"),
    ] {
        let said = text(&mut image(), command);
        assert!(said.contains(why), "{said}");
    }
    assert_eq!(refusal(&mut cluster(1), on(None, "log.roll.ms", Some("7"))), "feature_level_too_low");
}

#[test]
fn no_topic_becomes_tiered_and_compacted_whichever_comes_first() {
    let tier = || set(1, "remote.storage.enable", Some("true"));
    let compact = || on(None, "log.cleanup.policy", Some("compact"));
    for (first, second) in [(tier(), compact()), (compact(), tier())] {
        let mut image = image();
        image.apply(first).unwrap();
        assert_eq!(refusal(&mut image, second.clone()), "invalid_config");
        image.apply(set(1, "cleanup.policy", Some("delete"))).unwrap();
        image.apply(second).unwrap();
    }
}
