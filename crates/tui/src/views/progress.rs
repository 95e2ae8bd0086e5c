//! The progress of a consumer group.
//!
//! Must never decide that a group is stuck. The nodes report that as `stuck_on`, so that `top`, `group list` and `why`
//! agree. A lag that stays the same says nothing about it: every consumer of a busy topic has one.

use chronik_admin_types::v1::GroupSummary;
use ratatui::text::Line;

use super::pace::Pace;
use super::{ink, styled};
use crate::draw::theme::WARNING_CHIP;
use crate::state::Data;

/// A group keeps up while its oldest unread record is younger than this, in milliseconds: three times the default
/// `auto.commit.interval.ms`.
const KEEPS_UP_MS: u64 = 15_000;

/// The progress of a consumer group.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Progress<'a> {
    /// The committed offset of this partition is not advancing.
    Stuck(&'a str),
    /// The lag consists of records that have just arrived.
    KeepsUp,
    /// The trend of any other lag.
    Trend(Pace),
}

impl<'a> Progress<'a> {
    pub(crate) fn of(data: Data<'_>, group: &'a GroupSummary) -> Self {
        if let Some(partition) = &group.stuck_on {
            // Health calls a group without members inactive.
            return if group.members == 0 {
                Self::Trend(Pace::First("no members"))
            } else {
                Self::Stuck(partition)
            };
        }
        let Some(lag) = group.lag else { return Self::Trend(Pace::Unknown) };
        let trend = data.past.numbers.group(&group.group).and_then(|series| series.trend(data.now_ms));
        let is_recent = group.first_unread_ms.is_some_and(|at| at.abs_diff(data.now_ms) < KEEPS_UP_MS);
        match trend {
            _ if lag <= 0 => Self::Trend(Pace::CaughtUp),
            _ if group.members == 0 => Self::Trend(Pace::First("no members")),
            _ if is_recent => Self::KeepsUp,
            // The group had read everything a moment ago.
            Some((0.0, _)) => Self::KeepsUp,
            trend => Self::Trend(Pace::records(lag as f64, trend.map(|(_, slope)| slope))),
        }
    }

    /// Whether the group has lag and will not catch up as things are.
    pub(crate) fn is_fault(&self) -> bool {
        matches!(self, Self::Stuck(_) | Self::Trend(Pace::Grows(_) | Pace::First(_)))
    }

    /// Renders the progress for a cell.
    pub(crate) fn line(&self) -> Line<'static> {
        match self {
            Self::Stuck(partition) => styled(format!("stuck on {partition}"), WARNING_CHIP),
            Self::KeepsUp => ink("keeping up"),
            Self::Trend(pace) => pace.status(),
        }
    }

    /// Returns the number by which rows are sorted.
    pub(crate) fn seconds(&self) -> f64 {
        match self {
            Self::Stuck(_) => f64::INFINITY,
            Self::KeepsUp => 0.25,
            Self::Trend(pace) => pace.seconds(),
        }
    }
}
