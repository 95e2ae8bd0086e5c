//! `topic trim`: deletes the oldest records of a topic.

use chronik_admin_types::v1::{TRIM_TOPIC, TrimTopicAnswer, TrimTopicRequest};
use chronik_common::admin::command::{CommandError, Report};
use chronik_util::CommandLine;
use chronik_util::screen::{line, paragraph, width};
use chronik_util::units::{bytes, count};
use clap::Args;

use crate::support::call::{Call, help_end};
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::preview::with_instant;
use crate::support::table::{Column, number, quantity, render, text};
use crate::support::{completion, effect, time};

/// The arguments of `topic trim`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "topic trim orders --before-time 7d --dry-run",
    "topic trim orders --partition 0,3 --before-offset 1200",
    "topic trim orders --before-time 0s --yes",
]))]
#[group(id = "before", required = true, multiple = false, args = ["before_offset", "before_time"])]
pub struct TrimArgs {
    /// Name of the topic
    #[arg(add = completion::topics())]
    pub topic: String,

    /// Only these partitions, separated by commas
    #[arg(short, long = "partition", value_name = "NUMBERS", value_delimiter = ',')]
    pub partitions: Vec<i32>,

    /// Delete the records before this offset
    #[arg(long, value_name = "OFFSET", value_parser = clap::value_parser!(i64).range(0..))]
    pub before_offset: Option<i64>,

    /// Delete up to the first record at or after a time, such as 2026-11-28T08:00:00Z, or 7d for a week ago
    #[arg(long, value_name = "TIME", value_parser = time::since)]
    pub before_time: Option<i64>,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

impl TrimArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let send = async |dry_run| {
            let request = TrimTopicRequest {
                partitions: (!self.partitions.is_empty()).then(|| self.partitions.clone()),
                before_offset: self.before_offset,
                before_timestamp_ms: self.before_time,
                dry_run,
                reason: self.change.reason.clone(),
            };
            client.send(&TRIM_TOPIC, [&self.topic], &request).await
        };
        let what =
            format!("delete records of topic {}{}", self.topic, time::phrase("before", self.before_time));
        let preview = |plan: &TrimTopicAnswer| describe(plan, width());
        let trimmed = call.send_confirmed(&self.change, &what, Risk::Destructive, send, preview).await?;
        let table = |width| {
            let mut out = describe(&trimmed, width);
            if trimmed.records > 0 && trimmed.can_undelete && !trimmed.dry_run {
                let undelete = CommandLine::new("topic undelete --records").operand(&self.topic).to_string();
                out += &call.next("\nTo undelete them", &undelete);
            }
            out
        };
        let names = || {
            let done = trimmed.partitions.iter().filter(|one| one.to > one.from && one.error.is_none());
            done.map(|one| format!("{}-{}", self.topic, one.partition)).collect()
        };
        let report = call.report("TopicTrimmed", &trimmed, table, names)?;
        let report = with_instant(report, self.before_time, &self.change, call);
        Ok(report.with_exit_code(trimmed.partitions.iter().any(|one| one.error.is_some()).into()))
    }
}

const TABLE: [Column; 4] =
    [text("PARTITION", 0), number("LOG START", 0), number("NEW LOG START", 0), quantity("RECORDS", 0)];

fn describe(response: &TrimTopicAnswer, width: Option<u16>) -> String {
    let TrimTopicAnswer { topic, dry_run, records, partitions, can_undelete, effect } = response;
    let trimmed = partitions.iter().filter(|one| one.to > one.from && one.error.is_none());
    let rows: Vec<_> = trimmed
        .map(|one| {
            let name = format!("{topic}-{}", one.partition);
            vec![name, one.from.to_string(), one.to.to_string(), one.to.saturating_sub(one.from).to_string()]
        })
        .collect();
    if rows.is_empty() {
        return format!("Topic {topic} has no such records to delete.\n");
    }
    let mut out = render(&TABLE, rows, width);
    let size = effect.as_ref().filter(|effect| effect.unknown_partitions.is_empty());
    let size = size.map_or_default(|effect| format!(" ({})", bytes(effect.bytes)));
    let verb = if *dry_run { "Would delete" } else { "Deleted" };
    paragraph(&mut out, format_args!("{verb} {}{size}.", count(records.unsigned_abs(), "record")));
    for one in partitions {
        if let Some(error) = &one.error {
            line(&mut out, format_args!("{topic}-{} failed: {error}; run the command again.", one.partition));
        }
    }
    if !can_undelete {
        line(
            &mut out,
            format_args!("They cannot be undeleted: undelete is off, or a disk is short of space."),
        );
    } else if *dry_run {
        line(
            &mut out,
            format_args!("They can be undeleted for a while; earlier deletions become permanent."),
        );
    }
    out + &effect.as_ref().map_or_default(|effect| effect::details(Some(topic), effect, width))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_partial_trim_names_the_partitions_that_failed() {
        let response = serde_json::from_value(serde_json::json!({
            "topic": "orders", "dry_run": false, "records": 1200, "can_undelete": false,
            "partitions": [
                { "partition": 0, "from": 0, "to": 1200 },
                { "partition": 1, "from": 7, "to": 7 },
                { "partition": 2, "from": 0, "to": 900, "error": "node 3 did not respond in time" }
            ]
        }))
        .unwrap();
        insta::assert_snapshot!("topic_trim_partial", describe(&response, Some(80)));
    }
}
