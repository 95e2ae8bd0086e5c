//! The compaction settings of a topic.

use super::definitions::{
    DELETE_RETENTION_MS, MAX_COMPACTION_LAG_MS, MIN_CLEANABLE_DIRTY_RATIO, MIN_COMPACTION_LAG_MS,
    SEGMENT_BYTES, SEGMENT_MS,
};
use super::in_force::{in_force, is_compacted_topic};
use super::{ConfigError, TopicDefaults};
use crate::image::Topic;

const COMPACT: &str = "compact";

/// The settings of a compacted topic, each with Kafka's meaning and default.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Compaction {
    /// `min.compaction.lag.ms`: records younger than this stay, in ms.
    pub min_lag_ms: i64,
    /// `max.compaction.lag.ms`: a record that others replace is gone after this time, in ms.
    pub max_lag_ms: i64,
    /// `min.cleanable.dirty.ratio`: the part of the log that must be new since the last cleaning.
    pub min_dirty_ratio: f64,
    /// `delete.retention.ms`: how long tombstones stay after the first cleaning, in ms.
    pub tombstones_ms: i64,
    /// `segment.bytes`: in Kafka, the newest records are cleaned once they are this many bytes,
    pub segment_bytes: u64,
    /// or `segment.ms` old, in ms.
    pub segment_ms: i64,
}

/// How the topic is compacted; `None` if it is not.
pub fn compaction(topic: &Topic, defaults: &TopicDefaults) -> Option<Compaction> {
    is_compacted_topic(topic, defaults).then(|| Compaction {
        min_lag_ms: in_force(topic, defaults, MIN_COMPACTION_LAG_MS),
        max_lag_ms: in_force(topic, defaults, MAX_COMPACTION_LAG_MS),
        min_dirty_ratio: in_force(topic, defaults, MIN_CLEANABLE_DIRTY_RATIO),
        tombstones_ms: in_force(topic, defaults, DELETE_RETENTION_MS),
        segment_bytes: in_force(topic, defaults, SEGMENT_BYTES),
        segment_ms: in_force(topic, defaults, SEGMENT_MS),
    })
}

/// The age in ms at which Kafka would close the topic's active segment: `segment.ms`, or the
/// `max.compaction.lag.ms` of a compacted topic if that is less.
pub fn segment_ms(topic: &Topic, defaults: &TopicDefaults) -> u64 {
    let max_lag_ms = compaction(topic, defaults).map_or(i64::MAX, |compaction| compaction.max_lag_ms);
    max_lag_ms.min(in_force(topic, defaults, SEGMENT_MS)).unsigned_abs()
}

/// Rejects a topic whose `min.compaction.lag.ms` is above its `max.compaction.lag.ms`.
///
/// This is checked before a change is proposed, not when it is applied: the metadata log may have such topics already.
///
/// # Errors
/// [`ConfigError::BadValue`].
pub fn check_compaction_lags(topic: &Topic, defaults: &TopicDefaults) -> Result<(), ConfigError> {
    let min: i64 = in_force(topic, defaults, MIN_COMPACTION_LAG_MS);
    let max: i64 = in_force(topic, defaults, MAX_COMPACTION_LAG_MS);
    if min <= max {
        return Ok(());
    }
    Err(ConfigError::BadValue {
        name: MIN_COMPACTION_LAG_MS.to_owned(),
        value: min.to_string(),
        remedy: format!("it must not exceed {MAX_COMPACTION_LAG_MS}, which is {max}"),
    })
}

/// Whether this value of `cleanup.policy` compacts.
pub(crate) fn is_compacted(policies: &str) -> bool {
    policies.split(',').any(|policy| policy.trim() == COMPACT)
}
