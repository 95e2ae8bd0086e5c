//! `group`: consumer groups and share groups, their lag and their offsets.

mod alter;
mod copy_offsets;
mod dead_letters;
mod delete_offsets;
mod discarded;
mod offsets;
mod pause;
mod redeliver;
mod reset;
mod selection;
mod skip;
mod tasks;

use std::cmp::Reverse;

use chronik_admin_types::v1::{
    DELETE_GROUP, DESCRIBE_GROUP, DeleteGroupRequest, GROUP_PAUSE, GroupInfo, GroupList, GroupPartition,
    LIST_GROUPS, PARTLY_PAUSED,
};
use chronik_common::admin::command::{CommandError, Report};
use chronik_common::admin::lag_notes;
use chronik_util::screen::{hanging, line};
use chronik_util::units::{count, duration, seconds_between};
use chronik_util::{CommandLine, now_ms};
use clap::{Args, Subcommand, ValueEnum};
use serde::Serialize;

use self::alter::AlterArgs;
use self::copy_offsets::CopyArgs;
use self::delete_offsets::DeleteOffsetsArgs;
use self::discarded::DiscardedArgs;
use self::pause::PauseArgs;
use self::redeliver::RedeliverArgs;
use self::reset::ResetArgs;
use self::skip::SkipArgs;
use crate::support::bulk::{BulkChange, Objects};
use crate::support::call::{Call, help_end};
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::pattern::MatchArgs;
use crate::support::table::{Column, facts, known, missing, number, prose, quantity, render, text};
use crate::support::usage::largest_unit;
use crate::support::{completion, share_group, undo};

/// The subcommands for consumer groups.
#[derive(Debug, Clone, Subcommand)]
pub enum GroupCommand {
    /// List consumer groups and share groups: state, members, lag and stuck partitions
    List(ListArgs),
    /// Show one group: members, the lag of every partition, and a share group's records in flight
    Describe(DescribeArgs),
    /// Change the settings of a group, such as its retry delay or its dead-letter topic
    Alter(AlterArgs),
    /// Set the committed offsets of a group, or create a group
    ResetOffsets(ResetArgs),
    /// Copy the committed offsets of one group to another
    CopyOffsets(CopyArgs),
    /// Delete the committed offsets of a group in a topic that it no longer reads
    DeleteOffsets(DeleteOffsetsArgs),
    /// Take partitions away from a running group until it is resumed; not for classic groups
    Pause(PauseArgs),
    /// Give paused partitions back to their group
    Resume(PauseArgs),
    /// Move a group past a record that its consumers cannot process
    Skip(SkipArgs),
    /// List or print the records that a share group has rejected, skipped or given up on
    Discarded(DiscardedArgs),
    /// Deliver discarded records or dead letters to their share group again
    Redeliver(RedeliverArgs),
    /// Delete a group that has no members, and its offsets
    Delete(DeleteArgs),
}

/// The arguments of `group list`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["group list", "group list --match 'billing-*' --sort time-lag", "group list -o name"]))]
pub struct ListArgs {
    /// The patterns of names.
    #[command(flatten)]
    pub matching: MatchArgs,

    /// Order of the list, with the largest first [default: lag in tables, otherwise name]
    #[arg(long, value_enum, ignore_case = true)]
    pub sort: Option<Sort>,
}

/// The orders of groups.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Sort {
    Name,
    State,
    Members,
    Lag,
    TimeLag,
}

/// The arguments of `group describe`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["group describe billing"]))]
pub struct DescribeArgs {
    /// Name of the group
    #[arg(add = completion::groups())]
    pub group: String,
}

/// The arguments of `group delete`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["group delete billing", "group delete --match 'console-consumer-*'"]))]
pub struct DeleteArgs {
    /// Name of the group
    #[arg(add = completion::groups(), required_unless_present = "patterns", conflicts_with = "patterns")]
    pub group: Option<String>,

