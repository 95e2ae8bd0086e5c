//! A leader, and a replica that applies its entries.
#![allow(clippy::single_range_in_vec_init, reason = "these are lists of ranges")]

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::{Duration, Instant};

use proptest::prelude::*;

use super::Action::{Accept, Reject, Release, Renew};
use super::*;
use crate::{PartitionState, Position};

const LOCK: Duration = Duration::from_secs(30);

struct Queue {
    leader: ShareLeader,
    replica: PartitionState,
    policy: SharePolicy,
    log: Range<i64>,
    batch_records: i64,
    now: Now,
}

impl Queue {
    fn new(records: i64, batch_records: i64) -> Self {
        let replica = PartitionState::new();
        let policy = SharePolicy {
            lock_duration: LOCK,
            delivery_count_limit: 5,
            max_record_locks: 100,
            ..SharePolicy::default()
        };
        let (leader, now) = (ShareLeader::new(replica.shares()), Now { instant: Instant::now(), wall_ms: 7 });
        let mut queue = Self { leader, replica, policy, log: 0..records, batch_records, now };
        queue.leader.start("g", 0).unwrap();
        queue.commit();
        queue
    }

    fn group(&mut self) -> &mut SharePartition {
        let partition = self.leader.group("g").unwrap();
        partition.set_policy(self.policy, self.now);
        partition
    }

    fn fetch(&mut self, member: &str, max_records: u32, is_record_limit: bool) -> Vec<(Range<i64>, i16)> {
        let (log, size, now) = (self.log.clone(), self.batch_records, self.now);
        self.group().follow_log_start(log.start, now);
        let Some(read) = self.group().next_read(log.end, max_records) else { return Vec::new() };
        let batch = |index| LogBatch {
            offsets: index * size..(index + 1) * size,
            is_gap: false,
            removed: Vec::new(),
        };
        let batches: Vec<_> = (read.start / size..=(read.end - 1) / size).map(batch).collect();
        let demand = Demand { max_records, is_record_limit, batch_size: 500, has_records: false };
        let acquired = self.group().acquire(&member.into(), &batches, demand, now);
        assert!(!acquired.is_empty(), "a fetch that reads in vain would repeat that forever");
        acquired.into_iter().map(|records| (records.offsets, records.delivery_count)).collect()
    }

    fn ack(&mut self, member: &str, offsets: Range<i64>, action: Action) -> Result<(), Refusal> {
        let now = self.now;
        self.group().acknowledge(&member.into(), &[(offsets, action)], now)
    }

    fn pass(&mut self, time: Duration) {
        self.now.instant += time;
        self.leader.expire(self.now, |_| Some(self.policy));
    }

    /// Applies the next entry twice, and takes the replica through a snapshot.
    fn commit(&mut self) -> ShareState {
        for entry in self.leader.take_entry().iter().cycle().take(2) {
            let position = Position { term: 1, leader: 0, index: self.replica.applied().index + 1 };
            self.replica.control(position, entry).unwrap();
        }
        self.replica = PartitionState::decode(&self.replica.encode()).unwrap();
        let state = self.replica.shares().get("g");
        assert_eq!(state, self.leader.group("g").ok().map(|partition| &partition.state));
        state.cloned().unwrap_or_default()
    }

    fn fail_over(&mut self) {
        self.leader = ShareLeader::new(self.replica.shares());
    }

    fn view(&mut self) -> ShareView {
        self.group().clone().into_view(self.log.clone(), self.now)
    }

    fn discarded(&mut self) -> Vec<(Range<i64>, Cause)> {
        self.commit().discarded().map(|listed| (listed.offsets.clone(), listed.cause)).collect()
    }
}

#[test]
fn only_the_record_limit_splits_a_batch() {
    let mut queue = Queue::new(50, 10);
    assert_eq!(queue.fetch("a", 15, false), [(0..20, 1)]);
    assert_eq!(queue.fetch("b", 15, true), [(20..35, 1)]);
    assert_eq!(queue.fetch("c", 1, false), [(35..40, 1)]);
    assert!(!queue.leader.has_changes(), "locks are not stored");
}

#[test]
fn a_huge_batch_does_not_lift_the_lock_limit() {
    assert_eq!(Queue::new(1 << 30, 1 << 30).fetch("a", 1, false), [(0..10_100, 1)]);
}

