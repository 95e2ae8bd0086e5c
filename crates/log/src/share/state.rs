//! The durable state of one share group in one partition.
//!
//! It lists the *unfinished* offsets, of which the last range has no end. All other offsets are finished.

use std::ops::Range;

use bytes::{BufMut, Bytes, BytesMut};
use serde::{Deserialize, Serialize};

use super::discarded::{Cause, DiscardList, Discarded};
use crate::range_map::{ALL, RangeMap, overlap};
use crate::wire::{DecodeError, Reader, put_i64, put_offsets, put_u64};

const VERSION: u8 = 1;
/// The same layout, with a long list of discarded records. Feature level 18.
const LONG_LIST_VERSION: u8 = 2;
/// The same layout after the list's id and a flag for a long list. Feature level 19.
const LIST_ID_VERSION: u8 = 3;

/// The state of a record. The numbers are Kafka's.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DeliveryState {
    /// A fetch can acquire it.
    Available = 0,
    /// A member holds its lock.
    Acquired = 1,
    /// It is finished, and not listed as discarded.
    Acknowledged = 2,
    /// It will be discarded once its dead letter is written.
    Archiving = 3,
    /// It is discarded.
    Archived = 4,
}

/// Consecutive records in the same state, as in Kafka's share snapshots.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StateBatch {
    /// Their offsets.
    pub offsets: Range<i64>,
    /// Their state.
    pub state: DeliveryState,
    /// How often each was delivered; 1 for acknowledged records, whose count is not stored.
    pub delivery_count: i16,
}

/// Consecutive records that wait for their dead letters.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Archiving {
    /// Their offsets.
    pub offsets: Range<i64>,
    /// Why they are being discarded.
    pub cause: Cause,
    /// How often each was delivered.
    pub delivery_count: i16,
}

/// The durable state of an unfinished record. The default is that of a new record.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Unfinished {
    /// The number of deliveries that have ended.
    pub(super) delivery_count: i16,
    pub(super) archiving: Option<Cause>,
}

impl Unfinished {
    pub(super) fn state(self) -> DeliveryState {
        if self.archiving.is_some() { DeliveryState::Archiving } else { DeliveryState::Available }
    }

    pub(super) fn encode(self, out: &mut BytesMut) {
        put_i64(out, self.delivery_count.into());
        out.put_u8(self.archiving.is_some().into());
        out.extend(self.archiving.map(|cause| cause as u8));
    }

    pub(super) fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let delivery_count = reader.narrow()?;
        reader.ensure(delivery_count >= 0)?;
        Ok(Self { delivery_count, archiving: reader.flag()?.then(|| Cause::decode(reader)).transpose()? })
    }
}

/// A change of a [`ShareState`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Change {
    /// Replaces the whole state.
    Replace(Box<ShareState>),
    /// The records were accepted, or the offsets have no records for the group.
    Finish(Range<i64>),
    /// A delivery of the records has ended without finishing them.
    Update(Range<i64>, Unfinished),
    Discard(Discarded),
    /// Discarded records count as new again.
    Redeliver(Range<i64>),
}

/// The durable state of one share group in one partition. By default it has no start offset.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ShareState {
    pub(super) revision: u64,
    pub(super) unfinished: RangeMap<Unfinished>,
    /// The start offset, except that a redelivery does not move it back. The window begins here or later.
    pub(super) window_start: i64,
    pub(super) discarded: DiscardList,
    pub(super) is_paused: bool,
    pub(super) is_imported: bool,
    pub(super) is_at_auto_offset: bool,
}

impl ShareState {
    /// The offset of the oldest unfinished record; `None` before the group's first fetch.
    pub fn start_offset(&self) -> Option<i64> {
        self.unfinished.first_from(0)
    }

    /// The number of unfinished offsets in the log; `None` without a start offset.
    pub fn lag(&self, log: Range<i64>) -> Option<i64> {
        self.start_offset().map(|_| self.unfinished.count(log))
    }

    /// The unfinished ones of these offsets, in ascending order.
    pub fn unfinished(&self, offsets: Range<i64>) -> impl Iterator<Item = Range<i64>> {
        self.unfinished.within(offsets).map(|(part, _)| part)
    }

    /// A positive number that grows with every change, even if the state is deleted in between.
    pub fn revision(&self) -> u64 {
        self.revision
    }

    /// Whether an operator has stopped acquisitions.
    pub fn is_paused(&self) -> bool {
        self.is_paused
    }

    /// Stops or resumes acquisitions.
    pub fn set_paused(&mut self, is_paused: bool) {
        self.is_paused = is_paused;
    }

    /// Whether the state is a copy from another cluster, and the group has not used it here.
    pub fn is_imported(&self) -> bool {
        self.is_imported
    }

    /// Whether `share.auto.offset.reset` has chosen the start offset, and no delivery has ended since.
    pub fn is_at_auto_offset(&self) -> bool {
        self.is_at_auto_offset
    }

    /// The records that wait for their dead letters.
    pub fn archiving(&self) -> impl Iterator<Item = Archiving> {
        self.unfinished.iter().filter_map(|(offsets, record)| {
            Some(Archiving { offsets, cause: record.archiving?, delivery_count: record.delivery_count })
        })
    }

    /// The newest discarded records, in the order in which they were discarded.
    pub fn discarded(&self) -> impl DoubleEndedIterator<Item = &Discarded> {
        self.discarded.ranges.iter()
    }

    /// The number of offsets that were ever discarded for this cause.
    pub fn discarded_total(&self, cause: Cause) -> u64 {
        self.discarded.totals[cause as usize]
    }

