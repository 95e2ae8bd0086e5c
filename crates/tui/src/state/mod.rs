//! The state of the dashboard: what it knows and shows, and how events change it.
//!
//! Must never read a clock, a terminal or a network: time comes in as events, and what is to be done goes out as
//! actions. Must never ask for a change unless armed and confirmed.

mod changes;
mod commands;
mod context;
mod cursor;
mod data;
mod dialog;
mod held;
pub mod journal;
mod learning;
pub mod listing;
pub mod marks;
mod measurements;
pub mod model;
mod open;
pub mod past;
mod prompt;
mod questions;
mod records;
mod replay;
mod travel;
pub mod users;

use chronik_common::admin::command::Suggestions;

use crate::act::Act;
use crate::cmd::{Scene, Steer};
use crate::event::{Event, Link, Question};
use crate::panels::map;
use crate::records::Seek;
use crate::records::pane::Pane;
use crate::screen;
use crate::views::{Panel, Rows, View};

pub use changes::{Input, Output};
pub use context::{Colour, Context};
use cursor::{Cursor, Listed};
pub use data::Data;
pub use dialog::Dialog;
use held::Held;
use journal::Journal;
use listing::{Choice, list};
use measurements::MeasurementCache;
use model::Model;
use past::Past;
pub use prompt::Prompt;
pub use questions::QueryCache;
pub use replay::{Recording, Replay};

/// How long rows keep their places after a key was pressed, in milliseconds.
const STEADY_MS: i64 = 2_000;
/// The most time that can pass in one tick, in milliseconds: a computer that slept does not play what it missed.
const LONGEST_TICK_MS: i64 = 5_000;

/// Something that the shell has to do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Action {
    /// Leave the dashboard.
    Quit,
    /// Ask the server for the plan of a change.
    Plan(Act),
    /// Make a change that was confirmed.
    Perform(Act),
    /// Kill a node of a demonstration, or start it again. Without an id, the demonstration chooses the node.
    Strike(Option<i32>),
    /// Query the server for more about the selection.
    Query(Question),
    /// Copy a command to the clipboard, through the terminal.
    Copy(String),
    /// Read a record. The response has the same number.
    Read(u64, Seek),
}

/// What the keys do at the moment.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum Mode {
    /// Keys move the cursor in the rows.
    #[default]
    Rows,
    /// Keys scroll the help or close it. The number tells by how many lines it is scrolled.
    Help(usize),
    /// Keys write a filter.
    Filter,
    /// Keys write a condition on the fields of records.
    Condition(String),
    /// Keys write a command.
    Palette(String),
    /// Keys write the ids of the nodes that shall hold a partition.
    Move(Prompt),
    /// Keys write the value of a change.
    Input(Input),
    /// Keys scroll the output of a command or close it.
    Output(Output),
    /// Keys go to the confirmation dialog.
    Dialog(Dialog),
}

/// A place in the dashboard to which the user can go back.
#[derive(Debug, Clone)]
struct Place {
    view: View,
    /// The panel of the overview that was chosen.
    panel: Option<Panel>,
    choice: Choice,
    cursor: Cursor,
}

