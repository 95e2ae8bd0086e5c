//! The charts of a topic, group or principal from the nodes' measurements, and the usage that explains them.

use chronik_admin_types::v1::{Samples, UsageGrouping};
use chronik_util::screen::visible;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::draw::layout::{Band, column, pair, whole};
use crate::draw::lines::{Curve, Frame, chart, clock};
use crate::draw::rule::rule;
use crate::draw::table::Table;
use crate::draw::theme::{ACCENT, SECOND};
use crate::draw::unit::Unit;
use crate::event::{SeriesReport, Subject};
use crate::panels::Look;
use crate::state::Data;
use crate::texts::{growth_start, resample};
use crate::views::traffic;

/// Its panels.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Part {
    Rates,
    Size,
    Lag,
    Usage,
}

/// The charts of the rates and, for a topic, of the size; none until the measurements have arrived.
pub(super) fn charts(look: Look<'_>, width: u16) -> Vec<Band<Part>> {
    match look.state.series() {
        Some(report) if !report.measurements.stored_bytes.is_empty() && width >= 100 => {
            pair(width, column(Part::Rates, 5, 8), column(Part::Size, 5, 8))
        }
        Some(_) => vec![whole(Part::Rates, 5, 8)],
        None => Vec::new(),
    }
}

/// The chart of the size, if it is not beside that of the rates.
pub(super) fn size(look: Look<'_>, width: u16) -> Option<Band<Part>> {
    look.state.series().filter(|_| width < 100).map(|_| whole(Part::Size, 5, 6))
}

pub(super) fn usage(look: Look<'_>) -> Option<Band<Part>> {
    let rows = look.state.series()?.usage.as_ref()?.rows.len() as u16;
    (rows > 0).then(|| whole(Part::Usage, 2 + rows.min(2), 2 + rows))
}

/// Whether the nodes know enough of the selected group's lag for a chart.
pub(super) fn has_lag(look: Look<'_>) -> bool {
    look.state.series().is_some_and(|report| report.measurements.lag.iter().flatten().count() > 2)
}

/// When the lag of the selected group began to grow.
pub(super) fn lag_growth_ms(look: Look<'_>) -> Option<i64> {
    look.state.series().and_then(|report| growth_start(&report.measurements, &report.measurements.lag))
}

pub(super) fn draw(look: Look<'_>, part: Part, buffer: &mut Buffer, area: Rect) {
    let Some(report) = look.state.series() else { return };
    let it = &report.measurements;
    let (title, unit, at_least, series): (_, _, _, &[(&str, &Samples)]) = match part {
        Part::Rates => (
            "rates",
            Unit::BytesPerSecond,
            1024.0,
            &[("in ", &it.bytes_in_per_second), ("out", &it.bytes_out_per_second)],
        ),
        Part::Size => ("size", Unit::Bytes, 1024.0, &[("", &it.stored_bytes)]),
        Part::Lag => ("lag (records)", Unit::Plain, 10.0, &[("", &it.lag)]),
        Part::Usage => return draw_usage(look, report, buffer, area),
    };
    let Some(first) = series.iter().filter_map(|(_, values)| values.iter().position(Option::is_some)).min()
    else {
        return rule(buffer, area, title, "unknown", false);
    };
    let at = |step: usize| it.since_ms + step as i64 * it.step_ms;
    let window = (at(first), at(series[0].1.len()).min(look.data.now_ms).max(at(first)));
    let values: Vec<_> =
        series.iter().map(|(_, values)| move |parts| resample(&values[first..], parts)).collect();
    let curves =
        series.iter().zip(&values).zip([ACCENT, SECOND]).map(|(((name, samples), values), style)| Curve {
            now: samples.iter().rev().flatten().next().map(|last| *last as f64),
            ..Curve::of(name, style, values)
        });
    let title = format!("{title}, {}", look.state.period_name());
    let frame = Frame { title: &title, window, mark: lag_growth_ms(look), at_least, unit };
    chart(buffer, area, frame, &curves.rev().collect::<Vec<_>>());
}

fn draw_usage(look: Look<'_>, report: &SeriesReport, buffer: &mut Buffer, area: Rect) {
    let Some(usage) = &report.usage else { return };
    let title = match &report.subject {
        Subject::Group(_, Some(topic)) => format!("principals of {topic}"),
        Subject::Principal(name) => format!("topics of {name}"),
        _ => "principals".to_owned(),
    };
    let shown = usage.rows.len().min(usize::from(area.height).saturating_sub(2));
    let notes = [
        Some(
            lag_growth_ms(look)
                .map_or_else(|| look.state.period_name(), |at_ms| format!("since {}", clock(at_ms))),
        ),
        ((shown as u64) < usage.total).then(|| format!("{shown} of {}", usage.total)),
        (!usage.missing_nodes.is_empty()).then(|| "incomplete".to_owned()),
    ];
    rule(buffer, area, &visible(&title), &notes.into_iter().flatten().collect::<Vec<_>>().join(" · "), false);
    let rows = if usage.by == UsageGrouping::Principal { &traffic::BY_PRINCIPAL } else { &traffic::BY_TOPIC };
    let (data, listed) = (Data { usage: Some(usage), ..look.data }, Vec::from_iter(0..shown));
    Table { rows, data, listed: &listed, selected: None, sorted: None }
        .draw(buffer, Rect { y: area.y + 1, height: area.height - 1, ..area });
}
