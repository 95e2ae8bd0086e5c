//! `raft`: shows the Raft groups: one for the metadata, and one for each partition.

use std::cmp::Reverse;

use chronik_admin_types::v1::{
    DESCRIBE_RAFT_GROUP, Follower, LIST_NODES, LIST_RAFT_GROUPS, RaftGroups, RaftView,
};
use chronik_common::admin::AdminClient;
use chronik_common::admin::command::{CommandError, Report};
use chronik_util::units::{bytes, duration, entries};
use clap::{Args, Subcommand, ValueEnum};
use serde::Serialize;

use crate::support::call::{Call, help_end};
use crate::support::pattern::MatchArgs;
use crate::support::table::{Column, facts, known, missing_or_unreported, more, number, render, text, word};
use crate::support::{completion, truncation};

/// The subcommands of `raft`.
#[derive(Debug, Clone, Subcommand)]
pub enum RaftCommand {
    /// List the groups: leader, term, indexes, lag of the slowest follower
    List(ListArgs),
    /// Show one group and each of its followers
    Describe(DescribeArgs),
}

/// The arguments of `raft list`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["raft list", "raft list --topic orders", "raft list --match 'orders*' --sort term"]))]
pub struct ListArgs {
    /// Only this topic
    #[arg(long, add = completion::topics())]
    pub topic: Option<String>,

    /// The patterns of topics or groups.
    #[command(flatten)]
    pub matching: MatchArgs,

    /// Sort by name, or by lag or term (highest first). By default, tables list lagging groups first
    #[arg(long, value_enum, ignore_case = true)]
    pub sort: Option<Sort>,

    /// Show at most this many
    #[arg(long, value_name = "N", default_value_t = 1000, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub limit: u32,
}

/// The order of a list of groups.
#[derive(Debug, Clone, Copy, Serialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum Sort {
    Name,
    Lag,
    Term,
}

/// The arguments of `raft describe`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["raft describe __metadata", "raft describe orders-3"]))]
pub struct DescribeArgs {
    /// Name of the group: __metadata, or a partition such as orders-3
    #[arg(add = completion::raft_groups())]
    pub name: String,
}

impl RaftCommand {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        match self {
            Self::List(args) => args.run(call).await,
            Self::Describe(args) => args.run(call).await,
        }
    }
}

impl ListArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let mut query = vec![("limit", self.limit.to_string())];
        query.extend(self.topic.map(|topic| ("topic", topic)));
        query.extend(self.matching.patterns.iter().map(|pattern| ("match", pattern.clone())));
        query.extend(self.sort.map(|sort| ("sort", word(sort))));
        let mut groups = client.fetch(&LIST_RAFT_GROUPS, [], &query).await?;
        if self.sort.is_none() && call.common.output.is_for_people() {
            groups.groups.sort_by_key(|group| (group.name != "__metadata", Reverse(worst(group))));
        }
        let down = down_nodes(&client, call).await?;
        let exit_code = truncation::check_names(call, groups.groups.len(), groups.total);
        if client.was_stale() && groups.groups.is_empty() {
            call.note("No node has a quorum, and only leaders report Raft groups. partition describe shows the last known replicas.");
        } else {
            call.warn_if_stale(&client);
        }
        if groups.unknown_groups.len() >= self.limit as usize {
            call.note("The unreported partitions are counted only up to --limit.");
        }
        let names = || groups.groups.iter().map(|group| group.name.clone()).collect();
        let table = |width| match &*groups.groups {
            [] if self.matching.is_given() && groups.unknown_groups.is_empty() => {
                self.matching.no_match("Raft group")
            }
            [] if groups.missing_nodes.is_empty() => call.next(NOT_LED, "partition list"),
            _ => list(&groups, &down, width),
        };
        Ok(call.report("RaftGroups", &groups, table, names)?.with_exit_code(exit_code))
    }
}

impl DescribeArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let group = client.fetch(&DESCRIBE_RAFT_GROUP, [&self.name], &[]).await?;
        let down = down_nodes(&client, call).await?;
        call.warn_if_stale(&client);
        call.report("RaftGroup", &group, |width| describe(&group, &down, width), || vec![group.name.clone()])
    }
}

const NOT_LED: &str = "The group does not exist or has no leader. To see partition states";

const LIST: [Column; 8] = [
    text("GROUP", 0),
    number("LEADER", 0),
    number("TERM", 1),
    number("LAG", 0),
    number("LAST", 2),
    number("COMMITTED", 1),
    number("APPLIED", 1),
    number("SNAPSHOT AGE", 3),
];

