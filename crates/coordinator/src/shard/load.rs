//! Reading a partition of `__consumer_offsets` back into groups and offsets.
//!
//! Must never stop at a record that it cannot read: the other records must not be lost.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

use bytes::Bytes;
use kafka_protocol::ResponseError;
use kafka_protocol::protocol::StrBytes;

use super::pending::PendingOffsets;
use super::rewriting::Rewriting;
use super::{Entry, Shard};
use crate::consumer::records::ConsumerKey;
use crate::consumer::{ConsumerGroup, Environment, StoredRecords};
use crate::group::{Group, GroupLimits, Now};
use crate::memory_budget::GroupMemory;
use crate::offsets::{Offsets, TopicPartition, is_kept};
use crate::records::{CommittedOffset, GroupMetadata, Key, RecordError};
use crate::share::{ShareGroup, ShareRecords};
use crate::streams::StreamsGroup;
use crate::{Catalog, CoordinatorConfig, Logged, OffsetStore};

/// The groups and offsets that the records add up to.
#[derive(Default)]
pub struct Loaded {
    /// The metadata of each group, decoded and as it is stored.
    pub groups: HashMap<StrBytes, (GroupMetadata, Bytes)>,
    /// The records of each group of the consumer protocol, and of each Streams group.
    pub consumers: HashMap<StrBytes, StoredRecords>,
    /// The records of each share group.
    shares: HashMap<StrBytes, ShareRecords>,
    /// The offsets of each group.
    pub offsets: HashMap<StrBytes, Offsets>,
    pending: PendingOffsets,
    /// How many records were read.
    pub records: u64,
    /// How many of these records could not be decoded.
    pub skipped: u64,
}

impl Loaded {
    /// Applies the next record.
    pub fn record(&mut self, logged: Logged) {
        self.records += 1;
        let applied = match logged {
            Logged::Record((key, value)) => self.apply(&key, value.as_ref(), None),
            Logged::Pending(producer_id, (key, value)) => self.apply(&key, value.as_ref(), Some(producer_id)),
            Logged::Marker(producer_id, outcome) => {
                for ((group, partition), offset) in self.pending.end(producer_id, outcome) {
                    self.set(&group, partition, offset);
                }
                Ok(())
            }
        };
        if let Err(error) = applied {
            self.skipped += 1;
            tracing::debug!(%error, "skipped a record of __consumer_offsets");
        }
    }

    fn set(&mut self, group: &StrBytes, partition: TopicPartition, offset: Option<CommittedOffset>) {
        let offsets = self.offsets.entry(group.clone()).or_default();
        offsets.set(partition, offset);
        if offsets.is_empty() {
            self.offsets.remove(group);
        }
    }

    fn apply(
        &mut self,
        key: &Bytes,
        value: Option<&Bytes>,
        pending_for: Option<i64>,
    ) -> Result<(), RecordError> {
        // Copied, so that what is kept does not pin the whole batch that it was read from.
        let value = value.map(|bytes| Bytes::copy_from_slice(bytes));
        match Key::decode(Bytes::copy_from_slice(key))? {
            Key::Offset { group, topic, partition } => {
                let offset = value.map(CommittedOffset::decode).transpose()?;
                match pending_for {
                    // Where the record is in the log is not known, so the log stays as it is until the transaction has ended.
                    Some(producer_id) => {
                        self.pending.add(producer_id, 0, group, ((topic, partition), offset));
                    }
                    None => self.set(&group, (topic, partition), offset),
                }
            }
            Key::Consumer { group, key } => set_record(&mut self.consumers, &group, key, value),
            Key::Share { group, key } => set_record(&mut self.shares, &group, key, value),
            Key::Group { group } => match value {
                Some(stored) => {
                    let metadata = GroupMetadata::decode(stored.clone())?;
                    self.groups.insert(group, (metadata, stored));
                }
                None => {
                    self.groups.remove(&group);
                }
            },
        }
        Ok(())
    }

    /// Returns the shard in the state that these records describe.
    pub fn shard(
        self,
        config: &CoordinatorConfig,
        memory: &Arc<GroupMemory>,
        catalog: Arc<dyn Catalog>,
    ) -> Shard {
        let live = self.groups.len()
            + self.offsets.values().map(Offsets::len).sum::<usize>()
            + self.consumers.values().map(StoredRecords::len).sum::<usize>()
            + self.shares.values().map(ShareRecords::len).sum::<usize>();
        let mut shard = Shard::new(config, memory.clone(), catalog.clone());
        let mut has_read_all = self.skipped == 0;
        shard.pending_share.set(self.pending.bytes());
        shard.pending = self.pending;
        let now = shard.now();
        for (id, offsets) in self.offsets {
            shard.entry(&id).offsets = offsets;
        }
        for (id, (metadata, stored)) in self.groups {
            let (group, effects) = Group::restore(id.clone(), config.limits(), metadata, now);
            let entry = shard.entry(&id);
            (entry.group, entry.stored) = (group, Some(stored));
            shard.carry_out(&id, effects);
        }
        for (id, records) in self.consumers {
            let entry = shard.entry(&id);
            entry.consumer_records = records;
            if let Err(error) = entry.restore(config.limits(), now, &*catalog) {
                tracing::warn!(group = ?id, %error, "could not load a consumer group; its members must rejoin");
                has_read_all = false;
            }
        }
        for (id, records) in self.shares {
            let env = Environment { now, catalog: &*catalog, settings: catalog.share_group_settings(&id) };
            match ShareGroup::restore(records, &env) {
                Ok(share) => shard.entry(&id).share_group = Some(Box::new(share)),
                Err(error) => {
                    tracing::warn!(group = ?id, %error, "could not load a share group; its members must rejoin");
                    has_read_all = false;
                }
            }
        }
        if has_read_all {
            shard.rewriting = Rewriting::new(self.records, live as u64, config.superseded_records);
        }
        for id in shard.groups.keys().cloned().collect::<Vec<_>>() {
            shard.reschedule(&id);
        }
        shard
    }
}

