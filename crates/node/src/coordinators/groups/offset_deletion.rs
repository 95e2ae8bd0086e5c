//! Deletes the committed offsets of a group in one topic for an operator, under the rules of Kafka's `OffsetDelete`.

use std::collections::BTreeMap;

use chronik_admin_types::ErrorCode::{GroupSubscribed, NothingCommitted};
use chronik_admin_types::v1::{DeleteOffsetsRequest, DeletedOffset, DeletedOffsets};
use chronik_history::{Consequences, ExactChange};

use super::requests::DeleteTopicOffsets;
use super::{ConsumerGroups, GroupRange};
use crate::base::caller::Caller;
use crate::base::errors::{ServiceError, conflict, shortened, topic_named};

impl ConsumerGroups {
    /// Deletes a group's committed offsets in one topic, unless a member is subscribed to it.
    pub async fn delete_topic_offsets(
        &self,
        group: String,
        DeleteOffsetsRequest { topic, dry_run, .. }: DeleteOffsetsRequest,
        caller: &Caller,
        consequences: &Consequences,
    ) -> Result<DeletedOffsets, ServiceError> {
        let report = self.group_report(&group, caller).await?;
        let (image, name) = (self.context.metadata.image(), shortened(&group));
        if report.is_share_group {
            let detail = format!("group '{name}' is a share group, which has no committed offsets");
            return Err(conflict(NothingCommitted, detail, "use kafka-share-groups --delete-offsets"));
        }
        // The leaders are queried first, so that no delay separates the change from its audit entry.
        let partitions = report.offsets.iter().filter(|at| at.0 == topic).map(|at| (at.0.as_str(), at.1));
        let bounds = self.bounds_of(&image, partitions.collect()).await;
        let ranges = report.offsets.iter().filter_map(|(topic, partition, committed)| {
            let offsets = bounds.get(&(topic.as_str(), *partition))?.after(*committed);
            Some(GroupRange { report: &report, topic, partition: *partition, offsets })
        });
        let ranges: Vec<_> = ranges.collect();
        let counts = self.count_unread(&ranges).await;
        let lags: BTreeMap<_, _> = ranges.iter().map(|range| range.partition).zip(counts).collect();
        let request = DeleteTopicOffsets { group: group.clone(), topic: topic.clone(), dry_run };
        let revision = match self.change_group(&group, request, caller).await? {
            Some(revision) if revision.topics.is_empty() => {
                let topic = &topic_named(&image, &topic, caller)?.name;
                let detail = format!("group '{name}' has no committed offsets in topic {topic}");
                return Err(conflict(NothingCommitted, detail, "see chronikctl group describe"));
            }
            Some(revision) => revision,
            None => {
                let detail = format!("a member of group '{name}' is subscribed to topic {topic}");
                let remedy = "remove the topic from the consumers' subscription, or stop them";
                return Err(conflict(GroupSubscribed, detail, remedy));
            }
        };
        let offsets = revision.offsets().filter_map(|(_, partition, old, _)| {
            let (committed, lag) = (old?.0, lags.get(&partition));
            let is_upper_bound = lag.is_some_and(|lag| lag.is_upper_bound);
            let (lag, aborted) = (lag.map(|lag| lag.records), lag.and_then(|lag| lag.aborted));
            Some(DeletedOffset { partition, committed, lag, is_upper_bound, aborted })
        });
        let offsets = offsets.collect();
        if !dry_run {
            consequences.add_exact(ExactChange::Offsets(revision));
        }
        Ok(DeletedOffsets { group, topic, dry_run, offsets })
    }
}
