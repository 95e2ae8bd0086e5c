//! What the cluster sends, live or recorded, and how it changes what the dashboard knows.

use super::replay::Jump;
use super::{State, model};
use crate::event::{Event, Link};
use crate::views::View;

impl State {
    /// Takes an event from the cluster. Returns whether the rows that are shown may have changed.
    pub(super) fn learn(&mut self, event: Event) -> bool {
        match event {
            Event::Snapshot(mut snapshot) => {
                model::sort(&mut snapshot);
                self.past.learn_snapshot(self.model.cluster.as_ref(), &snapshot);
                self.model.replace(*snapshot);
                self.learn_numbers();
                self.received_ms = self.now_ms;
            }
            Event::Delta(delta) => {
                let Some(cluster) = &self.model.cluster else { return false };
                self.past.learn_delta(cluster, &delta);
                self.model.apply(*delta);
                self.learn_numbers();
                self.received_ms = self.now_ms;
            }
            Event::Past(past) => {
                self.past
                    .learn_before(&past, self.model.cluster.as_ref().map_or(&[], |cluster| &cluster.nodes));
                return false;
            }
            Event::QueryFinished(result) => {
                if let Some(result) = self.take_measurements(result) {
                    self.queries.take(result, self.now_ms);
                }
                return matches!(self.view, View::Clients | View::Users | View::Traffic);
            }
            Event::Journal(event) => {
                self.journal.add(event);
                return matches!(self.view, View::Events | View::Overview);
            }
            Event::Link(link) => {
                if let (Link::Lost { .. }, Some(cluster)) = (&link, &self.model.cluster) {
                    self.past.lose(cluster.taken_at_ms);
                }
                self.lost_at_ms = match &link {
                    Link::Connected(_) => None,
                    Link::Lost { .. } => self.lost_at_ms.or(Some(self.now_ms)),
                };
                self.link = Some(link);
                return false;
            }
            Event::Caption(text) => {
                self.caption = text;
                return false;
            }
            Event::Key(_)
            | Event::Click(..)
            | Event::Resize(..)
            | Event::Tick(_)
            | Event::Planned(..)
            | Event::CommandFinished(..)
            | Event::Record(..)
            | Event::Rejected(_)
            | Event::Done(_) => {
                return false;
            }
        }
        true
    }

    /// Goes to another moment of the recording.
    pub(super) fn jump(&mut self, jump: Jump) {
        let Some(replay) = self.replay.take() else { return };
        if jump.from_start {
            (self.model, self.journal) = Default::default();
            (self.past, self.queries, self.measurements) = Default::default();
            (self.link, self.lost_at_ms) = (None, None);
            self.caption.clear();
        }
        let mut changed = jump.from_start;
        for moment in &replay.moments()[jump.moments] {
            self.now_ms = moment.at_ms;
            for event in &moment.events {
                changed |= self.learn(event.clone());
            }
        }
        self.now_ms = replay.now_ms();
        self.replay = Some(replay);
        if changed {
            self.model.derive();
            self.refresh();
        }
    }

    fn learn_numbers(&mut self) {
        if let Some(cluster) = &self.model.cluster {
            let behind = self.model.behind.iter().map(|(node, behind)| (*node, behind.bytes)).collect();
            self.past.learn_numbers(cluster, &behind);
        }
    }
}
