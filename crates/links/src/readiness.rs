//! The metadata leader repeats the checks of a promotion, so that health and `top` can show what blocks it.

use std::sync::Arc;
use std::time::Duration;

use chronik_status::LinkReadiness;
use tokio::time::{Instant, sleep};
use uuid::Uuid;

use super::Links;
use super::evidence::{Candidates, IDLE, Purpose};
use super::runs::Gauge;
use chronik_node::base::tasks::Task;

/// The pause before each check. A slow check lengthens it, so that a slow line is left to the records.
const INTERVAL: Duration = Duration::from_secs(5);
const PAUSE_FACTOR: u32 = 5;
const MAX_PAUSE: Duration = Duration::from_mins(5);

pub(super) async fn run(links: Arc<Links>, link: Uuid, task: Task) {
    links.readiness.lock().remove(&link);
    loop {
        task.succeed();
        sleep(INTERVAL).await;
        let (image, began) = (links.context.metadata.image(), Instant::now());
        let topics: Vec<_> =
            image.copied_by(link).map(|(topic, linked)| (topic.clone(), linked.source_id)).collect();
        if topics.is_empty() || !links.context.leads_metadata() {
            links.readiness.lock().remove(&link);
            continue;
        }
        let candidates = Candidates { image, link, topics, is_whole_link: true };
        let gauge = Gauge::default();
        let blockers =
            task.long_pass(links.examine(&candidates, Purpose::Health, IDLE, &gauge)).await.blockers;
        let first_blocker = blockers.first().cloned().unwrap_or_default();
        let readiness = LinkReadiness { blockers: blockers.len() as u64, first_blocker, age_ms: 0 };
        links.readiness.lock().insert(link, (readiness, Instant::now()));
        sleep((began.elapsed() * PAUSE_FACTOR).min(MAX_PAUSE)).await;
    }
}

impl Links {
    /// The result of the last check, if this node is the metadata leader.
    pub(super) fn last_readiness(&self, link: Uuid) -> Option<LinkReadiness> {
        let leads = self.context.leads_metadata();
        let (readiness, checked) = self.readiness.lock().get(&link).filter(|_| leads)?.clone();
        Some(LinkReadiness { age_ms: checked.elapsed().as_millis() as u64, ..readiness })
    }
}
