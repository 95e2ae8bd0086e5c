//! Latency histograms that cost a few atomic additions per measurement.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// Upper bounds of the buckets, in microseconds; one more bucket lies above them. The bounds are close together where
/// most latencies are, so that a percentile interpolated between two of them is nearly exact.
const BOUNDS_MICROS: [u64; 24] = [
    100, 150, 250, 350, 500, 700, 1_000, 1_500, 2_500, 3_500, 5_000, 7_000, 10_000, 15_000, 25_000, 35_000,
    50_000, 100_000, 250_000, 500_000, 1_000_000, 2_500_000, 5_000_000, 10_000_000,
];

/// Microseconds as milliseconds. Precise up to 2^52 µs, which is 142 years.
#[expect(clippy::cast_precision_loss, reason = "see above")]
fn milliseconds(micros: u64) -> f64 {
    micros as f64 / 1000.0
}

/// Counts measured durations. Threads share it by reference and take no lock.
#[derive(Debug, Default)]
pub struct LatencyHistogram {
    counts: [AtomicU64; BOUNDS_MICROS.len() + 1],
    sum_micros: AtomicU64,
}

/// What a [`LatencyHistogram`] held at one moment.
#[derive(Debug, Clone, PartialEq)]
pub struct Latency {
    /// Sum of all durations, in milliseconds.
    pub sum_ms: f64,
    /// How many durations there were.
    pub count: u64,
    /// For each bucket its upper bound, in milliseconds, and the number of durations in that bucket alone. The last
    /// bound is `f64::INFINITY`.
    pub buckets: Vec<(f64, u64)>,
}

impl LatencyHistogram {
    /// Counts one duration.
    pub fn record(&self, duration: Duration) {
        let micros = u64::try_from(duration.as_micros()).unwrap_or(u64::MAX);
        let bucket = BOUNDS_MICROS.partition_point(|bound| *bound < micros);
        if let Some(count) = self.counts.get(bucket) {
            count.fetch_add(1, Ordering::Relaxed);
        }
        self.sum_micros.fetch_add(micros, Ordering::Relaxed);
    }

    /// Returns what has been counted so far. Durations that are recorded meanwhile may be in the sum and not yet in the
    /// buckets.
    pub fn snapshot(&self) -> Latency {
        let bounds = BOUNDS_MICROS.iter().copied().map(milliseconds).chain([f64::INFINITY]);
        let counts = self.counts.iter().map(|count| count.load(Ordering::Relaxed));
        let buckets: Vec<_> = bounds.zip(counts).collect();
        Latency {
            sum_ms: milliseconds(self.sum_micros.load(Ordering::Relaxed)),
            count: buckets.iter().map(|(_, count)| count).sum(),
            buckets,
        }
    }
}

impl Latency {
    /// Converts counts that were made elsewhere. `counts` has the number of durations in each bucket alone, and one
    /// bucket more than there are upper bounds.
    pub fn counted(bounds_micros: &[u64], counts: &[u64], sum: Duration) -> Self {
        let bounds = bounds_micros.iter().copied().map(milliseconds).chain([f64::INFINITY]);
        Self {
            sum_ms: sum.as_secs_f64() * 1000.0,
            count: counts.iter().sum(),
            buckets: bounds.zip(counts.iter().copied()).collect(),
        }
    }

    /// Returns a percentile, in microseconds, of the durations that were counted after `earlier`, a snapshot of the
    /// same histogram. Returns `None` if there were none.
    ///
    /// Durations are taken to be spread evenly within their bucket. If the percentile lies above the last bound, that
    /// bound is returned.
    pub fn percentile_since(&self, earlier: &Self, percent: u64) -> Option<u64> {
        let new = || {
            let both = self.buckets.iter().zip(&earlier.buckets);
            both.map(|((bound, now), (_, before))| (*bound, now.saturating_sub(*before)))
        };
        let total: u64 = new().map(|(_, count)| count).sum();
        let mut rank = fraction(total * percent, 100);
        let mut lower = 0.0;
        for (upper, count) in new().filter(|_| total > 0) {
            let here = fraction(count, 1);
            if count > 0 && rank <= here {
                let within = if upper.is_finite() { (upper - lower) * rank / here } else { 0.0 };
                return Some(((lower + within) * 1000.0).round() as u64);
            }
            rank -= here;
            lower = if upper.is_finite() { upper } else { lower };
        }
        None
    }
}

/// Precise as long as fewer than 2^52 durations were counted.
#[expect(clippy::cast_precision_loss, reason = "see above")]
fn fraction(count: u64, of: u64) -> f64 {
    count as f64 / of as f64
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after(micros: &[u64]) -> Latency {
        let histogram = LatencyHistogram::default();
        for micros in micros {
            histogram.record(Duration::from_micros(*micros));
        }
        histogram.snapshot()
    }

    #[test]
    fn a_percentile_lies_within_its_bucket() {
        let nothing = after(&[]);
        let percentile = |micros: &[u64], percent| after(micros).percentile_since(&nothing, percent);
        // All between 2.5 and 3.5 ms, taken to be spread evenly.
        assert_eq!(percentile(&[3_000; 100], 50), Some(3_000));
        assert_eq!(percentile(&[3_000; 100], 99), Some(3_490));
        let mixed = [vec![80; 98], vec![9_000; 2]].concat();
        assert_eq!(percentile(&mixed, 50), Some(51));
        assert_eq!(percentile(&mixed, 99), Some(8_500));
        assert_eq!(percentile(&[60_000_000], 99), Some(10_000_000), "that is all that is known");
    }

    #[test]
    fn a_percentile_is_near_the_truth_from_a_tenth_of_a_millisecond_to_twenty() {
        for micros in (100..20_000).step_by(10) {
            let reported = after(&[micros; 100]).percentile_since(&after(&[]), 99).unwrap_or_default();
            assert!(
                reported * 10 >= micros * 9 && reported * 10 <= micros * 17,
                "{reported} is told of {micros}"
            );
        }
    }

    #[test]
    fn what_was_counted_before_does_not_count() {
        let histogram = LatencyHistogram::default();
        histogram.record(Duration::from_secs(1));
        let before = histogram.snapshot();
        assert_eq!(before.percentile_since(&before, 99), None);
        histogram.record(Duration::from_micros(50));
        assert_eq!(histogram.snapshot().percentile_since(&before, 100), Some(100));
    }

    #[test]
    fn what_somebody_else_has_counted_is_read_alike() {
        let counted = |counts| Latency::counted(&[200, 400], counts, Duration::from_millis(2));
        assert_eq!(counted(&[0, 4, 0]).percentile_since(&counted(&[0, 0, 0]), 50), Some(300));
        assert_eq!(counted(&[1, 2, 3]).count, 6);
    }

    #[test]
    fn a_duration_falls_into_the_first_bucket_that_holds_it() {
        let histogram = LatencyHistogram::default();
        for micros in [0, 100, 101, 1_000, 11_000_000, u64::MAX] {
            histogram.record(Duration::from_micros(micros));
        }
        let filled: Vec<_> = histogram.snapshot().buckets.into_iter().filter(|(_, n)| *n > 0).collect();
        assert_eq!(filled, [(0.1, 2), (0.15, 1), (1.0, 1), (f64::INFINITY, 2)]);
        assert_eq!(histogram.snapshot().count, 6);
    }

    #[test]
    fn the_sum_is_in_milliseconds() {
        let histogram = LatencyHistogram::default();
        histogram.record(Duration::from_micros(1_500));
        histogram.record(Duration::from_millis(2));
        assert!((histogram.snapshot().sum_ms - 3.5).abs() < 1e-9);
    }
}
