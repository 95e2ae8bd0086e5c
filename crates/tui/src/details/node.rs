//! The details of a node: its last hour, what is on it, and what happens if it stops now.

use chronik_admin_types::Role;
use chronik_admin_types::v1::{CanStop, NodeView, PartitionView, Severity};
use chronik_util::units::grouped;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::ranking::{self, By};
use crate::draw::layout::{Band, column, pair, whole};
use crate::draw::lines::{Curve, Frame, chart};
use crate::draw::paragraphs::{Paragraph, height, paragraphs};
use crate::draw::rule::rule;
use crate::draw::theme::{ACCENT, BAD_CHIP, DIM, GOOD, INK, WARNING};
use crate::draw::unit::Unit;
use crate::panels::{Look, charts};
use crate::state::past::Measure;

/// Its panels.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Part {
    Name,
    Hour(Curved),
    Ranking(By),
    Stop,
}

/// The measurements whose last hour is drawn.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Curved {
    Cpu,
    Flush,
    Disk,
    Written,
}

fn get(look: Look<'_>, index: usize) -> Option<&NodeView> {
    look.data.nodes().get(index)
}

pub(super) fn bands(look: Look<'_>, index: usize, width: u16) -> Vec<Band<Part>> {
    let Some(node) = get(look, index) else { return Vec::new() };
    let mut bands = vec![whole(Part::Name, 1, 1)];
    let curves = [Curved::Cpu, Curved::Flush, Curved::Disk, Curved::Written];
    let curve = |curve| column(Part::Hour(curve), 5, 8);
    let beside = if width >= 100 { 4 } else { 2 };
    // If there is not room for everything, people need this most: it is what they ask before a restart.
    let stop = 1 + height(&stopping(look, node), width);
    let stop = whole(Part::Stop, stop.min(4), stop);
    let at = if width >= 100 { 1 + curves.len() / beside } else { 1 };
    bands.extend(curves.chunks(beside).map(|some| some.iter().copied().map(curve).collect()));
    bands.insert(at, stop);
    let rows = 1 + (node.replicas as u16).clamp(1, ranking::MOST);
    let ranking = |by| column(Part::Ranking(by), rows.min(3), rows);
    bands.extend(pair(width, ranking(By::Load), ranking(By::Size)));
    bands
}

pub(super) fn draw(look: Look<'_>, index: usize, part: Part, buffer: &mut Buffer, area: Rect) {
    let Some(node) = get(look, index) else { return };
    match part {
        Part::Name => rule(buffer, area, &format!("node {}", node.node_id), &about(node), false),
        Part::Hour(curve) => hour(look, node, curve, buffer, area),
        Part::Ranking(by) => {
            let id = node.node_id;
            let held = look.data.model.partitions().iter().filter(|view| view.replicas.contains(&id));
            let role = |view: &PartitionView| if view.leader == Some(id) { "leads" } else { "follows" };
            let follows = node.replicas.saturating_sub(node.leaders);
            let titles = match by {
                By::Load => (
                    "busiest partitions",
                    format!("leads {}, follows {}", grouped(node.leaders), grouped(follows)),
                ),
                By::Size => ("largest partitions", String::new()),
            };
            ranking::draw((titles.0, &titles.1), by, held, role, buffer, area);
        }
        Part::Stop => {
            rule(buffer, area, &format!("if node {} stopped now", node.node_id), "", false);
            let inner = Rect { y: area.y + 1, height: area.height - 1, ..area };
            paragraphs(buffer, inner, &stopping(look, node));
        }
    }
}

fn about(node: &NodeView) -> String {
    let rack = node.rack.as_ref().map_or(String::new(), |rack| format!(" · rack {rack}"));
    let admin = node.admin.as_ref().map_or(String::new(), |admin| format!(" · admin API on {admin}"));
    let leads = if node.role == Some(Role::Leader) { " · leads the metadata" } else { "" };
    let text = format!("{}{rack} · version {}{admin}{leads}", node.kafka, node.version);
    chronik_util::screen::visible(&text).into_owned()
}

fn hour(look: Look<'_>, node: &NodeView, curve: Curved, buffer: &mut Buffer, area: Rect) {
    let data = look.data;
    // The four charts share one time axis.
    let all = [Measure::Cpu, Measure::FsyncP99, Measure::DiskFree, Measure::BytesIn];
    let all = all.into_iter().filter_map(|measure| data.past.numbers.node(node.node_id, measure));
    let window =
        charts::known_part((look.state.timeline().0.min(data.now_ms - charts::WINDOW_MS), data.now_ms), all);
    let (measure, title, scale, at_least, unit) = match curve {
        Curved::Cpu => (Measure::Cpu, "cpu, %", 1.0, 100.0, Unit::Plain),
        Curved::Flush => (Measure::FsyncP99, "flush p99, ms", 0.001, 1.0, Unit::Plain),
        Curved::Disk => (Measure::DiskFree, "free disk", 1.0, 1024.0, Unit::Bytes),
        Curved::Written => (Measure::BytesIn, "in", 1.0, 1024.0, Unit::BytesPerSecond),
    };
    let series = data.past.numbers.node(node.node_id, measure);
    let values = |parts| {
        let values = series.map(|series| series.window(window, parts));
        values.unwrap_or_default().into_iter().map(|value| value.map(|value| value * scale)).collect()
    };
    let frame = Frame { title, window, mark: charts::mark(data), at_least, unit };
    // The last part of the curve can stand for ten seconds or more, and has the largest value of that time, not the
    // present one.
    let now = series.and_then(|series| series.at(data.now_ms)).map(|value| value * scale);
    chart(buffer, area, frame, &[Curve { now, ..Curve::of("", ACCENT, &values) }]);
}

/// Answers what operators ask before a restart: what happens if the node stops now.
fn stopping(look: Look<'_>, node: &NodeView) -> Vec<Paragraph> {
    let said = |mark, marked, text: String| Paragraph { mark, marked, text, style: INK };
    if !look.state.is_present() {
        return vec![said("", DIM, "Not available for past times.".into())];
    }
    match look.data.queries.can_stop(node.node_id) {
        None => vec![said("", DIM, "Querying the cluster.".into())],
        Some(response) => {
            let mut all = description(look, response, node);
            all.push(said("i", DIM, format!("Fault tolerance: {}.", look.data.model.tolerance.with_cause())));
            all
        }
    }
}

fn description(look: Look<'_>, response: &CanStop, node: &NodeView) -> Vec<Paragraph> {
    let said = |mark, marked, text: String| Paragraph { mark, marked, text, style: INK };
    let command = |text: &str| Paragraph {
        mark: ">",
        marked: ACCENT,
        text: look.state.addressed(&format!("chronikctl {text}")),
        style: ACCENT,
    };
    let mut all = Vec::new();
    if !node.alive {
        all.push(said("", DIM, "It is down.".into()));
    } else if response.can_stop {
        all.push(said(
            "ok",
            GOOD,
            "Safe to stop: every partition keeps a leader and enough replicas.".into(),
        ));
    }
    for reason in &response.reasons {
        let style = if reason.severity == Severity::Critical { BAD_CHIP } else { WARNING };
        all.push(said("!", style, reason.message.clone()));
    }
    if !response.must_stay_up.is_empty() {
        let nodes: Vec<String> = response.must_stay_up.iter().map(ToString::to_string).collect();
        all.push(said(
            "i",
            DIM,
            format!("While it is stopped these nodes must stay up: {}.", nodes.join(", ")),
        ));
    }
    all.extend(response.next.as_deref().map(command));
    all
}
