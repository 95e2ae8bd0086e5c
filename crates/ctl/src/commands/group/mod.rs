//! `group`: consumer groups and share groups, their lag and their offsets.

mod copy_offsets;
mod discarded;
mod pause;
mod redeliver;
mod selection;

use std::cmp::Reverse;

use chronik_common::admin::command::{CommandError, CommonArgs, Report};
use chronik_common::admin::units::{count, duration, seconds_between};
use chronik_common::admin::v1::{
    DeleteGroupRequest, GroupDescription, GroupDetail, GroupListing, GroupPartition, OffsetChange,
    OffsetsAnswer, PARTLY_PAUSED, ResetOffsetsRequest, ResetTo,
};
use chronik_common::now_ms;
use chronik_common::screen::{line, paragraph, width};
use clap::{Args, Subcommand};
use serde::Serialize;

use self::copy_offsets::CopyArgs;
use self::discarded::DiscardedArgs;
use self::pause::{PauseArgs, SkipArgs};
use self::redeliver::RedeliverArgs;
use crate::commands::undo;
use crate::support::call::{Call, answer, help_end};
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::table::{Column, facts, known, missing, number, prose, quantity, render, text};
use crate::support::{completion, share_group, time};

/// The subcommands for consumer groups.
#[derive(Debug, Clone, Subcommand)]
pub enum GroupCommand {
    /// List consumer groups and share groups: state, members, lag and stuck partitions
    List(ListArgs),
    /// Show one group: members, the lag of every partition, and a share group's records in flight
    Describe(DescribeArgs),
    /// Set the committed offsets of a group, or create a group
    ResetOffsets(ResetArgs),
    /// Copy the committed offsets of one group to another
    CopyOffsets(CopyArgs),
    /// Take partitions away from a running group until it is resumed; not for classic groups
    Pause(PauseArgs),
    /// Give paused partitions back to their group
    Resume(PauseArgs),
    /// Move a group past a record that its consumers cannot process
    Skip(SkipArgs),
    /// List or print the records that a share group has rejected, skipped or given up on
    Discarded(DiscardedArgs),
    /// Deliver discarded records to their share group again
    Redeliver(RedeliverArgs),
    /// Delete a group that has no members, and its offsets
    Delete(DeleteArgs),
}

/// The arguments of `group list`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["group list", "group list -o name"]))]
pub struct ListArgs {
    /// Connection and output options.
    #[command(flatten)]
    pub common: CommonArgs,
}

/// The arguments of `group describe`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["group describe billing"]))]
pub struct DescribeArgs {
    /// Name of the group
    #[arg(add = completion::groups())]
    pub group: String,

    /// Connection and output options.
    #[command(flatten)]
    pub common: CommonArgs,
}

/// The arguments of `group reset-offsets`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "group reset-offsets billing --to-earliest --dry-run",
    "group reset-offsets billing --topic orders --partitions 0,3 --to-offset 1200",
    "group reset-offsets billing --to-time 2h --yes",
    "group reset-offsets billing --to-time 10m --live",
    "group reset-offsets new-service --topic orders --to-latest",
]))]
pub struct ResetArgs {
    /// Name of the group
    #[arg(add = completion::groups())]
    pub group: String,

    /// Only this topic; may be repeated. Required for a group that does not exist yet
    #[arg(long = "topic", value_name = "TOPIC", add = completion::topics())]
    pub topics: Vec<String>,

    /// Only these partitions of a single topic, separated by commas
    #[arg(long, value_name = "NUMBERS", value_delimiter = ',', requires = "topics")]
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

    /// Connection and output options.
    #[command(flatten)]
    pub common: CommonArgs,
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

/// The arguments of `group delete`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["group delete billing"]))]
pub struct DeleteArgs {
    /// Name of the group
    #[arg(add = completion::groups())]
    pub group: String,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,

    /// Connection and output options.
    #[command(flatten)]
    pub common: CommonArgs,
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

impl GroupCommand {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        match self {
            Self::List(args) => args.run(call).await,
            Self::Describe(args) => args.run(call).await,
            Self::ResetOffsets(args) => args.run(call).await,
            Self::CopyOffsets(args) => args.run(call).await,
            Self::Pause(args) => args.run(call, true).await,
            Self::Resume(args) => args.run(call, false).await,
            Self::Skip(args) => args.run(call).await,
            Self::Discarded(args) => args.run(call).await,
            Self::Redeliver(args) => args.run(call).await,
            Self::Delete(args) => args.run(call).await,
        }
    }
}

impl ListArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client(&self.common)?;
        let listing = client.group_listing().await?;
        let groups = &listing.all;
        call.warn_if_stale(&client);
        let names = || groups.groups.iter().map(|group| group.group.clone()).collect();
        let table = |width| match &*groups.groups {
            [] if groups.missing_nodes.is_empty() => call.next(
                "There are no consumer groups. To see who reads a topic",
                "topic clients NAME",
                &self.common,
            ),
            _ => list(&listing, now_ms(), width),
        };
        answer(&self.common, "Groups", &listing, table, names)
    }
}

