//! `partition`: shows partitions, transfers their leadership and moves their replicas.

use std::cmp::Reverse;

use chronik_admin_types::v1::{
    DESCRIBE_PARTITION, Difference, LIST_PARTITIONS, MOVE_REPLICAS, MoveReplicasRequest, PartitionView,
    Recovered, TRANSFER_LEADER, TransferLeaderAnswer, TransferLeaderRequest,
};
use chronik_common::admin::AdminClient;
use chronik_common::admin::command::{CommandError, FollowArgs, Report, conclude, node_id, start_moves};
use chronik_util::units::{bytes, duration, grouped};
use clap::{Args, Subcommand, ValueEnum};

use crate::commands::raft;
use crate::support::call::{Call, help_end};
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::input::topic_partition;
use crate::support::pattern::MatchArgs;
use crate::support::table::{facts, ids, known, missing, more, number, render, text, whole};
use crate::support::{completion, time, truncation};

/// The subcommands for partitions.
#[derive(Debug, Clone, Subcommand)]
pub enum PartitionCommand {
    /// List partitions: state, leader, replicas, ISR, lag of the slowest follower
    List(ListArgs),
    /// Show one partition, and the lag of each follower
    #[command(after_help = help_end(&["partition describe orders-3"]))]
    Describe(PartitionArgs),
    /// Transfer the leadership of a partition to another replica, without interruption
    TransferLeader(TransferArgs),
    /// Move the replicas of a partition to other nodes, and wait for completion
    Move(MoveArgs),
}

/// The arguments of `partition list`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "partition list --state under-replicated,leaderless", "partition list --sort lag --limit 20", "partition list --node 3",
]))]
pub struct ListArgs {
    /// Only this topic
    #[arg(long, add = completion::topics())]
    pub topic: Option<String>,

    /// The patterns of topics or partitions.
    #[command(flatten)]
    pub matching: MatchArgs,

    /// Only partitions with a replica on this node
    #[arg(long, value_name = "ID", value_parser = node_id(), add = completion::nodes())]
    pub node: Option<i32>,

    /// Only partitions that this node leads
    #[arg(long, value_name = "ID", value_parser = node_id(), add = completion::nodes())]
    pub leader: Option<i32>,

    /// Only in these states, separated by commas
    #[arg(long, value_enum, ignore_case = true, value_delimiter = ',')]
    pub state: Vec<State>,

    /// Sort by name, lag (highest first), size or rate. By default, tables list out-of-sync partitions first
    #[arg(long, value_enum, ignore_case = true)]
    pub sort: Option<Sort>,

    /// Show at most this many
    #[arg(long, value_name = "N", default_value_t = 1000, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub limit: u32,
}

/// A state of a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum State {
    /// All replicas are in sync
    #[value(alias = "in-sync")]
    Healthy,
    /// Replicas are being moved
    Moving,
    /// At least one replica is not in sync
    #[value(alias = "under_replicated")]
    UnderReplicated,
    /// Fewer replicas are in sync than min.insync.replicas
    #[value(alias = "under_min_isr")]
    UnderMinIsr,
    /// The partition has no leader
    Leaderless,
}

/// The order of a list of partitions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Sort {
    Name,
    Lag,
    Bytes,
    Rate,
}

/// A partition on the command line: `orders-3`, or `orders 3`.
#[derive(Debug, Clone, Args)]
pub struct PartitionArgs {
    /// The partition, such as orders-3
    #[arg(value_name = "TOPIC-PARTITION", value_parser = topic_partition, add = completion::partitions())]
    pub partition: (String, i32),
}

/// The arguments of `partition transfer-leader`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["partition transfer-leader orders-3 --to 2", "partition transfer-leader orders-3"]))]
pub struct TransferArgs {
    /// The partition.
    #[command(flatten)]
    pub which: PartitionArgs,

