//! The consumer groups.

use std::borrow::Cow;

use chronik_common::CommandLine;
use chronik_common::admin::units::grouped;
use chronik_common::admin::v1::GroupSummary;
use ratatui::text::Line;

use super::pace::Pace;
use super::{Column, Order, Rows, column, count, graphic, ink, known, number, styled, wide};
use crate::draw::meter::own_spark;
use crate::draw::theme::{ACCENT, WARNING};
use crate::state::Data;

pub(super) struct Groups;

const COLUMNS: [Column; 8] = [
    wide("group", 18, 0),
    column("state", 12, 4),
    number("members", 7, 5),
    number("lag", 12, 1),
    graphic("5 min", 7, 6),
    number("change", 12, 3),
    column("caught up in", 12, 2),
    wide("reads", 14, 7),
];

/// Returns by how many records per second the group falls behind.
pub(crate) fn slope(data: Data<'_>, group: &GroupSummary) -> Option<f64> {
    data.past.numbers.group(&group.group)?.trend(data.now_ms).map(|(_, slope)| slope)
}

/// Returns when the group will have caught up.
pub(crate) fn pace(data: Data<'_>, group: &GroupSummary) -> Pace {
    let lag = group.lag.unwrap_or(0).max(0);
    if lag > 0 && group.members == 0 {
        return Pace::First("no members");
    }
    let trend = data.past.numbers.group(&group.group).and_then(|series| series.trend(data.now_ms));
    match trend {
        // The group had read everything a moment ago. What came since then is on its way.
        Some((0.0, _)) => Pace::CaughtUp,
        trend => Pace::records(lag as f64, trend.map(|(_, slope)| slope)),
    }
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

    fn badness(&self, data: Data<'_>, index: usize) -> f64 {
        data.groups()[index].lag.unwrap_or(0) as f64
    }

    /// A group has a fault if it has something to read and is not catching up.
    fn faulty(&self, data: Data<'_>, index: usize) -> bool {
        let group = &data.groups()[index];
        group.stuck_on.is_some() || matches!(pace(data, group), Pace::Grows(_) | Pace::First(_))
    }

    fn order(&self, data: Data<'_>, index: usize, column: usize) -> Order {
        let group = &data.groups()[index];
        match column {
            1 => Order::Text(group.state.clone()),
            2 => Order::count(Some(group.members)),
            3 | 4 => Order::known(group.lag.map(|lag| lag as f64)),
            5 => Order::known(slope(data, group)),
            6 => Order::Number(pace(data, group).seconds()),
            7 => Order::Text(group.topics.join(", ")),
            _ => Order::Number(index as f64),
        }
    }

    fn cell(&self, data: Data<'_>, index: usize, column: usize) -> Line<'static> {
        let group = &data.groups()[index];
        match column {
            1 => ink(&group.state),
            2 => count(Some(group.members)),
            3 => known(group.lag.map(|lag| grouped(lag.max(0) as u64))),
            4 => {
                let series = data.past.numbers.group(&group.group);
                let window = (data.now_ms - 300_000, data.now_ms);
                styled(own_spark(&series.map(|series| series.window(window, 7)).unwrap_or_default()), ACCENT)
            }
            5 => match slope(data, group).map(f64::round) {
                Some(slope) if slope > 0.0 => styled(format!("+{}/s", grouped(slope as u64)), WARNING),
                slope => known(slope.map(|slope| {
                    format!("{}{}/s", if slope < 0.0 { "-" } else { "" }, grouped(slope.abs() as u64))
                })),
            },
            // The column beside it shows by how much the lag grows.
            6 => match pace(data, group) {
                Pace::Grows(_) => styled("never", WARNING),
                pace => pace.line(),
            },
            7 => ink(group.topics.join(", ")),
            _ => ink(&group.group),
        }
    }

    fn command(&self, data: Data<'_>, index: usize) -> Option<String> {
        data.groups().get(index).map(command)
    }
}
