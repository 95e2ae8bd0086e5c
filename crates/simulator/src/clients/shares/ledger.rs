//! What the consumers of one share group have received from one partition, and the rules for that.
//!
//! 1. No fetch that is sent after a confirmed acceptance or rejection delivers the record.
//! 2. Under one leader, no record is delivered while a consumer holds its lock.
//! 3. A delivery count never exceeds the limit, and exceeds that of every confirmed release.
//! 4. Each record that the group has passed was accepted, rejected, or delivered as often as the limit allows.
//! 5. With a retry delay, no record is delivered within that delay after a confirmed release was sent.
//!
//! Must never: use anything but requests and responses. Times are in microseconds of the clients' clock.

use std::collections::BTreeMap;

use chronik_checker::history::Name;

use crate::network::MachineId;

pub const DELIVERY_LIMIT: i16 = 3;
pub const LOCK_MS: u64 = 15_000;
pub const RETRY_BACKOFF_MS: u64 = 1_000;
/// The least time that a lock lasts. A node's clock may run 2% fast.
const LOCK_MICROS: u64 = LOCK_MS * 970;

/// Kafka's acknowledgement types.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Acknowledgement {
    Gap = 0,
    Accept = 1,
    Release = 2,
    Reject = 3,
    Renew = 4,
}

/// A member's share session with a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Holder {
    pub member: Name,
    pub node: MachineId,
}

/// One record in a response.
#[derive(Debug, Clone)]
pub struct Delivery {
    pub holder: Holder,
    /// `None` if it changed during the request.
    pub leader_epoch: Option<i32>,
    pub count: i16,
    /// When the request was sent that acquired or renewed the lock.
    pub sent: u64,
}

impl Delivery {
    fn is_locked_at(&self, now: u64) -> bool {
        now < self.sent + LOCK_MICROS
    }
}

#[derive(Debug, Clone, Default)]
struct RecordHistory {
    /// The deliveries that their consumers have not given up.
    locks: Vec<Delivery>,
    greatest_count: i16,
    /// Whether an acceptance was sent, and not refused.
    may_be_accepted: bool,
    /// The same for a rejection.
    may_be_rejected: bool,
    /// When either was first confirmed.
    finished: Option<u64>,
    /// When a release was last confirmed, and its delivery count.
    released: Option<(u64, i16)>,
    /// When that release was sent.
    release_sent: u64,
}

/// How a request to acknowledge has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    Confirmed,
    /// The member did not hold the lock.
    Refused,
    Unknown,
}

/// What the consumers know about a record since it was last new.
#[derive(Debug, Clone, Copy, Default)]
pub struct Fate {
    pub deliveries: i16,
    pub may_be_accepted: bool,
    pub may_be_rejected: bool,
    /// Whether an acceptance or a rejection was confirmed.
    pub is_finished: bool,
}

#[derive(Debug, Clone, Default)]
pub struct Ledger {
    records: BTreeMap<i64, RecordHistory>,
    /// The least offset at which the group is known to have been.
    first: Option<i64>,
    /// The start offset of the last check.
    passed: i64,
}

impl Ledger {
    pub fn has_begun(&self) -> bool {
        self.first.is_some()
    }

    /// Notes that the group is owed the records from this offset on.
    pub fn begin_at(&mut self, offset: i64) {
        self.first = Some(self.first.map_or(offset, |first| first.min(offset)));
    }

    pub fn deliver(&mut self, offset: i64, delivery: Delivery, now: u64) -> Result<(), String> {
        self.begin_at(offset);
        let history = self.records.entry(offset).or_default();
        let wrong = |why: String| Err(format!("offset {offset} is delivered {why}: {delivery:?}"));
        if let Some(at) = history.finished.filter(|at| *at <= delivery.sent) {
            return wrong(format!("after its acknowledgement was confirmed at {at}"));
        }
        let least = history.released.filter(|(at, _)| *at <= delivery.sent).map_or(0, |(_, count)| count) + 1;
        if !(least..=DELIVERY_LIMIT).contains(&delivery.count) {
            return wrong(format!("with a count outside {least}..={DELIVERY_LIMIT}"));
        }
        history.greatest_count = history.greatest_count.max(delivery.count);
        history.locks.retain(|lock| lock.is_locked_at(now));
        if delivery.leader_epoch.is_some() && delivery.is_locked_at(now) {
            let leader = |it: &Delivery| (it.holder.node, it.leader_epoch);
            if let Some(lock) = history.locks.iter().find(|lock| leader(lock) == leader(&delivery)) {
                return wrong(format!("while it is locked by {lock:?}"));
            }
            history.locks.push(delivery);
        }
        Ok(())
    }

    /// Whether a delivery follows the last release sooner than a group with a retry delay allows.
    pub fn is_early(&self, offset: i64, delivery: &Delivery, now: u64) -> bool {
        self.records.get(&offset).is_some_and(|history| {
            let earliest = |count: i16| history.release_sent + ((RETRY_BACKOFF_MS * 970) << (count - 1));
            history.released.is_some_and(|(_, count)| count < delivery.count && now < earliest(count))
        })
    }

    /// Notes that a consumer is about to give up its locks on these offsets.
    pub fn unlock(&mut self, holder: &Holder, offsets: impl std::ops::RangeBounds<i64>) {
        for (_, history) in self.records.range_mut(offsets) {
            history.locks.retain(|lock| lock.holder != *holder);
        }
    }

