//! The Raft groups: that of the metadata, and then those of the partitions.

use std::borrow::Cow;

use chronik_admin_types::v1::{Follower, RaftView};
use chronik_util::CommandLine;
use chronik_util::units::grouped;
use ratatui::text::{Line, Span};

use super::{Column, Order, Rows, count, ink, known, names, nodes, number, wide};
use crate::draw::meter::meter;
use crate::draw::theme::{INK, WARNING};
use crate::state::Data;
use crate::state::past::BEHIND_BYTES;

pub(super) struct Raft;

const COLUMNS: [Column; 7] = [
    names("group", 16, 0),
    super::column("leader", 7, 2),
    number("term", 6, 3),
    number("committed", 12, 4),
    number("applied", 12, 5),
    wide("follower lag", 34, 1),
    number("snapshot", 9, 6),
];
/// The width of a follower's meter, in columns.
const METER: usize = 10;

/// Returns a follower's lag in entries, as known to its leader. Some entries are always in flight and do not
/// count.
pub(crate) fn lacks(follower: &Follower) -> u64 {
    let is_behind = follower.is_known() && follower.trails_by_bytes >= BEHIND_BYTES;
    if is_behind { follower.trails_by } else { 0 }
}

fn worst(group: &RaftView) -> u64 {
    group.followers.iter().map(lacks).max().unwrap_or(0)
}

/// Renders the followers, such as `1 6 caught up  5 ━━━━━ -3,120`. A learner is marked with `~`.
fn followers(data: Data<'_>, group: &RaftView) -> Line<'static> {
    let name =
        |follower: &Follower| format!("{}{} ", if follower.votes { "" } else { "~" }, follower.node_id);
    let mut spans: Vec<Span<'static>> = Vec::new();
    let status = |follower: &Follower| match () {
        () if lacks(follower) > 0 => None,
        () if data.is_down(follower.node_id) => Some("down"),
        () if !follower.is_known() => Some("unknown"),
        () => Some("caught up"),
    };
    for (word, style) in [("caught up", INK), ("down", WARNING), ("unknown", INK)] {
        let ids: String =
            group.followers.iter().filter(|follower| status(follower) == Some(word)).map(name).collect();
        if !ids.is_empty() {
            spans.push(Span::styled(format!("{ids}{word}  "), style));
        }
    }
    let largest = data.model.raft_worst().max(1) as f64;
    for follower in group.followers.iter().filter(|follower| lacks(follower) > 0) {
        spans.push(Span::raw(name(follower)));
        spans.extend(meter(lacks(follower) as f64 / largest, METER, WARNING));
        spans.push(Span::raw(format!(" -{}  ", grouped(lacks(follower)))));
    }
    spans.into()
}

impl Rows for Raft {
    fn columns(&self) -> &'static [Column] {
        &COLUMNS
    }

    fn len(&self, data: Data<'_>) -> usize {
        data.model.raft_groups()
    }

    fn name<'a>(&self, data: Data<'a>, index: usize) -> Cow<'a, str> {
        data.model.raft_group(index).map_or("", |group| group.name.as_str()).into()
    }

    fn badness(&self, data: Data<'_>, index: usize) -> f64 {
        let Some(group) = data.model.raft_group(index) else { return 0.0 };
        let down = group.followers.iter().filter(|follower| data.is_down(follower.node_id));
        worst(group) as f64 + down.count() as f64
    }

    fn order(&self, data: Data<'_>, index: usize, column: usize) -> Order {
        let Some(group) = data.model.raft_group(index) else { return Order::Number(0.0) };
        match column {
            1 => Order::Number(f64::from(group.leader)),
            2 => Order::count(Some(group.term)),
            3 => Order::count(group.committed_index),
            4 => Order::count(Some(group.applied_index)),
            5 => Order::count(Some(worst(group))),
            6 => Order::count(data.model.snapshot_age(group)),
            _ => Order::Number(index as f64),
        }
    }

    fn cell(&self, data: Data<'_>, index: usize, column: usize) -> Line<'static> {
        let Some(group) = data.model.raft_group(index) else { return known::<u8>(None) };
        match column {
            1 => ink(format!("node {}", group.leader)),
            2 => ink(group.term.to_string()),
            3 => count(group.committed_index),
            4 => count(Some(group.applied_index)),
            5 => followers(data, group),
            6 => known(data.model.snapshot_age(group).map(|age| nodes::roughly(age as f64))),
            _ => ink(&group.name),
        }
    }

    fn command(&self, data: Data<'_>, index: usize) -> Option<String> {
        let group = data.model.raft_group(index)?;
        Some(CommandLine::new("chronikctl raft describe").operand(&group.name).to_string())
    }
}
