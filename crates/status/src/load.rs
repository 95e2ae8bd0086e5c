//! A node's load between two readings of its counters, and its latencies in the last minute.
//!
//! The counters only grow, so the difference of two readings is what happened in between.

use std::collections::VecDeque;

use chronik_util::Latency;

use crate::measurements::Measure;

/// The readings that are kept. The oldest one is a minute old when the next one arrives.
const MINUTE: usize = 6;

/// The state of a node's counters at one moment.
#[derive(Debug, Clone, Default)]
pub struct Reading {
    /// Milliseconds since its process started.
    pub uptime_ms: u64,
    /// CPU time used since the process started, in microseconds.
    pub cpu_us: Option<u64>,
    /// Resident memory, in bytes.
    pub memory: Option<u64>,
    /// Free bytes of the file system that the WAL is on.
    pub disk_free: Option<u64>,
    /// Bytes of record batches appended to partitions that this node led.
    pub bytes_in: u64,
    /// Bytes of record batches sent to consumers.
    pub bytes_out: u64,
    /// The latency histograms.
    pub latencies: Latencies,
}

/// Latency histograms since the process started.
#[derive(Debug, Clone)]
pub struct Latencies {
    /// Produce requests, from their arrival until their response is ready.
    pub produce: Latency,
    /// Raft, from proposal to commit.
    pub commit: Latency,
    /// Flushes of the WAL to disk.
    pub fsync: Latency,
}

/// Latency percentiles over some time, in microseconds; `None` if there was nothing to measure.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Percentiles {
    /// The median of produce requests.
    pub produce_p50: Option<u64>,
    /// The 99th percentile of produce requests.
    pub produce_p99: Option<u64>,
    /// The 99th percentile of commits.
    pub commit_p99: Option<u64>,
    /// The 99th percentile of flushes.
    pub fsync_p99: Option<u64>,
}

/// The readings of the last minute.
#[derive(Debug, Default)]
pub struct Load {
    readings: VecDeque<Reading>,
}

impl Default for Latencies {
    fn default() -> Self {
        let nothing = Latency { sum_ms: 0.0, count: 0, buckets: Vec::new() };
        Self { produce: nothing.clone(), commit: nothing.clone(), fsync: nothing }
    }
}

impl Latencies {
    /// Returns the percentiles of everything that was measured after `earlier`.
    pub fn since(&self, earlier: &Self) -> Percentiles {
        Percentiles {
            produce_p50: self.produce.percentile_since(&earlier.produce, 50),
            produce_p99: self.produce.percentile_since(&earlier.produce, 99),
            commit_p99: self.commit.percentile_since(&earlier.commit, 99),
            fsync_p99: self.fsync.percentile_since(&earlier.fsync, 99),
        }
    }
}

impl Load {
    /// Adds the next reading, and returns the known measures of the time since the previous one.
    pub fn record(&mut self, reading: Reading) -> Vec<(Measure, u64)> {
        let before = self.readings.back();
        let elapsed_ms = before.map_or(0, |before| reading.uptime_ms.saturating_sub(before.uptime_ms));
        let before = before.filter(|_| elapsed_ms > 0);
        let per_second = |now: u64, then: u64| now.saturating_sub(then) * 1000 / elapsed_ms;
        let cpu_percent = || Some(reading.cpu_us?.saturating_sub(before?.cpu_us?) / 10 / elapsed_ms);
        let latencies = before.map_or_default(|before| reading.latencies.since(&before.latencies));
        let values = [
            (Measure::CpuPercent, cpu_percent()),
            (Measure::Memory, reading.memory),
            (Measure::DiskFree, reading.disk_free),
            (Measure::RateIn, before.map(|before| per_second(reading.bytes_in, before.bytes_in))),
            (Measure::RateOut, before.map(|before| per_second(reading.bytes_out, before.bytes_out))),
            (Measure::ProduceP50, latencies.produce_p50),
            (Measure::ProduceP99, latencies.produce_p99),
            (Measure::CommitP99, latencies.commit_p99),
            (Measure::FsyncP99, latencies.fsync_p99),
        ];
        self.readings.push_back(reading);
        self.readings.drain(..self.readings.len().saturating_sub(MINUTE));
        values.into_iter().filter_map(|(measure, value)| Some((measure, value?))).collect()
    }

    /// The latencies of the last minute, or of the time since the process started if that is shorter.
    pub fn last_minute(&self, now: &Latencies) -> Percentiles {
        self.readings.front().map_or_default(|then| now.since(&then.latencies))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use chronik_util::LatencyHistogram;

    use super::*;

    fn reading(step: u64, cpu_us: u64, bytes: u64) -> Reading {
        Reading {
            uptime_ms: step * 10_000,
            cpu_us: Some(cpu_us),
            memory: Some(50),
            bytes_in: bytes,
            bytes_out: 2 * bytes,
            ..Reading::default()
        }
    }

    #[test]
    fn the_first_reading_gives_levels_and_the_next_gives_rates() {
        use Measure::{CpuPercent, Memory, RateIn, RateOut};
        let mut load = Load::default();
        assert_eq!(load.record(reading(0, 0, 0)), [(Memory, 50)]);
        let next = load.record(reading(1, 2_500_000, 40_000));
        assert_eq!(next, [(CpuPercent, 25), (Memory, 50), (RateIn, 4_000), (RateOut, 8_000)]);
    }

    #[test]
    fn latencies_are_those_of_the_last_minute() {
        let (flushes, mut load) = (LatencyHistogram::default(), Load::default());
        let now = || Latencies { fsync: flushes.snapshot(), ..Latencies::default() };
        assert_eq!(load.last_minute(&now()), Percentiles::default());
        for step in 0..20 {
            let measures = load.record(Reading { latencies: now(), ..reading(step, 0, 0) });
            assert_eq!(measures.contains(&(Measure::FsyncP99, 497_500)), (1..=14).contains(&step));
            flushes.record(Duration::from_micros(if step < 14 { 400_000 } else { 1_000 }));
        }
        assert_eq!(load.last_minute(&now()).fsync_p99, Some(997));
    }
}
