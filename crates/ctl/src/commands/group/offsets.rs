//! Renders a change of a group's committed offsets.

use chronik_admin_types::v1::{OffsetChange, OffsetsReport};
use chronik_common::admin::command::{CommandError, Report};
use chronik_util::screen::{line, paragraph};
use chronik_util::units::count;

use crate::support::call::Call;
use crate::support::effect::{UPPER_BOUND, aborted_note};
use crate::support::preview::DRY_RUN;
use crate::support::table::{known, number, quantity, render, text};

/// Renders the result of resetting offsets.
pub(crate) fn offsets_report(
    call: &Call<'_>,
    kind: &str,
    set: &OffsetsReport,
    dry_run: bool,
) -> Result<Report, CommandError> {
    let note = if dry_run { DRY_RUN } else { "" };
    call.report(kind, set, |width| new_offsets(set, dry_run, width) + note, || names(set))
}

pub(super) fn names(set: &OffsetsReport) -> Vec<String> {
    set.changes.iter().map(|c| format!("{}-{}", c.topic, c.partition)).collect()
}

/// Renders the new offsets of a group, and says whether they create it.
pub(crate) fn new_offsets(set: &OffsetsReport, is_plan: bool, width: Option<u16>) -> String {
    let mut out = changes(&set.changes, width);
    if set.keeps_earlier {
        out += "Earlier records that are unfinished stay in the queue.\n";
    }
    if set.creates_group {
        let verb = if is_plan { "does not exist: this creates it" } else { "was created" };
        paragraph(&mut out, format_args!("Group {} {verb}.", set.group));
    }
    out
}

/// Describes new offsets in one line.
pub(super) fn summary(changes: &[OffsetChange]) -> String {
    let sum = |of: fn(&OffsetChange) -> i64| {
        changes.iter().map(|change| of(change).max(0).unsigned_abs()).fold(0, u64::saturating_add)
    };
    let repeated =
        count(sum(|change| change.from.map_or(0, |from| from.saturating_sub(change.to))), "offset");
    let (offsets, skipped) =
        (count(changes.len() as u64, "offset"), count(sum(|change| change.skipped), "record"));
    let bound = if changes.iter().any(|change| change.is_upper_bound) { "up to " } else { "" };
    format!("sets {offsets}; skips {bound}{skipped}; goes back by {repeated}")
}

fn changes(changes: &[OffsetChange], width: Option<u16>) -> String {
    let rows = changes.iter().map(|c| {
        vec![
            format!("{}-{}", c.topic, c.partition),
            known(c.from, |from| from.to_string()),
            c.to.to_string(),
            known(c.from, |_| c.skipped.to_string()),
        ]
    });
    let columns = [text("PARTITION", 0), number("FROM", 0), number("TO", 0), quantity("SKIPPED", 0)];
    let skipped = changes.iter().fold(0, |sum: i64, change| sum.saturating_add(change.skipped));
    let note = match u64::try_from(skipped) {
        Ok(skipped) if skipped > 0 => {
            format!("\nThe group skips {} that it has not read.\n", count(skipped, "record"))
        }
        _ => String::new(),
    };
    let bound = if changes.iter().any(|change| change.is_upper_bound) { UPPER_BOUND } else { "" };
    let aborted = aborted_note(changes.iter().map(|change| change.aborted));
    render(&columns, rows, width) + &out_of_range(changes) + &note + bound + &aborted
}

/// Names the partitions whose log does not contain the offset that was asked for, so that the group is set to an end of
/// the log.
fn out_of_range(changes: &[OffsetChange]) -> String {
    let mut out = String::new();
    for change in changes {
        let OffsetChange { topic, partition, to, .. } = change;
        let Some(requested) = change.out_of_range else { continue };
        let reaches = if requested > *to { "ends" } else { "starts" };
        let append = if out.is_empty() { paragraph } else { line };
        append(
            &mut out,
            format_args!("{topic}-{partition} {reaches} at offset {to}: there is no offset {requested}."),
        );
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::support::table::at_each_width;

    #[test]
    fn a_reset_shows_what_changes() {
        let change = |partition, from, to, skipped| {
            let topic = "orders".into();
            OffsetChange { topic, partition, from, to, skipped, ..OffsetChange::default() }
        };
        insta::assert_snapshot!("group_reset", changes(&[change(0, Some(100), 5, 0)], Some(80)));
        let forward = [change(0, Some(100), 1300, 1200), change(1, None, 7, 0)];
        insta::assert_snapshot!("group_reset_forward", at_each_width(|width| changes(&forward, width)));
        let beyond = OffsetChange { out_of_range: Some(5000), ..change(0, Some(100), 1300, 1200) };
        let before = OffsetChange { out_of_range: Some(-3), ..change(1, Some(9), 7, 0) };
        insta::assert_snapshot!("group_reset_out_of_range", changes(&[beyond, before], Some(80)));
    }
}
