//! What the leader of a partition checks and changes in the batches of producers.

use super::definitions::{
    COMPRESSION_TYPE, GZIP_LEVEL, LOG_APPEND_TIME, MAX_RECORD_BYTES, MAX_TIMESTAMP_AHEAD,
    MAX_TIMESTAMP_BEHIND, PRODUCER, TIMESTAMP_TYPE, ZSTD_LEVEL,
};
use super::in_force::{in_force, is_compacted_topic, set, text};
use super::{TopicDefaults, built_in};
use crate::image::Topic;

/// The settings of a topic that are about batches of producers, each with Kafka's meaning and default.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Incoming {
    /// `message.timestamp.after.max.ms`: how far a record's timestamp may be ahead of the leader's clock, in ms.
    pub max_ahead_ms: i64,
    /// `message.timestamp.before.max.ms`: how far it may be behind, in ms; `i64::MAX`: without a limit.
    pub max_behind_ms: i64,
    /// `message.timestamp.type=LogAppendTime`: the leader's clock stamps the records.
    pub stamps: bool,
    /// `compression.type` and its level, unless batches stay as the producer compressed them.
    pub compression: Option<(String, i32)>,
    /// The largest record of a compressed batch, in bytes after decompression; `None`: no limit.
    pub max_record_bytes: Option<usize>,
    /// Whether each record needs a key, since the topic is compacted.
    pub requires_keys: bool,
}

/// Returns the topic's settings for produced batches. It is called for each batch, so it allocates only if
/// batches are recompressed.
pub fn incoming(topic: &Topic, defaults: &TopicDefaults) -> Incoming {
    Incoming {
        max_ahead_ms: in_force(topic, defaults, MAX_TIMESTAMP_AHEAD),
        max_behind_ms: in_force(topic, defaults, MAX_TIMESTAMP_BEHIND),
        stamps: text(topic, defaults, TIMESTAMP_TYPE) == LOG_APPEND_TIME,
        compression: compression(topic, defaults),
        max_record_bytes: max_record_bytes(topic, defaults),
        requires_keys: is_compacted_topic(topic, defaults),
    }
}

/// The default is no limit: no record can be that large.
fn max_record_bytes(topic: &Topic, defaults: &TopicDefaults) -> Option<usize> {
    let set = set(topic, defaults, MAX_RECORD_BYTES)?;
    (built_in(MAX_RECORD_BYTES) != Some(set)).then(|| in_force(topic, defaults, MAX_RECORD_BYTES))
}

fn compression(topic: &Topic, defaults: &TopicDefaults) -> Option<(String, i32)> {
    let name = text(topic, defaults, COMPRESSION_TYPE);
    let level = match name {
        PRODUCER => return None,
        "gzip" => in_force(topic, defaults, GZIP_LEVEL),
        "zstd" => in_force(topic, defaults, ZSTD_LEVEL),
        _ => 0,
    };
    Some((name.to_owned(), level))
}
