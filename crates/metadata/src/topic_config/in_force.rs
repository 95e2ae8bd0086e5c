//! What the settings of a topic come to, for the parts of a node that go by them.

use std::str::FromStr;

use super::TopicDefaults;
use super::compaction::is_compacted;
use super::definitions::{
    CLEANUP_POLICY, DELETE, LOCAL_RETENTION_BYTES, LOCAL_RETENTION_MS, MAX_MESSAGE_BYTES,
    MIN_INSYNC_REPLICAS, REMOTE_COPY_DISABLE, REMOTE_STORAGE_ENABLE, RETENTION_BYTES, RETENTION_MS,
    definition,
};
use crate::image::Topic;
use crate::topic_name::CLUSTER_HISTORY;

/// The local retention is that of the topic as a whole.
const AS_A_WHOLE: i64 = -2;

/// The age in ms at which the topic's records are deleted; `None`: never. Of the internal topics, only the cluster's
/// history is subject to retention.
pub fn retention_ms(topic: &Topic, defaults: TopicDefaults) -> Option<u64> {
    limit(topic, RETENTION_MS, defaults.retention_ms)
}

/// The size in bytes beyond which the oldest records of a partition are deleted; `None`: no limit. Of the internal
/// topics, only the cluster's history has one.
pub fn retention_bytes(topic: &Topic, defaults: TopicDefaults) -> Option<u64> {
    limit(topic, RETENTION_BYTES, defaults.retention_bytes)
}

/// Whether old records of the topic are in the object store alone (KIP-405).
pub fn is_tiered(topic: &Topic) -> bool {
    deletes_records(topic) && in_force(topic, REMOTE_STORAGE_ENABLE)
}

/// The age in ms from which on records need not be on the brokers' disks, if the topic is tiered; `None`: they stay.
pub fn local_retention_ms(topic: &Topic, defaults: TopicDefaults) -> Option<u64> {
    local_limit(topic, LOCAL_RETENTION_MS, retention_ms(topic, defaults))
}

/// The bytes of a partition that stay on the brokers' disks, if the topic is tiered; `None`: all of them.
pub fn local_retention_bytes(topic: &Topic, defaults: TopicDefaults) -> Option<u64> {
    local_limit(topic, LOCAL_RETENTION_BYTES, retention_bytes(topic, defaults))
}

fn local_limit(topic: &Topic, name: &str, of_all: Option<u64>) -> Option<u64> {
    match in_force(topic, name) {
        AS_A_WHOLE => of_all,
        _ if in_force(topic, REMOTE_COPY_DISABLE) => of_all,
        limit => u64::try_from(limit).ok(),
    }
}

fn limit(topic: &Topic, name: &str, default: Option<u64>) -> Option<u64> {
    let is_kept = topic.config.get(CLEANUP_POLICY).is_some_and(String::is_empty);
    if is_kept || !deletes_records(topic) {
        return None;
    }
    match topic.config.get(name) {
        // -1 means no limit. It does not parse as an unsigned number, and neither does a value that was never valid.
        Some(value) => value.parse().ok(),
        None => default,
    }
}

/// Whether the oldest records of the topic may be deleted, by retention or on request: not if it is only compacted. As in
/// Kafka, clients may delete records also where retention may not.
pub fn deletes_records(topic: &Topic) -> bool {
    let is_deleted =
        |policies: &String| policies.is_empty() || policies.split(',').any(|policy| policy.trim() == DELETE);
    (!topic.internal || topic.name == CLUSTER_HISTORY)
        && topic.config.get(CLEANUP_POLICY).is_none_or(is_deleted)
}

/// Whether of the topic's records only the newest of each key stay for good.
pub(super) fn is_compacted_topic(topic: &Topic) -> bool {
    !topic.internal && topic.config.get(CLEANUP_POLICY).is_some_and(|policies| is_compacted(policies))
}

/// `min.insync.replicas` in force for the topic: never more than it has
/// replicas, as in Kafka, so that a topic with one replica accepts writes.
pub fn min_insync_replicas(topic: &Topic, defaults: TopicDefaults) -> i32 {
    let wanted = number(topic, MIN_INSYNC_REPLICAS).unwrap_or(defaults.min_insync_replicas);
    wanted.clamp(1, i32::from(topic.replication_factor()).max(1))
}

/// `max.message.bytes` in force for the topic, in bytes.
pub fn max_message_bytes(topic: &Topic, defaults: TopicDefaults) -> i32 {
    number(topic, MAX_MESSAGE_BYTES).unwrap_or(defaults.max_message_bytes)
}

/// Returns the value of a setting for which nodes have no configuration: the topic's, or else the built-in one.
pub(super) fn text<'a>(topic: &'a Topic, name: &str) -> &'a str {
    let built_in = || definition(name).map_or("", |definition| definition.default);
    topic.config.get(name).map_or_else(built_in, String::as_str)
}

/// Like [`text`], as a number or a switch.
pub(super) fn in_force<T: FromStr + Default>(topic: &Topic, name: &str) -> T {
    text(topic, name).parse().unwrap_or_default()
}

fn number<T: FromStr>(topic: &Topic, name: &str) -> Option<T> {
    topic.config.get(name)?.parse().ok()
}
