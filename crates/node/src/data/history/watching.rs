//! Watches what happens to the cluster. A moment after the metadata or a leadership has changed, the node compares the state of
//! the cluster with the one before, so that many changes at a time need one comparison.
//!
//! Every node watches, and [`super::observed`] decides which of them records an event.

use std::sync::Arc;
use std::time::Duration;

use crate::base::context::Context;
use crate::base::tasks::Task;
use chronik_admin_types::v1::{Event, EventDetail, Object};
use chronik_util::units::duration;
use tokio::time::Instant;

use super::History;
use super::observed::Role;
use chronik_cluster::now_ms;
use chronik_history::gathering::QUIET_MS;
use chronik_history::topology::{Lost, differences};
use chronik_history::{Entry, Gatherer, TopologySnapshot};
use chronik_raft::METADATA_GROUP;

/// The pause between a change and the comparison.
const MOMENT: Duration = Duration::from_millis(100);
/// With very many partitions the pause is longer: so many times as long as the last comparison took.
const REST: u32 = 10;
/// How late a change of leadership may be noticed.
const SOON: Duration = Duration::from_secs(2);
/// The shortest pause of a node after which its peers may have closed their connections.
const MIN_DISCONNECTING_PAUSE: Duration = Duration::from_millis(2500);
/// The shortest pause of a node that is an event.
const MIN_RECORDED_PAUSE: Duration = Duration::from_secs(5);
/// How long a node may take after a pause to replace the connections that its peers have closed.
const RECONNECTION: Duration = Duration::from_secs(3);

pub(super) async fn watch_the_cluster(history: Arc<History>, task: Task) {
    let mut metadata = history.context.metadata.changes();
    let mut generation = history.context.liveness.generation();
    let mut before = history.topology(None);
    let (mut lost, mut term) = (Lost::new(), own_metadata_term(&history.context));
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
            tokio::time::sleep(pause_after(took)).await;
        }
        let (at_ms, was_paused) = (now_ms(), history.record_pause());
        if was_paused {
            tokio::time::sleep(RECONNECTION).await;
        }
        let (mut events, mut has_lost_leader) = (Vec::new(), false);
        if is_changed || was_paused {
            let earlier = std::mem::replace(&mut generation, history.context.liveness.generation());
            let (began, mut after) =
                (Instant::now(), history.topology((earlier == generation).then_some(&before)));
            after.omit_absent_nodes(&before, &lost);
            if was_paused {
                before.omit_outages_until(&after);
                gatherer.forget_returns();
            }
            let observations = differences(&before, &after, &mut lost);
            let earlier_term = std::mem::replace(&mut term, own_metadata_term(&history.context));
            // A paused node does not know when the changes happened. The nodes that ran record them, unless they relied on it.
            if !was_paused || (term.is_some() && term == earlier_term) {
                events = gatherer.take_in(at_ms, observations);
                has_lost_leader =
                    before.leader.is_some_and(|id| before.passages.get(&id) != after.passages.get(&id));
            } else {
                history.observations.lock().since_ms = now_ms();
            }
            before = after;
            took = began.elapsed();
        }
        events.extend(gatherer.settled(now_ms()));
        role = history.record_events(events, has_lost_leader, role, &mut gatherer).await;
        task.succeed();
    }
}

/// The pause before a comparison, if the last one took so long. That time includes any pause of the whole process.
fn pause_after(took: Duration) -> Duration {
    (took * REST).clamp(MOMENT, SOON)
}

/// The term in which this node leads the metadata.
fn own_metadata_term(context: &Context) -> Option<u64> {
    context.leadership(METADATA_GROUP).filter(|it| it.leader == context.id()).map(|it| it.term)
}

impl History {
    /// Returns whether this node was paused, and records a long pause. If most nodes were paused, no metadata leader has
    /// seen it.
    fn record_pause(&self) -> bool {
        let Some(pause) = self.context.liveness.take_longest_pause() else { return false };
        if pause.length >= MIN_RECORDED_PAUSE {
            let node = self.context.id();
            let message = format!("node {node} was paused for {}", duration(pause.length.as_secs()));
            let event = self.recorder.event(Object::Node(node), message);
            let at_ms = event.at_ms - (pause.end.elapsed() + pause.length).as_millis() as i64;
            self.recorder.record(Entry::Event(Event { at_ms, detail: Some(EventDetail::Pause), ..event }));
        }
        pause.length >= MIN_DISCONNECTING_PAUSE
    }

    /// `unchanged` is an earlier snapshot whose leaderships still hold.
    fn topology(&self, unchanged: Option<&TopologySnapshot>) -> TopologySnapshot {
        let claim =
            self.context.leadership(METADATA_GROUP).filter(|_| self.context.metadata.hears_a_majority());
        TopologySnapshot {
            image: self.context.metadata.image(),
            leaderships: unchanged
                .map_or_else(|| Arc::new(self.context.liveness.leaderships()), |it| it.leaderships.clone()),
            passages: self.context.liveness.reachability_changes(),
            stopped: self.context.liveness.stopped_peers(),
            leader: claim.as_ref().map(|it| it.leader),
            term: claim.map(|it| it.term),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pause_of_the_process_during_a_comparison_does_not_postpone_the_next_one() {
        let pauses = [0, 50, 7_000].map(|ms| pause_after(Duration::from_millis(ms)));
        assert_eq!(pauses, [MOMENT, Duration::from_millis(500), SOON]);
    }
}
