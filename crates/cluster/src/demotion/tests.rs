use chronik_raft::liveness::{Condition, Impairment};

use super::*;

const fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

fn healthy() -> Sample {
    let performance = Performance { commit_latency_us: Some(3000), ..Performance::default() };
    let own = Condition { flush_latency: Duration::from_millis(1), performance, ..Condition::default() };
    Sample {
        peers: vec![own.clone(); 2],
        own,
        round_trip: Some(Duration::from_millis(1)),
        is_enabled: true,
        base_period: seconds(30),
    }
}

fn slow_disk() -> Sample {
    healthy().with(|s| {
        (s.own.impairment, s.own.flush_latency) = (Some(Impairment::DiskSlow), Duration::from_millis(200));
    })
}

fn slow_network() -> Sample {
    healthy().with(|s| {
        (s.own.performance.commit_latency_us, s.round_trip) =
            (Some(150_000), Some(Duration::from_millis(140)));
    })
}

impl Sample {
    fn with(mut self, change: fn(&mut Self)) -> Self {
        change(&mut self);
        self
    }
}

impl Judge {
    /// How many samples it takes until the node is demoted, or no longer is; `None` if two hours do not suffice.
    fn until(&mut self, is_demoted: bool, sample: &Sample) -> Option<u32> {
        (1..=7200).find(|_| self.observe(sample).is_demoted() == is_demoted)
    }
}

#[test]
fn a_slow_node_is_demoted_after_a_countdown_and_until_it_has_been_stable() {
    let mut judge = Judge::default();
    assert_eq!(judge.observe(&slow_disk()), State::Suspected(seconds(9)));
    assert_eq!(judge.until(true, &slow_disk()), Some(9));
    assert_eq!(judge.observe(&healthy()), State::Recovering(seconds(29)));
    let State::Demoted(evidence) = judge.observe(&slow_disk()) else { panic!("it is slow again") };
    assert_eq!(evidence.to_string(), "its flushes take 200 ms, against 1.0 ms on the other nodes");
    assert_eq!(judge.until(false, &healthy()), Some(30));
}

#[test]
fn the_stable_period_doubles_up_to_an_hour_and_halves_every_good_hour() {
    let relapse =
        |judge: &mut Judge| judge.until(true, &slow_disk()).and(judge.until(false, &healthy())).unwrap();
    let mut judge = Judge::default();
    assert_eq!([(); 9].map(|()| relapse(&mut judge)), [30, 60, 120, 240, 480, 960, 1920, 3600, 3600]);
    assert_eq!(judge.until(true, &healthy()), None);
    assert_eq!(relapse(&mut judge), 1920);
}

#[test]
fn frequent_slowness_adds_up_and_rare_slowness_does_not() {
    for (cycle, expected) in [(8, true), (30, false)] {
        let mut judge = Judge::default();
        let mut samples = (0..600).map(|second| if second % cycle < 4 { slow_disk() } else { healthy() });
        assert_eq!(samples.any(|sample| judge.observe(&sample).is_demoted()), expected);
    }
}

#[test]
fn a_stall_counts_at_once_unless_others_share_it() {
    let stalled = healthy()
        .with(|s| (s.own.impairment, s.own.flush_wait) = (Some(Impairment::DiskStalled), seconds(2)));
    assert_eq!(Judge::default().until(true, &stalled), Some(1));
    assert_eq!(Judge::default().until(true, &stalled.with(|s| s.peers[0].flush_wait = seconds(1))), None);
}

#[test]
fn slow_commits_count_only_if_another_leader_would_do_better() {
    let is_demoted = |change| Judge::default().until(true, &slow_network().with(change)).is_some();
    assert!(is_demoted(|_| {}));
    assert!(!is_demoted(|s| s.peers[0].performance.commit_latency_us = Some(20_000)), "others are slow too");
    assert!(!is_demoted(|s| s.peers[0].performance.commit_latency_us = None), "one peer is no majority");
    assert!(!is_demoted(|s| s.round_trip = Some(Duration::from_millis(40))), "a follower is slow");
    assert!(!is_demoted(|s| s.own.performance.commit_latency_us = Some(90_000)), "it is fast enough");
    assert!(!is_demoted(|s| s.own.performance.commit_rate = 50 << 20), "it has all the load");
    assert!(!is_demoted(|s| s.own.is_busy = true), "it lacks CPU time");
}

#[test]
fn a_node_without_commits_stays_demoted_while_its_round_trips_are_slow() {
    let mut judge = Judge::default();
    judge.until(true, &slow_network());
    let idle = healthy().with(|s| {
        (s.own.performance.commit_latency_us, s.round_trip) = (None, Some(Duration::from_millis(40)));
    });
    assert_eq!(judge.until(false, &idle), None);
    assert!(judge.needs_round_trip(&idle) && judge.has_slow_commits());
    assert_eq!(judge.until(false, &healthy()), Some(30));
    assert!(!judge.needs_round_trip(&healthy()) && !judge.has_slow_commits());
}

#[test]
fn the_switch_ends_a_demotion_and_prevents_the_next() {
    let (mut judge, off) = (Judge::default(), slow_disk().with(|s| s.is_enabled = false));
    judge.until(true, &slow_disk());
    assert_eq!(judge.observe(&off), State::Tolerated);
    assert_eq!(judge.until(true, &off), None);
    assert_eq!(judge.until(true, &slow_disk()), Some(5));
}
