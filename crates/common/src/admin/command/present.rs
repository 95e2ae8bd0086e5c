//! One response in the requested output format. JSON and YAML are one object in an envelope: its
//! fields are the contract, all other text is not.

use chronik_admin_types::Envelope;
use chronik_util::screen::{visible, visible_lines, width};
use serde::Serialize;

use super::{CommandError, Output, Report};

/// Renders a response as a report with exit code 0. `table` gets the width of the terminal, or `None` if
/// the width is not limited; `names` returns what `-o name` prints.
///
/// # Errors If the response cannot be written in that format.
pub fn present<T: Serialize>(
    output: Output,
    kind: &str,
    response: &T,
    table: impl FnOnce(Option<u16>) -> String,
    names: impl FnOnce() -> Vec<String>,
) -> Result<Report, CommandError> {
    Ok(Report::new(match output {
        Output::Table => visible_lines(&table(width())).into_owned(),
        Output::Wide => visible_lines(&table(None)).into_owned(),
        Output::Json | Output::Yaml => structured(output, kind, response)?,
        Output::Name => names().iter().map(|name| visible(name).into_owned() + "\n").collect(),
    }))
}

/// The version of what `-o json` and `-o yaml` print. Since version 2 all numbers are JSON numbers; version 1 wrote
/// large ones as strings.
const SCHEMA_VERSION: u32 = 2;

/// Renders the envelope, as YAML if that was asked for and as JSON otherwise. The body's type is erased, so that the two
/// serializers are compiled once and not for each type of response.
pub(super) fn structured(
    output: Output,
    kind: &str,
    body: &dyn erased_serde::Serialize,
) -> Result<String, CommandError> {
    let envelope = Envelope { kind: kind.into(), version: SCHEMA_VERSION, body };
    if output == Output::Yaml {
        return super::yaml::to_yaml(&envelope).map_err(CommandError::Internal);
    }
    let text = serde_json::to_string_pretty(&envelope);
    // JSON escapes some of the characters that a terminal obeys, but not all.
    text.map(|text| visible_lines(&text).into_owned() + "\n")
        .map_err(|error| CommandError::Internal(error.to_string()))
}
