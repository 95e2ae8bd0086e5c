//! Runs a target's tasks on the current thread and in virtual time: the same input always does the same, and nothing waits.

use std::time::Duration;

use chronik_util::clock;
use tokio::runtime::Builder;
use tokio::time::advance;

/// When every input begins, in milliseconds since 1970.
pub const BEGIN_MS: i64 = 1_800_000_000_000;

/// Runs a task to its end. Whatever it has started ends with it.
pub fn run<T>(task: impl Future<Output = T>) -> T {
    clock::simulate(BEGIN_MS);
    let runtime = Builder::new_current_thread().enable_time().start_paused(true).build();
    runtime.expect("a runtime without threads").block_on(task)
}

/// Lets time pass, for tasks and on the clock.
pub async fn pass(time: Duration) {
    clock::simulate(chronik_util::now_ms() + time.as_millis() as i64);
    advance(time).await;
    tokio::time::sleep(Duration::from_millis(1)).await;
}