#[test]
fn one_unfinished_record_holds_up_the_window() {
    let mut queue = Queue::new(200, 10);
    assert_eq!(queue.fetch("a", 500, false), [(0..100, 1)]);
    queue.ack("a", 1..100, Accept).unwrap();
    queue.pass(LOCK / 3);
    assert_eq!(queue.fetch("b", 500, false), []);
    let view = queue.view();
    assert_eq!(
        (view.is_window_full, view.stalled_for, view.state.lag(0..200)),
        (true, Some(LOCK / 3), Some(101))
    );
    let (state, member, lock_left) = (DeliveryState::Acquired, Some("a".into()), Some(LOCK * 2 / 3));
    assert_eq!(view.in_flight, [InFlight { offsets: 0..1, state, delivery_count: 1, member, lock_left }]);
    let now = queue.now;
    assert_eq!(queue.group().skip(0..50, now), [0..1]);
    assert_eq!(queue.view().stalled_for, None);
    assert_eq!(queue.fetch("b", 500, false), [(100..200, 1)]);
}

#[test]
fn acknowledgements_need_every_lock_and_apply_together() {
    let mut queue = Queue::new(30, 10);
    queue.fetch("a", 10, false);
    queue.fetch("b", 10, false);
    let now = queue.now;
    let mixed = queue.group().acknowledge(&"a".into(), &[(0..5, Accept), (9..11, Accept)], now);
    assert_eq!((mixed, queue.commit().start_offset()), (Err(Refusal::NotHeld), Some(0)));
    assert_eq!(queue.ack("b", 10..i64::MAX, Accept), Err(Refusal::NeverAcquired));
    queue.ack("a", 0..10, Accept).unwrap();
    assert_eq!((queue.ack("b", 0..10, Release), queue.commit().start_offset()), (Ok(()), Some(10)));
}

#[test]
fn a_late_rejection_succeeds_only_if_its_record_is_discarded() {
    let mut queue = Queue::new(3, 3);
    queue.fetch("a", 3, false);
    queue.pass(LOCK);
    let (compacted, now) = ([LogBatch { offsets: 0..3, is_gap: false, removed: vec![0..1] }], queue.now);
    let demand = Demand { max_records: 3, is_record_limit: false, batch_size: 3, has_records: false };
    queue.group().acquire(&"b".into(), &compacted, demand, now);
    queue.ack("b", 1..2, Accept).unwrap();
    queue.ack("b", 2..3, Reject).unwrap();
    assert_eq!(queue.discarded(), [(2..3, Cause::Rejected)]);
    let late = [0..1, 1..2, 2..3].map(|offsets| queue.ack("a", offsets, Reject));
    assert_eq!(late, [Err(Refusal::NotHeld), Err(Refusal::NotHeld), Ok(())]);
    assert_eq!(queue.ack("a", 0..3, Accept), Ok(()));
}

#[test]
fn a_lock_expires_unless_it_is_renewed() {
    let mut queue = Queue::new(10, 10);
    queue.fetch("a", 10, false);
    queue.pass(LOCK / 2);
    queue.ack("a", 0..4, Renew).unwrap();
    queue.pass(LOCK / 2);
    assert_eq!(queue.ack("a", 4..10, Accept), Err(Refusal::NotHeld));
    assert_eq!(queue.fetch("b", 10, false), [(4..10, 2)]);
    queue.pass(LOCK);
    assert_eq!(queue.leader.next_expiry(), None);
    queue.commit();
    queue.fail_over();
    assert_eq!(queue.fetch("c", 10, false), [(0..4, 2), (4..10, 3)]);
}

#[test]
fn failing_records_are_delivered_in_smaller_numbers_and_then_discarded() {
    let mut queue = Queue::new(100, 100);
    let mut sizes = Vec::new();
    while let [(offsets, _)] = &queue.fetch("a", 500, false)[..] {
        sizes.push(offsets.end - offsets.start);
        queue.ack("a", offsets.clone(), Release).unwrap();
    }
    assert_eq!(sizes, [&[100, 100, 100, 50][..], &[1; 50], &[50], &[1; 50]].concat());
    assert_eq!(queue.discarded(), [(0..100, Cause::DeliveryLimit)]);
}

