//! The records of `__share_group_state`, in Kafka's format: `ShareSnapshotKey` and `ShareSnapshotValue` 0.
//!
//! Kafka's fields cannot hold discarded records or a pause. A tagged field, which Kafka's readers skip, has the whole state.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use bytes::Bytes;
use chronik_log::share::{DeliveryState, ShareState};
use uuid::Uuid;

use crate::StateRecord;
use crate::records::RecordError;
use crate::wire::{Reader, Writer};

const KEY_TYPE: i16 = 0;
const VALUE_VERSION: i16 = 0;
const COMPLETE_COUNT_TAG: u32 = 0;
const STATE_TAG: u32 = 10_000;

/// A share partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ShareKey {
    /// The group id.
    pub group: String,
    /// The topic id.
    pub topic: Uuid,
    /// The partition's index.
    pub partition: i32,
}

/// The state of a share partition, as one of its leaders had it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ShareSnapshot {
    /// The epoch of that leader.
    pub leader_epoch: i32,
    /// The committed state.
    pub state: ShareState,
}

/// Why a record of `__share_group_state` cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum SnapshotError {
    /// Kafka's fields are invalid.
    #[error(transparent)]
    Record(#[from] RecordError),
    /// The tagged field is missing or invalid.
    #[error("a record has an unreadable state; a newer broker may have written it: {0}")]
    State(String),
}

impl ShareKey {
    /// The key of the share partition's records.
    pub fn encode(&self) -> Result<Bytes, RecordError> {
        let mut writer = Writer::default();
        writer.i16(KEY_TYPE);
        writer.string(&self.group, "group id")?;
        writer.raw(self.topic.as_bytes());
        writer.i32(self.partition);
        Ok(writer.finish())
    }

    fn decode(bytes: Bytes) -> Result<Self, RecordError> {
        let mut reader = Reader::new(bytes);
        match reader.i16("type")? {
            KEY_TYPE => Ok(Self {
                group: reader.string("group id")?.to_string(),
                topic: reader.uuid("topic id")?,
                partition: reader.i32("partition")?,
            }),
            other => Err(RecordError::UnknownKey(other)),
        }
    }
}

impl ShareSnapshot {
    /// The value of a record that is written at `now_ms`.
    pub fn encode(&self, now_ms: i64) -> Result<Bytes, RecordError> {
        let (mut writer, batches) = (Writer::default(), self.state.state_batches());
        writer.i16(VALUE_VERSION);
        writer.set_compact();
        let (snapshot_epoch, state_epoch) = (self.state.revision() as i32 & i32::MAX, 0);
        for epoch in [snapshot_epoch, state_epoch, self.leader_epoch] {
            writer.i32(epoch);
        }
        for number in [self.state.start_offset().unwrap_or(-1), now_ms, now_ms] {
            writer.i64(number);
        }
        writer.count(batches.len(), "state batches")?;
        let mut complete = 0;
        for batch in batches {
            if matches!(batch.state, DeliveryState::Acknowledged | DeliveryState::Archived) {
                complete += batch.offsets.end - batch.offsets.start;
            }
            writer.i64(batch.offsets.start);
            writer.i64(batch.offsets.end - 1);
            writer.i8(batch.state as i8);
            writer.i16(batch.delivery_count);
            writer.tags(&[]);
        }
        let complete = i32::try_from(complete).unwrap_or(i32::MAX).to_be_bytes();
        writer.tags(&[(COMPLETE_COUNT_TAG, &complete), (STATE_TAG, &self.state.to_bytes())]);
        Ok(writer.finish())
    }

    fn decode(bytes: Bytes) -> Result<Self, SnapshotError> {
        let (leader_epoch, state) = Self::decode_fields(Reader::new(bytes))?;
        let state =
            ShareState::from_bytes(&state).map_err(|error| SnapshotError::State(error.to_string()))?;
        Ok(Self { leader_epoch, state })
    }

    fn decode_fields(mut reader: Reader) -> Result<(i32, Bytes), RecordError> {
        match reader.i16("version")? {
            VALUE_VERSION => reader.set_compact(true),
            other => return Err(RecordError::UnknownValue(other)),
        }
        reader.i32("snapshot epoch")?;
        reader.i32("state epoch")?;
        let leader_epoch = reader.i32("leader epoch")?;
        for field in ["start offset", "create timestamp", "write timestamp"] {
            reader.i64(field)?;
        }
        reader.array("state batches", |batch| {
            batch.i64("first offset")?;
            batch.i64("last offset")?;
            batch.i8("delivery state")?;
            batch.i16("delivery count")?;
            batch.skip_tags("state batch")
        })?;
        Ok((leader_epoch, reader.tagged(Some(STATE_TAG), "snapshot")?.unwrap_or_default()))
    }

    fn order(&self) -> (i32, u64) {
        (self.leader_epoch, self.state.revision())
    }
}

/// The newest snapshots of some topics, by topic, group and partition.
#[derive(Debug, Default)]
pub struct ShareSnapshots(BTreeMap<Uuid, BTreeMap<String, BTreeMap<i32, ShareSnapshot>>>);

