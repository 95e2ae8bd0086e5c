//! Keeps track of the partitions that fail, and of the offsets that a scan does not read.

use std::collections::BTreeSet;
use std::time::Duration;

use super::cursor::Cursor;
use super::source::Failure;
use super::{Scan, Stop};
use crate::support::records::summary::{self, NotRead, not_read_lines};

/// With `--follow`, a partition is reported once it has been unavailable for this long.
const REPORT_AFTER: Duration = Duration::from_secs(3);

impl Scan<'_> {
    pub(super) fn fail(
        &mut self,
        partitions: impl IntoIterator<Item = i32>,
        failure: Failure,
    ) -> Result<(), Stop> {
        let reason = match failure {
            Failure::Partition(reason) | Failure::Cluster(reason) => reason,
            Failure::Fatal(error) => return Err(error.into()),
        };
        let mut waiting = BTreeSet::new();
        for partition in partitions {
            let Some(cursor) = self.cursors.get_mut(&partition) else { continue };
            cursor.fail(&reason);
            let due =
                cursor.outage.as_mut().filter(|outage| outage.length >= REPORT_AFTER && !outage.is_reported);
            if let Some(outage) = due.filter(|_| self.range.follow) {
                outage.is_reported = true;
                waiting.insert(partition);
            }
        }
        if !waiting.is_empty() {
            self.notify(&format!("Waiting for {}: {reason}.", summary::partitions(&waiting)));
        }
        Ok(())
    }

    pub(super) fn recover(&mut self, partition: i32) {
        let outage = self.cursors.get_mut(&partition).and_then(|cursor| cursor.outage.take());
        if outage.is_some_and(|outage| outage.is_reported) {
            self.notify(&format!("Partition {partition} is available again."));
        }
    }

    /// Gives up on the partitions that have failed for longer than `--timeout`. Returns whether others are pending.
    pub(super) fn retries_remain(&mut self) -> bool {
        let timeout = Duration::from_secs(self.range.timeout);
        let is_lost =
            |_: &i32, cursor: &mut Cursor| cursor.outage.as_ref().is_some_and(|one| one.length >= timeout);
        for (partition, cursor) in self.cursors.extract_if(.., is_lost).collect::<Vec<_>>() {
            let reason = cursor.outage.as_ref().map_or("", |outage| &outage.reason);
            self.skip(cursor.not_read(partition, summary::UNAVAILABLE, reason));
            self.is_incomplete = true;
        }
        self.cursors.values().any(Cursor::is_pending)
    }

    /// Reports the rest of every partition as not read.
    pub(super) fn abandon(&mut self, code: &str, reason: &str) {
        for (partition, cursor) in self.cursors.iter().filter(|(_, cursor)| cursor.is_pending()) {
            self.summary.add(cursor.not_read(*partition, code, reason));
        }
    }

    /// Notes offsets that were not read: at once with `--follow`, which may never end, and otherwise at the end.
    pub(super) fn skip(&mut self, not_read: NotRead) {
        if self.range.follow {
            self.notify(&not_read_lines(&[not_read]).concat());
        } else {
            self.summary.add(not_read);
        }
    }
}
