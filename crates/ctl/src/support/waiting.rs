//! What the commands share that poll the cluster until it has finished some work.

use std::time::Duration;

use chronik_common::admin::AdminError;
use chronik_common::admin::command::{CommandError, Console, INTERRUPTED, TIMED_OUT};
use tokio::time::{Instant, sleep, sleep_until};

const PAUSE: Duration = Duration::from_millis(500);
/// How long a request is repeated while no node responds, or none has a metadata leader.
const RETRY_FOR: Duration = Duration::from_secs(30);

/// Repeats a request that fails while the cluster elects a leader.
pub(crate) async fn retried<T, F: Future<Output = Result<T, AdminError>>>(
    request: impl Fn() -> F,
) -> Result<T, AdminError> {
    let started = Instant::now();
    loop {
        match request().await {
            Err(error) if error.is_passing() && started.elapsed() < RETRY_FOR => sleep(PAUSE).await,
            response => return response,
        }
    }
}

/// Repeats `poll` as long as it returns a line of progress. Returns an exit code if `timeout` seconds pass first, or the
/// user interrupts.
pub(crate) async fn follow(
    console: &dyn Console,
    timeout: Option<u64>,
    mut poll: impl AsyncFnMut() -> Result<Option<String>, CommandError>,
) -> Result<Option<u8>, CommandError> {
    let polls = async {
        let mut shown = String::new();
        while let Some(line) = poll().await? {
            if line != shown {
                console.progress(&line);
                shown = line;
            }
            sleep(PAUSE).await;
        }
        Ok(None)
    };
    let outcome = tokio::select! {
        outcome = polls => outcome,
        () = until(timeout.map(deadline_in)) => Ok(Some(TIMED_OUT)),
        () = console.interrupted() => Ok(Some(INTERRUPTED)),
    };
    if console.rewrites() {
        console.progress("");
    }
    outcome
}

pub(crate) async fn until(deadline: Option<Instant>) {
    match deadline {
        Some(deadline) => sleep_until(deadline).await,
        None => std::future::pending().await,
    }
}

/// Returns the end of a timeout that starts now. The clock overflows with the largest ones, so they end after 136 years.
pub(crate) fn deadline_in(seconds: u64) -> Instant {
    Instant::now() + Duration::from_secs(seconds.min(u32::MAX.into()))
}
