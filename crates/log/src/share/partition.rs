//! One share group at the partition's leader: its locks, and the ways in which a delivery ends.
//!
//! Each unfinished offset is exactly one of available, locked, delayed and archiving.
//!
//! Must never: let a member change a record whose lock it does not hold.

use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::discarded::{Cause, Discarded};
use super::retry::{Delay, RetryBackoff};
use super::state::{Change, DeliveryState, ShareState, Unfinished};
use crate::range_map::{RangeMap, length};

/// The leader's time.
#[derive(Debug, Clone, Copy)]
pub struct Now {
    /// For locks.
    pub instant: Instant,
    /// For the list of discarded records, in ms since the epoch.
    pub wall_ms: i64,
}

/// The group's settings. The default allows no acquisition.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct SharePolicy {
    /// How long a lock lasts.
    pub lock_duration: Duration,
    /// The number of deliveries after which a record is discarded.
    pub delivery_count_limit: i16,
    /// The length of the *window*: the offsets in which new records are acquired.
    pub max_record_locks: u32,
    /// Whether records of open and aborted transactions are withheld.
    pub read_committed: bool,
    /// Whether records get a dead letter before they are discarded.
    pub has_dead_letters: bool,
    /// The delay between the deliveries of a record.
    pub retry_backoff: RetryBackoff,
    /// How long a leadership transfer waits for the members that hold records.
    pub transfer_timeout: Duration,
}

impl SharePolicy {
    /// Whether a record that has been delivered this often is now delivered alone. As in Kafka, none is with a limit of 2.
    pub fn is_last_attempt(&self, delivery_count: i16) -> bool {
        self.delivery_count_limit > 2 && delivery_count >= self.delivery_count_limit - 1
    }
}

/// What an acknowledgement does with its records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Action {
    /// Finishes them: they were processed, or the offsets are a gap.
    Accept,
    /// Makes them available, unless they have reached the delivery count limit.
    Release,
    /// Discards them.
    Reject,
    /// Starts their locks again.
    Renew,
}

/// Why a share partition was not changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum Refusal {
    /// The group has no state.
    #[error("the share group does not read this partition")]
    UnknownGroup,
    /// The partition has [`MAX_GROUPS`](super::MAX_GROUPS).
    #[error("the partition has the maximum number of share groups; delete those that are not used")]
    TooManyGroups,
    /// The state does not have the expected revision.
    #[error("the state of the share group has changed meanwhile; try again")]
    StaleRevision,
    /// The member lacks a lock.
    #[error(
        "the member does not hold all of these records: a lock has expired, or the leader has changed; \
         unfinished records will be delivered again"
    )]
    NotHeld,
    /// The acknowledgement ends after all records in flight.
    #[error("the acknowledgement ends after the last record that was acquired from this leader")]
    NeverAcquired,
}

/// Consecutive records that were delivered and are not finished.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct InFlight {
    /// Their offsets.
    pub offsets: Range<i64>,
    /// Available, acquired or archiving.
    pub state: DeliveryState,
    /// The number of deliveries, including a current one.
    pub delivery_count: i16,
    /// The member that holds the lock.
    pub member: Option<String>,
    /// The time until the lock expires or, for available records, until their retry delay ends.
    pub lock_left: Option<Duration>,
}

/// A share partition as an operator sees it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ShareView {
    /// The state, in which unfinished records that the log no longer has count as discarded.
    pub state: ShareState,
    /// From the log start offset to the high watermark.
    pub log: Range<i64>,
    /// The records in flight, by offset.
    pub in_flight: Vec<InFlight>,
    /// The first offset of the window.
    pub window_start: i64,
    /// Whether records wait because of the lock limit.
    pub is_window_full: bool,
    /// How long the same record in flight has been the first of the window, under this leader.
    pub stalled_for: Option<Duration>,
}

/// The deliveries of a record so far.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Deliveries {
    pub(super) count: i16,
    /// The offsets that were acquired with it the first time. Repeated deliveries take a fraction of them.
    pub(super) first: Range<i64>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Lock {
    pub(super) member: Arc<str>,
    pub(super) expires: Instant,
    pub(super) deliveries: Deliveries,
    /// Whether an earlier leader has granted it.
    pub(super) is_inherited: bool,
}