#[test]
fn an_archiving_record_stays_unfinished_until_its_dead_letter_is_written() {
    let mut queue = Queue::new(10, 10);
    queue.policy.has_dead_letters = true;
    queue.fetch("a", 10, false);
    queue.ack("a", 0..2, Reject).unwrap();
    queue.commit();
    queue.fail_over();
    assert_eq!(queue.fetch("a", 10, false), [(2..10, 1)]);
    queue.leader.reset("g", 5, None).unwrap();
    let archiving = Archiving { offsets: 0..2, cause: Cause::Rejected, delivery_count: 1 };
    assert!(queue.commit().archiving().eq([archiving]));
    let now = queue.now;
    queue.group().finish_archiving(&[0..10], now);
    assert_eq!((queue.discarded(), queue.commit().start_offset()), (vec![(0..2, Cause::Rejected)], Some(5)));
}

#[test]
fn deleted_records_are_listed_and_can_be_redelivered_once_they_are_undeleted() {
    let mut queue = Queue::new(1_000, 10);
    queue.fetch("a", 10, false);
    queue.log.start = 500;
    assert_eq!(queue.view().state.discarded_total(Cause::Retention), 490);
    assert_eq!(queue.fetch("b", 10, false), [(500..510, 1)]);
    queue.ack("a", 0..10, Accept).unwrap();
    assert_eq!(queue.group().redeliver(&[0..20], &(500..1_000)), []);
    queue.log.start = 0;
    assert_eq!(queue.fetch("b", 10, false), [(510..520, 1)], "undeleting does not rewind the group");
    assert_eq!(queue.group().redeliver(&[0..20, 30..40], &(0..1_000)), [10..20, 30..40]);
    assert_eq!(queue.discarded(), [(20..30, Cause::Retention), (40..500, Cause::Retention)]);
    assert_eq!(queue.fetch("b", 20, false), [(10..20, 1), (30..40, 1)]);
    assert_eq!(queue.fetch("b", 10, false), [(520..530, 1)], "they do not hold up the window");
}

#[test]
fn consecutive_records_stay_listed_in_whatever_order_they_are_discarded() {
    let mut queue = Queue::new(24_000, 100);
    while let [(offsets, _)] = &queue.fetch("a", 100, false)[..] {
        for offset in offsets.clone().rev() {
            queue.ack("a", offset..offset + 1, Reject).unwrap();
        }
        assert_eq!(queue.commit().unlisted(), 0);
    }
    assert_eq!(queue.group().redeliver(&[0..24_000], &(0..24_000)), [0..24_000]);
}

#[test]
fn an_expiry_applies_the_current_delivery_limit() {
    let mut queue = Queue::new(1, 1);
    queue.policy.delivery_count_limit = 1;
    queue.fetch("a", 1, false);
    queue.policy.delivery_count_limit = 2;
    queue.pass(LOCK);
    assert_eq!(queue.fetch("a", 1, false), [(0..1, 2)]);
}

#[test]
fn retries_back_off_exponentially_and_a_new_leader_begins_the_delay_again() {
    let (mut queue, second) = (Queue::new(1, 1), Duration::from_secs(1));
    queue.policy.retry_backoff = RetryBackoff { initial: 10 * second, max: 50 * second };
    queue.fetch("a", 1, false);
    for (count, delay) in [(2, 10), (3, 20), (4, 40), (5, 50)] {
        queue.ack("a", 0..1, Release).unwrap();
        if count == 4 {
            queue.pass(second);
            queue.commit();
            queue.fail_over();
        }
        assert_eq!(queue.view().in_flight[0].lock_left, Some(delay * second));
        queue.pass((delay - 1) * second);
        assert_eq!(queue.fetch("a", 1, false), []);
        queue.pass(second);
        assert_eq!(queue.fetch("a", 1, false), [(0..1, count)]);
    }
}

#[test]
fn a_retry_holds_up_no_new_record_and_is_due_once_the_backoff_is_removed() {
    let mut queue = Queue::new(1_000, 100);
    queue.policy.retry_backoff.initial = LOCK;
    queue.fetch("a", 100, false);
    queue.ack("a", 0..100, Release).unwrap();
    queue.policy.retry_backoff = RetryBackoff::default();
    assert_eq!(queue.fetch("a", 100, false), [(0..100, 2)]);
    assert_eq!(queue.fetch("b", 500, false), [(100..200, 1)]);
}

