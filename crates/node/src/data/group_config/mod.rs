//! The settings of groups: reading, describing and validating them.

pub mod dead_letter_rights;
pub mod dead_letter_topic;
mod definitions;
mod duration;

use std::collections::BTreeMap;
use std::time::Duration;

use chronik_config::{NodeConfig, settings};
use chronik_coordinator::{GroupSettings, StreamsSettings};
use chronik_kafka::backend::{
    ConfigEntry, ConfigKind, ConfigSource, Failure, ShareOffsetReset, ShareSettings,
};
use chronik_log::share::{RetryBackoff, SharePolicy};
use chronik_metadata::MetadataImage;
use chronik_partition::AutoOffset;
use chronik_util::now_ms;
use kafka_protocol::error::ResponseError;

use self::definitions::{
    CONSUMER, DEAD_LETTER_COPY, DEAD_LETTER_TOPIC, DELIVERY_COUNT_LIMIT, INITIAL_DELAY, ISOLATION_LEVEL,
    LOCK_DURATION, MAX_RECORD_LOCKS, MAX_RETRY_BACKOFF, NUMBERS, Number, OFFSET_RESET, RACK_TAGS, RENEWAL,
    RETRY_BACKOFF, SHARE, STANDBY_REPLICAS, STREAMS, TEXTS, TRANSFER_TIMEOUT, Text, Timing, Values,
    offset_reset,
};
use crate::base::errors::shortened;

/// The longest id of a group that can have settings, in bytes.
const MAX_ID_BYTES: usize = 1_000;

/// A group's own settings and the node's may not fit together, so the heartbeat interval is limited to half the session
/// timeout.
fn timing(of: &Timing, config: &NodeConfig, values: Values<'_>) -> GroupSettings {
    let session_timeout_ms = of.session_timeout.get(config, values);
    GroupSettings {
        session_timeout_ms,
        heartbeat_interval_ms: of.heartbeat_interval.get(config, values).min(session_timeout_ms / 2),
        assignment_interval_ms: of.assignment_interval.get(config, values),
    }
}

/// Returns the timing of a group of the consumer protocol.
pub(crate) fn consumer_timing(config: &NodeConfig, image: &MetadataImage, group: &str) -> GroupSettings {
    timing(&CONSUMER, config, image.group_configs().get(group))
}

/// Returns the timing of a share group.
pub(crate) fn share_timing(config: &NodeConfig, image: &MetadataImage, group: &str) -> GroupSettings {
    timing(&SHARE, config, image.group_configs().get(group))
}

/// Returns the settings of a Streams group.
pub(crate) fn streams_settings(config: &NodeConfig, image: &MetadataImage, group: &str) -> StreamsSettings {
    let values = image.group_configs().get(group);
    StreamsSettings {
        timing: timing(&STREAMS, config, values),
        initial_delay_ms: INITIAL_DELAY.get(config, values),
        standby_replicas: STANDBY_REPLICAS.get(config, values) as usize,
        rack_tags: RACK_TAGS.get(values).split_terminator(',').map(Into::into).collect(),
    }
}

/// Returns the settings of a share group that the leaders of its partitions apply.
pub fn share_settings(config: &NodeConfig, image: &MetadataImage, group: &str) -> ShareSettings {
    let values = image.group_configs().get(group);
    let millis = |setting: &Text| Duration::from_millis(setting.get(values).parse().unwrap_or(0));
    ShareSettings {
        lock_duration: Duration::from_millis(LOCK_DURATION.get(config, values)),
        delivery_count_limit: i16::try_from(DELIVERY_COUNT_LIMIT.get(config, values)).unwrap_or(i16::MAX),
        max_record_locks: u32::try_from(MAX_RECORD_LOCKS.get(config, values)).unwrap_or(u32::MAX),
        offset_reset: offset_reset(OFFSET_RESET.get(values)).unwrap_or(ShareOffsetReset::Latest),
        read_committed: ISOLATION_LEVEL.get(values) == "read_committed",
        allows_renewal: RENEWAL.get(values) == "true",
        dead_letter_topic: Some(DEAD_LETTER_TOPIC.get(values))
            .filter(|name| !name.is_empty())
            .map(Into::into),
        copies_dead_letters: DEAD_LETTER_COPY.get(values) == "true",
        retry_backoff: millis(&RETRY_BACKOFF),
        max_retry_backoff: millis(&MAX_RETRY_BACKOFF),
        transfer_timeout: millis(&TRANSFER_TIMEOUT),
    }
}

/// The part of the settings that decides about deliveries.
pub fn share_policy(settings: &ShareSettings) -> SharePolicy {
    SharePolicy {
        lock_duration: settings.lock_duration,
        delivery_count_limit: settings.delivery_count_limit,
        max_record_locks: settings.max_record_locks,
        read_committed: settings.read_committed,
        has_dead_letters: settings.dead_letter_topic.is_some(),
        retry_backoff: RetryBackoff { initial: settings.retry_backoff, max: settings.max_retry_backoff },
        transfer_timeout: settings.transfer_timeout,
    }
}

