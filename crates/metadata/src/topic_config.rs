//! The settings of a topic: their names, types, defaults and valid values.
//!
//! Every setting that Kafka describes is accepted, since programs copy them from other clusters and set them
//! when they create topics. One that can have no effect here says so in its documentation. Only what would
//! break a promise is rejected (`unclean.leader.election.enable=true`).
//!
//! - [`definitions`]: the table; [`kinds`]: what it consists of;
//! - [`mod@describe`]: how settings are shown, with the values in force and where they come from;
//! - [`brokers`]: the defaults that are set at run time;
//! - [`in_force`]: what the parts of a node go by; [`incoming`]: what the leader does to batches; [`compaction`].

mod brokers;
mod compaction;
mod definitions;
mod describe;
mod in_force;
mod incoming;
mod kinds;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

pub use chronik_config::MAX_MESSAGE_BYTES_LIMIT;
use serde::{Deserialize, Serialize};

pub use self::brokers::THROTTLES;
pub use self::brokers::{BrokerSettings, DynamicDefaults};
pub(super) use self::compaction::is_compacted;
pub use self::compaction::{Compaction, check_compaction_lags, compaction, segment_ms};
pub(super) use self::definitions::{
    CLEANUP_POLICY, COMPRESSION_TYPE, CREATE_TIME, LOCAL_RETENTION_BYTES, LOCAL_RETENTION_MS,
    MAX_MESSAGE_BYTES, MAX_TIMESTAMP_AHEAD, PRODUCER, RETENTION_BYTES, TIMESTAMP_TYPE,
};
pub use self::definitions::{DEAD_LETTERS_ENABLE, LEADER_RACKS, READ_REPLICA_RACKS, REMOTE_STORAGE_ENABLE};
use self::definitions::{DEFINITIONS, EXTENSIONS, definition};
pub use self::describe::{ConfigEntry, ConfigSource, Synonym, describe, describe_defaults};
pub use self::in_force::{
    deletes_records, is_tiered, leader_racks, local_retention_bytes, local_retention_ms, max_message_bytes,
    min_insync_among, min_insync_replicas, read_racks, retention_bytes, retention_ms,
};
pub use self::incoming::{Incoming, incoming};
pub use self::kinds::Effect;
use crate::broker::BrokerId;
use crate::image::MetadataImage;

/// Settings of older versions of Kafka. Knowing them allows an error message to tell them from a typo.
const OUTDATED: [&str; 3] =
    ["message.downconversion.enable", "message.format.version", "message.timestamp.difference.max.ms"];

/// The node's defaults for topics without settings of their own.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TopicDefaults {
    /// `min.insync.replicas`.
    pub min_insync_replicas: i32,
    /// `max.message.bytes`, in bytes.
    pub max_message_bytes: i32,
    /// `retention.ms`; `None`: for ever.
    pub retention_ms: Option<u64>,
    /// `retention.bytes`; `None`: no limit.
    pub retention_bytes: Option<u64>,
    /// What was set at run time. It goes before the values above, which are those of the node's configuration.
    pub at_run_time: DynamicDefaults,
}

impl TopicDefaults {
    /// Returns the defaults with what this image has for all brokers, and for this one.
    #[must_use]
    pub fn at(&self, image: &MetadataImage, broker: Option<BrokerId>) -> Self {
        Self { at_run_time: DynamicDefaults::new(image.broker_settings(), broker), ..*self }
    }
}

/// A setting that was rejected.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(tag = "config_error", rename_all = "snake_case")]
pub enum ConfigError {
    /// No such setting.
    #[error("unknown topic setting '{name}'; the settings are {known}")]
    Unknown {
        /// Its name.
        name: String,
        /// Those that exist.
        known: String,
    },
    /// A setting that Kafka had, and has no more.
    #[error("topic setting '{name}' belongs to older Kafka versions and has no effect: remove it")]
    NoEffect {
        /// Its name.
        name: String,
    },
    /// The value is not one that the setting can have.
    #[error("topic setting '{name}' cannot be '{value}': {remedy}")]
    BadValue {
        /// Its name.
        name: String,
        /// The rejected value.
        value: String,
        /// What it can be.
        remedy: String,
    },
}

/// Checks the settings of a topic.
///
/// # Errors
/// The first setting, in order of name, that is unknown or cannot have its value.
pub fn validate_config(config: &BTreeMap<String, String>) -> Result<(), ConfigError> {
    config.iter().try_for_each(|(name, value)| validate_one(name, value))?;
    // As in Kafka. Builds that knew no compacted topics never had to ask.
    let is_tiered = config.get(REMOTE_STORAGE_ENABLE).is_some_and(|value| value == "true");
    match config.get(CLEANUP_POLICY).filter(|policies| is_tiered && is_compacted(policies)) {
        None => Ok(()),
        Some(policies) => Err(ConfigError::BadValue {
            name: CLEANUP_POLICY.to_owned(),
            value: policies.clone(),
            remedy: "compacted topics cannot use tiered storage; set remote.storage.enable=false".to_owned(),
        }),
    }
}

fn validate_one(name: &str, value: &str) -> Result<(), ConfigError> {
    let definition = definition(name).ok_or_else(|| unknown(name))?;
    let reject = |remedy| ConfigError::BadValue { name: name.to_owned(), value: readable(value), remedy };
    definition.accepts.check(value).map_err(reject)
}

/// Returns the effect of a setting; `None` if there is no such setting.
pub fn effect(name: &str) -> Option<Effect> {
    definition(name).map(|definition| definition.effect)
}

/// Returns the value that a setting has where neither the topic nor the node's configuration says anything; `None` if there
/// is no such setting.
pub fn built_in(name: &str) -> Option<&'static str> {
    definition(name).map(|definition| definition.default)
}

/// The names of all topic settings.
pub fn setting_names() -> impl Iterator<Item = &'static str> {
    DEFINITIONS.iter().chain(EXTENSIONS.iter()).map(|definition| definition.name)
}

/// The topic settings that have a cluster-wide default, each with the broker setting that holds it.
pub fn default_names() -> impl Iterator<Item = (&'static str, &'static str)> {
    DEFINITIONS.iter().filter_map(|definition| Some((definition.name, definition.of_brokers?)))
}

/// Returns the topic setting whose default this broker setting holds: `retention.ms` for `log.retention.ms`.
pub fn defaulted_by(broker_setting: &str) -> Option<&'static str> {
    default_names().find(|(_, name)| *name == broker_setting).map(|(of_topics, _)| of_topics)
}

/// Writes a value as topics have it. As in Kafka, blanks around it do not count, nor does the case of true and false.
pub fn tidy(name: &str, value: &mut String) {
    if value.trim().len() != value.len() {
        *value = value.trim().to_owned();
    }
    if definition(name).is_some_and(|definition| definition.kind == chronik_config::ConfigKind::Boolean) {
        value.make_ascii_lowercase();
    }
}

fn unknown(name: &str) -> ConfigError {
    if OUTDATED.contains(&name) {
        return ConfigError::NoEffect { name: readable(name) };
    }
    let known: Vec<_> = DEFINITIONS.iter().chain(&EXTENSIONS).map(|definition| definition.name).collect();
    ConfigError::Unknown { name: readable(name), known: known.join(", ") }
}

/// Shortens text that a client sent, so that error messages stay short.
pub(super) fn readable(text: &str) -> String {
    const LONGEST: usize = 80;
    match text.char_indices().nth(LONGEST) {
        Some((cut, _)) => format!("{}…", &text[..cut]),
        None => text.to_owned(),
    }
}
