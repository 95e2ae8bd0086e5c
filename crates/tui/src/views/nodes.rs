//! The nodes.

use std::borrow::Cow;

use chronik_admin_types::NodeState;
use chronik_admin_types::v1::NodeView;
use chronik_util::units::grouped;
use ratatui::text::{Line, Span};

use super::behind::lacks;
use super::{Column, Order, Rows, column, ink, known, number, short_rate, styled};
use crate::draw::meter::{meter, spark};
use crate::draw::theme::{ACCENT, BAD_CHIP, GOOD, INK, WARNING, WARNING_CHIP};
use crate::draw::unit::Unit;
use crate::state::Data;
use crate::state::past::Measure;
use crate::state::past::numbers::cores;

pub(super) struct Nodes;

const COLUMNS: [Column; 15] = [
    column("node", 4, 0),
    column("state", 8, 1),
    number("leaders", 7, 2),
    number("replicas", 8, 2),
    number("in sync", 7, 2),
    number("lag", 7, 7),
    number("in", 9, 3),
    number("out", 9, 3),
    number("cpu", 11, 5),
    number("memory", 7, 8),
    number("disk", 11, 4),
    number("full in", 7, 10),
    number("flush p99", 9, 6),
    number("produce p99", 11, 9),
    number("uptime", 7, 11),
];
/// The first column with values that only a running node reports.
pub(crate) const FIRST_MEASURED: usize = 6;

/// Returns the state of a node in a word.
pub(crate) fn state(node: &NodeView) -> Line<'static> {
    match node.state {
        NodeState::Invited => ink("invited"),
        _ if !node.alive => styled("DOWN", BAD_CHIP),
        NodeState::Draining => styled("removing", WARNING),
        NodeState::Active if node.drained => styled("drained", WARNING),
        NodeState::Active => styled("up", GOOD),
    }
}

/// Returns the part of the node's disk that is used, between 0 and 1.
pub(crate) fn disk(node: &NodeView) -> Option<f64> {
    let (free, total) = (node.disk_free_bytes?, node.disk_total_bytes.filter(|total| *total > 0)?);
    Some(1.0 - free as f64 / total as f64)
}

/// Returns the seconds until the node's disk is full, if that is within two months.
fn full_in(node: &NodeView) -> Option<f64> {
    node.disk_full_in_seconds.filter(|seconds| *seconds < 60 * 86_400).map(|seconds| seconds as f64)
}

/// Renders a duration in one unit.
pub(crate) fn roughly(seconds: f64) -> String {
    let seconds = seconds.max(0.0) as u64;
    match () {
        () if seconds >= 2 * 86_400 => format!("{} d", seconds / 86_400),
        () if seconds >= 2 * 3_600 => format!("{} h", seconds / 3_600),
        () if seconds >= 120 => format!("{} min", seconds / 60),
        () => format!("{seconds} s"),
    }
}

/// Renders microseconds as milliseconds.
pub(crate) fn ms(microseconds: Option<u64>) -> Line<'static> {
    known(microseconds.map(|us| format!("{:.1} ms", us as f64 / 1000.0)))
}

/// Renders the used part of the disk as a meter and a number.
fn disk_line(node: &NodeView, columns: usize) -> Line<'static> {
    let Some(used) = disk(node) else { return known::<u8>(None) };
    let (style, number) = match used {
        used if used >= 0.95 => (WARNING, BAD_CHIP),
        used if used >= 0.85 => (WARNING, WARNING_CHIP),
        _ => (ACCENT, INK),
    };
    let [full, rest] = meter(used, columns, style);
    vec![full, rest, Span::raw(" "), Span::styled(format!("{:>3.0} %", used * 100.0), number)].into()
}

/// Renders the CPU load of the last minutes, and the current one.
fn cpu_line(data: Data<'_>, node: &NodeView, columns: usize) -> Line<'static> {
    let Some(percent) = node.cpu_percent else { return known::<u8>(None) };
    let series = data.past.numbers.node(node.node_id, Measure::Cpu);
    let shares = series.map_or_default(|series| series.window((data.now_ms - 300_000, data.now_ms), columns));
    let now = format!(" {:>3.0} %", percent / cores(node.cores));
    vec![Span::styled(spark(&shares, 100.0), ACCENT), Span::raw(now)].into()
}

impl Rows for Nodes {
    fn columns(&self) -> &'static [Column] {
        &COLUMNS
    }

    fn rate_column(&self) -> Option<usize> {
        Some(6)
    }

    fn len(&self, data: Data<'_>) -> usize {
        data.nodes().len()
    }

    fn name<'a>(&self, data: Data<'a>, index: usize) -> Cow<'a, str> {
        format!("node {}", data.nodes()[index].node_id).into()
    }

    fn badness(&self, data: Data<'_>, index: usize) -> f64 {
        let node = &data.nodes()[index];
        let down = !node.alive && node.state != NodeState::Invited;
        let is_full = disk(node).is_some_and(|used| used >= 0.85);
        f64::from(u8::from(down)) * 1e12 + f64::from(u8::from(is_full)) * 1e9 + node.out_of_sync as f64
    }

    fn order(&self, data: Data<'_>, index: usize, column: usize) -> Order {
        let node = &data.nodes()[index];
        match column {
            1 => Order::Text(state(node).to_string()),
            2 => Order::count(Some(node.leaders)),
            3 => Order::count(Some(node.replicas)),
            4 => Order::count(Some(node.replicas.saturating_sub(node.out_of_sync))),
            5 => Order::count(Some(lacks(data, node.node_id))),
            6 => Order::known(node.bytes_in_per_second),
            7 => Order::known(node.bytes_out_per_second),
            8 => Order::known(node.cpu_percent.map(|percent| percent / cores(node.cores))),
            9 => Order::count(node.memory_bytes),
            10 => Order::known(disk(node)),
            11 => Order::known(full_in(node)),
            12 => Order::count(node.fsync_p99_us),
            13 => Order::count(node.produce_p99_us),
            14 => Order::count(node.uptime_seconds),
            _ => Order::Number(f64::from(node.node_id)),
        }
    }

    fn cell(&self, data: Data<'_>, index: usize, column: usize) -> Line<'static> {
        let node = &data.nodes()[index];
        match column {
            1 => state(node),
            2 => ink(grouped(node.leaders)),
            3 => ink(grouped(node.replicas)),
            4 => {
                let in_sync = grouped(node.replicas.saturating_sub(node.out_of_sync));
                styled(in_sync, if node.out_of_sync > 0 { WARNING_CHIP } else { INK })
            }
            5 => match lacks(data, node.node_id) {
                0 if !node.alive => known::<u8>(None),
                0 => ink("0 B"),
                lacks => styled(Unit::Bytes.render(lacks as f64), WARNING),
            },
            6 => short_rate(node.bytes_in_per_second),
            7 => short_rate(node.bytes_out_per_second),
            8 => cpu_line(data, node, 5),
            9 => known(node.memory_bytes.map(|bytes| Unit::Bytes.render(bytes as f64))),
            10 => disk_line(node, 5),
            11 => known(full_in(node).map(roughly)),
            12 => ms(node.fsync_p99_us),
            13 => ms(node.produce_p99_us),
            14 => known(node.uptime_seconds.map(|seconds| roughly(seconds as f64))),
            _ => ink(node.node_id.to_string()),
        }
    }

    fn command(&self, data: Data<'_>, index: usize) -> Option<String> {
        data.nodes().get(index).map(|node| format!("chronikctl node describe {}", node.node_id))
    }
}