impl ShareSnapshots {
    /// Collects the snapshots of these topics.
    pub fn of(topics: impl IntoIterator<Item = Uuid>) -> Self {
        Self(topics.into_iter().map(|topic| (topic, BTreeMap::new())).collect())
    }

    /// Applies the next record. A late write of an earlier state has no effect.
    pub fn apply(&mut self, (key, value): StateRecord) -> Result<(), SnapshotError> {
        let ShareKey { group, topic, partition } = ShareKey::decode(key)?;
        let Some(groups) = self.0.get_mut(&topic) else { return Ok(()) };
        let snapshot = value.map(ShareSnapshot::decode).transpose()?;
        let partitions = groups.entry(group).or_default();
        let earlier = partitions.remove(&partition).filter(|_| snapshot.is_some());
        let newest = earlier.into_iter().chain(snapshot).max_by_key(ShareSnapshot::order);
        partitions.extend(newest.map(|snapshot| (partition, snapshot)));
        Ok(())
    }

    /// The groups that have a state in some partition of a topic.
    pub fn groups(&self, topic: Uuid) -> impl Iterator<Item = &str> {
        self.live(topic).map(|(group, _)| group.as_str())
    }

    /// The groups of all topics.
    pub fn all_groups(&self) -> BTreeSet<&str> {
        self.0.keys().flat_map(|topic| self.groups(*topic)).collect()
    }

    /// Whether tombstones have removed all states of a group in a topic.
    pub fn is_deleted(&self, topic: Uuid, group: &str) -> bool {
        self.0.get(&topic).and_then(|groups| groups.get(group)).is_some_and(BTreeMap::is_empty)
    }

    fn live(&self, topic: Uuid) -> impl Iterator<Item = (&String, &BTreeMap<i32, ShareSnapshot>)> {
        self.0.get(&topic).into_iter().flatten().filter(|(_, partitions)| !partitions.is_empty())
    }

    /// The state of each group of a topic for a restored `log`. It covers no offset beyond the log, which a new record
    /// will get. A group without a start offset may have begun since, so it gets the log's.
    pub fn restored(&self, topic: Uuid, partition: i32, log: &Range<i64>) -> BTreeMap<&str, ShareState> {
        let state = |partitions: &BTreeMap<i32, ShareSnapshot>| {
            let begun = partitions.get(&partition).filter(|it| it.state.start_offset().is_some());
            let mut state =
                begun.map_or_else(|| ShareState::from_batches(log.start, &[]), |it| it.state.clone());
            state.truncate(log.end);
            state
        };
        self.live(topic).map(|(group, partitions)| (group.as_str(), state(partitions))).collect()
    }
}

#[cfg(test)]
mod tests {
    use chronik_log::share::StateBatch;

    use super::*;

    const TOPIC: Uuid = Uuid::from_u128(7);

    fn record(partition: i32, leader_epoch: i32, start: i64, accepted: Option<Range<i64>>) -> StateRecord {
        let batch = |offsets| StateBatch { offsets, state: DeliveryState::Acknowledged, delivery_count: 1 };
        let state = ShareState::from_batches(start, accepted.map(batch).as_slice());
        let key = ShareKey { group: "jobs".into(), topic: TOPIC, partition };
        (key.encode().unwrap(), Some(ShareSnapshot { leader_epoch, state }.encode(1).unwrap()))
    }

    fn restored(records: &[StateRecord], log: Range<i64>) -> Option<ShareState> {
        let mut snapshots = ShareSnapshots::of([TOPIC]);
        for record in records {
            snapshots.apply(record.clone()).unwrap();
        }
        snapshots.restored(TOPIC, 0, &log).remove("jobs")
    }

    fn start(records: &[StateRecord]) -> Option<i64> {
        restored(records, 3..100)?.start_offset()
    }

    #[test]
    fn a_deposed_leader_does_not_undo_a_reset() {
        assert_eq!(
            start(&[record(0, 1, 50, None), record(0, 2, 10, None), record(0, 1, 60, None)]),
            Some(10)
        );
    }

    #[test]
    fn a_group_without_a_start_offset_gets_the_whole_log_unless_it_was_deleted() {
        assert_eq!(start(&[record(0, 1, -1, None)]), Some(3));
        assert_eq!(start(&[record(1, 1, 50, None)]), Some(3));
        assert_eq!(start(&[record(0, 1, 50, None), (record(0, 1, 50, None).0, None)]), None);
    }

    #[test]
    fn acknowledgements_of_lost_records_do_not_cover_new_ones() {
        assert_eq!(start(&[record(0, 1, 150, None)]), Some(100));
        let state = restored(&[record(0, 1, 90, Some(95..120))], 0..100).unwrap();
        assert_eq!(state.lag(0..130), Some(5 + 30));
    }

    #[test]
    fn a_truncated_record_is_an_error() {
        let (key, value) = record(0, 1, 90, Some(95..120));
        let (value, mut snapshots) = (value.unwrap(), ShareSnapshots::of([TOPIC]));
        assert!((0..key.len()).all(|end| snapshots.apply((key.slice(..end), None)).is_err()));
        assert!(
            (0..value.len()).all(|end| snapshots.apply((key.clone(), Some(value.slice(..end)))).is_err())
        );
    }
}