    /// Notes the outcome of an acknowledgement that was sent at `delivery.sent`.
    pub fn acknowledge(
        &mut self,
        offset: i64,
        delivery: &Delivery,
        kind: Acknowledgement,
        outcome: Outcome,
        now: u64,
    ) {
        let Some(history) = self.records.get_mut(&offset) else { return };
        match (kind, outcome) {
            (Acknowledgement::Accept | Acknowledgement::Reject, Outcome::Confirmed | Outcome::Unknown) => {
                history.may_be_accepted |= kind == Acknowledgement::Accept;
                history.may_be_rejected |= kind == Acknowledgement::Reject;
                history.finished = history.finished.or((outcome == Outcome::Confirmed).then_some(now));
            }
            (Acknowledgement::Release, Outcome::Confirmed) => {
                (history.released, history.release_sent) = (Some((now, delivery.count)), delivery.sent);
            }
            (Acknowledgement::Renew, Outcome::Confirmed) => {
                for lock in history.locks.iter_mut().filter(|lock| lock.holder == delivery.holder) {
                    lock.sent = delivery.sent;
                }
            }
            _ => {}
        }
    }

    /// Checks the records at these `offsets`, once the group's start offset has reached `end`. Returns how many
    /// of them have reached the delivery limit since the last check.
    pub fn check_passed(&mut self, offsets: impl Iterator<Item = i64>, end: i64) -> Result<u64, String> {
        let mut over_limit = 0;
        for offset in offsets.filter(|offset| self.first.is_some_and(|first| first <= *offset)) {
            match self.records.get(&offset) {
                Some(history) if history.may_be_accepted || history.may_be_rejected => {}
                Some(history) if history.greatest_count == DELIVERY_LIMIT => {
                    over_limit += u64::from(offset >= self.passed);
                }
                history => {
                    let count = history.map_or(0, |history| history.greatest_count);
                    return Err(format!("offset {offset} was skipped after {count} deliveries"));
                }
            }
        }
        self.passed = end;
        Ok(over_limit)
    }

    pub fn fate(&self, offset: i64) -> Fate {
        self.records.get(&offset).map_or_else(Fate::default, |history| Fate {
            deliveries: history.greatest_count,
            may_be_accepted: history.may_be_accepted,
            may_be_rejected: history.may_be_rejected,
            is_finished: history.finished.is_some(),
        })
    }

    /// Notes that an operator has made a discarded record new again.
    pub fn redeliver(&mut self, offset: i64) {
        self.records.remove(&offset);
    }

    /// Notes that the start offset was moved back.
    pub fn rewind(&mut self, offset: i64) {
        self.begin_at(offset);
        self.records.split_off(&offset);
        self.passed = self.passed.min(offset);
    }

    /// Allows the repetitions of a copy that has only the start offset.
    pub fn forget_window(&mut self) {
        for (_, history) in self.records.range_mut(self.passed..) {
            (history.finished, history.released) = (None, None);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Acknowledgement::{Accept, Release, Renew};
    use super::*;

    fn delivery(member: &str, epoch: i32, count: i16, sent: u64) -> Delivery {
        Delivery { holder: Holder { member: member.into(), node: 1 }, leader_epoch: Some(epoch), count, sent }
    }

    /// Offset 7 was delivered at time 0, and acknowledged between the times 10 and 20.
    fn after(kind: Acknowledgement, outcome: Outcome) -> Ledger {
        let mut ledger = Ledger::default();
        ledger.deliver(7, delivery("a", 1, 1, 0), 0).unwrap();
        ledger.acknowledge(7, &delivery("a", 1, 1, 10), kind, outcome, 20);
        ledger
    }

    #[test]
    fn only_a_confirmed_acknowledgement_binds_later_fetches() {
        let allows = |kind, outcome, count, sent| {
            after(kind, outcome).deliver(7, delivery("b", 2, count, sent), 30).is_ok()
        };
        assert!(!allows(Accept, Outcome::Confirmed, 2, 20));
        assert!(allows(Accept, Outcome::Confirmed, 2, 19) && allows(Accept, Outcome::Unknown, 1, 20));
        assert!(!allows(Release, Outcome::Confirmed, 1, 20) && allows(Release, Outcome::Confirmed, 2, 20));
        assert!(!allows(Release, Outcome::Unknown, DELIVERY_LIMIT + 1, 20));
    }

    #[test]
    fn a_lock_holds_under_one_leader_until_it_expires() {
        let allows =
            |outcome, epoch, at| after(Renew, outcome).deliver(7, delivery("b", epoch, 2, at), at).is_ok();
        assert!(!allows(Outcome::Unknown, 1, LOCK_MICROS - 1) && allows(Outcome::Unknown, 1, LOCK_MICROS));
        assert!(!allows(Outcome::Confirmed, 1, LOCK_MICROS) && allows(Outcome::Confirmed, 2, 30));
    }

    #[test]
    fn a_group_may_pass_only_finished_records_and_those_before_its_first() {
        assert_eq!(after(Accept, Outcome::Unknown).check_passed(0..8, 8), Ok(0));
        assert!(after(Accept, Outcome::Confirmed).check_passed(0..9, 9).is_err());
        let mut ledger = after(Accept, Outcome::Refused);
        assert!(ledger.check_passed(0..8, 8).is_err());
        ledger.deliver(7, delivery("b", 2, DELIVERY_LIMIT, 30), 30).unwrap();
        assert_eq!(ledger.check_passed(0..8, 8), Ok(1));
    }
}