    /// The patterns of names.
    #[command(flatten)]
    pub matching: MatchArgs,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

impl GroupCommand {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        match self {
            Self::List(args) => args.run(call).await,
            Self::Describe(args) => args.run(call).await,
            Self::Alter(args) => args.run(call).await,
            Self::ResetOffsets(args) => args.run(call).await,
            Self::CopyOffsets(args) => args.run(call).await,
            Self::DeleteOffsets(args) => args.run(call).await,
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
        let client = call.client()?;
        let mut groups = client.fetch(&LIST_GROUPS, [], &[]).await?;
        groups.streams_groups.retain(|group| self.matching.matches(group));
        groups.groups.retain(|group| self.matching.matches(&group.group));
        groups.share_groups.retain(|group| self.matching.matches(group));
        let sort =
            self.sort.unwrap_or(if call.common.output.is_for_people() { Sort::Lag } else { Sort::Name });
        groups.groups.sort_by(|a, b| match sort {
            Sort::Name => a.group.cmp(&b.group),
            Sort::State => a.state.cmp(&b.state),
            Sort::Members => b.members.cmp(&a.members),
            Sort::Lag => b.lag.cmp(&a.lag),
            Sort::TimeLag => b.first_unread_ms.map(Reverse).cmp(&a.first_unread_ms.map(Reverse)),
        });
        call.warn_if_stale(&client);
        let names = || {
            if !groups.missing_nodes.is_empty() {
                call.note(missing(&groups.missing_nodes, MISSING_GROUPS, None).trim());
            }
            groups.groups.iter().map(|group| group.group.clone()).collect()
        };
        let table = |width| match &*groups.groups {
            [] if groups.missing_nodes.is_empty() && self.matching.is_given() => {
                self.matching.no_match("group")
            }
            [] if groups.missing_nodes.is_empty() && client.is_bound() => {
                "There are no groups that the caller's ACLs allow it to describe.\n".to_owned()
            }
            [] if groups.missing_nodes.is_empty() => {
                call.next("There are no consumer groups. To see who reads a topic", "topic clients NAME")
            }
            _ => list(&groups, sort, now_ms(), width),
        };
        call.report("Groups", &groups, table, names)
    }
}

impl DescribeArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let group = client.fetch(&DESCRIBE_GROUP, [&self.group], &[]).await?;
        call.warn_if_stale(&client);
        let paused = if group.summary.state == PARTLY_PAUSED && call.common.output.is_for_people() {
            format!("\n{}", pause::describe(&client.fetch(&GROUP_PAUSE, [&self.group], &[]).await?, false))
        } else {
            String::new()
        };
        let next = group.share.as_ref().map(|it| share_group::next_steps(&group, it, call));
        let has_offsets = group.hidden_partitions > 0 || group.partitions.iter().any(|it| it.committed >= 0);
        let next = next.or_else(|| {
            let why = CommandLine::new("why group").operand(&self.group).to_string();
            let purpose =
                "Without a committed offset, no partition counts as stuck. To examine the consumers";
            (!has_offsets).then(|| format!("\n{}", call.next(purpose, &why)))
        });
        let table = |width| describe(&group, now_ms(), width) + &paused + &next.unwrap_or_default();
        call.report("Group", &group, table, || vec![self.group.clone()])
    }
}

/// The result of a deletion.
#[derive(Debug, Serialize)]
struct Deleted {
    group: String,
    dry_run: bool,
    /// The node's description, which counts the offsets that a bound caller cannot see.
    #[serde(skip_serializing_if = "Option::is_none")]
    message: Option<String>,
}

