//! The result of one check of `doctor`.

use serde::Serialize;

/// How a check ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Outcome {
    Ok,
    Warn,
    Fail,
}

/// The result of one check.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[expect(clippy::struct_field_names, reason = "it is the name in JSON")]
pub(super) struct Check {
    pub(super) check: &'static str,
    pub(super) outcome: Outcome,
    /// What was found.
    pub(super) found: String,
    /// What to do about it; empty if nothing.
    #[serde(skip_serializing_if = "str::is_empty")]
    pub(super) remedy: String,
}

pub(super) fn check(check: &'static str, outcome: Outcome, found: impl Into<String>, remedy: &str) -> Check {
    let remedy = if outcome == Outcome::Ok { "" } else { remedy };
    Check { check, outcome, found: found.into(), remedy: remedy.into() }
}
