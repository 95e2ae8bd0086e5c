//! Expires committed offsets that are no longer used (KIP-211).
//!
//! An offset is kept for the retention time, and longer while its group is in use. The retention time begins:
//!
//! - in a group without members, when the last member left, or with the commit if that was later. (Kafka looks at the
//!   group alone, and so forgets at once what an operator sets for a group that has long been empty.)
//! - in a stable group of consumers, with the commit, for topics to which no member is subscribed; the other offsets
//!   are kept;
//! - for consumers that only store offsets here, without a group, with the commit.
//!
//! A paused group keeps all its offsets. Old clients may set how long an offset is kept. A group without members is deleted with its last offset.
//! Share groups do not expire, as in Kafka.
//!
//! Must never: forget what is just being committed, or queue more at a time than clients may.

use std::collections::{BTreeSet, HashSet};

use chronik_util::expiry_ms;
use kafka_protocol::protocol::StrBytes;
use tokio::sync::oneshot;

use super::Shard;
use super::offsets::subscriptions;
use crate::consumer::ConsumerGroup;
use crate::group::{Group, State};
use crate::incidents::Incident;
use crate::offsets::{Offsets, TopicPartition};

/// Returns the partitions of a group whose offsets have expired by `now_ms` (milliseconds since 1970). A group that is
/// not classic has a `usage`: since when it is empty, and its subscribed topics.
fn expired(
    group: &Group,
    usage: Option<(Option<i64>, BTreeSet<StrBytes>)>,
    offsets: &Offsets,
    now_ms: i64,
    retention_ms: i64,
) -> Vec<TopicPartition> {
    let (empty_since, subscribed) = match (group.state(), usage) {
        (State::Empty, Some((empty_since, subscribed))) => (empty_since.unwrap_or(i64::MIN), subscribed),
        (State::Empty, None) => (group.state_since_ms().unwrap_or(i64::MIN), BTreeSet::new()),
        (State::Stable, _) => match subscriptions(group) {
            Some(topics) => (i64::MIN, topics),
            None => return Vec::new(),
        },
        _ => return Vec::new(),
    };
    let is_over = |until: Option<i64>, committed: i64| match until {
        Some(until) => now_ms >= until,
        None => now_ms.saturating_sub(committed.max(empty_since)) >= retention_ms,
    };
    let all = offsets.iter().filter(|(topic, _, _)| !subscribed.contains(*topic));
    all.filter(|(_, _, o)| is_over(o.expire_timestamp_ms, o.commit_timestamp_ms))
        .map(|(topic, partition, _)| (topic.clone(), partition))
        .collect()
}

