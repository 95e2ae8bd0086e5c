//! The details of a consumer group: what holds it up and at which member, how much is left to read in each partition,
//! the members, a share group's records in flight, and a Streams group's tasks.

use std::collections::HashMap;

use chronik_admin_types::v1::{
    GroupInfo, GroupPartition, GroupSummary, ShareDetail, SharePartition, StreamsDetail,
};
use chronik_common::admin::names::shorten_one;
use chronik_common::admin::{explain_share, explain_stuck, holder, in_flight, lag_notes, stuck_partition};
use chronik_util::screen::visible;
use chronik_util::units::{count, duration, grouped, offset_range, seconds_between};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Line;

use super::measured;
use crate::draw::bars::bars;
use crate::draw::layout::{Band, column, pair, renamed, whole};
use crate::draw::lines::{Curve, Frame, chart, clock};
use crate::draw::paragraphs::{Paragraph, height, paragraphs};
use crate::draw::rule::rule;
use crate::draw::table::{cell, shorten_cells};
use crate::draw::text::write;
use crate::draw::theme::{ACCENT, DIM, GOOD, WARNING};
use crate::draw::unit::Unit;
use crate::panels::{Look, charts};
use crate::views::known;
use crate::views::nodes::roughly;
use crate::views::pace::Pace;
use crate::views::progress::Progress;

/// Its panels.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Part {
    Culprit,
    Unread,
    Lag,
    Measured(measured::Part),
    InFlight,
    Members,
    Partitions,
}

fn get(look: Look<'_>, index: usize) -> Option<(&GroupSummary, Option<&GroupInfo>)> {
    let group = look.data.groups().get(index)?;
    // For a past moment only the lag is known.
    Some((group, look.data.queries.group(&group.group).filter(|_| look.state.is_present())))
}

pub(super) fn bands(look: Look<'_>, index: usize, width: u16) -> Vec<Band<Part>> {
    let Some((group, detail)) = get(look, index) else { return Vec::new() };
    let said = 1 + height(&culprit(look, group, detail), width);
    let unread = column(Part::Unread, 5, 9);
    let lag =
        column(if measured::has_lag(look) { Part::Measured(measured::Part::Lag) } else { Part::Lag }, 5, 9);
    let mut bands = vec![whole(Part::Culprit, said, said)];
    if let Some(share) = detail.and_then(|detail| detail.share.as_ref()) {
        let ranges = share.partitions.iter().map(|one| one.in_flight.len()).sum::<usize>().min(10) as u16;
        bands.push(whole(Part::InFlight, 2 + ranges.min(2), 2 + ranges));
    }
    // A lag that grows is explained by its course and by the producers, so these come first.
    let grows = measured::lag_growth_ms(look).is_some();
    let usage = renamed(Vec::from_iter(measured::usage(look).filter(|_| grows)), Part::Measured);
    match detail {
        Some(_) if grows && width < 100 => {
            bands.extend([vec![vec![lag]], usage, vec![vec![unread]]].concat());
        }
        Some(_) => bands.extend([pair(width, unread, lag), usage].concat()),
        None => bands.extend([vec![vec![lag]], usage].concat()),
    }
    if let Some(detail) = detail {
        let members = detail.members_detail.len() as u16;
        bands.push(whole(Part::Members, 2 + members.min(2), 2 + members.max(1)));
        let partitions = detail.partitions.len().min(100) as u16;
        bands.extend((partitions > 0).then(|| whole(Part::Partitions, 3, 2 + partitions)));
    }
    bands
}

pub(super) fn draw(look: Look<'_>, index: usize, part: Part, buffer: &mut Buffer, area: Rect) {
    let Some((group, detail)) = get(look, index) else { return };
    let inner = Rect { y: area.y + 1, height: area.height - 1, ..area };
    match (part, detail) {
        (Part::Culprit, _) => {
            let partitions = detail.map_or(String::new(), |detail| {
                let partitions = count(detail.partitions.len() as u64, "partition");
                format!("{} · {partitions} · ", count(group.members, "member"))
            });
            // The measurements of the past name no coordinator.
            let coordinator =
                if group.coordinator > 0 { format!("node {}", group.coordinator) } else { "unknown".into() };
            let note = format!("{partitions}coordinator: {coordinator}");
            rule(buffer, area, &visible(&group.group), &note, false);
            paragraphs(buffer, inner, &culprit(look, group, detail));
        }
        (Part::Measured(part), _) => measured::draw(look, part, buffer, area),
        (Part::Lag, _) => lag(look, group, buffer, area),
        (Part::Unread, Some(detail)) => unread(detail, buffer, area),
        (Part::InFlight, Some(detail @ GroupInfo { share: Some(share), .. })) => {
            records_in_flight(detail, share, buffer, area);
        }
        (Part::Members, Some(detail @ GroupInfo { streams: Some(streams), .. }))
            if !streams.members.is_empty() =>
        {
            tasks(detail, streams, buffer, area);
        }
        (Part::Members, Some(detail)) => members(detail, buffer, area),
        (Part::Partitions, Some(detail)) => partitions(detail, look.data.now_ms, buffer, area),
        (Part::InFlight, _) | (_, None) => {}
    }
}

