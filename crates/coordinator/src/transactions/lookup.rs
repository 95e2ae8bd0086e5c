//! Finds the outcome of a transaction in the coordinator's log, for a partition that may have lost its marker.
//!
//! Batches carry no serial. The open transaction is the first one of its producer and epoch that names the
//! partition, after that of the partition's last marker.
//!
//! Must never: report a commit that may be that of another transaction.

use std::collections::BTreeMap;

use chronik_log::{NewMarker, Outcome, ProducerEpoch};
use serde::{Deserialize, Serialize};

use super::transaction::{Partitions, Phase, Transaction};

/// A transaction that is open at the end of a recovered log.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct InDoubt {
    /// Its producer.
    pub producer: ProducerEpoch,
    /// The topic and the partition.
    pub partition: (String, i32),
    /// The serial of the producer's last marker there; 0 if there is none, or the partition has forgotten it.
    pub last_serial: i64,
    /// When the partition was recovered, in ms since the epoch.
    pub recovered_ms: i64,
}

/// The state of such a transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Verdict {
    /// It was committed, with this marker.
    Committed(NewMarker),
    /// It was aborted.
    Aborted,
    /// It is, or may be, the open transaction with this serial.
    Open(i64),
    /// The log does not identify it.
    Unknown,
}

/// The search for one transaction.
pub struct Lookup {
    doubt: InDoubt,
    /// Whether the log has every transaction that it can be.
    is_complete: bool,
    /// These transactions, by serial.
    candidates: BTreeMap<i64, Verdict>,
}

impl Lookup {
    /// Begins a search.
    pub fn new(doubt: InDoubt) -> Self {
        Self { doubt, is_complete: false, candidates: BTreeMap::new() }
    }

    /// Adds the next record of the log.
    pub fn add(&mut self, state: &Transaction) {
        let InDoubt { producer, ref partition, last_serial, recovered_ms } = self.doubt;
        let fits = |by: ProducerEpoch, serial: i64, partitions: &Partitions| {
            by == producer && serial > last_serial && partitions.contains(partition)
        };
        self.is_complete |= state.producer.id == producer.id
            && (state.serial <= last_serial
                || state.producer.epoch < producer.epoch
                || (state.producer == producer && state.phase == Phase::Empty));
        if let Some(ending) = &state.ending
            && fits(ending.producer, ending.serial, &ending.partitions)
            && (ending.serial <= recovered_ms || self.candidates.contains_key(&ending.serial))
        {
            let verdict = match ending.outcome {
                Outcome::Commit => Verdict::Committed(ending.marker(0)),
                Outcome::Abort => Verdict::Aborted,
            };
            // A commit that ends its epoch was the only transaction in it (KIP-890).
            self.is_complete |= ending.outcome == Outcome::Commit && ending.next_epoch > producer.epoch;
            self.candidates.insert(ending.serial, verdict);
        }
        if state.phase == Phase::Ongoing
            && fits(state.producer, state.serial, &state.partitions)
            && state.started_ms <= recovered_ms
        {
            self.candidates.insert(state.serial, Verdict::Open(state.serial));
        } else if state.producer.id == producer.id {
            // The log has a gap if a transaction is no longer open and has no decision.
            if let Some(last @ Verdict::Open(_)) = self.candidates.values_mut().next_back() {
                *last = Verdict::Unknown;
            }
        }
    }

    /// The result, after the last record.
    pub fn verdict(&self) -> Verdict {
        let mut all = self.candidates.values().copied();
        let Some(first) = all.next() else { return Verdict::Unknown };
        let agrees = |other| std::mem::discriminant(&other) == std::mem::discriminant(&first);
        let is_certain = self.is_complete && (self.doubt.last_serial > 0 || all.clone().all(agrees));
        match (first, all.next_back()) {
            (Verdict::Open(_), Some(_)) => Verdict::Unknown,
            _ if is_certain => first,
            (open @ Verdict::Open(_), None) | (_, Some(open @ Verdict::Open(_))) => open,
            _ => Verdict::Unknown,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::transactions::Protocol;
    use Outcome::{Abort, Commit};

    /// Looks a transaction up in a log without its first `trimmed` records. The serials are 10, 20 and so on, and
    /// the partition is recovered at the time 35.
    fn verdict(
        protocol: Protocol,
        outcomes: &[Option<Outcome>],
        last_serial: i64,
        trimmed: usize,
    ) -> Verdict {
        let (mut state, partition) = (Transaction::new(1, None, 1000), ("a".to_owned(), 0));
        let (producer, mut log) = (state.producer, vec![state.clone()]);
        for (number, outcome) in (1..).zip(outcomes) {
            state.add(state.producer, &[partition.clone()].into(), 10 * number).unwrap();
            log.push(state.clone());
            if let Some(outcome) = outcome {
                state.end(state.producer, *outcome, protocol, None).unwrap();
                log.push(state.clone());
                state.ending = None;
            }
        }
        let mut lookup = Lookup::new(InDoubt { producer, partition, last_serial, recovered_ms: 35 });
        for state in &log[trimmed..] {
            lookup.add(state);
        }
        lookup.verdict()
    }

    #[test]
    fn the_outcome_is_that_of_the_transaction_after_the_last_marker() {
        let outcomes = [Commit, Abort, Commit, Commit].map(Some);
        assert_eq!(verdict(Protocol::Older, &outcomes, 10, 0), Verdict::Aborted);
        assert!(matches!(verdict(Protocol::Older, &outcomes, 20, 0), Verdict::Committed(_)));
        assert_eq!(verdict(Protocol::Older, &[Some(Commit), None], 10, 0), Verdict::Open(20));
        assert!(matches!(verdict(Protocol::Version2, &outcomes, 0, 2), Verdict::Committed(_)));
    }

    #[test]
    fn a_commit_that_may_be_of_another_transaction_proves_nothing() {
        let outcomes = [Commit, Abort, Commit, Commit].map(Some);
        for (last_serial, trimmed) in [(10, 5), (0, 0), (30, 0)] {
            assert_eq!(verdict(Protocol::Older, &outcomes, last_serial, trimmed), Verdict::Unknown);
        }
    }
}