/// The nodes that a table marks as down. The follower of an idle group lacks no entry even if it is dead.
pub(crate) async fn down_nodes(client: &AdminClient, call: &Call<'_>) -> Result<Vec<i32>, CommandError> {
    if !call.common.output.is_for_people() {
        return Ok(Vec::new());
    }
    let nodes = client.fetch(&LIST_NODES, [], &[]).await?.into_views();
    Ok(nodes.filter(|node| !node.alive).map(|node| node.node_id).collect())
}

/// The lag of the slowest follower.
fn worst(group: &RaftView) -> Option<u64> {
    group.followers.iter().filter(|f| f.is_known()).map(|f| f.trails_by).max()
}

fn lag(trails_by: Option<u64>, is_down: bool) -> String {
    match trails_by {
        _ if !is_down => known(trails_by, entries),
        None | Some(0) => "node down".to_owned(),
        Some(count) => format!("{}, node down", entries(count)),
    }
}

fn list(groups: &RaftGroups, down: &[i32], width: Option<u16>) -> String {
    let rows = groups.groups.iter().map(|group| {
        vec![
            group.name.clone(),
            group.leader.to_string(),
            group.term.to_string(),
            lag(worst(group), group.followers.iter().any(|f| down.contains(&f.node_id))),
            group.last_index.to_string(),
            known(group.committed_index, |index| index.to_string()),
            group.applied_index.to_string(),
            known(group.snapshot_age_ms, |ms| duration(ms / 1000)),
        ]
    });
    let unknown = groups.unknown_groups.len() as u64;
    render(&LIST, rows, width)
        + &more(groups.groups.len(), groups.total)
        + &missing_or_unreported(
            &groups.missing_nodes,
            "the groups that they lead are missing",
            unknown,
            width,
        )
}

fn describe(group: &RaftView, down: &[i32], width: Option<u16>) -> String {
    let head = facts(&[
        ("Group", format!("{} ({})", group.name, group.group)),
        ("Leader", format!("node {}", group.leader)),
        ("Term", group.term.to_string()),
        ("Log", format!("{} to {}", group.first_index, group.last_index)),
        ("Committed", known(group.committed_index, |index| index.to_string())),
        ("Applied", group.applied_index.to_string()),
        ("Snapshot age", known(group.snapshot_age_ms, |ms| duration(ms / 1000))),
    ]);
    format!("{head}\n{}", followers(group, down, width))
}

const FOLLOWERS: [Column; 6] = [
    number("NODE", 0),
    text("VOTES", 1),
    number("MATCH", 1),
    number("LAG", 0),
    number("BYTES", 1),
    number("LAST ACK", 2),
];

/// `4 ms ago`, `29 s ago`.
fn ago(ms: u64) -> String {
    if ms < 1000 { format!("{ms} ms ago") } else { format!("{} ago", duration(ms / 1000)) }
}

/// Renders a table with one line for each follower.
pub(crate) fn followers(group: &RaftView, down: &[i32], width: Option<u16>) -> String {
    let row = |f: &Follower| {
        let reported = Some(f).filter(|f| f.is_known());
        vec![
            f.node_id.to_string(),
            if f.votes { "yes" } else { "no" }.to_owned(),
            known(f.match_index, |index| index.to_string()),
            lag(reported.map(|f| f.trails_by), down.contains(&f.node_id)),
            known(reported, |f| bytes(f.trails_by_bytes)),
            known(f.acked_ms, ago),
        ]
    };
    render(&FOLLOWERS, group.followers.iter().map(row), width)
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::support::table::at_each_width;

    pub(crate) fn group() -> RaftView {
        serde_json::from_value(serde_json::json!({
            "name": "orders-0", "group": "17", "leader": 1, "term": "7", "first_index": "1000",
            "last_index": "5000", "committed_index": "4990", "applied_index": "4990", "snapshot_age_ms": 125_000,
            "followers": [
                { "node_id": 2, "votes": true, "match_index": "5000", "trails_by": "0", "trails_by_bytes": "0", "acked_ms": 4 },
                { "node_id": 3, "votes": false, "trails_by": "4001", "trails_by_bytes": "10485760" }
            ]
        }))
        .unwrap()
    }

    #[test]
    fn the_list_shows_the_worst_follower() {
        let groups = RaftGroups {
            groups: vec![group()],
            total: 9,
            next_cursor: Some("x".into()),
            missing_nodes: vec![2],
            unknown_groups: Vec::new(),
        };
        insta::assert_snapshot!("raft_list", at_each_width(|width| list(&groups, &[], width)));
    }

    #[test]
    fn a_group_is_described_with_each_follower() {
        insta::assert_snapshot!("raft_describe", at_each_width(|width| describe(&group(), &[], width)));
    }
}
