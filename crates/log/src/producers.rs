//! The idempotent producers of a partition (KIP-98). Batches are checked as in Kafka 4, except for the first
//! batch of an unknown producer (see below).
//!
//! The state has the epoch and the last five batches of each producer id. The leader calls
//! [`Producers::check`] before it proposes a batch (through [`InFlightBatches`](super::Tail), which tracks proposed
//! batches). Every replica calls [`Producers::record`] when it applies a batch.
//!
//! The replicas must agree on which producers have expired, so the leader decides that with control entries. In logs of
//! earlier versions they also expire by the time of the log, which follows the timestamps of the batches. After days
//! without a batch, that time passes a day within seconds. So the leader stops it before its first idempotent batch.
//!
//! An unknown producer must begin with sequence number 0. Another number is accepted only when the producer
//! resends the same batch with nothing before it. The reason is that clients send several batches before the
//! first is acknowledged. The first may be rejected (too few replicas in sync, no leader yet), and the second
//! may arrive after the cause has gone. If the second were accepted, the first would be permanently out of
//! sequence, and the Java client would retry it until its delivery timeout.
//!
//! A producer may also continue after the partition has forgotten it, or after the topic was deleted and
//! created again. Then no earlier batch will come, however often this one is sent, so it is accepted in the
//! end. In a partition with so many producers that some are forgotten all the time, no producer has to
//! resend. Kafka accepts any number at once (and within transactions only 0, KIP-890); its ISR does not come
//! back as fast.

mod table;

use bytes::BytesMut;
use chronik_util::invariant;
use smallvec::SmallVec;

use self::table::Table;
use super::batch::advance_sequence;
use super::transactions::{Participant, Transactions};
use super::wire::{DecodeError, Reader, put_i64, put_u64};

/// The number of batches remembered per producer, which is as many as a client may have in flight
/// (`max.in.flight.requests.per.connection`).
pub const REMEMBERED_BATCHES: usize = 5;
/// The maximum number of producers remembered per partition. Beyond it, those that
/// wrote longest ago are dropped.
pub const MAX_PRODUCERS: usize = 4096;
/// How many extra producers are evicted when the limit is exceeded, so that the search for the oldest is not
/// needed at every append.
const EVICTED_AT_ONCE: usize = MAX_PRODUCERS / 8;
/// How many producers are left after that. With this many, an unknown producer was probably known once and dropped.
const KEPT_AFTER_EVICTION: usize = MAX_PRODUCERS - EVICTED_AT_ONCE;
/// The default and maximum of `producer.id.expiration.ms`.
pub const EXPIRATION_MS: i64 = 24 * 60 * 60 * 1000;

/// The most that one batch may advance the time of the log. Timestamps come from producers: a single one from a wrong
/// clock must not expire all producers. A day of real time still passes within 144 batches.
const MAX_CLOCK_STEP_MS: i64 = 10 * 60 * 1000;

/// The time of a log whose clock is stopped. No timestamp is later.
const STOPPED: i64 = i64::MAX;

/// The fields of a batch that the idempotence check needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Sequenced {
    /// Producer id, not negative.
    pub producer_id: i64,
    /// Producer epoch.
    pub epoch: i16,
    /// Sequence number of the first record.
    pub first: i32,
    /// Sequence number of the last record.
    pub last: i32,
}

/// Whether a batch may be appended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// The batch may be appended.
    Accept,
    /// The batch is in the log already. Respond with the offset and timestamp of the first attempt.
    Duplicate {
        /// Its base offset.
        base_offset: i64,
        /// Its greatest timestamp, in ms since the epoch.
        timestamp: i64,
    },
    /// The batch has been proposed and is not committed yet. Respond when its offset is committed, not
    /// before.
    DuplicateInFlight {
        /// The base offset that it will have.
        base_offset: i64,
        /// Its greatest timestamp, in ms since the epoch.
        timestamp: i64,
    },
    /// Batches before this one are missing: `OUT_OF_ORDER_SEQUENCE_NUMBER` (45).
    OutOfOrder {
        /// The sequence number that would be next.
        expected: i32,
    },
    /// The producer is unknown and does not begin with 0: batches before this one may be in flight. Accept
    /// the batch only if the producer resends it with nothing before it.
    UnknownProducer,
    /// A newer instance of the producer, with a higher epoch, has written: `INVALID_PRODUCER_EPOCH` (47).
    Fenced {
        /// The epoch of that instance.
        epoch: i16,
    },
}

/// A batch in the log, as remembered.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Remembered {
    /// Sequence number of the first record.
    pub first: i32,
    /// Sequence number of the last record.
    pub last: i32,
    /// Base offset.
    pub base_offset: i64,
    /// Greatest timestamp, in ms since the epoch; −1: none.
    pub timestamp: i64,
}

/// The state of one producer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Producer {
    epoch: i16,
    /// Time of the log at its last batch.
    seen_ms: i64,
    /// The remembered batches, oldest first. A short-lived producer often has only one.
    batches: SmallVec<Remembered, 1>,
}

