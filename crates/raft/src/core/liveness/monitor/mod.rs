//! Derives a node's [`Condition`] from samples of its disk, its threads and its streams.
//!
//! A busy disk or stream keeps completing work, however long its queue is. So the monitor measures the time without
//! any completion, not the latency of requests. Time passes only with the samples, so that a pause of the whole
//! machine is not taken for a fault of its parts.
//!
//! Must never: do I/O or read a clock.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use chronik_wal::FlushProgress;

use super::conditions::{Condition, Impairment};

/// How many probes are made per progress timeout. A response that takes longer than their interval is late.
const PROBES_PER_TIMEOUT: u32 = 8;
/// How many times longer a silence must last to count as a fault if load may explain it.
const BUSY_FACTOR: u32 = 5;
/// How often an idle disk is probed while no node suspects its own.
const IDLE_PROBE_INTERVAL: Duration = Duration::from_secs(5);
/// A disk is slow if all its recent flushes took this long, and [`SLOW_FACTOR`] times as long as on most other nodes.
const SLOW_FLUSH: Duration = Duration::from_millis(20);
const SLOW_FACTOR: u32 = 10;
/// The number of recent flush latencies. Each is the lowest of a probe interval, or the wait so far if no flush has ended.
const LATENCIES: usize = 8;

/// The observations since the previous sample.
#[derive(Debug, Clone, Default)]
pub(crate) struct Sample {
    pub(crate) elapsed: Duration,
    pub(crate) disk: FlushProgress,
    /// Whether a thread has yet to run its last probe.
    pub(crate) awaits_thread: bool,
    pub(crate) peers: Vec<PeerSample>,
}

/// The observations of one peer.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent observations")]
pub(crate) struct PeerSample {
    pub(crate) id: i32,
    pub(crate) is_reachable: bool,
    /// Whether this node or another one hears the peer.
    pub(crate) is_alive: bool,
    /// Whether the bulk stream is down, or its last ping has no response.
    pub(crate) awaits_ping: bool,
    /// Whether anything has arrived on the bulk stream.
    pub(crate) has_responded: bool,
    /// Whether large messages or a catch-up have waited for the bulk stream.
    pub(crate) is_stream_busy: bool,
    /// The repeated delay of its gossip.
    pub(crate) delay: Duration,
    /// Whether a ping waits on the control stream, and nothing has arrived there.
    pub(crate) awaits_control: bool,
    /// The peer's last report; `None` if its version makes none. Such a peer gets no pings.
    pub(crate) condition: Option<Condition>,
}

/// The probes that are due.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Probes {
    pub(crate) disk: bool,
    pub(crate) threads_and_streams: bool,
}

/// The present wait for something, and the waits that have ended lately.
#[derive(Debug, Default)]
struct Waits {
    present: Duration,
    /// For how much longer each is remembered, and its length.
    ended: Vec<(Duration, Duration)>,
}

impl Waits {
    fn advance(&mut self, is_waiting: bool, elapsed: Duration, window: Duration) {
        self.ended.retain_mut(|(left, _)| {
            *left = left.saturating_sub(elapsed);
            !left.is_zero()
        });
        if is_waiting {
            self.present += elapsed;
        } else if !self.present.is_zero() {
            self.ended.push((window, std::mem::take(&mut self.present)));
        }
    }

    fn longest(&self) -> Duration {
        self.ended.iter().map(|(_, wait)| *wait).fold(self.present, Duration::max)
    }
}

#[derive(Debug, Default)]
struct PeerStreams {
    pings: Waits,
    queues: Waits,
    delay: Duration,
    bulk_silence: Duration,
    control_silence: Duration,
    control_wait: Duration,
}

/// The measurements of one node.
#[derive(Debug, Default)]
pub(crate) struct Monitor {
    timeout: Duration,
    since_probes: Duration,
    since_flush: Duration,
    flushes: Waits,
    is_stalled: bool,
    is_slow: bool,
    /// The lowest flush latency in the present probe interval.
    fastest: Option<Duration>,
    latencies: VecDeque<Duration>,
    threads: Waits,
    peers: BTreeMap<i32, PeerStreams>,
}

impl Monitor {
    /// `timeout` is the progress timeout.
    pub(crate) fn new(timeout: Duration) -> Self {
        Self { timeout, ..Self::default() }
    }

    fn probe_interval(&self) -> Duration {
        self.timeout / PROBES_PER_TIMEOUT
    }

    /// Whether all recent pings to the peer were answered in time, and no entries have waited behind them.
    pub(crate) fn is_prompt(&self, peer: i32) -> bool {
        self.peers.get(&peer).is_none_or(|streams| {
            streams.pings.longest().max(streams.queues.longest()) <= self.probe_interval()
        })
    }

    /// Whether the control stream to the peer has returned nothing for much longer than a round trip.
    pub(crate) fn loses_responses(&self, peer: i32) -> bool {
        self.peers
            .get(&peer)
            .is_some_and(|streams| streams.control_wait > self.probe_interval().max(streams.delay) * 2)
    }

