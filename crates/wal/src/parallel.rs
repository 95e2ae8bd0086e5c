//! Runs blocking jobs on several threads, so that their waits for the disk overlap.

use std::thread;

use parking_lot::Mutex;

/// Runs the jobs on up to `threads` threads, the caller's among them. No job begins after one has failed. Returns
/// the results of those that succeeded, in the order in which they ended, and the first error.
pub fn run<J: Send, T: Send, E: Send>(
    jobs: Vec<J>,
    threads: usize,
    work: impl Fn(J) -> Result<T, E> + Sync,
) -> (Vec<T>, Result<(), E>) {
    let (jobs, results, error) = (Mutex::new(jobs.into_iter()), Mutex::new(Vec::new()), Mutex::new(None));
    let next = || jobs.lock().next().filter(|_| error.lock().is_none());
    let worker = || {
        while let Some(job) = next() {
            match work(job) {
                Ok(result) => results.lock().push(result),
                Err(failure) => _ = error.lock().get_or_insert(failure),
            }
        }
    };
    thread::scope(|scope| {
        for _ in 1..threads {
            // The other threads do the share of one that cannot be started.
            drop(thread::Builder::new().spawn_scoped(scope, worker));
        }
        worker();
    });
    (results.into_inner(), error.into_inner().map_or(Ok(()), Err))
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;

    use super::*;

    #[test]
    fn jobs_overlap_and_each_runs_once() {
        let barrier = Barrier::new(3);
        let (mut results, outcome) = run((0..9).collect(), 3, |job| {
            barrier.wait();
            Ok::<_, ()>(job)
        });
        results.sort_unstable();
        assert_eq!((results, outcome), ((0..9).collect(), Ok(())));
    }

    #[test]
    fn an_error_keeps_the_earlier_results_and_stops_the_later_jobs() {
        assert_eq!(run(vec![Ok(1), Err(2), Ok(3)], 1, |job| job), (vec![1], Err(2)));
    }
}
