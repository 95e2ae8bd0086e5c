//! The partitions.

use std::borrow::Cow;

use chronik_admin_types::v1::PartitionView;
use chronik_util::{CommandLine, units};
use ratatui::text::{Line, Span};

use super::pace::Pace;
use super::{
    Column, Order, Rows, bytes, column, graphic, ink, names, number, rate, state_badness, state_line, styled,
};
use crate::draw::meter::{meter, own_spark};
use crate::draw::theme::{ACCENT, BAD_CHIP, WARNING};
use crate::state::Data;
use crate::state::listing::Within;
use crate::state::model::is_internal;
use crate::state::past::BEHIND_BYTES;

pub(super) struct Partitions;

const COLUMNS: [Column; 9] = [
    names("partition", 21, 0),
    column("state", 18, 1),
    column("leader", 7, 5),
    column("replicas", 9, 3),
    number("lag", 19, 2),
    graphic("5 min", 6, 7),
    column("caught up in", 12, 4),
    number("in", 12, 6),
    number("size", 10, 8),
];
/// The width of the meter, in columns.
const METER: usize = 8;

/// Returns the name of a partition, such as `orders-3`.
pub(crate) fn title(view: &PartitionView) -> String {
    format!("{}-{}", view.topic, view.partition)
}

/// Returns the replicas: first the leader, then those in sync, then the others.
pub(crate) fn by_role(view: &PartitionView) -> Vec<i32> {
    let mut ids = view.replicas.clone();
    ids.sort_by_key(|id| (Some(*id) != view.leader, !view.isr.contains(id)));
    ids
}

/// Renders the replicas in a cell, such as `2 6 x5`. A replica that is being added is shown as `>4`, and a read replica as `r4`.
fn replicas(view: &PartitionView) -> Line<'static> {
    let mut spans = Vec::new();
    for id in by_role(view) {
        let is_in_sync = Some(id) == view.leader || view.isr.contains(&id);
        let text = if is_in_sync { format!("{id} ") } else { format!("x{id} ") };
        spans.push(if is_in_sync { Span::raw(text) } else { Span::styled(text, WARNING) });
    }
    spans.extend(view.adding.iter().map(|id| Span::styled(format!(">{id} "), ACCENT)));
    spans.extend(view.read_replicas().map(|replica| Span::raw(format!("r{} ", replica.node_id))));
    spans.into()
}

/// Returns the lag that is shown. Some bytes are always on their way, and do not count.
pub(crate) fn shown_lag(bytes: u64) -> u64 {
    if bytes < BEHIND_BYTES { 0 } else { bytes }
}

/// Returns when the worst follower will have caught up.
pub(crate) fn pace(data: Data<'_>, view: &PartitionView) -> Pace {
    let Some(lacks) = view.max_lag_bytes.map(shown_lag) else { return Pace::Unknown };
    if view.replicas.iter().any(|id| data.is_down(*id)) {
        return Pace::First("node is down");
    }
    if lacks == 0 && view.replicas.iter().any(|id| !view.isr.contains(id)) {
        return Pace::First("out of sync");
    }
    let lacks = lacks as f64;
    let window = (data.now_ms - 45_000, data.now_ms - 5_000);
    let known = || data.past.behind(window, &view.topic, view.partition);
    // The pace counts from when the follower was furthest behind or, if that is now, from the beginning of the window.
    let furthest = known().max_by(|(_, a), (_, b)| a.total_cmp(b)).filter(|(_, was)| *was > lacks);
    let since = furthest.or_else(|| known().next());
    Pace::bytes(lacks, since.map(|(at, was)| (lacks - was) * 1000.0 / (data.now_ms - at) as f64))
}