/// Everything that the dashboard knows and shows.
#[derive(Debug, Clone, Default)]
pub struct State {
    /// Whether changes may be asked for. Never true for a recording.
    armed: bool,
    /// The context that names the cluster.
    pub context: Option<Context>,
    /// How another command addresses the same cluster.
    pub suggestions: Suggestions,
    /// The recording and the position in it, if one is shown.
    replay: Option<Replay>,
    /// Whether the cluster is a demonstration, whose nodes may be killed.
    demo: bool,
    /// What the demonstration says about itself, in a line.
    pub caption: String,
    /// The cluster as it is now.
    model: Model,
    journal: Journal,
    past: Past,
    queries: QueryCache,
    measurements: MeasurementCache,
    /// The audit ids that undo the last command.
    undo_ids: Vec<String>,
    /// The moment that is shown instead of the present, if there is one.
    held: Option<Box<Held>>,
    /// The view that is shown.
    pub view: View,
    /// The panel of the overview in which keys move the cursor.
    panel: Panel,
    /// The panel that the user chose. While it has nothing to show, `panel` is another one.
    chosen: Option<Panel>,
    /// Whether the details take the place of the table. This happens only if there is no room for both.
    pub is_open: bool,
    /// Which rows of the view are listed, and in which order.
    pub choice: Choice,
    /// The indexes of the listed rows, in order.
    pub listed: Vec<usize>,
    cursor: Cursor,
    /// The places to which the user can go back, the latest one last.
    above: Vec<Place>,
    /// When a key was last pressed. For a moment after that, rows keep their places, so that none slips from under the
    /// finger.
    touched_ms: i64,
    /// How many rows there were to choose from when they were last listed.
    counted: usize,
    /// The records view, while it takes the place of the view.
    record: Option<Box<Pane>>,
    /// How many records have been requested.
    record_requests: u64,
    /// What the keys do at the moment.
    pub mode: Mode,
    /// The connection to the cluster; absent until the first attempt has ended.
    pub link: Option<Link>,
    /// When the connection was lost, if it is lost.
    pub lost_at_ms: Option<i64>,
    /// When the last snapshot or delta came, by the terminal's own clock.
    received_ms: i64,
    /// The time, in milliseconds since 1970.
    pub now_ms: i64,
    /// Columns and rows of the terminal.
    pub size: (u16, u16),
    /// The message about the last key, if there is one.
    pub notice: String,
    /// The first letter of a command that consists of two.
    begun: Option<char>,
}

impl State {
    /// Creates the state of a cluster's dashboard, which starts with `view`.
    pub fn new(view: View, armed: bool) -> Self {
        Self { armed, view, ..Self::default() }
    }

    /// Creates the state of a dashboard that shows a recording, in which nothing can be changed.
    pub fn of_recording(view: View, recording: Recording) -> Self {
        Self { replay: Some(Replay::of(recording)), ..Self::new(view, false) }
    }

    /// Creates the state of a demonstration's dashboard. The cluster may be changed, and its nodes killed.
    pub fn of_demo(view: View) -> Self {
        Self { demo: true, ..Self::new(view, true) }
    }

    /// Returns what the dashboard shows, as far as the keys depend on it.
    pub fn scene(&self) -> Scene {
        match (&self.replay, self.demo) {
            (Some(_), _) => Scene::Recording,
            (None, true) => Scene::Demo,
            (None, false) => Scene::Cluster,
        }
    }

