//! `traffic`: shows who uses the cluster, the bytes within and between racks, and the settings that would reduce them.

pub(crate) mod usage;

use std::time::Duration;

use chronik_admin_types::ErrorCode::UnknownTopic;
use chronik_admin_types::v1::{
    RACK_TRAFFIC, RackTraffic, TRAFFIC_USAGE, TrafficFlow, TrafficSaving, TrafficUsage, TrafficUsageFilter,
};
use chronik_common::admin::command::{CommandError, Report, node_id};
use chronik_common::admin::{AdminClient, AdminError};
use chronik_util::screen::{hanging, line};
use chronik_util::units::{bytes, grouped};
use clap::Args;
use serde::Serialize;

use self::usage::UsageArgs;
use crate::support::call::{Call, help_end};
use crate::support::table::{Column, known, missing, number, prose, render, text};
use crate::support::{completion, truncation};

/// The highest limit that a node accepts.
const MAX_LIMIT: u32 = 10_000;
/// How many flows another command shows, and how long it waits for them.
const EXCERPT_FLOWS: usize = 10;
const EXCERPT_TIMEOUT: Duration = Duration::from_secs(3);
/// What to do about traffic whose rack is unknown.
pub(crate) const NAME_RACKS: &str = "set broker.rack on every node, and map the clients' addresses: \
     chronikctl config set broker.client_racks=RANGE=RACK,RANGE=RACK";

/// The arguments of `traffic`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["traffic", "traffic --by principal --since 24h", "traffic --prefix payments. --prefix search. --since 7d", "traffic --client-id billing -o json"]))]
pub struct TrafficArgs {
    /// Only this topic
    #[arg(long, value_name = "TOPIC", add = completion::topics())]
    pub topic: Option<String>,

    /// The selection of the usage.
    #[command(flatten)]
    pub usage: UsageArgs,

    /// Only the traffic between racks of the client ids that contain this text
    #[arg(long, value_name = "TEXT", conflicts_with_all = UsageArgs::IDS)]
    pub client_id: Option<String>,

    /// Only the traffic between racks of this node with its clients, and what it sends to other nodes
    #[arg(long, value_name = "ID", conflicts_with_all = UsageArgs::IDS, value_parser = node_id(), add = completion::nodes())]
    pub node: Option<i32>,

    /// Show at most this many rows, flows and savings
    #[arg(long, value_name = "N", default_value_t = 20, value_parser = clap::value_parser!(u32).range(1..=i64::from(MAX_LIMIT)))]
    pub limit: u32,
}

impl TrafficArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let (client, filter) = (call.client()?, self.usage.filter(self.topic.clone(), self.limit)?);
        if self.usage.is_given() {
            return usage::run(call, &client, &filter).await;
        }
        let has_usage = self.node.is_none() && self.client_id.is_none();
        let query = [
            ("node", self.node.map(|id| id.to_string())),
            ("topic", self.topic),
            ("client_id", self.client_id),
            // The response has no total of the savings, so a further one shows that some are omitted.
            ("limit", Some((self.limit + 1).min(MAX_LIMIT).to_string())),
        ];
        let query: Vec<_> = query.into_iter().filter_map(|(name, value)| Some((name, value?))).collect();
        let mut traffic = match client.fetch_current(&RACK_TRAFFIC, [], &query).await {
            // The history still has a deleted topic.
            Err(AdminError::Refused { problem, .. })
                if problem.code == UnknownTopic && has_usage && is_recorded(&client, &filter).await? =>
            {
                return usage::run(call, &client, &filter).await;
            }
            response => response?,
        };
        let note = truncate(&mut traffic, self.limit as usize);
        let mut usage = None;
        if has_usage {
            match client.fetch_current(&TRAFFIC_USAGE, [], &filter.query()).await {
                Ok(found) => usage = Some(found),
                Err(error) => call.note(&format!("The usage by topic is unknown: {error}")),
            }
        }
        let table = |width| {
            let usage = usage.as_ref().map_or_default(|usage| usage::table(usage, width) + "\n");
            usage + &tables(&traffic, width)
        };
        let body = WithUsage { traffic: &traffic, usage: usage.as_ref() };
        let report = call.report("RackTraffic", &body, table, || traffic.racks.clone())?;
        Ok(truncation::with_note(report, note, call))
    }
}

async fn is_recorded(client: &AdminClient, filter: &TrafficUsageFilter) -> Result<bool, AdminError> {
    Ok(client.fetch_current(&TRAFFIC_USAGE, [], &filter.query()).await?.total > 0)
}

#[derive(Serialize)]
struct WithUsage<'a> {
    #[serde(flatten)]
    traffic: &'a RackTraffic,
    #[serde(skip_serializing_if = "Option::is_none")]
    usage: Option<&'a TrafficUsage>,
}

/// Keeps the largest flows and savings. Returns a note if that omits savings.
fn truncate(traffic: &mut RackTraffic, limit: usize) -> Option<String> {
    let has_more = traffic.savings.len() > limit;
    traffic.flows.truncate(limit);
    traffic.savings.truncate(limit);
    has_more.then(|| "Smaller savings are omitted; raise --limit to see them.".to_owned())
}

/// The largest flows between racks, at the end of another command's table.
#[derive(Default)]
pub(crate) struct Excerpt(RackTraffic);

