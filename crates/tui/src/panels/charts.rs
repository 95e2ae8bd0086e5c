//! Draws throughput and latencies as curves over the last five minutes, on one time axis.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::{Line, Span};

use super::{Look, head};
use crate::draw::lines::{Curve, Frame, chart, number};
use crate::draw::meter::own_spark;
use crate::draw::rule::rule;
use crate::draw::text::put;
use crate::draw::theme::{ACCENT, DIM, INK, SECOND};
use crate::draw::unit::Unit;
use crate::state::Data;
use crate::state::past::{HOUR_MS, Measure, Series};

/// The usual time that a chart shows, in milliseconds.
pub(crate) const WINDOW_MS: i64 = 300_000;
/// The shortest time that a chart shows, in milliseconds.
const SHORTEST_MS: i64 = 10_000;

/// A chart of the whole cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Chart {
    /// The rates at which producers write and consumers read.
    Throughput,
    /// How long a produce request takes.
    Produce,
    /// How long a flush takes.
    Flush,
}

/// Returns the moment from which on the cluster has not been healthy; `None` if it is healthy.
pub(crate) fn mark(data: Data<'_>) -> Option<i64> {
    let is_healthy = data.model.cluster.as_ref()?.health.verdict == chronik_admin_types::v1::Verdict::Healthy;
    head::since(data).filter(|_| !is_healthy)
}

fn scaled(values: Vec<Option<f64>>, unit: f64) -> Vec<Option<f64>> {
    values.into_iter().map(|value| value.map(|value| value / unit)).collect()
}

/// Returns the part of a window in which the series have values.
pub(crate) fn known_part<'a>(
    (from, to): (i64, i64),
    series: impl IntoIterator<Item = &'a Series>,
) -> (i64, i64) {
    let first = series.into_iter().filter_map(Series::first_ms).min().unwrap_or(to);
    (first.min(to - SHORTEST_MS).max(from), to)
}

/// Returns the last five minutes, or as much of them as the series cover. Where that would be a single value,
/// returns three hours.
pub(crate) fn recent<'a>(data: Data<'_>, series: impl IntoIterator<Item = &'a Series>) -> (i64, i64) {
    let series: Vec<&Series> = series.into_iter().collect();
    let length = if series.iter().any(|one| one.is_sparse_at(data.now_ms)) { 3 * HOUR_MS } else { WINDOW_MS };
    known_part((data.now_ms - length, data.now_ms), series)
}

fn window(data: Data<'_>) -> (i64, i64) {
    recent(
        data,
        data.nodes().iter().filter_map(|node| data.past.numbers.node(node.node_id, Measure::BytesIn)),
    )
}

/// Returns the nodes' current values of a measure. The end of a curve has the peak of several seconds instead.
fn current(data: Data<'_>, measure: Measure) -> impl Iterator<Item = f64> {
    let alive = data.nodes().iter().filter(|node| node.alive);
    alive.filter_map(move |node| data.past.numbers.node(node.node_id, measure)?.at(data.now_ms))
}

fn current_rate(data: Data<'_>, measure: Measure) -> Option<f64> {
    current(data, measure).reduce(|sum, value| sum + value)
}

fn current_ms(data: Data<'_>, measure: Measure) -> Option<f64> {
    current(data, measure).reduce(f64::max).map(|us| us / 1000.0)
}

pub(crate) fn draw(look: Look<'_>, which: Chart, buffer: &mut Buffer, area: Rect) {
    let data = look.data;
    let window = window(data);
    let total = |measure| move |parts| data.past.numbers.total(measure, window, parts);
    let worst = |measure| move |parts| scaled(data.past.numbers.worst(measure, window, parts), 1000.0);
    let frame = |title, at_least, unit| Frame { title, window, mark: mark(data), at_least, unit };
    match which {
        Chart::Throughput => {
            let (read, written) = (total(Measure::BytesOut), total(Measure::BytesIn));
            let curves = [
                Curve { now: current_rate(data, Measure::BytesOut), ..Curve::of("out", SECOND, &read) },
                Curve { now: current_rate(data, Measure::BytesIn), ..Curve::of("in ", ACCENT, &written) },
            ];
            chart(buffer, area, frame("throughput", 1024.0, Unit::BytesPerSecond), &curves);
        }
        Chart::Produce => {
            let (slow, usual) = (worst(Measure::ProduceP99), worst(Measure::ProduceP50));
            let curves = [
                Curve { now: current_ms(data, Measure::ProduceP99), ..Curve::of("p99", SECOND, &slow) },
                Curve { now: current_ms(data, Measure::ProduceP50), ..Curve::of("p50", ACCENT, &usual) },
            ];
            chart(buffer, area, frame("produce latency, ms", 1.0, Unit::Plain), &curves);
        }
        Chart::Flush => {
            let slow = worst(Measure::FsyncP99);
            let curves =
                [Curve { now: current_ms(data, Measure::FsyncP99), ..Curve::of("p99", ACCENT, &slow) }];
            chart(buffer, area, frame("slowest disk flush, ms", 1.0, Unit::Plain), &curves);
        }
    }
}

/// Returns the current values of all charts as a text, for a screen that has no room for curves.
pub(crate) fn summary(data: Data<'_>) -> String {
    let rate =
        |name, measure| Some(format!("{name} {}", Unit::BytesPerSecond.render(current_rate(data, measure)?)));
    let time = |name, measure| Some(format!("{name} {} ms", number(current_ms(data, measure)?)));
    let parts = [
        rate("in", Measure::BytesIn),
        rate("out", Measure::BytesOut),
        time("produce p99", Measure::ProduceP99),
    ];
    parts.into_iter().flatten().collect::<Vec<_>>().join(" · ")
}

/// Draws the same values in two rows, if there is no room for curves.
pub(crate) fn sparks(look: Look<'_>, buffer: &mut Buffer, area: Rect) {
    let data = look.data;
    let (window, half) = (window(data), area.width / 2);
    let parts = usize::from(half).saturating_sub(25);
    let flow = |name: &str, measure| {
        let now = current_rate(data, measure).map(|rate| Unit::BytesPerSecond.render(rate));
        spark(name, now, &data.past.numbers.total(measure, window, parts))
    };
    let time = |name: &str, measure| {
        let now = current_ms(data, measure).map(|ms| format!("{} ms", number(ms)));
        spark(name, now, &data.past.numbers.worst(measure, window, parts))
    };
    let lines = [
        (flow("in", Measure::BytesIn), time("produce p99", Measure::ProduceP99)),
        (flow("out", Measure::BytesOut), time("flush p99", Measure::FsyncP99)),
    ];
    rule(buffer, area, "traffic", "", false);
    for (y, (left, right)) in (area.y + 1..area.bottom()).zip(lines) {
        put(buffer, area.x + 1, y, half, &left);
        put(buffer, area.x + half + 1, y, area.width - half - 1, &right);
    }
}

fn spark(name: &str, now: Option<String>, values: &[Option<f64>]) -> Line<'static> {
    vec![
        Span::styled(format!("{name:<11} "), DIM),
        Span::styled(format!("{:>9}  ", now.unwrap_or_else(|| "-".into())), INK),
        Span::styled(own_spark(values), ACCENT),
    ]
    .into()
}
