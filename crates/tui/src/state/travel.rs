//! Goes back in time on a live dashboard, with the same keys as in a recording.

use chronik_util::time::Time;

use super::held::Held;
use super::model::{self, Model};
use super::past::{DAY_MS, HOUR_MS, WEEK_MS};
use super::{State, Steer};

/// Changes that are this close to each other count as one step, in milliseconds.
const TOGETHER_MS: i64 = 2_000;

impl State {
    /// Returns the moment that is shown, in milliseconds since 1970, by the cluster's clock.
    pub fn shown_ms(&self) -> i64 {
        match &self.held {
            Some(held) => held.at_ms,
            None => self.cluster_ms(),
        }
    }

    /// Returns the time of the cluster's clock; before the first snapshot, that of the terminal's. The time stands
    /// still while no node answers.
    pub(super) fn cluster_ms(&self) -> i64 {
        let Some(cluster) = &self.model.cluster else { return self.now_ms };
        let until = self.lost_at_ms.unwrap_or(self.now_ms);
        cluster.taken_at_ms + (until - self.received_ms).max(0)
    }

    /// Returns the first and the last moment of the timeline: an hour, a day or a week, whichever has the moment that is shown.
    pub fn timeline(&self) -> (i64, i64) {
        let now = self.cluster_ms();
        let length = [HOUR_MS, DAY_MS].into_iter().find(|length| self.shown_ms() >= now - length);
        (now - length.unwrap_or(WEEK_MS), now)
    }

    /// Whether another moment than the present is shown.
    pub fn frozen(&self) -> bool {
        self.held.is_some()
    }

    /// Returns `None` unless the user went to a past moment, and otherwise whether time goes on from there.
    pub fn past(&self) -> Option<bool> {
        self.held.as_ref().filter(|held| held.is_past).map(|held| held.plays)
    }

    pub(super) fn travel(&mut self, steer: Steer) {
        let shown = self.shown_ms();
        match steer {
            Steer::Pause => self.hold(),
            Steer::Skip(seconds) => self.go_to(shown + i64::from(seconds) * 1000, false),
            Steer::Start => self.go_to(self.oldest(), false),
            Steer::End => self.go_to(i64::MAX, false),
            Steer::StepBack => {
                let before = self.changes().filter(|at| *at < shown - TOGETHER_MS).max();
                self.go_to(before.unwrap_or_else(|| self.oldest()), false);
            }
            Steer::Step => {
                let after = self.changes().filter(|at| *at > shown).min();
                self.go_to(after.unwrap_or(i64::MAX), false);
            }
            Steer::Faster | Steer::Slower => {
                self.notice = "! this key is for recordings: see chronikctl top --replay".into();
            }
        }
    }

    /// Goes to a time, which is read as that of a flag, by the cluster's clock.
    pub(super) fn go_to_time(&mut self, text: &str) {
        if self.replay.is_some() {
            self.notice = "! a recording has no times of day; move with [ and ]".into();
            return;
        }
        let moment = match Time::parse(text, self.cluster_ms()) {
            Ok(time) => time.ms,
            Err(error) => {
                self.notice = format!("! {error}");
                return;
            }
        };
        self.go_to(moment, false);
        if moment < self.oldest() {
            self.notice = format!("! the history begins after {text}; chronikctl events goes back further");
        }
    }

    /// Holds the present or releases it. In the past, plays from the moment that is shown, or pauses.
    fn hold(&mut self) {
        match &mut self.held {
            Some(held) if held.is_past => held.plays = !held.plays,
            Some(_) => self.held = None,
            None => {
                let (model, journal) = (self.model.clone(), self.journal.clone());
                let at_ms = self.cluster_ms();
                self.held = Some(Box::new(Held { at_ms, is_past: false, plays: false, model, journal }));
            }
        }
        self.refresh();
    }

    /// Returns the oldest moment of which something is known.
    fn oldest(&self) -> i64 {
        let known = self.past.conditions().first().map_or(i64::MAX, |(at, _)| *at);
        known.max(self.cluster_ms() - WEEK_MS).max(self.past.since_ms())
    }

    /// Returns the moments at which something happened, or at which the verdict changed.
    fn changes(&self) -> impl Iterator<Item = i64> + '_ {
        let (from, to) = (self.cluster_ms() - WEEK_MS, self.cluster_ms());
        let verdicts = self.past.conditions().iter().map(|(at, _)| *at);
        let events = self.journal.events.iter().map(|event| self.past.received_at(event.at_ms));
        verdicts.chain(events).filter(move |at| (from..to).contains(at))
    }

    /// Shows the cluster as it was at a moment. From the newest snapshot on, shows the present.
    fn go_to(&mut self, moment: i64, plays: bool) {
        let Some(cluster) = &self.model.cluster else { return };
        if moment >= cluster.taken_at_ms {
            self.held = None;
        } else {
            let at_ms = moment.max(self.oldest().min(cluster.taken_at_ms));
            let mut model = Model::default();
            let mut then = self.past.rewind(cluster, &self.journal, at_ms);
            if self.past.is_before_start(at_ms) {
                self.measurements.correct_snapshot(&mut then);
            }
            self.measurements.complete_snapshot(&mut then);
            model::sort(&mut then);
            model.replace(then);
            model.derive();
            self.measurements.complete_topics(&mut model, at_ms);
            let journal = self.journal.until(at_ms);
            self.held = Some(Box::new(Held { at_ms, is_past: true, plays, model, journal }));
        }
        self.refresh();
    }

    /// Computes the past moment again, after more of it has become known.
    pub(super) fn play_again(&mut self) {
        if let Some(held) = self.held.as_ref().filter(|held| held.is_past) {
            self.go_to(held.at_ms, held.plays);
        }
    }

    /// Lets time pass if the past is being played.
    pub(super) fn play(&mut self, elapsed_ms: i64) {
        if let Some(held) = self.held.as_ref().filter(|held| held.plays) {
            self.go_to(held.at_ms + elapsed_ms.max(0), true);
        }
    }
}
