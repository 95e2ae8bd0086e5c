//! The gaps at which partitions that this node leads wait, until the archive is repaired or the operator accepts the loss.

use std::collections::BTreeMap;
use std::time::Duration;

use chronik_raft::GroupId;
use chronik_status::GapReport;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::records::{LedPartition, RestoreError};
use chronik_node::base::context::Context;

/// How often a stopped restore checks whether the archive was repaired.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// The gaps, each with the time of the last attempt.
#[derive(Default)]
pub(crate) struct Stops(Mutex<BTreeMap<GroupId, (GapReport, Instant)>>);

impl Stops {
    /// Records the result of an attempt to copy records. Returns whether it has stopped at a new gap.
    pub(crate) fn record(&self, one: &LedPartition, result: &Result<(), RestoreError>) -> bool {
        let (group, mut all) = (one.partition.id(), self.0.lock());
        match result {
            Err(RestoreError::Gap(gap)) => {
                let (end, accepted_below) = (one.partition.bounds().1, one.from.accepted_below);
                let report = GapReport { group, end, accepted_below, cause: gap.to_string(), lost: gap.lost };
                all.insert(group, (report.clone(), Instant::now())).is_none_or(|(known, _)| known != report)
            }
            Ok(()) => {
                all.remove(&group);
                false
            }
            // Other errors reveal nothing about the gap.
            Err(_) => false,
        }
    }

    /// Whether another attempt is pointless for now.
    pub(super) fn is_waiting(&self, one: &LedPartition) -> bool {
        self.0.lock().get(&one.partition.id()).is_some_and(|(gap, attempted)| {
            gap.accepted_below == one.from.accepted_below && attempted.elapsed() < RETRY_INTERVAL
        })
    }

    /// The gaps of the partitions that this node still leads and that have not advanced.
    pub(crate) fn report(&self, context: &Context) -> Vec<GapReport> {
        let mut all = self.0.lock();
        let end = |group| context.partitions.ready_leader(group).map(|it| it.bounds().1);
        all.retain(|group, (gap, _)| end(*group) == Some(gap.end));
        all.values().map(|(gap, _)| gap.clone()).collect()
    }
}
