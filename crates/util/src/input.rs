//! Durations, sizes and booleans as people type them. Flags, variables and settings all use these parsers.
//!
//! Must never: guess. A text with two common meanings, such as `1M`, is rejected with the spelling of each.

use std::time::Duration;

use jiff::{Span, SpanRelativeTo};

/// The prefixes of sizes, in ascending order.
const PREFIXES: [char; 5] = ['K', 'M', 'G', 'T', 'P'];

/// Reads a duration with units: `500ms`, `1h 30m`, `7 days`, `PT5M`. A day has 24 hours.
pub fn duration(text: &str) -> Result<Duration, String> {
    let text = text.trim();
    let invalid = |remedy: &str| format!("{text:?} is not a duration; {remedy}");
    if text.contains(':') {
        return Err(invalid("it may mean a time of day, so use units, such as 1h30m"));
    }
    // A capital M may mean months.
    let in_lower_case = || text.to_ascii_lowercase().parse().ok().filter(|_| !text.contains('M'));
    let span: Span = text.parse().ok().or_else(in_lower_case).ok_or_else(|| {
        invalid("use whole numbers with the units ms, s, m (minutes), h, d or w, such as 30s, 1h30m or 7d")
    })?;
    let signed = span
        .to_duration(SpanRelativeTo::days_are_24_hours())
        .map_err(|_| invalid("months and years vary in length, so use days, such as 30d"))?;
    Duration::try_from(signed).map_err(|_| invalid("it must not be negative"))
}

/// Reads a number of seconds, or a [`duration`], which is rounded up to whole seconds.
pub fn seconds(text: &str) -> Result<u64, String> {
    if let Ok(seconds) = text.trim().parse() {
        return Ok(seconds);
    }
    let duration = duration(text)?;
    Ok(duration.as_secs().saturating_add((duration.subsec_nanos() > 0).into()))
}

/// Reads the value of a setting in milliseconds: an integer, which may be negative, or a [`duration`].
pub fn milliseconds(text: &str) -> Result<i64, String> {
    integer_or(text, |text| {
        let duration = duration(text)?;
        if !duration.subsec_nanos().is_multiple_of(1_000_000) {
            return Err(format!("{text:?} is not a whole number of milliseconds; round it"));
        }
        Ok(duration.as_millis())
    })
}

/// Reads the value of a setting in bytes: an integer, which may be negative, or a [`size`].
pub fn bytes(text: &str) -> Result<i64, String> {
    integer_or(text, |text| size(text).map(u128::from))
}

fn integer_or(text: &str, with_unit: impl FnOnce(&str) -> Result<u128, String>) -> Result<i64, String> {
    let text = text.trim();
    let too_large = || format!("{text:?} is too large; the limit is {}", i64::MAX);
    match text.parse() {
        Ok(integer) => Ok(integer),
        Err(_) if is_digits(text) => Err(too_large()),
        Err(_) => i64::try_from(with_unit(text)?).map_err(|_| too_large()),
    }
}

/// Reads a size in bytes: `4096`, `1GB` (10^9), `1.5 GiB` or `1.5Gi` (2^30 each). A fraction of a byte is dropped.
pub fn size(text: &str) -> Result<u64, String> {
    let text = text.trim();
    if let Ok(bytes) = text.parse() {
        return Ok(bytes);
    }
    let invalid = |remedy: &str| format!("{text:?} is not a size; {remedy}");
    let (number, unit) =
        text.split_at(text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len()));
    let (whole, fraction) = number.split_once('.').unwrap_or((number, "0"));
    if !is_digits(whole) || !is_digits(fraction) {
        return Err(invalid(SIZE_EXAMPLES));
    }
    let factor = size_unit(unit.trim_start()).map_err(|remedy| invalid(&remedy))?;
    if factor == 1 && fraction.bytes().any(|digit| digit != b'0') {
        return Err(invalid("use a whole number of bytes, or a larger unit"));
    }
    let exact = || {
        let scale = 10_u128.checked_pow(u32::try_from(fraction.len()).ok()?)?;
        let digits: u128 = format!("{whole}{fraction}").parse().ok()?;
        u64::try_from(digits.checked_mul(factor)? / scale).ok()
    };
    exact().ok_or_else(|| format!("{text:?} is too large or has too many digits; use a smaller number"))
}

const SIZE_EXAMPLES: &str = "use bytes, or a number with a unit, such as 500MB or 1.5GiB";

