//! A difference between a Kafka cluster and Chronik, and its verdict.

use serde::Serialize;

/// How well something would work.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// It works as it is.
    Works,
    /// It works as it is, and there is something worth knowing.
    Note,
    /// It works after a change of settings.
    Change,
}

/// Something that would be different on Chronik.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Finding {
    pub verdict: Verdict,
    pub message: String,
    /// What `objects` are: topics, groups, settings.
    #[serde(skip_serializing_if = "str::is_empty")]
    pub kind: &'static str,
    pub objects: Vec<String>,
    /// What to do instead.
    #[serde(skip_serializing_if = "str::is_empty")]
    pub instead: &'static str,
}

impl Finding {
    pub fn new(verdict: Verdict, message: impl Into<String>) -> Self {
        Self { verdict, message: message.into(), kind: "", objects: Vec::new(), instead: "" }
    }

    pub fn about(self, kind: &'static str, objects: Vec<String>) -> Self {
        Self { kind, objects, ..self }
    }

    pub fn instead(self, instead: &'static str) -> Self {
        Self { instead, ..self }
    }
}
