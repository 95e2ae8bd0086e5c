//! A node's measurements of itself: the last day with one value every ten seconds, and the latencies of the last
//! minute.
//!
//! All rates and latencies come from counters that only grow: the difference of two readings is what happened in
//! between. Must never: keep more than a day, whatever the clock does.

use std::collections::VecDeque;

use chronik_admin_types::v1::{NodePast, Past, VerdictFrom};
use chronik_util::Latency;

/// Time between two readings, in milliseconds.
pub const STEP_MS: u64 = 10_000;
/// The number of values in an hour.
const HOUR: usize = 360;
/// The number of values in a day.
const DAY: usize = 24 * HOUR;
/// How many values the report of a day combines into one: five minutes.
const DAY_STRIDE: usize = 30;
/// Readings that are kept whole. The oldest one is a minute old when the next one arrives.
const MINUTE: usize = 6;

/// The state of a node's counters at one moment.
#[derive(Debug, Clone, Default)]
pub struct Reading {
    /// Milliseconds since its process started.
    pub uptime_ms: u64,
    /// Its clock, in milliseconds since 1970.
    pub now_ms: i64,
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

/// The values of one step. Four bytes each are precise enough for a chart; NaN means unknown.
#[derive(Debug, Clone, Copy)]
struct Values([f32; 9]);

/// The history of the cluster that a new dashboard receives.
#[derive(Debug, Default)]
pub struct DashboardHistory {
    /// The last hour.
    pub hour: Past,
    /// The last day, at a coarser resolution.
    pub day: Past,
}

impl DashboardHistory {
    /// Combines the nodes' reports with the verdicts of the last day.
    pub fn new(hours: Vec<NodePast>, days: Vec<NodePast>, verdicts: Vec<VerdictFrom>, now_ms: i64) -> Self {
        let older = verdicts.partition_point(|from| from.at_ms < now_ms - HOUR as i64 * STEP_MS as i64);
        // The last of the older verdicts held when the hour began.
        let hour = Past { nodes: hours, verdicts: verdicts[older.saturating_sub(1)..].to_vec() };
        Self { hour, day: Past { nodes: days, verdicts } }
    }
}

/// The last hour of one node, and the day that ends with it.
#[derive(Debug, Default)]
pub struct Hour {
    values: VecDeque<Values>,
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

impl Values {
    const UNKNOWN: Self = Self([f32::NAN; 9]);

    /// Calculates the values of a step from its reading and the previous one.
    fn of(reading: &Reading, before: Option<&Reading>) -> Self {
        let elapsed_ms = before.map_or(0, |before| reading.uptime_ms.saturating_sub(before.uptime_ms));
        let before = before.filter(|_| elapsed_ms > 0);
        let per_second = |now: u64, then: u64| now.saturating_sub(then) * 1000 / elapsed_ms;
        let cpu_percent = || {
            let used_us = reading.cpu_us?.saturating_sub(before?.cpu_us?);
            Some(used_us / 10 / elapsed_ms)
        };
        let latencies = before.map_or_default(|before| reading.latencies.since(&before.latencies));
        let values = [
            cpu_percent(),
            reading.memory,
            reading.disk_free,
            before.map(|before| per_second(reading.bytes_in, before.bytes_in)),
            before.map(|before| per_second(reading.bytes_out, before.bytes_out)),
            latencies.produce_p50,
            latencies.produce_p99,
            latencies.commit_p99,
            latencies.fsync_p99,
        ];
        Self(values.map(|value| value.map_or(f32::NAN, |value| value as f32)))
    }
}

impl Hour {
    /// Adds the next reading. If readings were missed because the machine was busy or asleep, the values of those
    /// steps are unknown.
    pub fn note(&mut self, reading: Reading) {
        let before = self.readings.back();
        let elapsed_ms = before.map_or(STEP_MS, |before| reading.uptime_ms.saturating_sub(before.uptime_ms));
        let missed = ((elapsed_ms + STEP_MS / 2) / STEP_MS).saturating_sub(1);
        let next = Values::of(&reading, before);
        self.values.extend((0..missed).take(DAY).map(|_| Values::UNKNOWN));
        self.values.push_back(next);
        self.values.drain(..self.values.len().saturating_sub(DAY));
        self.readings.push_back(reading);
        self.readings.drain(..self.readings.len().saturating_sub(MINUTE));
    }

    /// The latencies of the last minute, or of the time since the process started if that is shorter.
    pub fn last_minute(&self, now: &Latencies) -> Percentiles {
        self.readings.front().map_or_default(|then| now.since(&then.latencies))
    }

    /// Returns the last hour in the form that dashboards get.
    pub fn report(&self, node_id: i32) -> NodePast {
        self.summary(node_id, HOUR, 1)
    }

    /// Returns the last day, with the worst value of every five minutes.
    pub fn report_day(&self, node_id: i32) -> NodePast {
        self.summary(node_id, DAY, DAY_STRIDE)
    }

