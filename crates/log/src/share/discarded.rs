//! The records that a share group has finished without accepting them.
//!
//! Must never: drop a record from the list without counting it, unless it is to be delivered again.

use std::collections::VecDeque;
use std::ops::Range;

use bytes::{BufMut, BytesMut};
use serde::{Deserialize, Serialize};
use strum::VariantArray;

use crate::range_map::{RangeMap, length};
use crate::wire::{DecodeError, Reader, put_i64, put_offsets, put_u64};

/// The most ranges in a list until it is marked as long.
pub(super) const SHORT_LIST: usize = 1_000;
/// The most ranges in a list that has outgrown that.
pub(super) const LONG_LIST: usize = 10_000;

/// Why records were discarded. The numbers are stored, and the variants must stay in their order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::VariantArray)]
#[serde(rename_all = "snake_case")]
pub enum Cause {
    /// A consumer rejected them.
    Rejected = 0,
    /// They reached the delivery count limit.
    DeliveryLimit = 1,
    /// An operator skipped them.
    Skipped = 2,
    /// They were deleted from the log first.
    Retention = 3,
}

impl Cause {
    pub(super) fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Ok(Self::VARIANTS[reader.count(Self::VARIANTS.len() - 1)?])
    }
}

/// Consecutive records that were discarded for the same cause.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Discarded {
    /// Their offsets.
    pub offsets: Range<i64>,
    /// The cause.
    pub cause: Cause,
    /// How often each was delivered.
    pub delivery_count: i16,
    /// When the last of them was discarded, in ms since the epoch, by the leader's clock.
    pub at_ms: i64,
}

impl Discarded {
    fn precedes(&self, next: &Self) -> bool {
        (self.offsets.end, self.cause, self.delivery_count)
            == (next.offsets.start, next.cause, next.delivery_count)
    }

    pub(super) fn encode(&self, out: &mut BytesMut) {
        put_offsets(out, &self.offsets);
        out.put_u8(self.cause as u8);
        put_i64(out, self.delivery_count.into());
        put_i64(out, self.at_ms);
    }

    pub(super) fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Ok(Self {
            offsets: reader.offsets()?,
            cause: Cause::decode(reader)?,
            delivery_count: reader.narrow()?,
            at_ms: reader.i64()?,
        })
    }
}

/// The newest discarded records, and the number of all.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct DiscardList {
    /// Oldest first.
    pub(super) ranges: VecDeque<Discarded>,
    /// The records that were ever discarded, by cause.
    pub(super) totals: [u64; Cause::VARIANTS.len()],
    /// The records that were dropped from the full list.
    pub(super) unlisted: u64,
    pub(super) is_long: bool,
    /// See [`ShareState::list_id`](super::ShareState::list_id).
    pub(super) id: Option<i64>,
}

impl DiscardList {
    /// Whether two ranges can become one. Those from before the list's id stay apart from later ones.
    fn can_join(id: Option<i64>, first: &Discarded, next: &Discarded) -> bool {
        first.precedes(next) && id.is_none_or(|id| (first.at_ms < id) == (next.at_ms < id))
    }

    pub(super) fn capacity(&self) -> usize {
        if self.is_long { LONG_LIST } else { SHORT_LIST }
    }

    pub(super) fn push(&mut self, mut new: Discarded) {
        let total = &mut self.totals[new.cause as usize];
        *total = total.saturating_add_signed(length(&new.offsets));
        if let Some(last) = self.ranges.pop_back_if(|last| Self::can_join(self.id, last, &new)) {
            new.offsets.start = last.offsets.start;
        }
        self.ranges.push_back(new);
        self.drop_oldest();
    }

    /// The ranges with all adjacent ones joined, each in the place of its newest part.
    pub(super) fn joined(&self) -> VecDeque<Discarded> {
        let mut ranges: Vec<_> = self.ranges.iter().cloned().enumerate().collect();
        ranges.sort_by_key(|(_, range)| range.offsets.start);
        ranges.dedup_by(|(next_place, next), (place, range)| {
            let is_adjacent = Self::can_join(self.id, range, next);
            if is_adjacent {
                (range.offsets.end, range.at_ms) = (next.offsets.end, range.at_ms.max(next.at_ms));
                *place = (*place).max(*next_place);
            }
            is_adjacent
        });
        ranges.sort_by_key(|(place, _)| *place);
        ranges.into_iter().map(|(_, range)| range).collect()
    }

    pub(super) fn offsets(&self) -> RangeMap<()> {
        self.ranges.iter().map(|listed| listed.offsets.clone()).collect()
    }

    pub(super) fn remove(&mut self, offsets: &RangeMap<()>) {
        let rest = self.ranges.iter().flat_map(|listed| {
            offsets.missing(listed.offsets.clone()).map(|offsets| Discarded { offsets, ..*listed })
        });
        self.ranges = rest.collect();
        self.drop_oldest();
    }

    fn drop_oldest(&mut self) {
        for dropped in self.ranges.drain(..self.ranges.len().saturating_sub(self.capacity())) {
            self.unlisted = self.unlisted.saturating_add_signed(length(&dropped.offsets));
        }
    }

    pub(super) fn encode(&self, out: &mut BytesMut) {
        for count in self.totals.into_iter().chain([self.unlisted, self.ranges.len() as u64]) {
            put_u64(out, count);
        }
        self.ranges.iter().for_each(|listed| listed.encode(out));
    }

    pub(super) fn decode(reader: &mut Reader<'_>, is_long: bool) -> Result<Self, DecodeError> {
        Ok(Self {
            totals: [reader.u64()?, reader.u64()?, reader.u64()?, reader.u64()?],
            unlisted: reader.u64()?,
            ranges: reader.list(if is_long { LONG_LIST } else { SHORT_LIST }, Discarded::decode)?,
            is_long,
            id: None,
        })
    }
}