impl DeleteArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let Some(group) = &self.group else {
            let send = async |group: &str, dry_run| {
                let request = DeleteGroupRequest { dry_run, reason: self.change.reason.clone() };
                client.send(&DELETE_GROUP, [group], &request).await.map(|it| {
                    if client.is_bound() {
                        it.message
                    } else {
                        "deletes the group and its offsets".to_owned()
                    }
                })
            };
            let Self { matching, change, .. } = &self;
            let bulk =
                BulkChange { objects: Objects::Groups(matching), verb: "delete", is_final: false, change };
            return bulk.run(call, &client, send).await;
        };
        if call.decides(&self.change) {
            let plan = client
                .send(&DELETE_GROUP, [group], &DeleteGroupRequest { dry_run: true, reason: None })
                .await?;
            call.note(&chronik_util::screen::visible(&plan.message));
        }
        let effect = format!("delete group {group} and its offsets");
        call.pass(&self.change, &effect, Risk::Destructive)?;
        let dry_run = self.change.dry_run;
        let request = DeleteGroupRequest { dry_run, reason: self.change.reason };
        let deleted = client.send(&DELETE_GROUP, [group], &request).await?;
        let message = client.is_bound().then_some(deleted.message);
        let verb = if dry_run { "could be" } else { "is" };
        let mut text = String::new();
        match message.as_ref().and_then(|it| it.split_at_checked(1)) {
            Some((first, rest)) => line(&mut text, format_args!("{}{rest}.", first.to_uppercase())),
            None => line(&mut text, format_args!("Group {group} {verb} deleted.")),
        }
        let deleted = Deleted { group: group.clone(), dry_run, message };
        let report = call.report("GroupDeleted", &deleted, |_| text, || vec![deleted.group.clone()])?;
        Ok(undo::with_hint(report, call, &client))
    }
}

fn list_columns(sort: Sort) -> Vec<Column> {
    let rank = |column, usual| if sort == column { 0 } else { usual };
    vec![
        text("GROUP", 0),
        text("STATE", 0),
        quantity("MEMBERS", rank(Sort::Members, 3)),
        quantity("LAG", 0),
        number("TIME LAG", rank(Sort::TimeLag, 1)),
        text("STUCK ON", 2),
        quantity("WORST", 5),
        number("COORDINATOR", 6),
        prose("TOPICS", 4),
    ]
}

/// Renders the age of the oldest record that the group has not read; `0 s` if it has read everything.
fn behind(first_unread_ms: Option<i64>, lag: Option<i64>, now_ms: i64) -> String {
    if lag == Some(0) {
        return "0 s".to_owned();
    }
    known(first_unread_ms, |at| duration(seconds_between(at, now_ms)))
}

fn list(groups: &GroupList, sort: Sort, now_ms: i64, width: Option<u16>) -> String {
    let types = [("share", &groups.share_groups), ("streams", &groups.streams_groups)];
    let has_types = types.iter().any(|(_, names)| !names.is_empty());
    let rows = groups.groups.iter().map(|group| {
        let mut row = vec![
            group.group.clone(),
            group.state.clone(),
            group.members.to_string(),
            known(group.lag, |lag| lag.to_string()),
            largest_unit(&behind(group.first_unread_ms, group.lag, now_ms)),
            known(group.stuck_on.as_ref(), Clone::clone),
            known(group.max_lag, |lag| lag.to_string()),
            group.coordinator.to_string(),
            group.topics.join(", "),
        ];
        if has_types {
            let found = types.iter().find(|(_, names)| names.binary_search(&group.group).is_ok());
            row.insert(1, found.map_or("consumer", |(name, _)| name).to_owned());
        }
        row
    });
    let mut columns = list_columns(sort);
    if has_types {
        columns.insert(1, text("TYPE", 1));
    }
    render(&columns, rows, width) + &missing(&groups.missing_nodes, MISSING_GROUPS, width)
}

const MISSING_GROUPS: &str = "the groups that they coordinate may be missing";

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

