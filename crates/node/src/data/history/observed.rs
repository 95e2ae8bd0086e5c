//! Decides which node records the events that all nodes have observed.
//!
//! The metadata leader records them. The other nodes remember theirs for a while, because a leader can miss events:
//!
//! | The leader has missed them because | They are recorded by |
//! |---|---|
//! | It has failed | The next leader |
//! | It has failed, and the next leader had just started or was paused | A node that has kept running, if it finds no record of an outage or an election |
//! | Most nodes were down or paused, so there was no leader | The first node that has kept running |
//!
//! Must never: record an event before comparing it with those that another node may have recorded.

use std::ops::RangeInclusive;
use std::sync::Arc;

use chronik_admin_types::v1::{Event, EventKind};
use chronik_cluster::now_ms;
use chronik_history::duplicates::{
    Comparison, MAX_GAP_MS, USUAL_GAP_MS, is_passage, omit_own_outage, recorded_ids,
};
use chronik_history::{Entry, Gatherer, Recalled, Wanted};
use chronik_raft::METADATA_GROUP;
use chronik_util::retry::Backoff;

use super::History;
use crate::base::context::Context;

/// How long events are remembered while another node records them, in milliseconds.
const REMEMBERED_MS: i64 = 60_000;
/// How long after an outage the metadata leader may still miss changes, in milliseconds.
const RECOVERY_MS: i64 = 5_000;
/// How long a witness waits for each one that may record before it, in milliseconds.
const TURN_MS: i64 = 3_000;
/// The most events that are remembered while no node records them.
const MAX_OBSERVED: usize = 1000;

/// What a node does with the events that it sees.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    /// It remembers them for a while.
    Follower,
    /// It remembers them until it knows whether a metadata leader has seen the outage.
    Witness(Outage),
    /// It records them.
    Leader,
}

/// A period that begins when a node loses the metadata leader, or its own leadership.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Outage {
    since_ms: i64,
    /// The last time at which no events could be recorded.
    until_ms: i64,
    /// Whether this node was the first of a minority that has kept running.
    is_first_survivor: bool,
}

impl Outage {
    /// The times of the events that a metadata leader may have missed.
    fn period(self) -> RangeInclusive<i64> {
        self.since_ms - USUAL_GAP_MS..=self.until_ms + RECOVERY_MS
    }
}

/// The events that this node has seen, and that may not have been recorded by any node.
pub(super) struct Observations {
    pub(super) events: Vec<Event>,
    /// The time before which this node has not watched, or has dealt with its events.
    pub(super) since_ms: i64,
    /// The last comparison with the records of other nodes.
    comparison: Comparison,
}

impl Observations {
    pub(super) fn new() -> Self {
        Self { events: Vec::new(), since_ms: now_ms(), comparison: Comparison::default() }
    }

    /// Makes the events up to a time be compared with these records.
    fn compare_until(&mut self, until_ms: i64, recorded: Vec<Event>) {
        self.comparison = Comparison::new(self.since_ms..until_ms + 1, recorded);
    }
}

impl History {
    /// Records the events if this node is the metadata leader, and remembers them otherwise. Returns the node's next role.
    pub(super) async fn record_events(
        &self,
        events: Vec<Event>,
        has_lost_leader: bool,
        role: Role,
        gatherer: &mut Gatherer,
    ) -> Role {
        self.observations.lock().events.extend(events);
        if !self.context.leads_metadata() {
            let role = self.follow_outage(role, has_lost_leader, gatherer).await;
            let observed = &mut self.observations.lock().events;
            if role == Role::Follower && self.is_recorded_by_somebody() {
                observed.retain(|event| event.at_ms >= now_ms() - REMEMBERED_MS);
            }
            let surplus = observed.len().saturating_sub(MAX_OBSERVED);
            observed.drain(..surplus);
            return role;
        }
        // Nothing is recorded before it is known what the previous metadata leader has recorded.
        if role != Role::Leader {
            let Some(recorded) = self.recorded_beside_observed(role).await else { return role };
            self.observations.lock().compare_until(now_ms(), recorded);
        }
        self.record_observed(i64::MAX, gatherer);
        Role::Leader
    }

    /// Notices an outage, and records the events that the metadata leader has missed when it is over.
    async fn follow_outage(&self, role: Role, has_lost_leader: bool, gatherer: &mut Gatherer) -> Role {
        let (now_ms, is_first_survivor) = (now_ms(), self.is_first_survivor());
        let mut outage = match role {
            Role::Witness(outage) => outage,
            _ if has_lost_leader || is_first_survivor || role == Role::Leader => {
                Outage { since_ms: now_ms, until_ms: now_ms, is_first_survivor }
            }
            _ => return Role::Follower,
        };
        outage.is_first_survivor |= is_first_survivor;
        if has_lost_leader || !self.is_recorded_by_somebody() {
            outage.until_ms = now_ms;
        }
        let (period, role) = (outage.period(), Role::Witness(outage));
        let turn = if outage.is_first_survivor { 0 } else { 1 + self.nodes_before() as i64 };
        if now_ms < period.end() + MAX_GAP_MS + turn * TURN_MS {
            return role;
        }
        let Some(recorded) = self.recorded_beside_observed(role).await else { return role };
        if outage.is_first_survivor || self.has_leader_missed_events(&period, &recorded) {
            self.observations.lock().compare_until(*period.end(), recorded);
            self.record_observed(*period.end(), gatherer);
        }
        Role::Follower
    }

