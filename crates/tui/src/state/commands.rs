//! What the keys do to the state.

use strum::{IntoEnumIterator, VariantArray};

use super::dialog::{self, DialogOutcome, Wished};
use super::{Action, Cursor, Dialog, Mode, Output, State};
use crate::act::{Act, CommandOutput};
use crate::cmd::{self, Cmd, Scene, Steer, Wish};
use crate::event::Key;
use crate::panels::{Look, map};
use crate::screen;
use crate::views::{Panel, View};

/// Why nothing can be changed while another moment than the present is shown.
const HELD: &str = "! the past is read only: press $ to return to now";
/// The longest text that can be typed.
const LONGEST_INPUT: usize = 200;

impl State {
    pub(super) fn key(&mut self, key: Key) -> Vec<Action> {
        if key == Key::Interrupt {
            return vec![Action::Quit];
        }
        self.notice.clear();
        self.touched_ms = self.now_ms;
        let scene = self.scene();
        match &mut self.mode {
            Mode::Rows if self.record.is_some() => return self.record_key(key),
            Mode::Rows => {
                let cmd = cmd::of(key, self.begun.take() == Some('g'));
                self.begun = (key == Key::Char('g') && cmd.is_none()).then_some('g');
                return cmd.map_or_else(Vec::new, |cmd| self.command(cmd));
            }
            Mode::Help(scrolled) => match key {
                Key::Down | Key::Char('j') => {
                    *scrolled = (*scrolled + 1).min(cmd::help(scene).count());
                }
                Key::Up | Key::Char('k') => *scrolled = scrolled.saturating_sub(1),
                _ => self.mode = Mode::Rows,
            },
            Mode::Filter => self.filter_key(key),
            Mode::Condition(text) => match key {
                Key::Enter if !text.is_empty() => {
                    let text = text.clone();
                    return self.condition_typed(&text);
                }
                Key::Esc | Key::Enter => self.mode = Mode::Rows,
                key => edit(text, key),
            },
            Mode::Palette(text) => match key {
                Key::Esc => self.mode = Mode::Rows,
                Key::Enter => {
                    let text = std::mem::take(text);
                    self.mode = Mode::Rows;
                    return self.palette(text.trim());
                }
                key => edit(text, key),
            },
            Mode::Move(prompt) => match key {
                Key::Esc => self.mode = Mode::Rows,
                Key::Enter => return self.move_typed(),
                key => {
                    prompt.wrong = None;
                    edit(&mut prompt.text, key);
                }
            },
            Mode::Input(input) => match (key, input.act()) {
                (Key::Esc, _) => self.mode = Mode::Rows,
                (Key::Enter, Some(act)) => return self.plan(act),
                (key, _) => edit(&mut input.text, key),
            },
            Mode::Output(output) => match key {
                Key::Down | Key::Char('j') => output.scrolled = (output.scrolled + 1).min(output.lines.len()),
                Key::Up | Key::Char('k') => output.scrolled = output.scrolled.saturating_sub(1),
                Key::Char('U') => {
                    self.mode = Mode::Rows;
                    return self.request(Wish::Undo);
                }
                _ => self.mode = Mode::Rows,
            },
            Mode::Dialog(dialog) => match dialog.key(key) {
                DialogOutcome::Open => {}
                DialogOutcome::Cancelled => self.mode = Mode::Rows,
                DialogOutcome::Confirmed(act) => {
                    self.mode = Mode::Rows;
                    self.notice = format!("{} …", act.title());
                    return if self.armed { vec![Action::Perform(act)] } else { Vec::new() };
                }
            },
        }
        Vec::new()
    }

    fn filter_key(&mut self, key: Key) {
        match key {
            Key::Enter => self.mode = Mode::Rows,
            Key::Esc => {
                self.choice.filter.clear();
                self.mode = Mode::Rows;
            }
            key => edit(&mut self.choice.filter, key),
        }
        self.refresh();
    }

