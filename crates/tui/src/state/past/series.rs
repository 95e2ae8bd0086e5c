//! A number over time: every value of the last minutes, and the largest one of every ten seconds of the last hour
//! and of every five minutes of the last week.

use std::collections::VecDeque;

/// How long every value is kept, in milliseconds.
const FINE_MS: i64 = 5 * 60_000 + 5_000;
/// How long the largest value of each [`STEP_MS`] is kept, in milliseconds.
pub const HOUR_MS: i64 = 3_600_000;
/// The length of the parts into which the last hour is divided, in milliseconds.
pub const STEP_MS: i64 = 10_000;
/// A day, in milliseconds.
pub const DAY_MS: i64 = 24 * HOUR_MS;
/// How long the largest value of each [`DAY_STEP_MS`] is kept, in milliseconds.
pub const WEEK_MS: i64 = 7 * DAY_MS;
/// The length of the parts into which the time before the last hour is divided, in milliseconds.
pub const DAY_STEP_MS: i64 = 300_000;
/// How long a value holds if no other comes, in milliseconds. Large clusters send news every five seconds.
const HOLDS_MS: i64 = 20_000;

/// A number over time.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Series {
    /// The values of the last minutes, oldest first: when, in milliseconds since 1970, and how much.
    fine: VecDeque<(i64, f32)>,
    coarse: VecDeque<(i64, f32)>,
    /// The values before those, each with the beginning of its step.
    day: VecDeque<(i64, f32)>,
}

impl Series {
    /// Takes the value of a moment.
    pub fn push(&mut self, at_ms: i64, value: f64) {
        let value = value as f32;
        // A slightly older value is ignored: another node's clock may be behind, or its data older. After a
        // clock was set back, the series restarts.
        match self.fine.back().map_or(0, |(last, _)| last - at_ms) {
            ..=0 => {}
            1..60_000 => return,
            _ => *self = Self::default(),
        }
        self.fine.push_back((at_ms, value));
        while self.fine.front().is_some_and(|(at, _)| *at < at_ms - FINE_MS) {
            self.fine.pop_front();
        }
        note_peak(&mut self.coarse, STEP_MS, (at_ms, value));
        let old = self.coarse.partition_point(|(at, _)| *at < at_ms - HOUR_MS - HOLDS_MS);
        for entry in self.coarse.drain(..old) {
            note_peak(&mut self.day, DAY_STEP_MS, entry);
        }
        self.day.drain(..self.day.partition_point(|(at, _)| *at < at_ms - WEEK_MS - DAY_STEP_MS));
    }

    /// Takes values from before everything that is known. They are `step_ms` apart, and the last one is from
    /// `until_ms`.
    pub fn precede(&mut self, until_ms: i64, step_ms: i64, values: &[Option<u64>]) {
        let mut first = self.hour_begins_ms();
        let (kept, until_ms) = if step_ms < DAY_STEP_MS {
            (&mut self.coarse, until_ms)
        } else {
            first = self.day.front().map_or(first, |(at, _)| *at);
            (&mut self.day, until_ms - step_ms)
        };
        for (back, value) in (0..).zip(values.iter().rev()) {
            let at_ms = until_ms - step_ms.max(1) * back;
            if at_ms >= first || kept.len() as i64 > WEEK_MS / DAY_STEP_MS {
                continue;
            }
            if let Some(value) = value {
                kept.push_front((at_ms, *value as f32));
            }
        }
    }

    fn hour_begins_ms(&self) -> i64 {
        self.coarse.front().map_or(i64::MAX, |(at, _)| *at)
    }

    /// Whether only one value in five minutes is known around a moment.
    pub fn is_sparse_at(&self, moment: i64) -> bool {
        self.has_older() && moment < self.hour_begins_ms()
    }

    /// Whether a whole step of five minutes precedes the finer values. The first step can begin before any measurement.
    fn has_older(&self) -> bool {
        self.day.front().is_some_and(|(at, _)| at + DAY_STEP_MS <= self.hour_begins_ms())
    }

