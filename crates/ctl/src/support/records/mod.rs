//! Reads and writes records through the admin API, for the `topic` and `group` commands.
//!
//! - `consume` and `search` select a [`range`], which [`scan`] reads page by page. [`print`] renders one record,
//!   and [`summary`] reports what was not read. [`fields`] compares the fields of values, and [`conditions`] finds
//!   misread syntax.
//! - `produce` splits its input into [`lines`], turns each into a record ([`parse`]), and passes them to the
//!   [`writer`]. [`expiry`] finds those that retention would delete at once. [`json_line`] reads the JSON of `consume`,
//!   in which a [`checksum`] reveals an edit of a decoded value.
//! - [`discarded`] prints the records that a share group has discarded.
//! - [`decode`] turns keys and values that have a schema into JSON.

mod checksum;
mod conditions;
mod decode;
pub(crate) mod discarded;
pub(crate) mod expiry;
mod fields;
mod json_line;
pub(crate) mod lines;
pub(crate) mod parse;
pub(crate) mod parsed;
pub(crate) mod print;
pub(crate) mod range;
pub(crate) mod scan;
mod summary;
pub(crate) mod writer;

use std::time::Duration;

use chronik_admin_types::v1::RecordHeader;
use chronik_common::admin::AdminError;
use chronik_common::admin::command::{Console, stdout};

/// The most requests that a command has in flight.
const PARALLEL_REQUESTS: usize = 6;
/// The pause before a failed request is repeated, and between the polls of `--follow`.
pub(crate) const PAUSE: Duration = Duration::from_millis(200);

/// Reads `NAME=VALUE`, or `NAME` for a header without a value.
pub(crate) fn header(text: &str) -> RecordHeader {
    match text.split_once('=') {
        Some((key, value)) => RecordHeader { key: key.into(), value: Some(value.into()) },
        None => RecordHeader { key: text.into(), value: None },
    }
}

/// Writes a message to standard error, as JSON if programs read it.
pub(crate) fn notify(console: &dyn Console, is_structured: bool, message: &str) {
    if is_structured {
        console.note(&serde_json::json!({ "kind": "Notice", "version": 2, "message": message }).to_string());
    } else {
        console.note(message);
    }
}

/// Returns the cause of an error without the node's address and the remedy.
pub(crate) fn cause(error: &AdminError) -> String {
    match error {
        AdminError::Refused { problem, .. } | AdminError::Unauthorized { problem, .. } => {
            problem.detail.clone()
        }
        AdminError::ResponseLost { lost, .. } => {
            format!("the response from {} was lost ({})", lost.url, lost.cause)
        }
        AdminError::Unreachable(_) => "no node responds".into(),
        AdminError::InvalidResponse { .. } | AdminError::Interrupted => error.to_string(),
    }
}