#[test]
fn the_window_passes_a_bounded_number_of_records_that_wait_for_a_retry_or_a_dead_letter() {
    for action in [Release, Reject] {
        let mut queue = Queue::new(100_000, 2);
        (queue.policy.has_dead_letters, queue.policy.retry_backoff.initial) = (true, LOCK);
        while let [(offsets, _)] = &queue.fetch("a", 2, false)[..] {
            queue.ack("a", offsets.start..offsets.start + 1, action).unwrap();
            queue.ack("a", offsets.start + 1..offsets.end, Accept).unwrap();
        }
        let view = queue.view();
        assert!(view.is_window_full && view.in_flight.len() - window::MAX_WAITING_RANGES <= 50);
        assert_eq!(queue.commit().start_offset(), Some(0));
        let now = queue.now;
        queue.group().skip(0..1_000, now);
        assert_eq!(queue.fetch("a", 2, false).len(), 1);
    }
}

#[test]
fn compacted_offsets_are_not_acquired_and_a_last_attempt_does_not_join_other_records() {
    let mut queue = Queue::new(1_000, 1_000);
    let (batch, now) = ([LogBatch { offsets: 0..1_000, is_gap: false, removed: vec![1..999] }], queue.now);
    let fetch = |queue: &mut Queue, has_records| {
        let demand = Demand { max_records: 1, is_record_limit: true, batch_size: 1, has_records };
        queue.group().acquire(&"a".into(), &batch, demand, now).pop().map(|records| records.offsets)
    };
    assert_eq!(fetch(&mut queue, true), Some(0..1));
    queue.ack("a", 0..1, Accept).unwrap();
    for _ in 0..4 {
        assert_eq!(fetch(&mut queue, true), Some(999..1_000));
        queue.ack("a", 999..1_000, Release).unwrap();
    }
    assert_eq!([true, false].map(|has_records| fetch(&mut queue, has_records)), [None, Some(999..1_000)]);
}

#[test]
fn a_paused_group_acknowledges_and_does_not_acquire() {
    let mut queue = Queue::new(20, 10);
    queue.fetch("a", 10, false);
    queue.group().pause(true);
    queue.ack("a", 0..10, Accept).unwrap();
    queue.commit();
    queue.fail_over();
    assert_eq!(queue.fetch("a", 10, false), []);
    queue.group().pause(false);
    assert_eq!(queue.fetch("a", 10, false), [(10..20, 1)]);
}

#[test]
fn a_delayed_reset_or_deletion_undoes_no_acknowledgement() {
    let mut queue = Queue::new(20, 10);
    let before = Some(queue.commit().revision());
    queue.fetch("a", 10, false);
    queue.ack("a", 0..10, Accept).unwrap();
    assert_eq!(queue.leader.reset("g", 0, before), Err(Refusal::StaleRevision));
    let after = Some(queue.commit().revision());
    assert_eq!(queue.leader.delete("g", before), Err(Refusal::StaleRevision));
    queue.leader.delete("g", after).unwrap();
    queue.leader.initialize("g").unwrap();
    assert_eq!(queue.commit().start_offset(), None);
    assert_eq!(queue.leader.delete("g", after), Err(Refusal::StaleRevision));
}

#[test]
fn an_import_is_adopted_by_the_first_fetch_and_never_overwrites_progress() {
    let mut queue = Queue::new(20, 10);
    let finished = StateBatch { offsets: 5..30, state: DeliveryState::Acknowledged, delivery_count: 1 };
    let mut copy = ShareState::from_batches(3, &[finished]);
    copy.truncate(15);
    queue.leader.delete("g", None).unwrap();
    for is_new in [true, false] {
        assert_eq!(queue.leader.import("g", Some(copy.clone())), Ok(true));
        assert_eq!(queue.leader.has_changes(), is_new);
        queue.commit();
    }
    queue.leader.start("g", 20).unwrap();
    assert_eq!(queue.fetch("a", 20, false), [(3..5, 1), (15..20, 1)]);
    assert_eq!(queue.leader.import("g", Some(copy)), Ok(false));
}

#[test]
fn the_new_state_version_is_written_only_after_a_share_entry() {
    assert_eq!((PartitionState::new().encode()[0], Queue::new(0, 1).replica.encode()[0]), (9, 10));
}

