//! The transactions of a partition: which are open, and which were aborted (KIP-98, KIP-890).
//!
//! All of it follows from the committed entries. So every replica knows the last stable offset and can serve `read_committed`, and a new
//! leader has nothing to recover.
//!
//! Must never: let a batch open a transaction whose marker is in the log already, or let a marker end a transaction that it is not for.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use bytes::BytesMut;
use chronik_util::invariant;

use super::marker::{Marker, NewMarker, Outcome, ProducerEpoch};
use super::producers::MAX_PRODUCERS;
use super::wire::{DecodeError, Reader, put_i64, put_u64};

/// The maximum number of open transactions in a partition. Their producers are never evicted, and other
/// producers need capacity too.
pub const MAX_OPEN: usize = MAX_PRODUCERS / 2;

/// What a partition knows of a producer that takes part in transactions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Participant {
    /// The greatest epoch of its batches and markers.
    pub epoch: i16,
    /// The first offset of its open transaction.
    pub open_since: Option<i64>,
    /// The base offset of its last batch or marker; −1 once it has expired.
    pub last_batch: i64,
    /// The coordinator epoch of its last marker; −1: it has none.
    pub coordinator_epoch: i32,
    /// The serial of its last marker.
    pub ended: i64,
}

impl Default for Participant {
    fn default() -> Self {
        Self { epoch: -1, open_since: None, last_batch: -1, coordinator_epoch: -1, ended: 0 }
    }
}

impl Participant {
    /// Whether it has an open transaction in this epoch.
    pub fn is_open_in(&self, epoch: i16) -> bool {
        self.open_since.is_some() && self.epoch == epoch
    }

    fn is_idle_since(&self, offset: i64) -> bool {
        self.open_since.is_none() && (0..offset).contains(&self.last_batch)
    }

    /// Whether a transactional batch may follow. `registered` is the serial of the transaction to which the
    /// coordinator has added this partition, if the coordinator was contacted. That transaction's marker may
    /// have overtaken the batch.
    pub fn takes_batch(&self, epoch: i16, registered: Option<i64>) -> bool {
        match registered {
            Some(serial) if serial <= self.ended => false,
            Some(_) if self.open_since.is_none() => epoch >= self.epoch,
            _ => self.is_open_in(epoch),
        }
    }

    /// Returns the marker to append; `None` if its transaction has ended here already.
    pub fn takes_marker(&self, new: NewMarker) -> Option<Marker> {
        match new {
            NewMarker::Decided { marker, epoch } => {
                (marker.serial > self.ended && epoch >= self.epoch).then_some(marker)
            }
            NewMarker::Abandoned { producer_id: id, last_batch } => {
                (self.open_since.is_some() && self.last_batch == last_batch).then_some(Marker {
                    producer: ProducerEpoch { id, epoch: self.epoch },
                    outcome: Outcome::Abort,
                    coordinator_epoch: self.coordinator_epoch,
                    serial: self.ended,
                })
            }
        }
    }

    /// Records a transactional batch at this base offset. Returns the first offset of its transaction.
    pub fn record_batch(&mut self, epoch: i16, offset: i64) -> i64 {
        (self.epoch, self.last_batch) = (self.epoch.max(epoch), offset);
        *self.open_since.get_or_insert(offset)
    }

    /// Records a marker at this offset. Returns the first offset of the transaction that it ends, if that has records here.
    pub fn record_marker(&mut self, marker: &Marker, offset: i64) -> Option<i64> {
        (self.epoch, self.last_batch) = (self.epoch.max(marker.producer.epoch), offset);
        (self.ended, self.coordinator_epoch) = (self.ended.max(marker.serial), marker.coordinator_epoch);
        self.open_since.take()
    }
}

/// A transaction that was aborted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Aborted {
    /// Producer id.
    pub producer_id: i64,
    /// The offset of its first record.
    pub first: i64,
    /// The offset of its marker.
    pub marker: i64,
    /// The last stable offset before its marker: neither this transaction nor any that ends later begins before that.
    stable: i64,
}

/// The transactions of a partition.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Transactions {
    participants: BTreeMap<i64, Participant>,
    /// The producers of the open transactions, by first offset.
    open: BTreeMap<i64, i64>,
    /// In the order of their markers.
    aborted: VecDeque<Aborted>,
}

impl Transactions {
    /// Whether the partition knows nothing of any transaction.
    pub fn is_empty(&self) -> bool {
        self.participants.is_empty() && self.aborted.is_empty()
    }

    /// What is known of a producer.
    pub fn of(&self, producer_id: i64) -> Participant {
        self.participants.get(&producer_id).copied().unwrap_or_default()
    }

    /// All producers that are remembered and have not expired, by id.
    pub fn participants(&self) -> impl Iterator<Item = i64> {
        self.participants.iter().filter(|(_, known)| known.last_batch >= 0).map(|(id, _)| *id)
    }

    /// All producers that are remembered, by id. Those that have expired keep their last serial.
    pub fn remembered(&self) -> impl Iterator<Item = (i64, Participant)> {
        self.participants.iter().map(|(id, known)| (*id, *known))
    }

    /// Whether a producer has not expired, and has neither an open transaction nor a marker from `offset` on.
    pub fn any_idle_since(&self, offset: i64) -> bool {
        self.participants.values().any(|known| known.is_idle_since(offset))
    }

    /// Expires all such producers. They are evicted first; until then, their late batches and markers are still rejected.
    pub(super) fn expire(&mut self, offset: i64) {
        for known in self.participants.values_mut().filter(|known| known.is_idle_since(offset)) {
            known.last_batch = -1;
        }
    }

