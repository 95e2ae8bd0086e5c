//! How far the copy of a partition has come, as its leader knows it in memory.

use std::time::Duration;

use chronik_metadata::GroupId;
use chronik_metadata::link::FaultKind;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

/// How long a fault must last before the partition is stopped. A deposed leader of the source reports an old end of
/// the log for a moment, and a change of `cleanup.policy` takes a round to get here.
const CONFIRMED_AFTER: Duration = Duration::from_secs(8);

/// The source's high watermark at a time, in ms since the epoch.
#[derive(Debug, Clone, Copy)]
struct Sample {
    end: i64,
    at_ms: i64,
}

/// The progress of one partition in one term.
#[derive(Debug, Clone, Default)]
pub struct Progress {
    latest: Option<Sample>,
    /// The oldest sample that the copy has not reached.
    next: Option<Sample>,
    /// Since when the source's high watermark has been the latest one.
    unchanged_since: Option<Instant>,
    /// Everything that the source had at this time is here, in ms since the epoch.
    complete_ms: Option<i64>,
    is_checked: bool,
    checked_epoch: Option<i32>,
    error: Option<(String, Instant)>,
    suspicion: Option<(FaultKind, i64, Instant)>,
}

/// What the leader of a partition reports.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartitionReport {
    /// The partition.
    pub group: GroupId,
    /// The leader's term.
    pub term: u64,
    /// The high watermark here.
    pub end: i64,
    /// Whether a copied transaction has no marker yet.
    pub has_open_transaction: bool,
    /// The source's high watermark when it was last seen.
    pub source_end: Option<i64>,
    /// For how long that is known not to have changed.
    pub idle_ms: u64,
    /// Everything that the source had this long ago is here.
    pub lag_ms: Option<i64>,
    /// Whether the last fetch succeeded, and found the log that was copied.
    pub is_checked: bool,
    /// The epoch of the source's leader that last had the copied log, or −1. Older versions do not report it.
    #[serde(default)]
    pub checked_epoch: Option<i32>,
    /// Why nothing is copied at present, and for how many milliseconds.
    pub error: Option<(String, u64)>,
}

impl PartitionReport {
    /// The offsets that the source has and the copy lacks. Unless the last fetch has succeeded, the source may have
    /// grown: the lag is then a lower bound, and unknown instead of 0.
    pub fn lag_records(&self) -> Option<i64> {
        let lag = self.source_end?.saturating_sub(self.end).max(0);
        (self.is_checked || lag > 0).then_some(lag)
    }
}

impl Progress {
    /// Notes the source's high watermark.
    pub fn observe(&mut self, end: i64, now: Instant, at_ms: i64) {
        if self.latest.is_none_or(|latest| latest.end != end) {
            self.unchanged_since = Some(now);
        }
        self.latest = Some(Sample { end, at_ms });
        self.next = self.next.or(self.latest);
    }

    /// Notes that the copy ends at this offset.
    pub fn reach(&mut self, end: i64) {
        let is_reached = |sample: &Sample| sample.end <= end;
        if let Some(reached) = self.latest.filter(is_reached).or(self.next.filter(is_reached)) {
            self.complete_ms = self.complete_ms.max(Some(reached.at_ms));
            self.next = self.latest.filter(|latest| !is_reached(latest));
        }
    }

    /// Notes the timestamp of the last copied batch. The records after it are newer, as far as timestamps tell.
    pub fn note_timestamp(&mut self, timestamp: i64, now_ms: i64) {
        self.complete_ms = self.complete_ms.max(Some(timestamp).filter(|it| (0..=now_ms).contains(it)));
    }

    /// The time at which the source had nothing that is not here, in ms since the epoch.
    pub fn complete_ms(&self) -> Option<i64> {
        self.complete_ms
    }

    /// Notes that the source's leader of this epoch has the copied log.
    pub fn confirm(&mut self, leader_epoch: i32) {
        self.checked_epoch = Some(leader_epoch);
    }

    /// Notes a fetch that succeeded.
    pub fn succeed(&mut self) {
        self.is_checked = true;
        self.suspicion.take_if(|(kind, ..)| *kind != FaultKind::MarkerLost);
        self.error = None;
    }

    /// Notes an error. Returns whether it is the first since the last success.
    pub fn fail(&mut self, error: String, now: Instant) -> bool {
        self.is_checked = false;
        let since = self.error.as_ref().map_or(now, |(_, since)| *since);
        self.error.replace((error, since)).is_none()
    }

    /// Forgets errors and suspicions, because the copying begins again.
    pub fn restart(&mut self) {
        (self.is_checked, self.error, self.suspicion) = (false, None, None);
    }

    /// Notes that a fault is seen. Returns whether it has lasted long enough to be certain.
    pub fn suspect(&mut self, kind: FaultKind, offset: i64, now: Instant) -> bool {
        self.suspicion.take_if(|(known, at, _)| (*known, *at) != (kind, offset));
        now.saturating_duration_since(self.suspicion.get_or_insert((kind, offset, now)).2) >= CONFIRMED_AFTER
    }

    /// Returns a report without what the log itself knows.
    pub fn report(&self, now: Instant, now_ms: i64) -> PartitionReport {
        let ms_since = |since: Instant| now.saturating_duration_since(since).as_millis() as u64;
        PartitionReport {
            source_end: self.latest.map(|latest| latest.end),
            idle_ms: self.unchanged_since.map_or(0, ms_since),
            lag_ms: self.complete_ms.map(|complete_ms| (now_ms - complete_ms).max(0)),
            is_checked: self.is_checked,
            checked_epoch: self.checked_epoch.or(Some(-1)),
            error: self.error.as_ref().map(|(error, since)| (error.clone(), ms_since(*since))),
            ..PartitionReport::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_lag_is_the_age_of_the_newest_high_watermark_that_was_reached() {
        let (mut progress, now) = (Progress::default(), Instant::now());
        let mut lag_after = |source_end, end, now_ms| {
            progress.observe(source_end, now, now_ms);
            progress.reach(end);
            progress.report(now, now_ms).lag_ms
        };
        assert_eq!(lag_after(100, 50, 1_000), None);
        assert_eq!(lag_after(200, 120, 2_000), Some(1_000));
        assert_eq!(lag_after(300, 150, 3_000), Some(2_000));
        assert_eq!(lag_after(300, 300, 4_000), Some(0));
    }

    #[test]
    fn a_fault_is_certain_only_if_it_lasts() {
        let (mut progress, now) = (Progress::default(), Instant::now());
        assert!(!progress.suspect(FaultKind::Truncated, 5, now));
        progress.succeed();
        assert!(!progress.suspect(FaultKind::Truncated, 5, now + CONFIRMED_AFTER));
        assert!(progress.suspect(FaultKind::Truncated, 5, now + CONFIRMED_AFTER * 2));
    }

    #[test]
    fn only_a_successful_fetch_proves_that_there_is_no_lag() {
        let lag = |end, is_checked| {
            PartitionReport { end, source_end: Some(10), is_checked, ..PartitionReport::default() }
                .lag_records()
        };
        assert_eq!([lag(10, true), lag(10, false), lag(7, false)], [Some(0), None, Some(3)]);
    }
}
