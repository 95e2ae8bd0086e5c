//! One entry in the making: decides which batches and markers get into it.
//!
//! Each is judged against the applied state and all that is [`Uncommitted`] before it: in this entry, and in the [`rounds`](super::rounds)
//! under way. Nothing of the entry is on any disk yet.
//!
//! Must never: tell anybody that something is in the log while it is uncommitted.

use std::collections::BTreeMap;

use bytes::Bytes;
use chronik_common::now_ms;

use super::accumulator::{Item, Responder, reply};
use super::{AppendError, AppendedAt, NewBatch};
use chronik_log::transactions::MAX_OPEN;
use chronik_log::{BatchSummary, NewMarker, Participant, PartitionState, Tail, Verdict};
use chronik_wal::Body;

/// What the entries change that are made and not applied yet.
#[derive(Default)]
pub(super) struct Uncommitted {
    /// The offset behind the last of them; `None` before the first.
    end: Option<i64>,
    tail: Tail,
    /// The producers whose transactions they change, as they will be, and the offset of the last change.
    participants: BTreeMap<i64, (Participant, i64)>,
}

impl Uncommitted {
    /// The offset behind the last batch that was admitted.
    pub(super) fn end(&self) -> Option<i64> {
        self.end
    }

    /// Forgets what the applied state has by now. The high watermark may move at any time.
    fn forget_applied(&mut self, state: &PartitionState) {
        self.tail.applied(state.high_watermark());
        self.participants.retain(|_, (_, changed_at)| *changed_at >= state.high_watermark());
    }
}

/// Those who wait for an entry.
#[derive(Default)]
pub(super) struct Answers {
    /// The offset at which the entry is expected to begin.
    base: i64,
    /// Each with what it hears once the entry is committed.
    waiting: Vec<(Result<Expected, AppendError>, Responder)>,
}

/// The place of a batch that is not committed yet.
struct Expected {
    /// The offset at which its first record is expected.
    base_offset: i64,
    /// See [`AppendedAt::original_timestamp`].
    original_timestamp: Option<i64>,
}

impl Answers {
    /// Takes over those who wait for this entry or an earlier one.
    pub(super) fn append(&mut self, others: Self) {
        self.waiting.extend(others.waiting);
    }

    /// Tells all what has become of the entry.
    pub(super) fn give(self, entry: Result<AppendedAt, AppendError>) {
        for (expected, answer) in self.waiting {
            let at = |at: AppendedAt| {
                let Expected { base_offset, original_timestamp } = expected?;
                Ok(AppendedAt {
                    base_offset: at.base_offset + base_offset - self.base,
                    original_timestamp,
                    ..at
                })
            };
            reply(answer, entry.and_then(at));
        }
    }
}

/// The batches of an entry, and those who wait for it.
pub(super) struct Round<'a> {
    before: &'a mut Uncommitted,
    /// The high watermark at which `before` last forgot what was applied.
    applied: Option<i64>,
    chunks: Vec<Bytes>,
    count: u32,
    answers: Answers,
}

impl<'a> Round<'a> {
    /// Begins an entry that follows these, and adds to them what it admits.
    pub(super) fn behind(before: &'a mut Uncommitted) -> Self {
        Self { before, applied: None, chunks: Vec::new(), count: 0, answers: Answers::default() }
    }

    /// Returns the entry's number of records and its body, unless it is empty, and those who wait.
    pub(super) fn finish(mut self) -> (Option<(u32, Body)>, Answers) {
        let body = match self.chunks.len() {
            0 | 1 => self.chunks.pop().map(Body::One),
            _ => Some(Body::Many(self.chunks.into())),
        };
        (body.map(|body| (self.count, body)), self.answers)
    }

    /// Adds the item to the entry, or answers at once.
    pub(super) fn admit(&mut self, state: &PartitionState, term: u64, item: Item, answer: Responder) {
        let (Item::Batch(NewBatch { only_in_term, .. }, _) | Item::Marker(_, only_in_term)) = item;
        // A caller that names a term relies on this: once it has stopped waiting, its batch is no longer appended.
        if only_in_term.is_some_and(|only| only != term || answer.is_closed()) {
            return reply(answer, Err(AppendError::NotLeader));
        }
        if self.applied.replace(state.high_watermark()) != Some(state.high_watermark()) {
            self.before.forget_applied(state);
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
        } else if !is_open && state.transactions().open().len() + self.before.participants.len() >= MAX_OPEN {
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
            Some(batch) => self.before.tail.check(state.producers(), &batch),
            None => Verdict::Accept,
        };
        match verdict {
            Verdict::UnknownProducer if !insists => {
                reply(answer, Err(AppendError::OutOfOrderSequence { expected: 0 }));
            }
            Verdict::Accept | Verdict::UnknownProducer => {
                let base = self.take(state, bytes, summary.count, answer);
                if let Some(sequenced) = sequenced {
                    self.before.tail.push(sequenced, base, summary.max_timestamp);
                }
                if summary.transactional {
                    self.participant_mut(state, id, base).record_batch(summary.producer_epoch, base);
                }
            }
            Verdict::Duplicate { base_offset, timestamp } => {
                let log_start_offset = state.log_start_offset();
                reply(
                    answer,
                    Ok(AppendedAt { base_offset, log_start_offset, original_timestamp: Some(timestamp) }),
                );
            }
            Verdict::DuplicateInFlight { base_offset, timestamp } => {
                self.answers
                    .waiting
                    .push((Ok(Expected { base_offset, original_timestamp: Some(timestamp) }), answer));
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
                self.participant_mut(state, id, offset).record_marker(&marker, offset);
            }
            None if self.before.participants.contains_key(&id) => {
                self.answers.waiting.push((Err(AppendError::Ended), answer));
            }
            None => reply(answer, Err(AppendError::Ended)),
        }
    }

    /// Adds a batch of `count` records, and returns its base offset.
    fn take(&mut self, state: &PartitionState, batch: Bytes, count: u32, answer: Responder) -> i64 {
        let base = self.before.end.unwrap_or_else(|| state.high_watermark());
        self.before.end = Some(base + i64::from(count));
        self.answers.base = base - i64::from(self.count);
        self.answers.waiting.push((Ok(Expected { base_offset: base, original_timestamp: None }), answer));
        self.count += count;
        self.chunks.push(batch);
        base
    }

    fn participant(&self, state: &PartitionState, id: i64) -> Participant {
        self.before.participants.get(&id).map_or_else(|| state.transactions().of(id), |(known, _)| *known)
    }

    /// The producer, to be changed by what is at `offset`.
    fn participant_mut(&mut self, state: &PartitionState, id: i64, offset: i64) -> &mut Participant {
        let (known, changed_at) =
            self.before.participants.entry(id).or_insert_with(|| (state.transactions().of(id), offset));
        *changed_at = offset;
        known
    }
}
