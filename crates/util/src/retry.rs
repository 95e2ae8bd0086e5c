//! Repeats an attempt until it succeeds, fails permanently, or reaches its deadline.
//!
//! Must never: use randomness or a clock other than tokio's, because the simulator replays every pause.

use std::time::Duration;

use tokio::time::{Instant, sleep, sleep_until};

/// An error that knows whether another attempt is safe and may succeed.
pub trait Retriable {
    /// Whether to make another attempt.
    fn is_retriable(&self) -> bool;
}

/// The pauses between attempts.
#[derive(Debug, Clone)]
pub struct Backoff {
    next: Duration,
    longest: Duration,
}

impl Backoff {
    /// For cheap attempts that await an event, such as an election.
    pub const POLL: Self = Self::fixed(Duration::from_millis(20));
    /// For attempts that are costly, or may fail for a long time.
    pub const GROWING: Self = Self { longest: Duration::from_millis(500), ..Self::POLL };

    /// Pauses of equal length.
    pub const fn fixed(pause: Duration) -> Self {
        Self { next: pause, longest: pause }
    }

    /// Pauses that double, from `first` up to `longest`.
    pub const fn doubling(first: Duration, longest: Duration) -> Self {
        Self { next: first, longest }
    }

    /// Pauses before the next attempt of work that never gives up.
    pub async fn pause(&mut self) {
        sleep(self.advance()).await;
    }

    /// Pauses before the next attempt, at most until the deadline. Returns `false` at once if that has
    /// passed. This is the step of [`retry`], for loops that carry state from one attempt to the next.
    pub async fn pause_before(&mut self, deadline: Instant) -> bool {
        let now = Instant::now();
        if now < deadline {
            sleep_until(deadline.min(now + self.advance())).await;
        }
        now < deadline
    }

    /// Polls a condition that has no notification. Does not pause if it already holds.
    pub async fn until(mut self, mut condition: impl FnMut() -> bool) {
        while !condition() {
            self.pause().await;
        }
    }

    fn advance(&mut self) -> Duration {
        let pause = self.next;
        self.next = (pause * 2).min(self.longest);
        pause
    }
}

/// Repeats `attempt` while its error is retriable, and returns the last result. The first attempt is always
/// made, and the last one begins at the deadline. An attempt is never cancelled, so it needs its own timeout.
pub async fn retry<T, E: Retriable, F: Future<Output = Result<T, E>>>(
    deadline: Instant,
    mut backoff: Backoff,
    mut attempt: impl FnMut() -> F,
) -> Result<T, E> {
    loop {
        let error = match attempt().await {
            Err(error) if error.is_retriable() => error,
            result => return result,
        };
        if !backoff.pause_before(deadline).await {
            return Err(error);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use super::*;

    #[derive(Debug, Clone, Copy, PartialEq)]
    enum Error {
        Transient,
        Permanent,
    }

    impl Retriable for Error {
        fn is_retriable(&self) -> bool {
            *self == Self::Transient
        }
    }

    /// Returns the result, and the millisecond of each attempt. The last of the `results` repeats.
    async fn run(results: &[Result<(), Error>]) -> (Result<(), Error>, Vec<u128>) {
        let (start, mut times) = (Instant::now(), Vec::new());
        let attempt = || {
            times.push(start.elapsed().as_millis());
            ready(results[times.len().min(results.len()) - 1])
        };
        (retry(start + Duration::from_millis(1_500), Backoff::GROWING, attempt).await, times)
    }

    #[tokio::test(start_paused = true)]
    async fn a_condition_is_polled_at_once_and_after_each_pause() {
        let start = Instant::now();
        Backoff::GROWING.until(|| true).await;
        assert_eq!(start.elapsed(), Duration::ZERO);
        Backoff::GROWING.until(|| start.elapsed().as_millis() > 100).await;
        assert_eq!(start.elapsed().as_millis(), 140);
    }

    #[tokio::test(start_paused = true)]
    async fn the_error_decides_whether_to_retry_until_the_deadline() {
        let (transient, permanent) = (Err(Error::Transient), Err(Error::Permanent));
        assert_eq!(run(&[transient, Ok(())]).await, (Ok(()), vec![0, 20]));
        assert_eq!(run(&[transient, permanent, Ok(())]).await, (permanent, vec![0, 20]));
        assert_eq!(run(&[transient]).await, (transient, vec![0, 20, 60, 140, 300, 620, 1_120, 1_500]));
    }
}
