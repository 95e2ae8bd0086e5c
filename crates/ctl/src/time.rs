//! Times as people write and read them. Pure: the clock is handed in.

use std::time::Duration;

use chronik_common::now_ms;
use jiff::{SignedDuration, Span, SpanRelativeTo, Timestamp};

/// Renders a moment in UTC, such as `2026-11-28 08:00:01`.
pub fn moment(ms: i64) -> String {
    match Timestamp::from_millisecond(ms) {
        Ok(timestamp) => timestamp.strftime("%Y-%m-%d %H:%M:%S").to_string(),
        Err(_) => ms.to_string(),
    }
}

/// Reads a moment, such as `2026-11-28T08:00:01Z`, or how long ago it was: `10m`, `2h`. Returns milliseconds since
/// 1970.
pub fn parse(text: &str, now_ms: i64) -> Result<i64, String> {
    if let Ok(timestamp) = text.parse::<Timestamp>() {
        return Ok(timestamp.as_millisecond());
    }
    let ago = signed(text).ok_or_else(|| {
        format!(
            "\"{text}\" is neither a timestamp, such as 2026-11-28T08:00:00Z, nor a duration, such as 10m or 2h"
        )
    })?;
    let ms = i64::try_from(ago.as_millis()).unwrap_or(i64::MAX);
    Ok(now_ms.saturating_sub(ms))
}

/// Reads such a moment on the command line, where "ago" counts from the present.
pub fn since(text: &str) -> Result<i64, String> {
    parse(text, now_ms())
}

/// Reads a duration: `30s`, `2m`, `7d`.
pub fn span(text: &str) -> Result<Duration, String> {
    let span = signed(text).and_then(|span| Duration::try_from(span).ok());
    span.ok_or_else(|| format!("\"{text}\" is not a duration, such as 30s, 2m or 7d"))
}

/// Reads a duration, in which a day has 24 hours.
fn signed(text: &str) -> Option<SignedDuration> {
    text.parse::<Span>().ok()?.to_duration(SpanRelativeTo::days_are_24_hours()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_read_as_people_write_them() {
        assert_eq!(parse("1970-01-01T00:00:01Z", 5), Ok(1_000));
        assert_eq!(parse("10m", 1_000_000), Ok(400_000));
        assert_eq!(parse("1h 30m", 10_000_000), Ok(4_600_000));
        assert_eq!(parse("1d", 86_400_001), Ok(1));
        assert!(parse("yesterday", 0).unwrap_err().contains("10m or 2h"));
    }

    #[test]
    fn spans_are_not_negative() {
        assert_eq!(span("30s"), Ok(Duration::from_secs(30)));
        assert_eq!(span("7d"), span("168h"));
        assert!(span("-5s").is_err() && span("soon").is_err());
    }

    #[test]
    fn moments_are_in_utc() {
        assert_eq!(moment(1_000), "1970-01-01 00:00:01");
    }
}