impl Rows for Partitions {
    fn columns(&self) -> &'static [Column] {
        &COLUMNS
    }

    fn rate_column(&self) -> Option<usize> {
        Some(7)
    }

    fn len(&self, data: Data<'_>) -> usize {
        data.model.partitions().len()
    }

    fn name<'a>(&self, data: Data<'a>, index: usize) -> Cow<'a, str> {
        title(&data.model.partitions()[index]).into()
    }

    /// A node has the partitions of which it holds a replica, and a group those of the topics that it reads.
    fn is_within(&self, data: Data<'_>, index: usize, within: &Within) -> bool {
        let partition = &data.model.partitions()[index];
        match within {
            Within::Topic(topic) => partition.topic == *topic,
            Within::Node(node) => partition.replicas.contains(node),
            Within::Group(name) => {
                let group = data.groups().iter().find(|group| group.group == *name);
                group.is_some_and(|group| group.topics.contains(&partition.topic))
            }
            Within::State(state) => partition.state == *state,
        }
    }

    /// The state comes first, and then the lag. Lag alone is no fault. Healthy internal partitions come last.
    fn badness(&self, data: Data<'_>, index: usize) -> f64 {
        let partition = &data.model.partitions()[index];
        let lag = partition.max_lag_bytes.unwrap_or(0) as f64;
        match state_badness(partition.state) {
            0.0 if is_internal(&partition.topic) => lag / 1e18 - 101.0,
            0.0 => lag / 1e18 - 100.0,
            bad => bad + lag / 1e20,
        }
    }

    fn order(&self, data: Data<'_>, index: usize, column: usize) -> Order {
        let partition = &data.model.partitions()[index];
        match column {
            1 => Order::Number(state_badness(partition.state)),
            2 => Order::known(partition.leader),
            3 => Order::Number(partition.isr.len() as f64),
            4 | 5 => Order::count(partition.max_lag_bytes),
            6 => Order::Number(pace(data, partition).seconds()),
            7 => Order::known(partition.bytes_per_second),
            8 => Order::count(partition.bytes),
            _ => Order::Number(index as f64),
        }
    }

    fn cell(&self, data: Data<'_>, index: usize, column: usize) -> Line<'static> {
        let partition = &data.model.partitions()[index];
        match column {
            1 => state_line(partition.state),
            2 => match partition.leader {
                Some(leader) => ink(format!("node {leader}")),
                None => styled("none", BAD_CHIP),
            },
            3 => replicas(partition),
            4 => behind(data, partition),
            5 => {
                let window = (data.now_ms - 300_000, data.now_ms);
                let known = data.past.behind(window, &partition.topic, partition.partition);
                let values: Vec<_> = known.map(|(_, bytes)| Some(bytes)).collect();
                styled(own_spark(&sixths(&values)), ACCENT)
            }
            6 => pace(data, partition).line(),
            7 => rate(partition.bytes_per_second),
            8 => bytes(partition.bytes),
            _ => ink(title(partition)),
        }
    }

    fn command(&self, data: Data<'_>, index: usize) -> Option<String> {
        let view = data.model.partitions().get(index)?;
        Some(CommandLine::new("chronikctl partition describe").operand(title(view)).to_string())
    }
}

/// Renders the highest follower lag, relative to the highest of all partitions.
fn behind(data: Data<'_>, view: &PartitionView) -> Line<'static> {
    let Some(lacks) = view.max_lag_bytes.map(shown_lag) else { return super::known::<u8>(None) };
    let worst = data.model.behind.values().map(|behind| behind.worst.1).max().unwrap_or(0).max(BEHIND_BYTES);
    let mut spans = Vec::new();
    if lacks > 0 {
        spans.extend(meter(lacks as f64 / worst as f64, METER, WARNING));
    }
    spans.push(Span::raw(format!(" {:>10}", units::bytes(lacks))));
    spans.into()
}

/// Divides the values into six parts, and returns the largest value of each.
fn sixths(values: &[Option<f64>]) -> Vec<Option<f64>> {
    let part = values.len().div_ceil(6).max(1);
    values.chunks(part).map(|chunk| chunk.iter().flatten().copied().reduce(f64::max)).collect()
}