    fn palette(&mut self, text: &str) -> Vec<Action> {
        if matches!(text, "q" | "quit") {
            return vec![Action::Quit];
        }
        if let Some(view) = View::named(text) {
            self.show(view);
        } else if text.starts_with(|letter: char| letter.is_ascii_digit()) {
            self.go_to_time(text);
        } else {
            let names = View::iter().map(View::name).collect::<Vec<_>>().join(", ");
            self.notice = format!("! unknown view \"{text}\"; use {names}, or quit");
        }
        Vec::new()
    }

    fn command(&mut self, cmd: Cmd) -> Vec<Action> {
        match cmd {
            Cmd::Quit => return vec![Action::Quit],
            Cmd::Rows(rows) if self.is_in_map() => self.step((0, rows)),
            Cmd::Rows(rows) => self.go(rows),
            Cmd::Across(columns) if self.is_in_map() => self.step((columns, 0)),
            Cmd::Across(1..) | Cmd::Into => self.open(),
            Cmd::Across(_) | Cmd::Back => self.back(),
            Cmd::Pages(pages) => self.go(pages * i32::from(screen::page(self))),
            Cmd::First => self.cursor = Cursor::default(),
            Cmd::Last => self.with_cursor(|cursor, listed| cursor.put(usize::MAX, listed)),
            Cmd::Show(view) => self.show(view),
            Cmd::Views(by) => {
                let at = View::VARIANTS.iter().position(|view| *view == self.view).unwrap_or(0) as i32;
                self.show(View::VARIANTS[(at + by).rem_euclid(View::VARIANTS.len() as i32) as usize]);
            }
            Cmd::Panel => self.next_panel(),
            Cmd::Copy => return self.copy(),
            Cmd::Record => return self.open_record(),
            Cmd::Help => self.mode = Mode::Help(0),
            Cmd::Filter => {
                if self.view == View::Overview && self.chosen.is_none_or(|panel| panel == Panel::Map) {
                    self.find_partition();
                }
                self.is_open = false;
                self.mode = Mode::Filter;
            }
            Cmd::Palette => self.mode = Mode::Palette(String::new()),
            Cmd::Sort => self.sort(),
            Cmd::Busiest => self.busiest_first(),
            Cmd::Zoom => self.zoom(),
            Cmd::Turn => {
                self.choice.turned = !self.choice.turned;
                self.refresh();
            }
            Cmd::Faults => {
                if self.view == View::Overview {
                    self.find_partition();
                }
                self.choice.faults = !self.choice.faults;
                self.refresh();
            }
            Cmd::Request(wish) => return self.request(wish),
            Cmd::Steer(steer) => self.steer(steer),
            Cmd::Strike if self.frozen() => self.notice = HELD.into(),
            Cmd::Strike if self.scene() == Scene::Demo => return self.strike(),
            Cmd::Strike => self.notice = "! this key kills nodes: see chronikctl demo".into(),
        }
        Vec::new()
    }

    /// Sorts by the next column. After the last column, the worst rows come first again.
    fn sort(&mut self) {
        let columns = self.rows().columns().len();
        self.choice.column = match self.choice.column {
            None => Some(0),
            Some(column) if column + 1 < columns => Some(column + 1),
            Some(_) => None,
        };
        self.refresh();
    }

    /// Sorts by the write rate. From a view that has none, it goes to the topics.
    fn busiest_first(&mut self) {
        if self.view.rows().rate_column().is_none() {
            self.show(View::Topics);
        }
        (self.choice.column, self.choice.turned) = (self.rows().rate_column(), true);
        (self.cursor, self.is_open) = (Cursor::default(), false);
        self.refresh();
    }

    /// Shows the result of a command. An error before the confirmation takes the place of the preview.
    pub(super) fn finish_command(&mut self, act: Act, result: Result<CommandOutput, String>) {
        match (result, &mut self.mode) {
            (Err(error), Mode::Dialog(dialog)) if dialog.act == act => dialog.plan = Some(Err(error)),
            (Err(error), _) => self.notice = format!("! {error}"),
            (Ok(CommandOutput { text, undo_ids }), mode) => {
                (self.notice, self.undo_ids) = (format!("{}: done", act.title()), undo_ids);
                if *mode == Mode::Rows || matches!(mode, Mode::Dialog(dialog) if dialog.act == act) {
                    let lines = text.lines().map(str::to_owned).collect();
                    *mode = Mode::Output(Output { title: act.title(), lines, scrolled: 0 });
                }
            }
        }
    }

