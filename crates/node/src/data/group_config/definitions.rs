//! The names, ranges and defaults of the settings of groups.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use chronik_config::validate_topic_name;
use chronik_config::{Key, NodeConfig, settings};
use chronik_coordinator::streams::ASSIGNOR;
use chronik_kafka::backend::{ConfigKind, ShareOffsetReset};

use super::duration;

/// The settings that are stored for a group, if it has any.
pub(super) type Values<'a> = Option<&'a BTreeMap<String, String>>;

/// A setting whose default is the node's setting `group.NAME`.
pub(super) struct Number {
    pub name: &'static str,
    pub range: RangeInclusive<u64>,
    pub of_node: &'static Key<u64>,
    pub built_in: u64,
    pub documentation: &'static str,
}

impl Number {
    pub(super) fn get(&self, config: &NodeConfig, values: Values<'_>) -> u64 {
        let own = values.and_then(|values| values.get(self.name)?.parse().ok());
        own.unwrap_or_else(|| config.get(self.of_node))
    }

    pub(super) fn check(&self, value: &str) -> Result<String, String> {
        let number = value.parse::<u64>().ok().filter(|number| self.range.contains(number));
        let expected = || format!("an integer from {} to {}", self.range.start(), self.range.end());
        number.map(|number| number.to_string()).ok_or_else(expected)
    }
}

/// A setting with a fixed default.
pub(super) struct Text {
    pub name: &'static str,
    pub kind: ConfigKind,
    pub default: &'static str,
    /// Returns a valid value as it is stored.
    normalize: fn(&str) -> Option<String>,
    expected: &'static str,
    pub documentation: &'static str,
}

impl Text {
    pub(super) fn get<'a>(&self, values: Values<'a>) -> &'a str {
        values.and_then(|values| values.get(self.name)).map_or(self.default, String::as_str)
    }

    pub(super) fn check(&self, value: &str) -> Result<String, String> {
        (self.normalize)(value).ok_or_else(|| self.expected.to_owned())
    }
}

/// The settings of one kind of group that its coordinator applies.
pub(super) struct Timing {
    pub assignment_interval: Number,
    pub heartbeat_interval: Number,
    pub session_timeout: Number,
}

const fn assignment_interval(name: &'static str, of_node: &'static Key<u64>) -> Number {
    let documentation = "The least time between two assignments of the group's partitions.";
    Number { name, range: 0..=15_000, of_node, built_in: 1_000, documentation }
}

const fn heartbeat_interval(name: &'static str, of_node: &'static Key<u64>) -> Number {
    let documentation = "The time between two heartbeats of a member.";
    Number { name, range: 100..=600_000, of_node, built_in: 5_000, documentation }
}

const fn session_timeout(name: &'static str, of_node: &'static Key<u64>) -> Number {
    let documentation = "The time after which a member that sends no heartbeats is removed.";
    Number { name, range: 1_000..=1_800_000, of_node, built_in: 45_000, documentation }
}

const fn boolean(name: &'static str, default: &'static str, documentation: &'static str) -> Text {
    let normalize =
        |value: &str| Some(value.to_ascii_lowercase()).filter(|value| value.parse::<bool>().is_ok());
    Text { name, kind: ConfigKind::Boolean, default, normalize, expected: "true or false", documentation }
}

const fn backoff(name: &'static str, default: &'static str, documentation: &'static str) -> Text {
    let normalize =
        |value: &str| value.parse::<u32>().ok().filter(|ms| *ms <= 43_200_000).map(|ms| ms.to_string());
    Text {
        name,
        kind: ConfigKind::Int,
        default,
        normalize,
        expected: "an integer from 0 to 43200000",
        documentation,
    }
}

pub(super) const CONSUMER: Timing = Timing {
    assignment_interval: assignment_interval(
        "consumer.assignment.interval.ms",
        &settings::GROUP_CONSUMER_ASSIGNMENT_INTERVAL_MS,
    ),
    heartbeat_interval: heartbeat_interval(
        "consumer.heartbeat.interval.ms",
        &settings::GROUP_CONSUMER_HEARTBEAT_INTERVAL_MS,
    ),
    session_timeout: session_timeout(
        "consumer.session.timeout.ms",
        &settings::GROUP_CONSUMER_SESSION_TIMEOUT_MS,
    ),
};