impl Excerpt {
    /// Empty if a script reads the output, or if the request fails.
    pub(crate) async fn fetch(client: &AdminClient, call: &Call<'_>, mut query: Vec<(&str, String)>) -> Self {
        if !call.common.output.is_for_people() {
            return Self::default();
        }
        query.push(("limit", EXCERPT_FLOWS.to_string()));
        let response =
            tokio::time::timeout(EXCERPT_TIMEOUT, client.fetch_current(&RACK_TRAFFIC, [], &query)).await;
        Self(response.ok().and_then(Result::ok).unwrap_or_default())
    }

    pub(crate) fn render(&self, width: Option<u16>) -> String {
        if self.0.flows.is_empty() {
            String::new()
        } else {
            flows(&self.0, width) + &missing_nodes(&self.0, width)
        }
    }
}

/// The rate of the pairs whose racks differ (`Some(true)`), are the same, or are unknown (`None`).
pub(crate) fn total(traffic: &RackTraffic, crosses_racks: Option<bool>) -> u64 {
    let pairs = traffic.pairs.iter().filter(|pair| pair.path.crosses_racks() == crosses_racks);
    pairs.map(|pair| pair.bytes_per_second).fold(0, u64::saturating_add)
}

pub(crate) fn describe(saving: &TrafficSaving) -> String {
    format!("{}/s of {} is avoidable: {}", bytes(saving.bytes_per_second), saving.topic, saving.cause)
}

const COLUMNS: [Column; 7] = [
    text("FROM", 0),
    text("TO", 0),
    text("KIND", 0),
    number("RATE", 0),
    number("TOTAL", 1),
    prose("TOPIC", 0),
    prose("CLIENT ID", 0),
];
/// The columns that a sum has.
const PAIR_COLUMNS: usize = 5;

fn table(flows: &[TrafficFlow], columns: &[Column], width: Option<u16>) -> String {
    let row = |flow @ TrafficFlow { path, .. }: &TrafficFlow| {
        let [from, to] =
            [&path.from_rack, &path.to_rack].map(|rack| rack.as_deref().unwrap_or("(unknown)").to_owned());
        let [topic, client] = [&path.topic, &path.client_id].map(|name| known(name.as_ref(), String::clone));
        let rate = format!("{}/s", bytes(flow.bytes_per_second));
        [from, to, path.kind.name().into(), rate, bytes(flow.bytes), topic, client][..columns.len()].to_vec()
    };
    render(columns, flows.iter().map(row), width)
}

fn flows(traffic: &RackTraffic, width: Option<u16>) -> String {
    let selection = match traffic.flows.len() as u64 {
        0 => return String::new(),
        shown if shown < traffic.total => {
            format!(", the largest {shown} of {} flows", grouped(traffic.total))
        }
        _ => String::new(),
    };
    format!("\nTraffic between racks{selection}:\n{}", table(&traffic.flows, &COLUMNS, width))
}

fn missing_nodes(traffic: &RackTraffic, width: Option<u16>) -> String {
    missing(
        &traffic.missing_nodes,
        "they are down or run an older version, and their traffic is missing.",
        width,
    )
}

fn tables(traffic: &RackTraffic, width: Option<u16>) -> String {
    if traffic.racks.is_empty() {
        return "No traffic between racks is counted, because no node sets broker.rack.\n".into();
    }
    if traffic.pairs.is_empty() {
        return format!("No matching traffic.\n{}", missing_nodes(traffic, width));
    }
    let mut out = String::new();
    let [between, within, unknown] =
        [Some(true), Some(false), None].map(|which| bytes(total(traffic, which)));
    line(
        &mut out,
        format_args!("Between racks: {between}/s. Within racks: {within}/s. Unknown: {unknown}/s."),
    );
    if total(traffic, None) > 0 {
        hanging(&mut out, "  to do: ", NAME_RACKS, width);
    }
    out.push('\n');
    out += &table(&traffic.pairs, &COLUMNS[..PAIR_COLUMNS], width);
    out += &flows(traffic, width);
    for saving in &traffic.savings {
        out.push('\n');
        hanging(&mut out, "", &describe(saving), width);
        hanging(&mut out, "  to do: ", &saving.remedy, width);
    }
    out + &missing_nodes(traffic, width)
}

#[cfg(test)]
pub(crate) mod tests {
    use serde_json::json;

    use super::*;
    use crate::support::table::at_each_width;

    pub(crate) fn sample() -> RackTraffic {
        let flow = |to: Option<&str>| {
            json!({"kind": "fetch", "from_rack": "a", "to_rack": to, "topic": "orders", "client_id": "shop\x1b[2J",
                "bytes": 900 << 20, "bytes_per_second": 2 << 20})
        };
        let saving = json!({"topic": "orders", "bytes_per_second": 2 << 20, "setting": "client.rack=b",
            "cause": "consumers in b (\"shop\") fetch it from other racks",
            "remedy": "set client.rack=b in these consumers"});
        let pairs = [Some("b"), Some("a"), None].map(flow);
        let traffic = json!({"racks": ["a", "b"], "pairs": pairs, "flows": [flow(Some("b"))], "total": 4,
            "savings": [saving], "missing_nodes": [3]});
        serde_json::from_value(traffic).unwrap()
    }

    #[test]
    fn the_tables_escape_names_and_say_what_is_unknown() {
        let shown = at_each_width(|width| tables(&sample(), width));
        assert!(!shown.contains('\x1b'));
        insta::assert_snapshot!("traffic", tables(&sample(), Some(80)));
    }

    #[test]
    fn omitted_savings_have_a_note() {
        let mut traffic = sample();
        assert_eq!(truncate(&mut traffic, 1), None);
        traffic.savings.extend(sample().savings);
        assert!(truncate(&mut traffic, 1).is_some());
        assert_eq!(traffic, sample());
    }
}
