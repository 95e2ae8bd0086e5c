//! Follows this node's health findings and, on the metadata leader, records their beginning and end.
//!
//! Must never: record an event before it has read those of the previous leader.

use std::sync::Arc;
use std::time::Duration;

use chronik_cluster::now_ms;
use chronik_history::Entry;
use chronik_history::findings::{Episodes, FindingLog, LOG_MAX_AGE_MS};
use chronik_raft::METADATA_GROUP;
use tokio::time::sleep;

use super::StatusService;
use chronik_node::base::tasks::Task;
use chronik_node::data::history::History;

/// The time between two observations.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// The most events that a new leader reads.
const MAX_EVENTS: usize = 50_000;

pub(super) async fn record((status, history): (Arc<StatusService>, Arc<History>), task: Task) {
    let (mut episodes, mut led_term, mut log) = (Episodes::new(now_ms()), None, None);
    loop {
        task.succeed();
        sleep(CHECK_INTERVAL).await;
        episodes.observe(now_ms(), status.past.since.lock().details());
        let term = status.context.groups.get(METADATA_GROUP).and_then(|group| group.leads());
        if std::mem::replace(&mut led_term, term) != term || term.is_none() {
            // The previous leader's last events have until the next pass to reach the topic.
            log = None;
        } else if let Some(log) = &mut log {
            for event in FindingLog::update(log, &episodes, &history.recorder.ids()) {
                history.recorder.record(Entry::Event(event));
            }
        } else {
            log = read_log(&history).await;
        }
    }
}

async fn read_log(history: &History) -> Option<FindingLog> {
    let waiting = history.recorder.waiting(usize::MAX);
    let mut events =
        history.recorded_events(now_ms() - LOG_MAX_AGE_MS, MAX_EVENTS, |it| it.finding().is_some()).await?;
    events.extend(waiting.into_iter().filter_map(Entry::into_event));
    let mut log = FindingLog::default();
    log.extend(&events);
    Some(log)
}
