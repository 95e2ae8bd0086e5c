//! Watches what happens to the cluster. A moment after the metadata or a leadership has changed, the node compares the state of
//! the cluster with the one before, so that many changes at a time need one comparison.
//!
//! Every node watches, and the metadata leader records the events. The other nodes remember for a while what they have seen: the
//! next metadata leader records what its predecessor did not, such as the predecessor's own failure.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use crate::base::tasks::Task;
use chronik_admin_types::v1::{Event, EventDetail, EventKind, Object, numbers};
use chronik_util::units::duration;
use tokio::time::Instant;

use super::History;
use chronik_cluster::now_ms;
use chronik_history::gathering::QUIET_MS;
use chronik_history::topology::{Lost, differences};
use chronik_history::{Entry, Gatherer, Recalled, TopologySnapshot, Wanted};

/// The pause between a change and the comparison.
const MOMENT: Duration = Duration::from_millis(100);
/// With very many partitions the pause is longer: so many times as long as the last comparison took.
const REST: u32 = 10;
/// How late a change of leadership may be noticed.
const SOON: Duration = Duration::from_secs(2);
/// The shortest pause of a node that is an event.
const MIN_PAUSE: Duration = Duration::from_secs(5);
/// How long a node may take after a pause to replace the connections that its peers have closed.
const RECONNECTION: Duration = Duration::from_secs(3);
/// How long events are remembered while another node records them, in milliseconds.
const REMEMBERED_MS: i64 = 60_000;
/// The most milliseconds between the times at which two nodes see the same event.
const TOGETHER_MS: i64 = 15_000;
/// The most events that are remembered while no node records them.
const MOST_SEEN: usize = 1000;

pub(super) async fn watch_the_cluster(history: Arc<History>, task: Task) {
    let mut metadata = history.context.metadata.changes();
    let mut generation = history.context.liveness.generation();
    let mut before = history.topology(None);
    let mut lost = Lost::new();
    let mut gatherer = Gatherer::new(history.recorder.ids());
    let (mut is_in_office, mut took) = (false, Duration::ZERO);
    loop {
        let pause = gatherer.due_ms().map_or(SOON, |_| Duration::from_millis(QUIET_MS as u64 / 2));
        let is_changed = tokio::select! {
            changed = metadata.changed() => if changed.is_err() { return } else { true },
            () = history.context.liveness.changed() => true,
            // Finds a change that fell between two waits.
            () = tokio::time::sleep(pause) => generation != history.context.liveness.generation(),
        };
        if is_changed {
            tokio::time::sleep(MOMENT.max(took * REST)).await;
        }
        let was_paused = history.record_pause();
        if was_paused {
            tokio::time::sleep(RECONNECTION).await;
        }
        let mut events = Vec::new();
        if is_changed || was_paused {
            let earlier = std::mem::replace(&mut generation, history.context.liveness.generation());
            let (began, after) =
                (Instant::now(), history.topology((earlier == generation).then_some(&before)));
            if was_paused {
                before.omit_outages_until(&after);
                gatherer.forget_returns();
            }
            events = gatherer.take_in(now_ms(), differences(&before, &after, &mut lost));
            before = after;
            took = began.elapsed();
        }
        events.extend(gatherer.settled(now_ms()));
        is_in_office = history.record_events(events, is_in_office, &mut gatherer).await;
        task.succeed();
    }
}

impl History {
    /// Records a long pause of this node, and returns whether there was one. If most nodes were paused, no metadata leader
    /// has seen it.
    fn record_pause(&self) -> bool {
        let Some(pause) = self.context.liveness.take_longest_pause().filter(|it| it.length >= MIN_PAUSE)
        else {
            return false;
        };
        let node = self.context.id();
        let message = format!("node {node} was paused for {}", duration(pause.length.as_secs()));
        let event = self.recorder.event(Object::Node(node), message);
        let at_ms = event.at_ms - (pause.end.elapsed() + pause.length).as_millis() as i64;
        self.recorder.record(Entry::Event(Event { at_ms, detail: Some(EventDetail::Pause), ..event }));
        true
    }

