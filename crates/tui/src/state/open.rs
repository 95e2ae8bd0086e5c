//! Opens the selection, and returns to the previous place.

use chronik_admin_types::v1::{Finding, FindingCode, GroupSummary, Object, PartitionState};

use super::cursor::Cursor;
use super::listing::{Choice, Within};
use super::{Mode, Place, State};
use crate::screen::{self, Hit};
use crate::views::findings::Item;
use crate::views::{Panel, View, operations, partitions};

/// The place to which the user goes.
struct Target {
    view: View,
    /// If set, only what belongs to this is listed there.
    within: Option<Within>,
    /// The key of the object that the cursor is on there.
    on: Option<String>,
}

impl Target {
    fn on(view: View, key: impl Into<String>) -> Self {
        Self { view, within: None, on: Some(key.into()) }
    }

    fn within(within: Within) -> Self {
        Self { view: View::Partitions, within: Some(within), on: None }
    }
}

impl State {
    /// Shows a view, with the cursor at the top.
    pub(super) fn show(&mut self, view: View) {
        let choice = Choice { faults: self.choice.faults, ..Choice::default() };
        self.arrive(Place { view, panel: None, choice, cursor: Cursor::default() });
        self.above.clear();
        self.record = None;
    }

    /// Moves the focus to the next panel of the overview in which keys can move the cursor.
    pub(super) fn next_panel(&mut self) {
        let panels = screen::panels(self);
        let at = panels.iter().position(|panel| *panel == self.panel).map_or(0, |at| at + 1);
        if let Some(next) = panels.get(at).or(panels.first()).filter(|_| self.view == View::Overview) {
            self.focus_on(*next);
        }
    }

    fn focus_on(&mut self, panel: Panel) {
        let choice = Choice { faults: self.choice.faults, ..Choice::default() };
        self.arrive(Place { view: View::Overview, panel: Some(panel), choice, cursor: Cursor::default() });
    }

    /// Takes a click. The first click puts the cursor there, and a second one acts as Enter.
    pub(super) fn click(&mut self, at: (u16, u16)) {
        match screen::hit(self, at).filter(|_| self.mode == Mode::Rows) {
            Some(Hit::View(view)) => self.show(view),
            Some(Hit::Row(panel, row)) => {
                if let Some(panel) = panel.filter(|panel| *panel != self.panel) {
                    self.focus_on(panel);
                }
                self.chosen = panel;
                if self.cursor.is_put() && self.cursor.row() == row {
                    self.open();
                } else {
                    self.with_cursor(|cursor, listed| cursor.put(row, listed));
                }
            }
            None => {}
        }
    }

    /// Opens the selection. If the details do not fit below the table, they are shown first.
    pub(super) fn open(&mut self) {
        if self.view != View::Overview && !self.is_open && !screen::details_fit(self) {
            self.is_open = self.selected_index().is_some();
            return;
        }
        if let Some(target) = self.target() {
            self.enter(target);
        }
    }

    /// Lists all partitions, to look for one of them.
    pub(super) fn find_partition(&mut self) {
        self.enter(Target { view: View::Partitions, within: None, on: None });
    }

    fn enter(&mut self, target: Target) {
        // Binds the cursor to its row, so that the user comes back to the same object wherever it is then.
        if self.cursor.is_put() || self.view != View::Overview {
            self.go(0);
        }
        let panel = Some(self.panel);
        let above =
            Place { view: self.view, panel, choice: self.choice.clone(), cursor: self.cursor.clone() };
        let is_open = target.on.is_some();
        let choice = Choice { within: target.within, ..Choice::default() };
        let cursor = target.on.map_or_else(Cursor::default, Cursor::on);
        self.arrive(Place { view: target.view, panel: None, choice, cursor });
        self.is_open = is_open;
        self.above.push(above);
    }

