//! `node list`.

use std::cmp::Reverse;

use chronik_admin_types::NodeState;
use chronik_admin_types::v1::{LIST_NODES, NodeInfo, NodeView};
use chronik_common::admin::command::{CommandError, Report};
use chronik_util::units::{bytes, duration};
use clap::{Args, ValueEnum};

use crate::support::call::{Call, help_end};
use crate::support::pattern::MatchArgs;
use crate::support::table::{Column, known, number, quantity, render, text, whole, word};

/// One hour of measurements supports no forecast beyond so many days.
const MAX_FORECAST_DAYS: u64 = 60;

/// The arguments of `node list`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["node list", "node list -o wide", "node list --match 'east-*' --sort full-in"]))]
#[command(mut_arg("patterns", |arg| arg.help("Only nodes whose id, rack or Kafka host matches; * stands for any text; may be repeated")))]
pub struct ListArgs {
    /// The patterns of ids, racks or hosts.
    #[command(flatten)]
    pub matching: MatchArgs,

    /// Sort by this column, the worst or busiest node first. By default, tables list nodes that are down first
    #[arg(long, value_enum, ignore_case = true)]
    pub sort: Option<Sort>,
}

/// The order of a list of nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Sort {
    Id,
    State,
    Rack,
    Leaders,
    Replicas,
    Log,
    DiskFree,
    FullIn,
    Memory,
    Cpu,
}

impl ListArgs {
    pub(super) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let client = call.client()?;
        let mut listed = client.fetch(&LIST_NODES, [], &[]).await?;
        call.warn_if_stale(&client);
        listed.nodes.retain(|NodeInfo { node, .. }| {
            let names = [node.node_id.to_string(), node.kafka.host.clone(), node.kafka.to_string()];
            names.iter().chain(&node.rack).any(|name| self.matching.matches(name))
        });
        let usual = if call.common.output.is_for_people() { Sort::State } else { Sort::Id };
        sort(&mut listed.nodes, self.sort.unwrap_or(usual));
        let names = || listed.nodes.iter().map(|it| it.node.node_id.to_string()).collect();
        let faults = call.node_faults(&client, None).await;
        let table = |width| match &*listed.nodes {
            [] if self.matching.is_given() => self.matching.no_match("node"),
            nodes => table(nodes, self.sort, width) + &faults,
        };
        call.report("Nodes", &listed, table, names)
    }
}

/// Unknown figures come last.
pub(super) fn sort(nodes: &mut [NodeInfo], order: Sort) {
    nodes.sort_by_key(|it| it.node.node_id);
    match order {
        Sort::Id => {}
        Sort::State => nodes.sort_by_key(|it| !is_lost(&it.node)),
        Sort::Rack => nodes.sort_by_key(|it| it.node.rack.clone()),
        Sort::Leaders => nodes.sort_by_key(|it| Reverse(it.node.leaders)),
        Sort::Replicas => nodes.sort_by_key(|it| Reverse(it.node.replicas)),
        Sort::Log => nodes.sort_by_key(|it| Reverse(it.node.log_bytes)),
        Sort::DiskFree => nodes.sort_by_key(|it| it.node.disk_free_bytes.unwrap_or(u64::MAX)),
        Sort::FullIn => nodes.sort_by_key(|it| it.node.disk_full_in_seconds.unwrap_or(u64::MAX)),
        Sort::Memory => nodes.sort_by_key(|it| Reverse(it.node.memory_bytes)),
        Sort::Cpu => nodes.sort_by_key(|it| Reverse(it.node.cpu_percent.map(whole))),
    }
}

/// The sorted column is shown at every width.
fn columns(order: Option<Sort>) -> [Column; 15] {
    let rank = |column, usual| if order == Some(column) { 0 } else { usual };
    [
        number("ID", 0),
        text("STATE", 0),
        text("ROLE", 3),
        quantity("LEADERS", 1),
        quantity("REPLICAS", 1),
        quantity("OUT OF SYNC", 1),
        number("LOG", rank(Sort::Log, 4)),
        number("DISK FREE", rank(Sort::DiskFree, 2)),
        number("FULL IN", rank(Sort::FullIn, 2)),
        number("MEMORY", rank(Sort::Memory, 5)),
        number("CPU", rank(Sort::Cpu, 3)),
        number("UP", 7),
        text("RACK", rank(Sort::Rack, 5)),
        text("VERSION", 4),
        text("KAFKA", 6),
    ]
}

pub(super) fn table(nodes: &[NodeInfo], order: Option<Sort>, width: Option<u16>) -> String {
    let rows = nodes.iter().map(|forecast @ NodeInfo { node, .. }| {
        vec![
            node.node_id.to_string(),
            state(node),
            known(node.role, word),
            node.leaders.to_string(),
            node.replicas.to_string(),
            node.out_of_sync.to_string(),
            known(node.log_bytes, bytes),
            known(node.disk_free_bytes, bytes),
            full_in(forecast),
            known(node.memory_bytes, bytes),
            known(node.cpu_percent, |percent| format!("{percent:.0} %")),
            known(node.uptime_seconds, duration),
            known(node.rack.as_ref(), ToString::to_string),
            node.version.clone(),
            node.kafka.to_string(),
        ]
    });
    render(&columns(order), rows, width)
}

/// Returns the state of a node in words, the worst first.
pub(super) fn state(node: &NodeView) -> String {
    let words = [
        (is_lost(node), "DOWN"),
        (node.state == NodeState::Invited, "invited"),
        (node.state == NodeState::Draining, "removing"),
        (node.drained, "drained"),
    ];
    let words: Vec<_> = words.into_iter().filter_map(|(is_true, word)| is_true.then_some(word)).collect();
    if words.is_empty() { "up".to_owned() } else { words.join(", ") }
}

/// Whether the other nodes have lost contact with the node. A node that never started is not lost.
fn is_lost(node: &NodeView) -> bool {
    !node.alive && node.state != NodeState::Invited
}

fn full_in(forecast: &NodeInfo) -> String {
    const HOUR: u64 = 3600;
    const DAY: u64 = 24 * HOUR;
    known(forecast.disk_growth_bytes_per_second, |_| {
        match forecast.node.disk_full_in_seconds.unwrap_or(u64::MAX) {
            seconds if seconds < 2 * HOUR => format!("{} min", seconds / 60),
            seconds if seconds < 2 * DAY => format!("{} h", seconds / HOUR),
            seconds if seconds <= MAX_FORECAST_DAYS * DAY => format!("{} d", seconds / DAY),
            _ => format!(">{MAX_FORECAST_DAYS} d"),
        }
    })
}
