//! The position of a scan in one partition, and the partition's failures.

use std::time::{Duration, Instant};

use crate::support::records::summary::NotRead;

/// The position in one partition.
#[derive(Default)]
pub(super) struct Cursor {
    /// Whether the offsets are known.
    pub is_resolved: bool,
    /// The log start offset when they became known.
    pub log_start: i64,
    pub start: i64,
    pub next: i64,
    pub end: i64,
    pub outage: Option<Outage>,
}

/// Consecutive failures.
pub(super) struct Outage {
    since: Instant,
    /// The time from the first failure to the latest.
    pub length: Duration,
    pub reason: String,
    pub is_reported: bool,
}

impl Cursor {
    pub(super) fn is_pending(&self) -> bool {
        !self.is_resolved || self.next < self.end
    }

    pub(super) fn fail(&mut self, reason: &str) {
        let new = || Outage {
            since: Instant::now(),
            length: Duration::ZERO,
            reason: String::new(),
            is_reported: false,
        };
        let outage = self.outage.get_or_insert_with(new);
        (outage.length, outage.reason) = (outage.since.elapsed(), reason.to_owned());
    }

    pub(super) fn not_read(&self, partition: i32, code: &str, reason: &str) -> NotRead {
        NotRead::new(partition, self.is_resolved.then_some((self.next, self.end)), code, reason)
    }
}
