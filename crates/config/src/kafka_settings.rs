//! Compares the settings of a Kafka broker with those of a node, as far as applications rely on them.
//!
//! The defaults of topics are not compared: `assess` judges them with the topics, and a link copies them.
//!
//! Must never: repeat a text of the broker. Only numbers and booleans that were parsed are shown.

use std::collections::BTreeMap;

use super::declaration::{Declaration, DeclaredValues, Values};
use super::{Key, NodeConfig, settings};

/// The values of a Kafka broker that a node's value does not cover.
#[derive(Debug, Clone, Copy)]
enum Uncovered {
    Higher,
    Lower,
    Different,
}

/// A setting of Kafka's brokers, and its counterpart.
struct Rule {
    kafka_name: &'static str,
    setting: Declaration,
    uncovered: Uncovered,
    /// The consequence for applications after their move.
    effect: &'static str,
}

const fn rule<T>(kafka_name: &'static str, key: &Key<T>, uncovered: Uncovered, effect: &'static str) -> Rule {
    Rule { kafka_name, setting: key.0, uncovered, effect }
}

/// The sizes of consumer groups and the numbers of connections are absent: Kafka's default is no limit, so a
/// higher value is no evidence of a need.
const RULES: &[Rule] = &[
    rule(
        "transaction.max.timeout.ms",
        &settings::TRANSACTION_MAX_TIMEOUT_MS,
        Uncovered::Higher,
        "producers with a longer transaction.timeout.ms cannot start",
    ),
    rule(
        "transactional.id.expiration.ms",
        &settings::TRANSACTIONAL_ID_EXPIRATION,
        Uncovered::Higher,
        "idle transactional producers expire sooner",
    ),
    rule(
        "producer.id.expiration.ms",
        &settings::PRODUCER_ID_EXPIRATION,
        Uncovered::Higher,
        "a batch that is sent again after that time is stored twice",
    ),
    rule(
        "offsets.retention.minutes",
        &settings::OFFSETS_RETENTION_MINUTES,
        Uncovered::Higher,
        "groups that are empty for longer lose their offsets",
    ),
    rule(
        "offset.metadata.max.bytes",
        &settings::OFFSET_METADATA_MAX_BYTES,
        Uncovered::Higher,
        "commits with more metadata are rejected",
    ),
    rule(
        "auto.create.topics.enable",
        &settings::AUTO_CREATE_TOPICS,
        Uncovered::Different,
        "requests for unknown topics have another outcome",
    ),
    rule(
        "num.partitions",
        &settings::NUM_PARTITIONS,
        Uncovered::Different,
        "new topics get another number of partitions by default",
    ),
    rule(
        "group.min.session.timeout.ms",
        &settings::GROUP_MIN_SESSION_TIMEOUT,
        Uncovered::Lower,
        "consumers with a shorter session.timeout.ms cannot join",
    ),
    rule(
        "group.max.session.timeout.ms",
        &settings::GROUP_MAX_SESSION_TIMEOUT,
        Uncovered::Higher,
        "consumers with a longer session.timeout.ms cannot join",
    ),
    rule(
        "group.consumer.session.timeout.ms",
        &settings::GROUP_CONSUMER_SESSION_TIMEOUT_MS,
        Uncovered::Higher,
        "silent members are removed sooner",
    ),
    rule(
        "group.share.session.timeout.ms",
        &settings::GROUP_SHARE_SESSION_TIMEOUT_MS,
        Uncovered::Higher,
        "silent members are removed sooner",
    ),
    rule(
        "group.share.record.lock.duration.ms",
        &settings::GROUP_SHARE_RECORD_LOCK_DURATION_MS,
        Uncovered::Higher,
        "records that take longer to process are delivered again",
    ),
    rule(
        "group.share.delivery.count.limit",
        &settings::GROUP_SHARE_DELIVERY_COUNT_LIMIT,
        Uncovered::Different,
        "records are discarded after another number of deliveries",
    ),
    rule(
        "group.share.partition.max.record.locks",
        &settings::GROUP_SHARE_PARTITION_MAX_RECORD_LOCKS,
        Uncovered::Higher,
        "share groups have fewer records in flight",
    ),
    rule(
        "group.share.max.size",
        &settings::GROUP_SHARE_MAX_SIZE,
        Uncovered::Higher,
        "further members of a share group cannot join",
    ),
    rule(
        "group.share.max.share.sessions",
        &settings::GROUP_SHARE_MAX_SHARE_SESSIONS,
        Uncovered::Higher,
        "further share consumers cannot fetch",
    ),
    rule(
        "group.streams.session.timeout.ms",
        &settings::GROUP_STREAMS_SESSION_TIMEOUT_MS,
        Uncovered::Higher,
        "silent members are removed sooner",
    ),
    rule(
        "group.streams.num.standby.replicas",
        &settings::GROUP_STREAMS_NUM_STANDBY_REPLICAS,
        Uncovered::Higher,
        "Streams applications get fewer standby tasks",
    ),
];

