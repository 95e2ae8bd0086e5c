//! The first two rows of the screen: which view is shown, the condition of the cluster, and since when it has been so.
//!
//! Must never leave out the verdict or the time; names and counters that are 0 go first.

use chronik_admin_types::NodeState;
use chronik_admin_types::v1::{FindingCode, PartitionState, Scrubbed, Severity, Verdict};
use chronik_util::screen::visible;
use chronik_util::units::{self, duration, grouped, seconds_between};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::{Line, Span};
use strum::IntoEnumIterator;

use crate::draw::hour::Condition;
use crate::draw::lines::clock;
use crate::draw::text::{broken, put, shortened, width, write};
use crate::draw::theme::{ACCENT, BAD_CHIP, BOLD, CHOSEN, DIM, GOOD_CHIP, INK, WARNING_CHIP, context};
use crate::event::Link;
use crate::state::{Data, State};
use crate::views::pace::Pace;
use crate::views::progress::Progress;
use crate::views::{View, behind};

/// The width of the verdict. It stays the same while the text changes, so that the counters keep their places.
const CHIP: usize = 26;
/// The name of the cluster is never shortened to fewer columns than this.
const SHORTEST_NAME: usize = 9;

/// How the views are labelled.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Labels {
    /// Whole names, two columns apart.
    Spaced,
    /// Whole names, one column apart.
    Close,
    /// The two longest names are abbreviated.
    Short,
    /// Also, only the view that is shown has a blank after its key.
    Tight,
    /// Also, the views without a number have a label only while they are shown.
    Numbered,
    /// Only the view that is shown has its name.
    Selected,
    /// Only the keys, and those of the views without a number only while they are shown.
    Keys,
}

/// The contents of the first row.
struct Header {
    name: Line<'static>,
    labels: Vec<(View, String)>,
    has_clock: bool,
}

impl Header {
    /// Returns the most complete header that fits. The clock gives way before the names of the views do.
    fn fit(state: &State, columns: u16) -> Self {
        let usual = usize::from(columns / 5).max(SHORTEST_NAME);
        let header = |(labels, name_width, has_clock)| Self {
            name: name(state, name_width),
            labels: self::labels(state.view, labels),
            has_clock,
        };
        let fits = |header: &Self| {
            let clock = if header.has_clock { time(state, columns).width() + 1 } else { 0 };
            let labels: usize = header.labels.iter().map(|(_, text)| text.len()).sum();
            header.name.width() + labels + clock <= usize::from(columns)
        };
        [
            (Labels::Spaced, usual, true),
            (Labels::Close, usual, true),
            (Labels::Close, usual, false),
            (Labels::Short, usual, false),
            (Labels::Short, SHORTEST_NAME, false),
            (Labels::Tight, SHORTEST_NAME, false),
            (Labels::Numbered, SHORTEST_NAME, false),
            (Labels::Selected, usual, true),
            (Labels::Keys, SHORTEST_NAME, true),
        ]
        .into_iter()
        .map(header)
        .find(fits)
        .unwrap_or_else(|| header((Labels::Keys, SHORTEST_NAME, state.view.key().is_ascii_digit())))
    }
}

/// Draws the name of the cluster, the views with their keys, and the time that is shown.
pub(crate) fn tabs(state: &State, buffer: &mut Buffer, row: Rect) {
    let Header { name: mut line, labels, has_clock } = Header::fit(state, row.width);
    for (view, text) in labels {
        if view == state.view {
            line.push_span(Span::styled(text, CHOSEN));
        } else {
            let (key, name) = text.split_at(text.find(view.key()).map_or(0, |at| at + 1));
            line.extend([Span::styled(key.to_owned(), ACCENT), Span::raw(name.to_owned())]);
        }
    }
    put(buffer, row.x, row.y, row.width, &line);
    if has_clock {
        let clock = time(state, row.width);
        let clock_width = clock.width() as u16;
        put(buffer, row.right() - clock_width, row.y, clock_width, &clock);
    }
}

/// Returns the clock if the first row has no room for it.
pub(crate) fn displaced_clock(state: &State, columns: u16) -> Option<Line<'static>> {
    (!Header::fit(state, columns).has_clock).then(|| time(state, columns))
}

