//! A recording, and the user's position in it.
//!
//! Must never know the real time: ticks say how much of it went by. To show a moment, the state is given everything
//! that was recorded up to then, so that a moment looks the same whichever way it was reached.

use std::ops::Range;
use std::sync::Arc;

use crate::cmd::Steer;
use crate::draw::hour::Condition;
use crate::event::{Event, Link, QueryResult};

/// The longest pause that is kept, in milliseconds, so that replay skips the time that the computer was
/// suspended.
const LONGEST_PAUSE_MS: i64 = 5_000;

/// How fast a recording is played, in halves of the real speed.
const SPEEDS: [i64; 6] = [1, 2, 4, 8, 16, 32];
const NORMAL: usize = 1;

/// What happened at one tick of the recorded clock.
#[derive(Debug, PartialEq)]
pub struct Moment {
    /// The time since the beginning, in milliseconds, with long pauses cut short.
    offset_ms: i64,
    /// The time of the recorded clock, in milliseconds since 1970.
    pub at_ms: i64,
    /// The events until the next tick, except the input of the user who made the recording.
    pub events: Vec<Event>,
}

/// A recording, which has at least one moment.
#[derive(Debug, PartialEq)]
pub struct Recording {
    moments: Vec<Moment>,
    /// When the condition of the cluster changed, in milliseconds since the beginning, and to what.
    conditions: Vec<(i64, Condition)>,
}

impl Recording {
    /// Groups recorded events into moments. Returns `None` if the events contain nothing to show.
    pub fn of(events: impl IntoIterator<Item = Event>) -> Option<Self> {
        let mut moments: Vec<Moment> = Vec::new();
        let mut early = Vec::new();
        for event in events {
            match (event, moments.last_mut()) {
                (
                    Event::Key(_)
                    | Event::Click(..)
                    | Event::Resize(..)
                    | Event::Planned(..)
                    | Event::Done(_)
                    | Event::QueryFinished(
                        QueryResult::Group(_) | QueryResult::CanStop(_) | QueryResult::Topic(_),
                    ),
                    _,
                ) => {}
                (Event::Tick(at_ms), before) => {
                    let offset_ms = before.map_or(0, |before| {
                        let pause = at_ms.saturating_sub(before.at_ms);
                        // If the clock was set back, time went on all the same.
                        before.offset_ms + pause.clamp(1, LONGEST_PAUSE_MS)
                    });
                    moments.push(Moment { offset_ms, at_ms, events: std::mem::take(&mut early) });
                }
                (event, Some(moment)) => moment.events.push(event),
                // An event before the first tick belongs to that tick.
                (event, None) => early.push(event),
            }
        }
        let conditions = conditions(&moments);
        moments.iter().any(|moment| !moment.events.is_empty()).then_some(Self { moments, conditions })
    }

    /// Returns the recorded events, without the ticks.
    pub fn into_events(self) -> impl Iterator<Item = Event> {
        self.moments.into_iter().flat_map(|moment| moment.events)
    }
}

fn conditions(moments: &[Moment]) -> Vec<(i64, Condition)> {
    let mut found: Vec<(i64, Condition)> = Vec::new();
    for (at, event) in
        moments.iter().flat_map(|moment| moment.events.iter().map(|event| (moment.offset_ms, event)))
    {
        let condition = match event {
            Event::Snapshot(snapshot) => snapshot.health.verdict.into(),
            Event::Delta(delta) => match &delta.health {
                Some(health) => health.verdict.into(),
                None => continue,
            },
            Event::Link(Link::Lost { .. }) => Condition::Unknown,
            _ => continue,
        };
        if found.last().is_none_or(|(_, last)| *last != condition) {
            found.push((at, condition));
        }
    }
    found
}

/// The user's position in a recording.
#[derive(Debug, Clone)]
pub struct Replay {
    recording: Arc<Recording>,
    /// How many moments the state has been given.
    shown: usize,
    /// The position, in milliseconds since the beginning.
    position_ms: i64,
    /// The index of the speed in [`SPEEDS`].
    speed: usize,
    paused: bool,
    /// When the last tick came, in real time.
    ticked_ms: Option<i64>,
}

