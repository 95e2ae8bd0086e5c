//! Errors of the admin API: RFC 9457 problem details with a code and a hint.

use chronik_error_code::ErrorCode;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The media type of a [`Problem`].
pub const PROBLEM_JSON: &str = "application/problem+json";

/// An error, with a machine-readable `code` and human-readable text.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Problem {
    /// A URI naming the kind of problem; `about:blank` means "see the status".
    #[serde(rename = "type", default = "about_blank")]
    pub kind: String,
    /// The kind of problem in a few words.
    pub title: String,
    /// The HTTP status.
    pub status: u16,
    /// What happened to which object.
    pub detail: String,
    /// A stable code, such as `unauthorized`.
    #[schema(value_type = String)]
    pub code: ErrorCode,
    /// What to do next.
    pub hint: String,
}

fn about_blank() -> String {
    "about:blank".into()
}

impl Problem {
    /// A problem of the general kind.
    pub fn new(
        status: u16,
        code: ErrorCode,
        title: impl Into<String>,
        detail: impl Into<String>,
        hint: impl Into<String>,
    ) -> Self {
        Self {
            kind: about_blank(),
            title: title.into(),
            status,
            detail: detail.into(),
            code,
            hint: hint.into(),
        }
    }
}
