//! Writes the messages, the progress and the summary of a scan to standard error.

use std::time::{Duration, Instant};

use chronik_admin_types::Envelope;
use chronik_admin_types::v1::SearchFilter;
use chronik_common::admin::command::CommandError;
use chronik_common::process::signals;
use chronik_util::units::{bytes, count};

use super::Scan;
use super::cursor::Cursor;
use crate::support::records::notify;
use crate::support::records::summary::not_read_lines;

/// The time between lines of progress, where they are not rewritten.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);

impl Scan<'_> {
    pub(super) fn notify(&self, message: &str) {
        notify(self.console, self.is_structured, message);
    }

    /// Whether the scan can take long without printing a record.
    fn is_selective(&self) -> bool {
        self.filter.is_some() || self.range.until().is_some()
    }

    pub(super) fn show_progress(&mut self) {
        let is_due = !self.is_structured && self.last_progress.elapsed() >= PROGRESS_INTERVAL;
        if !self.is_selective() || !(self.console.rewrites() || (is_due && !self.range.follow)) {
            return;
        }
        self.last_progress = Instant::now();
        let sum = |length: fn(&Cursor) -> i64| {
            self.cursors.values().map(|cursor| i128::from(length(cursor).max(0))).sum()
        };
        let (done, total): (i128, i128) = (sum(|at| at.next - at.start), sum(|at| at.end - at.start));
        let has_likely_places = self.range.until().is_some() || !self.likely.is_empty();
        let can_be_quicker = has_likely_places && !self.range.quick && !self.range.follow;
        let hint = if can_be_quicker { "; --quick reads less" } else { "" };
        self.console.progress(&format!(
            "Searched {}% ({}), found {}{hint}",
            (100 * done / total.max(1)).min(100),
            bytes(self.summary.scanned_bytes),
            count(self.summary.records, "record"),
        ));
    }

    pub(super) fn clear_progress(&self) {
        if self.is_selective() && self.console.rewrites() {
            self.console.progress("");
        }
    }

    /// Writes the summary to standard error. `topic consume` does so only if something was not read.
    pub(super) fn report(&self) -> Result<(), CommandError> {
        let is_search = self.filter.is_some();
        if !is_search {
            self.clear_progress();
        }
        if self.is_structured {
            if is_search || !self.summary.not_read.is_empty() {
                let envelope = Envelope { kind: "ReadSummary".into(), version: 2, body: &self.summary };
                let json = serde_json::to_string(&envelope);
                self.console.note(&json.map_err(|error| CommandError::Internal(error.to_string()))?);
            }
            return Ok(());
        }
        let is_partial = self.is_incomplete || signals::received().is_some();
        if is_search {
            self.console.note(&self.summary.search_line());
            let compares_bytes = |filter: &SearchFilter| filter.key.is_some() || !filter.text.is_empty();
            if self.decoder.is_some() && self.filter.as_ref().is_some_and(compares_bytes) {
                self.console.note("--key and --text compared the raw bytes, not the decoded JSON.");
            }
            for hint in self.fields.hints().filter(|_| self.summary.records == 0) {
                self.console.note(&hint);
            }
            for uncompared in &self.summary.not_compared {
                self.console.note(&uncompared.line());
            }
        } else if self.summary.records == 0 && !is_partial && self.console.rewrites() && !self.range.follow {
            self.console.note("There are no records in this range.");
        }
        for line in not_read_lines(&self.summary.not_read) {
            self.console.note(&line);
        }
        Ok(())
    }
}
