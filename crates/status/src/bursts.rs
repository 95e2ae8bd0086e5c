//! The average rate of a partition over its last writes. A throttled producer writes in bursts and then pauses for
//! seconds, so the difference between two reports is either nothing or a multiple of its rate.
//!
//! Must never: keep an idle partition, or report a rate long after the next write was due.

use std::collections::{BTreeMap, VecDeque};

use chronik_metadata::GroupId;

use super::messages::FlowReport;
use super::rates::{Flow, LogExtent, flow};

/// The time between two samples, in milliseconds.
pub const SAMPLE_INTERVAL_MS: u64 = 1000;
/// A single write can fall into two samples, so a rate needs three.
const MIN_SAMPLES: usize = 3;
/// A sample is dropped once the later ones cover so many milliseconds.
const MIN_WINDOW_MS: u64 = 5000;
/// A partition is idle after so many milliseconds without a write.
const IDLE_TIMEOUT_MS: u64 = 60_000;

/// The recent writes of the partitions that a node leads, by group and term.
#[derive(Debug, Default)]
pub struct Bursts(BTreeMap<(GroupId, u64), Samples>);

/// The times at which a log had grown, oldest first.
type Samples = VecDeque<(u64, LogExtent)>;

impl Bursts {
    /// Takes the group, term and log of the partitions that have changed since the last call.
    pub fn sample(&mut self, uptime_ms: u64, changed: impl IntoIterator<Item = (GroupId, u64, LogExtent)>) {
        self.0.retain(|_, samples| samples.back().is_some_and(|(at, _)| uptime_ms < at + IDLE_TIMEOUT_MS));
        for (group, term, log) in changed {
            let samples = self.0.entry((group, term)).or_default();
            if log.high_watermark > samples.back().map_or(0, |(_, last)| last.high_watermark) {
                samples.push_back((uptime_ms, log));
                while samples.len() > MIN_SAMPLES && samples[1].0 + MIN_WINDOW_MS <= uptime_ms {
                    samples.pop_front();
                }
            }
        }
    }

    /// Returns the rates of the partitions that are still being written.
    pub fn report(&self, uptime_ms: u64) -> Vec<FlowReport> {
        let report = |(&(group, _), samples)| {
            average(samples, uptime_ms).map(|Flow { records, bytes }| FlowReport { group, records, bytes })
        };
        self.0.iter().filter_map(report).collect()
    }
}

fn average(samples: &Samples, now_ms: u64) -> Option<Flow> {
    let (&(first_ms, first), &(last_ms, last)) = (samples.front()?, samples.back()?);
    let pauses = samples.iter().zip(samples.iter().skip(1)).map(|(a, b)| b.0.saturating_sub(a.0));
    let is_current = now_ms <= last_ms + 2 * pauses.max()? + SAMPLE_INTERVAL_MS;
    (samples.len() >= MIN_SAMPLES && is_current && last_ms > first_ms)
        .then(|| flow(first, last, (last_ms - first_ms) as f64 / 1000.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The bytes per second in each of 200 seconds, if 1,000 bytes are written in those that `writes` selects.
    fn rates(writes: impl Fn(u64) -> bool) -> Vec<Option<u64>> {
        let (mut bursts, mut log) =
            (Bursts::default(), LogExtent { log_start: 0, high_watermark: 0, bytes: 0 });
        let mut rates = Vec::new();
        for second in 0..200 {
            if writes(second) {
                log.high_watermark += 1;
                log.bytes += 1000;
            }
            bursts.sample(second * 1000, writes(second).then_some((7, 1, log)));
            rates.push(bursts.report(second * 1000).first().map(|it| it.bytes as u64));
        }
        assert!(bursts.0.is_empty(), "an idle partition is forgotten");
        rates
    }

    #[test]
    fn a_throttled_partition_keeps_its_rate_between_bursts() {
        let rates = rates(|second| second % 10 == 0 && second <= 100);
        assert!(rates[20..=110].iter().all(|rate| *rate == Some(100)), "{rates:?}");
        assert_eq!(rates[122], None);
    }

    #[test]
    fn a_steady_rate_ends_within_seconds_and_one_write_has_none() {
        let steady = rates(|second| second <= 30);
        assert_eq!((steady[30], steady[34]), (Some(1000), None));
        assert!(rates(|second| second < 2).iter().all(Option::is_none));
    }
}