    fn summary(&self, node_id: i32, length: usize, stride: usize) -> NodePast {
        let recent: Vec<&Values> = self.values.range(self.values.len().saturating_sub(length)..).collect();
        let known = |value: f32| (!value.is_nan()).then_some(value as u64);
        let worst = |which: usize, worse: fn(f32, f32) -> f32| {
            let parts = recent.rchunks_exact(stride).rev();
            parts.map(|part| known(part.iter().map(|values| values.0[which]).fold(f32::NAN, worse))).collect()
        };
        let all = |which| worst(which, f32::max);
        NodePast {
            node_id,
            until_ms: self.readings.back().map_or(0, |last| last.now_ms),
            step_ms: STEP_MS as i64 * stride as i64,
            cpu_percent: all(0),
            memory_bytes: all(1),
            disk_free_bytes: worst(2, f32::min),
            bytes_in_per_second: all(3),
            bytes_out_per_second: all(4),
            produce_p50_us: all(5),
            produce_p99_us: all(6),
            commit_p99_us: all(7),
            fsync_p99_us: all(8),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use chronik_util::LatencyHistogram;

    use super::*;

    /// At so many steps after the start, with these counters.
    fn reading(step: u64, cpu_us: u64, bytes: u64) -> Reading {
        Reading {
            uptime_ms: step * STEP_MS,
            now_ms: 1_000_000 + (step * STEP_MS) as i64,
            cpu_us: Some(cpu_us),
            memory: Some(50 << 20),
            bytes_in: bytes,
            bytes_out: 2 * bytes,
            ..Reading::default()
        }
    }

    #[test]
    fn the_first_reading_gives_levels_and_the_next_gives_rates() {
        let mut hour = Hour::default();
        hour.note(reading(0, 0, 0));
        hour.note(reading(1, 2_500_000, 40_000));
        let past = hour.report(3);
        assert_eq!((past.node_id, past.until_ms, past.step_ms), (3, 1_010_000, 10_000));
        assert_eq!(past.cpu_percent, [None, Some(25)]);
        assert_eq!(past.memory_bytes, [Some(50 << 20); 2]);
        assert_eq!(past.disk_free_bytes, [None; 2], "nobody knows it");
        assert_eq!(past.bytes_in_per_second, [None, Some(4_000)]);
        assert_eq!(past.bytes_out_per_second, [None, Some(8_000)]);
        assert_eq!(past.produce_p99_us, [None; 2], "there were none");
    }

    #[test]
    fn an_hour_is_reported_and_every_list_is_equally_long() {
        let mut hour = Hour::default();
        (0..1000).for_each(|step| hour.note(reading(step, 0, 0)));
        let past = hour.report(1);
        assert_eq!((past.cpu_percent.len(), past.fsync_p99_us.len()), (360, 360));
        assert!(size_of::<Values>() * DAY < 320_000);
    }

    #[test]
    fn time_without_readings_is_not_known() {
        let mut hour = Hour::default();
        for step in [0, 1, 4] {
            hour.note(reading(step, 0, step * 10_000));
        }
        assert_eq!(hour.report(1).bytes_in_per_second, [None, Some(1000), None, None, Some(1000)]);
        hour.note(reading(1_000_000, 0, 0));
        assert_eq!(hour.report(1).memory_bytes.len(), 360);
    }

    #[test]
    fn latencies_are_those_of_the_last_minute() {
        let (flushes, mut hour) = (LatencyHistogram::default(), Hour::default());
        let now = || Latencies { fsync: flushes.snapshot(), ..Latencies::default() };
        assert_eq!(hour.last_minute(&now()), Percentiles::default());
        for step in 0..20 {
            hour.note(Reading { latencies: now(), ..reading(step, 0, 0) });
            flushes.record(Duration::from_micros(if step < 14 { 400_000 } else { 1_000 }));
        }
        assert_eq!(hour.last_minute(&now()).fsync_p99, Some(997));
        let past = hour.report(1).fsync_p99_us;
        assert_eq!((past[0], past[14], past[15]), (None, Some(497_500), Some(997)));
    }

    #[test]
    fn a_day_keeps_the_worst_value_of_every_five_minutes() {
        let mut hour = Hour::default();
        for step in 0..9_000 {
            let disk_free = Some(if step == 400 { 1 } else { 9 });
            hour.note(Reading { disk_free, ..reading(step, 0, if step < 400 { 0 } else { 70_000 }) });
        }
        let day = hour.report_day(1);
        assert_eq!((day.step_ms, day.cpu_percent.len(), hour.values.len()), (300_000, 288, DAY));
        assert_eq!(day.bytes_in_per_second[..3], [Some(0), Some(7_000), Some(0)]);
        assert_eq!(day.disk_free_bytes[..3], [Some(9), Some(1), Some(9)]);
    }

    #[test]
    fn the_hour_begins_with_the_verdict_that_held_then() {
        let verdict = chronik_admin_types::v1::Verdict::Healthy;
        let verdicts = [1, 2, 8_000_000].map(|at_ms| VerdictFrom { at_ms, verdict });
        let history = DashboardHistory::new(vec![], vec![], verdicts.to_vec(), 9_000_000);
        assert_eq!((&*history.hour.verdicts, &*history.day.verdicts), (&verdicts[1..], &verdicts[..]));
    }
}
