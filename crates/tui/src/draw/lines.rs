//! Draws curves of dots over time. Each is named where it ends, and a rule above them says how far the scale goes.

use jiff::Timestamp;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;

use super::rule::rule;
use super::text::{width, write};
use super::theme::{BOLD, DIM};
use super::unit::Unit;

/// A braille sign has two dots beside each other, and four above each other.
const ACROSS: usize = 2;
const DOWN: usize = 4;
const BLANK: u32 = 0x2800;
/// The bits of the dots, by column from the left and by row from the top.
const DOTS: [[u32; DOWN]; ACROSS] = [[0x01, 0x02, 0x04, 0x40], [0x08, 0x10, 0x20, 0x80]];

/// A curve.
pub struct Curve<'a> {
    /// The name that is written where the curve ends, such as `p99`.
    pub name: &'a str,
    /// Its colour.
    pub style: Style,
    /// Returns this many values, oldest first.
    pub values: &'a dyn Fn(usize) -> Vec<Option<f64>>,
    /// The value that is written where the curve ends, if that is not the last one that is drawn.
    pub now: Option<f64>,
}

impl<'a> Curve<'a> {
    /// Creates a curve whose last value is written where it ends.
    pub fn of(name: &'a str, style: Style, values: &'a dyn Fn(usize) -> Vec<Option<f64>>) -> Self {
        Self { name, style, values, now: None }
    }
}

/// What all curves of a chart have in common.
#[derive(Clone, Copy)]
pub struct Frame<'a> {
    /// What is shown, with its unit if that is plain.
    pub title: &'a str,
    /// The first and the last moment, in milliseconds since 1970.
    pub window: (i64, i64),
    /// The moment from which on something has been wrong.
    pub mark: Option<i64>,
    /// The scale goes up to this value at least.
    pub at_least: f64,
    /// The unit of the values.
    pub unit: Unit,
}

/// Draws the rule, the curves and the times.
pub fn chart(buffer: &mut Buffer, area: Rect, frame: Frame<'_>, curves: &[Curve<'_>]) {
    let rows = area.height.saturating_sub(2);
    // Room for the longest name and the longest number.
    let label = curves.iter().map(|curve| width(curve.name)).max().unwrap_or(0) + 1 + frame.unit.width();
    let columns = (area.width as usize).saturating_sub(label + 1);
    if rows == 0 || columns == 0 {
        return rule(buffer, area, frame.title, "", false);
    }
    let drawn: Vec<Vec<Option<f64>>> = curves.iter().map(|curve| (curve.values)(columns * ACROSS)).collect();
    let largest = drawn.iter().flatten().flatten().copied().fold(frame.at_least, f64::max);
    let (size, _) = frame.unit.multiple(largest);
    let top = ceiling(largest / size) * size;
    rule(buffer, area, frame.title, &format!("up to {}", frame.unit.render(top)), false);
    let plot = Rect { x: area.x, y: area.y + 1, width: columns as u16, height: rows };
    mark(buffer, plot, frame);
    let mut ends = Vec::new();
    for (curve, values) in curves.iter().zip(&drawn) {
        draw_curve(buffer, plot, values, top, curve.style);
        ends.extend(values.iter().rev().flatten().next().map(|last| (curve, last)));
    }
    // Names stand where the curves end. If two ends are close together, the larger value stands above.
    ends.sort_by(|(_, a), (_, b)| a.total_cmp(b));
    let mut free = plot.bottom();
    let count = ends.len() as u16;
    for (below, (curve, last)) in (0..).zip(ends) {
        // A name leaves a row above itself for each name that follows.
        let highest = plot.y + (count - 1 - below).min(plot.height - 1);
        let y = (plot.y + (dot(*last, top, plot.height as usize) / DOWN) as u16).max(highest);
        let y = y.min(free.saturating_sub(1));
        if y < plot.y {
            break;
        }
        free = y;
        let value = frame.unit.render(curve.now.unwrap_or(*last));
        let text = format!("{} {value:>width$}", curve.name, width = frame.unit.width());
        write(buffer, plot.right() + 1, y, area.right().saturating_sub(plot.right() + 1), &text, curve.style);
    }
    axis(buffer, Rect { y: plot.bottom(), height: 1, ..plot }, frame);
}

/// Draws the dots of a curve. Each of them is joined to the one before, so that no peak is lost.
fn draw_curve(buffer: &mut Buffer, plot: Rect, values: &[Option<f64>], top: f64, style: Style) {
    let (columns, rows) = (plot.width as usize, plot.height as usize);
    let mut signs = vec![0_u32; columns * rows];
    let mut before = None;
    for (x, value) in values.iter().enumerate() {
        let y = value.map(|value| dot(value, top, rows));
        if let Some(y) = y {
            let from = before.unwrap_or(y);
            let joined = if from < y { from + 1..=y } else { y..=from.saturating_sub(1).max(y) };
            for row in joined {
                signs[row / DOWN * columns + x / ACROSS] |= DOTS[x % ACROSS][row % DOWN];
            }
        }
        before = y;
    }
    for (index, sign) in signs.into_iter().enumerate().filter(|(_, sign)| *sign > 0) {
        let at = (plot.x + (index % columns) as u16, plot.y + (index / columns) as u16);
        if let Some(sign) = char::from_u32(BLANK | sign) {
            buffer[at].set_char(sign).set_style(style);
        }
    }
}

/// Returns the row of dots for a value, counted from the top.
fn dot(value: f64, top: f64, rows: usize) -> usize {
    let last = rows * DOWN - 1;
    let part = if top > 0.0 { (value / top).clamp(0.0, 1.0) } else { 0.0 };
    last - (part * last as f64).round() as usize
}

