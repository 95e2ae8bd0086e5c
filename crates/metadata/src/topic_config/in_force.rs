//! The effective values of a topic's settings.

use std::collections::{BTreeMap, BTreeSet};
use std::str::FromStr;

use super::compaction::is_compacted;
use super::definitions::{
    CLEANUP_POLICY, DELETE, LEADER_RACKS, LOCAL_RETENTION_BYTES, LOCAL_RETENTION_MS, MAX_MESSAGE_BYTES,
    MIN_INSYNC_REPLICAS, READ_REPLICA_RACKS, REMOTE_COPY_DISABLE, REMOTE_STORAGE_ENABLE, RETENTION_BYTES,
    RETENTION_MS, definition,
};
use super::{MAX_MESSAGE_BYTES_LIMIT, TopicDefaults};
use crate::image::Topic;
use crate::topic_name::{CLUSTER_HISTORY, SHARE_GROUP_STATE};

/// The local retention is that of the topic as a whole.
const SAME_AS_RETENTION: i64 = -2;

/// The age in ms at which the topic's records are deleted; `None`: never. Of the internal topics, only the cluster's
/// history is subject to retention.
pub fn retention_ms(topic: &Topic, defaults: &TopicDefaults) -> Option<u64> {
    limit(topic, defaults, RETENTION_MS, defaults.retention_ms)
}

/// The size in bytes beyond which the oldest records of a partition are deleted; `None`: no limit. Of the internal
/// topics, only the cluster's history has one.
pub fn retention_bytes(topic: &Topic, defaults: &TopicDefaults) -> Option<u64> {
    limit(topic, defaults, RETENTION_BYTES, defaults.retention_bytes)
}

/// The racks in which a topic with these settings has read replicas.
pub fn read_racks(config: &BTreeMap<String, String>) -> BTreeSet<&str> {
    racks(config.get(READ_REPLICA_RACKS))
}

/// The racks that a topic with these settings prefers for its leaders.
pub fn leader_racks(config: &BTreeMap<String, String>) -> BTreeSet<&str> {
    racks(config.get(LEADER_RACKS))
}

fn racks(list: Option<&String>) -> BTreeSet<&str> {
    let racks = list.into_iter().flat_map(|racks| racks.split(','));
    racks.map(str::trim).filter(|rack| !rack.is_empty()).collect()
}

/// Whether old records of the topic are in the object store alone (KIP-405).
pub fn is_tiered(topic: &Topic) -> bool {
    // The metadata lets no topic with this setting be compacted.
    may_expire(topic) && topic.config.get(REMOTE_STORAGE_ENABLE).is_some_and(|value| value == "true")
}

fn may_expire(topic: &Topic) -> bool {
    !topic.internal || topic.name == CLUSTER_HISTORY || topic.name == SHARE_GROUP_STATE
}

/// The age in ms from which on records need not be on the brokers' disks, if the topic is tiered; `None`: they stay.
pub fn local_retention_ms(topic: &Topic, defaults: &TopicDefaults) -> Option<u64> {
    local_limit(topic, defaults, LOCAL_RETENTION_MS, retention_ms(topic, defaults))
}

/// The bytes of a partition that stay on the brokers' disks, if the topic is tiered; `None`: all of them.
pub fn local_retention_bytes(topic: &Topic, defaults: &TopicDefaults) -> Option<u64> {
    local_limit(topic, defaults, LOCAL_RETENTION_BYTES, retention_bytes(topic, defaults))
}

fn local_limit(topic: &Topic, defaults: &TopicDefaults, name: &str, of_all: Option<u64>) -> Option<u64> {
    match in_force(topic, defaults, name) {
        SAME_AS_RETENTION => of_all,
        _ if in_force(topic, defaults, REMOTE_COPY_DISABLE) => of_all,
        limit => u64::try_from(limit).ok(),
    }
}

fn limit(topic: &Topic, defaults: &TopicDefaults, name: &str, default: Option<u64>) -> Option<u64> {
    let is_kept = set(topic, defaults, CLEANUP_POLICY).is_some_and(str::is_empty);
    if is_kept || !deletes_records(topic, defaults) {
        return None;
    }
    match set(topic, defaults, name) {
        // -1 means no limit. It does not parse as an unsigned number, and neither does a value that was never valid.
        Some(value) => value.parse().ok(),
        None => default,
    }
}

/// Whether the oldest records of the topic may be deleted, by retention or on request: not if it is only compacted. As in
/// Kafka, clients may delete records also where retention may not.
pub fn deletes_records(topic: &Topic, defaults: &TopicDefaults) -> bool {
    let is_deleted =
        |policies: &str| policies.is_empty() || policies.split(',').any(|policy| policy.trim() == DELETE);
    may_expire(topic) && set(topic, defaults, CLEANUP_POLICY).is_none_or(is_deleted)
}

/// Whether the topic is compacted.
pub(super) fn is_compacted_topic(topic: &Topic, defaults: &TopicDefaults) -> bool {
    (!topic.internal || topic.name == SHARE_GROUP_STATE)
        && set(topic, defaults, CLEANUP_POLICY).is_some_and(is_compacted)
}

/// `min.insync.replicas` in force for a partition of the topic: never more than it has replicas, as in Kafka. Replicas
/// that are being added do not count, unless they replace those that a recovery has given up.
pub fn min_insync_replicas(topic: &Topic, partition: &crate::Partition, defaults: &TopicDefaults) -> i32 {
    let (now, then) = (partition.replicas.len(), partition.target().len());
    min_insync_among(topic, if partition.is_recovering() { then } else { now.min(then) }, defaults)
}

/// `min.insync.replicas` in force for a partition of the topic that has this many replicas.
pub fn min_insync_among(topic: &Topic, replicas: usize, defaults: &TopicDefaults) -> i32 {
    let wanted = number(topic, defaults, MIN_INSYNC_REPLICAS).unwrap_or(defaults.min_insync_replicas);
    wanted.clamp(1, (replicas as i32).max(1))
}

/// `max.message.bytes` in force for the topic, in bytes. It is never above [`MAX_MESSAGE_BYTES_LIMIT`].
pub fn max_message_bytes(topic: &Topic, defaults: &TopicDefaults) -> i32 {
    number(topic, defaults, MAX_MESSAGE_BYTES)
        .unwrap_or(defaults.max_message_bytes)
        .min(MAX_MESSAGE_BYTES_LIMIT)
}

/// Returns the value that is set on the topic, or else on the brokers at run time. The brokers' own topics do not follow the latter:
/// what is meant for the topics of clients must not keep the cluster from working.
pub(super) fn set<'a>(topic: &'a Topic, defaults: &'a TopicDefaults, name: &str) -> Option<&'a str> {
    let of_brokers = || defaults.at_run_time.default_of(name).filter(|_| !topic.internal);
    topic.config.get(name).map(String::as_str).or_else(of_brokers)
}

/// Returns the value of a setting for which nodes have no configuration: the one that is [`set`], or else the built-in one.
pub(super) fn text<'a>(topic: &'a Topic, defaults: &'a TopicDefaults, name: &str) -> &'a str {
    let built_in = || definition(name).map_or("", |definition| definition.default);
    set(topic, defaults, name).unwrap_or_else(built_in)
}

/// Like [`text`], as a number or a switch.
pub(super) fn in_force<T: FromStr + Default>(topic: &Topic, defaults: &TopicDefaults, name: &str) -> T {
    text(topic, defaults, name).parse().unwrap_or_default()
}

fn number<T: FromStr>(topic: &Topic, defaults: &TopicDefaults, name: &str) -> Option<T> {
    set(topic, defaults, name)?.parse().ok()
}
