//! Decides when a slow node gives up its leaderships, and when it may lead again.
//!
//! Time passes only with the samples, so that a pause of the whole machine counts for nothing.
//!
//! Must never: do I/O or read a clock, or demote a node for what most nodes share.

use std::fmt;
use std::time::Duration;

use chronik_raft::liveness::{Condition, Impairment};

/// The time between two samples.
pub(super) const INTERVAL: Duration = Duration::from_secs(1);
/// How long a node may be slow before it is demoted.
const COUNTDOWN: Duration = Duration::from_secs(10);
/// How many good samples make up for a slow one, so that an intermittent fault adds up.
const GOOD_PER_SLOW: u32 = 4;
/// The stable period is at least this long at first, and doubles with each demotion up to the maximum.
const MIN_STABLE_PERIOD: Duration = Duration::from_secs(5);
const MAX_STABLE_PERIOD: Duration = Duration::from_hours(1);
/// Each such time without a demotion takes one doubling back.
const HALVING_INTERVAL: Duration = Duration::from_hours(1);
/// Commits are slow if their median is this long, and [`COMMIT_FACTOR`] times that of most other nodes.
const SLOW_COMMIT: Duration = Duration::from_millis(100);
const COMMIT_FACTOR: u32 = 8;
/// A stall is the node's own if most other nodes wait less than one part in this many for their disks.
const STALL_FACTOR: u32 = 3;
/// Load explains slow commits from this many bytes per second on, if no other node commits half as much.
const HEAVY_LOAD: u64 = 1 << 20;

/// The observations of one interval.
#[derive(Debug, Clone, Default)]
pub(super) struct Sample {
    pub(super) own: Condition,
    /// The reachable nodes.
    pub(super) peers: Vec<Condition>,
    /// The shortest round trip to any peer, if [`Judge::needs_round_trip`].
    pub(super) round_trip: Option<Duration>,
    pub(super) is_enabled: bool,
    /// The stable period after a first demotion.
    pub(super) base_period: Duration,
}

/// What is slow.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Cause {
    Flushes,
    Stall,
    Commits,
}

/// A node's latency, and that which most of its peers do not exceed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Evidence {
    cause: Cause,
    own: Duration,
    peers: Duration,
}

/// The state of a node after a sample.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum State {
    Normal,
    /// It is slow, and demotion is switched off.
    Tolerated,
    /// It is slow, and is demoted if it stays so for this long.
    Suspected(Duration),
    /// It is demoted, and still slow.
    Demoted(Evidence),
    /// It is demoted until it has kept up for this much longer.
    Recovering(Duration),
}

impl State {
    pub(super) fn is_demoted(self) -> bool {
        matches!(self, Self::Demoted(_) | Self::Recovering(_))
    }
}

/// The recent history of one node.
#[derive(Debug, Default)]
pub(super) struct Judge {
    /// The evidence of the last sample.
    evidence: Option<Evidence>,
    /// How much of the countdown has passed.
    suspicion: Duration,
    /// The evidence that began the present demotion.
    demotion: Option<Evidence>,
    /// The time since the node was last slow during a demotion, or since its period was last halved.
    stable_for: Duration,
    /// The number of recent demotions, including the present one.
    demotions: u32,
}

impl Judge {
    pub(super) fn observe(&mut self, sample: &Sample) -> State {
        self.evidence = slow_disk(sample).or_else(|| self.slow_commits(sample));
        self.suspicion = match self.evidence {
            Some(_) => (self.suspicion + INTERVAL).min(COUNTDOWN),
            None => self.suspicion.saturating_sub(INTERVAL / GOOD_PER_SLOW),
        };
        if !sample.is_enabled {
            (self.demotion, self.demotions) = (None, 0);
            // Part of the countdown is left for when demotion is switched on again.
            self.suspicion = self.suspicion.min(COUNTDOWN / 2);
            return self.evidence.map_or(State::Normal, |_| State::Tolerated);
        }
        let Some(evidence) = self.evidence else { return self.recover(sample.base_period) };
        if self.demotion.is_none() {
            // An unresponsive node has stepped down already.
            if self.suspicion < COUNTDOWN && !sample.own.is_unresponsive() {
                return State::Suspected(COUNTDOWN.saturating_sub(self.suspicion));
            }
            self.demotions += u32::from(self.stable_period(sample.base_period) < MAX_STABLE_PERIOD);
            self.demotion = Some(evidence);
        }
        self.stable_for = Duration::ZERO;
        State::Demoted(evidence)
    }

