//! `log_level`: a level for the whole log, and levels for single modules.
//!
//! Must never: accept the name of a library as a module. Debug output of libraries can contain secrets and records.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use strum::IntoEnumIterator;

use super::error::{ConfigError, ConfigErrorKind};
use super::layer::Located;

/// The crates that log, without their prefix `chronik_`.
const MODULES: [&str; 11] = [
    "admin",
    "broker",
    "cluster",
    "coordinator",
    "history",
    "kafka",
    "partition",
    "raft",
    "server",
    "tls",
    "wal",
];
/// The longest value, in bytes.
const MAX_LENGTH: usize = 512;

/// The least severe kind of line that is logged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::EnumIter, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum LogLevel {
    /// Only errors.
    Error,
    /// Errors and warnings.
    Warn,
    /// Also changes of state.
    Info,
    /// Everything.
    Debug,
}

impl LogLevel {
    fn name(self) -> &'static str {
        self.into()
    }
}

impl FromStr for LogLevel {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Self::iter().find(|level| level.name() == text).ok_or_else(|| {
            format!("{text:?} is not a log level; use error, warn, info or debug, as in info,raft=debug")
        })
    }
}

/// The value of `log_level`, such as `info,raft=debug`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogLevels {
    /// The level of all modules that are not named.
    pub default: LogLevel,
    /// Levels by module path, without the prefix `chronik_`: `raft`, `raft::transport`.
    pub modules: BTreeMap<String, LogLevel>,
}

impl FromStr for LogLevels {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text.len() > MAX_LENGTH {
            return Err(format!("the value is longer than {MAX_LENGTH} bytes; name fewer modules"));
        }
        let mut levels = Self { default: LogLevel::Info, modules: BTreeMap::new() };
        for part in text.to_ascii_lowercase().split(',') {
            match part.split_once('=') {
                None => levels.default = part.trim().parse()?,
                Some((path, level)) => drop(levels.modules.insert(module(path)?, level.trim().parse()?)),
            }
        }
        Ok(levels)
    }
}

impl fmt::Display for LogLevels {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.default.name())?;
        self.modules.iter().try_for_each(|(module, level)| write!(f, ",{module}={}", level.name()))
    }
}

fn module(text: &str) -> Result<String, String> {
    let path = text.trim().trim_start_matches("chronik_");
    let is_name =
        |name: &str| !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    let mut names = path.split("::");
    if names.next().is_some_and(|name| MODULES.contains(&name)) && names.all(is_name) {
        return Ok(path.to_owned());
    }
    Err(format!("{text:?} is not a module; use {}, or a part such as raft::transport", MODULES.join(", ")))
}

/// Validates a value, and returns it in its canonical form.
pub(super) fn read(text: Located<String>) -> Result<Located<String>, ConfigError> {
    match text.value.parse::<LogLevels>() {
        Ok(levels) => Ok(Located::new(levels.to_string(), text.origin)),
        Err(why) => {
            let (problem, remedy) = why.rsplit_once("; ").unwrap_or((&why, "correct the value"));
            Err(ConfigError::new(ConfigErrorKind::BadValue, &text.origin, problem, remedy))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn log_levels_have_one_canonical_form() {
        for (typed, canonical) in [
            ("DEBUG", "debug"),
            ("chronik_wal=debug", "info,wal=debug"),
            ("raft::transport = debug, warn, kafka=error", "warn,kafka=error,raft::transport=debug"),
        ] {
            assert_eq!(typed.parse::<LogLevels>().unwrap().to_string(), canonical);
        }
    }

    #[test]
    fn libraries_and_unknown_log_levels_are_rejected() {
        for (typed, reason) in [
            ("openraft=debug", "not a module"),
            ("rustls=debug", "not a module"),
            ("=debug", "not a module"),
            ("raft::\x1b=debug", "not a module"),
            ("raft", "not a log level"),
            ("trace", "not a log level"),
            ("info,", "not a log level"),
            (&"info,".repeat(200), "longer than"),
        ] {
            let error = typed.parse::<LogLevels>().unwrap_err();
            assert!(error.contains(reason) && !error.contains('\x1b'), "{error}");
        }
    }
}
