//! Estimates the time to catch up: the lag, divided by the rate at which it shrank in the last half minute.

use chronik_util::units::{duration, grouped};
use ratatui::text::{Line, Span};

use super::nodes::roughly;
use crate::draw::theme::{DIM, INK, WARNING};

/// The estimated trend of a lag.
#[derive(Debug, Clone, PartialEq)]
pub enum Pace {
    /// There is no lag.
    CaughtUp,
    /// The lag will be gone in so many seconds.
    In(u64),
    /// The lag grows. The text says by how much per second.
    Grows(String),
    /// The lag neither grows nor shrinks.
    Steady,
    /// Something has to happen first.
    First(&'static str),
    /// The lag has not been watched for long enough.
    Unknown,
}

impl Pace {
    /// Returns the pace of a lag that grows by `slope` per second, or shrinks if that is negative. `unit` renders an
    /// amount.
    pub fn of(lacks: f64, slope: Option<f64>, unit: impl Fn(f64) -> String) -> Self {
        match slope {
            _ if lacks <= 0.0 => Self::CaughtUp,
            None => Self::Unknown,
            Some(slope) if slope < 0.0 => match (lacks / -slope).ceil() {
                // Estimates beyond this time are not meaningful.
                seconds if seconds < 30.0 * 86_400.0 => Self::In(seconds as u64),
                _ => Self::Steady,
            },
            Some(slope) if slope > 0.0 => Self::Grows(format!("+{}/s", unit(slope))),
            Some(_) => Self::Steady,
        }
    }

    /// Returns the pace of a lag in records.
    pub fn records(lacks: f64, slope: Option<f64>) -> Self {
        Self::of(
            lacks,
            slope.filter(|slope| slope.abs() >= 0.5 || *slope == 0.0).or(slope.map(|_| 0.0)),
            |slope| grouped(slope.round() as u64),
        )
    }

    /// Returns the pace of a lag in bytes.
    pub fn bytes(lacks: f64, slope: Option<f64>) -> Self {
        Self::of(lacks, slope, |slope| chronik_util::units::bytes(slope as u64))
    }

    /// Renders the pace for a cell.
    pub fn line(&self) -> Line<'static> {
        let (text, style) = match self {
            Self::CaughtUp => ("caught up".into(), DIM),
            Self::In(seconds) => (duration((*seconds).max(1)), INK),
            Self::Grows(text) => (text.clone(), WARNING),
            Self::Steady => ("lag steady".into(), INK),
            Self::First(what) => ((*what).to_owned(), WARNING),
            Self::Unknown => ("-".into(), DIM),
        };
        Span::styled(text, style).into()
    }

    /// Renders the pace for a column that has other statuses too.
    pub fn status(&self) -> Line<'static> {
        match self {
            Self::In(seconds) => Line::raw(format!("catches up in {}", roughly((*seconds).max(1) as f64))),
            Self::Grows(rate) => Span::styled(format!("growing {rate}"), WARNING).into(),
            _ => self.line(),
        }
    }

    /// Returns the number by which rows are sorted. A lag that never ends is the worst.
    pub fn seconds(&self) -> f64 {
        match self {
            Self::CaughtUp => 0.0,
            Self::Unknown => 0.5,
            Self::In(seconds) => *seconds as f64,
            Self::Steady | Self::Grows(_) | Self::First(_) => f64::MAX,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_lacked_is_divided_by_how_fast_it_becomes_less() {
        assert_eq!(Pace::records(1200.0, Some(-100.0)), Pace::In(12));
        assert_eq!(Pace::records(1200.0, Some(90.2)), Pace::Grows("+90/s".into()));
        assert_eq!(Pace::records(1200.0, Some(0.1)), Pace::Steady);
        assert_eq!(Pace::records(0.0, Some(-100.0)), Pace::CaughtUp);
        assert_eq!(Pace::bytes(5.0, None), Pace::Unknown);
        assert_eq!(Pace::bytes(1.0, Some(2048.0)), Pace::Grows("+2.0 KiB/s".into()));
    }
}
