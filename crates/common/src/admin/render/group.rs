//! Explains why a consumer group is stuck.
//!
//! Must never decide whether a group is stuck: the nodes do, and report it as `stuck_on`.

use chronik_admin_types::v1::{GroupInfo, GroupPartition};
use chronik_util::units::{count, duration, seconds_between};

/// Returns the partition that a group is stuck on.
pub fn stuck_partition(group: &GroupInfo) -> Option<&GroupPartition> {
    let name = group.summary.stuck_on.as_ref()?;
    group.partitions.iter().find(|one| *name == format!("{}-{}", one.topic, one.partition))
}

/// Returns sentences that say where a group is stuck, for how long, and which consumer has the partition. There are
/// none if the group is not stuck. Names in them are not escaped.
pub fn explain_stuck(group: &GroupInfo, now_ms: i64) -> Vec<String> {
    let Some(stuck) = stuck_partition(group) else { return Vec::new() };
    let since = stuck.committed_since_ms.map(|at| format!(" for {}", duration(seconds_between(at, now_ms))));
    let lag = stuck.lag.map(|lag| format!(" (lag: {})", count(lag.unsigned_abs(), "record")));
    let member = group.members_detail.iter().find(|one| Some(&one.member_id) == stuck.member_id.as_ref());
    vec![
        format!(
            "Stuck on {}-{}: committed offset {} has not advanced{}{}.",
            stuck.topic,
            stuck.partition,
            stuck.committed,
            since.unwrap_or_default(),
            lag.unwrap_or_default()
        ),
        match member {
            Some(member) => format!(
                "The partition is assigned to {} on {}.",
                member.client_id,
                member.host.trim_start_matches('/')
            ),
            None if group.summary.members == 0 => "The group has no members.".to_owned(),
            None => "The partition is not assigned to any member.".to_owned(),
        },
    ]
}
