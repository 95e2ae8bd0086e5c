//! Reads the times of flags with [`Time`], and prints times.

use chronik_util::now_ms;
use chronik_util::time::{Form, Time};
use jiff::Timestamp;

/// Renders a moment in UTC, such as `2026-11-28 08:00:01`.
pub fn moment(ms: i64) -> String {
    match Timestamp::from_millisecond(ms) {
        Ok(timestamp) => timestamp.strftime("%Y-%m-%d %H:%M:%S").to_string(),
        Err(_) => ms.to_string(),
    }
}

/// Reads a time on the command line.
pub fn parse(text: &str) -> Result<Time, String> {
    Time::parse(text, now_ms())
}

/// Like [`parse`], in milliseconds since 1970.
pub fn since(text: &str) -> Result<i64, String> {
    parse(text).map(|time| time.ms)
}

/// Returns a note for the user if the text was read as `ms`, and has no day or no zone.
pub fn assumption(text: &str, ms: i64) -> Option<String> {
    let text = text.trim();
    match parse(text).ok()?.form {
        Form::TimeOfDay => Some(format!("{text} is read as {} UTC.", moment(ms))),
        Form::DateWithoutZone => Some(format!(
            "{text} has no time zone, so UTC is assumed: {}.",
            Timestamp::from_millisecond(ms).ok()?
        )),
        Form::DateWithZone | Form::Ago | Form::Milliseconds => None,
    }
}

/// Returns the end of a phrase, such as ` before 2026-11-28 08:00:01 UTC`; empty if there is no time.
pub fn phrase(preposition: &str, ms: Option<i64>) -> String {
    ms.map_or_default(|ms| format!(" {preposition} {} UTC", moment(ms)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_assumed_day_or_zone_is_reported() {
        assert_eq!(assumption("00:00:01", 1_000).unwrap(), "00:00:01 is read as 1970-01-01 00:00:01 UTC.");
        assert!(
            assumption("1970-01-01 00:00:01", 1_000).unwrap().ends_with("assumed: 1970-01-01T00:00:01Z.")
        );
        for text in ["2026-12-26 05:00 UTC", "1798261200000", "2h", "5"] {
            assert_eq!(assumption(text, 0), None, "{text}");
        }
    }

    #[test]
    fn a_printed_moment_is_in_utc_and_can_be_pasted() {
        assert_eq!(moment(1_000), "1970-01-01 00:00:01");
        assert_eq!(since(&moment(1_000)), Ok(1_000));
    }
}
