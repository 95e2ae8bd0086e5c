//! The map shows all partitions of the cluster, each beside the node that leads it, and whatever is wrong with them.
//!
//! A few partitions are drawn as a replica grid. Otherwise each node has a lane of cells, the worst first. A
//! cell stands for one partition, or for the smallest number of neighbours with which all lanes fit on the
//! screen.

use chronik_admin_types::NodeState;
use chronik_admin_types::v1::{EventDetail, EventKind, Object};
use chronik_util::units::{duration, grouped, seconds_between};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::replica_grid::ReplicaGrid;
use super::signs::{GRID, LANES, SHORT, about};
use super::{Look, Want};
use crate::draw::cells::sign;
use crate::draw::rule::rule;
use crate::draw::text::{broken, width, write};
use crate::draw::theme::{ACCENT, BAD_CHIP, BOLD, CHOSEN, DIM, INK};
use crate::state::Data;
use crate::state::marks::Lane;
use crate::views::Panel;

/// The most rows of a lane.
const LANE_ROWS: u16 = 4;

/// The layout of the lanes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Lanes {
    /// Columns before the cells.
    label: u16,
    /// Cells in a row.
    columns: usize,
    /// Rows of a lane.
    rows: u16,
    /// How many partitions a cell stands for.
    several: usize,
    /// For how many lanes there is room.
    shown: usize,
}

impl Lanes {
    /// Computes the layout for so many columns and rows, without those for the rule and the line of signs.
    fn fit(lanes: &[Lane], columns: u16, rows: u16) -> Self {
        let label = if columns >= 60 { 17 } else { 1 };
        let cells = usize::from(columns.saturating_sub(label + 1)).max(1);
        let count = (lanes.len() as u16).max(1);
        let longest = lanes.iter().map(|lane| lane.partitions.len()).max().unwrap_or(0);
        let height = (rows / count).max(1);
        let several = longest.div_ceil(cells * usize::from(height)).max(1);
        // A lane has no more rows than its cells need.
        let height = height.min(longest.div_ceil(several).div_ceil(cells) as u16).max(1);
        let shown = usize::from(rows / height).min(lanes.len());
        Self { label, columns: cells, rows: height, several, shown }
    }

    /// Returns the cells of a lane.
    fn cells<'a>(&self, lane: &'a Lane) -> impl Iterator<Item = &'a [u32]> {
        lane.partitions.chunks(self.several)
    }
}

/// Returns the lanes. A narrow terminal has a single lane for the whole cluster.
fn lanes(data: Data<'_>, columns: u16) -> Vec<Lane> {
    let lanes = &data.model.map.lanes;
    if columns >= 60 {
        return lanes.clone();
    }
    let mut all: Vec<u32> = lanes.iter().flat_map(|lane| lane.partitions.iter().copied()).collect();
    let marks = &data.model.map.marks;
    all.sort_by_key(|index| (marks[*index as usize].is_load(), std::cmp::Reverse(marks[*index as usize])));
    vec![Lane { node: 0, partitions: all }]
}

/// Returns how many rows the map can use, for this many columns.
pub(crate) fn want(look: Look<'_>, columns: u16) -> Want {
    let data = look.data;
    if is_empty(data) {
        return (4, if columns < 80 { 6 } else { 4 });
    }
    if columns < 60 {
        return (1, 3);
    }
    if ReplicaGrid::of_all(data, columns).is_some() {
        let rows = data.nodes().len() as u16 + 3;
        return (rows, rows);
    }
    let lanes = lanes(data, columns);
    let count = lanes.len() as u16;
    // The rule and the line of signs take a row each.
    let frame = 2;
    let cells = Lanes::fit(&lanes, columns, count).columns;
    let longest = lanes.iter().map(|lane| lane.partitions.len()).max().unwrap_or(0);
    let lane_rows = longest.div_ceil(cells).clamp(1, LANE_ROWS.into()) as u16;
    (frame + count.min(8), frame + count * lane_rows)
}

/// Whether the map has no partition to show.
fn is_empty(data: Data<'_>) -> bool {
    data.model.partitions().len() == data.model.map.hidden
}

/// Returns how many rows of an area the map has a use for.
pub(crate) fn used(look: Look<'_>, area: Rect) -> u16 {
    let data = look.data;
    if area.width < 60 || is_empty(data) || ReplicaGrid::of_all(data, area.width).is_some() {
        return area.height;
    }
    let plan = Lanes::fit(&data.model.map.lanes, area.width, area.height.saturating_sub(2));
    2 + plan.shown as u16 * plan.rows
}

/// What to do if there is no topic yet.
const START: [&str; 2] = [
    "No topics yet. Create one, produce to it, and watch it here:",
    "  chronikctl topic create orders --partitions 6",
];

