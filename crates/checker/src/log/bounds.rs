//! Checks the start and end offsets of a log. Neither moves back, and the start advances only as far as a
//! client requested.

use super::Log;
use crate::history::{Action, Outcome, Which};
use crate::marks::{Mark, Marks};
use crate::{Kind, Report};

/// Checks each response about the log's bounds, and the final state after the run.
pub(super) fn judge(log: &Log, report: &mut Report) {
    ends(log, report);
    starts(log, report);
}

fn ends(log: &Log, report: &mut Report) {
    let known: Marks = log
        .done()
        .filter_map(|(by, operation)| {
            let level = match &operation.action {
                Action::Produce { values, offset: Some(base), .. } => base + values.len() as u64,
                Action::Fetch { records, high_watermark, .. } => {
                    records.last().map(|record| record.0 + 1).max(*high_watermark)?
                }
                Action::ListOffsets { which: Which::Latest, offset, .. } => *offset,
                _ => return None,
            };
            Some(Mark { since: operation.settled(), level, by })
        })
        .collect();
    for (by, operation) in log.done() {
        let (end, before) = match (&operation.action, &log.last) {
            (Action::ListOffsets { which: Which::Latest, offset, .. }, _) => {
                (*offset, known.before(operation.began))
            }
            (Action::ReadLog { to, .. }, Some(last)) if *to == last.end => (*to, known.before(u64::MAX)),
            _ => continue,
        };
        if let Some(mark) = before.filter(|mark| mark.level > end) {
            report.add(Kind::EndWentBack, [mark.by, by], || {
                format!("{log} was reported to end at {end}, after it was known to reach {}.", mark.level)
            });
        }
    }
}

fn starts(log: &Log, report: &mut Report) {
    let requested: Marks = log
        .operations
        .iter()
        .filter(|&&by| log.history[by].outcome != Outcome::Refused)
        .filter_map(|&by| match log.history[by].action {
            Action::DeleteRecords { before, .. } => {
                Some(Mark { since: log.history[by].began, level: before, by })
            }
            _ => None,
        })
        .collect();
    let known: Marks = log
        .done()
        .filter_map(|(by, operation)| {
            let level = match operation.action {
                Action::DeleteRecords { before, .. } => before,
                Action::ListOffsets { which: Which::Earliest, offset, .. } => offset,
                Action::Fetch { log_start, .. } => log_start?,
                _ => return None,
            };
            Some(Mark { since: operation.settled(), level, by })
        })
        .collect();
    for (by, operation) in log.done() {
        // A fetch may have been answered by a follower, which hears of deletions later.
        let (start, is_newest) = match (&operation.action, &log.last) {
            (Action::ListOffsets { which: Which::Earliest, offset, .. }, _) => (*offset, true),
            (Action::ReadLog { from, .. }, Some(last)) if *from == last.start => (*from, true),
            (Action::Fetch { log_start: Some(start), .. }, _) => (*start, false),
            _ => continue,
        };
        let settled = operation.settled();
        let request = requested.at(settled);
        if log.retention.is_none_or(|since| since > settled) && start > request.map_or(0, |mark| mark.level) {
            report.add(Kind::DeletedUnasked, request.map(|mark| mark.by).into_iter().chain([by]), || {
                format!("{log} starts at {start}, but no client requested that deletion.")
            });
        }
        if let Some(mark) = known.before(operation.began).filter(|mark| is_newest && mark.level > start) {
            report.add(Kind::DeletedAndBack, [mark.by, by], || {
                format!("{log} starts at {start}, after all below {} was deleted.", mark.level)
            });
        }
    }
}