    /// Node that becomes the leader; it must be in sync [default: the preferred leader]
    #[arg(long, value_name = "ID", value_parser = node_id(), add = completion::nodes())]
    pub to: Option<i32>,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

/// The arguments of `partition move`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "partition move orders-3 --replicas 2,3,4 --dry-run", "partition move orders-3 --replicas 2,3,4 --no-wait",
]))]
pub struct MoveArgs {
    /// The partition.
    #[command(flatten)]
    pub which: PartitionArgs,

    /// Ids of the nodes that will hold the replicas, the preferred leader first; all other replicas are deleted
    #[arg(long, value_name = "IDS", required = true, value_delimiter = ',', value_parser = node_id())]
    pub replicas: Vec<i32>,

    /// Do not ask for confirmation
    #[arg(short, long)]
    pub yes: bool,

    /// Options for following the operation.
    #[command(flatten)]
    pub follow: FollowArgs,
}

impl PartitionCommand {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        match self {
            Self::List(args) => args.run(call).await,
            Self::Describe(args) => args.describe(call).await,
            Self::TransferLeader(args) => args.run(call).await,
            Self::Move(args) => args.run(call).await,
        }
    }
}

impl ListArgs {
    /// Whether the list begins with the worst partitions, so that a user does not have to look for them.
    fn begins_with_worst(&self, call: &Call<'_>) -> bool {
        self.sort.is_none() && call.common.output.is_for_people()
    }

    fn is_for_all(&self) -> bool {
        !self.matching.is_given()
            && self.topic.is_none()
            && self.node.is_none()
            && self.leader.is_none()
            && self.state.is_empty()
    }

    fn query(&self, call: &Call<'_>) -> Vec<(&'static str, String)> {
        let sort = self.sort.unwrap_or(if self.begins_with_worst(call) { Sort::Lag } else { Sort::Name });
        let states: Vec<&str> = self.state.iter().map(Into::into).collect();
        [
            ("topic", self.topic.clone()),
            ("node", self.node.map(|id| id.to_string())),
            ("leader", self.leader.map(|id| id.to_string())),
            ("state", (!states.is_empty()).then(|| states.join(","))),
            ("sort", Some(<&str>::from(sort).to_owned())),
            ("limit", Some(self.limit.to_string())),
        ]
        .into_iter()
        .filter_map(|(name, value)| Some((name, value?)))
        .chain(self.matching.patterns.iter().map(|pattern| ("match", pattern.clone())))
        .collect()
    }

    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let mut found = client.fetch(&LIST_PARTITIONS, [], &self.query(call)).await?;
        if self.begins_with_worst(call) {
            worst_first(&mut found.partitions);
        }
        call.warn_if_stale(&client);
        let exit_code = truncation::check_names(call, found.partitions.len(), found.total);
        let table = |width| {
            let partitions = match (&*found.partitions, self.is_for_all()) {
                ([], true) => call.next("There are no topics. To create one", "topic create NAME"),
                ([], false) => call.next("No matching partitions. To see all", "partition list"),
                (some, _) => list(some, self.sort, width),
            };
            partitions
                + &more(found.partitions.len(), found.total)
                + &missing(
                    &found.missing_nodes,
                    "sizes and lags of the partitions that they lead are unknown",
                    width,
                )
        };
        let names = || found.partitions.iter().map(|p| format!("{}-{}", p.topic, p.partition)).collect();
        Ok(call.report("Partitions", &found, table, names)?.with_exit_code(exit_code))
    }
}

/// Sorts the partitions by state, the worst first, and then by name. Within a state, the cluster's own topics come
/// last.
pub(crate) fn worst_first(partitions: &mut [PartitionView]) {
    let order = |p: &PartitionView| (Reverse(p.state), p.topic.starts_with("__"));
    partitions.sort_by(|a, b| {
        order(a).cmp(&order(b)).then_with(|| (&a.topic, a.partition).cmp(&(&b.topic, b.partition)))
    });
}

impl PartitionArgs {
    async fn describe(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let (topic, number) = &self.partition;
        let view = client.fetch(&DESCRIBE_PARTITION, [topic, &number.to_string()], &[]).await?;
        call.warn_if_stale(&client);
        let down = raft::down_nodes(&client, call).await?;
        let names = || vec![format!("{topic}-{number}")];
        call.report("Partition", &view, |width| describe(&view, &down, width), names)
    }
}