/// What takes the state to the position that the user wants.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Jump {
    /// Whether the state has to forget everything first.
    pub(super) from_start: bool,
    /// The moments that the state has to be given.
    pub(super) moments: Range<usize>,
}

impl Replay {
    pub(super) fn of(recording: Recording) -> Self {
        let recording = Arc::new(recording);
        Self { recording, shown: 0, position_ms: 0, speed: NORMAL, paused: false, ticked_ms: None }
    }

    /// Whether the replay is paused.
    pub fn paused(&self) -> bool {
        self.paused
    }

    /// Whether time goes by in the replay.
    pub fn goes_on(&self) -> bool {
        !self.paused && !self.ended()
    }

    /// Whether the replay has reached the end of the recording.
    pub fn ended(&self) -> bool {
        self.shown == self.moments().len()
    }

    /// Returns the position and the length of the recording, in milliseconds.
    pub fn progress(&self) -> (i64, i64) {
        (self.position_ms, self.length_ms())
    }

    /// Returns when the condition of the cluster changed, in milliseconds since the beginning, and to what.
    pub fn conditions(&self) -> &[(i64, Condition)] {
        &self.recording.conditions
    }

    /// Returns the speed as people write it, such as `x2`.
    pub fn speed(&self) -> String {
        match SPEEDS[self.speed] {
            1 => "x0.5".into(),
            halves => format!("x{}", halves / 2),
        }
    }

    /// The recorded time, in milliseconds since 1970.
    pub fn now_ms(&self) -> i64 {
        let moment = &self.moments()[self.shown.saturating_sub(1)];
        moment.at_ms + (self.position_ms - moment.offset_ms)
    }

    pub(super) fn moments(&self) -> &[Moment] {
        &self.recording.moments
    }

    fn length_ms(&self) -> i64 {
        self.moments().last().map_or(0, |moment| moment.offset_ms)
    }

    /// Lets time pass. `now_ms` is the user's real time, in milliseconds since 1970.
    pub(super) fn tick(&mut self, now_ms: i64) -> Jump {
        let elapsed_ms = now_ms.saturating_sub(self.ticked_ms.replace(now_ms).unwrap_or(now_ms)).max(0);
        let played_ms = if self.paused { 0 } else { elapsed_ms.saturating_mul(SPEEDS[self.speed]) / 2 };
        self.seek(self.position_ms.saturating_add(played_ms))
    }

    pub(super) fn steer(&mut self, steer: Steer) -> Jump {
        match steer {
            Steer::Pause => self.paused = !self.paused,
            Steer::Faster => self.speed = (self.speed + 1).min(SPEEDS.len() - 1),
            Steer::Slower => self.speed = self.speed.saturating_sub(1),
            Steer::Step => {
                self.paused = true;
                let next = self.moments()[self.shown..].iter().find(|moment| !moment.events.is_empty());
                return self.seek(next.map_or(self.length_ms(), |moment| moment.offset_ms));
            }
            Steer::StepBack => {
                self.paused = true;
                let shown = self.moments()[..self.shown].iter().rev();
                let before = shown.filter(|moment| !moment.events.is_empty()).nth(1);
                return self.seek(before.map_or(0, |moment| moment.offset_ms));
            }
            Steer::Skip(seconds) => return self.seek(self.position_ms + i64::from(seconds) * 1000),
            Steer::Start => return self.seek(0),
            Steer::End => return self.seek(self.length_ms()),
        }
        self.seek(self.position_ms)
    }

    fn seek(&mut self, position_ms: i64) -> Jump {
        self.position_ms = position_ms.clamp(0, self.length_ms());
        let due = self.moments().partition_point(|moment| moment.offset_ms <= self.position_ms);
        let from_start = due < self.shown;
        let played = if from_start { 0 } else { self.shown };
        self.shown = due;
        Jump { from_start, moments: played..due }
    }
}
