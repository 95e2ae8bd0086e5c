//! Records the events of this node's start that no running node has observed: the start itself after an outage of the whole
//! cluster, and a recovery of the metadata from this node's copy.

use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::v1::{Event, EventKind, Object};
use chronik_cluster::now_ms;
use chronik_history::duplicates::is_passage;
use chronik_history::{Entry, Wanted};
use tokio::time::sleep;

use super::History;
use crate::base::tasks::Task;

/// How long the metadata leader gets to record the start, once events can be recorded.
const DELAY: Duration = Duration::from_secs(5);
/// How long before this task another node can see this one, in milliseconds.
const MAX_START_MS: i64 = 15_000;
/// An older recovery has been recorded by an earlier process, and its event may have expired. In milliseconds.
const MAX_RECOVERY_AGE_MS: i64 = 24 * 60 * 60 * 1000;
/// The most events that are compared.
const MAX_EVENTS: usize = 1000;

pub(super) async fn record_start(history: Arc<History>, task: Task) {
    let started_ms = now_ms();
    task.succeed();
    loop {
        let could_record = history.is_recorded_by_somebody();
        sleep(DELAY).await;
        if could_record && let Some(events) = history.unobserved(started_ms).await {
            for event in events {
                history.recorder.record(Entry::Event(event));
            }
            return;
        }
    }
}

impl History {
    /// The events of the start that the topic lacks; `None` if it cannot be read now.
    async fn unobserved(&self, started_ms: i64) -> Option<Vec<Event>> {
        let (id, image) = (self.context.id(), self.context.metadata.image());
        let event = |at_ms, object, message| Event { at_ms, ..self.recorder.event(object, message) };
        let mut events = Vec::new();
        if let Some((_, at_ms)) = image
            .recovered_from()
            .filter(|(node, at_ms)| *node == id && *at_ms >= started_ms - MAX_RECOVERY_AGE_MS)
        {
            let cause = match image.snapshot_recovery() {
                Some(_) => "a restore of snapshots or a loss of quorum",
                None => "a loss of quorum",
            };
            let message = format!("the metadata was recovered from node {id} after {cause}");
            let recorded = self.recorded_events(at_ms, MAX_EVENTS, |it| it.object == Object::Cluster).await?;
            if recorded.iter().all(|it| it.at_ms != at_ms) {
                events.push(event(at_ms, Object::Cluster, message));
            }
        }
        let passages = self.recorded_events(started_ms - MAX_START_MS, MAX_EVENTS, is_passage).await?;
        let own = || passages.iter().filter(|it| it.object == Object::Node(id));
        let failures = own().filter(|it| it.kind == EventKind::NodeDown).map(|it| it.at_ms);
        let down_ms = failures.filter(|at_ms| *at_ms <= started_ms).max().unwrap_or(i64::MIN);
        let is_recorded = own().any(|it| it.kind == EventKind::NodeUp && it.at_ms >= down_ms);
        // A new cluster has no earlier entries.
        let earlier =
            Wanted { since_ms: None, until_ms: Some(started_ms), limit: 1, fits: Box::new(|_| true) };
        if !is_recorded && !self.recall_recorded(&earlier).await.entries.is_empty() {
            let message = format!("node {id} is up");
            events.push(Event { kind: EventKind::NodeUp, ..event(started_ms, Object::Node(id), message) });
        }
        Some(events)
    }
}
