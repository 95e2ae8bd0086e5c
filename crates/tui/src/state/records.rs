//! Opens the records view on the selection, and passes keys and responses to it.

use super::listing::Within;
use super::{Action, Mode, State};
use crate::event::Key;
use crate::records::pane::Pane;
use crate::records::{At, PartitionName, Seek, SeekResult};
use crate::screen;
use crate::views::{Panel, View};

impl State {
    /// Returns the records view, if it is open.
    pub fn record(&self) -> Option<&Pane> {
        self.record.as_deref()
    }

    /// Returns the record that the selection stands for.
    pub(crate) fn selected_record(&self) -> Option<Seek> {
        let (data, index) = (self.data(), self.selected_index()?);
        let group = |index: usize| Some(Seek::Group(data.groups().get(index)?.group.clone(), None));
        let partition = || {
            let view = data.model.partitions().get(index)?;
            let name = PartitionName { topic: view.topic.clone(), partition: view.partition };
            Some(match &self.choice.within {
                Some(Within::Group(group)) => Seek::Group(group.clone(), Some(name)),
                _ => Seek::Partition(name, At::Newest),
            })
        };
        match (self.view, self.panel) {
            (View::Topics, _) => Some(Seek::Topic(data.model.topics.get(index)?.name.clone())),
            (View::Partitions, _) => partition(),
            (View::Overview, Panel::Map) if self.cursor.is_put() => partition(),
            (View::Groups, _) => group(index),
            (View::Overview, Panel::Behind) => group(index.checked_sub(data.nodes().len())?),
            _ => None,
        }
    }

    pub(super) fn open_record(&mut self) -> Vec<Action> {
        if self.replay.is_some() {
            self.notice = "! a recording has no records: run chronikctl top without --replay".into();
            return Vec::new();
        }
        let Some(seek) = self.selected_record() else {
            self.notice = "! select a topic, a partition or a consumer group first".into();
            return Vec::new();
        };
        // Binds the cursor to its row, so that the user comes back to the same object.
        self.go(0);
        self.record = Some(Box::new(Pane::new(seek.clone())));
        self.read(Some(seek))
    }

    fn read(&mut self, seek: Option<Seek>) -> Vec<Action> {
        let (Some(pane), Some(seek)) = (&mut self.record, seek) else { return Vec::new() };
        self.record_requests += 1;
        pane.await_response(self.record_requests);
        vec![Action::Read(self.record_requests, seek)]
    }

    pub(super) fn take_record(&mut self, request: u64, result: Result<SeekResult, String>) -> Vec<Action> {
        let (columns, _) = screen::record_size(self);
        let next = self.record.as_mut().and_then(|pane| pane.take(request, result, columns));
        self.read(next)
    }

    pub(super) fn lay_out_record(&mut self) {
        let (columns, _) = screen::record_size(self);
        if let Some(pane) = &mut self.record {
            pane.lay_out(columns);
        }
    }

    /// Adds the condition that was typed. A text that is not one stays, so that it can be corrected.
    pub(super) fn condition_typed(&mut self, text: &str) -> Vec<Action> {
        match self.record.as_mut().map(|pane| pane.require(text)).transpose() {
            Ok(seek) => {
                self.mode = Mode::Rows;
                self.read(seek)
            }
            Err(why) => {
                self.notice = format!("! {why}");
                Vec::new()
            }
        }
    }

    pub(super) fn record_key(&mut self, key: Key) -> Vec<Action> {
        let (columns, height) = screen::record_size(self);
        let Some(pane) = &mut self.record else { return Vec::new() };
        let mut seek = None;
        match key {
            Key::Char('q') => return vec![Action::Quit],
            Key::Char('?') => self.mode = Mode::Help(0),
            Key::Char('/') if pane.partition().is_some() => self.mode = Mode::Condition(String::new()),
            Key::Esc if !pane.conditions.is_empty() => pane.clear_conditions(),
            Key::Esc | Key::Char('r') => self.record = None,
            Key::Char(key @ ('1'..='9' | 'u')) => self.show(View::of_key(key).unwrap_or_default()),
            Key::Right | Key::Char('l' | 'n') => seek = pane.step(1),
            Key::Left | Key::Char('h' | 'p') => seek = pane.step(-1),
            Key::Char('0') => seek = Some(pane.seek(At::Oldest)),
            Key::Char('$') => seek = Some(pane.seek(At::Newest)),
            Key::Tab => seek = self.neighbour(1),
            Key::BackTab => seek = self.neighbour(-1),
            Key::Down | Key::Char('j') => pane.scroll(1, height),
            Key::Up | Key::Char('k') => pane.scroll(-1, height),
            Key::PageDown | Key::Char(' ') => pane.scroll(height.cast_signed(), height),
            Key::PageUp => pane.scroll(-height.cast_signed(), height),
            Key::Home | Key::Char('g') => pane.scroll(isize::MIN, height),
            Key::End | Key::Char('G') => pane.scroll(isize::MAX, height),
            Key::Char('b') => pane.toggle_hex(columns),
            Key::Char('y') => {
                if let Some(command) = pane.command() {
                    let command = self.addressed(&command);
                    self.notice = format!("copied: {command}");
                    return vec![Action::Copy(command)];
                }
            }
            _ => {}
        }
        self.read(seek)
    }

    /// Returns the record to show in the next or the previous partition of the topic.
    fn neighbour(&mut self, by: i32) -> Option<Seek> {
        let pane = self.record.as_mut()?;
        let from = pane.requested_partition()?;
        let count = i32::try_from(self.model.partitions_of(&from.topic).len()).ok()?;
        let partition = (from.partition + by).checked_rem_euclid(count)?;
        Some(pane.seek_in(PartitionName { topic: from.topic.clone(), partition }))
    }
}