impl Producer {
    fn new(epoch: i16) -> Self {
        Self { epoch, seen_ms: 0, batches: SmallVec::new() }
    }

    /// Its epoch.
    pub fn epoch(&self) -> i16 {
        self.epoch
    }

    /// Its last batches, oldest first; never empty.
    pub fn batches(&self) -> &[Remembered] {
        &self.batches
    }

    fn last(&self) -> Option<&Remembered> {
        self.batches().last()
    }

    fn is_idle_since(&self, offset: i64, participant: Participant) -> bool {
        participant.open_since.is_none() && self.last().is_none_or(|last| last.base_offset < offset)
    }

    fn push(&mut self, batch: Remembered) {
        match self.batches.len() {
            1 => self.batches.reserve_exact(REMEMBERED_BATCHES - 1),
            REMEMBERED_BATCHES => drop(self.batches.remove(0)),
            _ => {}
        }
        self.batches.push(batch);
    }
}

/// The sequence number that must follow `last`.
pub(super) fn next_sequence(last: i32) -> i32 {
    advance_sequence(last, 1)
}

/// Checks the epoch and the first sequence number of a batch against the newest batch of its producer.
///
/// The rules are those of Kafka's `ProducerAppendInfo`: a lower epoch is fenced, a higher one must begin with 0, and
/// the same one must continue where it was.
pub(super) fn check_order(batch: &Sequenced, epoch: i16, last: i32) -> Verdict {
    let expected = if batch.epoch == epoch { next_sequence(last) } else { 0 };
    if batch.epoch < epoch {
        Verdict::Fenced { epoch }
    } else if batch.first == expected {
        Verdict::Accept
    } else {
        Verdict::OutOfOrder { expected }
    }
}

/// The producers that wrote to the partition and have not expired.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Producers {
    known: Table,
    /// Time of the log: rises with the timestamps of the applied batches. 0 before the first, or [`STOPPED`].
    now_ms: i64,
    /// Time of the log when expired producers were last removed.
    swept_ms: i64,
}

impl Producers {
    /// Checks a batch against the applied ones.
    pub fn check(&self, batch: &Sequenced) -> Verdict {
        let Some(producer) = self.known.get(batch.producer_id) else {
            let begins = batch.first == 0 || self.known.len() >= KEPT_AFTER_EVICTION;
            return if begins { Verdict::Accept } else { Verdict::UnknownProducer };
        };
        if let Some(original) = self.duplicate_of(batch) {
            return Verdict::Duplicate { base_offset: original.base_offset, timestamp: original.timestamp };
        }
        producer.last().map_or(Verdict::Accept, |last| check_order(batch, producer.epoch, last.last))
    }

    /// The remembered batch with the same epoch and sequence numbers.
    pub fn duplicate_of(&self, batch: &Sequenced) -> Option<&Remembered> {
        let producer = self.known.get(batch.producer_id).filter(|known| known.epoch == batch.epoch)?;
        producer.batches().iter().find(|known| (known.first, known.last) == (batch.first, batch.last))
    }

    /// Records a batch that is in the log. Returns whether it was in order; its records stay in the log in any case.
    ///
    /// Every replica treats a batch that was not in order in the same way: a fenced one and a duplicate leave
    /// the producer as it is; one after a gap becomes the producer's newest batch. The first sequence number
    /// of an unknown producer counts as in order, since the producer may have resent the batch.
    ///
    /// Other producers may be forgotten, but none that has one of the open `transactions`.
    pub fn record(
        &mut self,
        batch: &Sequenced,
        base_offset: i64,
        timestamp: i64,
        transactions: &Transactions,
    ) -> bool {
        let is_spared = |id: i64| transactions.of(id).open_since.is_some();
        let verdict = self.check(batch);
        self.pass_time(timestamp, is_spared);
        if matches!(verdict, Verdict::Fenced { .. } | Verdict::Duplicate { .. }) {
            return false;
        }
        self.known.update(batch.producer_id, |producer| {
            if producer.epoch != batch.epoch {
                *producer = Producer::new(batch.epoch);
            }
            producer.seen_ms = self.now_ms;
            producer.push(Remembered { first: batch.first, last: batch.last, base_offset, timestamp });
        });
        self.evict_if_full(is_spared);
        matches!(verdict, Verdict::Accept | Verdict::UnknownProducer)
    }

    /// Whether a producer has neither an open transaction nor a batch from `offset` on.
    pub fn any_idle_since(&self, offset: i64, transactions: &Transactions) -> bool {
        self.iter().any(|(id, producer)| producer.is_idle_since(offset, transactions.of(id)))
    }

    /// Forgets all such producers.
    pub(super) fn expire(&mut self, offset: i64, transactions: &Transactions) {
        self.known.retain(|id, producer| !producer.is_idle_since(offset, transactions.of(id)));
    }

