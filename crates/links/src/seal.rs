//! Finishes promotions: the leader of each partition ends the copying and forgets the source's producers, then records that
//! in the metadata. It works from the current state, so a new leader resumes it.
//!
//! Must never: report a partition as sealed before a quorum has forgotten the producers.

use std::sync::Arc;
use std::time::Duration;

use chronik_metadata::link::LinkChange;
use chronik_raft::GroupId;
use chronik_util::retry::Backoff;
use futures::{StreamExt, stream};
use tokio::time::timeout;

use super::Links;
use chronik_node::base::errors::TIMEOUT;
use chronik_node::base::tasks::Task;

/// How often leaderships are looked at while a promotion is in progress.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// How many partitions are sealed at the same time.
const AT_ONCE: usize = 256;

pub(super) async fn run(links: Arc<Links>, task: Task) {
    let mut changes = links.context.metadata.changes();
    let mut backoff = Backoff::fixed(CHECK_INTERVAL);
    loop {
        let image = links.context.metadata.image();
        let unsealed = image.linked_topics().filter_map(|(_, linked)| linked.unsealed.as_ref());
        let unsealed: Vec<GroupId> = unsealed.flatten().copied().collect();
        drop(image);
        task.succeed();
        if unsealed.is_empty() {
            if changes.changed().await.is_err() {
                return;
            }
            continue;
        }
        let sealing = stream::iter(unsealed).map(|group| links.seal(group)).buffer_unordered(AT_ONCE);
        let sealed: Vec<GroupId> =
            task.pass(sealing.collect::<Vec<_>>()).await.into_iter().flatten().collect();
        if !sealed.is_empty() && links.propose(LinkChange::Sealed(sealed)).await.is_ok() {
            // Otherwise the same partitions would be sealed again.
            drop(links.current_image().await);
        } else {
            backoff.pause().await;
        }
    }
}

impl Links {
    /// Seals a partition if this node leads it, and returns its group then.
    async fn seal(&self, group: GroupId) -> Option<GroupId> {
        let partition = self.context.partitions.get(group)?;
        let image = self.context.metadata.image();
        // A recovery may still append the source's records from the archive.
        image.partition(group).filter(|(_, _, assigned)| assigned.restoring.is_none())?;
        let sealing =
            partition.seal(partition.ready_term()?, || self.context.metadata.image().is_linked(group));
        timeout(TIMEOUT, sealing).await.ok()?.ok().map(|()| group)
    }
}
