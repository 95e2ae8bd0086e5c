//! Lists lags: one row for the replicas of each node, and one for each consumer group.

use std::borrow::Cow;

use chronik_util::units;
use ratatui::text::Line;

use super::pace::Pace;
use super::progress::Progress;
use super::{Column, Order, Rows, graphic, groups, ink, names, number};
use crate::draw::meter::own_spark;
use crate::draw::theme::ACCENT;
use crate::state::Data;
use crate::state::past::Measure;

pub(super) struct Behind;

const COLUMNS: [Column; 5] = [
    names("group or node", 13, 0),
    number("lag", 10, 1),
    number("time lag", 8, 3),
    graphic("5 min", 6, 4),
    names("status", 19, 2),
];
/// The width of the curve, in columns.
const CURVE: usize = 6;
/// Five minutes.
const WINDOW_MS: i64 = 300_000;

/// A node or a group that may be behind.
enum Who {
    /// A node, and the lag of its replicas in bytes.
    Node(i32, u64),
    /// The index of a group, and how many records it has to read.
    Group(usize, i64),
}

impl Who {
    fn get(data: Data<'_>, index: usize) -> Option<Self> {
        let nodes = data.nodes();
        if let Some(node) = nodes.get(index) {
            return Some(Self::Node(node.node_id, lacks(data, node.node_id)));
        }
        let at = index - nodes.len();
        Some(Self::Group(at, data.groups().get(at)?.lag.unwrap_or(0)))
    }

    fn is_behind(&self, data: Data<'_>) -> bool {
        match self {
            Self::Node(_, bytes) => *bytes > 0,
            // The total lag is unknown while any partition has no leader.
            Self::Group(group, records) => *records > 0 || data.groups()[*group].stuck_on.is_some(),
        }
    }
}

/// Returns the lag of a node's replicas in bytes.
pub(crate) fn lacks(data: Data<'_>, node: i32) -> u64 {
    // For a past moment only the measurements are known.
    let then = || data.past.numbers.node(node, Measure::Behind)?.at(data.now_ms).map(|bytes| bytes as u64);
    data.model.behind.get(&node).map(|behind| behind.bytes).or_else(then).unwrap_or(0)
}

/// Returns when the replicas on a node will have caught up.
pub(crate) fn node_pace(data: Data<'_>, node: i32) -> Pace {
    let lacks = lacks(data, node) as f64;
    if !data.is_up(node) {
        return Pace::First("node is down");
    }
    let series = data.past.numbers.node(node, Measure::Behind);
    Pace::bytes(lacks, series.and_then(|series| series.slope(data.now_ms)))
}

impl Rows for Behind {
    fn columns(&self) -> &'static [Column] {
        &COLUMNS
    }

    /// Counts all nodes and groups. Those that are not behind are not listed.
    fn len(&self, data: Data<'_>) -> usize {
        data.nodes().len() + data.groups().len()
    }

    fn is_shown(&self, data: Data<'_>, index: usize) -> bool {
        Who::get(data, index).is_some_and(|who| who.is_behind(data))
    }

    fn name<'a>(&self, data: Data<'a>, index: usize) -> Cow<'a, str> {
        match Who::get(data, index) {
            Some(Who::Node(node, _)) => match data.model.behind.get(&node).map(|behind| behind.replicas) {
                Some(1) => {
                    let worst = data.model.behind[&node].worst.0;
                    let partition = data.model.partitions().get(worst);
                    let name =
                        partition.map_or(String::new(), |view| format!("{}-{}", view.topic, view.partition));
                    format!("node {node}: {name}").into()
                }
                _ => format!("node {node}").into(),
            },
            Some(Who::Group(group, _)) => data.groups()[group].group.as_str().into(),
            None => "".into(),
        }
    }

    fn key<'a>(&self, data: Data<'a>, index: usize) -> Cow<'a, str> {
        match Who::get(data, index) {
            Some(Who::Node(node, _)) => format!("node {node}").into(),
            _ => self.name(data, index),
        }
    }

    /// Replicas come first, because unreplicated data may be lost.
    fn badness(&self, data: Data<'_>, index: usize) -> f64 {
        match Who::get(data, index) {
            Some(Who::Node(_, bytes)) => 1e18 + bytes as f64,
            Some(Who::Group(group, _)) => groups::badness(&data.groups()[group]),
            None => 0.0,
        }
    }

    fn order(&self, data: Data<'_>, index: usize, column: usize) -> Order {
        match column {
            0 => Order::Text(self.name(data, index).into_owned()),
            _ => Order::Number(-self.badness(data, index)),
        }
    }

    fn cell(&self, data: Data<'_>, index: usize, column: usize) -> Line<'static> {
        let window = (data.now_ms - WINDOW_MS, data.now_ms);
        match (column, Who::get(data, index)) {
            (0, _) => ink(self.name(data, index)),
            (1, Some(Who::Node(_, bytes))) => ink(units::bytes(bytes)),
            (1, Some(Who::Group(group, _))) => super::count(data.groups()[group].lag.map(i64::unsigned_abs)),
            (2, Some(Who::Node(..))) => super::known::<u8>(None),
            (2, Some(Who::Group(group, _))) => groups::time_lag(data, &data.groups()[group]),
            (3, Some(who)) => {
                let series = match who {
                    Who::Node(node, _) => data.past.numbers.node(node, Measure::Behind),
                    Who::Group(group, _) => data.past.numbers.group(&data.groups()[group].group),
                };
                let values = series.map_or_default(|series| series.window(window, CURVE));
                super::styled(own_spark(&values), ACCENT)
            }
            (_, Some(Who::Node(node, _))) => node_pace(data, node).status(),
            (_, Some(Who::Group(group, _))) => Progress::of(data, &data.groups()[group]).line(),
            (_, None) => ink(""),
        }
    }

    fn command(&self, data: Data<'_>, index: usize) -> Option<String> {
        Some(match Who::get(data, index)? {
            Who::Node(node, _) => format!("chronikctl node describe {node}"),
            Who::Group(group, _) => groups::command(&data.groups()[group]),
        })
    }
}