impl DescribeArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client(&self.common)?;
        let group = client.group_description(&self.group).await?;
        call.warn_if_stale(&client);
        let paused = if group.summary.state == PARTLY_PAUSED && self.common.output.is_for_people() {
            format!("\n{}", pause::describe(&client.group_pause(&self.group).await?, false))
        } else {
            String::new()
        };
        let next = group.share.as_ref().map(|it| share_group::next_steps(&group, it, call, &self.common));
        let table = |width| describe(&group, now_ms(), width) + &paused + &next.unwrap_or_default();
        answer(&self.common, "Group", &group, table, || vec![self.group.clone()])
    }
}

impl ResetArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let Some(to) = self.to.target() else {
            return Err(CommandError::Usage("specify a target, such as --to-earliest".into()));
        };
        if !self.partitions.is_empty() && self.topics.len() != 1 {
            return Err(CommandError::Usage("--partitions needs exactly one --topic".into()));
        }
        let client = call.client(&self.common)?;
        let mut request = ResetOffsetsRequest {
            topics: (!self.topics.is_empty()).then_some(self.topics),
            partitions: (!self.partitions.is_empty()).then_some(self.partitions),
            to,
            dry_run: true,
            reason: self.change.intent.reason.clone(),
        };
        let send = async |request: &ResetOffsetsRequest| {
            if self.live {
                client.reset_live_offsets(&self.group, request).await
            } else {
                client.set_offsets(&self.group, request).await
            }
        };
        if call.decides(&self.change) {
            let plan = send(&request).await?;
            call.session.console.note(&new_offsets(&plan, true, width()));
        }
        call.pass(&self.change, &format!("set the offsets of group {}", self.group), Risk::Destructive)?;
        request.dry_run = self.change.dry_run;
        let reset = send(&request).await?;
        let report = offsets_report(&self.common, "OffsetsReset", &reset, request.dry_run)?;
        Ok(undo::with_hint(report, call, &client, &self.common))
    }
}

/// Renders the result of resetting or copying offsets.
pub(crate) fn offsets_report(
    common: &CommonArgs,
    kind: &str,
    set: &OffsetsAnswer,
    dry_run: bool,
) -> Result<Report, CommandError> {
    let names = || set.changes.iter().map(|c| format!("{}-{}", c.topic, c.partition)).collect();
    let note = if dry_run { "\nNothing was changed: this was a dry run.\n" } else { "" };
    answer(common, kind, set, |width| new_offsets(set, dry_run, width) + note, names)
}

/// Renders the new offsets of a group, and says whether they create it.
pub(crate) fn new_offsets(set: &OffsetsAnswer, is_plan: bool, width: Option<u16>) -> String {
    let mut out = changes(&set.changes, width);
    if set.creates_group {
        let verb = if is_plan { "does not exist: this creates it" } else { "was created" };
        paragraph(&mut out, format_args!("Group {} {verb}.", set.group));
    }
    out
}

/// The result of a deletion.
#[derive(Debug, Serialize)]
struct Deleted {
    group: String,
    dry_run: bool,
}

impl DeleteArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client(&self.common)?;
        if call.decides(&self.change) {
            let plan =
                client.delete_group(&self.group, &DeleteGroupRequest { dry_run: true, reason: None }).await?;
            call.session.console.note(&chronik_common::screen::visible(&plan.message));
        }
        let effect = format!("delete group {} and its offsets", self.group);
        call.pass(&self.change, &effect, Risk::Destructive)?;
        let dry_run = self.change.dry_run;
        let request = DeleteGroupRequest { dry_run, reason: self.change.intent.reason };
        client.delete_group(&self.group, &request).await?;
        let verb = if dry_run { "could be" } else { "is" };
        let text = format!("Group {} {verb} deleted.\n", chronik_common::screen::visible(&self.group));
        let deleted = Deleted { group: self.group, dry_run };
        let report =
            answer(&self.common, "GroupDeleted", &deleted, |_| text, || vec![deleted.group.clone()])?;
        Ok(undo::with_hint(report, call, &client, &self.common))
    }
}

const LIST: [Column; 9] = [
    text("GROUP", 0),
    text("STATE", 0),
    quantity("MEMBERS", 3),
    quantity("LAG", 0),
    number("TIME LAG", 1),
    text("STUCK ON", 2),
    quantity("WORST", 5),
    number("COORDINATOR", 6),
    prose("TOPICS", 4),
];

