//! Polls the leaders for records that wait for a member, so that the coordinator can assign their partitions to idle ones.
//!
//! Must never: poll for a group whose members all have the same partitions.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chronik_cluster::calls::Timeouts;
use chronik_metadata::SHARE_GROUP_STATE;

use super::leader::{Action, ShareReply};
use crate::coordinators::groups::ConsumerGroups;

/// How often [`ConsumerGroups::poll_share_partitions`] runs.
pub const UNATTENDED_POLL_INTERVAL: Duration = Duration::from_secs(5);

impl ConsumerGroups {
    /// Queries the leaders for records that wait for a member, and passes the result to the coordinator.
    pub async fn poll_share_partitions(self: Arc<Self>) {
        let image = self.context.metadata.image();
        if image.topic(SHARE_GROUP_STATE).is_none() {
            return;
        }
        let groups = self.coordinator.share_partitions_to_poll().await;
        let (mut polled, mut actions) = (Vec::new(), Vec::new());
        for (group, partitions) in &groups {
            for &(id, index) in partitions {
                if let Some(topic) = image.topic_by_id(&id) {
                    polled.push((group, (id, index)));
                    actions.push((group.as_str(), topic.name.as_str(), index, Action::FirstAvailable));
                }
            }
        }
        let mut polls: BTreeMap<_, BTreeMap<_, _>> = BTreeMap::new();
        for ((group, partition), reply) in
            polled.into_iter().zip(self.at_leaders(actions, Timeouts::ONCE).await)
        {
            let poll = polls.entry(group).or_default();
            if let Some(ShareReply::FirstAvailable(offset)) = reply {
                poll.insert(partition, offset);
            }
        }
        for (group, poll) in polls {
            self.coordinator.note_available(group.clone(), poll).await;
        }
    }
}
