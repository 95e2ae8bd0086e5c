//! Compiles and decodes on a [thread with a large stack](chronik_util::worker), and turns panics into errors. The
//! caller's runtime also stays responsive during a slow record.

use std::panic::{AssertUnwindSafe, catch_unwind};

use anyhow::{Context, Result, anyhow};

const FAILED: &str = "the decoder failed; report this as a bug";

#[derive(Default)]
pub(crate) struct Worker(chronik_util::worker::Worker);

impl Worker {
    pub async fn run<T: Send + 'static>(
        &self,
        job: impl FnOnce() -> Result<T> + Send + 'static,
    ) -> Result<T> {
        self.0.run(job).await.context(FAILED)?
    }

    /// Like [`Self::run`], for the start of a program. Blocks.
    pub fn wait_for<T: Send + 'static>(&self, job: impl FnOnce() -> Result<T> + Send + 'static) -> Result<T> {
        self.0.wait_for(job).context(FAILED)?
    }
}

/// Turns a panic into an error. Schemas are checked before a library sees them, so this is for faults that are not known yet.
pub(crate) fn guarded<T>(job: impl FnOnce() -> Result<T>) -> Result<T> {
    catch_unwind(AssertUnwindSafe(job)).unwrap_or_else(|_| Err(anyhow!(FAILED)))
}
