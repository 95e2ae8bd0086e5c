//! The details of a consumer group: what holds it up and at which member, how much is left to read in each partition,
//! and the members.

use chronik_common::admin::units::{duration, grouped, seconds_between};
use chronik_common::admin::v1::{GroupDetail, GroupPartition, GroupSummary};
use chronik_common::screen::visible;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Line;

use crate::draw::bars::bars;
use crate::draw::layout::{Band, Want, column, whole};
use crate::draw::lines::{Curve, Frame, chart};
use crate::draw::paragraphs::{Paragraph, height, paragraphs};
use crate::draw::rule::rule;
use crate::draw::table::cell;
use crate::draw::text::write;
use crate::draw::theme::{ACCENT, DIM, GOOD, INK, WARNING};
use crate::panels::{Look, charts};
use crate::views::groups::pace;
use crate::views::pace::Pace;

/// Its panels.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Part {
    Culprit,
    Unread,
    Lag,
    Members,
}

fn get(look: Look<'_>, index: usize) -> Option<(&GroupSummary, Option<&GroupDetail>)> {
    let group = look.data.groups().get(index)?;
    // For a past moment only the lag is known.
    Some((group, look.data.answers.group(&group.group).filter(|_| look.state.is_present())))
}

pub(super) fn bands(look: Look<'_>, index: usize, width: u16) -> Vec<Band<Part>> {
    let Some((group, detail)) = get(look, index) else { return Vec::new() };
    let said = 1 + height(&culprit(look, group, detail), width);
    let unread = Want { panel: Part::Unread, least: 5, best: 9 };
    let lag = Want { panel: Part::Lag, least: 5, best: 9 };
    let mut bands = vec![whole(Part::Culprit, said, said)];
    match (detail, width) {
        (None, _) => bands.push(vec![column(1, vec![lag])]),
        (Some(_), 100..) => bands.push(vec![column(1, vec![unread]), column(1, vec![lag])]),
        (Some(_), _) => bands.extend([vec![column(1, vec![unread])], vec![column(1, vec![lag])]]),
    }
    if let Some(detail) = detail {
        let members = detail.members_detail.len() as u16;
        bands.push(whole(Part::Members, 2 + members.min(2), 2 + members.max(1)));
    }
    bands
}

pub(super) fn draw(look: Look<'_>, index: usize, part: Part, buffer: &mut Buffer, area: Rect) {
    let Some((group, detail)) = get(look, index) else { return };
    let inner = Rect { y: area.y + 1, height: area.height - 1, ..area };
    match (part, detail) {
        (Part::Culprit, _) => {
            let partitions = detail.map_or(String::new(), |detail| {
                format!("{} members read {} partitions · ", group.members, detail.partitions.len())
            });
            let note = format!("{partitions}coordinator: node {}", group.coordinator);
            rule(buffer, area, &visible(&group.group), &note, false);
            paragraphs(buffer, inner, &culprit(look, group, detail));
        }
        (Part::Lag, _) => lag(look, group, buffer, area),
        (Part::Unread, Some(detail)) => unread(detail, buffer, area),
        (Part::Members, Some(detail)) => members(detail, buffer, area),
        (_, None) => {}
    }
}

/// Returns the name of a partition, such as `orders-17`.
fn title(partition: &GroupPartition) -> String {
    format!("{}-{}", partition.topic, partition.partition)
}

fn worst(detail: &GroupDetail) -> Option<&GroupPartition> {
    detail.partitions.iter().filter(|partition| partition.lag > Some(0)).max_by_key(|partition| partition.lag)
}