impl Shard {
    /// Forgets offsets that have expired, and groups without members that have no other offsets. What does not fit
    /// into the queue is found again the next time.
    pub(super) fn forget_expired(&mut self, retention_ms: i64) {
        let now_ms = expiry_ms();
        let in_transactions = self.pending.places().map(|(group, _)| group);
        let busy: HashSet<StrBytes> = self.queue.groups().chain(in_transactions).cloned().collect();
        let idle: Vec<StrBytes> = self.groups.keys().filter(|id| !busy.contains(*id)).cloned().collect();
        for id in idle {
            if self.is_congested() {
                return;
            }
            let Some(entry) = self.groups.get_mut(&id) else { continue };
            let consumer = entry.consumer.as_deref();
            if entry.share_group.is_some() || consumer.is_some_and(|consumer| !consumer.paused().is_empty()) {
                continue;
            }
            let empty_since = consumer
                .and_then(ConsumerGroup::empty_since_ms)
                .or_else(|| entry.streams.as_ref()?.empty_since_ms());
            let usage = entry.subscribed_topics().map(|topics| (empty_since, topics));
            let expired = expired(&entry.group, usage, &entry.offsets, now_ms, retention_ms);
            let (responder, stored) = oneshot::channel();
            if !expired.is_empty() {
                let with_offset = |(topic, partition): &TopicPartition| {
                    Some((topic.clone(), *partition, entry.offsets.get(topic, *partition)?.offset))
                };
                let incident = Incident::OffsetsExpired(expired.iter().filter_map(with_offset).collect());
                self.memory.incidents.note(&id, incident, Some(stored));
            }
            if expired.len() == entry.offsets.len() && entry.group.has_no_members() && !entry.has_members() {
                if entry.group.begin_delete().is_ok() {
                    tracing::info!(group = %id, offsets = expired.len(), "deleting an unused group");
                    self.store_deletion(&id, expired, responder);
                }
            } else if !expired.is_empty() {
                tracing::info!(group = %id, offsets = expired.len(), "deleting expired offsets");
                let changes = expired.into_iter().map(|partition| (partition, None)).collect();
                self.change_offsets(&id, changes, responder);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;
    use crate::CoordinatorConfig;
    use crate::group::Now;
    use crate::records::{CommittedOffset, GroupMetadata, MemberMetadata};

    const RETENTION: i64 = 1_000;

    fn text(text: &'static str) -> StrBytes {
        StrBytes::from_static_str(text)
    }

    fn committed(at: i64, until: Option<i64>) -> CommittedOffset {
        CommittedOffset {
            offset: 5,
            leader_epoch: -1,
            metadata: StrBytes::new(),
            commit_timestamp_ms: at,
            expire_timestamp_ms: until,
            topic_id: Uuid::nil(),
        }
    }

    /// A group of consumers that is in its state since the time. Its member, if it has one, is subscribed to topic `t`.
    fn consumers(since: i64, member: bool) -> Group {
        let member = member.then(|| MemberMetadata {
            member_id: text("m"),
            instance_id: None,
            client_id: StrBytes::new(),
            client_host: StrBytes::new(),
            rebalance_timeout_ms: 1,
            session_timeout_ms: 1,
            subscription: bytes::Bytes::from_static(b"\0\0\0\0\0\x01\0\x01t\xff\xff\xff\xff"),
            assignment: bytes::Bytes::new(),
        });
        let stored = GroupMetadata {
            protocol_type: text("consumer"),
            generation: 3,
            protocol: Some(text("range")),
            leader: None,
            state_timestamp_ms: since,
            members: member.into_iter().collect(),
        };
        let now = Now { monotonic_ms: 0, unix_ms: since };
        Group::restore(text("g"), CoordinatorConfig::default().limits(), stored, now).0
    }

    /// When the first offsets go, and which: topic `t` was committed at 100, `u` at 5,000.
    fn goes(group: &Group, until: Option<i64>) -> Vec<(i64, Vec<String>)> {
        let mut offsets = Offsets::default();
        offsets.set((text("t"), 0), Some(committed(100, until)));
        offsets.set((text("u"), 0), Some(committed(5_000, None)));
        let mut seen = Vec::new();
        for now in (0..10_000).step_by(50) {
            let gone = expired(group, None, &offsets, now, RETENTION);
            let gone: Vec<String> = gone.iter().map(|(topic, _)| topic.to_string()).collect();
            if seen.last().map_or(&[][..], |(_, last): &(i64, Vec<String>)| last) != gone {
                seen.push((now, gone));
            }
        }
        seen
    }

    fn at(now: i64, topics: &[&str]) -> (i64, Vec<String>) {
        (now, topics.iter().map(ToString::to_string).collect())
    }

    #[test]
    fn without_members_the_clock_begins_when_the_last_one_left_or_with_a_later_commit() {
        assert_eq!(goes(&consumers(2_000, false), None), [at(3_000, &["t"]), at(6_000, &["t", "u"])]);
        assert_eq!(goes(&consumers(7_000, false), None), [at(8_000, &["t", "u"])]);
    }

    #[test]
    fn without_a_group_it_begins_with_the_commit() {
        let simple = Group::new(text("g"), CoordinatorConfig::default().limits());
        assert_eq!(goes(&simple, None), [at(1_100, &["t"]), at(6_000, &["t", "u"])]);
        assert_eq!(goes(&simple, Some(3_000)), [at(3_000, &["t"]), at(6_000, &["t", "u"])]);
    }

    #[test]
    fn consumers_keep_the_offsets_of_topics_that_they_are_subscribed_to() {
        assert_eq!(goes(&consumers(0, true), None), [at(6_000, &["u"])]);
    }
}