/// Returns the bytes in a unit, or the remedy if it is not one.
fn size_unit(unit: &str) -> Result<u128, String> {
    let upper = unit.to_ascii_uppercase();
    if matches!(upper.as_str(), "" | "B" | "BYTE" | "BYTES") {
        return Ok(1);
    }
    let found = PREFIXES.into_iter().zip(1..).find_map(|(p, power)| Some((p, power, upper.strip_prefix(p)?)));
    match found {
        Some((_, power, "I" | "IB")) => Ok(1024_u128.pow(power)),
        // `Mb` may mean bits, and `M` is decimal in Kubernetes but binary in Java.
        Some((prefix, power, "B")) if unit != format!("{prefix}b") => Ok(1000_u128.pow(power)),
        Some((prefix, power, "" | "B")) => Err(format!(
            "{unit} is ambiguous, so write {prefix}B for 10^{} bytes or {prefix}iB for 2^{}",
            3 * power,
            10 * power
        )),
        _ => Err(SIZE_EXAMPLES.to_owned()),
    }
}

/// Reads `true`, `yes`, `on` or `1`, or their opposites, in any case.
pub fn boolean(text: &str) -> Option<bool> {
    match text.trim().to_ascii_lowercase().as_str() {
        "true" | "yes" | "on" | "1" => Some(true),
        "false" | "no" | "off" | "0" => Some(false),
        _ => None,
    }
}

pub(crate) fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

#[cfg(test)]
mod tests {
    use proptest::proptest;

    use super::*;

    #[test]
    fn durations_become_milliseconds_and_integers_stay() {
        for (text, ms) in [
            ("7d", 604_800_000),
            (" 7 Days\r", 604_800_000),
            ("1w", 604_800_000),
            ("1.5h", 5_400_000),
            ("2 min 5 s", 125_000),
            ("PT5M", 300_000),
            ("250ms", 250),
            ("60000", 60_000),
            ("-1", -1),
        ] {
            assert_eq!(milliseconds(text), Ok(ms), "{text}");
        }
    }

    #[test]
    fn what_is_not_a_duration_is_rejected_with_a_remedy() {
        for (text, remedy) in [
            ("1M", "m (minutes)"),
            ("1GB", "such as 30s"),
            ("", "such as 30s"),
            ("6 months", "use days"),
            ("1y", "use days"),
            ("-5s", "negative"),
            ("02:00:00", "time of day"),
            ("1us", "round it"),
            ("9223372036854775808", "too large"),
        ] {
            let error = milliseconds(text).unwrap_err();
            assert!(error.contains(remedy), "{error}");
        }
    }

    #[test]
    fn a_timeout_is_never_shortened() {
        assert_eq!(["90", "5m", "1ms", "0"].map(seconds), [90, 300, 1, 0].map(Ok));
    }

    #[test]
    fn sizes_are_decimal_unless_their_unit_is_binary() {
        for (text, size) in [
            ("1GB", 1_000_000_000),
            ("1gb", 1_000_000_000),
            ("2 kB", 2000),
            ("10 MiB", 10 << 20),
            ("10\u{a0}MiB", 10 << 20),
            ("1.5Gi", 3 << 29),
            ("0.1KiB", 102),
            ("512 B", 512),
            ("4096", 4096),
            ("-2", -2),
        ] {
            assert_eq!(bytes(text), Ok(size), "{text}");
        }
    }

    #[test]
    fn what_is_not_a_size_is_rejected_with_a_remedy() {
        for (text, remedy) in [
            ("10M", "write MB for 10^6 bytes or MiB for 2^20"),
            ("1Gb", "ambiguous"),
            ("1,5GB", "such as 500MB"),
            ("-1GB", "such as 500MB"),
            ("7d", "such as 500MB"),
            ("1.5", "whole number"),
            ("9000PiB", "too large"),
            ("99999999999999999999999999999999999999PB", "too large"),
        ] {
            let error = bytes(text).unwrap_err();
            assert!(error.contains(remedy), "{error}");
        }
    }

    #[test]
    fn booleans_have_any_case() {
        assert_eq!(["TRUE", "yes", "On", "1\r"].map(boolean), [Some(true); 4]);
        assert_eq!(["False", "NO", "off", "0"].map(boolean), [Some(false); 4]);
        assert_eq!(["", "2", "maybe"].map(boolean), [None; 3]);
    }

    proptest! {
        #[test]
        fn no_text_panics(text in r"-?[0-9]{0,45}(\.[0-9]{0,45})? ?(PiB|kB|w|d|h|ms|ns|\PC{0,3})") {
            let _ = (seconds(&text), milliseconds(&text), bytes(&text));
        }
    }
}
