//! Draws a frame from a state, and decides what is where. Must never change the state, and never cost more than what is
//! visible.

use ratatui::Frame;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::{Color, Modifier, Style};
use strum::IntoEnumIterator;

use crate::details::{self, Detail};
use crate::draw::layout::{Band, Column, layout, least_rows, renamed, whole};
use crate::draw::paragraphs::{Paragraph, height, paragraphs};
use crate::draw::rule::rule;
use crate::draw::table::{Table, row_at};
use crate::draw::theme::{ACCENT, CHOSEN, INK, Theme, WARNING};
use crate::draw::{overlay, text};
use crate::panels::charts::Chart;
use crate::panels::{Look, behind, busiest, changed, charts, foot, head, map, nodes, record, todo};
use crate::state::{Mode, State};
use crate::views::{Panel, View, clients};

/// The smallest terminal that is drawn on, in columns and rows.
pub const SMALLEST: (u16, u16) = (40, 10);
/// From this number of rows on, details stand below their table.
const TALL: u16 = 30;
/// From this number of rows on, there are free rows between panels.
const AIRY: u16 = 34;

/// A place on the screen.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Place {
    Panel(Panel),
    Chart(Chart),
    Sparks,
    Nodes,
    Busiest,
    Gaps,
    Table,
    Detail(Detail),
}

/// Draws a frame.
pub fn draw(state: &State, theme: Theme, frame: &mut Frame<'_>) {
    let area = frame.area();
    let buffer = frame.buffer_mut();
    if area.width < SMALLEST.0 || area.height < SMALLEST.1 {
        let text = format!("too small (need {}x{})", SMALLEST.0, SMALLEST.1);
        text::write(buffer, area.x, area.y, area.width, &text, Style::new());
        return;
    }
    let look = Look::of(state);
    let trouble = head::trouble(state, area.width);
    head::tabs(state, buffer, Rect { height: 1, ..area });
    let body = body(state, area);
    let top = head_rows(area.width);
    head::verdict(state, buffer, Rect { y: area.y + 1, height: top - 1, ..area });
    for (y, line) in (area.y + top..body.y).zip(&trouble) {
        let style = if y + 1 == body.y { ACCENT } else { INK };
        text::write(buffer, area.x + 2, y, area.width - 2, line, style);
    }
    if let Some(pane) = state.record() {
        record::draw(pane, state.now_ms, buffer, body);
    } else if look.data.model.cluster.is_some() {
        for (place, rect) in places(look, body) {
            draw_place(look, place, buffer, rect);
        }
    }
    if state.stale() {
        // What is shown may no longer be true.
        buffer.set_style(body, Style::new().fg(Color::Reset).bg(Color::Reset).add_modifier(Modifier::DIM));
    }
    let mut y = body.bottom();
    if !state.caption.is_empty() {
        text::write(buffer, area.x, y, area.width, &state.caption, CHOSEN);
        y += 1;
    }
    foot::hour(state, buffer, Rect { y, height: 1, ..area });
    foot::keys(state, buffer, Rect { y: area.bottom() - 1, height: 1, ..area });
    match &state.mode {
        Mode::Help(scrolled) => overlay::help(state.scene(), *scrolled, buffer, area),
        Mode::Move(prompt) => overlay::prompt(prompt, state.data(), buffer, area),
        Mode::Input(input) => overlay::input(input, buffer, area),
        Mode::Output(output) => overlay::output(output, state, buffer, area),
        Mode::Dialog(dialog) => overlay::dialog(dialog, state, buffer, area),
        _ => {}
    }
    theme.finish(buffer);
}

/// Returns how many rows the names of the views and the verdict take.
fn head_rows(columns: u16) -> u16 {
    if columns < 60 { 3 } else { 2 }
}

/// Returns the area between the first rows and the last ones.
fn body(state: &State, area: Rect) -> Rect {
    let head = head_rows(area.width) + head::trouble(state, area.width).len() as u16;
    let foot = 2 + u16::from(!state.caption.is_empty());
    Rect { y: area.y + head, height: area.height.saturating_sub(head + foot), ..area }
}

