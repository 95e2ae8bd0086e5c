//! Demotes this node while it is much slower than its peers, and for a stable period afterwards.
//!
//! The node judges itself ([`judge`]) and gossips the result; [`leaders`](crate::leaders) moves the leaderships.
//!
//! Must never: need the disk or the controller, which may be what is slow.

mod judge;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::future::ready;
use std::sync::Arc;
use std::time::Duration;

use chronik_config::settings;
use chronik_metadata::BrokerId;
use chronik_raft::liveness::{Liveness, Performance};
use chronik_util::Latency;
use chronik_util::units::duration;
use futures::stream::{FuturesUnordered, StreamExt};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, MissedTickBehavior, interval, timeout};

use self::judge::{INTERVAL, Judge, Sample, State};
use crate::MetadataLog;
use crate::automation::{Automation, Notice, Stage};
use crate::calls::{Caller, Handlers, Method, json_call};
use crate::live_config::LiveConfig;

/// The number of intervals over which commits are measured.
const WINDOW: usize = 5;

/// Measures the round trip on the stream that carries the entries.
#[derive(Debug, Serialize, Deserialize)]
struct Echo;

json_call!(Method::Echo, Echo => ());

/// Responds to the nodes that measure their round trips.
pub fn serve_echo(handlers: &Handlers) {
    handlers.serve(&(), |(), Echo| ready(Ok(())));
}

/// Watches the speed of this node.
pub struct Demotion {
    /// Has the feature level.
    pub metadata: MetadataLog,
    /// Has the conditions of the nodes.
    pub liveness: Liveness,
    /// Reaches the peers.
    pub caller: Caller,
    /// Has the switch and the stable period.
    pub config: Arc<LiveConfig>,
    /// Takes the notices and the events.
    pub automation: Automation,
}

impl Demotion {
    /// Runs until it is dropped, and calls `on_pass` after each judgement. `commits` returns the latencies and the bytes
    /// of all that this node has committed as a leader.
    pub async fn run(self, commits: impl Fn() -> (Latency, u64), on_pass: impl Fn()) {
        let mut tick = interval(INTERVAL);
        tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let (mut judge, mut was_demoted) = (Judge::default(), false);
        let mut readings = VecDeque::from(vec![commits(); WINDOW]);
        loop {
            tick.tick().await;
            let ((latency, bytes), (earlier_latency, earlier_bytes)) = (commits(), &readings[0]);
            let measured = Performance {
                commit_latency_us: latency.percentile_since(earlier_latency, 50),
                commit_rate: (bytes - earlier_bytes) / (WINDOW as u64 * INTERVAL.as_secs()),
                ..Performance::default()
            };
            readings.pop_front();
            readings.push_back((latency, bytes));
            let sample = self.sample(&judge, measured).await;
            let state = judge.observe(&sample);
            let (has_slow_commits, is_demoted) = (judge.has_slow_commits(), state.is_demoted());
            self.liveness.set_performance(Performance { has_slow_commits, is_demoted, ..measured });
            let period = duration(judge.stable_period(sample.base_period).as_secs());
            self.automation.announce("demotion", Vec::from_iter(self.notice(state, &period)));
            if std::mem::replace(&mut was_demoted, is_demoted) != is_demoted {
                self.record(state, sample.is_enabled, &period);
            }
            on_pass();
        }
    }

    async fn sample(&self, judge: &Judge, measured: Performance) -> Sample {
        let (mut conditions, config) = (self.liveness.conditions(), self.config.get());
        let mut sample = Sample {
            own: conditions.remove(&self.liveness.me()).unwrap_or_default(),
            peers: conditions.values().cloned().collect(),
            round_trip: None,
            is_enabled: config.get(&settings::AUTO_REPAIR),
            base_period: config.upkeep.leader_rebalance_after,
        };
        sample.own.performance = measured;
        if judge.needs_round_trip(&sample) {
            sample.round_trip = self.shortest_round_trip(conditions.into_keys()).await;
        }
        sample
    }

    /// At most [`INTERVAL`]; `None` if every call fails.
    async fn shortest_round_trip(&self, peers: impl Iterator<Item = BrokerId>) -> Option<Duration> {
        let began = Instant::now();
        let calls: FuturesUnordered<_> = peers.map(|peer| self.caller.call(peer, Echo)).collect();
        let first = timeout(INTERVAL, calls.any(|response| ready(response.is_ok()))).await;
        first.unwrap_or(true).then(|| began.elapsed())
    }

    fn notice(&self, state: State, period: &str) -> Option<Notice> {
        let node = self.liveness.me();
        let waiting = |reason: &str, next: &str| Stage::Waiting {
            reason: reason.into(),
            next: next.into(),
            is_overdue: false,
        };
        let stage = match state {
            State::Normal => return None,
            State::Tolerated => waiting("auto_repair is off", "config set auto_repair=true"),
            State::Suspected(remaining) | State::Recovering(remaining) => {
                Stage::Scheduled(Instant::now() + remaining)
            }
            State::Demoted(_) => waiting(
                &format!("it must first keep up with the other nodes for {period}"),
                &format!("node describe {node}"),
            ),
        };
        let action =
            if state.is_demoted() { "returning the leaderships to" } else { "moving the leaderships off" };
        Some(Notice { node, action: format!("{action} node {node}"), stage })
    }

    fn record(&self, state: State, is_enabled: bool, period: &str) {
        let node = self.liveness.me();
        let message = match state {
            State::Demoted(evidence) => {
                format!("node {node} gives up its leaderships until it has kept up for {period}: {evidence}")
            }
            _ if is_enabled => {
                format!("node {node} may lead again: it has kept up with the other nodes for {period}")
            }
            _ => format!("node {node} is no longer demoted: auto_repair was switched off"),
        };
        self.automation.record(node, message);
    }
}
