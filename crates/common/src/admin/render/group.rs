//! Explains why a consumer group is stuck, and which records its lag counts.
//!
//! Must never decide whether a group is stuck: the nodes do, and report it as `stuck_on`.

use chronik_admin_types::v1::{GroupInfo, GroupPartition, IsolationLevel};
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

/// Returns sentences that state which records the lag counts, if transactions or compaction make that unclear.
pub fn lag_notes(group: &GroupInfo) -> Vec<String> {
    let sum = |of: fn(&GroupPartition) -> Option<i64>, noun: &str| {
        let records = group.partitions.iter().filter_map(of).fold(0, i64::saturating_add);
        (records > 0).then(|| count(records.unsigned_abs(), noun))
    };
    let level = match group.isolation_level {
        Some(IsolationLevel::ReadCommitted) => "read_committed",
        Some(IsolationLevel::ReadUncommitted) => "read_uncommitted",
        None => "unknown",
    };
    let mut notes = Vec::new();
    if let Some(aborted) = sum(|partition| partition.aborted, "aborted record") {
        notes.push(format!("The lag omits {aborted} (isolation level: {level})."));
    }
    if let Some(held) = sum(|partition| partition.held, "record") {
        let verb =
            if group.isolation_level.is_some() && group.share.is_none() { "omits" } else { "includes" };
        notes.push(format!(
            "The lag {verb} {held} that read_committed receives only after an open transaction."
        ));
    }
    if group.partitions.iter().any(|partition| partition.is_upper_bound) {
        notes.push("The lag may include markers, aborted records and compacted offsets.".to_owned());
    }
    notes
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;

    #[test]
    fn the_notes_name_the_records_that_depend_on_the_isolation_level() {
        let notes = |level: Value, partition: GroupPartition| {
            let group = json!({
                "group": "billing", "state": "Empty", "coordinator": 1, "members": 0, "members_detail": [],
                "partitions": [partition], "isolation_level": level,
            });
            lag_notes(&from_value(group).unwrap())
        };
        let held = GroupPartition { held: Some(2), ..GroupPartition::default() };
        assert_eq!(
            notes(Value::Null, GroupPartition { aborted: Some(50), is_upper_bound: true, ..held.clone() }),
            [
                "The lag omits 50 aborted records (isolation level: unknown).",
                "The lag includes 2 records that read_committed receives only after an open transaction.",
                "The lag may include markers, aborted records and compacted offsets.",
            ]
        );
        assert!(notes(json!("read_committed"), held)[0].starts_with("The lag omits 2 records"));
        assert!(notes(Value::Null, GroupPartition::default()).is_empty());
    }
}
