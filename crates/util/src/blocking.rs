//! Runs long computations, and whatever waits for a disk, on threads that serve no requests. In a simulation the current thread
//! does that work.

use std::time::Duration;

use rustix::time::{ClockId, clock_gettime};
use tokio::runtime::Builder;
use tokio::sync::oneshot;

use super::clock;

/// An idle thread ends after this time. Until then it keeps megabytes in the allocator's caches. Tokio wakes idle
/// threads in turn, so with its default of 10 s a few tasks per second keep all the threads of a burst alive.
const IDLE_TIMEOUT: Duration = Duration::from_millis(250);

/// Lets a runtime have up to `threads` such threads, each only while it is needed.
pub fn configure(runtime: &mut Builder, threads: usize) -> &mut Builder {
    runtime.max_blocking_threads(threads).thread_keep_alive(IDLE_TIMEOUT)
}

/// Runs `work` on such a thread. Returns `None` if `work` did not finish: it has panicked, or the process is ending.
pub async fn run<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Option<T> {
    if clock::is_simulated() {
        return Some(work());
    }
    let (sender, result) = oneshot::channel();
    spawn(Box::new(move || drop(sender.send(work()))));
    result.await.ok()
}

/// This is not generic, so that tokio's task is compiled once and not for every caller.
fn spawn(work: Box<dyn FnOnce() + Send>) {
    tokio::task::spawn_blocking(work);
}

/// Sleeps after such work. Unlike a timer, a pause of zero does not last until the next millisecond.
pub async fn pause(time: Duration) {
    if !time.is_zero() {
        tokio::time::sleep(time).await;
    }
}

/// Like [`run`]. Also returns the CPU time that `work` took, which is zero in a simulation.
pub async fn compute<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Option<(T, Duration)> {
    let counted = move || {
        let before = processor_time();
        let done = work();
        (done, processor_time().saturating_sub(before))
    };
    run(counted).await
}

/// Returns the CPU time that the current thread has taken so far.
pub fn processor_time() -> Duration {
    if clock::is_simulated() {
        return Duration::ZERO;
    }
    let time = clock_gettime(ClockId::ThreadCPUTime);
    Duration::new(time.tv_sec.unsigned_abs(), u32::try_from(time.tv_nsec).unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::sync::{Arc, Barrier};

    use super::*;

    #[test]
    fn occasional_work_does_not_keep_the_threads_of_a_burst() {
        const BURST: usize = 64;
        let ended = Arc::new(AtomicUsize::new(0));
        let count = ended.clone();
        let runtime = configure(&mut Builder::new_current_thread(), BURST)
            .on_thread_stop(move || _ = count.fetch_add(1, Ordering::Relaxed))
            .enable_time()
            .build()
            .unwrap();
        runtime.block_on(async {
            let all_started = Arc::new(Barrier::new(BURST + 1));
            for all_started in vec![all_started.clone(); BURST] {
                spawn(Box::new(move || _ = all_started.wait()));
            }
            all_started.wait();
            let occasional_work = async {
                while ended.load(Ordering::Relaxed) < BURST / 2 {
                    run(|| ()).await.unwrap();
                    pause(Duration::from_millis(50)).await;
                }
            };
            tokio::time::timeout(Duration::from_secs(30), occasional_work).await.unwrap();
        });
    }

    #[tokio::test]
    async fn only_work_is_counted_and_not_waiting() {
        let (begun, wait) = (std::time::Instant::now(), Duration::from_millis(50));
        let (done, took) = compute(move || std::thread::sleep(wait)).await.unwrap();
        assert_eq!(done, ());
        assert!(took < wait && begun.elapsed() >= wait, "{took:?}");
        let busy = || (0..5_000_000_u64).fold(0, |sum, n| std::hint::black_box(sum ^ n));
        let (_, took) = compute(busy).await.unwrap();
        assert!(took > Duration::ZERO);
    }
}