    /// Returns the data of the moment that is shown.
    pub fn data(&self) -> Data<'_> {
        let (model, journal) = match &self.held {
            Some(held) => (&held.model, &held.journal),
            None => (&self.model, &self.journal),
        };
        let clients = self.client_list().map_or(&[][..], |list| &list.clients);
        let users = self.user_list().unwrap_or(&self.queries.no_users);
        Data {
            model,
            journal,
            past: &self.past,
            now_ms: self.shown_ms(),
            queries: &self.queries,
            clients,
            users,
            usage: self.usage().and_then(|usage| usage.as_ref().ok()),
        }
    }

    /// Returns the rows in which keys move the cursor.
    pub fn rows(&self) -> &'static dyn Rows {
        match self.view {
            View::Overview => self.panel.rows(),
            view => view.rows(),
        }
    }

    /// Returns the panel of the overview in which keys move the cursor.
    pub fn panel(&self) -> Panel {
        self.panel
    }

    /// Whether the user has moved the cursor. Until then it stays at the top.
    pub fn is_put(&self) -> bool {
        self.cursor.is_put()
    }

    /// Whether the user went into something, and can go back.
    pub fn is_inside(&self) -> bool {
        !self.above.is_empty()
    }

    /// Whether the cluster is shown as it is now, and not as it was.
    pub fn is_present(&self) -> bool {
        self.held.is_none() && self.replay.is_none()
    }

    /// Whether the connection is lost, so that what is shown may no longer be true.
    pub fn stale(&self) -> bool {
        self.lost_at_ms.is_some()
    }

    /// Whether changes may be asked for.
    pub fn armed(&self) -> bool {
        self.armed
    }

    /// Returns the recording and the position in it, if one is shown.
    pub fn replay(&self) -> Option<&Replay> {
        self.replay.as_ref()
    }

    /// Whether what is shown changes as time goes by, without any other event.
    pub fn counts(&self) -> bool {
        match &self.replay {
            Some(replay) => replay.goes_on(),
            None => self.held.as_ref().is_none_or(|held| held.plays) || self.stale(),
        }
    }

    /// The selected row, counted from 0.
    pub fn selected(&self) -> usize {
        self.cursor.row()
    }

    /// Returns the index of the selected row in the data.
    pub fn selected_index(&self) -> Option<usize> {
        self.listed.get(self.cursor.row()).copied()
    }

    /// Takes an event, and returns what the shell has to do.
    pub fn on(&mut self, event: Event) -> Vec<Action> {
        match event {
            Event::Key(key) => return self.key(key),
            Event::Click(column, row) => self.click((column, row)),
            Event::Resize(columns, rows) => {
                self.size = (columns, rows);
                // The new size may change the layout of the map, and with it the order of the rows.
                self.refresh();
                self.lay_out_record();
            }
            Event::Record(request, result) => return self.take_record(request, *result),
            Event::Tick(now_ms) => return self.tick(now_ms),
            Event::Planned(act, plan) => {
                // The plan of a closed dialog must not appear in the next one.
                if let Mode::Dialog(dialog) = &mut self.mode
                    && dialog.act == act
                {
                    dialog.plan = Some(plan);
                }
            }
            Event::CommandFinished(act, result) => self.finish_command(act, result),
            Event::Done(Ok(text)) => self.notice = text,
            Event::Done(Err(text)) => self.notice = format!("! {text}"),
            received => {
                let is_cluster = matches!(received, Event::Snapshot(_) | Event::Delta(_));
                if self.learn(received) {
                    if is_cluster {
                        self.model.derive();
                    }
                    self.refresh_gently();
                }
            }
        }
        Vec::new()
    }

    /// Advances time in a recording, or in the past that is being played. For a live cluster, returns the
    /// query to send about the selection.
    fn tick(&mut self, now_ms: i64) -> Vec<Action> {
        if let Some(replay) = &mut self.replay {
            let jump = replay.tick(now_ms);
            self.jump(jump);
            return Vec::new();
        }
        let elapsed_ms = now_ms - std::mem::replace(&mut self.now_ms, now_ms);
        self.play(elapsed_ms.min(LONGEST_TICK_MS));
        self.question().into_iter().chain(self.measurement_queries()).collect()
    }

    /// Moves the focus to the panel that the user chose, or else to the first one that has something to show.
    fn focus(&mut self) {
        let is_idle = Panel::ToDo.rows().len(self.data()) == 0;
        let first = if is_idle { Panel::Map } else { Panel::ToDo };
        let panel = self.chosen.filter(|panel| !is_idle || *panel != Panel::ToDo).unwrap_or(first);
        if std::mem::replace(&mut self.panel, panel) != panel && self.view == View::Overview {
            self.cursor = Cursor::default();
        }
    }

    /// Lists the rows again.
    fn refresh(&mut self) {
        self.focus();
        self.listed = match (self.view, self.panel) {
            (View::Overview, Panel::Map) => {
                map::order(self.data(), screen::map_area(self).map_or(self.size.0, |area| area.width))
            }
            _ => list(self.rows(), self.data(), &self.choice),
        };
        self.counted = self.rows().len(self.data());
        self.with_cursor(Cursor::follow);
    }

    /// Lists the rows again after news. For a moment after a key they keep their places, if they are still the same
    /// rows.
    fn refresh_gently(&mut self) {
        let is_touched = (0..STEADY_MS).contains(&(self.now_ms - self.touched_ms));
        let listed = Listed { rows: self.rows(), data: self.data(), indexes: &self.listed };
        let are_others = listed.rows.len(listed.data) != self.counted || !self.cursor.is_there(listed);
        // The cells of the map take their places from the model, which has changed already.
        let is_map = self.view == View::Overview && self.panel == Panel::Map;
        if !is_touched || are_others || is_map || self.held.is_some() {
            self.refresh();
        }
    }

    fn with_cursor(&mut self, change: impl FnOnce(&mut Cursor, Listed<'_>)) {
        let mut cursor = std::mem::take(&mut self.cursor);
        change(&mut cursor, Listed { rows: self.rows(), data: self.data(), indexes: &self.listed });
        self.cursor = cursor;
    }
}
