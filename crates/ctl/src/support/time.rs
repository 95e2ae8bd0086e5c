//! Times as people write and read them. Pure: the clock is handed in.

use chronik_common::now_ms;
use chronik_util::input;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ZonedDateTime};

/// Renders a moment in UTC, such as `2026-11-28 08:00:01`.
pub fn moment(ms: i64) -> String {
    match Timestamp::from_millisecond(ms) {
        Ok(timestamp) => timestamp.strftime("%Y-%m-%d %H:%M:%S").to_string(),
        Err(_) => ms.to_string(),
    }
}

/// Reads a moment, and returns milliseconds since 1970. It is a date with an optional time and zone, a number of
/// milliseconds since 1970, or how long ago it was: `10m`, `2h ago`, `-2h`.
pub fn parse(text: &str, now_ms: i64) -> Result<i64, String> {
    let text = text.trim();
    if is_number(text) {
        // Only 1973 to 2286, so that neither seconds nor a date without dashes are taken for milliseconds.
        let ms =
            text.parse().ok().filter(|ms| *ms == 0 || (100_000_000_000..10_000_000_000_000).contains(ms));
        return ms.ok_or_else(|| {
            format!("{text:?} is not a time in milliseconds since 1970; append 000 to seconds, or use a date or a unit, such as 2026-11-28 or 10m")
        });
    }
    if let Some(timestamp) = with_zone(text).or_else(|| without_zone(text)) {
        return Ok(timestamp.as_millisecond());
    }
    let ago = text.strip_suffix("ago").or(text.strip_prefix('-')).unwrap_or(text);
    let ago = input::duration(ago).map_err(|_| {
        format!(
            "{text:?} is neither a time, such as 2026-11-28, \"2026-11-28 08:00\" or 2026-11-28T08:00:00+01:00, nor a duration, such as 10m or 2h"
        )
    })?;
    Ok(now_ms.saturating_sub(i64::try_from(ago.as_millis()).unwrap_or(i64::MAX)))
}

/// Reads such a moment on the command line, where "ago" counts from the present.
pub fn since(text: &str) -> Result<i64, String> {
    parse(text, now_ms())
}

/// Returns a note for the user if the text is a date or a time without a zone.
pub fn assumed_zone(text: &str) -> Option<String> {
    let text = text.trim();
    let timestamp = without_zone(text).filter(|_| with_zone(text).is_none() && !is_number(text))?;
    Some(format!("{text} has no time zone, so UTC is assumed: {timestamp}."))
}

/// Reads a clock time with an optional zone, such as `03:00` or `3:00:30+01:00`, as a moment of 1970-01-01.
pub fn clock(text: &str) -> Option<i64> {
    let (hour, rest) = text.trim().split_once(':').filter(|(hour, _)| hour.len() <= 2 && is_number(hour))?;
    // The offset of a named zone depends on the date.
    let dated = Some(format!("1970-01-01T{hour:0>2}:{rest}")).filter(|_| !rest.contains('['))?;
    Some(with_zone(&dated).or_else(|| without_zone(&dated))?.as_millisecond())
}

/// Whether the text is a date, with or without a time.
pub fn is_date(text: &str) -> bool {
    !is_number(text) && with_zone(text).or_else(|| without_zone(text)).is_some()
}

fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

fn with_zone(text: &str) -> Option<Timestamp> {
    let joined = text.replace(" UTC", "Z").replace(" +", "+").replace(" -", "-");
    joined.parse().or_else(|_| text.parse::<ZonedDateTime>().map(|zoned| zoned.timestamp())).ok()
}

/// Assumes UTC, in which `chronikctl` prints times, so that a printed time can be pasted.
fn without_zone(text: &str) -> Option<Timestamp> {
    // `DateTime` would ignore an unknown zone in brackets.
    let civil: DateTime = text.parse().ok().filter(|_| !text.contains('['))?;
    TimeZone::UTC.to_timestamp(civil).ok()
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
    fn a_time_without_a_zone_is_in_utc_and_says_so() {
        const FIVE: i64 = 1_798_261_200_000;
        for (text, ms, is_assumed) in [
            ("2026-12-26", FIVE - 5 * 3_600_000, true),
            ("2026-12-26 05:00", FIVE, true),
            ("2026-12-26T05:00:00.000", FIVE, true),
            ("2026-12-26 05:00:00,250", FIVE + 250, true),
            (&moment(FIVE), FIVE, true),
            ("2026-12-26 05:00 UTC", FIVE, false),
            ("2026-12-26T06:00+01:00", FIVE, false),
            ("2026-12-26 00:00:00 -0500", FIVE, false),
            ("1798261200000", FIVE, false),
            ("2h ago", FIVE - 7_200_000, false),
            ("-2h", FIVE - 7_200_000, false),
        ] {
            assert_eq!((parse(text, FIVE), assumed_zone(text).is_some()), (Ok(ms), is_assumed), "{text}");
        }
    }

    #[test]
    fn an_ambiguous_time_is_rejected() {
        for text in
            ["1798261200", "20261226", "10", "01/02/2026", "2026-02-30", "2026-12-26T05:00[No/Where]", ""]
        {
            assert!(parse(text, 0).is_err(), "{text}");
        }
    }

    #[test]
    fn moments_are_in_utc() {
        assert_eq!(moment(1_000), "1970-01-01 00:00:01");
    }
}