    /// Whether the last command can be undone.
    pub fn can_undo(&self) -> bool {
        !self.undo_ids.is_empty()
    }

    /// Copies the command of the selection. The notice shows it too, for terminals that do not copy.
    fn copy(&mut self) -> Vec<Action> {
        let is_chosen = !self.is_in_map() || self.cursor.is_put();
        let selected = self.selected_index().filter(|_| is_chosen);
        let command = selected.and_then(|index| self.rows().command(self.data(), index));
        let command = self.addressed(command.as_deref().unwrap_or_else(|| map::next_command(self.data())));
        self.notice = format!("copied: {command}");
        vec![Action::Copy(command)]
    }

    fn is_in_map(&self) -> bool {
        self.view == View::Overview && self.panel == Panel::Map
    }

    /// Moves the cursor in the map, by so many cells to the right and so many rows down.
    fn step(&mut self, by: (i32, i32)) {
        let Some(area) = screen::map_area(self) else { return };
        let row = map::step(Look::of(self), area, self.cursor.row(), by);
        // Later news must not take the focus away from the map.
        self.chosen = Some(self.panel);
        self.with_cursor(|cursor, listed| cursor.put(row, listed));
    }

    /// Kills or restarts the selected node. In the other views, the demonstration chooses the node.
    fn strike(&mut self) -> Vec<Action> {
        if self.view != View::Nodes {
            return vec![Action::Strike(None)];
        }
        let Some(node) = self.selected_index().and_then(|index| self.data().nodes().get(index)) else {
            self.notice = "! no node is selected".into();
            return Vec::new();
        };
        let action = Action::Strike(Some(node.node_id));
        // The rows are about to change places. The cursor follows this node, so that the next K acts on it again.
        self.with_cursor(|cursor, listed| cursor.put(cursor.row(), listed));
        vec![action]
    }

    pub(super) fn go(&mut self, rows: i32) {
        self.chosen = Some(self.panel);
        self.with_cursor(|cursor, listed| cursor.go(rows, listed));
    }

    fn steer(&mut self, steer: Steer) {
        match &mut self.replay {
            Some(replay) => {
                let jump = replay.steer(steer);
                self.jump(jump);
            }
            None => self.travel(steer),
        }
    }

    fn request(&mut self, wish: Wish) -> Vec<Action> {
        if self.replay.is_some() {
            self.notice = "! a recording cannot be changed".into();
        } else if self.frozen() {
            self.notice = HELD.into();
        } else if !self.armed {
            self.notice = "! read only: start chronikctl top with --rw to make changes".into();
        } else {
            match dialog::wished(wish, self) {
                Ok(Wished::Act(act)) => return self.plan(act),
                Ok(Wished::Value(input)) => self.mode = Mode::Input(input),
                Ok(Wished::Nodes(prompt)) => self.mode = Mode::Move(prompt),
                Err(why) => self.notice = format!("! {why}"),
            }
        }
        Vec::new()
    }

    /// Asks about the move to the nodes that were typed, if they can hold the partition.
    fn move_typed(&mut self) -> Vec<Action> {
        let Mode::Move(mut prompt) = std::mem::take(&mut self.mode) else { return Vec::new() };
        match prompt.act(self.data()) {
            Ok(act) => self.plan(act),
            Err(why) => {
                prompt.wrong = Some(why);
                self.mode = Mode::Move(prompt);
                Vec::new()
            }
        }
    }

    /// Asks the server what the change would do, and then asks the user to confirm it.
    fn plan(&mut self, act: Act) -> Vec<Action> {
        // The rows may change places during the dialog, and the cursor stays on the object of the change.
        if matches!(act, Act::Command { .. }) {
            self.go(0);
        }
        self.mode = Mode::Dialog(Dialog::about(act.clone()));
        vec![Action::Plan(act)]
    }
}

fn edit(text: &mut String, key: Key) {
    match key {
        Key::Char(letter) if text.len() < LONGEST_INPUT => text.push(letter),
        Key::Backspace => {
            text.pop();
        }
        _ => {}
    }
}
