//! Erases deleted topics from the archive, on the metadata leader.
//!
//! An unreachable node does not delay that. It may still upload records, so the archive is erased again, and only
//! then confirmed, once that node has confirmed its own erasure.

use std::collections::BTreeSet;
use std::sync::Arc;

use chronik_util::retry::Backoff;
use tokio::time::sleep;
use uuid::Uuid;

use super::{POLL, RETRY_PAUSE, confirm};
use crate::Maintenance;
use chronik_metadata::BrokerId;
use chronik_node::base::tasks::Task;

pub(super) async fn run(maintenance: Arc<Maintenance>, task: Task) {
    let Maintenance { context, archive, .. } = &*maintenance;
    let (mut changes, mut erased) = (context.metadata.changes(), BTreeSet::new());
    let mut backoff = Backoff::fixed(RETRY_PAUSE);
    loop {
        let image = context.metadata.image();
        let confirmed_by = |counts: &(dyn Fn(BrokerId) -> bool + Sync)| -> BTreeSet<Uuid> {
            let is_awaited = |broker: &BrokerId| image.registered(*broker) && counts(*broker);
            let ready =
                image.unfinished_erasures().filter(|(_, erasure)| !erasure.brokers.iter().any(is_awaited));
            ready.map(|(topic, _)| topic).collect()
        };
        let by_all = confirmed_by(&|_| true);
        let by_live_nodes = confirmed_by(&|broker| context.liveness.is_alive(broker));
        let is_due = !by_all.is_empty() || !by_live_nodes.is_subset(&erased);
        if is_due && context.leads_metadata() {
            let result = task.long_pass(archive.erase()).await;
            task.record_reported(result.as_ref().map(drop));
            let Ok(unverified) = result else {
                backoff.pause().await;
                continue;
            };
            erased = by_live_nodes;
            if !by_all.is_empty() {
                confirm(context, by_all, None, unverified).await;
            }
            continue;
        }
        archive.end_erasure();
        task.succeed();
        if image.unfinished_erasures().next().is_some() {
            sleep(POLL).await;
        } else if changes.changed().await.is_err() {
            return;
        }
    }
}
