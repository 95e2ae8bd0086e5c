//! One transactional id as a pure state machine: its producer, and its latest transaction (KIP-98, KIP-360, KIP-890).
//!
//! Must never: change state when it rejects a request, take back a decision, or forget one before all its
//! markers are written.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;

use chronik_log::{Marker, NewMarker, Outcome, ProducerEpoch};
use kafka_protocol::ResponseError::{self, InvalidProducerIdMapping, InvalidTxnState, ProducerFenced};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// Partitions, by the name of their topic and their index.
pub type Partitions = BTreeSet<(String, i32)>;

/// The protocol that a request speaks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Protocol {
    /// The producer adds partitions before it writes to them, and keeps its epoch from one transaction to the next.
    Older,
    /// `transaction.version` 2: writing adds a partition, and each transaction has an epoch of its own (KIP-890).
    Version2,
}

/// Where a transactional id stands.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Phase {
    /// Its producer has not begun a transaction yet.
    Empty,
    /// A transaction is open.
    Ongoing,
    /// The last transaction is decided.
    Decided(Outcome),
}

/// Why a request has changed nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rejection {
    /// The client receives this error.
    Error(ResponseError),
    /// The markers of the last transaction have to be written first.
    Ending,
    /// It needs a producer id that has never been used.
    NeedsProducerId,
}

impl From<ResponseError> for Rejection {
    fn from(error: ResponseError) -> Self {
        Self::Error(error)
    }
}

/// A transaction that is decided, and of whose markers some may be missing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ending {
    /// The producer that has written it.
    pub producer: ProducerEpoch,
    /// The epoch of its markers.
    pub next_epoch: i16,
    /// The decision.
    pub outcome: Outcome,
    /// See [`Transaction::serial`].
    pub serial: i64,
    /// Where its markers go.
    pub partitions: Partitions,
    /// The ids of those of their topics that existed at the decision. `None` in the records of version 2.6 and earlier.
    pub topic_ids: Option<BTreeMap<String, Uuid>>,
}

impl Ending {
    /// Records the ids of its topics, unless it has them. A later topic can have the same name.
    pub fn identify_topics(&mut self, id_of: impl Fn(&str) -> Option<Uuid>) {
        self.topic_ids.get_or_insert_with(|| {
            let names: BTreeSet<_> = self.partitions.iter().map(|(topic, _)| topic).collect();
            names.into_iter().filter_map(|name| Some((name.clone(), id_of(name)?))).collect()
        });
    }

    /// The marker that a coordinator in this leader epoch sends.
    pub fn marker(&self, coordinator_epoch: i32) -> NewMarker {
        let producer = ProducerEpoch { epoch: self.next_epoch, ..self.producer };
        let marker = Marker { producer, outcome: self.outcome, coordinator_epoch, serial: self.serial };
        NewMarker::Decided { marker, epoch: self.producer.epoch }
    }
}

/// All that is stored of a transactional id.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Transaction {
    /// The one producer that may use the id.
    pub producer: ProducerEpoch,
    /// What that producer was before, as long as it may not have heard of the change.
    pub previous: Option<ProducerEpoch>,
    /// `transaction.timeout.ms`.
    pub timeout_ms: i32,
    /// Where the id stands.
    pub phase: Phase,
    /// The partitions of the open transaction.
    pub partitions: Partitions,
    /// A number that is greater for each transaction than for the one before. See [`chronik_log::marker`].
    pub serial: i64,
    /// When the latest transaction began, in ms since the epoch; −1: there was none.
    pub started_ms: i64,
    /// When the id was last used, in ms since the epoch.
    pub updated_ms: i64,
    /// The transaction whose markers are being written. The next one may be open already.
    pub ending: Option<Ending>,
}

impl Transaction {
    /// An id that is used for the first time. Its first producer gets the epoch 0, by which Flink knows that.
    pub fn new(producer_id: i64, known: Option<ProducerEpoch>, timeout_ms: i32) -> Self {
        Self {
            producer: ProducerEpoch { id: producer_id, epoch: 0 },
            previous: known,
            timeout_ms,
            phase: Phase::Empty,
            partitions: Partitions::new(),
            serial: 0,
            started_ms: -1,
            updated_ms: -1,
            ending: None,
        }
    }

    /// `InitProducerId`: aborts what is open, and fences every earlier producer. A producer that recovers
    /// from an error passes its `known` identity, and is rejected if another one has taken over. `unused` is
    /// a producer id for when the epochs are used up.
    pub fn init(
        &mut self,
        known: Option<ProducerEpoch>,
        timeout_ms: i32,
        unused: Option<i64>,
    ) -> Result<ProducerEpoch, Rejection> {
        if known.is_some_and(|known| known != self.producer) {
            if known != self.previous {
                return Err(ProducerFenced.into());
            }
            if self.phase == Phase::Empty {
                return Ok(self.producer);
            }
        }
        self.decide(Outcome::Abort, self.successor(unused)?)?;
        (self.previous, self.timeout_ms, self.phase) = (known, timeout_ms, Phase::Empty);
        Ok(self.producer)
    }

