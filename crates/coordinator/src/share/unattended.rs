//! Gives idle members the partitions that their own members do not fetch.
//!
//! A client whose application hangs keeps sending heartbeats, and so keeps its partitions. A partition is *unattended*
//! if the same record is its first available one at two polls in a row. A member is *idle* if none of its partitions has
//! an available record. Idle members read unattended partitions in addition to their target, for a limited time.
//!
//! Must never: give a busy member more partitions. It would fetch records whose locks expire before it gets to them.

use std::collections::{BTreeMap, BTreeSet};

use kafka_protocol::protocol::StrBytes;
use uuid::Uuid;

use super::{ShareGroup, ShareMember};
use crate::KnownTopic;
use crate::consumer::Partition;
use crate::group::Now;

/// How long a member keeps an additional partition.
const EXTRA_DURATION_MS: u64 = 5 * 60 * 1000;
/// The most additional partitions of all members together.
const MAX_EXTRA: usize = 2_000;

impl ShareMember {
    pub(super) fn next_assignment(&self) -> BTreeSet<Partition> {
        self.target.iter().chain(self.extra.keys()).copied().collect()
    }

    pub(super) fn topic_ids(&self, topics: &BTreeMap<StrBytes, KnownTopic>) -> BTreeSet<Uuid> {
        self.profile.topics.iter().filter_map(|name| Some(topics.get(name)?.id)).collect()
    }
}

impl ShareGroup {
    /// The partitions to poll for [`Self::note_available`]; none if every member has all of them as its target.
    pub fn partitions_to_poll(&self) -> BTreeSet<Partition> {
        let all: BTreeSet<_> = self.members.values().flat_map(|member| &member.target).copied().collect();
        let is_divided = |member: &ShareMember| member.target.len() < all.len() || !member.extra.is_empty();
        if self.members.values().any(is_divided) { all } else { BTreeSet::new() }
    }

    /// Takes the first available offset of each partition whose leader has responded to a poll.
    pub fn note_available(&mut self, poll: &BTreeMap<Partition, Option<i64>>, now: Now) {
        let available = poll.iter().filter_map(|(partition, offset)| Some((*partition, (*offset)?)));
        let earlier = std::mem::replace(&mut self.first_available, available.collect());
        let unattended = earlier.iter().filter(|(at, offset)| self.first_available.get(*at) == Some(offset));
        let unattended: Vec<_> = unattended.map(|(partition, _)| *partition).collect();
        for member in self.members.values_mut() {
            let expired = member.extra.extract_if(.., |_, until_ms| *until_ms <= now.monotonic_ms);
            self.is_target_outdated |= expired.count() > 0;
        }
        let mut capacity = MAX_EXTRA.saturating_sub(self.members.values().map(|it| it.extra.len()).sum());
        for member in self.members.values_mut().filter(|_| !unattended.is_empty()) {
            if !member.next_assignment().iter().all(|partition| poll.get(partition) == Some(&None)) {
                continue;
            }
            let subscribed = member.topic_ids(&self.topics);
            for partition in unattended.iter().filter(|(topic, _)| subscribed.contains(topic)).take(capacity)
            {
                member.extra.insert(*partition, now.monotonic_ms + EXTRA_DURATION_MS);
                (capacity, self.is_target_outdated) = (capacity - 1, true);
            }
        }
    }
}
