//! The details of a Raft group. Its log is drawn as a ruler that ends with the leader's log and begins a little before
//! the worst follower. Beside it stands which nodes the majority depends on.

use chronik_admin_types::v1::{Event, RaftView, partition_named};
use chronik_util::screen::visible;
use chronik_util::units::{duration, grouped};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::changes;
use crate::draw::layout::{Band, column, pair, whole};
use crate::draw::lines::{Curve, Frame, chart};
use crate::draw::meter::meter;
use crate::draw::paragraphs::{Paragraph, height, paragraphs};
use crate::draw::rule::rule;
use crate::draw::text::{put, write};
use crate::draw::theme::{ACCENT, BAD_CHIP, BOLD, DIM, GOOD, INK, WARNING};
use crate::draw::unit::Unit;
use crate::panels::{Look, charts};
use crate::state::past::Measure;
use crate::views::raft::lacks;

/// Its panels.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Part {
    Log,
    Majority,
    Commit,
    Changed,
}

/// Columns before the ruler, and after it.
const BEFORE: u16 = 20;
const AFTER: u16 = 18;

pub(super) fn bands(look: Look<'_>, index: usize, width: u16) -> Vec<Band<Part>> {
    let Some(group) = look.data.model.raft_group(index) else { return Vec::new() };
    let log = 3 + group.followers.len() as u16;
    let majority = 1 + height(&majority(look, group), width / 2 - 2);
    let majority = column(Part::Majority, majority, majority);
    let commit = column(Part::Commit, 5, 8);
    let mut bands = vec![whole(Part::Log, log, log)];
    bands.extend(pair(width, majority, commit));
    bands.push(changes::band(Part::Changed, &happened(look, group)));
    bands
}

pub(super) fn draw(look: Look<'_>, index: usize, part: Part, buffer: &mut Buffer, area: Rect) {
    let Some(group) = look.data.model.raft_group(index) else { return };
    match part {
        Part::Log => log(look, group, buffer, area),
        Part::Majority => {
            rule(buffer, area, "majority", "", false);
            paragraphs(
                buffer,
                Rect { y: area.y + 1, height: area.height - 1, ..area },
                &majority(look, group),
            );
        }
        Part::Commit => commit(look, group, buffer, area),
        Part::Changed => changes::draw(look, &happened(look, group), &visible(&group.name), buffer, area),
    }
}

fn happened<'a>(look: Look<'a>, group: &RaftView) -> Vec<&'a Event> {
    let view =
        partition_named(&group.name).and_then(|(topic, index)| look.data.model.partition(topic, index));
    match view {
        Some(view) => changes::of_partition(look, view),
        None => changes::of_object(look, "metadata"),
    }
}

fn log(look: Look<'_>, group: &RaftView, buffer: &mut Buffer, area: Rect) {
    let worst = group.followers.iter().map(lacks).max().unwrap_or(0);
    let all = (group.last_index + 1).saturating_sub(group.first_index);
    // The ruler begins a little before the worst follower, but is never too short to tell followers apart.
    let shown = (worst + worst / 3).clamp(100, all.max(100));
    let note = format!("the last {} of {} entries", grouped(shown.min(all)), grouped(all));
    rule(buffer, area, &visible(&group.name), &note, false);
    let columns = area.width.saturating_sub(BEFORE + AFTER);
    let row = |buffer: &mut Buffer, y, node: i32, (role, style), missing: u64, text: &str| {
        write(buffer, area.x + 1, y, 9, &format!("node {node}"), BOLD);
        write(buffer, area.x + 10, y, 9, role, style);
        let has = 1.0 - missing.min(shown) as f64 / shown as f64;
        let [full, rest] = meter(has, columns.into(), if missing > 0 { WARNING } else { ACCENT });
        let x = put(buffer, area.x + BEFORE, y, columns, &vec![full, rest].into());
        write(buffer, x + 1, y, area.right().saturating_sub(x + 1), text, INK);
    };
    row(buffer, area.y + 1, group.leader, ("leads", GOOD), 0, &format!("to {}", grouped(group.last_index)));
    for (y, follower) in (area.y + 2..area.bottom() - 1).zip(&group.followers) {
        let is_up = look.data.is_up(follower.node_id);
        let (role, text) = match lacks(follower) {
            0 if !is_up => (("DOWN", BAD_CHIP), "not replicating".to_owned()),
            _ if !is_up => (("DOWN", BAD_CHIP), format!("-{}", grouped(lacks(follower)))),
            _ if !follower.is_known() => (("unknown", DIM), "lag unknown".to_owned()),
            0 => (("caught up", INK), "no lag".to_owned()),
            lacks => (("! behind", WARNING), format!("-{}", grouped(lacks))),
        };
        row(buffer, y, follower.node_id, role, lacks(follower), &text);
    }
    let snapshot = match look.data.model.snapshot_age(group) {
        Some(age) => format!(
            "snapshot {} old: sent first to followers behind entry {}",
            duration(age),
            grouped(group.first_index)
        ),
        None => "no snapshot: the log is complete".into(),
    };
    write(buffer, area.x + 1, area.bottom() - 1, area.width - 1, &snapshot, DIM);
}

