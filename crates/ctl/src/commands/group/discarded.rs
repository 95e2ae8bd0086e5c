//! `group discarded`: lists or prints the records that a share group has discarded.

use chronik_admin_types::v1::{DiscardedRange, DiscardedRecords};
use chronik_common::admin::command::{CommandError, Report};
use chronik_util::screen::hanging;
use chronik_util::units::{count, grouped, offset_range};
use clap::{Args, value_parser};

use super::selection::{SelectionArgs, discarded_records};
use crate::support::INCOMPLETE;
use crate::support::call::{Call, help_end};
use crate::support::records::discarded::print_discarded;
use crate::support::records::notify;
use crate::support::records::print::PrintArgs;
use crate::support::table::{Column, listed, number, quantity, render, text};
use crate::support::time;

/// The arguments of `group discarded`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "group discarded workers",
    "group discarded workers --cause rejected --since 2h --records",
    "group discarded workers jobs-3 --offsets 120-135 --records -o json",
]))]
pub struct DiscardedArgs {
    /// The records to show.
    #[command(flatten)]
    pub selection: SelectionArgs,

    /// Only the N most recently discarded ranges
    #[arg(long, value_name = "N", default_value = "1000", value_parser = value_parser!(u16).range(1..=10_000))]
    pub limit: u16,

    /// Print the records as "topic consume" does; --format and --raw imply this
    #[arg(long)]
    pub records: bool,

    /// How to print them.
    #[command(flatten)]
    pub print: PrintArgs,
}

impl DiscardedArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let discarded =
            discarded_records(&client, &self.selection.group, &self.selection.filter(), self.limit).await?;
        call.warn_if_stale(&client);
        let mut report = if self.records || self.print.format.is_some() || self.print.raw {
            let report = print_discarded(call, &self.print, &discarded.ranges).await?;
            for remark in remarks(&discarded) {
                notify(call.session.console, !call.common.output.is_for_people(), &remark);
            }
            report
        } else {
            let name = |r: &DiscardedRange| {
                format!("{}-{}:{}", r.topic, r.partition, offset_range(r.first_offset, r.last_offset))
            };
            let names = || discarded.ranges.iter().map(name).collect();
            call.report("DiscardedRecords", &discarded, |width| table(&discarded, width), names)?
        };
        if !discarded.unavailable.is_empty() {
            report.exit_code = INCOMPLETE;
        }
        Ok(report)
    }
}

const COLUMNS: [Column; 7] = [
    text("PARTITION", 0),
    number("OFFSETS", 0),
    quantity("RECORDS", 4),
    text("CAUSE", 0),
    number("DELIVERIES", 3),
    text("TIME (UTC)", 2),
    text("IN LOG", 1),
];

fn table(discarded: &DiscardedRecords, width: Option<u16>) -> String {
    let row = |range: &DiscardedRange| {
        vec![
            format!("{}-{}", range.topic, range.partition),
            offset_range(range.first_offset, range.last_offset),
            (range.last_offset - range.first_offset + 1).to_string(),
            range.cause.name().to_owned(),
            range.delivery_count.to_string(),
            time::moment(range.at_ms),
            if range.deleted { "no" } else { "yes" }.to_owned(),
        ]
    };
    let rows: Vec<_> = discarded.ranges.iter().map(row).collect();
    let mut out = if rows.is_empty() { String::new() } else { render(&COLUMNS, rows, width) };
    for remark in remarks(discarded) {
        if !out.is_empty() {
            out.push('\n');
        }
        hanging(&mut out, "", &remark, width);
    }
    out
}

/// Returns a sentence for each reason why the list is empty or incomplete.
fn remarks(DiscardedRecords { ranges, total, unlisted, unavailable, .. }: &DiscardedRecords) -> Vec<String> {
    let (mut remarks, shown) = (Vec::new(), ranges.len() as u64);
    if !unavailable.is_empty() {
        remarks.push(format!("Missing because the leader did not respond: {}.", listed(unavailable)));
    } else if shown == 0 {
        remarks.push("No discarded records match.".to_owned());
    }
    if shown < *total {
        let (shown, total) = (grouped(shown), grouped(*total));
        remarks.push(format!("{shown} of {total} ranges are shown; raise --limit or name a partition."));
    }
    if *unlisted > 0 {
        remarks.push(format!(
            "No longer listed: {}. A dead-letter topic keeps all that are rejected or reach the delivery limit.",
            count(*unlisted, "older record")
        ));
    }
    remarks
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::support::table::at_each_width;

    #[test]
    fn the_list_names_what_it_lacks() {
        let discarded: DiscardedRecords = serde_json::from_value(serde_json::json!({
            "group": "workers", "total": 3, "unlisted": 1200, "unavailable": ["jobs-2"],
            "ranges": [
                { "topic": "jobs", "partition": 0, "first_offset": 17, "last_offset": 17, "cause": "delivery_limit",
                  "delivery_count": 5, "at_ms": 60_000, "deleted": false },
                { "topic": "jobs", "partition": 1, "first_offset": 0, "last_offset": 1999, "cause": "retention",
                  "delivery_count": 0, "at_ms": 0, "deleted": true },
            ]
        }))
        .unwrap();
        insta::assert_snapshot!("discarded", at_each_width(|width| table(&discarded, width)));
        assert_eq!(table(&DiscardedRecords::default(), None), "No discarded records match.\n");
    }
}