/// Returns the labels of the views. The one that is shown is in brackets.
fn labels(shown: View, labels: Labels) -> Vec<(View, String)> {
    let has_all = !matches!(labels, Labels::Numbered | Labels::Keys);
    let views: Vec<View> =
        View::iter().filter(|view| has_all || view.key().is_ascii_digit() || *view == shown).collect();
    let labels = if labels == Labels::Numbered { Labels::Tight } else { labels };
    let label = |(index, view): (usize, View)| {
        let key = view.key();
        let blank = if labels == Labels::Tight && view != shown { "" } else { " " };
        let text = match (labels, view) {
            (Labels::Keys, _) => key.to_string(),
            (Labels::Selected, _) if view != shown => key.to_string(),
            (Labels::Short | Labels::Tight, View::Partitions) => format!("{key}{blank}parts"),
            (Labels::Short | Labels::Tight, View::Operations) => format!("{key}{blank}ops"),
            // The key is the first letter of the name.
            (_, View::Users | View::Traffic) => format!("{key}{}", &view.name()[1..]),
            _ => format!("{key}{blank}{}", view.name()),
        };
        let follows_shown = index > 0 && views[index - 1] == shown;
        let text = match labels {
            Labels::Close | Labels::Selected if view == shown && index > 0 => format!(" [{text}]"),
            _ if view == shown => format!("[{text}]"),
            Labels::Spaced => format!(" {text} "),
            Labels::Short | Labels::Tight if follows_shown => text,
            Labels::Tight if index == 0 => text,
            _ => format!(" {text}"),
        };
        (view, text)
    };
    views.iter().copied().enumerate().map(label).collect()
}

/// Returns the view whose label is in this column of the first row.
pub(crate) fn tab_at(state: &State, columns: u16, x: u16) -> Option<View> {
    let header = Header::fit(state, columns);
    let mut until = header.name.width();
    let begin = until;
    header.labels.into_iter().find_map(|(view, text)| {
        until += text.len();
        (begin..until).contains(&usize::from(x)).then_some(view)
    })
}

/// Returns the name of the context, or else the address of the node that answers, shortened to a width.
fn name(state: &State, max_width: usize) -> Line<'static> {
    let (name, style) = match (&state.context, &state.link) {
        (Some(named), _) => (named.name.clone(), context(named.colour)),
        (None, Some(Link::Connected(url))) => {
            let address = url.split("://").last().unwrap_or(url).trim_end_matches('/');
            (address.to_owned(), context(None))
        }
        (None, _) => return Line::raw(" "),
    };
    let chip = Span::styled(format!(" {} ", shortened(&visible(&name), max_width)), style);
    let gap = if max_width > SHORTEST_NAME { " " } else { "" };
    vec![chip, Span::raw(gap)].into()
}

/// Says whether the present is shown, and what time it is at the moment that is shown.
fn time(state: &State, width: u16) -> Line<'static> {
    let at = clock(state.shown_ms());
    let zone = if width < 60 { "" } else { " UTC" };
    if state.past().is_some() {
        return Span::styled(format!(" PAST {at}{zone} "), WARNING_CHIP).into();
    }
    let word = match () {
        () if state.frozen() => "paused  ",
        () if state.replay().is_some() => "recorded  ",
        () if width < 60 => "",
        () => "live  ",
    };
    vec![Span::styled(word, DIM), Span::raw(format!("{at}{zone} "))].into()
}

/// Draws the verdict and the counters. In a narrow terminal they take two rows.
pub(crate) fn verdict(state: &State, buffer: &mut Buffer, area: Rect) {
    if let (Some(Link::Lost { cause: _, retry_ms }), Some(since)) = (&state.link, state.lost_at_ms) {
        let chip = format!(" NO ANSWER  for {} ", duration(seconds_between(since, state.now_ms)));
        let x = write(buffer, area.x, area.y, area.width, &chip, BAD_CHIP);
        let retry = format!("  next try in {} s", retry_ms.div_ceil(1000));
        let then = format!("{retry}   showing data from {}", clock(state.shown_ms()));
        let max_width = area.right() - x;
        let text = if width(&then) <= max_width as usize { then } else { retry };
        write(buffer, x, area.y, max_width, &text, INK);
        return;
    }
    let data = state.data();
    let Some((chip, style)) = chip(data) else {
        write(buffer, area.x, area.y, area.width, " connecting", DIM);
        return;
    };
    let end = write(buffer, area.x, area.y, area.width, &chip, style);
    let is_narrow = area.width < 60;
    let (x, y) = match is_narrow {
        true => (area.x + 1, area.y + 1),
        false if area.width >= 100 => (area.x + (end - area.x).max(CHIP as u16) + 2, area.y),
        false => (end + 2, area.y),
    };
    if y < area.bottom() {
        counters(data, buffer, Rect { x, y, width: area.right().saturating_sub(x), height: 1 });
    }
}