/// Returns what is where in the terminal.
fn current_places(state: &State) -> Vec<(Place, Rect)> {
    places(Look::of(state), body(state, Rect::new(0, 0, state.size.0, state.size.1)))
}

/// Returns the place of the overview's map, if it is shown. The cursor moves in it.
pub(crate) fn map_area(state: &State) -> Option<Rect> {
    current_places(state)
        .into_iter()
        .find(|(place, _)| *place == Place::Panel(Panel::Map))
        .map(|(_, rect)| rect)
}

/// Returns the panels of the overview in which keys can move the cursor now.
pub(crate) fn panels(state: &State) -> Vec<Panel> {
    let places = current_places(state);
    Panel::iter().filter(|panel| places.iter().any(|(place, _)| *place == Place::Panel(*panel))).collect()
}

/// What a click can hit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Hit {
    /// The name of a view.
    View(View),
    /// A row of the table, or of a panel of the overview.
    Row(Option<Panel>, usize),
}

/// Returns what is drawn in this column and row of the screen.
pub(crate) fn hit(state: &State, (x, y): (u16, u16)) -> Option<Hit> {
    if y == 0 {
        return head::tab_at(state, state.size.0, x).map(Hit::View);
    }
    if state.record().is_some() {
        return None;
    }
    let look = Look::of(state);
    let (place, area) = current_places(state).into_iter().find(|(_, area)| area.contains((x, y).into()))?;
    let table = Rect { y: area.y + 1, height: area.height - 1, ..area };
    let panel = match place {
        Place::Table => {
            return row_at(table, Some(state.selected()), state.listed.len(), y)
                .map(|row| Hit::Row(None, row));
        }
        Place::Panel(panel) => panel,
        _ => return None,
    };
    let row = match panel {
        Panel::ToDo => todo::row_at(look, area, y),
        Panel::Map => map::row_at(look, area, (x, y)),
        Panel::Behind => row_at(table, look.selected(panel), look.listed(panel).len(), y),
        Panel::Changed => changed::row_at(look, area, y),
    };
    Some(Hit::Row(Some(panel), row?))
}

/// Returns how many rows can be seen of the table, or of the panel that has the focus.
pub(crate) fn page(state: &State) -> u16 {
    let focused = [Place::Table, Place::Panel(state.panel())];
    let place = current_places(state).into_iter().find(|(place, _)| focused.contains(place));
    place.map_or(1, |(_, rect)| rect.height.saturating_sub(2).max(1))
}

/// Returns how many columns and rows the text of a record has.
pub(crate) fn record_size(state: &State) -> (usize, usize) {
    let body = body(state, Rect::new(0, 0, state.size.0.max(SMALLEST.0), state.size.1));
    let rows = state.record().map_or(body, |pane| record::rows_area(pane, body));
    (usize::from(rows.width) - 2, rows.height.into())
}

/// Whether the details of a table stand below it, and not in its place.
pub(crate) fn details_fit(state: &State) -> bool {
    state.size.1 >= TALL
}

/// Whether any details of the selected row are on the screen.
pub(crate) fn shows_details(state: &State) -> bool {
    let body = body(state, Rect::new(0, 0, state.size.0, state.size.1));
    state.is_open || details_fit(state) || spare_rows(state, body).is_some()
}

/// Returns how many rows a short table leaves in a small terminal, if they are enough for the first details.
fn spare_rows(state: &State, body: Rect) -> Option<u16> {
    let table = u16::try_from(state.listed.len().max(1) + 2).ok()?;
    body.height.checked_sub(table).filter(|spare| *spare >= 8)
}

fn gaps(state: &State) -> Vec<Paragraph> {
    state.gaps().iter().map(|gap| Paragraph::new("!", WARNING, &state.suggestions.text(gap))).collect()
}