/// Says what holds the group up, if anything does.
fn culprit(look: Look<'_>, group: &GroupSummary, detail: Option<&GroupDetail>) -> Vec<Paragraph> {
    let said = |mark, marked, text: String| Paragraph {
        mark,
        marked,
        text: visible(&text).into_owned(),
        style: INK,
    };
    let mut all = vec![match (pace(look.data, group), group.stuck_on.as_deref()) {
        (_, Some(partition)) => {
            said("!", WARNING, format!("Stuck on {partition}: the committed offset is not advancing."))
        }
        (Pace::CaughtUp, _) => said("ok", GOOD, "The group has no lag.".into()),
        (Pace::In(seconds), _) => {
            said("ok", GOOD, format!("The group will catch up in about {}.", duration(seconds.max(1))))
        }
        (Pace::Grows(_), _) => said("!", WARNING, "Lag is growing.".into()),
        (Pace::Stands, _) => said("!", WARNING, "Stuck: lag is not shrinking.".into()),
        (Pace::First(_), _) => said("!", WARNING, "The group has no members.".into()),
        (Pace::Unknown, _) => said("", DIM, "Measuring the lag trend.".into()),
    }];
    if let Some((detail, worst)) = detail.and_then(|detail| Some((detail, worst(detail)?))) {
        let share = worst.lag.unwrap_or(0) as f64 / detail.summary.lag.unwrap_or(0).max(1) as f64 * 100.0;
        let since = worst.committed_since_ms.map(|since| seconds_between(since, look.data.now_ms));
        let stands = since.filter(|seconds| *seconds >= 60).map_or(String::new(), |seconds| {
            format!(", and its committed offset has not moved for {}", duration(seconds))
        });
        all.push(said("", DIM, format!("{}: {share:.0}% of total lag{stands}.", title(worst))));
        let reader =
            detail.members_detail.iter().find(|member| Some(&member.member_id) == worst.member_id.as_ref());
        if let Some(reader) = reader {
            all.push(said("", DIM, format!("Assigned to {} on {}.", reader.client_id, reader.host)));
        }
    }
    all
}

/// Draws one column for each partition, so that the culprit stands out.
fn unread(detail: &GroupDetail, buffer: &mut Buffer, area: Rect) {
    let values: Vec<f64> = detail.partitions.iter().map(|one| one.lag.unwrap_or(0).max(0) as f64).collect();
    let plot = Rect {
        x: area.x + 1,
        width: area.width.saturating_sub(2),
        y: area.y + 1,
        height: area.height.saturating_sub(2),
    };
    let several = bars(buffer, plot, &values, WARNING);
    let note = if several == 1 { "one per column".into() } else { format!("{several} per column") };
    rule(buffer, area, "lag by partition", &note, false);
    let text = match worst(detail) {
        Some(worst) => {
            format!("max: {} with {}", title(worst), grouped(worst.lag.unwrap_or(0).max(0) as u64))
        }
        None => "no lag".into(),
    };
    write(buffer, area.x + 1, area.bottom() - 1, area.width - 1, &visible(&text), DIM);
}

fn lag(look: Look<'_>, group: &GroupSummary, buffer: &mut Buffer, area: Rect) {
    let data = look.data;
    let window = (data.now_ms - charts::WINDOW_MS, data.now_ms);
    let values = |parts| {
        data.past.numbers.group(&group.group).map(|series| series.window(window, parts)).unwrap_or_default()
    };
    let frame =
        Frame { title: "lag (records)", window, mark: charts::mark(data), has_axis: true, at_least: 10.0 };
    chart(buffer, area, frame, &[Curve::of("", ACCENT, &values)]);
}

/// The title and the width of each column, and whether it has numbers.
const COLUMNS: [(&str, u16, bool); 4] =
    [("client", 24, false), ("host", 18, false), ("partitions", 10, true), ("lag (records)", 15, true)];

/// Draws the members. Those with the most to read come first.
fn members(detail: &GroupDetail, buffer: &mut Buffer, area: Rect) {
    rule(buffer, area, "members", "highest lag first", false);
    let lag = |member: &str| -> i64 {
        let read = detail.partitions.iter().filter(|one| one.member_id.as_deref() == Some(member));
        read.filter_map(|one| one.lag).sum()
    };
    let mut members: Vec<_> =
        detail.members_detail.iter().map(|member| (lag(&member.member_id), member)).collect();
    members.sort_by_key(|(lag, _)| -lag);
    if members.is_empty() {
        write(buffer, area.x + 1, area.y + 1, area.width - 1, "no members", DIM);
        return;
    }
    let mut x = area.x + 1;
    for (index, (title, width, is_number)) in COLUMNS.into_iter().enumerate() {
        if x + width > area.right() {
            break;
        }
        cell(buffer, (x, area.y + 1), width, is_number, &Line::styled(title, DIM));
        for (y, (lag, member)) in (area.y + 2..area.bottom()).zip(&members) {
            let text = match index {
                0 => member.client_id.clone(),
                1 => member.host.clone(),
                2 => member.assignment.len().to_string(),
                _ => grouped((*lag).max(0) as u64),
            };
            cell(buffer, (x, y), width, is_number, &Line::raw(visible(&text).into_owned()));
        }
        x += width + 2;
    }
}
