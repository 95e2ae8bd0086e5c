//! `--since` and `--until` of the commands that read the cluster's history.
//!
//! Must never: choose the day or the zone of a time without reporting it.

use chronik_common::admin::command::CommandError;
use chronik_util::time::{Form, Time};
use clap::{ArgMatches, Args};

use super::time;

/// A period as the user wrote it.
#[derive(Debug, Clone, Args)]
pub struct PeriodArgs {
    /// Only since a time, such as 03:00 (UTC), 2026-11-28T08:00:00Z, or 10m for ten minutes ago
    #[arg(long, value_name = "TIME", value_parser = time::parse)]
    since: Option<Time>,

    /// Only until a time, in the same forms as --since
    #[arg(long, value_name = "TIME", value_parser = time::parse)]
    until: Option<Time>,
}

/// A period with both ends included, in milliseconds since 1970.
#[derive(Debug, Clone, Copy, Default)]
pub struct Period {
    /// The start.
    pub since_ms: Option<i64>,
    /// The end.
    pub until_ms: Option<i64>,
}

impl PeriodArgs {
    /// Whether the user has named an end of the period.
    pub fn is_given(&self) -> bool {
        self.since.is_some() || self.until.is_some()
    }

    /// Returns the period, unless it ends before it starts.
    pub fn resolve(&self) -> Result<Period, CommandError> {
        let (since_ms, mut until_ms) = Time::period(self.since, self.until);
        // Tables show seconds, so a time that is copied from a row must include that row.
        if self.until.is_some_and(|until| !matches!(until.form, Form::Ago | Form::Milliseconds)) {
            until_ms = until_ms.map(|ms| if ms % 1000 == 0 { ms + 999 } else { ms });
        }
        if let Some((since, until)) = since_ms.zip(until_ms).filter(|(since, until)| until < since) {
            let [since, until] = [since, until].map(time::moment);
            return Err(CommandError::Usage(format!(
                "--until ({until}) is before --since ({since}); swap them"
            )));
        }
        Ok(Period { since_ms, until_ms })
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
        ["since", "until"].map(|id| arguments.try_get_one::<Time>(id).ok().flatten().copied());
    let (since_ms, until_ms) = Time::period(since, until);
    let describe = |(id, ms): (&str, Option<i64>)| {
        ms.and_then(|ms| time::assumption(arguments.get_raw(id)?.next()?.to_str()?, ms))
    };
    [("since", since_ms), ("until", until_ms)].into_iter().filter_map(describe).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resolve(since: &str, until: &str) -> Result<Period, CommandError> {
        PeriodArgs { since: time::parse(since).ok(), until: time::parse(until).ok() }.resolve()
    }

    #[test]
    fn a_period_includes_its_last_second() {
        let Period { since_ms, until_ms } = resolve("1970-01-01", "00:00:02").unwrap();
        assert_eq!((since_ms, until_ms), (Some(0), Some(2_999)));
    }

    #[test]
    fn an_impossible_period_is_rejected() {
        assert!(resolve("1h", "2h").is_err());
    }
}