fn places(look: Look<'_>, body: Rect) -> Vec<(Place, Rect)> {
    let is_airy = body.height + 4 >= AIRY;
    if look.state.view != View::Overview {
        let rows = height(&gaps(look.state), body.width).min(body.height / 2);
        let mut places =
            table(look, Rect { y: body.y + rows, height: body.height - rows, ..body }, u16::from(is_airy));
        places.push((Place::Gaps, Rect { height: rows, ..body }));
        return places;
    }
    // A large cluster needs the free rows for itself.
    let cluster_rows =
        map::want(look, body.width).1 + nodes::want(look, body.height).map_or(0, |want| want.1);
    let gap = u16::from(is_airy && cluster_rows <= body.height * 2 / 5);
    let mut rows = Rows { todo: u16::MAX, map: body.height * 2 / 5, charts: (body.height / 4).max(6) };
    let places = layout(body, gap, &overview(look, body, rows));
    // These two panels use several rows at a time. Rows that they have no use for go to other panels.
    let used = |panel, used: fn(Look<'_>, Rect) -> u16| {
        places.iter().find(|(place, _)| *place == panel).map_or(u16::MAX, |(_, rect)| used(look, *rect))
    };
    (rows.todo, rows.map) =
        (used(Place::Panel(Panel::ToDo), todo::used), used(Place::Panel(Panel::Map), map::used));
    let places = layout(body, gap, &overview(look, body, rows));
    // The charts take the rows that no list needs.
    rows.charts += body.bottom() - places.iter().map(|(_, rect)| rect.bottom()).max().unwrap_or(body.y);
    layout(body, gap, &overview(look, body, rows))
}

/// The most rows that these panels of the overview get.
#[derive(Debug, Clone, Copy)]
struct Rows {
    todo: u16,
    map: u16,
    charts: u16,
}

/// Lays out the overview: what there is to do, the map, the nodes, the charts, and the lists. In a small terminal the
/// charts are left out first.
fn overview(look: Look<'_>, body: Rect, most: Rows) -> Vec<Band<Place>> {
    let (columns, rows) = (body.width, body.height);
    let one = |share, panel: Place, (least, best): (u16, u16)| Column { share, panel, least, best };
    let mut bands = Vec::new();
    if let Some((least, best)) = todo::want(look, columns, rows) {
        bands.push(whole(Place::Panel(Panel::ToDo), least, best.min(most.todo)));
    }
    let (least, best) = map::want(look, columns);
    bands.push(whole(Place::Panel(Panel::Map), least, best.min(most.map).max(least)));
    let nodes = nodes::want(look, rows).map(|want| vec![one(1, Place::Nodes, want)]);
    let (behind, changed) = (behind::want(look), changed::want(look));
    if columns < 100 {
        // With many nodes the map has a row for each already, and lags and events need the rest.
        let (first, last) =
            if columns >= 60 && look.data.nodes().len() <= 4 { (nodes, None) } else { (None, nodes) };
        // The table of nodes shows the current traffic.
        let has_sparks = columns >= 60 && (first.is_none() || rows >= 24);
        bands.extend(first);
        bands.push(vec![one(
            1,
            Place::Panel(Panel::Behind),
            (behind.0, behind.1.min((rows / 4).max(behind.0))),
        )]);
        bands.push(vec![one(1, Place::Panel(Panel::Changed), (2, changed.1))]);
        bands.extend(has_sparks.then(|| whole(Place::Sparks, 3, 3)));
        bands.extend(last);
        return bands;
    }
    bands.extend(nodes);
    // The lists get a fifth of the rows before the charts get any, as far as they can use them.
    let list =
        |share, panel, (least, best): (u16, u16)| one(share, panel, (best.min(rows / 5).max(least), best));
    let changed = (changed.0, changed.1.min((rows / 4).max(behind.1)));
    let mut lists =
        vec![list(13, Place::Panel(Panel::Behind), behind), list(10, Place::Panel(Panel::Changed), changed)];
    let mut curves = vec![Chart::Throughput, Chart::Produce];
    if columns >= 140 {
        curves.push(Chart::Flush);
        lists.splice(0..0, busiest::want(look).map(|want| list(8, Place::Busiest, want)));
    }
    let taken: u16 = bands.iter().chain([&lists]).map(least_rows).sum();
    bands.push(match rows.saturating_sub(taken) {
        5.. => curves.into_iter().map(|which| one(1, Place::Chart(which), (5, most.charts))).collect(),
        3.. => whole(Place::Sparks, 3, 3),
        _ => Vec::new(),
    });
    bands.push(lists);
    bands
}