/// Returns the column of the plot for a moment, if the moment is within the window.
fn column(frame: Frame<'_>, moment: i64, columns: u16) -> Option<u16> {
    let (from, to) = frame.window;
    let within = from < to && (from..=to).contains(&moment);
    within.then(|| ((moment - from) * i64::from(columns.saturating_sub(1)) / (to - from)) as u16)
}

fn mark(buffer: &mut Buffer, plot: Rect, frame: Frame<'_>) {
    let Some(x) = frame.mark.and_then(|moment| column(frame, moment, plot.width)) else { return };
    for y in plot.top()..plot.bottom() {
        buffer[(plot.x + x, y)].set_char('┊').set_style(DIM);
    }
}

/// Draws the times below the plot: those of its ends and, if there is room between them, that of the mark.
fn axis(buffer: &mut Buffer, area: Rect, frame: Frame<'_>) {
    const TIME: u16 = 8;
    let (from, to) = frame.window;
    let clock = if to - from > 25 * 3_600_000 { day_and_time } else { clock };
    write(buffer, area.x, area.y, area.width, &clock(from), DIM);
    if area.width < 2 * TIME + 2 {
        return;
    }
    write(buffer, area.right() - TIME, area.y, TIME, &clock(to), DIM);
    if let Some((moment, x)) = frame.mark.and_then(|at| Some((at, column(frame, at, area.width)?))) {
        let x = x.saturating_sub(TIME / 2);
        if x > TIME && x + TIME < area.width - TIME {
            write(buffer, area.x + x, area.y, TIME, &clock(moment), BOLD);
        }
    }
}

/// Renders the time of a moment, such as `14:05:12`. It is in UTC, so that all screens that show the same cluster
/// agree.
pub fn clock(moment: i64) -> String {
    Timestamp::from_millisecond(moment)
        .map_or_else(|_| "-".into(), |time| time.strftime("%H:%M:%S").to_string())
}

/// Renders the day and the hour of a moment in as many columns, such as `Tue 14 h`.
pub fn day_and_time(moment: i64) -> String {
    Timestamp::from_millisecond(moment)
        .map_or_else(|_| "-".into(), |time| time.strftime("%a %H h").to_string())
}

/// Returns the next round number, so that the scale does not change with every value.
fn ceiling(value: f64) -> f64 {
    if !value.is_finite() || value <= 0.0 {
        return 1.0;
    }
    let unit = 10_f64.powf(value.log10().floor());
    let steps = [1.0, 1.2, 1.6, 2.0, 2.5, 3.0, 4.0, 5.0, 6.0, 8.0, 10.0];
    steps.iter().map(|step| step * unit).find(|round| *round >= value * 0.999).unwrap_or(value)
}

/// Renders a number with as many digits as can be read at a glance: `0.8`, `12`, `1,500`, `70k`, `1.2M`.
pub fn number(value: f64) -> String {
    match value {
        value if value < 0.05 => "0".into(),
        value if value < 9.95 => format!("{value:.1}"),
        value if value < 9_999.5 => chronik_util::units::grouped(value.round() as u64),
        value if value < 999_500.0 => format!("{:.0}k", value / 1e3),
        value => format!("{:.1}M", value / 1e6),
    }
}

#[cfg(test)]
mod tests {
    use ratatui::buffer::Cell;

    use super::*;

    fn drawn(values: &[Option<f64>], mark: Option<i64>) -> String {
        let area = Rect::new(0, 0, 34, 6);
        let mut buffer = Buffer::empty(area);
        let values = |points: usize| {
            (0..points).map(|point| values[point * values.len() / points]).collect::<Vec<_>>()
        };
        let frame = Frame { title: "in, MiB/s", window: (0, 60_000), mark, at_least: 0.0, unit: Unit::Plain };
        chart(&mut buffer, area, frame, &[Curve::of("in", BOLD, &values)]);
        let rows = buffer.content.chunks(34).map(|row| row.iter().map(Cell::symbol).collect::<String>());
        rows.map(|row| row.trim_end().to_owned()).collect::<Vec<_>>().join("\n")
    }

    #[test]
    fn a_curve_has_its_peaks_its_name_and_its_times() {
        let values: Vec<_> = (0..60).map(|at| Some(if at == 40 { 95.0 } else { 20.0 })).collect();
        insta::assert_snapshot!(drawn(&values, Some(40_000)));
    }

    #[test]
    fn curves_that_end_at_the_top_all_have_their_names() {
        let area = Rect::new(0, 0, 40, 5);
        let mut buffer = Buffer::empty(area);
        let values = |points| vec![Some(46_080.0); points];
        let unit = Unit::BytesPerSecond;
        let frame = Frame { title: "", window: (0, 1), mark: None, at_least: 0.0, unit };
        chart(&mut buffer, area, frame, &[Curve::of("in", BOLD, &values), Curve::of("out", BOLD, &values)]);
        let text: String = buffer.content.iter().map(Cell::symbol).collect();
        assert!(text.contains("in  45 KiB/s") && text.contains("out  45 KiB/s"), "{text}");
    }

    #[test]
    fn what_is_not_known_is_left_out_and_a_scale_is_round() {
        assert!(drawn(&[None], None).starts_with("── in, MiB/s ──────"));
        assert_eq!(
            [0.0, 0.9, 1.1, 4.7, 498.0].map(|value| number(ceiling(value))),
            ["1.0", "1.0", "1.2", "5.0", "500"]
        );
        assert_eq!(
            [0.0, 0.84, 12.3, 1500.0, 70_120.0, 1_204_511.0].map(number),
            ["0", "0.8", "12", "1,500", "70k", "1.2M"]
        );
    }
}
