//! The backlogs for an operator's change: the records that it passes or deletes, and the record that a skip is for.
//!
//! Unlike a lag, these wait a moment for the leaders to read their logs, and use no earlier isolation level.
//!
//! Must never: choose the record to skip by an assumed isolation level.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use chronik_admin_types::ErrorCode::IsolationUnknown;
use chronik_admin_types::v1::{IsolationLevel, ReadRecordsRequest, SkippedOffsets};
use chronik_cluster::calls::Timeouts;
use chronik_coordinator::GroupReport;
use chronik_raft::GroupId;
use chronik_util::CommandLine;
use tokio::time::Instant;

use super::{Unread, UnreadReports};
use crate::base::caller::Caller;
use crate::base::errors::{ServiceError, conflict, leaderless, shortened};
use crate::coordinators::groups::ConsumerGroups;
use crate::data::record_access::RecordAccess;

/// For how long a request is repeated while the leaders have not read enough of their logs.
const REPEAT_TIMEOUT: Duration = Duration::from_millis(1_500);

/// Offsets of a partition that a group has not committed.
#[derive(Debug, Clone)]
pub struct GroupRange<'a> {
    /// The group.
    pub report: &'a GroupReport,
    /// The topic.
    pub topic: &'a str,
    /// The partition's number.
    pub partition: i32,
    /// The offsets, from the log start offset on at the earliest. The range may be empty.
    pub offsets: Range<i64>,
}

/// A number of records.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct RecordCount {
    /// The number.
    pub records: i64,
    /// Whether it includes offsets that may have no record.
    pub is_upper_bound: bool,
    /// The aborted records that it omits, because the group's isolation level is unknown.
    pub aborted: Option<i64>,
}

impl std::ops::AddAssign for RecordCount {
    fn add_assign(&mut self, other: Self) {
        self.records = self.records.saturating_add(other.records);
        self.is_upper_bound = self.is_upper_bound || other.is_upper_bound;
        self.aborted = self.aborted.into_iter().chain(other.aborted).reduce(i64::saturating_add);
    }
}

/// The reports on the start and on the end of a range.
type Ends<'a> = Option<(&'a Unread, &'a Unread)>;

fn count(offsets: &Range<i64>, ends: Ends<'_>, level: Option<IsolationLevel>) -> RecordCount {
    let length = offsets.end.saturating_sub(offsets.start).max(0);
    let (records, is_exact) = ends.map_or((length, false), |(start, end)| match end.backlog(level).records {
        Some(later) => (start.backlog(level).records(length) - later, start.unscanned == end.unscanned),
        None => (start.backlog(level).records(length), false),
    });
    let aborted = ends.map(|(start, end)| start.aborted() - end.aborted());
    RecordCount {
        records,
        is_upper_bound: !is_exact && records > 0,
        aborted: aborted.filter(|aborted| *aborted > 0 && level.is_none()),
    }
}

impl ConsumerGroups {
    /// Counts the records of each range that its group would receive, now or when open transactions have ended.
    pub async fn count_unread(&self, ranges: &[GroupRange<'_>]) -> Vec<RecordCount> {
        let image = self.context.metadata.image();
        let ends_of = |range: &GroupRange<'_>| {
            let group = image.group_of(range.topic, range.partition).filter(|_| !range.offsets.is_empty())?;
            Some([(group, range.offsets.start), (group, range.offsets.end)])
        };
        let positions: Vec<_> = ranges.iter().map(ends_of).collect();
        let unscanned = |reports: &UnreadReports| {
            let each = positions.iter().filter_map(|at| reported_ends(reports, *at));
            each.fold(0, |sum: i64, (start, end)| sum.saturating_add(start.unscanned - end.unscanned))
        };
        let requested = positions.iter().flatten().flatten().copied().collect();
        let deadline = Instant::now() + REPEAT_TIMEOUT;
        let (mut reports, mut before) = (self.request_unread(&requested, Timeouts::ONCE).await, i64::MAX);
        while (1..before).contains(&unscanned(&reports)) && Instant::now() < deadline {
            before = unscanned(&reports);
            reports = self.request_unread(&requested, Timeouts::ONCE).await;
        }
        let each = || ranges.iter().zip(positions.iter().map(|at| reported_ends(&reports, *at)));
        let with_aborted =
            each().filter(|(_, ends)| ends.is_some_and(|(start, end)| start.aborted() > end.aborted()));
        let groups: BTreeMap<_, _> =
            with_aborted.map(|(range, _)| (&range.report.group, range.report)).collect();
        let levels = self.isolation_levels(groups.into_values().collect()).await;
        let mut counts: Vec<_> = each()
            .map(|(range, ends)| count(&range.offsets, ends, levels.get(&range.report.group).copied()))
            .collect();
        self.omit_finished_records(ranges, &mut counts).await;
        counts
    }