/// Returns the command to run if nothing is selected.
pub(crate) fn next_command(data: Data<'_>) -> &'static str {
    if is_empty(data) { START[1].trim_start() } else { "chronikctl status" }
}

pub(crate) fn draw(look: Look<'_>, buffer: &mut Buffer, area: Rect) {
    let data = look.data;
    let selected = look.selected(Panel::Map);
    // Until the user moves the cursor, the last row explains the signs.
    let partition = selected.and(look.state.selected_index()).filter(|_| look.state.is_put());
    if is_empty(data) {
        rule(buffer, area, "partitions", "", selected.is_some());
        let address = data.nodes().iter().find(|node| node.alive).map(|node| node.kafka.to_string());
        let write_to_it =
            address.map(|at| format!("  kafka-console-producer --topic orders --bootstrap-server {at}"));
        let lines = START.into_iter().map(|line| look.state.suggestions.text(line)).chain(write_to_it);
        let lines = lines.flat_map(|line| broken(&line, usize::from(area.width).saturating_sub(2)));
        for (y, line) in (area.y + 1..area.bottom()).zip(lines) {
            let style = if line.starts_with(' ') { ACCENT } else { INK };
            write(buffer, area.x + 1, y, area.width, &line, style);
        }
        return;
    }
    let last = Rect { y: area.bottom() - 1, height: 1, ..area };
    let inner = Rect { y: area.y + 1, height: area.height.saturating_sub(2), ..area };
    if let Some(grid) = ReplicaGrid::of_all(data, area.width).filter(|_| area.width >= 60) {
        let what = match grid.folded() {
            Some(several) => format!("one per column; internal: {several} per column"),
            None => "one per column".to_owned(),
        };
        rule(buffer, area, "partitions", &note(data, &what), selected.is_some());
        grid.draw(data, partition, buffer, inner);
        return about(look, partition, GRID, buffer, last);
    }
    if area.width < 60 {
        let inner = Rect { height: area.height, ..area };
        let lanes = lanes(data, area.width);
        let plan = Lanes::fit(&lanes, area.width, inner.height);
        return draw_cells(data, &plan, &lanes[0], partition, buffer, inner);
    }
    let all = lanes(data, area.width);
    let plan = Lanes::fit(&all, area.width, inner.height);
    let what = match plan.several {
        _ if plan.shown < all.len() => format!("the worst {} of {} nodes", plan.shown, all.len()),
        1 => "one per cell, by leader".to_owned(),
        several => format!("{several} per cell, worst shown"),
    };
    rule(buffer, area, "partitions", &note(data, &what), selected.is_some());
    let mut y = inner.y;
    for lane in visible(data, &all, plan.shown, partition) {
        let place = Rect { y, height: plan.rows.min(inner.bottom().saturating_sub(y)), ..inner };
        draw_lane(data, &plan, lane, partition, buffer, place);
        y += plan.rows;
    }
    about(look, partition, if area.width < 140 { SHORT } else { LANES }, buffer, last);
}

/// Returns the note in the rule: how many partitions are shown, in which way, and how many are left out.
fn note(data: Data<'_>, what: &str) -> String {
    let hidden = data.model.map.hidden;
    let shown = grouped((data.model.partitions().len() - hidden) as u64);
    let hidden = if hidden > 0 { format!(" · {hidden} internal hidden") } else { String::new() };
    let load = if data.model.map.scale.is_none() { " · load unknown" } else { "" };
    format!("{shown}: {what}{load}{hidden}")
}

/// Returns all lanes, in the order of their nodes, if there is room for them. Otherwise returns the worst ones, and the
/// one with the cursor.
fn visible<'a>(data: Data<'_>, lanes: &'a [Lane], shown: usize, partition: Option<usize>) -> Vec<&'a Lane> {
    let mut order: Vec<&Lane> = lanes.iter().collect();
    if shown < lanes.len() {
        let worst = |lane: &Lane| lane.partitions.first().map(|index| data.model.map.marks[*index as usize]);
        let has_cursor =
            |lane: &Lane| partition.is_some_and(|index| lane.partitions.contains(&(index as u32)));
        order.sort_by_key(|lane| {
            let mark = worst(lane).filter(|mark| !mark.is_load());
            (!has_cursor(lane), data.is_up(lane.node), std::cmp::Reverse(mark), lane.node)
        });
        order.truncate(shown);
        order.sort_by_key(|lane| lane.node);
    }
    order
}

fn draw_lane(
    data: Data<'_>,
    plan: &Lanes,
    lane: &Lane,
    selected: Option<usize>,
    buffer: &mut Buffer,
    area: Rect,
) {
    let cells = Rect { x: area.x + plan.label, width: area.width - plan.label, ..area };
    draw_cells(data, plan, lane, selected, buffer, cells);
    let Some(node) = data.nodes().iter().find(|node| node.node_id == lane.node) else {
        write(buffer, area.x + 1, area.y, plan.label - 1, &format!("node {} ?", lane.node), DIM);
        return;
    };
    write(buffer, area.x + 1, area.y, plan.label, &format!("node {}", node.node_id), BOLD);
    let (value, style) =
        if node.alive { (grouped(lane.partitions.len() as u64), INK) } else { ("DOWN".into(), BAD_CHIP) };
    let x = (area.x + plan.label - 2).saturating_sub(width(&value) as u16);
    write(buffer, x, area.y, plan.label, &value, style);
    if !node.alive && node.state != NodeState::Invited {
        // The text follows the partitions that this node should lead, and that no other node can lead.
        let taken = plan.cells(lane).count().min(plan.columns) as u16;
        let x = cells.x + if taken > 0 { taken + 2 } else { 0 };
        let text = lost(data, node.node_id);
        write(buffer, x, area.y, cells.right().saturating_sub(x), &text, INK);
    }
}

/// Says how long ago the node was lost, such as `lost contact 2 min 20 s ago`.
pub(crate) fn lost(data: Data<'_>, node: i32) -> String {
    let object = Object::Node(node);
    let events = data.journal.events.iter();
    let mut own = events.filter(|event| event.object == object);
    let last = own.find(|event| matches!(event.kind, EventKind::NodeDown | EventKind::NodeUp));
    let lost = last.filter(|event| event.kind == EventKind::NodeDown);
    let Some(event) = lost else { return "lost contact".into() };
    let how = if event.detail == Some(EventDetail::CleanStop) { "stopped" } else { "lost contact" };
    format!("{how} {} ago", duration(seconds_between(event.at_ms, data.now_ms)))
}

fn draw_cells(
    data: Data<'_>,
    plan: &Lanes,
    lane: &Lane,
    selected: Option<usize>,
    buffer: &mut Buffer,
    area: Rect,
) {
    for (place, indexes) in plan.cells(lane).enumerate() {
        let (x, y) = (area.x + (place % plan.columns) as u16, area.y + (place / plan.columns) as u16);
        if y >= area.bottom() {
            break;
        }
        if let Some(mark) = data.model.map.joined(indexes) {
            let (sign, style) = sign(mark);
            let is_selected = selected.is_some_and(|index| indexes.contains(&(index as u32)));
            buffer[(x, y)].set_char(sign).set_style(if is_selected { style.patch(CHOSEN) } else { style });
        }
    }
}

/// Returns the place, among the listed partitions, of the one whose cell is here.
pub(crate) fn row_at(look: Look<'_>, area: Rect, (x, y): (u16, u16)) -> Option<usize> {
    let data = look.data;
    let inner = Rect { y: area.y + 1, height: area.height.saturating_sub(2), ..area };
    if area.width < 60 || !inner.contains((x, y).into()) {
        return None;
    }
    if let Some(grid) = ReplicaGrid::of_all(data, area.width) {
        let partition = grid.partition_at((x - area.x).checked_sub(super::replica_grid::LABEL)?)?;
        return grid.partitions().position(|index| index == partition);
    }
    let lanes = &data.model.map.lanes;
    let plan = Lanes::fit(lanes, area.width, inner.height);
    let partition =
        look.selected(Panel::Map).and(look.state.selected_index()).filter(|_| look.state.is_put());
    let (line, rows) = (y - inner.y, plan.rows);
    let lane = *visible(data, lanes, plan.shown, partition).get(usize::from(line / rows))?;
    let column = usize::from((x - area.x).checked_sub(plan.label)?);
    let place = (usize::from(line % rows) * plan.columns + column) * plan.several;
    let before = lanes.iter().take_while(|other| other.node != lane.node).map(|other| other.partitions.len());
    (column < plan.columns && place < lane.partitions.len()).then(|| before.sum::<usize>() + place)
}

/// Returns the partitions in the order in which the cursor goes through them.
pub(crate) fn order(data: Data<'_>, columns: u16) -> Vec<usize> {
    match ReplicaGrid::of_all(data, columns) {
        Some(grid) if columns >= 60 => grid.partitions().collect(),
        _ => lanes(data, columns)
            .iter()
            .flat_map(|lane| &lane.partitions)
            .map(|index| *index as usize)
            .collect(),
    }
}

/// Returns the place, among the listed partitions, of the one that is so many cells to the right of another one, and so
/// many rows below it.
pub(crate) fn step(look: Look<'_>, area: Rect, from: usize, (right, down): (i32, i32)) -> usize {
    let data = look.data;
    let last = look.state.listed.len().saturating_sub(1);
    let clamp = |to: i64| to.clamp(0, last as i64) as usize;
    if ReplicaGrid::of_all(data, area.width).is_some() || area.width < 60 {
        return clamp(from as i64 + i64::from(right) + i64::from(down));
    }
    let plan = Lanes::fit(&data.model.map.lanes, area.width, area.height.saturating_sub(2));
    let row = (plan.several * plan.columns) as i64;
    let to = from as i64 + i64::from(right) * plan.several as i64;
    if down == 0 {
        return clamp(to);
    }
    // Lanes follow each other, each with a last row that may be short.
    let mut first = 0;
    for lane in &data.model.map.lanes {
        let next = first + lane.partitions.len() as i64;
        if (first..next).contains(&to) {
            let column = (to - first) % row;
            let target = to + row * i64::from(down);
            return clamp(match target {
                target if target >= next => (next + column).min(last as i64),
                target if target < first => first - row.min(first) + column.min(row - 1),
                target => target,
            });
        }
        first = next;
    }
    clamp(to)
}