/// Returns Kafka's names of the settings that are compared.
pub fn names() -> Vec<&'static str> {
    RULES.iter().map(|rule| rule.kafka_name).collect()
}

/// Describes each setting of a Kafka `broker` that applications would miss on `node`, with the effect and the
/// remedy. Without a node, the defaults are compared. A setting that the broker does not report is skipped.
pub fn differences(broker: &BTreeMap<String, String>, node: Option<&NodeConfig>) -> Vec<String> {
    let defaults = DeclaredValues::default();
    let values = node.map_or(&defaults, |node| &node.origins.declared);
    RULES.iter().filter_map(|rule| rule.compare(broker.get(rule.kafka_name)?, values)).collect()
}

impl Rule {
    fn compare(&self, reported: &str, values: &DeclaredValues) -> Option<String> {
        let (theirs, ours) = (self.parse(reported)?, self.parse(&values.format(&self.setting)?)?);
        let is_uncovered = match self.uncovered {
            Uncovered::Higher => theirs > ours,
            Uncovered::Lower => theirs < ours,
            Uncovered::Different => theirs != ours,
        };
        is_uncovered.then(|| {
            let Self { kafka_name, effect, .. } = self;
            let (remedy, theirs, ours) = (self.remedy(theirs), self.format(theirs), self.format(ours));
            format!("{kafka_name} is {theirs} at the source and {ours} on Chronik, so {effect}; {remedy}")
        })
    }

    fn remedy(&self, value: i64) -> String {
        let (name, text) = (self.setting.name, self.format(value));
        match self.setting.values {
            Values::Integer { min, max, .. } if !(min..=max).contains(&value) => {
                format!("{name} accepts only {min} to {max}")
            }
            _ if self.setting.is_live => format!("run chronikctl config set {name}={text}"),
            _ => format!("set {name} = {text} on every node, which needs a restart"),
        }
    }

    /// Reads a boolean as 0 or 1.
    fn parse(&self, text: &str) -> Option<i64> {
        if matches!(self.setting.values, Values::Boolean(_)) {
            return chronik_util::input::boolean(text).map(i64::from);
        }
        text.trim().parse().ok()
    }

    fn format(&self, value: i64) -> String {
        if matches!(self.setting.values, Values::Boolean(_)) {
            return (value != 0).to_string();
        }
        value.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Environment, Flags, load};

    fn compared(name: &str, value: &str, node: Option<&NodeConfig>) -> String {
        differences(&BTreeMap::from([(name.to_owned(), value.to_owned())]), node).concat()
    }

    #[test]
    fn a_difference_has_its_effect_and_its_remedy() {
        assert_eq!(
            compared("transaction.max.timeout.ms", "3600000", None),
            "transaction.max.timeout.ms is 3600000 at the source and 900000 on Chronik, so producers with a \
             longer transaction.timeout.ms cannot start; set broker.transaction_max_timeout_ms = 3600000 on \
             every node, which needs a restart"
        );
        for (name, value, end) in [
            ("auto.create.topics.enable", "false", "config set broker.auto_create_topics_enable=false"),
            ("group.min.session.timeout.ms", "1000", "ms = 1000 on every node, which needs a restart"),
            ("producer.id.expiration.ms", "604800000", "accepts only 1 to 86400000"),
        ] {
            assert!(compared(name, value, None).ends_with(end), "{name}");
        }
    }

    #[test]
    fn covered_and_unreadable_values_are_not_reported() {
        for (name, value) in [
            ("offsets.retention.minutes", "10080"),
            ("offsets.retention.minutes", "1440"),
            ("group.min.session.timeout.ms", "10000"),
            ("auto.create.topics.enable", "true"),
            ("num.partitions", "\u{1b}[2J"),
            ("num.partitions", ""),
            ("num.io.threads", "64"),
        ] {
            assert_eq!(compared(name, value, None), "", "{name}={value}");
        }
    }

    #[test]
    fn a_node_is_compared_by_its_own_values() {
        let environment = Environment::default().or("CHRONIK_OFFSETS_RETENTION_MINUTES", "43200");
        let node = load(&Flags::default(), &environment).unwrap();
        assert_eq!(compared("offsets.retention.minutes", "43200", Some(&node)), "");
        assert!(compared("offsets.retention.minutes", "43201", Some(&node)).contains("43200 on Chronik"));
    }

    #[test]
    fn every_rule_compares_the_setting_of_the_same_name() {
        for Rule { kafka_name, setting, .. } in RULES {
            assert_eq!(format!("broker.{}", kafka_name.replace('.', "_")), setting.name);
            assert!(matches!(setting.values, Values::Integer { .. } | Values::Boolean(_)), "{kafka_name}");
        }
    }
}