impl Entry {
    /// Restores the consumer group or the Streams group from its records, unless a classic group is stored too.
    fn restore(&mut self, limits: GroupLimits, now: Now, catalog: &dyn Catalog) -> Result<(), RecordError> {
        let (id, records) = (self.group.id().clone(), &self.consumer_records);
        if records.keys().any(|key| matches!(key, ConsumerKey::Streams(_))) {
            let env = Environment { now, catalog, settings: catalog.streams_group_settings(&id).timing };
            let streams = StreamsGroup::restore(id, limits, records, &env)?;
            self.streams = self.stored.is_none().then(|| Box::new(streams));
        } else {
            let env = Environment { now, catalog, settings: catalog.group_settings(&id) };
            let consumer = ConsumerGroup::restore(id, limits, records, &env)?;
            self.consumer = self.stored.is_none().then(|| Box::new(consumer));
        }
        Ok(())
    }
}

fn set_record<K: Ord>(
    groups: &mut HashMap<StrBytes, BTreeMap<K, Bytes>>,
    group: &StrBytes,
    key: K,
    value: Option<Bytes>,
) {
    let records = groups.entry(group.clone()).or_default();
    match value {
        Some(value) => records.insert(key, value),
        None => records.remove(&key),
    };
    if records.is_empty() {
        groups.remove(group);
    }
}

/// Loads a partition.
///
/// # Errors
/// The error of the store, as a client of the coordinator must see it.
pub async fn load<S: OffsetStore>(
    store: &Arc<S>,
    partition: u32,
    config: &CoordinatorConfig,
    memory: &Arc<GroupMemory>,
) -> Result<Shard, ResponseError> {
    let mut loaded = Loaded::default();
    let replayed = store.replay(partition, &mut |logged| loaded.record(logged)).await;
    if let Err(code) = replayed {
        return Err(super::task::coordinator_error(code));
    }
    if loaded.skipped > 0 {
        tracing::warn!(
            partition,
            records = loaded.records,
            skipped = loaded.skipped,
            "records of __consumer_offsets could not be read and were skipped, so the log will not be truncated; debug \
             logging shows the cause"
        );
    }
    let topics = |name: &str| store.topic(name).map(|topic| topic.id);
    loaded.offsets.values_mut().for_each(|offsets| offsets.adopt(&topics));
    let is_kept = |name: &str, offset: &CommittedOffset| is_kept(&**store, name, offset);
    let has_unknown = loaded.pending.places().any(|(_, (topic, _))| topics(topic).is_none());
    if has_unknown || loaded.offsets.values().any(|offsets| !offsets.orphans(&is_kept).is_empty()) {
        // Their topics were deleted, or this node has not heard of them yet.
        store.know_all_topics().await.map_err(super::task::coordinator_error)?;
    }
    let records = loaded.records;
    let mut shard = loaded.shard(config, memory, store.clone());
    let consumers = shard.groups().filter_map(|entry| entry.consumer.as_deref());
    let assigned: HashSet<_> =
        consumers.flat_map(ConsumerGroup::members).flat_map(|m| &m.target).map(|p| p.0).collect();
    if assigned.into_iter().any(|topic| store.topic_name(topic).is_none()) {
        // A node that is behind would revoke these partitions. That is safe, so a failure does not stop the load.
        let _ = store.know_all_topics().await;
    }
    let keeps_topic = |topic| store.keeps_topic(topic);
    if !shard.orphaned_pauses(&keeps_topic).is_empty() && store.know_all_topics().await.is_ok() {
        shard.forget_orphaned_pauses(&keeps_topic);
    }
    if !shard.orphaned_share_topics(&keeps_topic).is_empty() && store.know_all_topics().await.is_ok() {
        shard.forget_orphaned_share_topics(&keeps_topic);
    }
    shard.forget_orphans(&is_kept);
    tracing::debug!(partition, groups = shard.groups.len(), records, "loaded consumer groups");
    Ok(shard)
}
