//! openraft's runtime: tokio, with a long timeout for votes and heartbeats.
//!
//! openraft drops their responses after its election timeout, which must be shorter than a leader's lease. With
//! slow disks or links, no election could then succeed. A late response is safe, because it names its term.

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

    /// Besides requests, openraft only limits its wait for the end of its core, which has no output.
    fn timeout<R, F: Future<Output = R> + OptionalSend>(time: Duration, future: F) -> Self::Timeout<R, F> {
        Tokio::timeout(if size_of::<R>() == 0 { time } else { time.max(REQUEST_TIMEOUT) }, future)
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