    /// Returns the offset of the record that a group receives next from `offset` on; `None` if it receives none now.
    pub(crate) async fn next_record(
        &self,
        records: &RecordAccess,
        report: &GroupReport,
        (topic, partition): (&str, i32),
        offset: i64,
        caller: &Caller,
    ) -> Result<Option<i64>, ServiceError> {
        let name = format!("{topic}-{partition}");
        let group = self.context.metadata.group_of(topic, partition).ok_or_else(|| leaderless(&name))?;
        let mut reports = self.request_unread(&BTreeSet::from([(group, offset)]), Timeouts::DEFAULT).await;
        let unread = reports.remove(&(group, offset)).ok_or_else(|| leaderless(&name))?;
        let next = |level: IsolationLevel| async move {
            let backlog = unread.backlog(Some(level));
            if backlog.is_next_record_known() {
                return Ok(backlog.next_record());
            }
            read_next_record(records, (topic, partition), offset, level, caller).await
        };
        let committed = next(IsolationLevel::ReadCommitted).await?;
        let uncommitted = next(IsolationLevel::ReadUncommitted).await?;
        let Some(uncommitted) = uncommitted.filter(|_| uncommitted != committed) else {
            return Ok(committed);
        };
        match self.isolation_levels(vec![report]).await.remove(&report.group) {
            Some(IsolationLevel::ReadCommitted) => Ok(committed),
            Some(IsolationLevel::ReadUncommitted) => Ok(Some(uncommitted)),
            None => Err(isolation_unknown(&report.group, &name, uncommitted, committed)),
        }
    }
}

/// Reads up to the first record at or after `offset`, as a consumer does. This is for a leader that has not reported the
/// record: it is only in the object store or follows a long gap, or the leader has version 2.6.
async fn read_next_record(
    records: &RecordAccess,
    (topic, partition): (&str, i32),
    mut offset: i64,
    isolation: IsolationLevel,
    caller: &Caller,
) -> Result<Option<i64>, ServiceError> {
    loop {
        let request = ReadRecordsRequest {
            partition,
            offset,
            max_records: Some(1),
            isolation,
            ..ReadRecordsRequest::default()
        };
        let page = records.read(topic, request, caller).await?;
        // A consumer also receives a batch that cannot be decoded.
        let undecodable = page.skipped.iter().filter(|it| it.code != SkippedOffsets::DELETED);
        let first = undecodable.map(|it| it.offset).chain(page.records.iter().map(|it| it.offset)).min();
        if first.is_some() || page.next_offset <= offset {
            return Ok(first);
        }
        offset = page.next_offset;
    }
}

fn reported_ends(reports: &UnreadReports, at: Option<[(GroupId, i64); 2]>) -> Ends<'_> {
    let [start, end] = at?;
    reports.get(&start).zip(reports.get(&end))
}

/// The error of a skip whose record is at one offset with `read_uncommitted`, and at another or none with `read_committed`.
fn isolation_unknown(group: &str, partition: &str, uncommitted: i64, committed: Option<i64>) -> ServiceError {
    let skip = |offset: i64| {
        CommandLine::new("chronikctl group skip")
            .operand(group)
            .operand(partition)
            .option("--through", offset)
    };
    let detail = format!(
        "the isolation level of group '{}' is unknown, and its next record in {partition} is at offset {uncommitted} with \
         read_uncommitted, but {} with read_committed; nothing was changed",
        shortened(group),
        committed.map_or_else(|| "there is none".to_owned(), |offset| format!("at offset {offset}")),
    );
    let first = format!("if its isolation.level is read_uncommitted: {}", skip(uncommitted));
    let remedy = match committed {
        Some(offset) => format!("{first}; if it is read_committed: {}", skip(offset)),
        None => first,
    };
    conflict(IsolationUnknown, detail, remedy)
}
