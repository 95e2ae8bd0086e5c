//! Sizes the fetches from one broker by the speed of the last one. On a slow line, a large fetch would hold back
//! other requests, and a broken connection would lose all of it.

use std::time::Duration;

/// How long a full fetch should take.
const TARGET: Duration = Duration::from_secs(2);
const MIN_BYTES: usize = 32 << 10;
const INITIAL_BYTES: usize = 256 << 10;
const MAX_GROWTH: usize = 4;

/// The most bytes that the next fetch asks for. The source returns a larger batch whole.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct FetchSize(pub(super) usize);

impl Default for FetchSize {
    fn default() -> Self {
        Self(INITIAL_BYTES)
    }
}

impl FetchSize {
    /// Notes a response with this many bytes of records.
    pub(super) fn observe(&mut self, bytes: usize, took: Duration) {
        let fitting = (bytes as u128 * TARGET.as_millis() / took.as_millis().max(1)) as usize;
        self.0 = if took > TARGET {
            fitting.min(self.0).max(MIN_BYTES)
        } else {
            // A small response has waited for records, and shows no limit of the line.
            fitting.min(bytes * MAX_GROWTH).max(self.0)
        };
    }

    /// Notes a fetch that failed, or that a quota rejected.
    pub(super) fn shrink(&mut self) {
        self.0 = (self.0 / 2).max(MIN_BYTES);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_size_follows_the_speed_of_the_line_and_ignores_idle_fetches() {
        let mut size = FetchSize::default();
        for _ in 0..3 {
            size.observe(size.0, Duration::from_millis(20));
        }
        size.observe(100, Duration::from_millis(500));
        assert_eq!(size.0, 16 << 20);
        size.observe(1_250_000, Duration::from_secs(10));
        assert_eq!(size.0, 250_000);
        (0..9).for_each(|_| size.shrink());
        assert_eq!(size.0, MIN_BYTES);
    }
}