/// One share group at the partition's leader.
#[derive(Debug, Clone, Default)]
pub struct SharePartition {
    /// The group's settings, as of its last request or expiry.
    pub policy: SharePolicy,
    pub(super) state: ShareState,
    /// The changes of `state` that are in no entry yet.
    pub(super) changes: Vec<Change>,
    pub(super) available: RangeMap<Deliveries>,
    pub(super) locks: RangeMap<Lock>,
    pub(super) delayed: RangeMap<Delay>,
    /// No lock expires before this time.
    next_expiry: Option<Instant>,
    /// No delay ends before this time.
    pub(super) next_retry: Option<Instant>,
    /// The window has passed the offsets before this one.
    pub(super) passed: i64,
    /// How many further records are discarded before adjacent ones are joined again.
    discards_until_join: usize,
    pub(super) log_start: i64,
    /// The first offset of the window if it is in flight, and since when both are the case.
    pub(super) front: Option<(i64, Instant)>,
}

impl SharePartition {
    /// Begins without locks.
    pub fn new(state: ShareState) -> Self {
        let mut available = RangeMap::default();
        for (offsets, record) in state.unfinished.iter().filter(|(_, record)| record.archiving.is_none()) {
            available.insert(offsets.clone(), Deliveries { count: record.delivery_count, first: offsets });
        }
        Self { state, available, ..Self::default() }
    }

    /// Applies all acknowledgements or none. They must not overlap. As in Kafka, those of finished records
    /// before the window succeed without an effect, except for a rejection of a record that is not discarded.
    pub fn acknowledge(
        &mut self,
        member: &Arc<str>,
        acknowledgements: &[(Range<i64>, Action)],
        now: Now,
    ) -> Result<(), Refusal> {
        self.expire(now);
        acknowledgements.iter().try_for_each(|(offsets, _)| self.check_holder(member, offsets))?;
        if acknowledgements
            .iter()
            .any(|(offsets, action)| *action == Action::Reject && !self.can_discard(offsets))
        {
            return Err(Refusal::NotHeld);
        }
        for (offsets, action) in acknowledgements {
            for (offsets, lock) in self.locks.cloned_within(offsets.clone()) {
                match action {
                    Action::Accept => self.finish(offsets),
                    Action::Release => self.release(offsets, lock.deliveries, now),
                    Action::Reject => self.archive(offsets, Cause::Rejected, lock.deliveries.count, now),
                    Action::Renew => self.insert_lock(offsets, Lock { expires: self.lock_end(now), ..lock }),
                }
            }
        }
        self.note_front(now);
        Ok(())
    }

    fn check_holder(&self, member: &str, offsets: &Range<i64>) -> Result<(), Refusal> {
        let window_start = self.state.window_start;
        let required = self.state.unfinished.count(offsets.start..offsets.end.min(window_start))
            + length(&(offsets.start.max(window_start)..offsets.end));
        let held = self.locks.within(offsets.clone()).filter(|(_, lock)| *lock.member == *member);
        if held.map(|(part, _)| length(&part)).sum::<i64>() == required {
            return Ok(());
        }
        let new_from = self.available.iter().next_back().map_or(0, |(last, _)| last.start);
        Err(if window_start < new_from && new_from < offsets.end {
            Refusal::NeverAcquired
        } else {
            Refusal::NotHeld
        })
    }

    /// Whether each of these offsets is locked or already discarded. Once a lock has expired, another member may accept
    /// the record or compaction may remove it, and a rejection would leave no trace.
    fn can_discard(&self, offsets: &Range<i64>) -> bool {
        let mut unlocked = self.locks.missing(offsets.clone()).peekable();
        unlocked.peek().is_none() || {
            let listed = self.state.discarded.offsets();
            unlocked.all(|part| listed.missing(part).next().is_none())
        }
    }

    /// Undoes an acquisition whose records were never sent, so that it does not count as a delivery.
    pub fn withdraw(&mut self, member: &str, offsets: Range<i64>, delivery_count: i16) {
        for (part, lock) in self.locks.cloned_within(offsets) {
            if *lock.member == *member && lock.deliveries.count == delivery_count {
                self.unlock_uncounted(part, lock.deliveries);
            }
        }
    }

    fn unlock_uncounted(&mut self, offsets: Range<i64>, Deliveries { count, first }: Deliveries) {
        self.locks.remove(offsets.clone());
        self.available.insert(offsets, Deliveries { count: count - 1, first });
    }

    /// Releases the records that a member has acquired from this leader.
    pub fn release_member(&mut self, member: &str, now: Now) {
        self.release_if(|lock| *lock.member == *member && !lock.is_inherited, now);
    }

