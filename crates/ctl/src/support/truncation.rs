//! Reports that a list is incomplete: below a table, or on standard error if a script reads the output.

use chronik_admin_types::v1::Truncation;
use chronik_common::admin::command::{Output, Report};
use chronik_util::screen::{hanging, width};
use chronik_util::units::grouped;

use super::INCOMPLETE;
use super::call::Call;
use super::period::Period;

/// The note for an excerpt of a history that has no leader.
pub const HISTORY_UNAVAILABLE: &str = "The cluster's history is unavailable, so entries may be missing.";

/// The highest `--limit`.
const MAX_LIMIT: usize = 10_000;

/// Returns the note for an excerpt of the history with `shown` entries, if older ones are missing.
pub fn older_entries(
    truncation: Truncation,
    period: Period,
    shown: usize,
    limit: Option<u32>,
) -> Option<String> {
    let limit = limit.map_or(MAX_LIMIT, |limit| limit as usize);
    let Some(until) = truncation.next_until_ms else {
        // A response that does not say whether it is complete must not pass for a complete one.
        return truncation.truncated.is_none().then(|| "Older entries may be omitted.".to_owned());
    };
    let since = period.since_ms.map_or_default(|ms| format!("--since {} ", exact(ms)));
    let raise = if shown == limit && limit < MAX_LIMIT { "raise --limit, or " } else { "" };
    Some(format!("Older entries are omitted. To see them, {raise}use {since}--until {until}"))
}

/// Writes a time so that `--since` reads it back unchanged.
fn exact(ms: i64) -> String {
    jiff::Timestamp::from_millisecond(ms.max(0)).unwrap_or_default().to_string()
}

/// Adds a note to the output of a command.
pub fn with_note(mut report: Report, note: Option<String>, call: &Call<'_>) -> Report {
    match note {
        // A filter such as grep would drop the note from standard output.
        Some(note)
            if call.common.output.is_for_people() && std::io::IsTerminal::is_terminal(&std::io::stdout()) =>
        {
            report.text.push('\n');
            hanging(&mut report.text, "", &note, width());
        }
        Some(note) => call.note(&note),
        None => {}
    }
    report
}

/// Reports if `-o name` prints a part of a list, and returns the exit code. The other formats include the total.
pub fn check_names(call: &Call<'_>, shown: usize, total: u64) -> u8 {
    if call.common.output != Output::Name || shown as u64 >= total {
        return 0;
    }
    call.note(&format!("Only {} of {} are shown.", grouped(shown as u64), grouped(total)));
    INCOMPLETE
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_is_complete_only_if_the_node_says_so() {
        let note = |truncated, shown| {
            older_entries(Truncation { truncated, next_until_ms: None }, Period::default(), shown, Some(5000))
        };
        assert!(note(None, 1).is_some());
        assert_eq!(note(Some(false), 5000), None);
    }
}