/// Says which nodes can stop without stopping the group.
fn majority(look: Look<'_>, group: &RaftView) -> Vec<Paragraph> {
    let mut voters: Vec<i32> =
        group.followers.iter().filter(|other| other.votes).map(|other| other.node_id).collect();
    voters.push(group.leader);
    let needed = voters.len() / 2 + 1;
    let is_behind = |id: &i32| group.followers.iter().any(|other| other.node_id == *id && lacks(other) > 0);
    let (late, ready): (Vec<i32>, Vec<i32>) =
        voters.iter().copied().filter(|id| look.data.is_up(*id)).partition(is_behind);
    let counted = format!("{} voters, quorum {needed}, {} caught up.", voters.len(), ready.len());
    let until =
        if late.is_empty() { String::new() } else { format!(" until node {} has caught up", either(late)) };
    let said = |mark, marked, text| Paragraph { mark, marked, text, style: INK };
    let spare = ready.len() as i64 - needed as i64;
    match spare {
        ..0 => vec![
            said("!", BAD_CHIP, counted),
            said(
                "",
                DIM,
                format!(
                    "Nothing can be committed{}.",
                    if until.is_empty() { " until more of them are up" } else { &until }
                ),
            ),
        ],
        0 if voters.len() > 1 => vec![
            said("!", WARNING, counted),
            said("", DIM, format!("If node {} stopped, nothing could be committed{until}.", either(ready))),
        ],
        0 => vec![said("i", DIM, "Single voter: without it nothing can be committed.".into())],
        _ => vec![said("ok", GOOD, counted), said("", DIM, format!("{spare} of them can stop."))],
    }
}

/// Lists nodes, such as `2, 3 or 5`.
fn either(mut nodes: Vec<i32>) -> String {
    nodes.sort_unstable();
    let names: Vec<String> = nodes.iter().map(ToString::to_string).collect();
    match names.split_last() {
        Some((last, [])) => last.clone(),
        Some((last, others)) => format!("{} or {last}", others.join(", ")),
        None => String::new(),
    }
}

/// Draws how long a proposal takes on the leader's node.
fn commit(look: Look<'_>, group: &RaftView, buffer: &mut Buffer, area: Rect) {
    let data = look.data;
    let series = data.past.numbers.node(group.leader, Measure::CommitP99);
    let window = charts::recent(data, series);
    let values = |parts| {
        let values = series.map_or_default(|series| series.window(window, parts));
        values.into_iter().map(|value| value.map(|us| us / 1000.0)).collect()
    };
    let title = format!("commit latency on node {}, ms", group.leader);
    let frame = Frame { title: &title, window, mark: charts::mark(data), at_least: 1.0, unit: Unit::Plain };
    chart(buffer, area, frame, &[Curve::of("p99", ACCENT, &values)]);
}