    /// Adds partitions to the open transaction, or begins one. Returns its serial.
    pub fn add(
        &mut self,
        producer: ProducerEpoch,
        partitions: &Partitions,
        now_ms: i64,
    ) -> Result<i64, Rejection> {
        self.check(producer)?;
        // Within one epoch, a partition that has forgotten the producer could not tell that a marker was sent again.
        if self.ending.as_ref().is_some_and(|ending| ending.producer == producer) {
            return Err(Rejection::Ending);
        }
        if self.phase != Phase::Ongoing {
            // With the clock, serials grow even if the end of the coordinator's log was lost in a disaster.
            self.serial = now_ms.max(self.serial.saturating_add(1));
            (self.phase, self.started_ms, self.previous) = (Phase::Ongoing, now_ms, None);
        }
        self.partitions.extend(partitions.iter().cloned());
        Ok(self.serial)
    }

    /// Returns the serial of the open transaction, if it has all these partitions.
    pub fn verify(&self, producer: ProducerEpoch, partitions: &Partitions) -> Result<i64, ResponseError> {
        self.check(producer)?;
        let has_them = self.phase == Phase::Ongoing && partitions.is_subset(&self.partitions);
        if has_them { Ok(self.serial) } else { Err(InvalidTxnState) }
    }

    /// `EndTxn`. Returns what the producer is from now on.
    pub fn end(
        &mut self,
        producer: ProducerEpoch,
        outcome: Outcome,
        protocol: Protocol,
        unused: Option<i64>,
    ) -> Result<ProducerEpoch, Rejection> {
        if self.previous == Some(producer) {
            return Ok(self.end_again(outcome, protocol)?);
        }
        self.check(producer)?;
        match (self.phase, outcome, protocol) {
            // An abort also has to fence batches that are still on their way, and would begin the transaction.
            (Phase::Ongoing, _, Protocol::Version2) | (_, Outcome::Abort, Protocol::Version2) => {
                self.decide(outcome, self.successor(unused)?)?;
            }
            (Phase::Ongoing, _, Protocol::Older) => self.decide(outcome, producer)?,
            (Phase::Decided(decided), _, Protocol::Older) if decided == outcome => {}
            _ => return Err(InvalidTxnState.into()),
        }
        Ok(self.producer)
    }

    /// Responds to a producer that does not know how its transaction ended: the response was lost, or the
    /// coordinator aborted it.
    fn end_again(&self, outcome: Outcome, protocol: Protocol) -> Result<ProducerEpoch, ResponseError> {
        match (self.phase, outcome, protocol) {
            (Phase::Decided(Outcome::Commit), Outcome::Commit, _)
            | (Phase::Decided(Outcome::Abort), Outcome::Abort, Protocol::Version2) => Ok(self.producer),
            (Phase::Decided(Outcome::Commit), Outcome::Abort, _) => Err(InvalidTxnState),
            _ => Err(ProducerFenced),
        }
    }

    /// Aborts the transaction with this serial without its producer, if it is still open. The producer is fenced, and may recover.
    pub fn abort(&mut self, serial: i64, unused: Option<i64>) -> Result<(), Rejection> {
        if self.phase != Phase::Ongoing || self.serial != serial {
            return Err(InvalidTxnState.into());
        }
        self.decide(Outcome::Abort, self.successor(unused)?)
    }

    /// Whether nothing is open and no marker is missing.
    pub fn is_at_rest(&self) -> bool {
        self.phase != Phase::Ongoing && self.ending.is_none()
    }

    fn check(&self, producer: ProducerEpoch) -> Result<(), ResponseError> {
        if producer == self.producer {
            Ok(())
        } else if producer.id == self.producer.id || self.previous == Some(producer) {
            Err(ProducerFenced)
        } else {
            Err(InvalidProducerIdMapping)
        }
    }

    /// The producer in its next epoch. The greatest epoch is left to the markers that fence the one before it.
    fn successor(&self, unused: Option<i64>) -> Result<ProducerEpoch, Rejection> {
        if self.producer.epoch < i16::MAX - 1 {
            return Ok(ProducerEpoch { epoch: self.producer.epoch + 1, ..self.producer });
        }
        unused.map(|id| ProducerEpoch { id, epoch: 0 }).ok_or(Rejection::NeedsProducerId)
    }

    /// Decides the open transaction, if there is one, and goes on with the producer `next`.
    fn decide(&mut self, outcome: Outcome, next: ProducerEpoch) -> Result<(), Rejection> {
        let (producer, fences) = (self.producer, next != self.producer);
        if self.phase == Phase::Ongoing {
            if self.ending.is_some() {
                return Err(Rejection::Ending);
            }
            let (next_epoch, partitions) =
                (producer.epoch.saturating_add(fences.into()), take(&mut self.partitions));
            let serial = self.serial;
            self.ending = Some(Ending { producer, next_epoch, outcome, serial, partitions, topic_ids: None });
        }
        (self.producer, self.previous, self.phase) =
            (next, fences.then_some(producer), Phase::Decided(outcome));
        Ok(())
    }
}

#[cfg(test)]
mod tests;