    pub(super) fn next_expiry(&self) -> Option<Instant> {
        self.next_expiry.into_iter().chain(self.next_retry).min()
    }

    pub(super) fn expire(&mut self, now: Now) {
        if self.next_retry.is_some_and(|next| next <= now.instant) {
            self.end_delays(now);
        }
        if self.next_expiry.is_some_and(|next| next <= now.instant) {
            self.release_if(|lock| lock.expires <= now.instant, now);
        }
    }

    fn release_if(&mut self, has_ended: impl Fn(&Lock) -> bool, now: Now) {
        let ended = self.locks.iter().filter(|(_, lock)| has_ended(lock));
        let ended: Vec<_> = ended.map(|(offsets, lock)| (offsets, lock.clone())).collect();
        for (offsets, lock) in ended {
            if lock.is_inherited {
                // Clients drop acknowledgements after a change of leader, so the record may not have failed.
                self.unlock_uncounted(offsets, lock.deliveries);
            } else {
                self.release(offsets, lock.deliveries, now);
            }
        }
        self.next_expiry = self.locks.iter().map(|(_, lock)| lock.expires).min();
        self.note_front(now);
    }

    /// Discards the available and delayed records before the log start offset. Locked ones can still be accepted.
    pub fn follow_log_start(&mut self, log_start: i64, now: Now) {
        self.log_start = log_start;
        for (offsets, delay) in self.delayed.cloned_within(0..log_start) {
            self.discard(offsets, Cause::Retention, delay.deliveries.count, now);
        }
        for (offsets, deliveries) in self.available.cloned_within(0..log_start) {
            self.discard(offsets, Cause::Retention, deliveries.count, now);
        }
        self.note_front(now);
    }

    /// Discards the unfinished records among these offsets, without dead letters. Returns their offsets.
    pub fn skip(&mut self, offsets: Range<i64>, now: Now) -> Vec<Range<i64>> {
        let mut skipped = RangeMap::default();
        for (part, record) in self.state.unfinished.within(offsets.clone()) {
            skipped.insert(part, record.delivery_count);
        }
        for (part, lock) in self.locks.within(offsets) {
            skipped.insert(part, lock.deliveries.count);
        }
        for (part, count) in skipped.iter() {
            self.discard(part, Cause::Skipped, *count, now);
        }
        self.note_front(now);
        skipped.iter().map(|(part, _)| part).collect()
    }

    /// Finishes the available ones of these offsets, which have no record for the group.
    pub fn finish_gaps(&mut self, gaps: &[Range<i64>]) {
        for offsets in gaps {
            for (part, _) in self.available.cloned_within(offsets.clone()) {
                self.finish(part);
            }
        }
    }

    /// Discards the archiving records among these offsets.
    pub fn finish_archiving(&mut self, offsets: &[Range<i64>], now: Now) {
        for offsets in offsets {
            for (part, record) in self.state.unfinished.cloned_within(offsets.clone()) {
                if let Some(cause) = record.archiving {
                    self.discard(part, cause, record.delivery_count, now);
                }
            }
        }
        self.note_front(now);
    }

    /// Stops or resumes acquisitions.
    pub fn pause(&mut self, is_paused: bool) {
        self.set_flags(|state| state.set_paused(is_paused));
    }

    /// Describes the share partition.
    pub fn into_view(mut self, log: Range<i64>, now: Now) -> ShareView {
        self.follow_log_start(log.start, now);
        let mut states = RangeMap::default();
        for (offsets, record) in self.state.unfinished.iter().filter(|(_, record)| record.delivery_count > 0)
        {
            states.insert(offsets, (record.state(), record.delivery_count, None, None));
        }
        for (offsets, lock) in self.locks.iter() {
            states.insert(
                offsets,
                (DeliveryState::Acquired, lock.deliveries.count, Some(&lock.member), Some(lock.expires)),
            );
        }
        for (offsets, delay) in self.delayed.iter() {
            let end = delay.end(self.policy.retry_backoff);
            states.insert(offsets, (DeliveryState::Available, delay.deliveries.count, None, Some(end)));
        }
        let in_flight = states.iter().map(|(offsets, &(state, delivery_count, member, end))| InFlight {
            offsets,
            state,
            delivery_count,
            member: member.map(ToString::to_string),
            lock_left: end.map(|end| end.saturating_duration_since(now.instant)),
        });
        let first_new = self.available.within(log.clone()).find(|(_, deliveries)| deliveries.count == 0);
        ShareView {
            in_flight: in_flight.collect(),
            window_start: self.window_start(),
            is_window_full: first_new.is_some_and(|(new, _)| self.capacity_at(new.start) <= 0),
            stalled_for: self.front.map(|(_, since)| now.instant.saturating_duration_since(since)),
            state: self.state,
            log,
        }
    }