    /// The number of live nodes with a lower id.
    fn nodes_before(&self) -> usize {
        self.context.liveness.alive().into_iter().filter(|node| *node < self.context.id()).count()
    }

    /// Whether this node has lost the metadata leader and most voters, and has the lowest id of the nodes that remain.
    fn is_first_survivor(&self) -> bool {
        let Context { groups, liveness, metadata, .. } = &*self.context;
        metadata.leader().is_none()
            && groups.get(METADATA_GROUP).is_some_and(|group| !liveness.hears_a_majority(&group))
            && self.nodes_before() == 0
            // A node that has just started has not lost any.
            && liveness.reachability_changes().values().any(|count| *count > 1)
    }

    /// Whether a node's failure or return, or a change of a leader, has no record. Nodes may differ on other brief states.
    fn has_leader_missed_events(&self, period: &RangeInclusive<i64>, recorded: &[Event]) -> bool {
        let observed = self.observations.lock();
        let recorded_as = recorded_ids(&observed.events, recorded, observed.since_ms);
        let counts = |it: &&Event| is_passage(it) || it.kind == EventKind::LeaderChanged;
        let mut events = observed.events.iter().filter(counts);
        events.any(|it| period.contains(&it.at_ms) && !recorded_as.contains_key(&it.id))
    }

    /// The recorded events from the time of those that this node remembers; `None` if the topic has no leader. If they show
    /// that this node was cut off, it forgets what it saw meanwhile.
    async fn recorded_beside_observed(&self, role: Role) -> Option<Vec<Event>> {
        let Some(since_ms) = self.observations.lock().events.iter().map(|event| event.at_ms).min() else {
            return Some(Vec::new());
        };
        let recorded = self.recorded_events(since_ms - MAX_GAP_MS, MAX_OBSERVED, |_| true).await?;
        if let Role::Witness(outage) = role {
            let started_ms = now_ms() - self.started.elapsed().as_millis() as i64;
            omit_own_outage(
                &mut self.observations.lock().events,
                &recorded,
                self.context.id(),
                started_ms,
                &outage.period(),
            );
        }
        Some(recorded)
    }

    /// Records the remembered events up to a time, except for those that the comparison finds.
    fn record_observed(&self, until_ms: i64, gatherer: &mut Gatherer) {
        let mut observed = self.observations.lock();
        let mut due: Vec<Event> = observed.events.extract_if(.., |event| event.at_ms <= until_ms).collect();
        let recorded_as = observed.comparison.add(&mut due);
        observed.since_ms = observed.since_ms.max(until_ms.min(now_ms()));
        drop(observed);
        for (own, known) in &recorded_as {
            gatherer.is_known_as(own, known);
        }
        for event in due.into_iter().filter(|event| !recorded_as.contains_key(&event.id)) {
            let cause = event.cause.as_ref().map(|cause| recorded_as.get(cause).unwrap_or(cause).clone());
            self.recorder.record(Entry::Event(Event { cause, ..event }));
        }
    }

    /// Drops the observations that an earlier process of this node could not write, if another node has recorded them since.
    pub(super) async fn drop_recorded_observations(&self) {
        use EventKind::{
            ControllerChanged, IsrExpanded, IsrShrank, LeaderChanged, LeaderLost, NodeDown, NodeUp,
        };
        let is_observed = |event: &Event| {
            matches!(
                event.kind,
                NodeUp | NodeDown | ControllerChanged | LeaderChanged | LeaderLost | IsrShrank | IsrExpanded
            )
        };
        let mut waiting = self.recorder.waiting_shared(usize::MAX);
        let event_of = |entry: &Arc<Entry>| Entry::clone(entry).into_event().filter(is_observed);
        let observed: Vec<Event> = waiting.iter().filter_map(event_of).take(MAX_OBSERVED).collect();
        let Some(since_ms) = observed.iter().map(|event| event.at_ms).min() else { return };
        let mut backoff = Backoff::GROWING;
        while !self.is_history_led().await {
            backoff.pause().await;
        }
        let recorded = self.recorded_events(since_ms - USUAL_GAP_MS, MAX_OBSERVED, is_observed).await;
        let recorded_as = recorded_ids(&observed, &recorded.unwrap_or_default(), i64::MAX);
        waiting.retain(|entry| recorded_as.contains_key(entry.id()));
        self.recorder.is_recorded(&waiting);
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