    /// The first offset and the producer id of each open transaction, the oldest first.
    pub fn open(&self) -> impl ExactSizeIterator<Item = (i64, i64)> {
        self.open.iter().map(|(first, producer_id)| (*first, *producer_id))
    }

    /// The aborted transactions that reach into these offsets, in the order of their markers.
    pub fn aborted(&self, offsets: Range<i64>) -> impl Iterator<Item = &Aborted> {
        let Range { start, end } = offsets;
        let later = self.aborted.range(self.aborted.partition_point(|aborted| aborted.marker < start)..);
        later.take_while(move |aborted| aborted.stable < end).filter(move |aborted| aborted.first < end)
    }

    pub(super) fn record_batch(&mut self, producer: ProducerEpoch, offset: i64) {
        let first = self.participants.entry(producer.id).or_default().record_batch(producer.epoch, offset);
        let owner = self.open.insert(first, producer.id).unwrap_or(producer.id);
        invariant!(
            owner == producer.id,
            "the transactions of producers {owner} and {} both begin at offset {first}",
            producer.id
        );
    }

    pub(super) fn record_marker(&mut self, marker: &Marker, offset: i64) {
        let producer_id = marker.producer.id;
        if let Some(first) = self.participants.entry(producer_id).or_default().record_marker(marker, offset) {
            if marker.outcome == Outcome::Abort {
                let stable = self.open().next().map_or(first, |(oldest, _)| oldest);
                let previous = self.aborted.back().map_or(-1, |aborted| aborted.marker);
                invariant!(previous < offset, "an abort marker at offset {offset} follows one at {previous}");
                self.aborted.push_back(Aborted { producer_id, first, marker: offset, stable });
            }
            let owner = self.open.remove(&first);
            invariant!(
                owner == Some(producer_id),
                "a marker of producer {producer_id} ends the transaction at offset {first}, which is not its own"
            );
        }
        self.evict_if_full();
    }

    /// Forgets the aborted transactions that ended before this offset, because their records are gone.
    pub(super) fn forget_aborted(&mut self, below: i64) {
        self.aborted.drain(..self.aborted.partition_point(|aborted| aborted.marker < below));
    }

    /// Forgets the open transactions whose last batch is before this offset.
    pub(super) fn forget_open(&mut self, below: i64) {
        self.participants.retain(|_, known| known.open_since.is_none() || known.last_batch >= below);
        self.open.retain(|_, producer_id| self.participants.contains_key(producer_id));
    }

    /// Forgets the producers without an open transaction whose last marker is before this offset.
    pub(super) fn forget_participants(&mut self, below: i64) {
        self.participants.retain(|_, known| known.open_since.is_some() || known.last_batch >= below);
    }

    /// If there are too many producers, forgets an eighth of them, so that the search is not needed at every marker.
    fn evict_if_full(&mut self) {
        if self.participants.len() - self.open.len() > MAX_PRODUCERS {
            let idle = self.participants.values().filter(|known| known.open_since.is_none());
            let mut offsets: Vec<i64> = idle.map(|known| known.last_batch).collect();
            let oldest_kept = *offsets.select_nth_unstable(MAX_PRODUCERS / 8).1;
            self.forget_participants(oldest_kept.max(0));
        }
    }

    pub(super) fn encode(&self, out: &mut BytesMut) {
        put_u64(out, self.participants.len() as u64);
        for (id, Participant { epoch, open_since, last_batch, coordinator_epoch, ended }) in
            &self.participants
        {
            let open_since = open_since.unwrap_or(-1);
            for value in [*id, (*epoch).into(), open_since, *last_batch, (*coordinator_epoch).into(), *ended]
            {
                put_i64(out, value);
            }
        }
        // There may be many, so they are written as distances, which take few bytes.
        put_u64(out, self.aborted.len() as u64);
        let mut before = 0;
        for &Aborted { producer_id, first, marker, stable } in &self.aborted {
            for value in [producer_id, marker - before, marker - first, first - stable] {
                put_i64(out, value);
            }
            before = marker;
        }
    }

    /// Reads the transactions of a log that ends at `end`.
    pub(super) fn decode(reader: &mut Reader<'_>, end: i64) -> Result<Self, DecodeError> {
        reader.part("the transactions");
        let mut all = Self::default();
        for _ in 0..reader.u64()? {
            let id = reader.i64()?;
            let known = Participant {
                epoch: reader.narrow()?,
                open_since: Some(reader.i64()?).filter(|first| *first >= 0),
                last_batch: reader.i64()?,
                coordinator_epoch: reader.narrow()?,
                ended: reader.i64()?,
            };
            reader.ensure(all.participants.insert(id, known).is_none())?;
            reader.ensure(
                known.open_since.is_none_or(|first| first < end && all.open.insert(first, id).is_none()),
            )?;
        }
        let distance = |reader: &mut Reader<'_>, most: i64| {
            let distance = reader.i64()?;
            reader.ensure((0..=most).contains(&distance)).map(|()| distance)
        };
        let mut marker = 0;
        for _ in 0..reader.u64()? {
            let producer_id = reader.i64()?;
            marker += distance(reader, end - 1 - marker)?;
            let first = marker - distance(reader, marker)?;
            let stable = first - distance(reader, first)?;
            all.aborted.push_back(Aborted { producer_id, first, marker, stable });
        }
        Ok(all)
    }
}

#[cfg(test)]
mod tests;