/// Returns the name of a partition, such as `orders-17`.
fn title(partition: &GroupPartition) -> String {
    format!("{}-{}", partition.topic, partition.partition)
}

fn worst(detail: &GroupInfo) -> Option<&GroupPartition> {
    detail.partitions.iter().filter(|partition| partition.lag > Some(0)).max_by_key(|partition| partition.lag)
}

/// Returns the group's condition, and the notes on the records that its lag counts.
fn culprit(look: Look<'_>, group: &GroupSummary, detail: Option<&GroupInfo>) -> Vec<Paragraph> {
    let notes = detail.into_iter().flat_map(lag_notes).map(|note| Paragraph::new("", DIM, &note));
    let growth = measured::lag_growth_ms(look).map(|at_ms| {
        let ago = duration(seconds_between(at_ms, look.data.now_ms));
        Paragraph::new("", DIM, &format!("The lag began to grow at {} UTC, {ago} before.", clock(at_ms)))
    });
    condition(look, group, detail).into_iter().chain(growth).chain(notes).collect()
}

/// Says what holds the group up, if anything does.
fn condition(look: Look<'_>, group: &GroupSummary, detail: Option<&GroupInfo>) -> Vec<Paragraph> {
    let said = |mark, marked, text: String| Paragraph::new(mark, marked, &text);
    if let Some(problem) =
        detail.and_then(|it| it.streams.as_ref()?.problem.as_ref()).filter(|_| group.members > 0)
    {
        return vec![said("!", WARNING, format!("No task is assigned. {problem}"))];
    }
    if let Some(detail @ GroupInfo { share: Some(share), .. }) = detail {
        let problems = explain_share(detail, share, look.data.now_ms);
        if !problems.is_empty() {
            return problems.into_iter().map(|text| said("!", WARNING, text)).collect();
        }
    }
    let mut explained = detail.map_or_default(|detail| explain_stuck(detail, look.data.now_ms));
    explained.extend(detail.and_then(|detail| detail.diagnoses.first()).map(|first| first.cause.clone()));
    let is_diagnosed = detail.is_some_and(|detail| !detail.diagnoses.is_empty());
    let progress = Progress::of(look.data, group);
    if is_diagnosed || (matches!(progress, Progress::Stuck(_)) && !explained.is_empty()) {
        let marks = std::iter::once("!").chain(std::iter::repeat(""));
        return marks.zip(explained).map(|(mark, text)| said(mark, WARNING, text)).collect();
    }
    let mut all = vec![match progress {
        Progress::Stuck(partition) => {
            said("!", WARNING, format!("Stuck on {partition}: the committed offset is not advancing."))
        }
        Progress::KeepsUp => said("ok", GOOD, "The group is keeping up.".into()),
        Progress::Trend(Pace::CaughtUp) => said("ok", GOOD, "The group has no lag.".into()),
        Progress::Trend(Pace::In(seconds)) => {
            said("ok", GOOD, format!("The group will catch up in about {}.", duration(seconds.max(1))))
        }
        Progress::Trend(Pace::Grows(_)) => said("!", WARNING, "Lag is growing.".into()),
        Progress::Trend(Pace::Steady) => said("i", DIM, "Lag is steady.".into()),
        Progress::Trend(Pace::First(_)) => said("!", WARNING, "The group has no members.".into()),
        Progress::Trend(Pace::Unknown) => said("", DIM, "Measuring the lag trend.".into()),
    }];
    if let Some((detail, worst)) = detail.and_then(|detail| Some((detail, worst(detail)?))) {
        let share =
            worst.lag.zip(detail.summary.lag).map(|(lag, total)| lag as f64 / total.max(1) as f64 * 100.0);
        let text = share
            .map_or_else(|| "the highest known lag".to_owned(), |share| format!("{share:.0}% of total lag"));
        all.push(said("", DIM, format!("{}: {text}.", title(worst))));
        let reader =
            detail.members_detail.iter().find(|member| Some(&member.member_id) == worst.member_id.as_ref());
        if let Some(reader) = reader.filter(|_| detail.share.is_none()) {
            all.push(said(
                "",
                DIM,
                format!("Assigned to {} on {}.", reader.client_id, reader.host.trim_start_matches('/')),
            ));
        }
    }
    all
}

