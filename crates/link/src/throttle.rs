//! Limits the rate at which one node fetches from a source.

use std::time::Duration;

use tokio::time::Instant;

/// The least that a fetch asks for. The source returns a larger batch whole.
const MIN_BYTES: usize = 4 << 10;

/// Spaces fetches so that their bytes stay within a rate.
#[derive(Debug, Default)]
pub struct Throttle {
    /// This node's share of the link's rate, in bytes per second; `None`: no limit.
    pub rate: Option<u64>,
    next: Option<Instant>,
}

impl Throttle {
    /// Reduces the size of a fetch to what may be fetched in a quarter of a second.
    pub fn limit(&self, bytes: usize) -> usize {
        self.rate.map_or(bytes, |rate| usize::try_from(rate / 4).unwrap_or(bytes).max(MIN_BYTES).min(bytes))
    }

    /// Counts the bytes of a fetch that was sent at `sent`. Returns when the next one may be sent.
    pub fn count(&mut self, bytes: usize, sent: Instant) -> Instant {
        let Some(rate) = self.rate else { return sent };
        let time = Duration::from_micros((bytes as u64).saturating_mul(1_000_000) / rate.max(1));
        *self.next.insert(self.next.map_or(sent, |next| next.max(sent)) + time)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn concurrent_fetches_share_the_rate_and_idle_time_is_not_saved_up() {
        let (mut throttle, now) = (Throttle { rate: Some(1_000_000), next: None }, Instant::now());
        let at = |ms| now + Duration::from_millis(ms);
        assert_eq!(throttle.limit(8 << 20), 250_000);
        assert_eq!([throttle.count(250_000, now), throttle.count(250_000, now)], [at(250), at(500)]);
        assert_eq!(throttle.count(250_000, at(9_000)), at(9_250));
    }
}
