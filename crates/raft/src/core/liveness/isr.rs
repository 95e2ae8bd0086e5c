//! Computes the in-sync replicas (ISR) of the groups that this node leads.
//!
//! A follower is in sync while it is alive and has caught up with the leader's log within
//! `replica.lag.time.max.ms`. It has caught up when it has everything that the log had at the previous check.
//! A follower that keeps up with a busy log therefore counts as caught up, although it is always a few
//! records behind. One that is further behind was caught up as long ago as its [`Lag`].
//!
//! Only voters count, because no record waits for a learner's acknowledgement. Read replicas are
//! listed separately.
//!
//! After a follower's node was away, the follower's earlier progress proves nothing: the node may be back
//! with an empty disk, and the log may have grown. The follower is in sync again once it has responded to a
//! message that was sent after the node became reachable again, and has caught up since then.
//!
//! Must never: do I/O, read a clock, or decide what is committed: that takes a quorum of voters, in the ISR or not.

use std::collections::HashMap;
use std::time::Duration;

use tokio::time::Instant;

use crate::core::{Lag, Replication};
use crate::types::{GroupId, RaftNodeId};

/// When the followers were last caught up, for every group that this node leads.
pub(crate) struct IsrRecords {
    me: i32,
    lag_max: Duration,
    /// How long a new leader counts a follower as in sync that has not responded to it yet.
    grace: Duration,
    of: HashMap<GroupId, Record>,
}

/// A leader's record of one group, for one term.
struct Record {
    term: u64,
    /// When this node became the leader in this term, as far as it knows.
    since: Instant,
    /// When the previous leader was lost. A follower that has been reachable without a break since then took part in
    /// what was committed before, and counts as caught up at that moment. A follower that came back later does not: it
    /// may be the lost leader itself, with an empty disk.
    led_before: Instant,
    caught_up: HashMap<i32, (Instant, Lag)>,
    /// When each read replica last caught up with this leader.
    read_replicas: Vec<(RaftNodeId, Instant)>,
    /// The last index of the log at the previous check. A follower that has this index by now had caught up
    /// then.
    last: Option<u64>,
}

impl Record {
    fn new(term: u64, led_before: Instant, now: Instant) -> Self {
        Self {
            term,
            since: now,
            led_before,
            caught_up: HashMap::new(),
            read_replicas: Vec::new(),
            last: None,
        }
    }

    fn of(records: &mut HashMap<GroupId, Self>, group: GroupId, term: u64, now: Instant) -> &mut Self {
        let record = records.entry(group).or_insert_with(|| Self::new(term, now, now));
        if record.term != term {
            *record = Self::new(term, now, now);
        }
        record
    }
}

impl IsrRecords {
    /// Creates the records of broker `me`, which leads no group yet. A follower is out of sync if it has not caught up
    /// for more than `lag_max`, or if it has not answered a new leader at all for more than `grace`.
    pub(crate) fn new(me: i32, lag_max: Duration, grace: Duration) -> Self {
        Self { me, lag_max, grace, of: HashMap::new() }
    }

    /// Notes that this node leads the group from now on. `led_before` is when the previous leader was lost, or `now` if
    /// none was missed.
    pub(crate) fn begin(&mut self, group: GroupId, term: u64, led_before: Instant, now: Instant) {
        self.of.insert(group, Record::new(term, led_before, now));
    }

