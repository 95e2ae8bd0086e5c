//! The details of a partition: each of its replicas, how far they were behind, its topic, and what happened to it.

use chronik_admin_types::v1::{Follower, PartitionView};
use chronik_util::screen::visible;
use chronik_util::units::{self, duration, grouped, seconds_between};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;

use super::changes;
use crate::draw::layout::{Band, column, whole};
use crate::draw::lines::{Curve, Frame, chart};
use crate::draw::meter::meter;
use crate::draw::rule::rule;
use crate::draw::text::{put, write};
use crate::draw::theme::{ACCENT, BAD_CHIP, BOLD, GOOD, INK, WARNING};
use crate::draw::unit::Unit;
use crate::panels::replica_grid::{ReplicaGrid, lacks};
use crate::panels::{Look, charts};
use crate::state::Data;
use crate::state::past::{BEHIND_BYTES, Series};
use crate::views::partitions::{by_role, pace, shown_lag, title};

/// Its panels.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Part {
    Replicas,
    Behind,
    Topic,
    Changed,
}

/// The width of a follower's meter, in columns.
const METER: usize = 11;

fn get(look: Look<'_>, index: usize) -> Option<&PartitionView> {
    look.data.model.partitions().get(index).map(|view| &**view)
}

pub(super) fn bands(look: Look<'_>, index: usize, width: u16) -> Vec<Band<Part>> {
    let Some(view) = get(look, index) else { return Vec::new() };
    let replicas = 1 + (view.replicas.len() + view.read_replicas().count()) as u16;
    let mut bands = vec![whole(Part::Replicas, replicas.min(4), replicas)];
    let behind = column(Part::Behind, 5, 9);
    let rows = 2 + look.data.nodes().len() as u16;
    let topic = column(Part::Topic, rows, rows);
    let fits = |columns| ReplicaGrid::of_topic(look.data, &view.topic, columns).is_some();
    if fits(width / 2 - 2) {
        bands.push(vec![behind, topic]);
    } else {
        bands.push(vec![behind]);
        if fits(width) {
            bands.push(vec![topic]);
        }
    }
    bands.push(changes::band(Part::Changed, &changes::of_partition(look, view)));
    bands
}

pub(super) fn draw(look: Look<'_>, index: usize, part: Part, buffer: &mut Buffer, area: Rect) {
    let Some(view) = get(look, index) else { return };
    match part {
        Part::Replicas => replicas(look.data, view, buffer, area),
        Part::Behind => behind(look.data, view, buffer, area),
        Part::Topic => topic(look.data, &view.topic, Some(index), buffer, area),
        Part::Changed => {
            changes::draw(
                look,
                &changes::of_partition(look, view),
                &format!("{} and its nodes", title(view)),
                buffer,
                area,
            );
        }
    }
}

fn replicas(data: Data<'_>, view: &PartitionView, buffer: &mut Buffer, area: Rect) {
    let ago = |at_ms| format!("; scrubbed {} ago", duration(seconds_between(at_ms, data.now_ms)));
    let but = |uncompacted| format!("; {} not compacted", units::bytes(uncompacted));
    let note = format!(
        "{} of {} replicas are in sync; acks=all needs {}{}{}",
        view.isr.len(),
        view.replicas.len(),
        view.min_isr,
        view.uncompacted_bytes.map_or_default(but),
        view.scrubbed_at_ms.map_or_default(ago)
    );
    rule(buffer, area, &visible(&title(view)), &note, false);
    let mut ids = by_role(view);
    ids.extend(view.read_replicas().map(|replica| replica.node_id));
    let worst = ids.iter().map(|id| lacks(view, *id)).max().unwrap_or(0).max(1) as f64;
    for (y, id) in (area.y + 1..area.bottom()).zip(ids) {
        write(buffer, area.x + 1, y, 8, &format!("node {id}"), BOLD);
        let (role, style) = role(data, view, id);
        write(buffer, area.x + 9, y, 9, role, style);
        let (x, max_width) = (area.x + 19, area.width.saturating_sub(19));
        if view.leader == Some(id) {
            write(buffer, x, y, max_width, &leads(view), INK);
            continue;
        }
        let lacks = shown_lag(lacks(view, id));
        let [full, rest] = meter(lacks as f64 / worst, METER, WARNING);
        let x = put(buffer, x, y, max_width, &vec![full, rest].into());
        let is_known = follower(view, id).is_some();
        let bytes = if is_known { units::bytes(lacks) } else { "-".into() };
        let text = format!(" {bytes:>10}  {}", follows(data, view, id, lacks));
        write(buffer, x, y, area.right().saturating_sub(x), &text, INK);
    }
}

