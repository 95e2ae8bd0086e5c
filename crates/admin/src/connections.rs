//! Lists the open connections of Kafka clients on all nodes. Each node filters, sorts and limits its own, and the
//! node that got the request merges the results.

use std::cmp::Ordering;
use std::net::IpAddr;

use chronik_admin_types::v1::{ClientMetrics, ConnectionInfo, ConnectionList, LIST_CONNECTIONS};
use chronik_kafka::ConnectionStats;
use chronik_kafka::telemetry::Figure;
use chronik_node::base::caller::Caller;
use serde::Deserialize;

use crate::api_error::ApiError;
use crate::call::Call;
use crate::filter;
use crate::forward::{Outgoing, gather, require_member};
use crate::route::Route;

const DEFAULT_LIMIT: usize = 1000;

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
    fn select(&self, node_id: i32, stats: &ConnectionStats, caller: &Caller) -> Option<ConnectionInfo> {
        let contains = |text: Option<&str>, part: Option<&str>| {
            part.is_none_or(|part| text.is_some_and(|text| text.contains(part)))
        };
        let is_match = self.includes(node_id)
            && caller.is_allowed(|view| view.is_own_client(stats.principal()))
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
    vec![Route::read(&LIST_CONNECTIONS, list_connections)]
}

async fn list_connections(call: Call, (): ()) -> Result<ConnectionList, ApiError> {
    let filter: Filter = filter::read(&call)?;
    filter::check_limit(filter.limit)?;
    filter.node.map_or(Ok(()), |id| require_member(&call, id))?;
    let mut gathered = gather::<ConnectionList>(&call, Outgoing::of(&call)).await;
    let me = call.context.id();
    let mut connections: Vec<_> = call
        .ports
        .traffic
        .connections()
        .iter()
        .filter_map(|stats| filter.select(me, stats, &call.caller))
        .collect();
    let mut total = connections.len() as u64;
    for (_, of_node) in gathered.responses {
        total = total.saturating_add(of_node.total);
        connections.extend(of_node.connections);
    }
    connections.sort_by(|a, b| filter.sort.compare(a, b));
    connections.truncate(filter.limit.unwrap_or(DEFAULT_LIMIT));
    gathered.missing.retain(|node| filter.includes(*node));
    Ok(ConnectionList { connections, total, missing_nodes: gathered.missing })
}
