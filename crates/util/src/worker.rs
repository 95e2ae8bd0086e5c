//! A thread with a large stack, for parsing schemas. The parsers recurse, with frames of tens of kilobytes in an
//! unoptimised build. In a simulation the current thread does that work.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{OnceLock, mpsc};
use std::thread;

use tokio::sync::oneshot;

use super::clock;

const STACK_BYTES: usize = 64 << 20;

type Job = Box<dyn FnOnce() + Send>;

/// Runs jobs in the order of their arrival. Its thread starts with the first job, and ends when it is dropped.
#[derive(Default)]
pub struct Worker(OnceLock<mpsc::Sender<Job>>);

impl Worker {
    /// Runs a job, unless the caller stops waiting first. Returns `None` after a panic, or if no thread can be started.
    pub async fn run<T: Send + 'static>(&self, job: impl FnOnce() -> T + Send + 'static) -> Option<T> {
        if clock::is_simulated() {
            return Some(job());
        }
        let (sender, result) = oneshot::channel();
        self.queue(Box::new(move || {
            if !sender.is_closed() {
                drop(sender.send(job()));
            }
        }))?;
        result.await.ok()
    }

    /// Like [`Self::run`], for the start of a program. Blocks.
    pub fn wait_for<T: Send + 'static>(&self, job: impl FnOnce() -> T + Send + 'static) -> Option<T> {
        let (sender, result) = mpsc::channel();
        self.queue(Box::new(move || drop(sender.send(job()))))?;
        result.recv().ok()
    }

    fn queue(&self, job: Job) -> Option<()> {
        if self.0.get().is_none() {
            let (jobs, queue) = mpsc::channel::<Job>();
            let work = move || queue.into_iter().for_each(|job| drop(catch_unwind(AssertUnwindSafe(job))));
            thread::Builder::new().name("schemas".into()).stack_size(STACK_BYTES).spawn(work).ok()?;
            // If another caller was faster, this thread ends at once.
            drop(self.0.set(jobs));
        }
        self.0.get()?.send(job).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_panic_fails_only_its_own_job() {
        let worker = Worker::default();
        assert_eq!(worker.wait_for(|| std::panic::resume_unwind(Box::new(()))), None::<()>);
        assert_eq!(worker.wait_for(|| 7), Some(7));
    }
}
