//! Draws the last hour as a bar. Each column shows the worst condition of its time, so that no short fault is lost.

use chronik_admin_types::v1::Verdict;
use ratatui::style::Style;
use ratatui::text::Span;

use super::theme::{ACCENT, BAD, DIM, WARNING};

/// The condition of the cluster. Worse conditions come later in the order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Condition {
    /// The condition is not known.
    Unknown,
    /// The cluster is healthy.
    Healthy,
    /// The cluster is healthy, but a follower was behind.
    Behind,
    /// Degraded.
    Degraded,
    /// Critical.
    Critical,
}

impl From<Verdict> for Condition {
    fn from(verdict: Verdict) -> Self {
        match verdict {
            Verdict::Healthy => Self::Healthy,
            Verdict::Degraded => Self::Degraded,
            Verdict::Critical => Self::Critical,
        }
    }
}

impl Condition {
    fn sign(self) -> (&'static str, Style) {
        match self {
            Self::Unknown => ("?", DIM),
            Self::Healthy => ("·", DIM),
            Self::Behind => ("▂", WARNING),
            Self::Degraded => ("▄", WARNING),
            Self::Critical => ("█", BAD),
        }
    }
}

/// Draws the bar. `moments` says when the condition of the cluster changed, and to what, oldest first. `shown` is the
/// moment that the screen shows, unless that is the present.
pub fn hour(
    moments: &[(i64, Condition)],
    window: (i64, i64),
    shown: Option<i64>,
    columns: usize,
) -> Vec<Span<'static>> {
    let (from, to) = window;
    let length = (to - from).max(1);
    let begin = |column: usize| from + length * column as i64 / columns.max(1) as i64;
    let mut next = 0;
    let mut now = Condition::Unknown;
    let at =
        shown.map(|shown| ((shown - from) * columns as i64 / length).clamp(0, columns as i64 - 1) as usize);
    (0..columns)
        .map(|column| {
            while moments.get(next).is_some_and(|(since, _)| *since <= begin(column)) {
                now = moments[next].1;
                next += 1;
            }
            let mut worst = now;
            while moments.get(next).is_some_and(|(since, _)| *since < begin(column + 1)) {
                now = moments[next].1;
                worst = worst.max(now);
                next += 1;
            }
            let (sign, style) = worst.sign();
            if at == Some(column) { Span::styled("▼", ACCENT) } else { Span::styled(sign, style) }
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_short_fault_is_lost_and_the_moment_that_is_shown_is_marked() {
        use Condition::{Behind, Critical, Healthy};
        let moments = [(10, Healthy), (41, Critical), (42, Healthy), (75, Behind)];
        let text = |shown| {
            let bar = hour(&moments, (0, 100), shown, 10);
            bar.iter().map(|span| span.content.as_ref()).collect::<String>()
        };
        assert_eq!(text(None), "?···█··▂▂▂");
        assert_eq!(text(Some(100)), "?···█··▂▂▼");
        assert_eq!(text(Some(-5)), "▼···█··▂▂▂");
    }
}
