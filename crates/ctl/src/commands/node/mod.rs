//! `node`: shows the nodes of the cluster, and moves leaderships off a node.

mod can_stop;
mod drain;
mod list;
mod replace;
pub(crate) mod restart_plan;
mod scale_down;
pub(crate) mod settings;

use chronik_admin_types::v1::{DESCRIBE_NODE, NodeView};
use chronik_common::admin::command::{AddNodeArgs, CommandError, RemoveNodeArgs, Report, node_id};
use chronik_util::units::{bytes, duration, grouped};
use clap::{Args, Subcommand};
use serde::Serialize;

use self::can_stop::CanStopArgs;
use self::drain::{DrainArgs, UndrainArgs};
use self::list::{ListArgs, state};
use self::replace::ReplaceArgs;
use self::scale_down::ScaleDownArgs;
use crate::commands::cluster::{ClusterCommand, WithDryRun};
use crate::commands::traffic::Excerpt;
use crate::support::call::{Call, help_end};
use crate::support::completion;
use crate::support::table::{facts, known, whole, word};

/// The subcommands for nodes.
#[derive(Debug, Clone, Subcommand)]
pub enum NodeCommand {
    /// List the nodes: state, role, leaders, replicas, free disk space, time until the disk is full
    List(ListArgs),
    /// Show everything about one node
    Describe(DescribeArgs),
    /// Invite a node that has not started yet; the same as add-node
    Add(WithDryRun<AddNodeArgs>),
    /// Decommission a node, and wait for completion; the same as remove-node
    Remove(RemoveNodeArgs),
    /// Replace a node that has lost its disk, and wait until its replicas are rebuilt
    ///
    /// Start the node with an empty data directory, before or after this command. With --with, start the new node
    /// instead: the command invites it, and removes the old node once the new one has joined. Exits with 10 if a
    /// partition has no majority without the lost disk.
    Replace(ReplaceArgs),
    /// Check whether nodes or a rack can be stopped now without interrupting clients, and if not, why
    ///
    /// Exits with 0 if it can be stopped, and with 10 if it cannot or the result is unknown. A node that is
    /// already down can be stopped and restarted. The other nodes listed must stay up meanwhile: without any
    /// one of them, the metadata or a partition would have no leader.
    CanStop(CanStopArgs),
    /// Move all leaderships off a node so that it can be stopped; its replicas stay (to decommission it, use
    /// remove-node)
    Drain(DrainArgs),
    /// Let a drained node lead partitions again
    Undrain(UndrainArgs),
    /// Decommission all nodes above an id, one at a time, and wait for completion
    ///
    /// Waits for a running operation first. Does nothing if there is no such node. A dry run shows the plan for the
    /// first removal.
    ScaleDown(ScaleDownArgs),
}

/// The arguments of `node describe`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["node describe 2"]))]
pub struct DescribeArgs {
    /// Id of the node
    #[arg(value_name = "ID", value_parser = node_id(), add = completion::nodes())]
    pub node_id: i32,
}

impl NodeCommand {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        match self {
            Self::List(args) => args.run(call).await,
            Self::Describe(args) => args.run(call).await,
            Self::Add(args) => ClusterCommand::AddNode(args).run(call).await,
            Self::Remove(args) => ClusterCommand::RemoveNode(args).run(call).await,
            Self::CanStop(args) => args.run(call).await,
            Self::Replace(args) => args.run(call).await,
            Self::Drain(args) => args.run(call).await,
            Self::Undrain(args) => args.run(call).await,
            Self::ScaleDown(args) => args.run(call).await,
        }
    }
}

impl DescribeArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let node = client.fetch(&DESCRIBE_NODE, [&self.node_id.to_string()], &[]).await?;
        call.warn_if_stale(&client);
        let body = Body { node: &node };
        let traffic = Excerpt::fetch(&client, call, vec![("node", node.node_id.to_string())]).await;
        let faults = call.node_faults(&client, Some(node.node_id)).await;
        let table = |width| describe(&node) + &faults + &traffic.render(width);
        call.report("Node", &body, table, || vec![node.node_id.to_string()])
    }
}

/// The node has a name of its own in the envelope, because its field `version` would hide that of the envelope.
#[derive(Serialize)]
struct Body<'n> {
    node: &'n NodeView,
}