fn role(data: Data<'_>, view: &PartitionView, id: i32) -> (&'static str, Style) {
    match () {
        () if view.leader == Some(id) => ("leader", GOOD),
        () if !data.is_up(id) => ("DOWN", BAD_CHIP),
        () if view.isr.contains(&id) => ("in sync", INK),
        () if !view.replicas.contains(&id) => ("read-only", INK),
        () => ("! lagging", WARNING),
    }
}

/// Describes the leader. The changes below show since when it has been leading.
fn leads(view: &PartitionView) -> String {
    let end = view
        .high_watermark
        .map_or(String::new(), |end| format!("High watermark {}; ", grouped(end.max(0) as u64)));
    let epoch = view.leader_epoch.map_or(String::new(), |epoch| format!("epoch {epoch}"));
    let preferred = match view.replicas.first() {
        Some(first) if Some(*first) != view.leader => format!("; node {first} is preferred"),
        _ => String::new(),
    };
    format!("{end}{epoch}{preferred}")
}

/// Returns what the leader knows about a follower.
fn follower(view: &PartitionView, id: i32) -> Option<&Follower> {
    let mut followers = view.raft.iter().flat_map(|group| &group.followers);
    followers.find(|follower| follower.node_id == id && follower.is_known())
}

fn follows(data: Data<'_>, view: &PartitionView, id: i32, lacks: u64) -> String {
    match follower(view, id) {
        None => "lag unknown".into(),
        Some(_) if lacks == 0 && data.is_down(id) => "not replicating".into(),
        Some(_) if lacks == 0 => "no lag".into(),
        Some(follower) => {
            format!("lag {} entries; caught up in: {}", grouped(follower.trails_by), pace(data, view).line())
        }
    }
}

/// Draws how far the worst follower was behind in the last minutes.
fn behind(data: Data<'_>, view: &PartitionView, buffer: &mut Buffer, area: Rect) {
    let window = (data.now_ms - charts::WINDOW_MS, data.now_ms);
    let mut series = Series::default();
    for (at, bytes) in data.past.behind(window, &view.topic, view.partition) {
        series.push(at, bytes);
    }
    if let Some(bytes) = view.max_lag_bytes {
        series.push(data.now_ms, bytes as f64);
    }
    let window = charts::known_part(window, [&series]);
    let frame = Frame {
        title: "max follower lag",
        window,
        mark: charts::mark(data),
        at_least: BEHIND_BYTES as f64,
        unit: Unit::Bytes,
    };
    let values = |parts| series.window(window, parts);
    chart(buffer, area, frame, &[Curve::of("", ACCENT, &values)]);
}

/// Draws a topic, with one column for each partition and one row for each node.
pub(super) fn topic(data: Data<'_>, name: &str, selected: Option<usize>, buffer: &mut Buffer, area: Rect) {
    rule(buffer, area, &visible(name), "one per column, one row per node", false);
    if let Some(grid) = ReplicaGrid::of_topic(data, name, area.width) {
        grid.draw(data, selected, buffer, Rect { y: area.y + 1, height: area.height - 1, ..area });
    }
}