    fn values(&self) -> impl DoubleEndedIterator<Item = (i64, f32)> + '_ {
        let fine = self.fine.front().map_or(i64::MAX, |(at, _)| *at);
        self.coarse.iter().filter(move |(at, _)| *at < fine).chain(&self.fine).copied()
    }

    /// Returns the time of the oldest value.
    pub fn first_ms(&self) -> Option<i64> {
        self.day
            .front()
            .copied()
            .filter(|_| self.has_older())
            .or_else(|| self.values().next())
            .map(|(at, _)| at)
    }

    /// Returns the value at a moment; `None` if it is not known.
    pub fn at(&self, moment: i64) -> Option<f64> {
        if self.is_sparse_at(moment) {
            let (at, value) = self.day.iter().rfind(|(at, _)| *at <= moment)?;
            return (moment - at < DAY_STEP_MS + HOLDS_MS).then_some(f64::from(*value));
        }
        let (at, value) = self.values().rev().find(|(at, _)| *at <= moment)?;
        (moment - at < HOLDS_MS).then_some(f64::from(value))
    }

    /// Returns by how much the value grew per second in the 30 s before a moment; `None` if too little is known of that
    /// time.
    pub fn slope(&self, moment: i64) -> Option<f64> {
        let length_ms = 30_000;
        let window = || self.values().filter(|(at, _)| (moment - length_ms..=moment).contains(at));
        let (first, last) = (window().next()?, window().next_back()?);
        let known_ms = last.0 - first.0;
        (known_ms * 6 >= length_ms).then(|| f64::from(last.1 - first.1) * 1000.0 / known_ms as f64)
    }

    /// Returns the least value of the last 15 s, and by how much it grew per second since the 15 s before. Consumers
    /// commit every few seconds: in between their lag goes up and down, and only its lowest points show the trend.
    pub fn trend(&self, moment: i64) -> Option<(f64, f64)> {
        const HALF_MS: i64 = 15_000;
        let least = |from: i64, to: i64| {
            let within = self.values().filter(|(at, _)| (from + 1..=to).contains(at));
            within.map(|(_, value)| f64::from(value)).reduce(f64::min)
        };
        let (before, now) =
            (least(moment - 2 * HALF_MS, moment - HALF_MS)?, least(moment - HALF_MS, moment)?);
        Some((now, (now - before) * 1000.0 / HALF_MS as f64))
    }

    /// Divides a window into equal parts, and returns the largest value of each.
    pub fn window(&self, (from, to): (i64, i64), parts: usize) -> Vec<Option<f64>> {
        let mut largest: Vec<Option<f64>> = vec![None; parts];
        let length = (to - from).max(1);
        let part = |at: i64| ((at - from) * parts as i64 / length).min(parts as i64 - 1);
        for (at, value) in self.values().filter(|(at, _)| (from - HOLDS_MS..=to).contains(at)) {
            if parts > 0 {
                let place = &mut largest[part(at).max(0) as usize];
                // A value from before the window only holds at its beginning.
                *place = Some(
                    place.filter(|_| at >= from).map_or(f64::from(value), |had| had.max(f64::from(value))),
                );
            }
        }
        for &(at, value) in self.day.iter().filter(|_| parts > 0 && self.has_older()) {
            let (begin, end) = (at.max(from), ((at + DAY_STEP_MS).min(self.hour_begins_ms()) - 1).min(to));
            if begin <= end {
                for place in &mut largest[part(begin) as usize..=part(end) as usize] {
                    *place = Some(place.unwrap_or(f64::MIN).max(value.into()));
                }
            }
        }
        hold(&mut largest, (HOLDS_MS * parts as i64 / length) as usize);
        largest
    }
}

/// Keeps the largest value of each step.
fn note_peak(peaks: &mut VecDeque<(i64, f32)>, step_ms: i64, (at_ms, value): (i64, f32)) {
    match peaks.back_mut().filter(|(since, _)| at_ms - *since < step_ms) {
        Some((_, largest)) => *largest = largest.max(value),
        None => peaks.push_back((at_ms, value)),
    }
}

/// Fills gaps of at most `longest` parts with the value before them.
fn hold(values: &mut [Option<f64>], longest: usize) {
    let mut last = None;
    for (index, value) in values.iter_mut().enumerate() {
        match (*value, last) {
            (Some(value), _) => last = Some((index, value)),
            (None, Some((at, held))) if index - at <= longest => *value = Some(held),
            (None, _) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_peak_is_seen_in_the_hour_and_a_gap_stays_a_gap() {
        let mut series = Series::default();
        for second in (0..1_200).filter(|second| !(600..700).contains(second)) {
            series.push(second * 1000, if second == 333 { 50.0 } else { 1.0 });
        }
        let window = series.window((0, 1_200_000), 12);
        assert_eq!(window[3], Some(50.0));
        assert_eq!((window[2], window[4], window[6]), (Some(1.0), Some(1.0), None));
        assert_eq!((series.at(333_500), series.at(650_000)), (Some(50.0), None));
    }

    #[test]
    fn the_first_long_step_shows_nothing_before_the_first_measurement() {
        let mut series = Series::default();
        series.push(DAY_STEP_MS + 200_000, 7.0);
        assert_eq!((series.first_ms(), series.at(DAY_STEP_MS + 1000)), (Some(DAY_STEP_MS + 200_000), None));
        assert_eq!(series.window((DAY_STEP_MS, 2 * DAY_STEP_MS), 3)[0], None);
    }

    #[test]
    fn what_was_before_goes_before_what_is_known() {
        let mut series = Series::default();
        series.push(100_000, 7.0);
        series.precede(105_000, 10_000, &[Some(1), None, Some(3), Some(4), Some(5)]);
        assert_eq!(
            [70_000, 85_000, 95_000, 100_000].map(|at| series.at(at)),
            [Some(1.0), Some(3.0), Some(4.0), Some(7.0)]
        );
    }

    #[test]
    fn a_lag_that_goes_up_and_down_has_the_trend_of_its_lowest_points() {
        let mut series = Series::default();
        for second in 0..60 {
            series.push(second * 1000, (second % 5 * 100 + second * 2) as f64);
        }
        let (least, slope) = series.trend(59_000).unwrap();
        assert!((least - 90.0).abs() < 0.1 && (slope - 2.0).abs() < 0.1, "{least} {slope}");
        assert_eq!(series.trend(10_000), None);
    }

    #[test]
    fn a_slope_is_that_of_half_a_minute() {
        let mut series = Series::default();
        for second in 0..100 {
            series.push(second * 1000, if second < 60 { 0.0 } else { 2.0 * (second - 60) as f64 });
        }
        assert_eq!(series.slope(99_000), Some(2.0));
        assert_eq!(series.slope(3_000), None);
    }

    #[test]
    fn a_peak_is_kept_for_a_week_in_bounded_memory() {
        let mut series = Series::default();
        for at in (0..WEEK_MS + DAY_MS).step_by(10_000) {
            series.push(at, if at == 30 * HOUR_MS + 50_000 { 50.0 } else { 1.0 });
        }
        assert_eq!([23, 29, 30].map(|hour| series.at(hour * HOUR_MS)), [None, Some(1.0), Some(50.0)]);
        assert_eq!(series.window((DAY_MS, 2 * DAY_MS), 4), [1.0, 50.0, 1.0, 1.0].map(Some));
        assert!(series.day.len() <= 7 * 288 + 1);
    }
}
