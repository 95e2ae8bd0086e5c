//! `log_format`: whether a node writes its log for people or for programs.

use std::str::FromStr;

use strum::IntoEnumIterator;

use super::error::ConfigError;
use super::layer::{Located, Setting};
use super::section::parse;

/// The format of a node's log.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, strum::Display, strum::EnumIter)]
#[strum(serialize_all = "lowercase")]
pub enum LogFormat {
    /// A line for people: time, level, message, fields.
    #[default]
    Text,
    /// One JSON object a line, for programs: `timestamp`, `level`, `message`, and each field by its name.
    Json,
}

impl FromStr for LogFormat {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let found = Self::iter().find(|format| format.to_string().eq_ignore_ascii_case(text));
        found.ok_or_else(|| format!("\"{text}\" is not a log format"))
    }
}

pub(super) fn log_format(text: Setting<String>) -> Result<Setting<LogFormat>, ConfigError> {
    text.map(|text: Located<String>| parse(text, "use \"text\" or \"json\"")).transpose()
}
