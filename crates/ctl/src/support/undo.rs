//! Shows how to undo the change that a command has made.

use chronik_common::admin::AdminClient;
use chronik_common::admin::command::Report;
use chronik_util::screen::{line, paragraph};

use super::call::Call;

/// Appends the commands that undo the client's change, for a person at a terminal. Output for scripts stays as it is.
pub(crate) fn with_hint(report: Report, call: &Call<'_>, client: &AdminClient) -> Report {
    with_hint_for("To undo this:", report, call, client)
}

/// Like [`with_hint`], for a change of which only a part can be undone.
pub(crate) fn with_hint_for(
    heading: &str,
    mut report: Report,
    call: &Call<'_>,
    client: &AdminClient,
) -> Report {
    let ids = client.undoable();
    if ids.is_empty() || !call.session.console.is_attended() || !call.common.output.is_for_people() {
        return report;
    }
    paragraph(&mut report.text, format_args!("{heading}"));
    for id in ids {
        line(&mut report.text, format_args!("  {}", call.command(&format!("undo {id}"))));
    }
    report
}