pub(super) const SHARE: Timing = Timing {
    assignment_interval: assignment_interval(
        "share.assignment.interval.ms",
        &settings::GROUP_SHARE_ASSIGNMENT_INTERVAL_MS,
    ),
    heartbeat_interval: heartbeat_interval(
        "share.heartbeat.interval.ms",
        &settings::GROUP_SHARE_HEARTBEAT_INTERVAL_MS,
    ),
    session_timeout: session_timeout("share.session.timeout.ms", &settings::GROUP_SHARE_SESSION_TIMEOUT_MS),
};

pub(super) const STREAMS: Timing = Timing {
    assignment_interval: assignment_interval(
        "streams.assignment.interval.ms",
        &settings::GROUP_STREAMS_ASSIGNMENT_INTERVAL_MS,
    ),
    heartbeat_interval: heartbeat_interval(
        "streams.heartbeat.interval.ms",
        &settings::GROUP_STREAMS_HEARTBEAT_INTERVAL_MS,
    ),
    session_timeout: session_timeout(
        "streams.session.timeout.ms",
        &settings::GROUP_STREAMS_SESSION_TIMEOUT_MS,
    ),
};

pub(super) const INITIAL_DELAY: Number = Number {
    name: "streams.initial.rebalance.delay.ms",
    range: 0..=600_000,
    of_node: &settings::GROUP_STREAMS_INITIAL_REBALANCE_DELAY_MS,
    built_in: 3_000,
    documentation: "How long an empty Streams group waits for more members.",
};

pub(super) const STANDBY_REPLICAS: Number = Number {
    name: "streams.num.standby.replicas",
    range: 0..=10,
    of_node: &settings::GROUP_STREAMS_NUM_STANDBY_REPLICAS,
    built_in: 0,
    documentation: "The number of standby tasks for each stateful task.",
};

pub(super) const RACK_TAGS: Text = Text {
    name: "streams.rack.aware.assignment.tags",
    kind: ConfigKind::List,
    default: "",
    normalize: |value| {
        let tags: Vec<_> = value.split_terminator(',').map(str::trim).collect();
        let distinct: BTreeSet<_> = tags.iter().filter(|tag| !tag.is_empty()).collect();
        (distinct.len() == tags.len() && tags.len() <= 10 && value.len() <= 1_000).then(|| tags.join(","))
    },
    expected: "up to 10 different names of client tags, separated by commas",
    documentation: "The client tags in which a task and its standby tasks should differ.",
};

const STREAMS_ASSIGNOR: Text = Text {
    name: "streams.assignor.name",
    kind: ConfigKind::String,
    default: ASSIGNOR,
    normalize: |value| (value == ASSIGNOR).then(|| value.to_owned()),
    expected: ASSIGNOR,
    documentation: "The assignor of a Streams group.",
};

pub(super) const DELIVERY_COUNT_LIMIT: Number = Number {
    name: "share.delivery.count.limit",
    range: 2..=25,
    of_node: &settings::GROUP_SHARE_DELIVERY_COUNT_LIMIT,
    built_in: 5,
    documentation: "The most deliveries of one record.",
};

pub(super) const MAX_RECORD_LOCKS: Number = Number {
    name: "share.partition.max.record.locks",
    range: 100..=10_000,
    of_node: &settings::GROUP_SHARE_PARTITION_MAX_RECORD_LOCKS,
    built_in: 2_000,
    documentation: "The most records of one partition that are in flight.",
};

pub(super) const LOCK_DURATION: Number = Number {
    name: "share.record.lock.duration.ms",
    range: 1_000..=3_600_000,
    of_node: &settings::GROUP_SHARE_RECORD_LOCK_DURATION_MS,
    built_in: 30_000,
    documentation: "The time after which a record that is not acknowledged is delivered again.",
};

