//! `--since` and `--until` of the commands that read the cluster's history.
//!
//! Must never: choose the day or the zone of a time without reporting it.

use chronik_common::admin::command::CommandError;
use chronik_common::now_ms;
use clap::{ArgMatches, Args};

use super::time;

const DAY_MS: i64 = 24 * 60 * 60 * 1000;

/// A period as the user wrote it.
#[derive(Debug, Clone, Args)]
pub struct PeriodArgs {
    /// Only since a time, such as 03:00 (UTC), 2026-11-28T08:00:00Z, or 10m for ten minutes ago
    #[arg(long, value_name = "TIME", value_parser = bound)]
    since: Option<Bound>,

    /// Only until a time, in the same forms as --since
    #[arg(long, value_name = "TIME", value_parser = bound)]
    until: Option<Bound>,
}

/// One end of a period, in milliseconds since 1970.
#[derive(Debug, Clone, Copy)]
enum Bound {
    /// A time of day, whose date depends on the other end.
    Clock(i64),
    Date(i64),
    /// A duration before now, or a number of milliseconds.
    Exact(i64),
}

/// A period with both ends included, in milliseconds since 1970.
#[derive(Debug, Clone, Copy, Default)]
pub struct Period {
    /// The start.
    pub since_ms: Option<i64>,
    /// The end.
    pub until_ms: Option<i64>,
}

fn bound(text: &str) -> Result<Bound, String> {
    if let Some(ms) = time::clock(text) {
        return Ok(Bound::Clock(ms));
    }
    let ms = time::since(text).map_err(|error| format!("{error}; a clock time is 00:00 to 23:59"))?;
    Ok(if time::is_date(text.trim()) { Bound::Date(ms) } else { Bound::Exact(ms) })
}

impl PeriodArgs {
    /// Returns the period, unless it ends before it starts.
    pub fn resolve(&self) -> Result<Period, CommandError> {
        match self.at(now_ms()) {
            Period { since_ms: Some(since), until_ms: Some(until) } if until < since => {
                let [since, until] = [since, until].map(time::moment);
                Err(CommandError::Usage(format!("--until ({until}) is before --since ({since}); swap them")))
            }
            period => Ok(period),
        }
    }

    /// A clock time is its last occurrence, or the one next to the other end if that is a date or a clock time.
    fn at(&self, now_ms: i64) -> Period {
        let last = |clock: i64, until: i64| until - (until - clock).rem_euclid(DAY_MS);
        let since_ms = self.since.map(|since| match (since, self.until) {
            (Bound::Clock(ms), Some(Bound::Date(until) | Bound::Exact(until))) => {
                last(ms, until.min(now_ms).max(0))
            }
            (Bound::Clock(ms), _) => last(ms, now_ms),
            (Bound::Date(ms) | Bound::Exact(ms), _) => ms,
        });
        let anchor = since_ms.filter(|_| !matches!(self.since, Some(Bound::Exact(_))));
        // Tables show seconds, so a time that is copied from a row must include that row.
        let whole_second = |ms: i64| if ms % 1000 == 0 { ms + 999 } else { ms };
        let until_ms = self.until.map(|until| match until {
            Bound::Clock(ms) => whole_second(last(ms, anchor.map_or(now_ms, |since| since + DAY_MS - 1))),
            Bound::Date(ms) => whole_second(ms),
            Bound::Exact(ms) => ms,
        });
        Period { since_ms, until_ms }
    }
}

impl Period {
    /// Returns the parameters of a request.
    pub fn query(self) -> Vec<(&'static str, String)> {
        let ends = [("since_ms", self.since_ms), ("until_ms", self.until_ms)];
        ends.into_iter().filter_map(|(name, ms)| Some((name, ms?.to_string()))).collect()
    }
}

/// Returns a line for each end of a command's period whose day or zone was assumed.
pub fn assumptions(arguments: &ArgMatches) -> Vec<String> {
    let [since, until] =
        ["since", "until"].map(|id| arguments.try_get_one::<Bound>(id).ok().flatten().copied());
    let Period { since_ms, until_ms } = PeriodArgs { since, until }.at(now_ms());
    let describe = |(id, ms): (&str, Option<i64>)| {
        let (moment, typed) = (time::moment(ms?), arguments.get_raw(id)?.next()?.to_str()?);
        time::clock(typed)
            .map(|_| format!("{typed} is read as {moment} UTC."))
            .or_else(|| time::assumed_zone(typed))
    };
    [("since", since_ms), ("until", until_ms)].into_iter().filter_map(describe).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_time_gets_the_day_that_the_user_means() {
        let now_ms = time::since("2026-12-26 03:00").unwrap();
        for (since, until, expected) in [
            ("2:50", "", ["26 02:50:00", ""]),
            ("", "04:00", ["", "25 04:00:00"]),
            ("02:50", "03:10", ["26 02:50:00", "26 03:10:00"]),
            ("23:50", "00:10:30", ["25 23:50:00", "26 00:10:30"]),
            ("00:30+01:00", "01:00 UTC", ["25 23:30:00", "26 01:00:00"]),
            ("2026-12-20 02:00", "03:00", ["20 02:00:00", "20 03:00:00"]),
            ("02:00", "2026-12-20 03:00", ["20 02:00:00", "20 03:00:00"]),
        ] {
            let period = PeriodArgs { since: bound(since).ok(), until: bound(until).ok() }.at(now_ms);
            let shown = [period.since_ms, period.until_ms]
                .map(|ms| ms.map_or(String::new(), |ms| time::moment(ms).split_off(8)));
            assert_eq!(shown, expected, "{since} to {until}");
        }
    }

    #[test]
    fn an_impossible_period_is_rejected() {
        for text in ["25:00", "03:60", "3:0", ":30", "é:00", "03:00[Europe/Berlin]"] {
            assert!(bound(text).is_err(), "{text}");
        }
        assert!(PeriodArgs { since: bound("1h").ok(), until: bound("2h").ok() }.resolve().is_err());
    }
}