impl TransferArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let (topic, number) = self.which.partition;
        call.pass(&self.change, &format!("transfer the leadership of {topic}-{number}"), Risk::Harmless)?;
        let dry_run = self.change.dry_run;
        let request = TransferLeaderRequest { to: self.to, dry_run, reason: self.change.reason };
        let moved = client.send(&TRANSFER_LEADER, [&topic, &number.to_string()], &request).await?;
        let names = || vec![format!("{topic}-{number}")];
        call.report("LeaderTransfer", &moved, |_| render_transfer(&moved, dry_run), names)
    }
}

impl MoveArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let (topic, number) = self.which.partition;
        let nodes = if self.replicas.len() == 1 { "node" } else { "the nodes" };
        let effect = format!("move {topic}-{number} to {nodes} {}", ids(&self.replicas));
        let (session, dry_run) = (call.session, self.follow.dry_run);
        call.pass_with(&effect, Risk::Harmless, self.yes, dry_run)?;
        let send = async |client: &AdminClient, dry_run| {
            let (replicas, reason) = (self.replicas.clone(), self.follow.reason.clone());
            client
                .send(
                    &MOVE_REPLICAS,
                    [&topic, &number.to_string()],
                    &MoveReplicasRequest { replicas, dry_run, reason },
                )
                .await
        };
        let view = if dry_run {
            send(&client, true).await?
        } else {
            start_moves(&client, session.console, &effect, self.yes, send).await?
        };
        conclude(view, &client, &self.follow, &call.common, session).await
    }
}

fn render_transfer(moved: &TransferLeaderAnswer, dry_run: bool) -> String {
    let change = &moved.change;
    let verb = if dry_run { "would lead" } else { "leads" };
    let before = known(change.from, |id| format!("node {id}"));
    let note = if moved.message.is_empty() { String::new() } else { format!(" ({})", moved.message) };
    format!("{}-{}: node {} {verb}, before: {before}{note}\n", change.topic, change.partition, change.to)
}

/// Renders partitions. The column by which the user has sorted them is never left out.
pub(crate) fn list(partitions: &[PartitionView], sort: Option<Sort>, width: Option<u16>) -> String {
    let rank = |column, usual| if sort == Some(column) { 0 } else { usual };
    let columns = [
        text("PARTITION", 0),
        text("STATE", 0),
        number("LEADER", 0),
        text("REPLICAS", 2),
        text("IN SYNC", 1),
        number("LAG", rank(Sort::Lag, 2)),
        number("FOR", 3),
        number("BYTES", rank(Sort::Bytes, 3)),
        number("BYTES/S", rank(Sort::Rate, 4)),
        number("START", 5),
        number("END", 5),
        number("EPOCH", 6),
    ];
    let rows = partitions.iter().map(|p| {
        // A dead replica of an idle partition lacks nothing, but it has not caught up.
        let is_shown = |lag: &u64| *lag > 0 || p.replicas.iter().all(|node| p.isr.contains(node));
        vec![
            format!("{}-{}", p.topic, p.partition),
            p.state.in_words().to_owned(),
            known(p.leader, |id| id.to_string()),
            ids(&p.replicas),
            ids(&p.isr),
            known(p.max_lag_bytes.filter(is_shown), bytes),
            known(p.max_lag_ms.filter(is_shown), |ms| duration(ms / 1000)),
            known(p.bytes, bytes),
            known(p.bytes_per_second, |rate| bytes(whole(rate))),
            known(p.log_start_offset, |offset| offset.to_string()),
            known(p.high_watermark, |offset| offset.to_string()),
            known(p.leader_epoch, |epoch| epoch.to_string()),
        ]
    });
    render(&columns, rows, width)
}

