//! Points in time as people type them. Every flag, and the dashboard, uses this reader. Pure: the caller has the clock.
//!
//! Must never: guess. A text that can mean two instants, such as `+1h`, is rejected.

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::fmt::temporal::DateTimeParser;
use jiff::tz::{Disambiguation, TimeZone};

use crate::input::{self, is_digits};

const DAY_MS: i64 = 24 * 60 * 60 * 1000;

/// A point in time that a user has named.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Time {
    /// Milliseconds since 1970; never negative, because Kafka gives negative timestamps other meanings.
    pub ms: i64,
    /// How it was written.
    pub form: Form,
}

/// The ways to write a [`Time`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Form {
    /// A time of day, such as `03:00` (UTC) or `3:00:30+01:00`. It stands for its last occurrence.
    TimeOfDay,
    /// A date with an optional time, in UTC.
    DateWithoutZone,
    /// A date and a time with an offset or a named zone.
    DateWithZone,
    /// How long ago it was: `10m`, `2h ago`, `-2h`.
    Ago,
    /// Milliseconds since 1970.
    Milliseconds,
}

impl Time {
    /// Reads any [`Form`].
    pub fn parse(text: &str, now_ms: i64) -> Result<Self, String> {
        let text = text.trim();
        let time = if is_digits(text) {
            Self { ms: milliseconds(text)?, form: Form::Milliseconds }
        } else if let Some(ms) = time_of_day(text) {
            Self { ms: last_occurrence(ms, now_ms), form: Form::TimeOfDay }
        } else if text.contains('[') {
            Self { ms: in_named_zone(text)?, form: Form::DateWithZone }
        } else if let Some(time) = date(text) {
            time
        } else {
            Self { ms: now_ms.saturating_sub(ago(text)?).max(0), form: Form::Ago }
        };
        if time.ms < 0 {
            return Err(format!("{text:?} is before 1970; use a later time"));
        }
        Ok(time)
    }

    /// Returns the ends of a period. A time of day moves next to the other end: an end to its first occurrence from a
    /// start that is a date or a time of day, and a start to its last occurrence until any other end.
    pub fn period(since: Option<Self>, until: Option<Self>) -> (Option<i64>, Option<i64>) {
        let (Some(since), Some(until)) = (since, until) else {
            return (since.map(|time| time.ms), until.map(|time| time.ms));
        };
        let (since_ms, until_ms) = match (since.form, until.form) {
            (Form::Ago | Form::Milliseconds, _) => (since.ms, until.ms),
            (_, Form::TimeOfDay) => (since.ms, last_occurrence(until.ms, since.ms + DAY_MS - 1)),
            (Form::TimeOfDay, _) => (last_occurrence(since.ms, until.ms.min(since.ms)).max(0), until.ms),
            _ => (since.ms, until.ms),
        };
        (Some(since_ms), Some(until_ms))
    }
}

fn last_occurrence(time_of_day_ms: i64, until_ms: i64) -> i64 {
    until_ms - (until_ms - time_of_day_ms).rem_euclid(DAY_MS)
}

fn milliseconds(text: &str) -> Result<i64, String> {
    // Only 1973 to 2286, so that neither seconds nor a date without dashes are taken for milliseconds.
    let ms = text.parse().ok().filter(|ms| *ms == 0 || (100_000_000_000..10_000_000_000_000).contains(ms));
    ms.ok_or_else(|| {
        format!("{text:?} is not a time in milliseconds since 1970; append 000 to seconds, or use a date or a unit, such as 2026-11-28 or 10m")
    })
}

/// Reads a time of day as a moment of 1970-01-01.
fn time_of_day(text: &str) -> Option<i64> {
    let (hour, rest) = text.split_once(':').filter(|(hour, _)| hour.len() <= 2 && is_digits(hour))?;
    // The offset of a named zone depends on the date.
    let dated = (!rest.contains('[')).then(|| format!("1970-01-01T{hour:0>2}:{rest}"))?;
    Some(date(&dated)?.ms)
}

/// Without an offset it assumes UTC, in which Chronik prints times, so that a printed time can be pasted.
fn date(text: &str) -> Option<Time> {
    let joined = text.replace(" UTC", "Z").replace(" +", "+").replace(" -", "-");
    if let Ok(timestamp) = joined.parse::<Timestamp>() {
        return Some(Time { ms: timestamp.as_millisecond(), form: Form::DateWithZone });
    }
    let timestamp = TimeZone::UTC.to_timestamp(text.parse::<DateTime>().ok()?).ok()?;
    Some(Time { ms: timestamp.as_millisecond(), form: Form::DateWithoutZone })
}

fn in_named_zone(text: &str) -> Result<i64, String> {
    let parse = |choice| DateTimeParser::new().disambiguation(choice).parse_zoned_datetime(text);
    match (parse(Disambiguation::Earlier), parse(Disambiguation::Later)) {
        (Ok(earlier), Ok(later)) if earlier.timestamp() == later.timestamp() => {
            Ok(earlier.timestamp().as_millisecond())
        }
        (Ok(earlier), Ok(later)) => Err(format!(
            "{text:?} occurs twice or never, because the zone changes its offset then; write {} or {}",
            earlier.timestamp(),
            later.timestamp()
        )),
        (Err(error), _) | (_, Err(error)) => Err(format!(
            "{text:?} is not a date and a time in a known zone ({error}); use an offset, such as 2026-11-28T08:00:00+01:00"
        )),
    }
}