    /// Whether the timestamps of batches can still expire producers.
    pub fn has_running_clock(&self) -> bool {
        self.now_ms != STOPPED
    }

    pub(super) fn stop_clock(&mut self) {
        self.now_ms = STOPPED;
    }

    /// The base offsets of the batches that may be sent again.
    pub fn remembered(&self) -> impl Iterator<Item = i64> {
        self.iter().flat_map(|(_, producer)| producer.batches().iter().map(|batch| batch.base_offset))
    }

    /// Number of producers remembered.
    pub fn len(&self) -> usize {
        self.known.len()
    }

    /// The memory that the producers take.
    pub fn bytes(&self) -> usize {
        self.known.bytes()
    }

    /// Whether there are so many producers that new ones replace the oldest.
    pub fn is_full(&self) -> bool {
        self.len() >= KEPT_AFTER_EVICTION
    }

    /// Whether no producer is remembered.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the state of a producer.
    pub fn get(&self, producer_id: i64) -> Option<&Producer> {
        self.known.get(producer_id)
    }

    /// All producers, by id (`DescribeProducers`).
    pub fn iter(&self) -> impl Iterator<Item = (i64, &Producer)> {
        self.known.iter()
    }

    fn pass_time(&mut self, timestamp: i64, is_spared: impl Fn(i64) -> bool) {
        if timestamp <= self.now_ms {
            return;
        }
        if self.now_ms == 0 {
            // Producers that wrote before the first timestamp count as having written now.
            self.known.set_all_seen(timestamp);
            (self.now_ms, self.swept_ms) = (timestamp, timestamp);
        }
        self.now_ms = timestamp.min(self.now_ms.saturating_add(MAX_CLOCK_STEP_MS));
        if self.now_ms.saturating_sub(self.swept_ms) >= MAX_CLOCK_STEP_MS {
            self.swept_ms = self.now_ms;
            let oldest = self.now_ms.saturating_sub(EXPIRATION_MS);
            self.known.retain(|id, producer| producer.seen_ms > oldest || is_spared(id));
        }
    }

    /// Drops the producers that wrote longest ago if there are too many: [`KEPT_AFTER_EVICTION`] stay.
    fn evict_if_full(&mut self, is_spared: impl Fn(i64) -> bool) {
        if self.known.len() <= MAX_PRODUCERS {
            return;
        }
        let last_offset = |(id, producer): (i64, &Producer)| {
            if is_spared(id) { i64::MAX } else { producer.last().map_or(-1, |last| last.base_offset) }
        };
        let mut offsets: Vec<i64> = self.known.iter().map(last_offset).collect();
        let (_, newest_to_go, _) = offsets.select_nth_unstable(EVICTED_AT_ONCE);
        let newest_to_go = *newest_to_go;
        self.known.retain(|id, producer| last_offset((id, producer)) > newest_to_go);
        invariant!(self.len() <= MAX_PRODUCERS, "{} producers remain after an eviction", self.len());
    }

    pub(super) fn encode(&self, out: &mut BytesMut) {
        put_i64(out, self.now_ms);
        put_i64(out, self.swept_ms);
        put_u64(out, self.len() as u64);
        for (id, producer) in self.iter() {
            put_i64(out, id);
            encode_producer(producer, out);
        }
    }

    pub(super) fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        reader.part("the producers");
        let (now_ms, swept_ms) = (reader.i64()?, reader.i64()?);
        let mut producers = Self { known: Table::default(), now_ms, swept_ms };
        for _ in 0..reader.count(MAX_PRODUCERS)? {
            let id = reader.i64()?;
            let producer = decode_producer(reader)?;
            reader.ensure(id >= 0 && producers.get(id).is_none())?;
            producers.known.update(id, |new| *new = producer);
        }
        Ok(producers)
    }
}

fn encode_producer(producer: &Producer, out: &mut BytesMut) {
    put_i64(out, producer.epoch.into());
    put_i64(out, producer.seen_ms);
    put_u64(out, producer.batches().len() as u64);
    for batch in producer.batches() {
        put_i64(out, batch.first.into());
        put_i64(out, batch.last.into());
        put_i64(out, batch.base_offset);
        put_i64(out, batch.timestamp);
    }
}

fn decode_producer(reader: &mut Reader<'_>) -> Result<Producer, DecodeError> {
    let mut producer = Producer::new(reader.narrow()?);
    producer.seen_ms = reader.i64()?;
    for _ in 0..reader.count(REMEMBERED_BATCHES)? {
        let (first, last) = (reader.narrow()?, reader.narrow()?);
        let (base_offset, timestamp) = (reader.i64()?, reader.i64()?);
        reader.ensure(first >= 0 && last >= 0 && base_offset >= 0)?;
        producer.push(Remembered { first, last, base_offset, timestamp });
    }
    reader.ensure(producer.epoch >= 0 && !producer.batches.is_empty())?;
    Ok(producer)
}

#[cfg(test)]
mod tests;
