//! `group reset-offsets`: sets the committed offsets of a group.

use chronik_admin_types::v1::{
    OffsetsReport, RESET_LIVE_OFFSETS, RESET_OFFSETS, ResetOffsetsRequest, ResetTo,
};
use chronik_common::admin::command::{CommandError, Report};
use chronik_util::screen::width;
use clap::Args;

use super::offsets::{new_offsets, offsets_report, summary};
use crate::support::bulk::{BulkChange, Objects};
use crate::support::call::{Call, help_end};
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::pattern::MatchArgs;
use crate::support::preview::with_instant;
use crate::support::{completion, time, undo};

/// The arguments of `group reset-offsets`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "group reset-offsets billing --to-earliest --dry-run",
    "group reset-offsets billing --topic orders --partition 0,3 --to-offset 1200",
    "group reset-offsets billing --to-time 2h --yes",
    "group reset-offsets billing --to-time 10m --live",
    "group reset-offsets new-service --topic orders --to-latest",
]))]
pub struct ResetArgs {
    /// Name of the group
    #[arg(add = completion::groups(), required_unless_present = "patterns", conflicts_with = "patterns")]
    pub group: Option<String>,

    /// The patterns of names.
    #[command(flatten)]
    pub matching: MatchArgs,

    /// Only this topic; may be repeated. Required for a group that does not exist yet
    #[arg(long = "topic", value_name = "TOPIC", add = completion::topics())]
    pub topics: Vec<String>,

    /// Only these partitions of a single topic, separated by commas
    #[arg(short, long = "partition")]
    #[arg(value_name = "NUMBERS", value_delimiter = ',', requires = "topics")]
    pub partitions: Vec<i32>,

    /// Also while the group has members, which continue at the new offsets; not for classic groups
    #[arg(long)]
    pub live: bool,

    /// Where to.
    #[command(flatten)]
    pub to: To,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

/// Where offsets are reset to: one of them.
#[derive(Debug, Clone, Args)]
#[group(required = true, multiple = false)]
#[expect(clippy::struct_field_names, reason = "they are the names of the flags")]
pub struct To {
    /// To the start of the log
    #[arg(long)]
    pub to_earliest: bool,

    /// To the end of the log
    #[arg(long)]
    pub to_latest: bool,

    /// To this offset
    #[arg(long, value_name = "OFFSET")]
    pub to_offset: Option<i64>,

    /// By this many records: forward, or back if negative
    #[arg(long, value_name = "N", allow_hyphen_values = true)]
    pub shift_by: Option<i64>,

    /// To the first record at or after a time, such as 2026-11-28T08:00:00Z, or 2h for two hours ago
    #[arg(long, value_name = "TIME", value_parser = time::since)]
    pub to_time: Option<i64>,
}

impl To {
    /// Returns where to reset the offsets to; `None` if no flag says so.
    fn target(&self) -> Option<ResetTo> {
        let earliest = self.to_earliest.then_some(ResetTo::Earliest);
        let latest = self.to_latest.then_some(ResetTo::Latest);
        earliest
            .or(latest)
            .or(self.to_offset.map(ResetTo::Offset))
            .or(self.shift_by.map(ResetTo::ShiftBy))
            .or(self.to_time.map(ResetTo::TimestampMs))
    }
}

impl ResetArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let Some(to) = self.to.target() else {
            return Err(CommandError::Usage("specify a target, such as --to-earliest".into()));
        };
        if !self.partitions.is_empty() && self.topics.len() != 1 {
            return Err(CommandError::Usage("--partition needs exactly one --topic".into()));
        }
        let client = call.client()?;
        let endpoint = if self.live { &RESET_LIVE_OFFSETS } else { &RESET_OFFSETS };
        let send = async |group: &str, dry_run| {
            let request = ResetOffsetsRequest {
                topics: (!self.topics.is_empty()).then(|| self.topics.clone()),
                partitions: (!self.partitions.is_empty()).then(|| self.partitions.clone()),
                to,
                dry_run,
                reason: self.change.reason.clone(),
            };
            client.send(endpoint, [group], &request).await
        };
        let instant = time::phrase("to", self.to.to_time);
        let Some(group) = &self.group else {
            let send = async |group: &str, dry_run| Ok(summary(&send(group, dry_run).await?.changes));
            let Self { matching, change, .. } = &self;
            let verb = format!("set{instant} the offsets of");
            let bulk =
                BulkChange { objects: Objects::Groups(matching), verb: &verb, is_final: false, change };
            return Ok(with_instant(bulk.run(call, &client, send).await?, self.to.to_time, change, call));
        };
        let effect = format!("set the offsets of group {group}{instant}");
        let send = async |dry_run| send(group, dry_run).await;
        let preview = |plan: &OffsetsReport| new_offsets(plan, true, width());
        let reset = call.send_confirmed(&self.change, &effect, Risk::Destructive, send, preview).await?;
        let report = offsets_report(call, "OffsetsReset", &reset, self.change.dry_run)?;
        let report = with_instant(report, self.to.to_time, &self.change, call);
        Ok(undo::with_hint(report, call, &client))
    }
}
