//! The recent use of one limit, and the throttle time that follows from it.
//!
//! This is a leaky bucket: use drains at the rate of the limit. As much as drains in [`WINDOW`] may be used at once;
//! for anything beyond, clients wait until it has drained. The resulting times are those of Kafka's sliding window.

use std::time::{Duration, Instant};

use crate::limit::Limit;

/// The time over which a limit is applied: a client that was idle for this long may use the whole amount of this time
/// at once. Kafka's default is eleven windows of a second (`quota.window.num`, `quota.window.size.seconds`).
pub const WINDOW: Duration = Duration::from_secs(11);

/// The longest throttle time: the most milliseconds that a response can hold.
const MAX_THROTTLE_TIME: Duration = Duration::from_millis(i32::MAX as u64);

/// The recent use of one limit.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Meter {
    /// The amount that had not drained at `at`.
    used: f64,
    at: Instant,
    /// How fast the amount drains, per second.
    rate: f64,
}

impl Meter {
    /// Creates a meter without any use.
    pub(crate) fn new(limit: Limit, now: Instant) -> Self {
        Self { used: 0.0, at: now, rate: limit.a_second() }
    }

    /// Adds an amount that is used at `now`.
    pub(crate) fn charge(&mut self, amount: f64, limit: Limit, now: Instant) {
        self.used = self.left(now) + amount;
        self.at = self.at.max(now);
        self.rate = limit.a_second();
    }

    /// Returns how long it takes until the remaining amount is within the limit.
    pub(crate) fn wait(&self, limit: Limit, now: Instant) -> Duration {
        let beyond = self.left(now) / limit.a_second() - WINDOW.as_secs_f64();
        Duration::try_from_secs_f64(beyond.max(0.0)).unwrap_or(MAX_THROTTLE_TIME).min(MAX_THROTTLE_TIME)
    }

    /// Whether everything has drained. Such a meter is equivalent to a new one.
    pub(crate) fn is_idle(&self, now: Instant) -> bool {
        self.left(now) <= 0.0
    }

    fn left(&self, now: Instant) -> f64 {
        let run_off = now.saturating_duration_since(self.at).as_secs_f64() * self.rate;
        (self.used - run_off).max(0.0)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    fn limit(a_second: f64) -> Limit {
        Limit::new(a_second).unwrap()
    }

    #[test]
    fn who_was_idle_may_use_a_whole_window_at_once_and_then_waits_for_what_is_beyond() {
        let (limit, now) = (limit(100.0), Instant::now());
        let mut meter = Meter::new(limit, now);
        meter.charge(1_100.0, limit, now);
        assert_eq!(meter.wait(limit, now), Duration::ZERO);
        meter.charge(300.0, limit, now);
        assert_eq!(meter.wait(limit, now), 3 * SECOND);
        assert_eq!(meter.wait(limit, now + 2 * SECOND), SECOND);
        assert!(!meter.is_idle(now + 13 * SECOND));
        assert!(meter.is_idle(now + 14 * SECOND));
    }

    #[test]
    fn a_higher_limit_ends_the_wait_at_once() {
        let (low, high, now) = (limit(1.0), limit(1_000.0), Instant::now());
        let mut meter = Meter::new(low, now);
        meter.charge(10_000.0, low, now);
        assert_eq!(meter.wait(low, now), 9_989 * SECOND);
        assert_eq!(meter.wait(high, now), Duration::ZERO);
    }

    #[test]
    fn no_amount_is_too_large_to_report() {
        let (limit, now) = (limit(f64::MIN_POSITIVE), Instant::now());
        let mut meter = Meter::new(limit, now);
        meter.charge(f64::MAX, limit, now);
        assert_eq!(meter.wait(limit, now), MAX_THROTTLE_TIME);
    }

    proptest! {
        /// A client that observes its throttle times gets what the limit allows, and no more.
        #[test]
        fn a_client_that_obeys_its_throttle_time_is_held_to_the_limit(
            rate in 0.5..1e9,
            parts in prop::collection::vec((0.0..5.0, 0.0..3.0), 1..60),
        ) {
            let (limit, start) = (limit(rate), Instant::now());
            let (mut now, mut total, mut last) = (start, 0.0, 0.0);
            let mut meter = Meter::new(limit, start);
            for (seconds_worth, pause) in parts {
                last = rate * seconds_worth;
                total += last;
                meter.charge(last, limit, now);
                let wait = meter.wait(limit, now);
                prop_assert!(wait.as_secs_f64() <= seconds_worth + 1e-3, "nobody waits for what he has paid");
                now += wait + Duration::from_secs_f64(pause);
            }
            let allowed = rate * ((now - start) + WINDOW).as_secs_f64();
            prop_assert!(total <= allowed * (1.0 + 1e-6), "{total} of {allowed}, the last {last}");
        }
    }
}
