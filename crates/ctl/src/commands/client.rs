//! `client`: lists Kafka clients and their connections.

use std::net::IpAddr;

use chronik_admin_types::v1::{ClientActivity, ConnectionInfo, ConnectionList, LIST_CONNECTIONS};
use chronik_common::admin::command::{CommandError, Report, node_id};
use chronik_util::CommandLine;
use chronik_util::units::{bytes, duration, grouped};
use clap::{Args, Subcommand, ValueEnum};
use serde::Serialize;

use crate::commands::traffic::Excerpt;
use crate::support::call::{Call, help_end};
use crate::support::table::{Column, known, missing, number, prose, quantity, render, text, word};
use crate::support::{client_metrics, completion, truncation, vitals};

/// The subcommands for clients.
#[derive(Debug, Clone, Subcommand)]
pub enum ClientCommand {
    /// List open Kafka connections, and the rates, errors and diagnoses of recent clients
    List(ListArgs),
}

/// The order of connections.
#[derive(Debug, Clone, Copy, ValueEnum, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum SortKey {
    /// Most bytes in both directions first
    Traffic,
    /// Most bytes from the client first
    In,
    /// Most bytes to the client first
    Out,
    /// Most requests first
    Requests,
    /// Oldest first
    Age,
    /// Longest without a request first
    Idle,
    /// Longest reported time to produce or to commit first
    Latency,
    /// Consumers that report the least idle time first
    Busy,
    /// By client id
    Client,
    /// By node and address
    Node,
}

/// The arguments of `client list`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "client list",
    "client list --node 2 --sort out --limit 10",
    "client list --software kafka-python -o wide",
]))]
pub struct ListArgs {
    /// Only connections to this node
    #[arg(long, value_name = "ID", value_parser = node_id(), add = completion::nodes())]
    pub node: Option<i32>,

    /// Only connections to this listener
    #[arg(long, value_name = "NAME")]
    pub listener: Option<String>,

    /// Only connections from this IP address
    #[arg(long = "ip", value_name = "ADDRESS")]
    pub host: Option<IpAddr>,

    /// Only principals that contain this text
    #[arg(long, value_name = "TEXT")]
    pub principal: Option<String>,

    /// Only client ids that contain this text
    #[arg(long, value_name = "TEXT")]
    pub client_id: Option<String>,

    /// Only software whose name and version contain this text
    #[arg(long, value_name = "TEXT")]
    pub software: Option<String>,

    /// Order of the list
    #[arg(long, value_name = "KEY", value_enum, ignore_case = true, default_value = "traffic")]
    pub sort: SortKey,

    /// Show at most this many connections
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub limit: u32,
}

#[derive(Serialize)]
struct Listing<'a> {
    #[serde(flatten)]
    connections: &'a ConnectionList,
    #[serde(skip_serializing_if = "Option::is_none")]
    vitals: Option<&'a ClientActivity>,
}

impl ClientCommand {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let Self::List(args) = self;
        // Traffic is counted by node and client id, so the other filters cannot apply to it.
        let has_traffic =
            [&args.listener, &args.principal, &args.software] == [&None; 3] && args.host.is_none();
        let mut traffic_query = vec![("client_id", args.client_id.clone().unwrap_or_default())];
        traffic_query.extend(args.node.map(|id| ("node", id.to_string())));
        let query = [
            ("node", args.node.map(|id| id.to_string())),
            ("listener", args.listener),
            ("host", args.host.map(|host| host.to_string())),
            ("principal", args.principal),
            ("client_id", args.client_id),
            ("software", args.software),
            ("sort", Some(word(args.sort))),
            ("limit", Some(args.limit.to_string())),
        ];
        let query: Vec<_> = query.into_iter().filter_map(|(name, value)| Some((name, value?))).collect();
        let client = call.client()?;
        let list = client.fetch_current(&LIST_CONNECTIONS, [], &query).await?;
        let exit_code = truncation::check_names(call, list.connections.len(), list.total);
        let traffic =
            if has_traffic { Excerpt::fetch(&client, call, traffic_query).await } else { Excerpt::default() };
        let vitals = match vitals_query(query) {
            Some(query) => vitals::fetch_optional(call, &client, &query).await,
            None => None,
        };
        let recent = |width| {
            let list = &vitals.clone()?.by_application();
            let first = list.clients.first()?;
            let why = CommandLine::new("why client").operand(first.name()).to_string();
            let next = first.diagnoses.first().map(|_| call.next("\nTo see the cause and the remedy", &why));
            let (period, table) = (vitals::period(list), vitals::table(list, width));
            Some(format!("\nClients in {period}:\n{table}{}", next.unwrap_or_default()))
        };
        let names = || list.connections.iter().map(|it| it.address.clone()).collect();
        let table = |width| table(&list, width) + &traffic.render(width) + &recent(width).unwrap_or_default();
        let listing = Listing { connections: &list, vitals: vitals.as_ref() };
        Ok(call.report("ClientConnections", &listing, table, names)?.with_exit_code(exit_code))
    }
}