    /// Returns the ISR of a group that this node leads in that term: broker ids in ascending order. `reachable_since`
    /// returns since when a broker has been reachable without a break, if it is reachable now.
    pub(crate) fn look(
        &mut self,
        group: GroupId,
        term: u64,
        replication: &Replication,
        now: Instant,
        reachable_since: impl Fn(i32) -> Option<Instant>,
    ) -> Vec<i32> {
        let record = Record::of(&mut self.of, group, term, now);
        let led_for = now.duration_since(record.since);
        let mut isr = vec![self.me];
        for follower in replication.followers.iter().filter(|f| f.votes) {
            let broker = follower.node.broker();
            // A new leader does not know yet how far its followers are. It gives them the lag time to catch up.
            let (caught_up, lag) =
                record.caught_up.entry(broker).or_insert((record.led_before, Lag::default()));
            if let Some(lag) = lag.observe(follower.matched, replication.last, now) {
                *caught_up = (*caught_up).max(now - lag);
            }
            if record.last.is_some() && follower.matched >= record.last {
                *caught_up = now;
            }
            let is_in_sync = reachable_since(broker).is_some_and(|back| {
                let is_responsive = match follower.acked {
                    Some(sent) => sent >= back,
                    None => led_for <= self.grace && back <= record.led_before,
                };
                is_responsive && back <= *caught_up
            });
            if is_in_sync && now.duration_since(*caught_up) <= self.lag_max {
                isr.push(broker);
            }
        }
        record.last = replication.last;
        isr.sort_unstable();
        isr
    }

    /// Returns the brokers of those `read_replicas` that are in sync. Call it before [`Self::look`]. A read replica
    /// begins with an empty log, so a new leader gives it only the grace period to show that it has caught up.
    pub(crate) fn look_at_read_replicas(
        &mut self,
        (group, term): (GroupId, u64),
        read_replicas: &[RaftNodeId],
        replication: &Replication,
        now: Instant,
        reachable_since: impl Fn(i32) -> Option<Instant>,
    ) -> Vec<i32> {
        let record = Record::of(&mut self.of, group, term, now);
        let before = std::mem::take(&mut record.read_replicas);
        let is_new_leader = now.duration_since(record.since) <= self.grace;
        let mut in_sync = Vec::new();
        for follower in replication.followers.iter().filter(|f| !f.votes && read_replicas.contains(&f.node)) {
            let Some(back) = reachable_since(follower.node.broker()) else { continue };
            let has_caught_up =
                follower.acked >= Some(back) && follower.matched >= record.last.or(replication.last);
            let earlier = before.iter().find(|(node, _)| *node == follower.node).map(|(_, at)| *at);
            let caught_up = if has_caught_up { Some(now) } else { earlier.filter(|at| *at >= back) };
            record.read_replicas.extend(caught_up.map(|at| (follower.node, at)));
            let has_grace = is_new_leader && back <= record.led_before;
            if caught_up.map_or(has_grace, |at| now.duration_since(at) <= self.lag_max) {
                in_sync.push(follower.node.broker());
            }
        }
        in_sync.sort_unstable();
        in_sync
    }

    /// When the follower of a group that this node leads last had the whole log. If it has not caught up since this
    /// node leads, this is the time at which the previous leader was lost.
    pub(crate) fn caught_up(&self, group: GroupId, broker: i32) -> Option<Instant> {
        self.of.get(&group)?.caught_up.get(&broker).map(|(at, _)| *at)
    }