    /// The number of discarded offsets that newer ones have displaced from the list.
    pub fn unlisted(&self) -> u64 {
        self.discarded.unlisted
    }

    /// Identifies the list of discarded records, which a deletion of the group or of the topic ends. It is the time of
    /// the first discard at feature level 19, in ms since the epoch. Copies of the state keep it.
    pub fn list_id(&self) -> Option<i64> {
        self.discarded.id
    }

    /// The states of the records from the start offset on, without new records.
    pub fn state_batches(&self) -> Vec<StateBatch> {
        let mut states = RangeMap::default();
        states.insert(ALL, (DeliveryState::Acknowledged, 1));
        for listed in self.discarded() {
            states.insert(listed.offsets.clone(), (DeliveryState::Archived, listed.delivery_count));
        }
        for (offsets, record) in self.unfinished.iter() {
            states.insert(offsets, (record.state(), record.delivery_count));
        }
        states
            .within(self.start_offset().unwrap_or(i64::MAX)..i64::MAX)
            .filter(|(_, state)| **state != (DeliveryState::Available, 0))
            .map(|(offsets, &(state, delivery_count))| StateBatch { offsets, state, delivery_count })
            .collect()
    }

    /// Builds a state from a start offset, which is negative if there is none, and [`Self::state_batches`].
    /// Archiving records become available, because the batches lack the cause for their dead letters.
    pub fn from_batches(start_offset: i64, batches: &[StateBatch]) -> Self {
        let mut new = Self::default();
        new.reset(start_offset);
        for StateBatch { offsets, state, delivery_count } in batches.iter().filter(|_| start_offset >= 0) {
            let offsets = overlap(offsets, &(start_offset..i64::MAX - 1));
            let record = Unfinished { delivery_count: (*delivery_count).max(0), archiving: None };
            new.apply(&match state {
                DeliveryState::Acknowledged | DeliveryState::Archived => Change::Finish(offsets),
                _ => Change::Update(offsets, record),
            });
        }
        new
    }

    /// Makes the offsets from `log_end` on new, because a restored log will give them to other records.
    pub fn truncate(&mut self, log_end: i64) {
        if self.start_offset().is_some() {
            self.apply(&Change::Redeliver(log_end.max(0)..i64::MAX));
            self.window_start = self.window_start.min(log_end.max(0));
        }
    }

    /// Sets the start offset, or clears it if that is negative. Earlier records still get their dead letters.
    pub(super) fn reset(&mut self, start_offset: i64) {
        self.window_start = start_offset.clamp(0, i64::MAX - 1);
        let before = std::mem::take(&mut self.unfinished);
        if start_offset >= 0 {
            for (offsets, record) in before.iter().filter(|(_, record)| record.archiving.is_some()) {
                self.unfinished.insert(offsets, *record);
            }
            self.apply(&Change::Redeliver(self.window_start..i64::MAX));
        }
    }

    pub(super) fn apply(&mut self, change: &Change) {
        match change {
            Change::Replace(state) => return self.clone_from(state),
            Change::Finish(offsets) => self.unfinished.remove(offsets.clone()),
            Change::Update(offsets, record) => self.unfinished.insert(offsets.clone(), *record),
            Change::Discard(discarded) => {
                self.unfinished.remove(discarded.offsets.clone());
                self.discarded.push(discarded.clone());
            }
            Change::Redeliver(offsets) => {
                self.discarded.remove(&std::iter::once(offsets.clone()).collect());
                self.unfinished.insert(offsets.clone(), Unfinished::default());
            }
        }
        self.is_at_auto_offset = false;
        self.window_start = self.unfinished.first_from(self.window_start).unwrap_or(self.window_start);
    }

    /// Encodes the whole state.
    pub fn to_bytes(&self) -> Bytes {
        let mut out = BytesMut::new();
        self.encode(&mut out);
        out.freeze()
    }

    /// Reads what [`Self::to_bytes`] wrote.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(bytes);
        let state = Self::decode(&mut reader)?;
        reader.finish().map(|()| state)
    }

    pub(super) fn encode(&self, out: &mut BytesMut) {
        if let Some(id) = self.discarded.id {
            out.put_u8(LIST_ID_VERSION);
            put_i64(out, id);
            out.put_u8(self.discarded.is_long.into());
        } else {
            out.put_u8(if self.discarded.is_long { LONG_LIST_VERSION } else { VERSION });
        }
        put_u64(out, self.revision);
        put_i64(out, self.window_start);
        out.put_slice(&[self.is_paused, self.is_imported, self.is_at_auto_offset].map(u8::from));
        self.discarded.encode(out);
        put_u64(out, self.unfinished.iter().len() as u64);
        for (offsets, record) in self.unfinished.iter() {
            put_offsets(out, &offsets);
            record.encode(out);
        }
    }

    pub(super) fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        reader.part("a share group");
        let (id, has_long_list) = match reader.u8()? {
            VERSION => (None, false),
            LONG_LIST_VERSION => (None, true),
            LIST_ID_VERSION => (Some(reader.i64()?), reader.flag()?),
            version => return Err(DecodeError::Version(version)),
        };
        let mut state = Self {
            revision: reader.u64()?,
            window_start: reader.i64()?,
            is_paused: reader.flag()?,
            is_imported: reader.flag()?,
            is_at_auto_offset: reader.flag()?,
            discarded: DiscardList { id, ..DiscardList::decode(reader, has_long_list)? },
            unfinished: RangeMap::default(),
        };
        for _ in 0..reader.u64()? {
            state.unfinished.insert(reader.offsets()?, Unfinished::decode(reader)?);
        }
        reader.ensure(state.window_start >= 0).map(|()| state)
    }
}
