//! Reads the ISO 8601 durations of `by_duration:`. As in Java, these have days at most: no weeks, months or years.

use std::time::Duration;

/// Returns a duration such as `P2DT3H4M5.5S`; `None` if it is malformed or negative.
pub(super) fn parse(text: &str) -> Option<Duration> {
    let text = text.to_ascii_uppercase();
    let body = text.strip_prefix('P').filter(|body| !body.is_empty() && !body.ends_with('T'))?;
    let (date, time) = body.split_once('T').unwrap_or((body, ""));
    let seconds = sum(date, &[('D', 86_400.0)])? + sum(time, &[('H', 3_600.0), ('M', 60.0), ('S', 1.0)])?;
    Duration::try_from_secs_f64(seconds).ok().filter(|duration| i64::try_from(duration.as_millis()).is_ok())
}

/// Returns the seconds in a sequence of numbers with these units, in this order.
fn sum(mut text: &str, units: &[(char, f64)]) -> Option<f64> {
    let mut total = 0.0;
    for &(unit, seconds) in units {
        let Some((number, rest)) = text.split_once(unit) else { continue };
        if !number.chars().all(|c| c.is_ascii_digit() || (c == '.' && unit == 'S')) {
            return None;
        }
        total += number.parse::<f64>().ok()? * seconds;
        text = rest;
    }
    text.is_empty().then_some(total)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_have_days_hours_minutes_and_seconds_in_order() {
        for (text, ms) in [("PT0S", 0), ("pt1h", 3_600_000), ("P1D", 86_400_000), ("P1DT1M1.5S", 86_461_500)]
        {
            assert_eq!(parse(text), Some(Duration::from_millis(ms)), "{text}");
        }
        for text in
            ["", "P", "PT", "1h", "-PT1H", "PT-1H", "P1M", "PT1S1H", "PT1.5H", "PTH", "P999999999999D"]
        {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}