/// Renders the age of the oldest record that the group has not read; `0 s` if it has read everything.
fn behind(first_unread_ms: Option<i64>, lag: Option<i64>, now_ms: i64) -> String {
    if lag == Some(0) {
        return "0 s".to_owned();
    }
    known(first_unread_ms, |at| duration(seconds_between(at, now_ms)))
}

/// Shortens an age for a table, where the largest unit is enough: `5 min`.
fn about(age: &str) -> String {
    age.split(' ').take(2).collect::<Vec<_>>().join(" ")
}

fn list(
    GroupListing { all: groups, share_groups }: &GroupListing,
    now_ms: i64,
    width: Option<u16>,
) -> String {
    let mut worst_first: Vec<_> = groups.groups.iter().collect();
    worst_first.sort_by_key(|group| Reverse(group.lag));
    let rows: Vec<_> = worst_first
        .into_iter()
        .map(|group| {
            let is_share_group = share_groups.binary_search(&group.group).is_ok();
            let mut row = vec![
                group.group.clone(),
                group.state.clone(),
                group.members.to_string(),
                known(group.lag, |lag| lag.to_string()),
                about(&behind(group.first_unread_ms, group.lag, now_ms)),
                known(group.stuck_on.as_ref(), Clone::clone),
                known(group.max_lag, |lag| lag.to_string()),
                group.coordinator.to_string(),
                group.topics.join(", "),
            ];
            if !share_groups.is_empty() {
                row.insert(1, if is_share_group { "share" } else { "consumer" }.to_owned());
            }
            row
        })
        .collect();
    let mut columns = Vec::from(LIST);
    if !share_groups.is_empty() {
        columns.insert(1, text("TYPE", 1));
    }
    render(&columns, &rows, width)
        + &missing(&groups.missing_nodes, "the groups that they coordinate are missing", width)
}

const PARTITIONS: [Column; 7] = [
    text("PARTITION", 0),
    number("COMMITTED", 0),
    number("SINCE", 2),
    number("END", 3),
    quantity("LAG", 0),
    number("TIME LAG", 1),
    text("MEMBER", 4),
];
const MEMBERS: [Column; 5] =
    [text("MEMBER", 0), text("CLIENT", 1), text("HOST", 1), text("INSTANCE", 3), prose("ASSIGNED", 2)];

fn describe(group: &GroupDescription, now_ms: i64, width: Option<u16>) -> String {
    let (mut head, partitions) = match &group.share {
        Some(it) => {
            (share_group::head(group, it, now_ms, width), share_group::tables(group, it, now_ms, width))
        }
        None => (head(group, now_ms), partitions(group, now_ms, width)),
    };
    for (partition, expiring) in group.partitions.iter().filter_map(|p| Some((p, p.expiring?))) {
        let (name, records) = (name(partition), count(expiring.records.unsigned_abs(), "unread record"));
        let left = duration(seconds_between(now_ms, expiring.at_ms));
        line(&mut head, format_args!("Retention deletes {records} of {name}, the first in {left}."));
    }
    let members: Vec<_> = group
        .members_detail
        .iter()
        .map(|m| {
            let instance = known(m.instance_id.as_ref(), ToString::to_string);
            vec![m.member_id.clone(), m.client_id.clone(), m.host.clone(), instance, m.assignment.join(", ")]
        })
        .collect();
    let members = match &*members {
        [] => "The group has no active members.\n".to_owned(),
        members => render(&MEMBERS, members, width),
    };
    format!("{head}\n{partitions}\n{members}")
}

fn head(group: &GroupDetail, now_ms: i64) -> String {
    let summary = &group.summary;
    facts(&[
        ("Group", summary.group.clone()),
        ("State", summary.state.clone()),
        ("Coordinator", format!("node {}", summary.coordinator)),
        ("Protocol", known(Some(&group.protocol).filter(|name| !name.is_empty()), Clone::clone)),
        ("Lag", known(summary.lag, |lag| count(lag.unsigned_abs(), "record"))),
        ("Time lag", behind(summary.first_unread_ms, summary.lag, now_ms)),
        ("Stuck on", known(summary.stuck_on.as_ref(), Clone::clone)),
    ])
}

fn partitions(group: &GroupDetail, now_ms: i64, width: Option<u16>) -> String {
    let mut worst_first: Vec<_> = group.partitions.iter().collect();
    worst_first.sort_by_key(|partition| Reverse(partition.lag));
    let partitions: Vec<_> = worst_first
        .into_iter()
        .map(|p| {
            vec![
                name(p),
                p.committed.to_string(),
                known(p.committed_since_ms, |at| about(&duration(seconds_between(at, now_ms)))),
                known(p.high_watermark, |offset| offset.to_string()),
                known(p.lag, |lag| lag.to_string()),
                about(&behind(p.first_unread_ms, p.lag, now_ms)),
                known(p.member_id.as_ref(), ToString::to_string),
            ]
        })
        .collect();
    match &*partitions {
        [] => "The group has no committed offsets.\n".to_owned(),
        partitions => render(&PARTITIONS, partitions, width),
    }
}

