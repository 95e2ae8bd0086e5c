//! The outcome of an undo, and its explanation for people. Pure.

use chronik_admin_types::ErrorCode::AlreadyUndone;
use chronik_admin_types::v1::{UndoOutcome, UndoResult, UndoneRecords};
use chronik_util::CommandLine;
use chronik_util::units::count;

use chronik_node::base::errors::{ServiceError, already_undone, conflict};

/// How many topics are explained. A change of defaults may concern thousands.
const MAX_TOPICS: usize = 10;

/// Adds the fate of the records to the restored values. The explanations are warnings, which every version of
/// `chronikctl` shows.
pub(super) fn build(mut response: UndoResult, mut records: Vec<UndoneRecords>, dry_run: bool) -> UndoResult {
    records.sort_by(|a, b| outcome(b).cmp(&outcome(a)).then_with(|| a.topic.cmp(&b.topic)));
    response.warnings.extend(records.iter().take(MAX_TOPICS).flat_map(|topic| explain(topic, dry_run)));
    if records.len() > MAX_TOPICS {
        let others = count((records.len() - MAX_TOPICS) as u64, "more topic");
        response.warnings.push(format!("The JSON output lists {others}."));
    }
    UndoResult { outcome: records.first().map_or(UndoOutcome::Undone, outcome), records, ..response }
}

/// The error for an undo whose values are in force, and that can restore none of the `missing` records.
pub(super) fn nothing_left(object: &str, missing: &[UndoneRecords]) -> ServiceError {
    if missing.is_empty() {
        return already_undone(object);
    }
    let detail = format!(
        "the settings of {object} are already restored, and undo cannot restore the records deleted since"
    );
    conflict(AlreadyUndone, detail, "see chronikctl topic undelete --records, and chronikctl restore")
}

fn outcome(topic: &UndoneRecords) -> UndoOutcome {
    let uncertain =
        [&topic.compacted_partitions, &topic.unrecorded_partitions, &topic.unavailable_partitions];
    if topic.lost > 0 || topic.expired > 0 || topic.trimmed > 0 {
        UndoOutcome::Partial
    } else if uncertain.iter().all(|partitions| partitions.is_empty()) {
        UndoOutcome::Undone
    } else {
        UndoOutcome::Unknown
    }
}

fn explain(records: &UndoneRecords, dry_run: bool) -> Vec<String> {
    let topic = &records.topic;
    let undelete = CommandLine::new("chronikctl topic undelete --records").operand(topic);
    let archive = "With an object store, see chronikctl restore --at.";
    let mut lines = Vec::new();
    let mut add = |head: &str, number: u64, unit: &str, rest: &str| {
        if number > 0 {
            lines.push(format!("{head}: {} of topic {topic}{rest}", count(number, unit)));
        }
    };
    add(if dry_run { "To be restored" } else { "Restored" }, records.restored, "record", ".");
    for (number, rest) in [
        (records.lost, format!(", deleted permanently since the change. {archive}")),
        (records.expired, ", which the restored retention deletes too.".to_owned()),
        (records.trimmed, format!(", deleted by a separate request. See {undelete}")),
    ] {
        add("Not restored", number, "record", &rest);
    }
    for (partitions, rest) in [
        (
            &records.compacted_partitions,
            format!(", where compaction may have removed records permanently. {archive}"),
        ),
        (
            &records.unrecorded_partitions,
            format!(", where records were deleted, perhaps before the change. See {undelete}"),
        ),
        (
            &records.unavailable_partitions,
            ", whose leader did not respond. Repeat the undo to restore its records.".to_owned(),
        ),
    ] {
        add("Unknown", partitions.len() as u64, "partition", &rest);
    }
    lines
}
