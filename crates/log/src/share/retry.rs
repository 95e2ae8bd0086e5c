//! Delays the next delivery of records whose last one has failed.
//!
//! Only the leader knows when a delay began. A new leader begins all delays again, so none is ever too short.

use std::ops::Range;
use std::time::{Duration, Instant};

use super::partition::{Deliveries, Now, SharePartition, SharePolicy};
use crate::range_map::ALL;

/// Delays end at most this often, because finding them visits all.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// An exponential backoff. The default delays nothing.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct RetryBackoff {
    /// The delay after the first delivery. It doubles with each further one.
    pub initial: Duration,
    /// The longest delay, unless `initial` is longer.
    pub max: Duration,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Delay {
    began: Instant,
    pub(super) deliveries: Deliveries,
}

impl Delay {
    pub(super) fn end(&self, RetryBackoff { initial, max }: RetryBackoff) -> Instant {
        let doublings = (self.deliveries.count - 1).clamp(0, 31);
        self.began + initial.saturating_mul(1 << doublings).min(max).max(initial)
    }
}

impl SharePartition {
    /// Applies the group's current settings, also to the delays that have begun.
    pub fn set_policy(&mut self, policy: SharePolicy, now: Now) {
        let before = std::mem::replace(&mut self.policy, policy);
        if before.retry_backoff == policy.retry_backoff {
            return;
        }
        if before == SharePolicy::default() {
            for (offsets, deliveries) in self.available.cloned_within(ALL) {
                if deliveries.count > 0 {
                    self.available.remove(offsets.clone());
                    self.retry(offsets, deliveries, now);
                }
            }
        }
        self.end_delays(now);
    }

    /// Makes records available, at once or after their delay.
    pub(super) fn retry(&mut self, offsets: Range<i64>, deliveries: Deliveries, now: Now) {
        if self.policy.retry_backoff.initial.is_zero() {
            return self.available.insert(offsets, deliveries);
        }
        let delay = Delay { began: now.instant, deliveries };
        self.next_retry = self.next_retry.into_iter().chain([delay.end(self.policy.retry_backoff)]).min();
        self.delayed.insert(offsets, delay);
    }

    pub(super) fn end_delays(&mut self, now: Now) {
        let backoff = self.policy.retry_backoff;
        let ended = self.delayed.iter().filter(|(_, delay)| delay.end(backoff) <= now.instant);
        let ended: Vec<_> = ended.map(|(offsets, delay)| (offsets, delay.deliveries.clone())).collect();
        for (offsets, deliveries) in ended {
            self.delayed.remove(offsets.clone());
            self.available.insert(offsets, deliveries);
        }
        let next = self.delayed.iter().map(|(_, delay)| delay.end(backoff)).min();
        self.next_retry = next.map(|next| next.max(now.instant + CHECK_INTERVAL));
        self.note_front(now);
    }
}
