//! Renders the metrics that clients push, for `client list` and `why group`.

use chronik_admin_types::v1::{ClientMetrics, ConnectionInfo};
use chronik_util::units::{duration, grouped};

use super::table::{Column, known, number, prose, render, text, whole};

/// The name of a figure, its column, and its format.
type Figure = (&'static str, Column, fn(f64) -> String);

const PRODUCERS: [Figure; 6] = [
    ("produce_latency_ms", number("LATENCY", 0), milliseconds),
    ("produce_latency_max_ms", number("MAX", 3), milliseconds),
    ("queue_time_ms", number("QUEUED", 0), milliseconds),
    ("record_retries", number("RETRIES", 1), total),
    ("record_errors", number("ERRORS", 0), total),
    THROTTLED,
];
const CONSUMERS: [Figure; 6] = [
    ("poll_idle_ratio", number("BUSY", 0), busy),
    ("poll_interval_max_ms", number("POLL GAP", 1), milliseconds),
    ("fetch_latency_ms", number("FETCH", 0), milliseconds),
    ("commit_latency_ms", number("COMMIT", 0), milliseconds),
    ("rebalance_latency_ms", number("REBALANCE", 3), milliseconds),
    THROTTLED,
];
const THROTTLED: Figure = ("throttle_time_ms", number("THROTTLED", 5), milliseconds);

fn milliseconds(value: f64) -> String {
    if value < 10.0 { format!("{value:.1} ms") } else { format!("{} ms", total(value)) }
}

fn total(value: f64) -> String {
    grouped(whole(value))
}

fn busy(idle_ratio: f64) -> String {
    format!("{:.0}%", 100.0 * (1.0 - idle_ratio).max(0.0))
}

/// Renders a table of the producers and one of the consumers, each after a blank line. Empty if no client pushes.
pub(crate) fn tables(connections: &[ConnectionInfo], width: Option<u16>) -> String {
    table("producers", &PRODUCERS, connections, width) + &table("consumers", &CONSUMERS, connections, width)
}

fn table(kind: &str, figures: &[Figure], connections: &[ConnectionInfo], width: Option<u16>) -> String {
    let is_of_kind = |metrics: &&ClientMetrics| {
        figures.iter().any(|(name, ..)| *name != THROTTLED.0 && metrics.values.contains_key(*name))
    };
    let row = |connection: &ConnectionInfo| {
        let metrics = connection.metrics.as_ref().filter(is_of_kind)?;
        let client_id = known(connection.client_id.as_ref(), String::clone);
        let mut cells = vec![client_id, connection.address.clone()];
        cells.extend(
            figures.iter().map(|(name, _, format)| known(metrics.values.get(*name).copied(), format)),
        );
        cells.push(format!("{} ago", duration(metrics.age_ms / 1000)));
        Some(cells)
    };
    let rows: Vec<_> = connections.iter().filter_map(row).collect();
    if rows.is_empty() {
        return String::new();
    }
    let mut columns = vec![prose("CLIENT ID", 0), text("ADDRESS", 2)];
    columns.extend(figures.iter().map(|(_, column, _)| *column));
    columns.push(number("REPORTED", 4));
    format!("\nAs the {kind} report:\n{}", render(&columns, rows, width))
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::support::table::at_each_width;

    #[test]
    fn producers_and_consumers_have_their_own_columns() {
        let client = |id: &str, values: &[(&str, f64)]| ConnectionInfo {
            client_id: Some(id.into()),
            address: "10.0.3.17:51234".into(),
            metrics: Some(ClientMetrics {
                age_ms: 4_000,
                group: None,
                values: values.iter().map(|(name, value)| ((*name).to_owned(), *value)).collect(),
            }),
            ..ConnectionInfo::default()
        };
        let clients = [
            client(
                "shop",
                &[("produce_latency_ms", 3.21), ("queue_time_ms", 1200.0), ("record_errors", 2.0)],
            ),
            client("a\x1b[2J", &[("poll_idle_ratio", 0.02), ("throttle_time_ms", 0.0)]),
            client("admin", &[]),
        ];
        assert_eq!(tables(&clients[2..], None), "");
        insta::assert_snapshot!("client_metrics", at_each_width(|width| tables(&clients, width)));
    }
}
