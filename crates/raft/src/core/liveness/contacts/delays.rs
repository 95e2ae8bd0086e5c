//! The recent delays of a peer's gossip, from a long round trip, a queue, or a lack of CPU time.
//!
//! Only a delay that has occurred twice counts. A single pause therefore does not slow down the next failover.

use std::time::Duration;

use tokio::time::Instant;

/// The length of a period, in election timeouts.
const PERIOD: u32 = 2;
/// For how many election timeouts a period is remembered.
const MAX_AGE: u32 = 20;
/// A delay of more election timeouts than this is an outage.
const MAX_DELAY: u32 = 4;

#[derive(Default)]
pub(super) struct Delays {
    /// When each period began, and its longest delay. A period begins with a delay.
    periods: Vec<(Instant, Duration)>,
    repeated: Duration,
}

impl Delays {
    pub(super) fn record(&mut self, delay: Duration, now: Instant, election: Duration) {
        self.periods.retain(|(began, _)| now < *began + election * MAX_AGE);
        match self.periods.last_mut() {
            Some((began, longest)) if now < *began + election * PERIOD => *longest = delay.max(*longest),
            _ if delay > election / 10 => self.periods.push((now, delay)),
            _ => {}
        }
        let delays =
            self.periods.iter().map(|(_, delay)| *delay).filter(|delay| *delay <= election * MAX_DELAY);
        let longest_two = |(first, second): (Duration, Duration), delay: Duration| {
            (first.max(delay), second.max(first.min(delay)))
        };
        self.repeated = delays.fold(Default::default(), longest_two).1;
    }

    /// The longest delay that two recent periods have had.
    pub(super) fn repeated(&self) -> Duration {
        self.repeated
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Takes times and delays in milliseconds.
    fn repeated(samples: &[(u64, u64)]) -> u128 {
        let (mut delays, start, ms) = (Delays::default(), Instant::now(), Duration::from_millis);
        for (at, delay) in samples {
            delays.record(ms(*delay), start + ms(*at), ms(500));
        }
        delays.repeated().as_millis()
    }

    #[test]
    fn only_recent_and_repeated_delays_count() {
        assert_eq!(repeated(&[(0, 900), (1, 800), (2000, 0)]), 0, "one pause");
        assert_eq!(repeated(&[(0, 900), (2000, 700)]), 700);
        assert_eq!(repeated(&[(0, 900), (2000, 700), (10_000, 0)]), 0);
        assert_eq!(repeated(&[(0, 3000), (1, 900), (5000, 3000), (5001, 900)]), 0, "outages");
    }
}