/// Draws one bar for each partition.
fn unread(detail: &GroupInfo, buffer: &mut Buffer, area: Rect) {
    let values: Vec<f64> = detail.partitions.iter().map(|one| one.lag.unwrap_or(0).max(0) as f64).collect();
    let plot = Rect {
        x: area.x + 1,
        width: area.width.saturating_sub(2),
        y: area.y + 1,
        height: area.height.saturating_sub(2),
    };
    // A few partitions get wider bars, with a free column after each.
    let width = (usize::from(plot.width) / values.len().max(1)).clamp(1, 5);
    let bar = |value: &f64| std::iter::repeat_n(*value, (width - 1).max(1)).chain((width > 1).then_some(0.0));
    let several = bars(buffer, plot, &values.iter().flat_map(bar).collect::<Vec<_>>(), WARNING);
    let note = if several == 1 { "one per bar".into() } else { format!("{several} per bar") };
    rule(buffer, area, "lag by partition", &note, false);
    let text = match worst(detail) {
        Some(worst) => {
            let lag = grouped(worst.lag.unwrap_or(0).max(0) as u64);
            let max_width = usize::from(area.width).saturating_sub(" max:  with ".len() + lag.len());
            format!("max: {} with {lag}", shorten_one(&title(worst), max_width))
        }
        None => "no lag".into(),
    };
    write(buffer, area.x + 1, area.bottom() - 1, area.width - 1, &visible(&text), DIM);
}

fn lag(look: Look<'_>, group: &GroupSummary, buffer: &mut Buffer, area: Rect) {
    let data = look.data;
    let series = data.past.numbers.group(&group.group);
    let window = charts::recent(data, series);
    let values = |parts| series.map_or_default(|series| series.window(window, parts));
    let frame =
        Frame { title: "lag (records)", window, mark: charts::mark(data), at_least: 10.0, unit: Unit::Plain };
    let now = group.lag.map(|lag| lag as f64);
    chart(buffer, area, frame, &[Curve { now, ..Curve::of("", ACCENT, &values) }]);
}