/// Reads how many milliseconds ago something was.
fn ago(text: &str) -> Result<i64, String> {
    let duration = input::duration(text.strip_suffix("ago").or(text.strip_prefix('-')).unwrap_or(text));
    let duration = duration.map_err(|_| {
        format!(
            "{text:?} is neither a time, such as 08:00, 2026-11-28, \"2026-11-28 08:00\" or 2026-11-28T08:00:00+01:00, nor a duration, such as 10m or 2h"
        )
    })?;
    if text.contains('+') {
        return Err(format!(
            "{text:?} may mean the future or the past; omit the + for a time that long ago, or use a date"
        ));
    }
    Ok(i64::try_from(duration.as_millis()).unwrap_or(i64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: i64 = 3_600_000;
    /// 2026-12-26 05:00 UTC.
    const FIVE: i64 = 1_798_261_200_000;

    #[test]
    fn times_are_read_as_people_write_them() {
        for (text, ms, form) in [
            ("02:00:00", FIVE - 3 * HOUR, Form::TimeOfDay),
            ("2:00", FIVE - 3 * HOUR, Form::TimeOfDay),
            ("05:00", FIVE, Form::TimeOfDay),
            ("06:00", FIVE - 23 * HOUR, Form::TimeOfDay),
            ("05:00+01:00", FIVE - HOUR, Form::TimeOfDay),
            ("2026-12-26", FIVE - 5 * HOUR, Form::DateWithoutZone),
            ("2026-12-26 05:00", FIVE, Form::DateWithoutZone),
            ("2026-12-26T05:00:00.000", FIVE, Form::DateWithoutZone),
            ("2026-12-26 05:00:00,250", FIVE + 250, Form::DateWithoutZone),
            ("1970-01-01T00:00:01Z", 1000, Form::DateWithZone),
            ("2026-12-26 05:00 UTC", FIVE, Form::DateWithZone),
            ("2026-12-26T06:00+01:00", FIVE, Form::DateWithZone),
            ("2026-12-26 00:00:00 -0500", FIVE, Form::DateWithZone),
            ("2026-12-26T05:00[UTC]", FIVE, Form::DateWithZone),
            ("1798261200000", FIVE, Form::Milliseconds),
            ("1h 30m", FIVE - 3 * HOUR / 2, Form::Ago),
            ("1d", FIVE - 24 * HOUR, Form::Ago),
            ("2h ago", FIVE - 2 * HOUR, Form::Ago),
            ("-2h", FIVE - 2 * HOUR, Form::Ago),
            ("36500d", 0, Form::Ago),
        ] {
            assert_eq!(Time::parse(text, FIVE), Ok(Time { ms, form }), "{text}");
        }
    }

    #[test]
    fn an_ambiguous_or_impossible_time_is_rejected_with_a_remedy() {
        for (texts, remedy) in [
            (&["+1h", "+PT1H", "+1h ago"][..], "omit the +"),
            (&["1798261200", "20261226", "10"], "append 000"),
            (&["26:00:00", "02:00:00 ago", "-02:00:00", "1d 02:00:00", "100:00:00"], "10m or 2h"),
            (
                &["25:00", "03:60", "3:0", ":30", "é:00", "yesterday", "01/02/2026", "2026-02-30", ""],
                "10m or 2h",
            ),
            (
                &["03:00[Europe/Berlin]", "2026-12-26T05:00[No/Where]", "2026-12-26T05:00+03:00[UTC]"],
                "use an offset",
            ),
            (&["1969-12-31T23:59:59.999Z"], "before 1970"),
        ] {
            for text in texts {
                let error = Time::parse(text, FIVE).unwrap_err();
                assert!(error.contains(remedy), "{error}");
            }
        }
    }

    #[test]
    fn a_local_time_that_occurs_twice_or_never_is_rejected() {
        let parse = |text: &str| Time::parse(&format!("{text}[Europe/Berlin]"), FIVE).map(|time| time.ms);
        assert_eq!(parse("2026-12-26T06:00"), Ok(FIVE));
        for (text, remedy) in [
            ("2026-10-25T02:30", "write 2026-10-25T00:30:00Z or 2026-10-25T01:30:00Z"),
            ("2026-03-29T02:30", "write 2026-03-29T00:30:00Z or 2026-03-29T01:30:00Z"),
        ] {
            let error = parse(text).unwrap_err();
            assert!(error.ends_with(remedy), "{error}");
        }
        assert_eq!(parse("2026-10-25T02:30+01:00").unwrap() - parse("2026-10-25T02:30+02:00").unwrap(), HOUR);
    }

    #[test]
    fn a_time_of_day_gets_the_day_of_its_period() {
        let parse = |text| Time::parse(text, FIVE - 2 * HOUR).ok();
        for (since, until, expected) in [
            ("2:50", "", ["26 02:50:00", ""]),
            ("", "04:00", ["", "25 04:00:00"]),
            ("02:50", "03:10", ["26 02:50:00", "26 03:10:00"]),
            ("23:50", "00:10:30", ["25 23:50:00", "26 00:10:30"]),
            ("00:30+01:00", "01:00 UTC", ["25 23:30:00", "26 01:00:00"]),
            ("2026-12-20 02:00", "03:00", ["20 02:00:00", "20 03:00:00"]),
            ("02:00", "2026-12-20 03:00", ["20 02:00:00", "20 03:00:00"]),
            ("02:30", "1h", ["25 02:30:00", "26 02:00:00"]),
            ("2h", "02:30", ["26 01:00:00", "26 02:30:00"]),
        ] {
            let show = |ms| Timestamp::from_millisecond(ms).unwrap().strftime("%d %H:%M:%S").to_string();
            let ends: [_; 2] = Time::period(parse(since), parse(until)).into();
            assert_eq!(ends.map(|ms| ms.map_or_default(show)), expected, "{since} to {until}");
        }
    }
}
