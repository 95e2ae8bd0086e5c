//! The progress line of a long verification or promotion.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use chronik_common::admin::command::Console;
use tokio::time::Instant;

use crate::support::call::Call;

/// The time before the first line, and between lines that are not rewritten.
const INTERVAL: Duration = Duration::from_secs(3);

/// Writes progress to standard error, and removes the line when it is dropped.
pub(super) struct ProgressLine<'c> {
    console: &'c dyn Console,
    /// A script that reads JSON or YAML expects only errors there.
    is_silent: bool,
    began: Instant,
    shown: Mutex<Option<Instant>>,
}

impl<'c> ProgressLine<'c> {
    pub(super) fn new(call: &'c Call<'_>) -> Self {
        let console = call.session.console;
        let is_silent = call.common.output.is_structured() && !console.rewrites();
        Self { console, is_silent, began: Instant::now(), shown: Mutex::default() }
    }

    pub(super) fn show(&self, line: &str) {
        let mut shown = self.shown.lock().unwrap_or_else(PoisonError::into_inner);
        let since = shown.filter(|_| !self.console.rewrites()).unwrap_or(self.began);
        if !self.is_silent && since.elapsed() >= INTERVAL {
            self.console.progress(line);
            *shown = Some(Instant::now());
        }
    }
}

impl Drop for ProgressLine<'_> {
    fn drop(&mut self) {
        if self.console.rewrites() && self.shown.get_mut().is_ok_and(|shown| shown.is_some()) {
            self.console.progress("");
        }
    }
}
