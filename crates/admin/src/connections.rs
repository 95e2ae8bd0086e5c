//! Lists the open connections of Kafka clients on all nodes. Each node filters, sorts and limits its own, and the
//! node that got the request merges the results.

use std::cmp::Ordering;
use std::net::IpAddr;

use axum::Json;
use axum::extract::rejection::QueryRejection;
use axum::extract::{Query, State};
use axum::http::{Method, Uri};
use chronik_admin_types::ErrorCode::UnknownNode;
use chronik_admin_types::Problem;
use chronik_admin_types::v1::{ClientMetrics, ConnectionInfo, ConnectionList, LIST_CONNECTIONS};
use chronik_kafka::ConnectionStats;
use chronik_kafka::telemetry::Figure;
use serde::Deserialize;

use super::api_error::ApiError;
use super::forward::{Call, gather};
use super::route::{Backend, LIMIT, Route};
use super::{bound, filter};

const DEFAULT_LIMIT: usize = 1000;
const PARAMETERS: &[(&str, &str)] = &[
    ("node", "only connections to this node"),
    ("listener", "only connections to the listener of this name"),
    ("host", "only connections from this IP address"),
    ("principal", "a substring of the principal"),
    ("client_id", "a substring of the client id"),
    ("software", "a substring of the software's name and version, separated by a blank"),
    ("group", "only connections over which a consumer of this group pushes its metrics"),
    (
        "sort",
        "traffic (default), in, out, requests, age, idle, latency or busy, descending; client or node, ascending",
    ),
    LIMIT,
];

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Filter {
    node: Option<i32>,
    listener: Option<String>,
    host: Option<IpAddr>,
    principal: Option<String>,
    client_id: Option<String>,
    software: Option<String>,
    group: Option<String>,
    #[serde(default)]
    sort: SortKey,
    limit: Option<usize>,
}

#[derive(Debug, Clone, Copy, Default, Deserialize)]
#[serde(rename_all = "lowercase")]
enum SortKey {
    #[default]
    Traffic,
    In,
    Out,
    Requests,
    Age,
    Idle,
    Latency,
    Busy,
    Client,
    Node,
}

impl SortKey {
    fn compare(self, a: &ConnectionInfo, b: &ConnectionInfo) -> Ordering {
        let reported = |key: fn(&ClientMetrics) -> Option<f64>| {
            let [a, b] = [a, b].map(|it| it.metrics.as_ref().and_then(key).unwrap_or(f64::MIN));
            b.total_cmp(&a)
        };
        let descending = |key: fn(&ConnectionInfo) -> u64| key(b).cmp(&key(a));
        let order = match self {
            Self::Traffic => descending(|c| c.bytes_in.saturating_add(c.bytes_out)),
            Self::In => descending(|c| c.bytes_in),
            Self::Out => descending(|c| c.bytes_out),
            Self::Requests => descending(|c| c.requests),
            Self::Age => descending(|c| c.age_ms),
            Self::Idle => descending(|c| c.idle_ms),
            Self::Latency => reported(|metrics| {
                let parts = [Figure::QueueTime, Figure::ProduceLatency, Figure::CommitLatency];
                parts.iter().filter_map(|part| metrics.values.get(part.name()).copied()).reduce(|a, b| a + b)
            }),
            Self::Busy => reported(|metrics| Some(1.0 - metrics.values.get(Figure::PollIdleRatio.name())?)),
            Self::Client => a.client_id.cmp(&b.client_id),
            Self::Node => Ordering::Equal,
        };
        order.then_with(|| (a.node_id, &a.address).cmp(&(b.node_id, &b.address)))
    }
}

impl Filter {
    fn includes(&self, node: i32) -> bool {
        self.node.is_none_or(|wanted| wanted == node)
    }

    /// Returns the description of a connection, if it matches.
    fn select(&self, node_id: i32, stats: &ConnectionStats) -> Option<ConnectionInfo> {
        let contains = |text: Option<&str>, part: Option<&str>| {
            part.is_none_or(|part| text.is_some_and(|text| text.contains(part)))
        };
        let is_match = self.includes(node_id)
            && bound::is_allowed(|view| view.is_own_client(stats.principal()))
            && self.listener.as_ref().is_none_or(|name| name.eq_ignore_ascii_case(stats.listener()))
            && self.host.is_none_or(|host| host.to_canonical() == stats.peer().ip())
            && contains(stats.principal(), self.principal.as_deref())
            && contains(stats.client_id(), self.client_id.as_deref());
        let connection = is_match.then(|| describe(node_id, stats))?;
        let metrics = stats.client_report().map(|(report, age)| ClientMetrics {
            age_ms: age.as_millis() as u64,
            values: report
                .figures
                .values()
                .map(|(figure, value)| (figure.name().to_owned(), value))
                .collect(),
            group: report.group,
        });
        let is_match = contains(connection.software().as_deref(), self.software.as_deref())
            && (self.group.is_none() || metrics.as_ref().is_some_and(|metrics| metrics.group == self.group));
        is_match.then_some(ConnectionInfo { metrics, ..connection })
    }
}

fn describe(node_id: i32, stats: &ConnectionStats) -> ConnectionInfo {
    let (name, version) = stats.software().unzip();
    ConnectionInfo {
        node_id,
        listener: stats.listener().to_owned(),
        address: stats.peer().to_string(),
        principal: stats.principal().map(str::to_owned),
        client_id: stats.client_id().map(str::to_owned),
        software_name: name.map(str::to_owned),
        software_version: version.map(str::to_owned),
        idle_ms: stats.idle().as_millis() as u64,
        age_ms: stats.age().as_millis() as u64,
        requests: stats.requests(),
        bytes_in: stats.received_bytes(),
        bytes_out: stats.sent_bytes(),
        ..ConnectionInfo::default()
    }
}

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read("nodes", &LIST_CONNECTIONS)
            .summary("List the open connections of Kafka clients on all nodes.")
            .query(PARAMETERS)
            .handler(list_connections),
    ]
}

async fn list_connections(
    State(backend): Backend,
    filter: Result<Query<Filter>, QueryRejection>,
    method: Method,
    uri: Uri,
) -> Result<Json<ConnectionList>, ApiError> {
    let filter = filter::read(filter, PARAMETERS, |filter| filter.limit)?;
    if let Some(id) = filter.node.filter(|id| backend.members_alive().iter().all(|(member, _)| member != id))
    {
        let detail = format!("no member of the cluster has the id {id}");
        return Err(Problem::new(404, UnknownNode, "Not Found", detail, "see chronikctl node list").into());
    }
    let mut gathered = gather::<ConnectionList>(&*backend, Call::new(&method, &uri)).await;
    let me = backend.node_id();
    let mut connections: Vec<_> =
        backend.connections().iter().filter_map(|stats| filter.select(me, stats)).collect();
    let mut total = connections.len() as u64;
    for (_, of_node) in gathered.responses {
        total = total.saturating_add(of_node.total);
        connections.extend(of_node.connections);
    }
    connections.sort_by(|a, b| filter.sort.compare(a, b));
    connections.truncate(filter.limit.unwrap_or(DEFAULT_LIMIT));
    gathered.missing.retain(|node| filter.includes(*node));
    Ok(Json(ConnectionList { connections, total, missing_nodes: gathered.missing }))
}