    fn target(&self) -> Option<Target> {
        let (data, index) = (self.data(), self.selected_index()?);
        let group = |index: usize| data.groups().get(index).map(|group| group.group.clone());
        match (self.view, self.panel) {
            (View::Overview, Panel::ToDo) => of_item(Item::get(data, index)?, data.groups()),
            (View::Overview, Panel::Map) if !self.cursor.is_put() => {
                Some(Target { view: View::Partitions, within: None, on: None })
            }
            (View::Overview, Panel::Map) => {
                Some(Target::on(View::Partitions, partitions::title(data.model.partitions().get(index)?)))
            }
            (View::Overview, Panel::Behind) => match data.nodes().get(index) {
                Some(node) => Some(Target::on(View::Nodes, format!("node {}", node.node_id))),
                None => Some(Target::on(View::Groups, group(index - data.nodes().len())?)),
            },
            (View::Overview, Panel::Changed) => {
                Some(Target::on(View::Events, data.journal.events.get(index)?.id.clone()))
            }
            (View::Topics, _) => {
                Some(Target::within(Within::Topic(data.model.topics.get(index)?.name.clone())))
            }
            (View::Nodes, _) => Some(Target::within(Within::Node(data.nodes().get(index)?.node_id))),
            (View::Groups, _) => Some(Target::within(Within::Group(group(index)?))),
            (View::Raft, _) => {
                let name = &data.model.raft_group(index)?.name;
                (!name.starts_with("__metadata")).then(|| Target::on(View::Partitions, name.clone()))
            }
            (
                View::Partitions
                | View::Events
                | View::Operations
                | View::Clients
                | View::Users
                | View::Traffic,
                _,
            ) => None,
        }
    }

    /// Goes back: out of a filter, of details that took the table's place, or of something that the user went
    /// into.
    pub(super) fn back(&mut self) {
        if !self.choice.filter.is_empty() {
            self.choice.filter.clear();
            self.refresh();
        } else if self.is_open && self.was_listed() {
            self.is_open = false;
        } else if let Some(mut above) = self.above.pop() {
            above.choice.faults = self.choice.faults;
            self.arrive(above);
        }
    }

    /// Whether the details took the place of a table that the user has seen. From the overview one can come
    /// to details directly.
    fn was_listed(&self) -> bool {
        !screen::details_fit(self) && (self.above.is_empty() || self.choice.within.is_some())
    }

    fn arrive(&mut self, place: Place) {
        (self.view, self.chosen, self.choice) = (place.view, place.panel, place.choice);
        self.is_open = false;
        self.listed.clear();
        self.focus();
        self.cursor = place.cursor;
        self.refresh();
    }
}

/// Returns where the objects of a finding, or an operation, are listed.
fn of_item(item: Item<'_>, groups: &[GroupSummary]) -> Option<Target> {
    match item {
        Item::Finding(finding) => of_finding(finding, groups),
        Item::Operation(operation) => Some(Target::on(View::Operations, operations::title(operation))),
    }
}

fn of_finding(finding: &Finding, groups: &[GroupSummary]) -> Option<Target> {
    let state = match finding.code {
        FindingCode::LeaderlessPartitions => Some(PartitionState::Leaderless),
        FindingCode::UnderMinIsrPartitions => Some(PartitionState::UnderMinIsr),
        FindingCode::UnderReplicatedPartitions => Some(PartitionState::UnderReplicated),
        FindingCode::OperationBlocked => {
            return Some(Target { view: View::Operations, within: None, on: None });
        }
        _ => None,
    };
    if let Some(state) = state {
        return Some(Target::within(Within::State(state)));
    }
    let first = finding.objects.first()?;
    Some(match &first.object {
        Object::Group(name) => {
            // A response does not show where a name with `: ` in it ends, so the longest known name that fits is taken.
            let text = first.to_string();
            let known =
                groups.iter().map(|it| &it.group).filter(|it| text.starts_with(&format!("group {it}: ")));
            Target::on(View::Groups, known.max_by_key(|it| it.len()).unwrap_or(name))
        }
        node @ Object::Node(_) => Target::on(View::Nodes, node.to_string()),
        partition => Target::on(View::Partitions, partition.to_string()),
    })
}