    pub(super) fn lock(&mut self, offsets: Range<i64>, member: &Arc<str>, deliveries: Deliveries, now: Now) {
        let (member, expires) = (member.clone(), self.lock_end(now));
        self.insert_lock(offsets, Lock { member, expires, deliveries, is_inherited: false });
    }

    fn lock_end(&self, now: Now) -> Instant {
        now.instant + self.policy.lock_duration
    }

    pub(super) fn insert_lock(&mut self, offsets: Range<i64>, lock: Lock) {
        self.next_expiry = Some(self.next_expiry.map_or(lock.expires, |next| next.min(lock.expires)));
        self.locks.insert(offsets, lock);
    }

    pub(super) fn finish(&mut self, offsets: Range<i64>) {
        self.change(offsets.clone(), Change::Finish(offsets));
    }

    fn release(&mut self, offsets: Range<i64>, deliveries: Deliveries, now: Now) {
        if deliveries.count >= self.policy.delivery_count_limit {
            return self.archive(offsets, Cause::DeliveryLimit, deliveries.count, now);
        }
        let record = Unfinished { delivery_count: deliveries.count, archiving: None };
        self.change(offsets.clone(), Change::Update(offsets.clone(), record));
        self.retry(offsets, deliveries, now);
    }

    fn archive(&mut self, offsets: Range<i64>, cause: Cause, delivery_count: i16, now: Now) {
        if self.policy.has_dead_letters {
            self.identify_list(now);
            let record = Unfinished { delivery_count, archiving: Some(cause) };
            self.change(offsets.clone(), Change::Update(offsets, record));
        } else {
            self.discard(offsets, cause, delivery_count, now);
        }
    }

    fn identify_list(&mut self, now: Now) {
        if self.state.discarded.id.is_none() {
            self.set_flags(|state| state.discarded.id = Some(now.wall_ms));
        }
    }

    fn discard(&mut self, offsets: Range<i64>, cause: Cause, delivery_count: i16, now: Now) {
        self.identify_list(now);
        self.discards_until_join = self.discards_until_join.saturating_sub(1);
        let list = &self.state.discarded;
        let (capacity, is_full) = (list.capacity(), list.ranges.len() >= list.capacity());
        if is_full && !list.is_long {
            self.set_flags(|state| state.discarded.is_long = true);
        } else if is_full && self.discards_until_join == 0 {
            // Several members finish their records out of order. Joining stores the whole state, so it must be rare.
            self.discards_until_join = capacity / 10;
            let joined = list.joined();
            if joined.len() < capacity {
                self.set_flags(|state| state.discarded.ranges = joined);
            }
        }
        let discarded = Discarded { offsets: offsets.clone(), cause, delivery_count, at_ms: now.wall_ms };
        self.change(offsets, Change::Discard(discarded));
    }

    /// Changes the state of these offsets. They are not locked, delayed or available afterwards.
    fn change(&mut self, offsets: Range<i64>, change: Change) {
        self.locks.remove(offsets.clone());
        self.delayed.remove(offsets.clone());
        self.available.remove(offsets);
        self.state.apply(&change);
        match (self.changes.last_mut(), change) {
            (Some(Change::Finish(last)), Change::Finish(next)) if last.end == next.start => {
                last.end = next.end;
            }
            (_, change) => self.changes.push(change),
        }
    }

    /// Changes the state in a way that affects no lock.
    pub(super) fn set_flags(&mut self, set: impl FnOnce(&mut ShareState)) {
        set(&mut self.state);
        self.changes = vec![Change::Replace(Box::new(self.state.clone()))];
    }

    /// Changes the state in any way, and drops all locks.
    pub(super) fn replace(&mut self, edit: impl FnOnce(&mut ShareState)) {
        edit(&mut self.state);
        let changes = vec![Change::Replace(Box::new(self.state.clone()))];
        *self = Self { policy: self.policy, changes, ..Self::new(std::mem::take(&mut self.state)) };
    }
}
