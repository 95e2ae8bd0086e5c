//! One entry in the making: decides which batches and markers get into it.
//!
//! Each is judged against the applied state and what is before it in the entry. Nothing else can be uncommitted at that moment, since the
//! [`accumulator`](super::accumulator) has one round under way at a time. Nothing is on any disk yet.
//!
//! Must never: tell anybody that something is in the log while it is only in this entry.

use std::collections::BTreeMap;

use bytes::Bytes;
use chronik_common::now_ms;

use super::accumulator::{Item, Responder, reply};
use super::{AppendError, AppendedAt, NewBatch};
use chronik_log::transactions::MAX_OPEN;
use chronik_log::{BatchSummary, NewMarker, Participant, PartitionState, Tail, Verdict};

/// The batches of an entry, and those who wait for it.
#[derive(Default)]
pub(super) struct Round {
    pub(super) chunks: Vec<Bytes>,
    pub(super) count: u32,
    pub(super) bytes: usize,
    /// Those who wait, each with what it hears once the entry is committed: the position of its first record in the entry.
    pub(super) answers: Vec<(Result<u32, AppendError>, Responder)>,
    tail: Tail,
    /// The producers whose transactions the entry changes, as they will be.
    participants: BTreeMap<i64, Participant>,
}

impl Round {
    /// Adds the item to the entry, or answers at once.
    pub(super) fn admit(&mut self, state: &PartitionState, term: u64, item: Item, answer: Responder) {
        let (Item::Batch(NewBatch { only_in_term, .. }, _) | Item::Marker(_, only_in_term)) = item;
        // A caller that names a term relies on this: once it has stopped waiting, its batch is no longer appended.
        if only_in_term.is_some_and(|only| only != term || answer.is_closed()) {
            return reply(answer, Err(AppendError::NotLeader));
        }
        match item {
            Item::Batch(batch, registered) => match self.check_transaction(state, &batch.summary, registered)
            {
                Ok(()) => self.admit_batch(state, batch, answer),
                Err(refused) => reply(answer, Err(refused)),
            },
            Item::Marker(marker, _) => self.admit_marker(state, marker, answer),
        }
    }

    fn check_transaction(
        &self,
        state: &PartitionState,
        batch: &BatchSummary,
        registered: Option<i64>,
    ) -> Result<(), AppendError> {
        let known = self.participant(state, batch.producer_id);
        let is_open = known.open_since.is_some();
        if batch.producer_id >= 0 && batch.producer_epoch < known.epoch {
            Err(AppendError::Fenced { epoch: known.epoch })
        } else if !batch.transactional {
            if is_open { Err(AppendError::InTransaction) } else { Ok(()) }
        } else if !known.takes_batch(batch.producer_epoch, registered) {
            Err(AppendError::NotRegistered)
        } else if !is_open && state.transactions().open().len() + self.participants.len() >= MAX_OPEN {
            Err(AppendError::Overloaded)
        } else {
            Ok(())
        }
    }

    fn admit_batch(&mut self, state: &PartitionState, batch: NewBatch, answer: Responder) {
        let NewBatch { bytes, summary, insists, .. } = batch;
        let sequenced = summary.sequenced();
        let id = summary.producer_id;
        let is_unknown =
            || state.producers().get(id).is_none() && self.participant(state, id).open_since.is_none();
        let verdict = match sequenced {
            // Even in a crowded partition: the batch before it is refused whenever the coordinator cannot be asked.
            Some(batch) if summary.transactional && batch.first != 0 && is_unknown() => {
                Verdict::UnknownProducer
            }
            Some(batch) => self.tail.check(state.producers(), &batch),
            None => Verdict::Accept,
        };
        match verdict {
            Verdict::UnknownProducer if !insists => {
                reply(answer, Err(AppendError::OutOfOrderSequence { expected: 0 }));
            }
            Verdict::Accept | Verdict::UnknownProducer => {
                let base = self.take(state, bytes, summary.count, answer);
                if let Some(sequenced) = sequenced {
                    self.tail.push(sequenced, base);
                }
                if summary.transactional {
                    self.participant_mut(state, id).record_batch(summary.producer_epoch, base);
                }
            }
            Verdict::Duplicate { base_offset, .. } => {
                let log_start_offset = state.log_start_offset();
                reply(answer, Ok(AppendedAt { base_offset, log_start_offset }));
            }
            Verdict::DuplicateInFlight { base_offset } => {
                let into = (base_offset - state.high_watermark()) as u32;
                self.answers.push((Ok(into), answer));
            }
            Verdict::OutOfOrder { expected } => {
                reply(answer, Err(AppendError::OutOfOrderSequence { expected }));
            }
            Verdict::Fenced { epoch } => reply(answer, Err(AppendError::Fenced { epoch })),
        }
    }

    fn admit_marker(&mut self, state: &PartitionState, new: NewMarker, answer: Responder) {
        let id = new.producer_id();
        match self.participant(state, id).takes_marker(new) {
            Some(marker) => {
                let offset = self.take(state, marker.encode(now_ms()), 1, answer);
                self.participant_mut(state, id).record_marker(&marker, offset);
            }
            None if self.participants.contains_key(&id) => {
                self.answers.push((Err(AppendError::Ended), answer));
            }
            None => reply(answer, Err(AppendError::Ended)),
        }
    }

    /// Adds a batch of `count` records, and returns its base offset.
    fn take(&mut self, state: &PartitionState, batch: Bytes, count: u32, answer: Responder) -> i64 {
        let base = state.high_watermark() + i64::from(self.count);
        self.answers.push((Ok(self.count), answer));
        self.count += count;
        self.bytes += batch.len();
        self.chunks.push(batch);
        base
    }

    fn participant(&self, state: &PartitionState, id: i64) -> Participant {
        self.participants.get(&id).copied().unwrap_or_else(|| state.transactions().of(id))
    }

    fn participant_mut(&mut self, state: &PartitionState, id: i64) -> &mut Participant {
        self.participants.entry(id).or_insert_with(|| state.transactions().of(id))
    }
}
