//! The consumer groups.

use std::borrow::Cow;

use chronik_admin_types::v1::GroupSummary;
use chronik_util::CommandLine;
use chronik_util::units::{grouped, seconds_between};
use ratatui::text::Line;

use super::nodes::roughly;
use super::progress::Progress;
use super::{Column, Order, Rows, column, count, graphic, ink, known, names, number, styled};
use crate::draw::meter::own_spark;
use crate::draw::theme::ACCENT;
use crate::state::Data;
use crate::state::listing::Within;

pub(super) struct Groups;

const COLUMNS: [Column; 9] = [
    names("group", 16, 0),
    column("state", 12, 5),
    number("members", 7, 4),
    number("lag", 11, 1),
    number("time lag", 8, 3),
    graphic("5 min", 7, 7),
    number("change", 9, 8),
    names("status", 20, 2),
    names("topics", 14, 6),
];

/// Returns by how many records per second the group falls behind.
pub(crate) fn slope(data: Data<'_>, group: &GroupSummary) -> Option<f64> {
    data.past.numbers.group(&group.group)?.trend(data.now_ms).map(|(_, slope)| slope)
}

/// Renders the age of the group's oldest unread record.
pub(crate) fn time_lag(data: Data<'_>, group: &GroupSummary) -> Line<'static> {
    known(time_lag_seconds(data, group).map(roughly))
}

fn time_lag_seconds(data: Data<'_>, group: &GroupSummary) -> Option<f64> {
    let age = group.first_unread_ms.map(|at| seconds_between(at, data.now_ms) as f64);
    if group.lag == Some(0) { Some(0.0) } else { age }
}

/// Returns the rank of a group: those that are stuck come first, then those with the highest lag.
pub(crate) fn badness(group: &GroupSummary) -> f64 {
    let stuck = if group.stuck_on.is_some() { 1e15 } else { 0.0 };
    stuck + group.lag.unwrap_or(0) as f64
}

/// Returns the command that describes the group.
pub(crate) fn command(group: &GroupSummary) -> String {
    CommandLine::new("chronikctl group describe").operand(&group.group).to_string()
}

impl Rows for Groups {
    fn columns(&self) -> &'static [Column] {
        &COLUMNS
    }

    fn len(&self, data: Data<'_>) -> usize {
        data.groups().len()
    }

    fn name<'a>(&self, data: Data<'a>, index: usize) -> Cow<'a, str> {
        data.groups()[index].group.as_str().into()
    }

    fn is_within(&self, data: Data<'_>, index: usize, within: &Within) -> bool {
        matches!(within, Within::Topic(topic) if data.groups()[index].topics.contains(topic))
    }

    fn badness(&self, data: Data<'_>, index: usize) -> f64 {
        badness(&data.groups()[index])
    }

    fn faulty(&self, data: Data<'_>, index: usize) -> bool {
        Progress::of(data, &data.groups()[index]).is_fault()
    }

    fn order(&self, data: Data<'_>, index: usize, column: usize) -> Order {
        let group = &data.groups()[index];
        match column {
            1 => Order::Text(group.state.clone()),
            2 => Order::count(Some(group.members)),
            4 => Order::known(time_lag_seconds(data, group)),
            3 | 5 => Order::known(group.lag.map(|lag| lag as f64)),
            6 => Order::known(slope(data, group)),
            7 => Order::Number(Progress::of(data, group).seconds()),
            8 => Order::Text(group.topics.join(", ")),
            _ => Order::Number(index as f64),
        }
    }

    fn cell(&self, data: Data<'_>, index: usize, column: usize) -> Line<'static> {
        let group = &data.groups()[index];
        match column {
            1 => ink(&group.state),
            // The state and the members of a past time are unknown.
            2 => count((group.state != "-").then_some(group.members)),
            3 => known(group.lag.map(|lag| grouped(lag.max(0) as u64))),
            4 => time_lag(data, group),
            5 => {
                let series = data.past.numbers.group(&group.group);
                let window = (data.now_ms - 300_000, data.now_ms);
                styled(own_spark(&series.map_or_default(|series| series.window(window, 7))), ACCENT)
            }
            6 => known(slope(data, group).map(f64::round).map(|slope| {
                let sign = if slope > 0.0 {
                    "+"
                } else if slope < 0.0 {
                    "-"
                } else {
                    ""
                };
                format!("{sign}{}/s", grouped(slope.abs() as u64))
            })),
            7 => Progress::of(data, group).line(),
            8 => ink(group.topics.join(", ")),
            _ => ink(&group.group),
        }
    }

    fn command(&self, data: Data<'_>, index: usize) -> Option<String> {
        data.groups().get(index).map(command)
    }
}