#[test]
fn the_layout_of_an_entry_is_stable() {
    let mut queue = Queue::new(10, 10);
    // The discard that gives the list its id would write the whole state.
    queue.group().state.discarded.id = Some(0);
    queue.fetch("a", 10, false);
    for (offsets, action) in [(0..2, Accept), (2..3, Accept), (3..4, Release), (4..5, Reject)] {
        queue.ack("a", offsets, action).unwrap();
    }
    let expected = [&[30, 2, 0, 1, 1, b'g', 3][..], &[2, 0, 3], &[3, 3, 1, 2, 0], &[4, 4, 1, 0, 2, 14]];
    assert_eq!(queue.leader.take_entry().unwrap(), expected.concat());
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn every_record_ends_as_accepted_or_listed_and_has_one_holder_at_a_time(
        steps in proptest::collection::vec((0..12, 0..3usize, 0..60i64, 1..12i64), 0..120),
        backoff_secs in 0..3u64,
    ) {
        let mut queue = Queue::new(60, 4);
        queue.policy.max_record_locks = 20;
        queue.policy.retry_backoff = RetryBackoff { initial: Duration::from_secs(backoff_secs), max: LOCK };
        let (mut holders, mut accepted) = (BTreeMap::new(), BTreeSet::new());
        let drain = [(0, 0, 1, 1), (7, 0, 0, 1), (7, 0, 0, 1)].into_iter().chain([(0, 0, 1, 1), (3, 0, 0, 9)].repeat(60));
        for (step, member, offset, count) in steps.into_iter().chain(drain) {
            let (member, now) = (["a", "b", "c"][member], queue.now);
            match step {
                0..=2 => {
                    for offset in queue.fetch(member, count as u32, offset % 2 == 0).into_iter().flat_map(|run| run.0) {
                        prop_assert!(holders.insert(offset, member).is_none() && !accepted.contains(&offset));
                    }
                }
                3..=6 => {
                    let action = [Accept, Release, Release, Reject][step as usize - 3];
                    for (offset, _) in holders.extract_if(.., |_, holder| *holder == member).take(count as usize) {
                        prop_assert_eq!(queue.ack(member, offset..offset + 1, action), Ok(()));
                        accepted.extend((action == Accept).then_some(offset));
                    }
                }
                7 => {
                    queue.pass(LOCK);
                    holders.clear();
                }
                8 => {
                    let state = queue.commit();
                    let copy = ShareState::from_batches(state.start_offset().unwrap(), &state.state_batches());
                    prop_assert_eq!(copy.unfinished, state.unfinished);
                    queue.fail_over();
                    holders.clear();
                }
                9 => drop(queue.group().redeliver(&[offset..offset + count], &(0..60))),
                10 => {
                    queue.group().skip(offset..offset + 1, now);
                    holders.remove(&offset);
                }
                _ => queue.log.start = offset / 2,
            }
        }
        let mut ended: Vec<_> = queue.discarded().into_iter().flat_map(|listed| listed.0).chain(accepted).collect();
        ended.sort_unstable();
        prop_assert_eq!(ended, (0..60).collect::<Vec<_>>());
    }
}

#[test]
fn a_corrupt_entry_is_rejected_or_leaves_a_state_that_can_be_stored() {
    let mut queue = Queue::new(10, 10);
    queue.fetch("a", 10, false);
    queue.ack("a", 1..2, Reject).unwrap();
    queue.group().pause(true);
    queue.ack("a", 3..4, Release).unwrap();
    let entry = queue.leader.take_entry().unwrap();
    let position = Position { term: 1, leader: 0, index: 1 };
    for (at, byte) in (1..entry.len()).flat_map(|at| [0, 1, 0x7f, 0xff].map(|byte| (at, byte))) {
        let (mut state, mut body) = (PartitionState::new(), entry.to_vec());
        assert!(state.control(position, &body[..at]).is_err());
        body[at] = byte;
        if state.control(position, &body).is_ok() {
            assert_eq!(PartitionState::decode(&state.encode()), Ok(state));
        }
    }
}

