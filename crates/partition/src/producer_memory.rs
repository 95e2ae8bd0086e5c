//! The memory of the producer state of all replicas on a node.
//!
//! At the limit, a leader rejects new producers with a retriable error until others have expired.
//!
//! Must never: forget a producer. Replicas do that only through the log, so that they detect the same duplicates.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use chronik_limits::{self as limits, LastRejection, Usage};
use chronik_log::PartitionState;

use super::LivePartition;
use super::accumulator::Item;

/// A partition with at most this many producers always accepts another. The limit then spares ordinary applications.
const ORDINARY_PRODUCERS: usize = 100;

/// The budget of a node.
pub struct ProducerMemory {
    used: AtomicUsize,
    max: AtomicUsize,
    rejection: LastRejection,
}

impl Default for ProducerMemory {
    fn default() -> Self {
        Self {
            used: AtomicUsize::new(0),
            max: AtomicUsize::new(usize::MAX),
            rejection: LastRejection::default(),
        }
    }
}

impl ProducerMemory {
    /// Sets the limit, in bytes.
    pub fn set_limit(&self, bytes: usize) {
        self.max.store(bytes, Relaxed);
    }

    /// The usage of the limit.
    pub fn usage(&self) -> Usage {
        limits::PRODUCER_STATE_BYTES
            .usage(self.used.load(Relaxed), self.max.load(Relaxed))
            .reached_by(&self.rejection)
    }

    /// Whether the item would add a producer for which there is no memory.
    pub(super) fn rejects(&self, state: &PartitionState, item: &Item) -> bool {
        let (Item::Batch(batch, _), producers) = (item, state.producers()) else { return false };
        let rejects = self.used.load(Relaxed) >= self.max.load(Relaxed)
            && producers.len() > ORDINARY_PRODUCERS
            && !producers.is_full()
            && batch.summary.sequenced().is_some_and(|batch| producers.get(batch.producer_id).is_none());
        if rejects {
            self.rejection.record();
        }
        rejects
    }
}

impl LivePartition {
    /// Sets this replica's part of the node's total.
    pub(super) fn count_producer_bytes(&self, bytes: usize) {
        let before = self.producer_bytes.swap(bytes, Relaxed);
        if bytes != before {
            self.node.producer_memory.used.fetch_add(bytes.wrapping_sub(before), Relaxed);
        }
    }
}

impl Drop for LivePartition {
    fn drop(&mut self) {
        self.count_producer_bytes(0);
    }
}
