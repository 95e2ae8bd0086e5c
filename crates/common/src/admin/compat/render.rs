//! The explanations of groups, for the superseded [`GroupDetail`].

use chronik_admin_types::v1::{GroupInfo, GroupPartition, InFlightRecords, ShareDetail};

use super::GroupDetail;
use crate::admin::explain;

/// Returns the partition that a group is stuck on.
#[deprecated(note = "use `admin::explain::stuck_partition`")]
pub fn stuck_partition(group: &GroupDetail) -> Option<&GroupPartition> {
    let info = info(group);
    let stuck = explain::stuck_partition(&info)?;
    group.partitions.iter().find(|partition| *partition == stuck)
}

/// Returns sentences that explain why a group is stuck.
#[deprecated(note = "use `admin::explain::explain_stuck`")]
pub fn explain_stuck(group: &GroupDetail, now_ms: i64) -> Vec<String> {
    explain::explain_stuck(&info(group), now_ms)
}

/// Returns sentences that explain why a share group is held up.
#[deprecated(note = "use `admin::explain::explain_share`")]
pub fn explain_share(group: &GroupDetail, share: &ShareDetail, now_ms: i64) -> Vec<String> {
    explain::explain_share(&info(group), share, now_ms)
}

/// Returns the client and host that hold records.
#[deprecated(note = "use `admin::explain::holder`")]
pub fn holder(group: &GroupDetail, records: &InFlightRecords) -> Option<String> {
    explain::holder(&info(group), records)
}

fn info(group: &GroupDetail) -> GroupInfo {
    let GroupDetail { summary, protocol, members_detail, partitions } = group.clone();
    GroupInfo { protocol, members_detail, partitions, ..GroupInfo::new(summary) }
}
