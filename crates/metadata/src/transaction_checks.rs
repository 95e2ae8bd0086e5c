//! The transactions that recoveries may have split. The result of each check is stored, because the coordinators
//! soon rewrite the logs from which it follows.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::{BrokerId, MetadataImage, Outcome, Partition, Recovery, TIMELINE_LEVEL, TRANSACTION_STATE};

/// For how long health reports a recovery, in milliseconds. An older one is not checked.
pub const LOSS_REPORTED_MS: i64 = 7 * 24 * 60 * 60 * 1000;
/// How many checks with findings are kept besides the latest one.
const MAX_EARLIER: usize = 3;

/// A comparison of recovered partitions with the logs of the transaction coordinators.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TransactionCheck {
    /// The time of the last recovery that it covers, in milliseconds since 1970.
    pub recovered_ms: i64,
    /// The node that has logged the whole result.
    pub node: BrokerId,
    /// How many producers may have incomplete transactions.
    pub producer_count: u64,
    /// Descriptions of the first of them.
    pub producers: Vec<String>,
    /// How many group offsets those transactions have advanced.
    pub rewind_count: u64,
    /// The first of these offsets.
    pub rewinds: Vec<Rewind>,
}

/// A group's offset from before the transactions that may be incomplete.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rewind {
    /// The consumer group.
    pub group: String,
    /// The topic that it reads.
    pub topic: String,
    /// The partition.
    pub partition: i32,
    /// The offset; `None` if the coordinator's log has none from that time.
    pub offset: Option<i64>,
}

impl MetadataImage {
    /// The recent checks, the oldest first.
    pub fn transaction_checks(&self) -> &[TransactionCheck] {
        &self.transaction_checks
    }

    /// The partition's recovery, if its effect on transactions has yet to be checked.
    pub fn unchecked_recovery<'p>(&self, partition: &'p Partition, now_ms: i64) -> Option<&'p Recovery> {
        partition.recovery.as_ref().filter(|recovery| {
            recovery.at_ms > self.checked_until_ms().max(now_ms.saturating_sub(LOSS_REPORTED_MS))
                && self.level >= TIMELINE_LEVEL
                && self.topic(TRANSACTION_STATE).is_some()
                && !self.is_linked(partition.group)
        })
    }

    fn checked_until_ms(&self) -> i64 {
        self.transaction_checks.last().map_or(0, |check| check.recovered_ms)
    }

    pub(super) fn record_transaction_check(&mut self, check: TransactionCheck) -> Outcome {
        if check.recovered_ms > self.checked_until_ms() {
            let checks = Arc::make_mut(&mut self.transaction_checks);
            checks.retain(|earlier| earlier.producer_count > 0);
            checks.drain(..checks.len().saturating_sub(MAX_EARLIER));
            checks.push(check);
        }
        Outcome::Recovered
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_finding_survives_a_repeated_check_and_later_ones() {
        let mut image = MetadataImage::new();
        let check = |recovered_ms, producer_count| TransactionCheck {
            recovered_ms,
            producer_count,
            ..TransactionCheck::default()
        };
        for next in [check(1, 5), check(1, 0), check(2, 0), check(3, 0)] {
            image.record_transaction_check(next);
        }
        assert_eq!(image.transaction_checks(), [check(1, 5), check(3, 0)]);
    }
}