    /// Takes in a sample. Returns the node's condition, and what to probe before the next sample.
    pub(crate) fn observe(&mut self, sample: &Sample) -> (Condition, Probes) {
        let (timeout, interval) = (self.timeout, self.probe_interval());
        self.observe_disk(sample);
        self.since_probes += sample.elapsed;
        let is_due = self.since_probes >= interval;
        if is_due {
            self.since_probes = Duration::ZERO;
            let unfinished = Some(self.flushes.present).filter(|wait| *wait >= interval);
            self.latencies.extend(self.fastest.take().or(unfinished));
            self.latencies.drain(..self.latencies.len().saturating_sub(LATENCIES));
        }
        let reachable = sample.peers.iter().filter(|peer| peer.is_reachable);
        let others: Vec<&Condition> = reachable.filter_map(|peer| peer.condition.as_ref()).collect();
        let mut sorted = Vec::from(self.latencies.clone());
        sorted.sort_unstable();
        self.is_slow = sorted.len() == LATENCIES
            && self.is_outlier(sorted[0].min(self.fastest.unwrap_or(Duration::MAX)), &others);

        self.threads.advance(sample.awaits_thread, sample.elapsed, timeout);
        let are_threads_late = self.threads.longest() > interval;
        self.observe_streams(sample, are_threads_late);
        let silent = |limit, silence: fn(&PeerStreams) -> Duration| {
            self.peers.iter().filter(|(_, streams)| silence(streams) >= limit).map(|(id, _)| *id).collect()
        };
        let is_disk_late = self.flushes.longest() > interval;
        let condition = Condition {
            impairment: self.impairment(),
            flush_wait: self.flushes.longest(),
            flush_latency: sorted.get(sorted.len() / 2).copied().unwrap_or_default(),
            suspects_disk: is_disk_late
                || self.latencies.back().is_some_and(|latest| self.is_outlier(*latest, &others)),
            is_busy: are_threads_late || is_disk_late,
            has_stuck_groups: false,
            bulk_cuts: silent(timeout, |streams| streams.bulk_silence),
            bulk_suspects: silent(interval, |streams| streams.bulk_silence),
            control_cuts: silent(timeout, |streams| streams.control_silence),
            ..Condition::default()
        };
        let is_compared = condition.suspects_disk || others.iter().any(|other| other.suspects_disk);
        let idle_limit = if is_compared { interval } else { IDLE_PROBE_INTERVAL };
        let disk = !sample.disk.is_waiting && self.since_flush >= idle_limit;
        (condition, Probes { disk, threads_and_streams: is_due })
    }

    fn impairment(&self) -> Option<Impairment> {
        if self.is_stalled {
            Some(Impairment::DiskStalled)
        } else if self.threads.present >= self.timeout * BUSY_FACTOR {
            Some(Impairment::ThreadBlocked)
        } else {
            self.is_slow.then_some(Impairment::DiskSlow)
        }
    }

    fn observe_disk(&mut self, sample: &Sample) {
        let FlushProgress { is_waiting, fastest } = sample.disk;
        self.since_flush += sample.elapsed;
        if fastest.is_some() {
            self.since_flush = Duration::ZERO;
            self.is_stalled = self.flushes.present >= self.timeout;
        }
        self.fastest = self.fastest.into_iter().chain(fastest).min();
        self.flushes.advance(is_waiting && fastest.is_none(), sample.elapsed, self.timeout);
        self.is_stalled |= self.flushes.present >= self.timeout;
    }

    /// A slow disk stays an outlier until it is twice as fast as the limits, so that the verdict does not flap.
    fn is_outlier(&self, latency: Duration, others: &[&Condition]) -> bool {
        let latency = if self.is_slow { latency * 2 } else { latency };
        let quicker = others.iter().filter(|other| other.flush_latency * SLOW_FACTOR <= latency).count();
        latency >= SLOW_FLUSH && quicker >= 2 && 2 * quicker > others.len()
    }

    fn observe_streams(&mut self, sample: &Sample, are_threads_late: bool) {
        let (elapsed, interval) = (sample.elapsed, self.probe_interval());
        self.peers.retain(|id, _| sample.peers.iter().any(|peer| peer.id == *id));
        for peer in &sample.peers {
            let (streams, condition) = (self.peers.entry(peer.id).or_default(), peer.condition.as_ref());
            streams.pings.advance(peer.awaits_ping, elapsed, self.timeout);
            streams.queues.advance(peer.is_stream_busy, elapsed, self.timeout);
            streams.delay = peer.delay;
            streams.control_wait =
                if peer.awaits_control { streams.control_wait + elapsed } else { Duration::ZERO };
            // A stalled peer stops reading its bulk streams.
            let is_expected = peer.is_reachable && !condition.is_some_and(Condition::is_stalled);
            if !is_expected || !peer.awaits_ping || peer.has_responded {
                streams.bulk_silence = Duration::ZERO;
            } else if are_threads_late
                || peer.delay > interval * 2
                || condition.is_some_and(|other| other.is_busy)
            {
                streams.bulk_silence += elapsed / BUSY_FACTOR;
            } else {
                streams.bulk_silence += elapsed;
            }
            let is_running = peer.is_alive || (condition.is_some() && streams.pings.present <= interval * 2);
            let is_cut = is_running && !peer.is_reachable;
            streams.control_silence = if is_cut { streams.control_silence + elapsed } else { Duration::ZERO };
        }
    }
}

#[cfg(test)]
mod tests;
