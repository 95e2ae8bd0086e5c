//! The committed offsets of one group. `OffsetFetch` reads them; commits and tombstones change them once they are
//! stored.
//!
//! Must never be changed before the change is committed on a quorum.

use std::collections::{BTreeMap, BTreeSet};

use chronik_util::invariant;
use kafka_protocol::protocol::StrBytes;

use uuid::Uuid;

use super::OffsetStore;
use super::records::CommittedOffset;

/// Returns the id of the topic that has a name now, as far as this node knows.
pub type Topics<'a> = &'a (dyn Fn(&str) -> Option<Uuid> + Sync);

/// Whether an offset that was committed under a topic's name is kept: its topic exists, as far as this node knows, or can be brought
/// back.
pub type IsKept<'a> = &'a (dyn Fn(&str, &CommittedOffset) -> bool + Sync);

/// The usual [`IsKept`].
pub fn is_kept(store: &impl OffsetStore, name: &str, offset: &CommittedOffset) -> bool {
    store.topic(name).is_some_and(|topic| offset.is_of(topic.id)) || store.can_return(offset.topic_id)
}

/// A partition of a topic.
pub type TopicPartition = (StrBytes, i32);

/// Committed offsets by topic and partition.
#[derive(Debug, Default)]
pub struct Offsets {
    by_topic: BTreeMap<StrBytes, BTreeMap<i32, StoredOffset>>,
    /// How many partitions have an offset.
    count: usize,
    /// The approximate size of `by_topic`.
    bytes: usize,
}

/// The approximate memory of a topic in [`Offsets`] without its name: one node of a B-tree.
const TOPIC_BYTES: usize = 1_200;

/// The approximate memory of one offset, in bytes.
pub fn offset_bytes(offset: &CommittedOffset) -> usize {
    200 + offset.metadata.len()
}

#[derive(Debug)]
struct StoredOffset {
    offset: CommittedOffset,
    /// When the group first committed this offset, in ms since the epoch. A consumer that makes no progress may
    /// commit the same offset again and again.
    since_ms: i64,
}

impl Offsets {
    /// Whether the group has no committed offset.
    pub fn is_empty(&self) -> bool {
        self.by_topic.is_empty()
    }

    /// Returns the committed offset of a partition, whichever topic of that name it was committed for.
    pub fn get(&self, topic: &StrBytes, partition: i32) -> Option<&CommittedOffset> {
        self.by_topic.get(topic)?.get(&partition).map(|kept| &kept.offset)
    }

    /// Returns when the group reached its current offset of a partition, in ms since the epoch, as far as the
    /// log still records.
    pub fn since_ms(&self, topic: &StrBytes, partition: i32) -> Option<i64> {
        self.by_topic.get(topic)?.get(&partition).map(|kept| kept.since_ms)
    }

    /// Returns the offsets of a topic, by partition. Those of an earlier topic of the same name are left out, even
    /// while no topic has the name.
    pub fn of_topic(
        &self,
        topic: &StrBytes,
        topics: Topics<'_>,
    ) -> impl Iterator<Item = (i32, &CommittedOffset)> {
        let now = topics(topic);
        let all = self.by_topic.get(topic).into_iter().flatten();
        let all = all.map(|(partition, kept)| (*partition, &kept.offset));
        all.filter(move |(_, offset)| now.is_some_and(|id| offset.is_of(id)))
    }

    /// Returns every topic that has an offset, ordered by name.
    pub fn topics(&self) -> impl Iterator<Item = &StrBytes> {
        self.by_topic.keys()
    }

    /// Returns the partitions whose offset is not kept. The topic has been deleted, unless this node is behind.
    pub fn orphans(&self, is_kept: IsKept<'_>) -> Vec<TopicPartition> {
        let orphans = self.by_topic.iter().flat_map(|(topic, partitions)| {
            let orphans = partitions.iter().filter(move |(_, kept)| !is_kept(topic, &kept.offset));
            orphans.map(move |(partition, _)| (topic.clone(), *partition))
        });
        orphans.collect()
    }

    /// Assigns the offsets whose record has no topic id to the topic that has the name now.
    pub fn adopt(&mut self, topics: Topics<'_>) {
        for (topic, partitions) in &mut self.by_topic {
            let Some(id) = topics(topic) else { continue };
            let offsets = partitions.values_mut().map(|kept| &mut kept.offset);
            offsets.filter(|o| o.topic_id.is_nil()).for_each(|o| o.topic_id = id);
        }
    }

    /// How many partitions have an offset.
    pub fn len(&self) -> usize {
        self.count
    }

    /// The approximate size of the offsets, in bytes. The group's id counts once for each, because each record in
    /// the log has it.
    pub fn bytes(&self, group: &str) -> usize {
        self.bytes + self.count * group.len()
    }

    /// Returns how many partitions get their first offset by these commits, and by how many bytes
    /// [`Offsets::bytes`] grows at most.
    pub fn growth(&self, group: &str, commits: &[(TopicPartition, CommittedOffset)]) -> (usize, usize) {
        let (mut count, mut bytes, mut new_topics) = (0, 0, BTreeSet::new());
        for ((topic, partition), offset) in commits {
            if let Some(before) = self.get(topic, *partition) {
                bytes += offset_bytes(offset).saturating_sub(offset_bytes(before));
                continue;
            }
            count += 1;
            bytes += offset_bytes(offset) + group.len();
            if !self.by_topic.contains_key(topic) && new_topics.insert(topic) {
                bytes += TOPIC_BYTES + topic.len();
            }
        }
        (count, bytes)
    }