/// Converts a query for connections. `None` if it names a listener, by which vital signs are not counted.
fn vitals_query(connections: Vec<(&str, String)>) -> Option<Vec<(&str, String)>> {
    let convert = |(name, value)| match name {
        "listener" => None,
        "host" => Some(("name", value)),
        _ => Some((name, value)),
    };
    connections.into_iter().filter(|(name, _)| *name != "sort").map(convert).collect()
}

const TABLE: [Column; 11] = [
    prose("CLIENT ID", 0),
    number("NODE", 0),
    text("ADDRESS", 0),
    text("LISTENER", 6),
    text("PRINCIPAL", 2),
    prose("SOFTWARE", 1),
    number("AGE", 4),
    number("IDLE", 3),
    quantity("REQUESTS", 5),
    number("IN", 0),
    number("OUT", 0),
];

fn table(list: &ConnectionList, width: Option<u16>) -> String {
    let cell = |name: Option<&String>| known(name, String::clone);
    let row = |connection: &ConnectionInfo| {
        vec![
            cell(connection.client_id.as_ref()),
            connection.node_id.to_string(),
            connection.address.clone(),
            connection.listener.clone(),
            cell(connection.principal.as_ref()),
            cell(connection.software().as_ref()),
            duration(connection.age_ms / 1000),
            duration(connection.idle_ms / 1000),
            connection.requests.to_string(),
            bytes(connection.bytes_in),
            bytes(connection.bytes_out),
        ]
    };
    let rows = list.connections.iter().map(row);
    let table = match &*list.connections {
        [] => "No matching connections.\n".to_owned(),
        _ => render(&TABLE, rows, width),
    };
    let more = match list.connections.len() as u64 {
        shown if shown >= list.total => String::new(),
        shown => format!(
            "\n{} of {} are shown; use a filter or a higher --limit.\n",
            grouped(shown),
            grouped(list.total)
        ),
    };
    let reason = "they are down or run an older version, and their connections are missing.";
    table
        + &client_metrics::tables(&list.connections, width)
        + &more
        + &missing(&list.missing_nodes, reason, width)
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::support::table::at_each_width;

    #[test]
    fn the_client_list_escapes_names_and_says_what_is_missing() {
        let connection = |client_id: &str, software: &str| ConnectionInfo {
            node_id: 1,
            listener: "default".into(),
            address: "10.0.3.17:51234".into(),
            principal: Some("User:billing".into()),
            client_id: Some(client_id.into()),
            software_name: Some(software.into()),
            software_version: Some("2.6.1".into()),
            age_ms: 7_500_000,
            idle_ms: 1200,
            requests: 120_345,
            bytes_in: 5 << 30,
            bytes_out: 3 << 20,
            ..ConnectionInfo::default()
        };
        let connections = [
            connection("billing-1", "librdkafka"),
            connection("a\x1b[2J\nb", "\x07"),
            connection(&"x".repeat(60), "kafka-python"),
        ];
        let connections = connections.into();
        let list = ConnectionList { connections, total: 1200, missing_nodes: vec![3] };
        let shown = at_each_width(|width| table(&list, width));
        assert!(!shown.contains(['\x1b', '\x07']));
        insta::assert_snapshot!("client_list", shown);
    }
}
