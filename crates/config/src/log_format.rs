//! `log_format`: whether a node writes its log for people or for programs.

use std::fmt;
use std::str::FromStr;

use super::error::ConfigError;
use super::layer::{Located, Setting};
use super::section::parse;

/// The format of a node's log.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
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
        match text.to_ascii_lowercase().as_str() {
            "text" => Ok(Self::Text),
            "json" => Ok(Self::Json),
            _ => Err(format!("\"{text}\" is not a log format")),
        }
    }
}

impl fmt::Display for LogFormat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Text => "text",
            Self::Json => "json",
        })
    }
}

pub(super) fn log_format(text: Setting<String>) -> Result<Setting<LogFormat>, ConfigError> {
    text.map(|text: Located<String>| parse(text, "use \"text\" or \"json\"")).transpose()
}
