//! Builds one proposal: decides which batches and markers go into the next Raft entry.
//!
//! Each is checked against the applied state and all that is [`Uncommitted`] before it: in this entry, and in
//! the entries that the [`proposer`](super::proposer) has in flight. Nothing of the entry is on any disk yet.
//!
//! Must never: report anything as appended while it is uncommitted.

use std::collections::BTreeMap;

use bytes::Bytes;
use chronik_util::invariant;
use chronik_util::now_ms;
use smallvec::SmallVec;

use super::accumulator::{Item, Responder, reply};
use super::{AppendError, AppendedAt, NewBatch};
use chronik_log::transactions::MAX_OPEN;
use chronik_log::{BatchSummary, InFlightBatches, NewMarker, Participant, PartitionState, Verdict};
use chronik_raft::CommitTime;
use chronik_wal::Body;

/// The effects of the entries that are built but not applied yet.
#[derive(Default)]
pub(super) struct Uncommitted {
    /// The offset after the last of them; `None` before the first.
    end: Option<i64>,
    batches_in_flight: InFlightBatches,
    /// The producers whose transactions they change, as they will be, and the offset of the last change.
    participants: BTreeMap<i64, (Participant, i64)>,
}

impl Uncommitted {
    /// The offset after the last batch that was admitted.
    pub(super) fn end(&self) -> Option<i64> {
        self.end
    }

    /// Forgets what the applied state has by now. The high watermark may move at any time.
    fn forget_applied(&mut self, state: &PartitionState) {
        self.batches_in_flight.applied(state.high_watermark());
        self.participants.retain(|_, (_, changed_at)| *changed_at >= state.high_watermark());
    }
}

/// The responses that are due when an entry is committed.
#[derive(Default)]
pub(super) struct PendingResponses {
    /// The offset at which the entry is expected to begin.
    base: i64,
    /// Each waiter, with the result that it gets once the entry is committed.
    waiting: SmallVec<(Result<Expected, AppendError>, Responder), 1>,
}

/// The place of a batch that is not committed yet.
struct Expected {
    /// The offset at which its first record is expected.
    base_offset: i64,
    /// See [`AppendedAt::original_timestamp`].
    original_timestamp: Option<i64>,
}

impl PendingResponses {
    /// Whether no producer waits.
    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Takes over the waiters of this entry or an earlier one.
    pub(super) fn append(&mut self, others: Self) {
        self.waiting.extend(others.waiting);
    }

    /// Sends the outcome of the entry to all waiters.
    pub(super) fn respond(self, entry: Result<AppendedAt, AppendError>) {
        for (expected, responder) in self.waiting {
            let at = |at: AppendedAt| {
                let Expected { base_offset, original_timestamp } = expected?;
                Ok(AppendedAt {
                    base_offset: at.base_offset + base_offset - self.base,
                    original_timestamp,
                    ..at
                })
            };
            reply(responder, entry.and_then(at));
        }
    }
}

/// The batches of an entry, and the producers waiting for it.
pub(super) struct ProposalBuilder<'a> {
    before: &'a mut Uncommitted,
    /// The high watermark at which `before` last forgot what was applied.
    applied: Option<i64>,
    chunks: SmallVec<Bytes, 1>,
    count: u32,
    responses: PendingResponses,
}

impl<'a> ProposalBuilder<'a> {
    /// Begins an entry that follows these, and adds to them what it admits.
    pub(super) fn after(before: &'a mut Uncommitted) -> Self {
        Self {
            before,
            applied: None,
            chunks: SmallVec::new(),
            count: 0,
            responses: PendingResponses::default(),
        }
    }

    /// Returns the entry's number of records and its body, unless it is empty, and the pending responses.
    pub(super) fn finish(mut self) -> (Option<(u32, Body)>, PendingResponses) {
        let body = match self.chunks.len() {
            0 | 1 => self.chunks.pop().map(Body::One),
            _ => Some(Body::Many(self.chunks.into_vec().into())),
        };
        (body.map(|body| (self.count, body)), self.responses)
    }

