//! Explains which records the lag of a group counts, where transactions or compaction make that a question.

use chronik_admin_types::v1::{GroupInfo, GroupPartition, IsolationLevel};
use chronik_util::units::count;

/// Returns a sentence for each such fact.
pub(crate) fn lag_notes(group: &GroupInfo) -> Vec<String> {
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