fn name(partition: &GroupPartition) -> String {
    format!("{}-{}", partition.topic, partition.partition)
}

fn changes(changes: &[OffsetChange], width: Option<u16>) -> String {
    let rows: Vec<_> = changes
        .iter()
        .map(|c| {
            vec![
                format!("{}-{}", c.topic, c.partition),
                known(c.from, |from| from.to_string()),
                c.to.to_string(),
                known(c.from, |_| c.skipped.to_string()),
            ]
        })
        .collect();
    let columns = [text("PARTITION", 0), number("FROM", 0), number("TO", 0), quantity("SKIPPED", 0)];
    let skipped = changes.iter().fold(0, |sum: i64, change| sum.saturating_add(change.skipped));
    let note = match u64::try_from(skipped) {
        Ok(skipped) if skipped > 0 => {
            format!("\nThe group skips {} that it has not read.\n", count(skipped, "record"))
        }
        _ => String::new(),
    };
    render(&columns, &rows, width) + &out_of_range(changes) + &note
}

/// Names the partitions whose log does not contain the offset that was asked for, so that the group is set to an end of
/// the log.
fn out_of_range(changes: &[OffsetChange]) -> String {
    let mut out = String::new();
    for change in changes {
        let OffsetChange { topic, partition, to, .. } = change;
        let Some(asked) = change.out_of_range else { continue };
        let reaches = if asked > *to { "ends" } else { "starts" };
        let tell = if out.is_empty() { paragraph } else { line };
        tell(
            &mut out,
            format_args!("{topic}-{partition} {reaches} at offset {to}: there is no offset {asked}."),
        );
    }
    out
}

#[cfg(test)]
mod tests {
    use chronik_common::admin::v1::Groups;

    use super::*;
    use crate::support::table::at_each_width;

    const NOW: i64 = 7_201_000;

    fn detail() -> GroupDescription {
        serde_json::from_value(serde_json::json!({
            "group": "billing", "state": "Stable", "coordinator": 2, "members": 1, "topics": ["orders"],
            "lag": "1200", "max_lag": "1000", "first_unread_ms": 1_000, "stuck_on": "orders-0", "protocol": "range",
            "members_detail": [{ "member_id": "c-1", "client_id": "c", "host": "10.0.0.9", "assignment": ["orders-0"] }],
            "partitions": [
                {
                    "topic": "orders", "partition": 0, "committed": "100", "high_watermark": "1100", "lag": "1000",
                    "first_unread_ms": 1_000, "committed_since_ms": 61_000, "member_id": "c-1",
                    "expiring": { "records": "900", "at_ms": 10_800_000 }
                },
                { "topic": "orders", "partition": 2, "committed": "5", "high_watermark": "5", "lag": "0", "committed_since_ms": 61_000 },
                { "topic": "orders", "partition": 1, "committed": "7" }
            ]
        }))
        .unwrap()
    }

    #[test]
    fn lists_tell_lag_and_what_is_missing() {
        let all = Groups { groups: vec![detail().detail.summary], missing_nodes: vec![3] };
        let mut groups = GroupListing { all, share_groups: Vec::new() };
        insta::assert_snapshot!("group_list", at_each_width(|width| list(&groups, NOW, width)));
        groups.share_groups.push("billing".into());
        assert!(list(&groups, NOW, Some(80)).contains("billing  share  Stable"));
    }

    #[test]
    fn a_group_is_described_by_partition_and_member() {
        insta::assert_snapshot!("group_describe", at_each_width(|width| describe(&detail(), NOW, width)));
    }

    #[test]
    fn a_reset_tells_what_changes() {
        let change = |partition, from, to, skipped| {
            let topic = "orders".into();
            OffsetChange { topic, partition, from, to, skipped, out_of_range: None }
        };
        insta::assert_snapshot!("group_reset", changes(&[change(0, Some(100), 5, 0)], Some(80)));
        let forward = [change(0, Some(100), 1300, 1200), change(1, None, 7, 0)];
        insta::assert_snapshot!("group_reset_forward", at_each_width(|width| changes(&forward, width)));
        let beyond = OffsetChange { out_of_range: Some(5000), ..change(0, Some(100), 1300, 1200) };
        let before = OffsetChange { out_of_range: Some(-3), ..change(1, Some(9), 7, 0) };
        insta::assert_snapshot!("group_reset_out_of_range", changes(&[beyond, before], Some(80)));
    }
}