    fn recover(&mut self, base_period: Duration) -> State {
        self.stable_for += INTERVAL;
        if self.demotion.is_some() {
            let remaining = self.stable_period(base_period).saturating_sub(self.stable_for);
            if !remaining.is_zero() {
                return State::Recovering(remaining);
            }
            (self.demotion, self.suspicion, self.stable_for) = (None, Duration::ZERO, Duration::ZERO);
        } else if self.stable_for >= HALVING_INTERVAL {
            (self.demotions, self.stable_for) = (self.demotions.saturating_sub(1), Duration::ZERO);
        }
        State::Normal
    }

    /// How long the node must keep up for its latest demotion to end.
    pub(super) fn stable_period(&self, base: Duration) -> Duration {
        let doubled = base.max(MIN_STABLE_PERIOD) * (1 << self.demotions.saturating_sub(1));
        doubled.min(MAX_STABLE_PERIOD).max(base)
    }

    /// Whether the node's commits have been slow for long enough to report that.
    pub(super) fn has_slow_commits(&self) -> bool {
        self.evidence.is_some_and(|it| it.cause == Cause::Commits) && self.suspicion >= COUNTDOWN / 2
    }

    pub(super) fn needs_round_trip(&self, sample: &Sample) -> bool {
        self.suspected_commits(sample).is_some()
    }

    /// Commits are also slow if a follower is, so the round trips to all peers must be slow too. They are the only
    /// evidence once the node leads nothing. Their limit is then halved, so that the verdict does not flap.
    fn slow_commits(&self, sample: &Sample) -> Option<Evidence> {
        let evidence = self.suspected_commits(sample)?;
        let limit = commit_limit(evidence.peers) / if self.demotion.is_some() { 4 } else { 2 };
        (sample.round_trip? >= limit).then_some(evidence)
    }

    fn suspected_commits(&self, Sample { own, peers, .. }: &Sample) -> Option<Evidence> {
        let latency = |node: &Condition| node.performance.commit_latency_us.map(Duration::from_micros);
        let typical = typical(peers.iter().filter_map(latency));
        if let Some(evidence) = self.demotion.filter(|it| it.cause == Cause::Commits) {
            return Some(Evidence { peers: typical.unwrap_or(evidence.peers), ..evidence });
        }
        // The load would follow the leaderships.
        let rate = own.performance.commit_rate;
        let is_loaded = own.is_busy
            || (rate >= HEAVY_LOAD && peers.iter().all(|peer| peer.performance.commit_rate < rate / 2));
        let evidence = Evidence { cause: Cause::Commits, own: latency(own)?, peers: typical? };
        (!is_loaded && evidence.own >= commit_limit(evidence.peers)).then_some(evidence)
    }
}

fn commit_limit(peers: Duration) -> Duration {
    peers.saturating_mul(COMMIT_FACTOR).max(SLOW_COMMIT)
}

/// The liveness driver has compared a slow disk with the peers already, but not a stalled one.
fn slow_disk(Sample { own, peers, .. }: &Sample) -> Option<Evidence> {
    let compare = |cause, latency: fn(&Condition) -> Duration| {
        Some(Evidence { cause, own: latency(own), peers: typical(peers.iter().map(latency))? })
    };
    match own.impairment? {
        Impairment::DiskSlow => compare(Cause::Flushes, |node| node.flush_latency),
        Impairment::DiskStalled => {
            compare(Cause::Stall, |node| node.flush_wait).filter(|it| it.peers < it.own / STALL_FACTOR)
        }
        Impairment::ThreadBlocked | Impairment::SegmentsUnreadable => None,
    }
}

/// The lowest latency that more than half of the peers, and at least two, do not exceed.
fn typical(latencies: impl Iterator<Item = Duration>) -> Option<Duration> {
    let mut sorted: Vec<_> = latencies.collect();
    sorted.sort_unstable();
    sorted.get((sorted.len() / 2).max(1)).copied()
}

impl fmt::Display for Evidence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let what = match self.cause {
            Cause::Flushes => "its flushes take",
            Cause::Stall => "its disk has completed no flush for",
            Cause::Commits => "its commits take",
        };
        let [own, peers] = [self.own, self.peers].map(|latency| latency.as_secs_f64() * 1000.0);
        write!(f, "{what} {own:.0} ms, against {peers:.1} ms on the other nodes")
    }
}