fn describe(group: &GroupInfo, now_ms: i64, width: Option<u16>) -> String {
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
    for sentence in lag_notes(group) {
        hanging(&mut head, "", &sentence, width);
    }
    if group.hidden_partitions > 0 {
        let hidden = count(group.hidden_partitions, "partition");
        hanging(&mut head, "", &format!("Hidden by the ACLs: the offsets and lag of {hidden}."), width);
    }
    if let Some(streams) = &group.streams {
        if let Some(problem) = streams.problem.as_ref().filter(|_| !streams.members.is_empty()) {
            hanging(&mut head, "", &format!("No task is assigned. {problem}"), width);
        }
        return format!("{head}\n{partitions}\n{}", tasks::tables(group, streams, width));
    }
    let members = group.members_detail.iter().map(|m| {
        let instance = known(m.instance_id.as_ref(), ToString::to_string);
        vec![m.member_id.clone(), m.client_id.clone(), m.host.clone(), instance, m.assignment.join(", ")]
    });
    let members = match &*group.members_detail {
        [] => "The group has no active members.\n".to_owned(),
        _ => render(&MEMBERS, members, width),
    };
    format!("{head}\n{partitions}\n{members}")
}

fn head(group: &GroupInfo, now_ms: i64) -> String {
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

fn partitions(group: &GroupInfo, now_ms: i64, width: Option<u16>) -> String {
    let mut worst_first: Vec<_> = group.partitions.iter().collect();
    worst_first.sort_by_key(|partition| Reverse(partition.lag));
    let rows = worst_first.into_iter().map(|p| {
        vec![
            name(p),
            p.committed.to_string(),
            known(p.committed_since_ms, |at| largest_unit(&duration(seconds_between(at, now_ms)))),
            known(p.high_watermark, |offset| offset.to_string()),
            known(p.lag, |lag| lag.to_string()),
            largest_unit(&behind(p.first_unread_ms, p.lag, now_ms)),
            known(p.member_id.as_ref(), ToString::to_string),
        ]
    });
    match &*group.partitions {
        [] if group.hidden_partitions > 0 => "All committed offsets of the group are hidden.\n".to_owned(),
        [] => "The group has no committed offsets.\n".to_owned(),
        _ => render(&PARTITIONS, rows, width),
    }
}

fn name(partition: &GroupPartition) -> String {
    format!("{}-{}", partition.topic, partition.partition)
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::support::table::at_each_width;

    const NOW: i64 = 7_201_000;

    fn detail() -> GroupInfo {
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
    fn lists_show_lag_and_what_is_missing() {
        let mut groups =
            GroupList { groups: vec![detail().summary], missing_nodes: vec![3], ..GroupList::default() };
        insta::assert_snapshot!("group_list", at_each_width(|width| list(&groups, Sort::Lag, NOW, width)));
        groups.streams_groups.push("billing".into());
        assert!(list(&groups, Sort::Lag, NOW, Some(80)).contains("billing  streams  Stable"));
        groups.share_groups.push("billing".into());
        assert!(list(&groups, Sort::Lag, NOW, Some(80)).contains("billing  share  Stable"));
    }

    #[test]
    fn a_streams_group_is_described_by_subtopology_and_task() {
        let mut group = detail();
        group.streams = serde_json::from_value(serde_json::json!({
            "subtopologies": [
                { "id": "0", "tasks": 3, "inputs": ["orders"], "changelogs": [] },
                { "id": "1", "tasks": 3, "inputs": ["billing-sums-repartition"], "changelogs": ["billing-sums-changelog"] }
            ],
            "members": [{
                "member_id": "c-1", "process_id": "6f1c2d9e-59a4-4d0b-8f0e-3f8d6a1b7c55",
                "active": ["0_0", "0_1", "1_0"], "standby": ["1_1"]
            }]
        }))
        .unwrap();
        insta::assert_snapshot!(
            "group_describe_streams",
            at_each_width(|width| describe(&group, NOW, width))
        );
    }

    #[test]
    fn a_group_is_described_by_partition_and_member() {
        insta::assert_snapshot!("group_describe", at_each_width(|width| describe(&detail(), NOW, width)));
    }
}
