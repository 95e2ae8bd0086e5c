//! The *backlog* of a group: the records that it will receive from an offset on. Lags, health, events, previews and skips
//! all take it from [`Unread::backlog`].
//!
//! A partition's [`leader`] reports the backlog at both isolation levels. Only if they differ does the caller need the
//! group's [`isolation`] level. [`changes`] counts the records that a change passes or deletes.
//!
//! Must never: count an aborted record for a group that is not known to receive it, or count too few other records.

mod changes;
mod isolation;
mod leader;

use std::collections::{BTreeMap, BTreeSet};

use chronik_admin_types::v1::{ExpiringRecords, IsolationLevel};
use chronik_cluster::calls::Timeouts;
use chronik_raft::GroupId;
use serde::{Deserialize, Serialize};

pub use self::changes::{GroupRange, RecordCount};
pub(super) use self::isolation::{IsolationLevels, RecentLevels};
use super::{ConsumerGroups, requests};

/// The reports of leaders, by partition and offset.
pub(super) type UnreadReports = BTreeMap<(GroupId, i64), Unread>;

/// The report of a partition's leader on the records from one offset on.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Unread {
    /// The Raft group of the partition.
    pub group: GroupId,
    /// The offset of the request.
    pub offset: i64,
    #[serde(flatten)]
    uncommitted: Backlog,
    /// Absent if the isolation level makes no difference.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    committed: Option<Backlog>,
    /// The offsets that count as records because the leader has not read them.
    #[serde(default)]
    unscanned: i64,
}

/// The records from one offset on, at one isolation level.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Backlog {
    /// The number of offsets without a record before the first one. Many consumers commit the offset of a transaction marker
    /// when they have read everything.
    pub(super) markers: i64,
    /// The timestamp of the first record, if a consumer can receive it now.
    pub written_ms: Option<i64>,
    /// The records that retention is about to delete.
    pub expiring: Option<ExpiringRecords>,
    /// The offset of the first record; `None` if there is none, or if the leader has not found it on its disk.
    pub(super) first: Option<i64>,
    /// Their number. A leader of version 2.6 reports neither this nor `first`.
    records: Option<i64>,
    /// How many of them a consumer receives only when an open transaction has ended.
    pub(super) held: i64,
}

impl Backlog {
    /// The number of records, if this many offsets follow the requested one.
    pub(super) fn records(&self, offsets: i64) -> i64 {
        self.records.unwrap_or((offsets - self.markers).max(0))
    }

    /// Whether the leader has found the first record, or that there is none.
    fn is_next_record_known(&self) -> bool {
        self.first.is_some() || self.records == Some(0)
    }

    /// The offset of the record that a consumer receives next, if it receives one now.
    pub(super) fn next_record(&self) -> Option<i64> {
        self.first.filter(|_| self.records > Some(self.held))
    }
}

impl Unread {
    /// Returns the records that a group with this isolation level will receive. If the level is unknown, these are the records
    /// that both levels receive.
    pub fn backlog(&self, level: Option<IsolationLevel>) -> Backlog {
        self.committed.filter(|_| level != Some(IsolationLevel::ReadUncommitted)).unwrap_or(self.uncommitted)
    }

    /// Whether the isolation level makes a difference.
    pub(super) fn depends_on_level(&self) -> bool {
        self.committed.is_some()
    }

    /// The number of aborted records.
    pub(super) fn aborted(&self) -> i64 {
        self.uncommitted.records(0) - self.backlog(None).records(0)
    }

    /// Whether the leader has read all offsets that may be gaps.
    pub(super) fn is_exact(&self) -> bool {
        self.uncommitted.records.is_some() && self.unscanned == 0
    }
}

impl ConsumerGroups {
    /// Requests the backlogs at these partitions and offsets. Those of a leader that does not respond are missing.
    pub(super) async fn request_unread(
        &self,
        at: &BTreeSet<(GroupId, i64)>,
        timeouts: Timeouts,
    ) -> UnreadReports {
        let partitions = at.iter().map(|at| (*at, at.0)).collect();
        let by_position =
            |_, all: Vec<Unread>| all.into_iter().map(|one| ((one.group, one.offset), one)).collect();
        let (reports, _unknown) =
            self.query_leaders(&partitions, timeouts, requests::Unread, by_position).await.split();
        reports
    }
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::v1::IsolationLevel::{ReadCommitted, ReadUncommitted};
    use serde_json::{from_value, json, to_value};

    use super::*;

    #[test]
    fn only_a_group_that_is_known_to_receive_aborted_records_has_them_in_its_backlog() {
        let report = json!({
            "group": 7, "offset": 1, "first": 2, "records": 53, "committed": { "first": 53, "records": 3, "held": 3 },
        });
        let unread: Unread = from_value(report).unwrap();
        let backlogs = [Some(ReadUncommitted), Some(ReadCommitted), None].map(|level| unread.backlog(level));
        assert_eq!(
            backlogs.map(|it| (it.records(99), it.next_record())),
            [(53, Some(2)), (3, None), (3, None)]
        );
        assert_eq!((unread.aborted(), unread.is_exact()), (50, true));
        assert!(backlogs.iter().all(Backlog::is_next_record_known));
    }

    #[test]
    fn the_report_extends_that_of_version_2_6() {
        let old = json!({ "group": 7, "offset": 1, "markers": 2, "written_ms": 5, "expiring": { "records": 1, "at_ms": 9 } });
        let unread: Unread = from_value(old.clone()).unwrap();
        assert_eq!(
            (
                unread.backlog(None).records(10),
                unread.is_exact(),
                unread.backlog(None).is_next_record_known()
            ),
            (8, false, false)
        );
        let new = to_value(unread).unwrap();
        assert!(old.as_object().unwrap().iter().all(|(name, value)| new[name] == *value), "{new}");
    }
}
