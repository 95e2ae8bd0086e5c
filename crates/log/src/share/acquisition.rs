//! Chooses the records for a fetch: the lowest available offsets, within the window and the fetch's limits.
//!
//! Records that keep failing are delivered in ever smaller numbers, and alone on their last attempt, so that one
//! bad record does not take its neighbours over the delivery count limit. The numbers are Kafka's.

use std::ops::Range;
use std::sync::Arc;

use super::partition::{Deliveries, Now, SharePartition, SharePolicy};
use crate::range_map::length;

/// A batch that begins in the window is acquired whole, but at most this many offsets beyond the window.
const MAX_OVERSHOOT: i64 = 10_000;

/// How many records a fetch requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Demand {
    /// The most records.
    pub max_records: u32,
    /// Whether `max_records` holds even within a batch (KIP-1206).
    pub is_record_limit: bool,
    /// The number of records after which an acquired range ends with its batch.
    pub batch_size: u32,
    /// Whether the fetch has records of other partitions, so that a last attempt would not be alone.
    pub has_records: bool,
}

/// A batch that was read for a fetch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogBatch {
    /// Its offsets.
    pub offsets: Range<i64>,
    /// Whether it is finished without a delivery: it is empty, a marker, or aborted and the group reads committed records.
    pub is_gap: bool,
    /// The offsets whose records compaction has removed from it.
    pub removed: Vec<Range<i64>>,
}

/// Consecutive offsets that a member has acquired.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AcquiredRecords {
    /// The offsets.
    pub offsets: Range<i64>,
    /// The number of deliveries, including this one.
    pub delivery_count: i16,
}

/// The records that a fetch has chosen so far.
struct Selection {
    demand: Demand,
    runs: Vec<(Range<i64>, Deliveries)>,
    count: i64,
    /// If the first record has failed often: the most records, and the offset before which they lie.
    throttle: Option<(i64, i64)>,
    /// How many further records before the window may be added. Counting visits all their ranges, so it is done once.
    redelivery_capacity: Option<i64>,
}

impl Selection {
    /// The most records that may be added from a run that begins at `offset`.
    fn allowance(&mut self, offset: i64, deliveries: &Deliveries, policy: &SharePolicy) -> i64 {
        let (count, limit) = (i64::from(deliveries.count), i64::from(policy.delivery_count_limit));
        let is_last_attempt = policy.is_last_attempt(deliveries.count);
        if is_last_attempt && self.demand.has_records {
            return 0;
        }
        let halvings = count + 1 - ((limit + 1) / 2).max(2);
        if self.count == 0 && halvings > 0 {
            let most = if is_last_attempt { 1 } else { length(&deliveries.first) >> halvings.min(62) };
            self.throttle = Some((most.max(1), deliveries.first.end));
        } else if is_last_attempt || (halvings > 0 && self.throttle.is_none()) {
            return 0;
        }
        let allowed = self.throttle.map_or(i64::MAX, |(most, end)| (most - self.count).min(end - offset));
        if self.demand.is_record_limit { allowed.min(self.missing()) } else { allowed }
    }

    fn missing(&self) -> i64 {
        i64::from(self.demand.max_records) - self.count
    }

    fn push(&mut self, offsets: Range<i64>, deliveries: Deliveries) {
        self.count += length(&offsets);
        if let Some((last, earlier)) = self.runs.last_mut()
            && (last.end, &*earlier) == (offsets.start, &deliveries)
            && (self.demand.is_record_limit || length(last) < self.demand.batch_size.into())
        {
            last.end = offsets.end;
        } else {
            self.runs.push((offsets, deliveries));
        }
    }
}

impl SharePartition {
    /// The offsets before `readable` that a fetch of `max_records` should read; `None` if it can acquire nothing.
    pub fn next_read(&self, readable: i64, max_records: u32) -> Option<Range<i64>> {
        let (first, deliveries) = self.available.within(0..readable).next()?;
        if self.state.is_paused || (deliveries.count == 0 && self.capacity_at(first.start) <= 0) {
            return None;
        }
        let furthest = first.start.saturating_add(self.policy.max_record_locks.into()).min(readable);
        let (mut end, mut missing) = (first.start + 1, i64::from(max_records.max(1)));
        for (run, _) in self.available.within(first.start..furthest) {
            end = run.start + length(&run).min(missing);
            missing -= length(&run);
            if missing <= 0 {
                break;
            }
        }
        Some(first.start..end)
    }

    /// Whether the next record needs a fetch of its own.
    pub fn is_last_attempt_next(&self) -> bool {
        self.available
            .iter()
            .next()
            .is_some_and(|(_, deliveries)| self.policy.is_last_attempt(deliveries.count))
    }

    /// Locks available records of these ascending batches for a member, and finishes the gaps among them.
    pub fn acquire(
        &mut self,
        member: &Arc<str>,
        batches: &[LogBatch],
        demand: Demand,
        now: Now,
    ) -> Vec<AcquiredRecords> {
        let mut selection =
            Selection { demand, runs: Vec::new(), count: 0, throttle: None, redelivery_capacity: None };
        for batch in batches {
            if self.state.is_paused || selection.missing() <= 0 || !self.select(batch, &mut selection) {
                break;
            }
        }
        let mut acquired = Vec::with_capacity(selection.runs.len());
        for (offsets, Deliveries { count, first }) in selection.runs {
            let first = if count == 0 { offsets.clone() } else { first };
            let count = count.saturating_add(1);
            self.lock(offsets.clone(), member, Deliveries { count, first }, now);
            acquired.push(AcquiredRecords { offsets, delivery_count: count });
        }
        self.note_front(now);
        acquired
    }

    /// Moves the available records of a batch to the selection. Returns false if a limit has left some.
    fn select(&mut self, batch: &LogBatch, selection: &mut Selection) -> bool {
        let removed = batch.removed.iter().flat_map(|offsets| self.available.cloned_within(offsets.clone()));
        for (run, _) in removed.collect::<Vec<_>>() {
            if run.start < self.window_start() || self.capacity_at(run.start) > -MAX_OVERSHOOT {
                self.finish(run);
            }
        }
        for (run, deliveries) in self.available.cloned_within(batch.offsets.clone()) {
            let is_redelivery = deliveries.count == 0 && run.start < self.window_start();
            let capacity = match deliveries.count {
                0 if is_redelivery => {
                    *selection.redelivery_capacity.get_or_insert_with(|| self.capacity_at(run.start))
                }
                0 => self.capacity_at(run.start),
                _ => i64::MAX,
            };
            if capacity <= 0 {
                return false;
            }
            if batch.is_gap {
                self.finish(run);
                continue;
            }
            let overshoot = if selection.demand.is_record_limit { 0 } else { MAX_OVERSHOOT };
            let allowed = selection.allowance(run.start, &deliveries, &self.policy);
            let end = run.start + length(&run).min(allowed).min(capacity.saturating_add(overshoot));
            if run.start < end {
                self.available.remove(run.start..end);
                selection.push(run.start..end, deliveries);
                selection.redelivery_capacity = is_redelivery.then(|| capacity - (end - run.start));
            }
            if end < run.end {
                return false;
            }
        }
        true
    }
}