/// The title and the width of a column, and whether it has numbers.
type Heading = (&'static str, u16, bool);

const PARTITIONS: [Heading; 6] = [
    ("partition", 24, false),
    ("committed", 14, true),
    ("end offset", 14, true),
    ("lag", 11, true),
    ("time lag", 8, true),
    ("client", 18, false),
];
const MEMBERS: [Heading; 4] =
    [("client", 24, false), ("host", 18, false), ("partitions", 10, true), ("lag (records)", 15, true)];

const TASKS: [Heading; 5] = [
    ("client", 22, false),
    ("lag (records)", 13, true),
    ("active tasks", 18, false),
    ("standby tasks", 18, false),
    ("host", 18, false),
];

const IN_FLIGHT: [Heading; 5] = [
    ("partition", 14, false),
    ("offsets", 17, true),
    ("deliveries", 10, true),
    ("held by", 26, false),
    ("lock", 6, true),
];

fn records_in_flight(detail: &GroupInfo, share: &ShareDetail, buffer: &mut Buffer, area: Rect) {
    let total = |field: fn(&SharePartition) -> u64| grouped(share.partitions.iter().map(field).sum());
    let bound = if share.unavailable.is_empty() { "" } else { "at least " };
    let note =
        format!("{bound}{} acquired · {} discarded", total(|one| one.acquired), total(|one| one.discarded));
    rule(buffer, area, "in flight", &note, false);
    let rows = in_flight(share).into_iter().map(|(one, records)| {
        [
            Some(format!("{}-{}", one.topic, one.partition)),
            Some(offset_range(records.first_offset, records.last_offset)),
            Some(format!("{} of {}", records.delivery_count, share.delivery_count_limit)),
            holder(detail, records).or_else(|| Some(format!("({})", records.state_name()))),
            records.lock_left_ms.map(|ms| roughly(ms.div_ceil(1000) as f64)),
        ]
    });
    table(IN_FLIGHT, rows, buffer, area);
}

/// Returns the lag of each member or, in a share group, the records that it holds.
fn records_by_member(detail: &GroupInfo) -> HashMap<Option<&str>, i64> {
    let mut sums = HashMap::new();
    let mut add = |member, records: i64| *sums.entry(member).or_default() += records;
    match &detail.share {
        Some(share) => {
            for range in share.partitions.iter().flat_map(|one| &one.in_flight) {
                add(range.member_id.as_deref(), range.last_offset - range.first_offset + 1);
            }
        }
        None => detail.partitions.iter().for_each(|one| add(one.member_id.as_deref(), one.lag.unwrap_or(0))),
    }
    sums
}

/// Draws the members. Those with the most to read come first.
fn members(detail: &GroupInfo, buffer: &mut Buffer, area: Rect) {
    let (mut headings, mut order) = (MEMBERS, "highest lag first");
    if detail.share.is_some() {
        (headings[3].0, order) = ("acquired", "most records first");
    }
    rule(buffer, area, "members", order, false);
    let records = records_by_member(detail);
    let lag = |member: &str| records.get(&Some(member)).copied().unwrap_or(0);
    let mut members: Vec<_> =
        detail.members_detail.iter().map(|member| (lag(&member.member_id), member)).collect();
    members.sort_by_key(|(lag, _)| -lag);
    if members.is_empty() {
        write(buffer, area.x + 1, area.y + 1, area.width - 1, "no members", DIM);
        return;
    }
    let rows = members.iter().map(|(lag, member)| {
        [
            Some(member.client_id.clone()),
            Some(member.host.trim_start_matches('/').to_owned()),
            Some(member.assignment.len().to_string()),
            Some(grouped((*lag).max(0) as u64)),
        ]
    });
    table(headings, rows, buffer, area);
}

/// Draws the members of a Streams group with their tasks. Those with the most to read come first.
fn tasks(detail: &GroupInfo, streams: &StreamsDetail, buffer: &mut Buffer, area: Rect) {
    let (active, standby) =
        streams.members.iter().fold((0, 0), |sum, it| (sum.0 + it.active.len(), sum.1 + it.standby.len()));
    let all: i64 = streams.subtopologies.iter().map(|it| i64::from(it.tasks)).sum();
    rule(buffer, area, "members", &format!("{active} of {all} tasks active · {standby} standby"), false);
    let records = records_by_member(detail);
    let clients: HashMap<_, _> = detail.members_detail.iter().map(|it| (&it.member_id, it)).collect();
    let lag = |member: &str| records.get(&Some(member)).copied().unwrap_or(0);
    let mut members: Vec<_> = streams.members.iter().collect();
    members.sort_by_key(|member| -lag(&member.member_id));
    let listed = |tasks: &[String]| (!tasks.is_empty()).then(|| tasks.join(" "));
    let rows = members.into_iter().map(|member| {
        let client = clients.get(&member.member_id);
        [
            client.map(|it| it.client_id.clone()),
            Some(grouped(lag(&member.member_id).max(0) as u64)),
            listed(&member.active),
            listed(&member.standby),
            client.map(|it| it.host.trim_start_matches('/').to_owned()),
        ]
    });
    table(TASKS, rows, buffer, area);
}

/// Draws the group's position in each partition: the stuck one first, then those with the highest lag.
fn partitions(detail: &GroupInfo, now_ms: i64, buffer: &mut Buffer, area: Rect) {
    rule(buffer, area, "partitions", "highest lag first", false);
    let stuck = stuck_partition(detail);
    let mut partitions: Vec<&GroupPartition> = detail.partitions.iter().collect();
    partitions.sort_by_key(|one| std::cmp::Reverse((Some(*one) == stuck, one.lag)));
    let number = |value: i64| grouped(value.max(0) as u64);
    let rows = partitions.into_iter().map(|one| {
        let member =
            detail.members_detail.iter().find(|member| Some(&member.member_id) == one.member_id.as_ref());
        [
            Some(title(one)),
            (one.committed >= 0).then(|| number(one.committed)),
            one.high_watermark.map(number),
            one.lag.map(number),
            one.first_unread_ms.map(|at| roughly(seconds_between(at, now_ms) as f64)),
            member.map(|member| member.client_id.clone()),
        ]
    });
    let mut headings = PARTITIONS;
    if detail.share.is_some() {
        (headings[1].0, headings[5].0) = ("start offset", "oldest held by");
    }
    table(headings, rows, buffer, area);
}

/// Draws headings and rows below a rule, as far as they fit.
fn table<const N: usize>(
    headings: [Heading; N],
    rows: impl Iterator<Item = [Option<String>; N]>,
    buffer: &mut Buffer,
    area: Rect,
) {
    let rows: Vec<_> = rows.take(usize::from(area.height).saturating_sub(2)).collect();
    let mut spare = area.width.saturating_sub(headings.iter().map(|(_, width, _)| width + 2).sum());
    let mut x = area.x + 1;
    for (index, (title, mut width, is_number)) in headings.into_iter().enumerate() {
        if x + width > area.right() {
            break;
        }
        let mut cells: Vec<_> = rows.iter().map(|row| known(row[index].as_ref())).collect();
        if !is_number {
            let longest = cells.iter().map(Line::width).max().unwrap_or(0);
            let extra = longest.saturating_sub(width.into()).min(spare.into()) as u16;
            (width, spare) = (width + extra, spare - extra);
            shorten_cells(&mut cells, width);
        }
        for (y, line) in
            (area.y + 1..area.bottom()).zip(std::iter::once(Line::styled(title, DIM)).chain(cells))
        {
            cell(buffer, (x, y), width, is_number, &line);
        }
        x += width + 2;
    }
}