fn describe(node: &NodeView) -> String {
    let disk = known(node.disk_free_bytes.zip(node.disk_total_bytes), |(free, total)| {
        format!("{} free of {}", bytes(free), bytes(total))
    });
    let memory = known(node.memory_bytes, |taken| match node.memory_total_bytes {
        Some(total) => format!("{} of {}", bytes(taken), bytes(total)),
        None => bytes(taken),
    });
    let produce = known(node.produce_p50_us.zip(node.produce_p99_us), |(p50, p99)| {
        format!("p50 {}, p99 {} in the last minute", milliseconds(p50), milliseconds(p99))
    });
    let p99 = |us| known(us, |us| format!("p99 {} in the last minute", milliseconds(us)));
    facts(&[
        ("Node", node.node_id.to_string()),
        ("State", state(node)),
        ("Role", known(node.role, word)),
        ("Version", node.version.clone()),
        ("Rack", known(node.rack.as_ref(), ToString::to_string)),
        ("Kafka", node.kafka.to_string()),
        ("WAL", node.wal.to_string()),
        ("Raft", node.raft.to_string()),
        ("Admin", known(node.admin.as_ref(), ToString::to_string)),
        ("Leads", format!("{} (preferred leader of {})", node.leaders, node.preferred)),
        ("Holds", format!("{} ({} out of sync)", node.replicas, node.out_of_sync)),
        ("Log", known(node.log_bytes, bytes)),
        ("WAL files", known(node.wal_bytes, bytes)),
        ("Disk", disk),
        ("Memory", memory),
        ("CPU", known(node.cpu_percent, |percent| format!("{percent:.0} % of a core"))),
        ("Cores", known(node.cores, |cores| cores.to_string())),
        ("Uptime", known(node.uptime_seconds, duration)),
        ("Clock", known(node.clock_offset_ms, |ms| format!("{ms:+} ms"))),
        ("Bytes in", known(node.bytes_in_per_second, |rate| format!("{}/s", bytes(whole(rate))))),
        ("Records in", known(node.records_in_per_second, |rate| format!("{}/s", grouped(whole(rate))))),
        ("Bytes out", known(node.bytes_out_per_second, |rate| format!("{}/s", bytes(whole(rate))))),
        ("Produce", produce),
        ("Commit", p99(node.commit_p99_us)),
        ("Flush", p99(node.fsync_p99_us)),
    ])
}

/// `0.9 ms`.
fn milliseconds(us: u64) -> String {
    format!("{}.{} ms", us / 1000, us % 1000 / 100)
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::NodeState;
    use chronik_admin_types::v1::NodeInfo;

    use super::*;
    use crate::support::table::at_each_width;

    pub(crate) fn nodes() -> Vec<NodeView> {
        let one: NodeView = serde_json::from_value(serde_json::json!({
            "node_id": 1, "state": "active", "alive": true, "role": "leader", "kafka": "host1.example.com:9092",
            "wal": "host1.example.com:9291", "raft": "host1.example.com:5001", "admin": "host1.example.com:10001",
            "rack": "a", "version": "3.0.0", "leaders": 12, "replicas": 36, "preferred": 12, "out_of_sync": 0,
            "log_bytes": "5368709120", "wal_bytes": "6442450944", "disk_free_bytes": "53687091200",
            "disk_total_bytes": "107374182400", "memory_bytes": "268435456", "cpu_percent": 12.6,
            "uptime_seconds": 93_600, "clock_offset_ms": 0, "bytes_in_per_second": 1_048_576.5,
            "records_in_per_second": 1024.2, "bytes_out_per_second": 2_097_152.5, "cores": 4,
            "memory_total_bytes": 8_589_934_592_u64, "produce_p50_us": 800, "produce_p99_us": 3100,
            "commit_p99_us": 2100, "fsync_p99_us": 900
        }))
        .unwrap();
        let mut two = NodeView { node_id: 2, drained: true, rack: None, ..one.clone() };
        two.leaders = 0;
        let three = NodeView {
            node_id: 3,
            alive: false,
            state: NodeState::Draining,
            log_bytes: None,
            disk_free_bytes: None,
            memory_bytes: None,
            produce_p99_us: None,
            fsync_p99_us: None,
            disk_full_in_seconds: None,
            cpu_percent: None,
            uptime_seconds: None,
            out_of_sync: 36,
            ..two.clone()
        };
        vec![one, two, three]
    }

    #[test]
    fn the_list_fits_80_columns_and_wide_shows_all() {
        let forecasts = [(Some(500_000), Some(107_374)), (Some(-5), None), (None, None)];
        let forecast = |(node, (disk_growth_bytes_per_second, disk_full_in_seconds))| NodeInfo {
            disk_growth_bytes_per_second,
            ..NodeInfo::new(NodeView { disk_full_in_seconds, ..node })
        };
        let mut nodes: Vec<_> = nodes().into_iter().zip(forecasts).map(forecast).rev().collect();
        list::sort(&mut nodes, list::Sort::FullIn);
        assert_eq!(nodes[0].node.node_id, 1);
        list::sort(&mut nodes, list::Sort::State);
        insta::assert_snapshot!("node_list", at_each_width(|width| list::table(&nodes, None, width)));
    }

    #[test]
    fn a_node_is_described() {
        insta::assert_snapshot!("node_describe", describe(&nodes()[0]));
        insta::assert_snapshot!("node_describe_silent", describe(&nodes()[2]));
    }
}
