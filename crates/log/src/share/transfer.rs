//! The locks that a leader passes to its successor before it transfers the leadership.
//!
//! The successor's state may be newer than the locks, so it adopts only those whose delivery has not ended.
//!
//! Must never: apply an acknowledgement that was sent to an earlier leader to a delivery of this one.

use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::partition::{Action, Deliveries, Lock, Now, Refusal, SharePartition};

/// The lock on consecutive records.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TransferredLock {
    offsets: Range<i64>,
    member: String,
    delivery_count: i16,
    /// The time until it expires. The clocks of two nodes cannot be compared.
    pub left: Duration,
}

impl SharePartition {
    /// Whether a member holds any record.
    pub fn has_locks(&self) -> bool {
        self.locks.iter().len() > 0
    }

    /// The locks, for the next leader.
    pub fn export_locks(&self, now: Now) -> Vec<TransferredLock> {
        let locks = self.locks.iter().map(|(offsets, lock)| TransferredLock {
            offsets,
            member: lock.member.to_string(),
            delivery_count: lock.deliveries.count,
            left: lock.expires.saturating_duration_since(now.instant),
        });
        locks.collect()
    }

    /// Adopts the locks that have arrived from an earlier leader at the time `received`.
    pub fn inherit_locks(&mut self, locks: Vec<TransferredLock>, received: Instant, now: Now) {
        for TransferredLock { offsets, member, delivery_count: count, left } in locks {
            let (member, expires) = (Arc::<str>::from(member), received + left);
            for (part, earlier) in self.available.cloned_within(offsets.clone()) {
                if earlier.count.checked_add(1) == Some(count) && now.instant < expires {
                    let deliveries = Deliveries { count, first: offsets.clone() };
                    self.available.remove(part.clone());
                    self.insert_lock(
                        part,
                        Lock { member: member.clone(), expires, deliveries, is_inherited: true },
                    );
                }
            }
        }
        self.note_front(now);
    }

    /// Like [`Self::acknowledge`], for acknowledgements that an earlier leader has received.
    pub fn acknowledge_forwarded(
        &mut self,
        member: &Arc<str>,
        acknowledgements: &[(Range<i64>, Action)],
        now: Now,
    ) -> Result<(), Refusal> {
        let locks = || acknowledgements.iter().flat_map(|(offsets, _)| self.locks.within(offsets.clone()));
        if locks().next().is_none() || locks().any(|(_, lock)| !lock.is_inherited) {
            return Err(Refusal::NotHeld);
        }
        self.acknowledge(member, acknowledgements, now)
    }
}
