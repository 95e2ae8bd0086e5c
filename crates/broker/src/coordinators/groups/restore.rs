//! Stores offsets that come from a backup.

use std::collections::HashMap;

use chronik_metadata::CONSUMER_OFFSETS;
use tokio::time::Instant;
use tracing::warn;

use super::ConsumerGroups;
use super::queries::{GroupQuery, GroupReply, TIMEOUT, is_retriable};
use crate::base::context::LEADERSHIP_POLL;

impl ConsumerGroups {
    /// Whether the group's coordinator responds, and reports members.
    pub(crate) async fn has_members(&self, group: &str) -> bool {
        let Some(coordinator) = self.coordinator_of(&self.context.metadata.image(), group) else {
            return false;
        };
        let response = self.query_groups(coordinator, GroupQuery::Describe(group.to_owned())).await;
        matches!(response, Some(GroupReply::Groups(all)) if all.iter().any(|it| !it.members.is_empty()))
    }

    /// Sets offsets of a group, which need not exist: topic, partition, offset, metadata. Those that it has committed already stay, unless they are
    /// to be replaced. Returns whether it has all of them: one with members takes none.
    pub(crate) async fn put_offsets(
        &self,
        group: &str,
        mut offsets: Vec<(String, i32, i64, String)>,
        replaces: bool,
    ) -> bool {
        if let Err(error) = self.topics.ensure_state_topic(CONSUMER_OFFSETS).await {
            warn!(group, "cannot set its offsets: {error}");
            return false;
        }
        let deadline = Instant::now() + TIMEOUT;
        while Instant::now() < deadline {
            if let Some(coordinator) = self.coordinator_of(&self.context.metadata.image(), group) {
                match self.query_groups(coordinator, GroupQuery::Describe(group.to_owned())).await {
                    Some(GroupReply::Groups(known)) => {
                        let committed = known.iter().flat_map(|report| &report.offsets);
                        let has: HashMap<_, _> =
                            committed.map(|(topic, partition, at)| ((topic, *partition), *at)).collect();
                        let is_new = |(topic, partition, offset, _): &(String, i32, i64, String)| {
                            has.get(&(topic, *partition)).is_none_or(|known| replaces && known != offset)
                        };
                        offsets.retain(is_new);
                        if offsets.is_empty() {
                            return true;
                        }
                        let call = if self.context.metadata.image().level()
                            >= chronik_metadata::OFFSET_RECORD_LEVEL
                        {
                            GroupQuery::RestoreOffsets(group.to_owned(), offsets.clone())
                        } else {
                            let plain = offsets
                                .iter()
                                .map(|(topic, partition, offset, _)| (topic.clone(), *partition, *offset));
                            GroupQuery::SetOffsets(group.to_owned(), plain.collect())
                        };
                        match self.query_groups(coordinator, call).await {
                            Some(GroupReply::Changed) => return true,
                            Some(GroupReply::Refused(code)) if !is_retriable(code) => return false,
                            _ => {}
                        }
                    }
                    Some(GroupReply::Refused(code)) if !is_retriable(code) => return false,
                    // Its partition may have just got a leader.
                    _ => {}
                }
            }
            tokio::time::sleep(LEADERSHIP_POLL).await;
        }
        false
    }
}