    /// Adds the item to the entry, or responds at once.
    pub(super) fn admit(&mut self, state: &PartitionState, term: u64, item: Item, responder: Responder) {
        let (Item::Batch(NewBatch { only_in_term, .. }, _) | Item::Marker(_, only_in_term)) = item;
        // A caller that names a term relies on this: once it has stopped waiting, its batch is no longer appended.
        if only_in_term.is_some_and(|only| only != term || responder.is_closed()) {
            return reply(responder, Err(AppendError::NotLeader));
        }
        if self.applied.replace(state.high_watermark()) != Some(state.high_watermark()) {
            self.before.forget_applied(state);
        }
        match item {
            Item::Batch(batch, registered) => match self.check_transaction(state, &batch.summary, registered)
            {
                Ok(()) => self.admit_batch(state, batch, responder),
                Err(rejected) => reply(responder, Err(rejected)),
            },
            Item::Marker(marker, _) => self.admit_marker(state, marker, responder),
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

    fn admit_batch(&mut self, state: &PartitionState, batch: NewBatch, responder: Responder) {
        let NewBatch { bytes, summary, insists, .. } = batch;
        let sequenced = summary.sequenced();
        let id = summary.producer_id;
        let is_unknown =
            || state.producers().get(id).is_none() && self.participant(state, id).open_since.is_none();
        let verdict = match sequenced {
            // This applies even in a partition that evicts producers: the previous batch is rejected whenever
            // the coordinator is unreachable.
            Some(batch) if summary.transactional && batch.first != 0 && is_unknown() => {
                Verdict::UnknownProducer
            }
            Some(batch) => self.before.batches_in_flight.check(state.producers(), &batch),
            None => Verdict::Accept,
        };
        match verdict {
            Verdict::UnknownProducer if !insists => {
                reply(responder, Err(AppendError::OutOfOrderSequence { expected: 0 }));
            }
            Verdict::Accept | Verdict::UnknownProducer => {
                let base = self.take(state, bytes, summary.count, responder);
                if let Some(sequenced) = sequenced {
                    self.before.batches_in_flight.push(sequenced, base, summary.max_timestamp);
                }
                if summary.transactional {
                    self.participant_mut(state, id, base).record_batch(summary.producer_epoch, base);
                }
            }
            Verdict::Duplicate { base_offset, timestamp } => {
                invariant!(
                    base_offset < state.high_watermark(),
                    "a duplicate is acknowledged with offset {base_offset} at the high watermark {}",
                    state.high_watermark()
                );
                let log_start_offset = state.log_start_offset();
                reply(
                    responder,
                    Ok(AppendedAt {
                        base_offset,
                        log_start_offset,
                        original_timestamp: Some(timestamp),
                        commit_time: CommitTime::default(),
                    }),
                );
            }
            Verdict::DuplicateInFlight { base_offset, timestamp } => {
                self.responses
                    .waiting
                    .push((Ok(Expected { base_offset, original_timestamp: Some(timestamp) }), responder));
            }
            Verdict::OutOfOrder { expected } => {
                reply(responder, Err(AppendError::OutOfOrderSequence { expected }));
            }
            Verdict::Fenced { epoch } => reply(responder, Err(AppendError::Fenced { epoch })),
        }
    }

    fn admit_marker(&mut self, state: &PartitionState, new: NewMarker, responder: Responder) {
        let id = new.producer_id();
        match self.participant(state, id).takes_marker(new) {
            Some(marker) => {
                let offset = self.take(state, marker.encode(now_ms()), 1, responder);
                self.participant_mut(state, id, offset).record_marker(&marker, offset);
            }
            None if self.before.participants.contains_key(&id) => {
                self.responses.waiting.push((Err(AppendError::Ended), responder));
            }
            None => reply(responder, Err(AppendError::Ended)),
        }
    }

    /// Adds a batch of `count` records, and returns its base offset.
    fn take(&mut self, state: &PartitionState, batch: Bytes, count: u32, responder: Responder) -> i64 {
        let base = self.before.end.unwrap_or_else(|| state.high_watermark());
        self.before.end = Some(base + i64::from(count));
        self.responses.base = base - i64::from(self.count);
        self.responses
            .waiting
            .push((Ok(Expected { base_offset: base, original_timestamp: None }), responder));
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
