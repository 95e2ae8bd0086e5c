//! Watches what happens to the cluster. A moment after the metadata or a leadership has changed, the node compares the state of
//! the cluster with the one before, so that many changes at a time need one comparison.
//!
//! Every node watches, and the metadata leader records the events. The other nodes remember for a while what they have seen: the
//! next metadata leader records what its predecessor did not, such as the predecessor's own failure. While most nodes are
//! down or paused there is no metadata leader, and a node that has kept running records that period afterwards.

use std::sync::Arc;
use std::time::Duration;

use crate::base::context::Context;
use crate::base::tasks::Task;
use chronik_admin_types::v1::{Event, EventDetail, EventKind, Object};
use chronik_util::units::duration;
use tokio::time::Instant;

use super::History;
use chronik_cluster::now_ms;
use chronik_history::duplicates::{TOGETHER_MS, recorded_ids};
use chronik_history::gathering::QUIET_MS;
use chronik_history::topology::{Lost, differences};
use chronik_history::{Entry, Gatherer, Recalled, TopologySnapshot, Wanted};
use chronik_raft::METADATA_GROUP;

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
/// How long after an outage of most nodes the metadata leader may still miss changes, in milliseconds.
const RECOVERY_MS: i64 = 5_000;
/// The most events that are remembered while no node records them.
const MOST_SEEN: usize = 1000;

/// What a node does with the events that it sees.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    /// It remembers them for a while.
    Follower,
    /// It has lost contact with most nodes, and remembers the events until it knows whether a metadata leader has seen them.
    Survivor {
        /// When it lost contact.
        since_ms: i64,
        /// The last time at which no events could be recorded.
        until_ms: i64,
    },
    /// It records them.
    Leader,
}

pub(super) async fn watch_the_cluster(history: Arc<History>, task: Task) {
    let mut metadata = history.context.metadata.changes();
    let mut generation = history.context.liveness.generation();
    let mut before = history.topology(None);
    let mut lost = Lost::new();
    let mut gatherer = Gatherer::new(history.recorder.ids());
    let (mut role, mut took) = (Role::Follower, Duration::ZERO);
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
        role = history.record_events(events, role, &mut gatherer).await;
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

    /// Records the events if this node is the metadata leader, and remembers them otherwise. Returns the node's next role.
    async fn record_events(&self, events: Vec<Event>, role: Role, gatherer: &mut Gatherer) -> Role {
        self.seen.lock().extend(events);
        if !self.context.leads_metadata() {
            let role = self.follow_outage(role, gatherer).await;
            let mut seen = self.seen.lock();
            if role == Role::Follower && self.is_recorded_by_somebody() {
                seen.retain(|event| event.at_ms >= now_ms() - REMEMBERED_MS);
            }
            let surplus = seen.len().saturating_sub(MOST_SEEN);
            seen.drain(..surplus);
            return role;
        }
        // Nothing is recorded before it is known what the previous metadata leader has recorded.
        let recorded =
            if role == Role::Leader { Some(Vec::new()) } else { self.recorded_beside_seen().await };
        let Some(recorded) = recorded else { return role };
        self.record_seen(i64::MAX, &recorded, gatherer);
        Role::Leader
    }

    /// Notices an outage of most nodes, and records its events when it is over.
    async fn follow_outage(&self, role: Role, gatherer: &mut Gatherer) -> Role {
        let Role::Survivor { since_ms, until_ms } = role else {
            let survivor = Role::Survivor { since_ms: now_ms(), until_ms: now_ms() };
            return if self.is_first_survivor() { survivor } else { Role::Follower };
        };
        if !self.is_recorded_by_somebody() {
            return Role::Survivor { since_ms, until_ms: now_ms() };
        }
        let is_outage = |event: &Event| event.kind == EventKind::NodeDown;
        let Some(outages) = self.recorded_events(since_ms - TOGETHER_MS, usize::MAX, is_outage).await else {
            return role;
        };
        // If a leader has lost contact with this node, then this node was cut off, and the others have not failed.
        if outages.iter().any(|event| event.object == Object::Node(self.context.id())) {
            return Role::Follower;
        }
        if now_ms() < until_ms + RECOVERY_MS + TOGETHER_MS {
            return role;
        }
        let Some(recorded) = self.recorded_beside_seen().await else { return role };
        self.record_seen(until_ms + RECOVERY_MS, &recorded, gatherer);
        Role::Follower
    }

    /// Whether this node has lost the metadata leader and most voters, and has the lowest id of the nodes that remain.
    fn is_first_survivor(&self) -> bool {
        let Context { groups, liveness, metadata, .. } = &*self.context;
        metadata.leader().is_none()
            && groups.get(METADATA_GROUP).is_some_and(|group| !liveness.hears_a_majority(&group))
            && liveness.alive().into_iter().all(|node| node >= self.context.id())
            // A node that has just started has not lost any.
            && liveness.reachability_changes().values().any(|count| *count > 1)
    }

    /// The recorded events from the time of those that this node remembers; `None` if the topic has no leader.
    async fn recorded_beside_seen(&self) -> Option<Vec<Event>> {
        let Some(since_ms) = self.seen.lock().iter().map(|event| event.at_ms).min() else {
            return Some(Vec::new());
        };
        self.recorded_events(since_ms - TOGETHER_MS, MOST_SEEN, |_| true).await
    }

    /// Records the remembered events up to a time, except for those that are `recorded` already.
    fn record_seen(&self, until_ms: i64, recorded: &[Event], gatherer: &mut Gatherer) {
        let due: Vec<Event> = self.seen.lock().extract_if(.., |event| event.at_ms <= until_ms).collect();
        let recorded_as = recorded_ids(&due, recorded);
        for (own, known) in &recorded_as {
            gatherer.is_known_as(own, known);
        }
        for event in due.into_iter().filter(|event| !recorded_as.contains_key(&event.id)) {
            let cause = event.cause.as_ref().map(|cause| recorded_as.get(cause).unwrap_or(cause).clone());
            self.recorder.record(Entry::Event(Event { cause, ..event }));
        }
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