    /// Every offset with its topic and partition, ordered by these.
    pub fn iter(&self) -> impl Iterator<Item = (&StrBytes, i32, &CommittedOffset)> {
        let of_topic = |(topic, partitions)| {
            let partitions: &BTreeMap<i32, StoredOffset> = partitions;
            partitions.iter().map(move |(partition, kept)| (topic, *partition, &kept.offset))
        };
        self.by_topic.iter().flat_map(of_topic)
    }

    /// Every partition that has an offset.
    pub fn partitions(&self) -> impl Iterator<Item = TopicPartition> {
        self.by_topic
            .iter()
            .flat_map(|(topic, partitions)| partitions.keys().map(move |p| (topic.clone(), *p)))
    }

    /// Sets the offset of a partition; `None` removes it.
    pub fn set(&mut self, (topic, partition): TopicPartition, offset: Option<CommittedOffset>) {
        let topic_bytes = TOPIC_BYTES + topic.len();
        let before = if let Some(offset) = offset {
            let partitions = self.by_topic.entry(topic).or_default();
            let since_ms = match partitions.get(&partition) {
                Some(kept) if kept.offset.offset == offset.offset => kept.since_ms,
                _ => offset.commit_timestamp_ms,
            };
            self.count += 1;
            self.bytes += offset_bytes(&offset) + if partitions.is_empty() { topic_bytes } else { 0 };
            partitions.insert(partition, StoredOffset { offset, since_ms })
        } else {
            let Some(partitions) = self.by_topic.get_mut(&topic) else { return };
            let before = partitions.remove(&partition);
            if partitions.is_empty() {
                self.by_topic.remove(&topic);
                self.bytes -= topic_bytes;
            }
            before
        };
        if let Some(before) = before {
            self.count -= 1;
            self.bytes -= offset_bytes(&before.offset);
        }
        invariant!(
            !self.by_topic.is_empty() || (self.count, self.bytes) == (0, 0),
            "a group without offsets counts {} offsets and {} bytes",
            self.count,
            self.bytes
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(offset: i64) -> CommittedOffset {
        CommittedOffset {
            offset,
            leader_epoch: -1,
            metadata: StrBytes::new(),
            commit_timestamp_ms: 0,
            expire_timestamp_ms: None,
            topic_id: Uuid::nil(),
        }
    }

    #[test]
    fn the_last_commit_wins_and_the_last_tombstone_leaves_nothing() {
        let topic = StrBytes::from_static_str("t");
        let mut offsets = Offsets::default();
        offsets.set((topic.clone(), 0), Some(at(1)));
        offsets.set((topic.clone(), 0), Some(at(5)));
        offsets.set((topic.clone(), 1), Some(at(2)));
        assert_eq!(offsets.get(&topic, 0).unwrap().offset, 5);
        assert_eq!(offsets.partitions().count(), 2);
        offsets.set((topic.clone(), 0), None);
        assert!(offsets.get(&topic, 0).is_none());
        offsets.set((topic, 1), None);
        assert!(offsets.is_empty());
    }

    #[test]
    fn an_offset_that_is_committed_again_is_as_old_as_it_was() {
        let topic = StrBytes::from_static_str("t");
        let mut offsets = Offsets::default();
        for (offset, commit_timestamp_ms, since_ms) in [(3, 10, 10), (3, 20, 10), (4, 30, 30)] {
            offsets.set((topic.clone(), 0), Some(CommittedOffset { commit_timestamp_ms, ..at(offset) }));
            assert_eq!(offsets.since_ms(&topic, 0), Some(since_ms));
        }
    }

    #[test]
    fn offsets_belong_to_a_topic_and_not_to_its_name() {
        let (old, new) = (Uuid::from_u128(1), Uuid::from_u128(2));
        let (topic, gone) = (StrBytes::from_static_str("t"), StrBytes::from_static_str("gone"));
        let mut offsets = Offsets::default();
        offsets.set((topic.clone(), 0), Some(CommittedOffset { topic_id: old, ..at(100) }));
        offsets.set((topic.clone(), 1), Some(CommittedOffset { topic_id: new, ..at(7) }));
        offsets.set((topic.clone(), 2), Some(at(9)));
        offsets.set((gone.clone(), 0), Some(at(1)));
        let topics = |name: &str| (name == "t").then_some(new);
        let seen: Vec<_> = offsets.of_topic(&topic, &topics).map(|(p, o)| (p, o.offset)).collect();
        assert_eq!(seen, [(1, 7), (2, 9)]);
        let is_kept = |name: &str, offset: &CommittedOffset| topics(name).is_some_and(|id| offset.is_of(id));
        assert_eq!(offsets.orphans(&is_kept), [(gone, 0), (topic.clone(), 0)]);

        offsets.adopt(&topics);
        let later = |_: &str| Some(Uuid::from_u128(3));
        assert_eq!(
            offsets.of_topic(&topic, &later).count(),
            0,
            "also those without an id, once it was known"
        );
    }
}
