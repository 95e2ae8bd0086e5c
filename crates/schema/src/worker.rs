//! The thread that compiles and decodes. The Protobuf libraries recurse, with frames of tens of kilobytes in an unoptimised build, so they need a
//! larger stack than a caller may have. The caller's runtime also stays responsive during a slow record.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::mpsc;
use std::{io, thread};

use anyhow::{Result, anyhow};
use tokio::sync::oneshot;

const STACK_BYTES: usize = 64 << 20;
const FAILED: &str = "the decoder failed; report this as a bug";

/// Dropping it ends the thread.
pub(crate) struct Worker(mpsc::Sender<Box<dyn FnOnce() + Send>>);

impl Worker {
    pub fn start() -> io::Result<Self> {
        let (jobs, queue) = mpsc::channel::<Box<dyn FnOnce() + Send>>();
        thread::Builder::new().name("decoder".into()).stack_size(STACK_BYTES).spawn(move || {
            for job in queue {
                job();
            }
        })?;
        Ok(Self(jobs))
    }

    pub async fn run<T: Send + 'static>(
        &self,
        job: impl FnOnce() -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let (sender, outcome) = oneshot::channel();
        // A job that is not run drops its sender.
        let _ = self.0.send(Box::new(move || drop(sender.send(guarded(job)))));
        outcome.await.map_err(|_| anyhow!(FAILED))?
    }

    /// Like [`Self::run`], for the start of a program. Blocks.
    pub fn wait_for<T: Send + 'static>(&self, job: impl FnOnce() -> Result<T> + Send + 'static) -> Result<T> {
        let (sender, outcome) = mpsc::channel();
        let _ = self.0.send(Box::new(move || drop(sender.send(guarded(job)))));
        outcome.recv().map_err(|_| anyhow!(FAILED))?
    }
}

/// Turns a panic into an error. Schemas are checked before a library sees them, so this is for faults that are not known yet.
pub(crate) fn guarded<T>(job: impl FnOnce() -> Result<T>) -> Result<T> {
    catch_unwind(AssertUnwindSafe(job)).unwrap_or_else(|_| Err(anyhow!(FAILED)))
}