/// Lays out a table, and below it the details of the selection. If there is no room for both, only one of
/// them is shown.
fn table(look: Look<'_>, body: Rect, gap: u16) -> Vec<(Place, Rect)> {
    const ROWS: u16 = 10;
    let state = look.state;
    let details = || renamed(details::bands(look, body.width), Place::Detail);
    if !details_fit(state) {
        let is_open = state.is_open && state.selected_index().is_some();
        let bands = match spare_rows(state, body) {
            _ if is_open => details(),
            Some(spare) => {
                let rows = body.height - spare;
                std::iter::once(whole(Place::Table, rows, rows)).chain(details()).collect()
            }
            None => vec![whole(Place::Table, 3, body.height)],
        };
        return layout(body, gap, &bands);
    }
    let listed = u16::try_from(state.listed.len()).unwrap_or(u16::MAX).saturating_add(2);
    let bands = |rows: u16| -> Vec<Band<Place>> {
        std::iter::once(whole(Place::Table, ROWS.min(listed).max(4), rows)).chain(details()).collect()
    };
    let few = layout(body, gap, &bands(ROWS.min(listed)));
    // The table gets the rows that the details leave.
    let end = few.iter().map(|(_, rect)| rect.bottom()).max().unwrap_or(body.y);
    layout(body, gap, &bands((ROWS.min(listed) + body.bottom() - end).min(listed)))
}

fn draw_place(look: Look<'_>, place: Place, buffer: &mut Buffer, area: Rect) {
    match place {
        Place::Panel(Panel::ToDo) => todo::draw(look, buffer, area),
        Place::Panel(Panel::Map) => map::draw(look, buffer, area),
        Place::Chart(which) => charts::draw(look, which, buffer, area),
        Place::Sparks => charts::sparks(look, buffer, area),
        Place::Nodes => nodes::draw(look, buffer, area),
        Place::Panel(Panel::Behind) => behind::draw(look, buffer, area),
        Place::Panel(Panel::Changed) => changed::draw(look, buffer, area),
        Place::Busiest => busiest::draw(look, buffer, area),
        Place::Gaps => paragraphs(buffer, area, &gaps(look.state)),
        Place::Table => draw_table(look, buffer, area),
        Place::Detail(detail) => details::draw(look, detail, buffer, area),
    }
}

fn draw_table(look: Look<'_>, buffer: &mut Buffer, area: Rect) {
    let state = look.state;
    let choice = &state.choice;
    let order = if choice.column.is_some() {
        "sorted"
    } else if state.view == View::Events {
        "newest first"
    } else if state.view == View::Users {
        "by name"
    } else if state.view == View::Traffic {
        "busiest first"
    } else {
        "worst first"
    };
    let at = if state.listed.is_empty() { 0 } else { state.selected() + 1 };
    let count = chronik_util::units::grouped(state.listed.len() as u64);
    let chosen = foot::chosen(choice);
    let list = state.client_list().filter(|_| state.view == View::Clients);
    let period =
        list.map(clients::period).or_else(|| (state.view == View::Traffic).then(|| state.period_name()));
    let period = period.map_or_default(|period| format!("{period} · "));
    rule(buffer, area, &foot::crumbs(state), &format!("{period}{order}{chosen} · {at} of {count}"), true);
    let table = Table {
        rows: state.rows(),
        data: look.data,
        listed: &state.listed,
        selected: Some(state.selected()),
        sorted: choice.column.map(|column| (column, choice.turned)),
    };
    let inner = Rect { y: area.y + 1, height: area.height - 1, ..area };
    if state.listed.is_empty() {
        let reason = state.suggestions.text(foot::nothing(state));
        text::write(buffer, inner.x + 1, inner.y, inner.width, &reason, Style::new());
        return;
    }
    table.draw(buffer, inner);
}
