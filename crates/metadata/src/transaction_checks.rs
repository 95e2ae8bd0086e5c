//! The transactions that recoveries may have split. The result of each check is stored, because the coordinators
//! soon rewrite the logs from which it follows.
//!
//! Must never: release a held transactional id without an acknowledgement of its check.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::level::TIMELINE_LEVEL;
use crate::{BrokerId, GroupId, MetadataImage, Outcome, Partition, Recovery, TRANSACTION_STATE};

/// For how long health reports a recovery, in milliseconds. An older one is not checked.
pub const LOSS_REPORTED_MS: i64 = 7 * 24 * 60 * 60 * 1000;
/// How many checks with findings are kept besides the latest one, unless they need an acknowledgement.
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
    /// Whether the findings stay until an operator acknowledges them. The later fields are empty without this.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needs_acknowledgement: bool,
    /// The transactional ids that begin no transaction until then.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub held: BTreeSet<String>,
    /// Descriptions of the first producers whose transactions could not be verified.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unverified: Vec<String>,
    /// The topics that lack markers of incomplete transactions.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub topics: BTreeSet<String>,
    /// The topics of the transactions that could not be verified.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub unverified_topics: BTreeSet<String>,
}

impl TransactionCheck {
    /// Whether health reports it.
    pub fn is_reported(&self, now_ms: i64) -> bool {
        self.needs_acknowledgement
            || (self.producer_count > 0 && now_ms - self.recovered_ms < LOSS_REPORTED_MS)
    }
}

/// A transaction that was open at the end of a recovered log, and that no coordinator's log identifies.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnknownOutcome {
    /// Its producer.
    pub producer_id: i64,
    /// Empty if no coordinator knows the producer.
    pub transactional_id: String,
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

    /// The unknown outcomes in a partition that no check has reported yet.
    pub fn unchecked_outcomes<'p>(&self, partition: &'p Partition, now_ms: i64) -> &'p [UnknownOutcome] {
        self.unchecked_recovery(partition, now_ms).map_or(&[], |recovery| &recovery.unknown_outcomes)
    }

    /// Whether the recovery continues from a snapshot of the only node that the cluster has ever had. All logs on that
    /// disk end at the same instant.
    pub fn is_from_only_disk(&self, recovery: &Recovery) -> bool {
        self.brokers.len() == 1
            && self.retired.is_empty()
            && self.snapshot_recovery().is_some_and(|snapshots| snapshots.includes(recovery.copy))
    }

    /// Whether a transactional id is held until an operator acknowledges its incomplete transactions.
    pub fn holds_transactional_id(&self, id: &str) -> bool {
        self.transaction_checks.iter().any(|check| check.held.contains(id))
    }

    fn checked_until_ms(&self) -> i64 {
        self.transaction_checks.last().map_or(0, |check| check.recovered_ms)
    }

    pub(super) fn record_transaction_check(&mut self, check: TransactionCheck) -> Outcome {
        if check.recovered_ms > self.checked_until_ms() {
            let checks = Arc::make_mut(&mut self.transaction_checks);
            checks.retain(|earlier| earlier.producer_count > 0 || earlier.needs_acknowledgement);
            let excess = checks.len().saturating_sub(MAX_EARLIER);
            checks.drain(..checks.iter().take(excess).take_while(|it| !it.needs_acknowledgement).count());
            checks.push(check);
        }
        Outcome::Recovered
    }

    pub(super) fn record_unknown_outcome(&mut self, group: GroupId, outcome: UnknownOutcome) -> Outcome {
        if let Some(mut partition) = self.partition(group).map(|(_, _, partition)| partition.clone())
            && let Some(recovery) = partition.recovery.as_mut()
            && !recovery.unknown_outcomes.contains(&outcome)
        {
            recovery.unknown_outcomes.push(outcome);
            self.put_partitions([partition]);
        }
        Outcome::Recovered
    }

    pub(super) fn acknowledge_transactions(&mut self, until_ms: i64) -> Outcome {
        for check in Arc::make_mut(&mut self.transaction_checks) {
            let TransactionCheck { recovered_ms, node, .. } = *check;
            if recovered_ms <= until_ms {
                *check = TransactionCheck { recovered_ms, node, ..TransactionCheck::default() };
            }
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

    #[test]
    fn a_hold_ends_only_with_the_acknowledgement_of_its_check() {
        let (mut image, last) = (MetadataImage::new(), MAX_EARLIER as i64 + 2);
        for recovered_ms in 1..=last {
            image.record_transaction_check(TransactionCheck {
                recovered_ms,
                producer_count: 1,
                needs_acknowledgement: true,
                held: [recovered_ms.to_string()].into(),
                ..TransactionCheck::default()
            });
        }
        let held = |image: &MetadataImage| {
            (0..=last).filter(|id| image.holds_transactional_id(&id.to_string())).collect::<Vec<_>>()
        };
        assert_eq!(held(&image), (1..=last).collect::<Vec<_>>());
        image.acknowledge_transactions(last - 1);
        assert_eq!(held(&image), [last]);
        let reported = image.transaction_checks().iter().filter(|it| it.is_reported(2 * LOSS_REPORTED_MS));
        assert_eq!(reported.count(), 1);
        image.acknowledge_transactions(last);
        assert!(held(&image).is_empty() && image.checked_until_ms() == last);
    }
}
