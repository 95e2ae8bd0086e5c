//! The Kafka clients and their vital signs.
//!
//! Must never diagnose a client. The nodes do, so that `top`, `client list` and `why client` agree.

use std::borrow::Cow;

use chronik_admin_types::v1::ClientActivity;
use chronik_common::admin::ids;
use chronik_util::CommandLine;
use chronik_util::units::{duration, grouped};
use ratatui::text::Line;

use super::{Column, Order, Rows, column, count, ink, known, marked, names, number, short_rate, styled};
use crate::draw::lines;
use crate::draw::theme::WARNING;
use crate::draw::unit::Unit;
use crate::state::Data;

pub(super) struct Clients;

const COLUMNS: [Column; 10] = [
    names("client", 16, 0),
    column("diagnosis", 20, 1),
    number("errors", 6, 2),
    number("in", 9, 3),
    number("out", 9, 4),
    number("latency", 8, 5),
    number("throttled", 9, 6),
    number("batch", 7, 7),
    number("req/s", 7, 9),
    names("principal", 16, 8),
];

/// Renders a duration in milliseconds.
pub(crate) fn milliseconds(ms: f64) -> String {
    if ms < 1000.0 {
        format!("{} ms", lines::number(ms))
    } else {
        format!("{} s", lines::number(ms / 1000.0))
    }
}

/// Returns the period that a list covers, such as `last 1 min`.
pub(crate) fn period(list: &ClientActivity) -> String {
    format!("last {}", duration(list.window_ms.div_ceil(1000)))
}

/// Returns a sentence for everything that a list lacks.
pub(crate) fn gaps(list: &ClientActivity) -> Vec<String> {
    let mut gaps = Vec::new();
    if !list.missing_nodes.is_empty() {
        gaps.push(format!(
            "Nodes that are down or too old to measure clients: {}.",
            ids(&list.missing_nodes)
        ));
    }
    if !list.overflowed_nodes.is_empty() {
        gaps.push(format!("Nodes with more clients than they can track: {}.", ids(&list.overflowed_nodes)));
    }
    if !list.unchecked.is_empty() {
        gaps.push(format!("Not checked: {}.", list.unchecked.join(", ")));
    }
    let shown = list.clients.len() as u64;
    if shown < list.total {
        let (shown, total) = (grouped(shown), grouped(list.total));
        gaps.push(format!("{shown} of {total} clients; chronikctl client list finds the others."));
    }
    gaps
}

impl Rows for Clients {
    fn columns(&self) -> &'static [Column] {
        &COLUMNS
    }

    fn rate_column(&self) -> Option<usize> {
        Some(3)
    }

    fn len(&self, data: Data<'_>) -> usize {
        data.clients.len()
    }

    fn name<'a>(&self, data: Data<'a>, index: usize) -> Cow<'a, str> {
        let client = &data.clients[index];
        format!("{} {}", client.name(), client.principal.as_deref().unwrap_or_default()).into()
    }

    /// Clients with a diagnosis come first, then those with errors. Others keep the nodes' order, by traffic.
    fn badness(&self, data: Data<'_>, index: usize) -> f64 {
        let client = &data.clients[index];
        client.error_count as f64 + if client.diagnoses.is_empty() { 0.0 } else { 1e15 }
    }

    fn order(&self, data: Data<'_>, index: usize, column: usize) -> Order {
        let client = &data.clients[index];
        match column {
            1 => Order::Text(client.diagnoses.first().map_or_default(|first| first.code.clone())),
            2 => Order::count(Some(client.error_count)),
            3 => Order::Number(client.produced_bytes_per_sec),
            4 => Order::Number(client.fetched_bytes_per_sec),
            5 => Order::known(client.latency.as_ref().map(|latency| latency.total_ms)),
            6 => Order::count(Some(client.throttled_ms)),
            7 => Order::count(client.batch_bytes),
            8 => Order::Number(client.requests_per_sec),
            9 => Order::Text(client.principal.clone().unwrap_or_default()),
            _ => Order::Text(client.name().to_owned()),
        }
    }

    fn cell(&self, data: Data<'_>, index: usize, column: usize) -> Line<'static> {
        let client = &data.clients[index];
        match column {
            1 => match client.diagnoses.first() {
                Some(first) => marked("!", WARNING, first.code.replace('_', " ")),
                None => known::<u8>(None),
            },
            2 => match client.error_count {
                0 => count(Some(0)),
                few @ 1..100_000 => styled(grouped(few), WARNING),
                many => styled(format!("{}k", many / 1000), WARNING),
            },
            3 => short_rate(Some(client.produced_bytes_per_sec)),
            4 => short_rate(Some(client.fetched_bytes_per_sec)),
            5 => known(client.latency.as_ref().map(|latency| milliseconds(latency.total_ms))),
            6 => known((client.throttled_ms > 0).then(|| milliseconds(client.throttled_ms as f64))),
            7 => known(client.batch_bytes.map(|bytes| Unit::Bytes.render(bytes as f64))),
            8 => ink(lines::number(client.requests_per_sec)),
            9 => known(client.principal.as_ref()),
            _ => ink(client.name()),
        }
    }

    fn command(&self, data: Data<'_>, index: usize) -> Option<String> {
        Some(CommandLine::new("chronikctl why client").operand(data.clients.get(index)?.name()).to_string())
    }
}