/// Where a group with this setting would begin now.
pub fn auto_offset(reset: ShareOffsetReset) -> AutoOffset {
    match reset {
        ShareOffsetReset::Earliest => AutoOffset::Earliest,
        ShareOffsetReset::Latest => AutoOffset::Latest,
        ShareOffsetReset::ByDuration(age) => AutoOffset::Timestamp(
            now_ms().saturating_sub(age.as_millis().try_into().unwrap_or(i64::MAX)).max(0),
        ),
    }
}

/// The prefix that the names of dead-letter topics must have.
pub(crate) fn dead_letter_prefix(config: &NodeConfig) -> String {
    config.get(&settings::DEAD_LETTER_TOPIC_PREFIX).unwrap_or_else(|| "dlq.".to_owned())
}

/// The names and values of the node's settings that are the defaults of groups.
pub(crate) fn node_defaults(config: &NodeConfig) -> impl Iterator<Item = (String, u64)> {
    NUMBERS.into_iter().map(|setting| (format!("group.{}", setting.name), config.get(setting.of_node)))
}

/// Describes the settings of a group.
pub(crate) fn describe(
    config: &NodeConfig,
    image: &MetadataImage,
    group: &str,
) -> Result<Vec<ConfigEntry>, Failure> {
    check_id(group)?;
    let entry = |name: &str, kind, documentation: &str, mut synonyms: Vec<_>| {
        if let Some(own) = image.group_configs().get(group).and_then(|values| values.get(name)) {
            synonyms.insert(0, (name.to_owned(), Some(own.clone()), ConfigSource::DynamicGroup));
        }
        let (_, value, source) = synonyms[0].clone();
        let (name, documentation) = (name.to_owned(), Some(documentation.to_owned()));
        ConfigEntry { name, value, read_only: false, sensitive: false, source, kind, documentation, synonyms }
    };
    let number = |setting: &Number| {
        let of_broker =
            |value: u64, source| (format!("group.{}", setting.name), Some(value.to_string()), source);
        let default = config.get(setting.of_node);
        let configured =
            (default != setting.built_in).then(|| of_broker(default, ConfigSource::StaticBroker));
        let defaults = configured.into_iter().chain([of_broker(setting.built_in, ConfigSource::Default)]);
        entry(setting.name, ConfigKind::Int, setting.documentation, defaults.collect())
    };
    let text = |setting: &Text| {
        let default = (setting.name.to_owned(), Some(setting.default.to_owned()), ConfigSource::Default);
        entry(setting.name, setting.kind, setting.documentation, vec![default])
    };
    Ok(NUMBERS.map(number).into_iter().chain(TEXTS.map(text)).collect())
}

pub(crate) fn check_id(group: &str) -> Result<(), Failure> {
    if (1..=MAX_ID_BYTES).contains(&group.len()) {
        return Ok(());
    }
    Err(Failure::new(
        ResponseError::InvalidRequest,
        format!("only groups whose id has 1 to {MAX_ID_BYTES} bytes have settings"),
    ))
}

/// The values of a group after these changes.
pub fn changed(values: Values<'_>, changes: &BTreeMap<String, Option<String>>) -> BTreeMap<String, String> {
    let mut after = values.cloned().unwrap_or_default();
    after.retain(|name, _| !changes.contains_key(name));
    after.extend(changes.iter().filter_map(|(name, value)| Some((name.clone(), value.clone()?))));
    after
}

/// Returns the names of all group settings, the numeric ones first.
pub fn names() -> impl Iterator<Item = &'static str> {
    NUMBERS.map(|setting| setting.name).into_iter().chain(TEXTS.map(|setting| setting.name))
}

/// Returns a value as it is stored, or why it is invalid.
fn normalized(name: &str, value: &str) -> Result<String, String> {
    let number = NUMBERS.iter().find(|setting| setting.name == name).map(|setting| setting.check(value));
    let text = TEXTS.iter().find(|setting| setting.name == name).map(|setting| setting.check(value));
    let Some(checked) = number.or(text) else {
        let names = names().collect::<Vec<_>>().join(", ");
        return Err(format!("unknown group setting '{}'; the settings are {names}", shortened(name)));
    };
    checked.map_err(|expected| format!("{name} must be {expected}"))
}

/// Checks changes of a group's settings, and returns them as they are stored.
pub fn validated(
    config: &NodeConfig,
    image: &MetadataImage,
    group: &str,
    mut changes: BTreeMap<String, Option<String>>,
) -> Result<BTreeMap<String, Option<String>>, Failure> {
    let invalid = |message: String| Failure::new(ResponseError::InvalidConfig, message);
    changes.retain(|name, value| value.is_some() || names().any(|defined| defined == name));
    let mut values = image.group_configs().get(group).cloned().unwrap_or_default();
    for (name, value) in &mut changes {
        values.remove(name);
        let Some(value) = value else { continue };
        *value = normalized(name, value.trim()).map_err(invalid)?;
        values.insert(name.clone(), value.clone());
    }
    for Timing { heartbeat_interval: heartbeat, session_timeout: session, .. } in [CONSUMER, SHARE, STREAMS] {
        let is_set = values.contains_key(heartbeat.name) || values.contains_key(session.name);
        let interval = heartbeat.get(config, Some(&values));
        if is_set && session.get(config, Some(&values)) <= interval {
            return Err(invalid(format!(
                "{} must be greater than {}, which is {interval}",
                session.name, heartbeat.name
            )));
        }
    }
    Ok(changes)
}