#[test]
fn a_list_gets_its_id_with_the_first_discard_and_loses_it_with_the_group() {
    let mut queue = Queue::new(4, 4);
    queue.fetch("a", 4, false);
    assert_eq!(queue.commit().list_id(), None);
    for (offset, wall_ms) in [(0, 10), (1, 7), (2, 20), (3, 30)] {
        queue.now.wall_ms = wall_ms;
        queue.ack("a", offset..offset + 1, Reject).unwrap();
    }
    let state = queue.commit();
    let listed: Vec<_> = state.discarded().map(|range| (range.offsets.clone(), range.at_ms)).collect();
    assert_eq!((state.list_id(), listed), (Some(10), vec![(0..1, 10), (1..2, 7), (2..4, 30)]));
    queue.leader.reset("g", 0, None).unwrap();
    assert_eq!(queue.commit().list_id(), Some(10));
    queue.leader.delete("g", None).unwrap();
    queue.leader.start("g", 0).unwrap();
    assert_eq!(queue.commit().list_id(), None);
}

/// Rejects every second record.
fn with_scattered_rejections(records: i64) -> Queue {
    let mut queue = Queue::new(records, 2);
    while let [(offsets, _)] = &queue.fetch("a", 2, false)[..] {
        queue.ack("a", offsets.start..offsets.start + 1, Reject).unwrap();
        queue.ack("a", offsets.start + 1..offsets.end, Accept).unwrap();
    }
    queue
}

#[test]
fn the_list_is_bounded_and_is_redelivered_at_once_within_the_lock_limit() {
    let mut queue = with_scattered_rejections(20_020);
    let state = queue.commit();
    assert_eq!((state.discarded().count(), state.unlisted()), (discarded::LONG_LIST, 10));
    assert_eq!(state.discarded_total(Cause::Rejected), 10_010);
    assert_eq!(queue.group().redeliver(&[0..20_020], &(0..20_020)).len(), discarded::LONG_LIST);
    assert_eq!(queue.discarded(), []);
    let acquired = [30, 500, 500, 500].map(|most| queue.fetch("a", most, true).len());
    assert_eq!(acquired, [30, 50, 20, 0]);
}

#[test]
fn lists_from_before_ids_are_read_and_keep_their_format() {
    for (records, version) in [(2_000, 1), (2_020, 2)] {
        let mut state = with_scattered_rejections(records).commit();
        state.discarded.id = None;
        assert_eq!(state.to_bytes()[0], version);
        assert_eq!(ShareState::from_bytes(&state.to_bytes()), Ok(state));
    }
}

#[test]
fn a_named_record_is_redelivered_once_unless_unlisted_ones_are_included() {
    let mut queue = with_scattered_rejections(10);
    let mut request = OffsetRedelivery { offsets: vec![4, 0, 4, 5, 99], ..OffsetRedelivery::default() };
    let mut send = |request: &OffsetRedelivery| {
        let outcomes = queue.group().redeliver_offsets(request, |offset| offset >= 2);
        queue.commit();
        (outcomes.redelivered, outcomes.deleted, outcomes.unfinished, outcomes.unlisted)
    };
    assert_eq!(send(&request), (vec![4], vec![0], 1, 1));
    request.forgets_deleted = true;
    assert_eq!(send(&request), (vec![], vec![0], 2, 1));
    assert_eq!(send(&request), (vec![], vec![], 2, 2));
    request.includes_unlisted = true;
    assert_eq!(send(&request), (vec![5], vec![0], 2, 0));
}

#[test]
fn transferred_locks_hold_at_the_next_leader_and_their_expiry_is_no_delivery() {
    let mut queue = Queue::new(40, 10);
    queue.fetch("a", 30, false);
    queue.pass(LOCK / 2);
    let now = queue.now;
    let locks = queue.group().export_locks(now);
    queue.ack("a", 0..5, Accept).unwrap();
    queue.ack("a", 5..10, Release).unwrap();
    queue.commit();
    queue.fail_over();
    queue.leader.group("g").unwrap().inherit_locks(locks, now.instant, now);
    queue.group().release_member("a", now);
    assert_eq!(queue.fetch("a", 500, false), [(5..10, 2), (30..40, 1)]);
    let mut forward = |member: &str, offsets, action| {
        queue.group().acknowledge_forwarded(&member.into(), &[(offsets, action)], now)
    };
    assert_eq!(forward("a", 5..10, Release), Err(Refusal::NotHeld), "that is a later delivery");
    assert_eq!(forward("b", 10..20, Accept), Err(Refusal::NotHeld));
    assert_eq!([Renew, Accept].map(|action| forward("a", 10..20, action)), [Ok(()); 2]);
    queue.pass(LOCK / 2);
    assert_eq!(queue.fetch("b", 500, false), [(20..30, 1)]);
}