/// Says why no node answers, and which command finds out more. Empty while a node answers.
pub(crate) fn trouble(state: &State, columns: u16) -> Vec<String> {
    let Some(Link::Lost { cause, .. }) = &state.link else { return Vec::new() };
    let mut lines = broken(&visible(cause), usize::from(columns).saturating_sub(4));
    lines.truncate(4);
    lines.push(state.addressed("chronikctl doctor"));
    lines
}

/// Returns the verdict and how long it has held, such as `CRITICAL  for 2 min 20 s`.
fn chip(data: Data<'_>) -> Option<(String, Style)> {
    let health = &data.model.cluster.as_ref()?.health;
    if data.past.condition(data.now_ms) == Condition::Unknown {
        return Some((" UNKNOWN ".into(), WARNING_CHIP));
    }
    let (word, style) = match health.verdict {
        Verdict::Healthy => ("HEALTHY", GOOD_CHIP),
        Verdict::Degraded => ("DEGRADED", WARNING_CHIP),
        Verdict::Critical => ("CRITICAL", BAD_CHIP),
    };
    let since = since(data)
        .map_or(String::new(), |since| format!("  for {}", duration(seconds_between(since, data.now_ms))));
    Some((format!(" {word}{since} "), style))
}

/// Returns since when the cluster has had its present verdict, as far as the server remembers.
pub(crate) fn since(data: Data<'_>) -> Option<i64> {
    let health = &data.model.cluster.as_ref()?.health;
    health.since_ms
}

/// Returns the verdict in one line, for the terminal's title and for plain text.
pub fn title(data: Data<'_>) -> String {
    chip(data).map_or_else(|| "connecting".into(), |(text, _)| text.trim().to_owned())
}

/// Returns the title of the terminal's window, for people who look elsewhere: the verdict, and which cluster it is
/// about.
pub(crate) fn window_title(state: &State) -> String {
    let verdict = match (&state.data().model.cluster, state.stale()) {
        (_, true) => "NO ANSWER",
        (None, _) => "connecting",
        (Some(cluster), _) => match cluster.health.verdict {
            Verdict::Healthy => "healthy",
            Verdict::Degraded => "DEGRADED",
            Verdict::Critical => "CRITICAL",
        },
    };
    format!("{verdict}{}", name(state, 40).to_string().trim_end())
}

/// Returns the counters as a line of text.
pub(crate) fn counted(data: Data<'_>) -> String {
    let counters = all(data).into_iter();
    counters.map(|counter| format!("{} {}", counter.name, counter.value)).collect::<Vec<_>>().join("   ")
}

/// A number in the head of the screen, and how bad it is.
struct Counter {
    name: &'static str,
    value: String,
    /// The least width of its value, in columns, so that the counters after it keep their places.
    min_width: usize,
    fault: Option<Style>,
}