    /// `unchanged` is an earlier snapshot whose leaderships still hold.
    fn topology(&self, unchanged: Option<&TopologySnapshot>) -> TopologySnapshot {
        TopologySnapshot {
            image: self.context.metadata.image(),
            leaderships: unchanged
                .map_or_else(|| Arc::new(self.context.liveness.leaderships()), |it| it.leaderships.clone()),
            passages: self.context.liveness.reachability_changes(),
            stopped: self.context.liveness.stopped_peers(),
            leader: self.context.metadata.leader(),
        }
    }

    /// Records the events if this node is the metadata leader, and remembers them otherwise. Returns whether this node records
    /// events.
    async fn record_events(&self, events: Vec<Event>, was_in_office: bool, gatherer: &mut Gatherer) -> bool {
        if !self.context.leads_metadata() {
            let mut seen = self.seen.lock();
            seen.extend(events);
            if self.is_recorded_by_somebody() {
                seen.retain(|event| event.at_ms >= now_ms() - REMEMBERED_MS);
            }
            let surplus = seen.len().saturating_sub(MOST_SEEN);
            seen.drain(..surplus);
            return false;
        }
        let mut due = std::mem::take(&mut *self.seen.lock());
        due.extend(events);
        if !was_in_office && !due.is_empty() {
            let Some(recorded) = self.recorded_events(due[0].at_ms - TOGETHER_MS, MOST_SEEN, |_| true).await
            else {
                // Nothing is recorded before it is known what the previous metadata leader has recorded.
                self.seen.lock().splice(0..0, due);
                return false;
            };
            let same = |event: &Event| recorded.iter().find(|known| is_same(known, event));
            let recorded_as = |event: &Event| Some((event.id.clone(), same(event)?.id.clone()));
            let recorded_as: HashMap<String, String> = due.iter().filter_map(recorded_as).collect();
            due.retain(|event| !recorded_as.contains_key(&event.id));
            for (own, known) in &recorded_as {
                gatherer.is_known_as(own, known);
            }
            for cause in due.iter_mut().filter_map(|event| event.cause.as_mut()) {
                if let Some(known) = recorded_as.get(cause) {
                    cause.clone_from(known);
                }
            }
        }
        for event in due {
            self.recorder.record(Entry::Event(event));
        }
        true
    }

    /// The newest matching events in the topic, in the order of their recording; `None` if the topic has no leader.
    pub async fn recorded_events(
        &self,
        since_ms: i64,
        limit: usize,
        matches: fn(&Event) -> bool,
    ) -> Option<Vec<Event>> {
        if !self.is_history_led().await {
            return None;
        }
        let fits = Box::new(move |entry: &Entry| matches!(entry, Entry::Event(event) if matches(event)));
        let wanted = Wanted { since_ms: Some(since_ms), until_ms: None, limit, fits };
        let Recalled { entries, is_current, .. } = self.recall_recorded(&wanted).await;
        is_current.then(|| entries.into_iter().filter_map(Entry::into_event).collect())
    }
}

/// Whether two nodes have seen the same event. When something happens to many partitions, each node may have grouped them
/// differently, so one common partition is enough.
fn is_same(one: &Event, other: &Event) -> bool {
    let shares =
        |(topic, ranges): (&String, &String)| numbers(ranges).any(|index| other.touches(topic, Some(index)));
    one.kind == other.kind
        && (one.at_ms - other.at_ms).abs() <= TOGETHER_MS
        && if one.kind == EventKind::NodeDown {
            // Only one of the two may have received the announcement of a stop.
            one.object == other.object
        } else if one.partitions.is_empty() {
            one.message == other.message
        } else {
            one.partitions.iter().any(shares)
        }
}