    /// Forgets a group that this node no longer leads.
    pub(crate) fn forget(&mut self, group: GroupId) {
        self.of.remove(&group);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::core::Progress;

    const GROUP: GroupId = 7;
    const ME: i32 = 2;
    const LAG_MAX: Duration = Duration::from_secs(10);
    const GRACE: Duration = Duration::from_secs(1);
    const MOMENT: Duration = Duration::from_millis(1);
    const LONG: Duration = Duration::from_hours(1);

    /// A leader with the brokers 1 and 3 as followers; all are alive unless said otherwise.
    struct Leader {
        records: IsrRecords,
        term: u64,
        /// For how long broker 3 has been reachable.
        reachable: Option<Duration>,
        /// How long ago the message was sent that broker 3 answered last.
        acked: Option<Duration>,
    }

    impl Leader {
        fn new() -> Self {
            let records = IsrRecords::new(ME, LAG_MAX, GRACE);
            Self { records, term: 1, reachable: Some(LONG), acked: Some(MOMENT) }
        }

        /// The ISR when this node's log ends at `last`, and the followers 1 and 3 have the log up to `matched`.
        fn look(&mut self, last: u64, matched: [u64; 2], now: Instant) -> Vec<i32> {
            let progress = |broker, matched, acked: Option<Duration>| Progress {
                node: RaftNodeId::new(broker, 1),
                matched: (matched > 0).then_some(matched),
                acked: acked.map(|ago| now.checked_sub(ago).unwrap()),
                votes: true,
            };
            let followers = vec![progress(3, matched[1], self.acked), progress(1, matched[0], Some(MOMENT))];
            let replication = Replication { last: Some(last), followers, ..Replication::default() };
            let reachable = self.reachable;
            let since = |broker| {
                let up = if broker == 3 { reachable } else { Some(LONG) };
                up.map(|up| now.checked_sub(up).unwrap())
            };
            self.records.look(GROUP, self.term, &replication, now, since)
        }
    }

    #[test]
    fn a_new_leader_gives_its_followers_the_lag_time_to_show_up() {
        let (mut leader, start) = (Leader::new(), Instant::now());
        assert_eq!(leader.look(100, [0, 0], start), [1, 2, 3]);
        assert_eq!(leader.look(100, [0, 0], start + LAG_MAX), [1, 2, 3]);
        assert_eq!(leader.look(100, [0, 100], start + LAG_MAX + MOMENT), [2, 3]);
    }

    #[test]
    fn a_follower_that_does_not_catch_up_within_the_lag_time_is_out_until_it_does() {
        let (mut leader, start) = (Leader::new(), Instant::now());
        leader.look(100, [100, 100], start);
        assert_eq!(leader.look(200, [100, 200], start + MOMENT), [1, 2, 3], "caught up a moment ago");
        let later = start + MOMENT + LAG_MAX;
        assert_eq!(leader.look(200, [199, 200], later), [1, 2, 3]);
        assert_eq!(leader.look(200, [199, 200], later + MOMENT), [2, 3]);
        assert_eq!(leader.look(200, [200, 200], later + MOMENT), [1, 2, 3]);
    }

    #[test]
    fn a_follower_always_behind_but_never_by_more_than_one_look_stays_in_sync() {
        let (mut leader, mut now) = (Leader::new(), Instant::now());
        for end in [100, 200, 300, 400, 500] {
            assert_eq!(leader.look(end, [end - 100, end], now), [1, 2, 3]);
            now += LAG_MAX;
        }
    }

    #[test]
    fn a_follower_that_is_always_three_seconds_behind_stays_in_sync() {
        let (mut leader, start) = (Leader::new(), Instant::now());
        for second in 1..30 {
            let now = start + Duration::from_secs(second);
            assert_eq!(leader.look(second + 3, [second, second + 3], now), [1, 2, 3]);
        }
    }

    #[test]
    fn a_dead_follower_is_out_of_sync_at_once() {
        let (mut leader, start) = (Leader::new(), Instant::now());
        leader.look(100, [100, 100], start);
        leader.reachable = None;
        assert_eq!(leader.look(100, [100, 100], start + MOMENT), [1, 2]);
    }

    #[test]
    fn a_follower_that_is_back_is_in_sync_once_it_has_responded_again() {
        let (mut leader, start) = (Leader::new(), Instant::now());
        assert_eq!(leader.look(100, [100, 100], start), [1, 2, 3]);
        (leader.reachable, leader.acked) = (Some(2 * MOMENT), Some(3 * MOMENT));
        assert_eq!(leader.look(100, [100, 100], start + MOMENT), [1, 2], "its disk may be another one");
        leader.acked = Some(2 * MOMENT);
        assert_eq!(leader.look(100, [100, 100], start + MOMENT), [1, 2, 3]);
    }

    #[test]
    fn a_follower_that_is_back_is_in_sync_once_it_has_caught_up_again() {
        let (mut leader, start) = (Leader::new(), Instant::now());
        leader.look(100, [100, 100], start);
        (leader.reachable, leader.acked) = (Some(2 * MOMENT), Some(MOMENT));
        let back = start + 3 * MOMENT;
        assert_eq!(leader.look(200, [200, 150], back), [1, 2, 3], "it has what was there at the look before");
        assert_eq!(leader.look(300, [300, 150], back + MOMENT), [1, 2, 3], "caught up a moment ago");
        (leader.reachable, leader.acked) = (Some(Duration::ZERO), Some(Duration::ZERO));
        assert_eq!(
            leader.look(400, [400, 250], back + 2 * MOMENT),
            [1, 2],
            "away again, and the others went on"
        );
        leader.reachable = Some(MOMENT);
        assert_eq!(leader.look(400, [400, 399], back + 3 * MOMENT), [1, 2]);
        assert_eq!(leader.look(400, [400, 400], back + 4 * MOMENT), [1, 2, 3]);
    }

    #[test]
    fn a_follower_that_does_not_respond_to_a_new_leader_is_soon_out() {
        let (mut leader, start) = (Leader::new(), Instant::now());
        leader.acked = None;
        assert_eq!(leader.look(100, [0, 100], start), [1, 2, 3]);
        assert_eq!(leader.look(100, [0, 100], start + GRACE), [1, 2, 3]);
        assert_eq!(leader.look(100, [0, 100], start + GRACE + MOMENT), [1, 2]);
    }

    #[test]
    fn a_new_leader_gives_no_grace_to_who_came_back_after_its_election() {
        let (mut leader, start) = (Leader::new(), Instant::now());
        (leader.reachable, leader.acked) = (None, None);
        assert_eq!(leader.look(100, [0, 100], start), [1, 2]);
        leader.reachable = Some(MOMENT);
        assert_eq!(leader.look(100, [0, 100], start + 2 * MOMENT), [1, 2]);
    }

    #[test]
    fn a_new_leader_gives_no_grace_to_a_follower_that_came_back_while_there_was_no_leader() {
        let (mut leader, lost) = (Leader::new(), Instant::now());
        let start = lost + GRACE;
        leader.acked = None;
        leader.records.begin(GROUP, leader.term, lost, start);
        leader.reachable = Some(GRACE.saturating_sub(MOMENT));
        assert_eq!(
            leader.look(100, [0, 0], start),
            [1, 2],
            "it was away when the leader was lost, or was the leader"
        );
        leader.reachable = Some(GRACE);
        assert_eq!(leader.look(100, [0, 0], start), [1, 2, 3]);
    }

    #[test]
    fn a_read_replica_is_listed_apart_and_only_while_it_keeps_up() {
        let (mut records, start) = (IsrRecords::new(ME, LAG_MAX, GRACE), Instant::now());
        let (read_replica, newcomer) = (RaftNodeId::new(4, 9), RaftNodeId::new(5, 10));
        let mut look = |last, matched, now| {
            let learner = |node| Progress { node, matched: Some(matched), acked: Some(now), votes: false };
            let followers = vec![learner(read_replica), learner(newcomer)];
            let replication = Replication { last: Some(last), followers, ..Replication::default() };
            let since = |_| Some(start);
            let listed = records.look_at_read_replicas((GROUP, 1), &[read_replica], &replication, now, since);
            assert_eq!(records.look(GROUP, 1, &replication, now, since), [ME]);
            listed
        };
        assert_eq!(look(100, 0, start), [4], "the grace period of a new leader");
        let later = start + GRACE + MOMENT;
        assert_eq!(look(100, 99, later), [0; 0]);
        assert_eq!(look(200, 100, later), [4]);
        assert_eq!(look(300, 100, later + LAG_MAX), [4]);
        assert_eq!(look(300, 100, later + LAG_MAX + MOMENT), [0; 0]);
    }

    #[test]
    fn each_term_starts_a_new_record() {
        let (mut leader, start) = (Leader::new(), Instant::now());
        leader.look(100, [0, 100], start);
        let late = start + LAG_MAX + MOMENT;
        assert_eq!(leader.look(100, [0, 100], late), [2, 3]);
        leader.term = 2;
        assert_eq!(leader.look(100, [0, 100], late), [1, 2, 3]);
    }

    #[test]
    fn a_group_that_is_forgotten_starts_a_new_record() {
        let (mut leader, start) = (Leader::new(), Instant::now());
        leader.look(100, [0, 100], start);
        let late = start + LAG_MAX + MOMENT;
        leader.records.forget(GROUP);
        assert_eq!(leader.look(100, [0, 100], late), [1, 2, 3]);
    }
}