/// Returns all counters. Only those that affect the verdict have the colour of a warning.
fn all(data: Data<'_>) -> Vec<Counter> {
    let partitions = data.model.partitions().len() as u64;
    let min_width = grouped(partitions).len().min(3);
    let count = |name, count: u64, fault| Counter {
        name,
        value: grouped(count),
        min_width,
        fault: (count > 0).then_some(fault).flatten(),
    };
    let state = |state| data.model.count(state);
    let members = || data.nodes().iter().filter(|node| node.state != NodeState::Invited);
    let (up, nodes) = (members().filter(|node| node.alive).count(), members().count());
    let lacks: u64 = data.nodes().iter().map(|node| behind::lacks(data, node.node_id)).sum();
    let is_lag_known = lacks > 0
        || partitions == 0
        || data.model.partitions().iter().any(|view| view.max_lag_bytes.is_some());
    let finding = |code: FindingCode| data.findings().iter().find(|finding| finding.code == code);
    // The states before the dashboard's start are estimates, but the nodes have recorded the findings.
    let is_estimated = data.past.is_before_start(data.now_ms);
    let lacks_findings = data.findings().is_empty() && data.past.condition(data.now_ms) != Condition::Healthy;
    let in_state = |name, partition_state, code, fault| match count(name, state(partition_state), fault) {
        counted if !is_estimated => counted,
        counted if lacks_findings => Counter { value: "-".into(), fault: None, ..counted },
        _ => count(name, finding(code).map_or(0, |it| it.count), fault),
    };
    let chip = |code| match finding(code) {
        Some(finding) if finding.severity < Severity::Critical => Some(WARNING_CHIP),
        _ => Some(BAD_CHIP),
    };
    let stuck = [FindingCode::StuckGroups, FindingCode::ShareWindowBlocked]
        .into_iter()
        .filter_map(finding)
        .map(|it| it.count)
        .sum();
    let faulty = (0..data.groups().len()).filter(|index| View::Groups.rows().faulty(data, *index)).count();
    let has_unknown_trend = data
        .groups()
        .iter()
        .any(|group| group.lag.is_some() && Progress::of(data, group) == Progress::Trend(Pace::Unknown));
    let mut all = vec![
        Counter {
            name: "nodes",
            value: format!("{up} of {nodes}"),
            min_width: 0,
            fault: (up < nodes).then_some(WARNING_CHIP),
        },
        Counter {
            name: "can lose",
            value: if is_estimated { "-".into() } else { data.model.tolerance.in_words() },
            min_width: 0,
            fault: data.findings().iter().any(|it| it.code.is_about_tolerance()).then_some(BOLD),
        },
        in_state(
            "leaderless",
            PartitionState::Leaderless,
            FindingCode::LeaderlessPartitions,
            chip(FindingCode::LeaderlessPartitions),
        ),
        in_state(
            "under min ISR",
            PartitionState::UnderMinIsr,
            FindingCode::UnderMinIsrPartitions,
            chip(FindingCode::UnderMinIsrPartitions),
        ),
        in_state(
            "under-replicated",
            PartitionState::UnderReplicated,
            FindingCode::UnderReplicatedPartitions,
            Some(WARNING_CHIP),
        ),
        count("stuck groups", stuck, Some(WARNING_CHIP)),
        match count("lagging groups", (faulty as u64).saturating_sub(stuck), Some(BOLD)) {
            none @ Counter { fault: None, .. } if has_unknown_trend => Counter { value: "-".into(), ..none },
            counted => counted,
        },
        count("moving", state(PartitionState::Moving), None),
        Counter {
            name: "replica lag",
            value: if is_lag_known { units::bytes(lacks) } else { "-".into() },
            min_width: 8,
            fault: (lacks > 0).then_some(BOLD),
        },
        Counter { name: "scrubbed", value: scrubbed(data), min_width: 0, fault: None },
    ];
    if is_estimated && data.past.condition(data.now_ms) == Condition::Unknown {
        for counter in &mut all {
            (counter.value, counter.fault) = ("-".into(), None);
        }
    }
    all
}

/// Says how many partitions were scrubbed, or how long ago the first of them was if all were.
fn scrubbed(data: Data<'_>) -> String {
    let Scrubbed { partitions, scrubbed, since_ms } = data.model.scrubbed();
    match since_ms.filter(|_| scrubbed == partitions) {
        Some(since_ms) => format!("all in {}", duration(seconds_between(since_ms, data.now_ms))),
        None => format!("{} of {}", grouped(scrubbed), grouped(partitions)),
    }
}

/// Draws as many whole counters as there is room for. Those that show a fault get their places first.
fn counters(data: Data<'_>, buffer: &mut Buffer, row: Rect) {
    let counters = all(data);
    let needed =
        |counter: &Counter| width(counter.name) + 1 + width(&counter.value).max(counter.min_width) + 2;
    let mut order: Vec<usize> = (0..counters.len()).collect();
    order.sort_by_key(|&index| counters[index].fault.is_none());
    let mut left = usize::from(row.width) + 2;
    let mut shown = vec![false; counters.len()];
    for index in order {
        if needed(&counters[index]) <= left {
            left -= needed(&counters[index]);
            shown[index] = true;
        }
    }
    let mut x = row.x;
    for (counter, _) in counters.iter().zip(shown).filter(|(_, shown)| *shown) {
        let after = write(buffer, x, row.y, row.right() - x, counter.name, DIM) + 1;
        write(
            buffer,
            after,
            row.y,
            row.right().saturating_sub(after),
            &counter.value,
            counter.fault.unwrap_or(BOLD),
        );
        x += needed(counter) as u16;
    }
}