pub(super) const OFFSET_RESET: Text = Text {
    name: "share.auto.offset.reset",
    kind: ConfigKind::String,
    default: "latest",
    normalize: |value| offset_reset(value).filter(|_| value.len() <= 100).map(|_| value.to_owned()),
    expected: "earliest, latest, or by_duration: with an ISO 8601 duration, such as by_duration:PT1H",
    documentation: "Where the group begins in a partition for which it has no start offset.",
};

pub(super) const ISOLATION_LEVEL: Text = Text {
    name: "share.isolation.level",
    kind: ConfigKind::String,
    default: "read_uncommitted",
    normalize: |value| matches!(value, "read_committed" | "read_uncommitted").then(|| value.to_owned()),
    expected: "read_committed or read_uncommitted",
    documentation: "Whether the records of open and aborted transactions are delivered.",
};

pub(super) const RENEWAL: Text =
    boolean("share.renew.acknowledge.enable", "true", "Whether members may renew their locks.");

pub(super) const DEAD_LETTER_TOPIC: Text = Text {
    name: "errors.deadletterqueue.topic.name",
    kind: ConfigKind::String,
    default: "",
    normalize: |name| {
        (name.is_empty() || (validate_topic_name(name).is_ok() && !name.starts_with("__")))
            .then(|| name.to_owned())
    },
    expected: "empty, or a topic name that does not begin with two underscores",
    documentation: "The topic for records that are rejected or exceed the delivery limit; empty for none.",
};

pub(super) const DEAD_LETTER_COPY: Text = boolean(
    "errors.deadletterqueue.copy.record.enable",
    "false",
    "Whether a dead letter has the key and value of its record.",
);

pub(super) const RETRY_BACKOFF: Text = backoff(
    "share.retry.backoff.ms",
    "0",
    "The delay before a record's second delivery. It doubles for each further one.",
);

pub(super) const MAX_RETRY_BACKOFF: Text = backoff(
    "share.retry.backoff.max.ms",
    "900000",
    "The delay beyond which share.retry.backoff.ms is not doubled.",
);

pub(super) const TRANSFER_TIMEOUT: Text = Text {
    name: "share.transfer.timeout.ms",
    kind: ConfigKind::Int,
    default: "5000",
    normalize: |value| value.parse::<u32>().ok().filter(|ms| *ms <= 60_000).map(|ms| ms.to_string()),
    expected: "an integer from 0 to 60000",
    documentation: "How long a leadership transfer waits for the members that hold records.",
};

pub(super) const NUMBERS: [&Number; 14] = [
    &CONSUMER.assignment_interval,
    &CONSUMER.heartbeat_interval,
    &CONSUMER.session_timeout,
    &SHARE.assignment_interval,
    &SHARE.heartbeat_interval,
    &SHARE.session_timeout,
    &DELIVERY_COUNT_LIMIT,
    &MAX_RECORD_LOCKS,
    &LOCK_DURATION,
    &STREAMS.assignment_interval,
    &STREAMS.heartbeat_interval,
    &STREAMS.session_timeout,
    &INITIAL_DELAY,
    &STANDBY_REPLICAS,
];

pub(super) const TEXTS: [&Text; 10] = [
    &OFFSET_RESET,
    &ISOLATION_LEVEL,
    &RENEWAL,
    &DEAD_LETTER_TOPIC,
    &DEAD_LETTER_COPY,
    &RETRY_BACKOFF,
    &MAX_RETRY_BACKOFF,
    &TRANSFER_TIMEOUT,
    &RACK_TAGS,
    &STREAMS_ASSIGNOR,
];

pub(super) fn offset_reset(value: &str) -> Option<ShareOffsetReset> {
    match value {
        "earliest" => Some(ShareOffsetReset::Earliest),
        "latest" => Some(ShareOffsetReset::Latest),
        _ => duration::parse(value.strip_prefix("by_duration:")?).map(ShareOffsetReset::ByDuration),
    }
}
