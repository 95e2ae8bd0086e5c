//! The bytes that topics, principals or prefixes have written, read and stored in a period.

use chronik_admin_types::v1::{TRAFFIC_USAGE, TrafficUsage, TrafficUsageFilter, UsageGrouping, UsageRow};
use chronik_common::admin::AdminClient;
use chronik_common::admin::command::{CommandError, Report};
use chronik_tui::texts::usage_gaps;
use chronik_util::units::{bytes, grouped};
use clap::{Args, ValueEnum};

use crate::support::call::Call;
use crate::support::period::PeriodArgs;
use crate::support::table::{known, number, prose, render, wrapped};
use crate::support::{INCOMPLETE, time};

/// The arguments that select the usage alone.
#[derive(Debug, Clone, Args)]
#[command(mut_arg("since", |since| since.help("The usage since a time of the last week, such as 03:00 (UTC), or 24h for a day ago [default: an hour before its end]")))]
pub struct UsageArgs {
    /// Sum the usage by these names; a prefix is a topic's name up to its first . - or _ [default: topic]
    #[arg(long, value_enum, ignore_case = true)]
    by: Option<By>,

    /// Sum the usage of the topics that begin with this text; may be repeated
    #[arg(long = "prefix", value_name = "TEXT", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    prefixes: Vec<String>,

    /// Only the usage of this principal, such as User:alice, or of the user with this name
    #[arg(long, value_name = "PRINCIPAL")]
    principal: Option<String>,

    #[command(flatten)]
    period: PeriodArgs,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum By {
    Topic,
    Principal,
    Prefix,
}

impl UsageArgs {
    pub(super) const IDS: [&str; 5] = ["by", "prefixes", "principal", "since", "until"];

    pub(super) fn is_given(&self) -> bool {
        self.by.is_some() || !self.prefixes.is_empty() || self.principal.is_some() || self.period.is_given()
    }

    pub(super) fn filter(
        &self,
        topic: Option<String>,
        limit: u32,
    ) -> Result<TrafficUsageFilter, CommandError> {
        let by = match (self.by, self.prefixes.is_empty()) {
            (Some(By::Prefix), _) | (None, false) => UsageGrouping::Prefix,
            (Some(By::Topic) | None, true) => UsageGrouping::Topic,
            (Some(By::Principal), true) => UsageGrouping::Principal,
            (Some(_), false) => return Err(CommandError::Usage("--prefix sums by prefix; omit --by".into())),
        };
        let period = self.period.resolve()?;
        let with_type =
            |name: &String| if name.contains([':', '(']) { name.clone() } else { format!("User:{name}") };
        Ok(TrafficUsageFilter {
            since_ms: period.since_ms,
            until_ms: period.until_ms,
            by,
            prefixes: (!self.prefixes.is_empty()).then(|| self.prefixes.join(",")),
            topic,
            principal: self.principal.as_ref().map(with_type),
            limit: Some(limit as usize),
        })
    }
}

pub(super) async fn run(
    call: &Call<'_>,
    client: &AdminClient,
    filter: &TrafficUsageFilter,
) -> Result<Report, CommandError> {
    let usage = client.fetch_current(&TRAFFIC_USAGE, [], &filter.query()).await?;
    let names = || usage.rows.iter().map(|row| row.name.clone()).collect();
    let is_complete = usage.missing_nodes.is_empty() && usage.recorded_ms > 0;
    let report = call.report("TrafficUsage", &usage, |width| table(&usage, width), names)?;
    Ok(report.with_exit_code(if is_complete { 0 } else { INCOMPLETE }))
}

/// Renders the period, the rows, and the gaps.
pub(crate) fn table(usage: &TrafficUsage, width: Option<u16>) -> String {
    let [since, until] = [usage.since_ms, usage.until_ms].map(time::moment);
    let mut out = wrapped(&format!("Usage by {} from {since} to {until} UTC:", usage.by.name()), width);
    let title = match usage.by {
        UsageGrouping::Topic => "TOPIC",
        UsageGrouping::Principal => "PRINCIPAL",
        UsageGrouping::Prefix => "PREFIX",
    };
    let columns = [
        prose(title, 0),
        number("IN", 0),
        number("OUT", 0),
        number("STORED", 0),
        number("RATE IN", 1),
        number("RATE OUT", 1),
    ];
    let row = |row: &UsageRow| {
        let [rate_in, rate_out] =
            [row.bytes_in, row.bytes_out].map(|it| format!("{}/s", bytes(usage.rate(it))));
        vec![
            row.name.clone(),
            bytes(row.bytes_in),
            bytes(row.bytes_out),
            known(row.stored_bytes, bytes),
            rate_in,
            rate_out,
        ]
    };
    match (usage.recorded_ms, usage.rows.len() as u64) {
        (0, _) => {}
        (_, 0) => out += "Nothing was written, read or stored.\n",
        (_, shown) => {
            out += &render(&columns, usage.rows.iter().map(row), width);
            if shown < usage.total {
                out +=
                    &wrapped(&format!("These are the busiest {shown} of {}.", grouped(usage.total)), width);
            }
        }
    }
    out + &usage_gaps(usage).iter().map(|gap| wrapped(gap, width)).collect::<String>()
}