fn describe(p: &PartitionView, down: &[i32], width: Option<u16>) -> String {
    let mut lines = vec![
        ("Partition", format!("{}-{}", p.topic, p.partition)),
        ("State", p.state.in_words().to_owned()),
        ("Leader", known(p.leader, |id| format!("node {id}"))),
        ("Epoch", known(p.leader_epoch, |epoch| epoch.to_string())),
        ("Replicas", ids(&p.replicas)),
        ("In sync", format!("{} (at least {} for acks=all)", ids(&p.isr), p.min_isr)),
    ];
    let read_replicas: Vec<i32> = p.read_replicas().map(|replica| replica.node_id).collect();
    if !read_replicas.is_empty() {
        lines.push(("Read replicas", ids(&read_replicas)));
    }
    if !p.adding.is_empty() || !p.removing.is_empty() {
        lines.push(("Moving", format!("adding {}, removing {}", ids(&p.adding), ids(&p.removing))));
    }
    lines.extend([
        (
            "Offsets",
            format!(
                "{} to {}",
                known(p.log_start_offset, |o| o.to_string()),
                known(p.high_watermark, |o| o.to_string())
            ),
        ),
        ("Bytes", known(p.bytes, bytes)),
        (
            "Appended",
            known(p.records_per_second.zip(p.bytes_per_second), |(records, size)| {
                format!("{} records/s, {}/s", grouped(whole(records)), bytes(whole(size)))
            }),
        ),
    ]);
    if let Some(uncompacted) = p.uncompacted_bytes {
        lines.push(("Compacted", format!("all but {}", bytes(uncompacted))));
    }
    lines.push(("Scrubbed", known(p.scrubbed_at_ms, time::moment)));
    if let Some(difference) = &p.difference {
        let Difference { from_offset, end_offset, is_decided, .. } = *difference;
        let then = if is_decided {
            "replicas that differ from the majority are treated as corrupt and rebuilt"
        } else {
            "all copies are kept until you choose one"
        };
        let who = difference.in_words();
        lines.push((
            "Difference",
            format!("{who}, first between offsets {from_offset} and {end_offset}; {then}"),
        ));
    }
    if let Some(recovered) = &p.recovered {
        let Recovered { at_ms, from, end_offset } = recovered;
        let at = time::moment(*at_ms);
        lines.push((
            "Recovered",
            format!("{at} from node {from}; records acknowledged after {end_offset} are lost"),
        ));
    }
    let followers = p.raft.as_ref().map(|view| format!("\n{}", raft::followers(view, down, width)));
    facts(&lines) + &followers.unwrap_or_default()
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::support::table::at_each_width;

    pub(crate) fn partitions() -> Vec<PartitionView> {
        let lagging: PartitionView = serde_json::from_value(serde_json::json!({
            "topic": "orders", "partition": 0, "state": "under_replicated", "leader": 1, "leader_epoch": 7,
            "replicas": [1, 2, 3], "isr": [1, 2], "adding": [4], "min_isr": 2, "high_watermark": "9007199254740993",
            "log_start_offset": "5", "bytes": "5368709120", "records_per_second": 1200.0,
            "bytes_per_second": 1_048_576.0, "max_lag_bytes": "10485760", "max_lag_ms": 61_000,
            "raft": raft::tests::group()
        }))
        .unwrap();
        let leaderless: PartitionView = serde_json::from_value(serde_json::json!({
            "topic": "orders", "partition": 1, "state": "leaderless", "leader": null, "replicas": [3, 1, 2],
            "isr": [], "min_isr": 2
        }))
        .unwrap();
        vec![lagging, leaderless]
    }

    #[test]
    fn the_list_fits_80_columns_and_wide_shows_all() {
        let mut by_state = partitions();
        worst_first(&mut by_state);
        insta::assert_snapshot!("partition_list", at_each_width(|width| list(&by_state, None, width)));
        assert!(list(&by_state, Some(Sort::Bytes), Some(40)).contains("BYTES"));
    }

    #[test]
    fn a_partition_is_described_with_its_followers() {
        insta::assert_snapshot!(
            "partition_describe",
            at_each_width(|width| describe(&partitions()[0], &[], width))
        );
        insta::assert_snapshot!("partition_describe_leaderless", describe(&partitions()[1], &[], Some(80)));
    }
}
