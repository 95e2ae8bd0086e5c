//! openraft's runtime: tokio, with a long timeout for votes and heartbeats.
//!
//! openraft drops their responses after its election timeout, which must be shorter than a leader's lease. With
//! slow disks or links, no election could then succeed. A late response is safe, because it names its term.
//!
//! openraft 0.10.2 accepts late responses, so an upgrade removes this module.

use std::time::Duration;

use openraft::{AsyncRuntime, OptionalSend};

type Tokio = openraft::impls::TokioRuntime;

/// A request also ends when its stream breaks.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub struct Runtime(Tokio);

impl AsyncRuntime for Runtime {
    type JoinError = tokio::task::JoinError;
    type JoinHandle<T: OptionalSend + 'static> = tokio::task::JoinHandle<T>;
    type Sleep = tokio::time::Sleep;
    type Instant = <Tokio as AsyncRuntime>::Instant;
    type TimeoutError = tokio::time::error::Elapsed;
    type Timeout<R, T: Future<Output = R> + OptionalSend> = tokio::time::Timeout<T>;
    type ThreadLocalRng = <Tokio as AsyncRuntime>::ThreadLocalRng;
    type Mpsc = <Tokio as AsyncRuntime>::Mpsc;
    type Watch = <Tokio as AsyncRuntime>::Watch;
    type Oneshot = <Tokio as AsyncRuntime>::Oneshot;
    type Mutex<T: OptionalSend + 'static> = <Tokio as AsyncRuntime>::Mutex<T>;

    /// Besides requests, openraft only limits its wait for the end of its core after a response was dropped.
    /// The state machine drops one only with an error, which ends the core and with it that wait.
    fn timeout<R, F: Future<Output = R> + OptionalSend>(time: Duration, future: F) -> Self::Timeout<R, F> {
        Tokio::timeout(time.max(REQUEST_TIMEOUT), future)
    }

    fn timeout_at<R, F: Future<Output = R> + OptionalSend>(
        at: Self::Instant,
        future: F,
    ) -> Self::Timeout<R, F> {
        Tokio::timeout_at(at, future)
    }

    fn spawn<T>(future: T) -> Self::JoinHandle<T::Output>
    where
        T: Future<Output: OptionalSend + 'static> + OptionalSend + 'static,
    {
        Tokio::spawn(future)
    }

    fn sleep(time: Duration) -> Self::Sleep {
        Tokio::sleep(time)
    }

    fn sleep_until(at: Self::Instant) -> Self::Sleep {
        Tokio::sleep_until(at)
    }

    fn is_panic(error: &Self::JoinError) -> bool {
        Tokio::is_panic(error)
    }

    fn thread_rng() -> Self::ThreadLocalRng {
        Tokio::thread_rng()
    }

    fn new(threads: usize) -> Self {
        Self(Tokio::new(threads))
    }

    fn block_on<F: Future<Output = T>, T>(&mut self, future: F) -> T {
        self.0.block_on(future)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_response_counts_until_the_request_timeout() {
        let response_after = |delay| Runtime::timeout(Duration::from_millis(500), tokio::time::sleep(delay));
        assert!(response_after(REQUEST_TIMEOUT / 2).await.is_ok());
        assert!(response_after(REQUEST_TIMEOUT * 2).await.is_err());
    }
}
