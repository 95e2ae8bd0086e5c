//! Share groups at their coordinator: its way to the leaders of partitions, and changes of start offsets.

use std::collections::BTreeSet;

use futures::future::BoxFuture;
use kafka_protocol::error::ResponseError;
use uuid::Uuid;

use super::ConsumerGroups;
use crate::base::errors::ServiceError;
use crate::coordinators::share_partitions::SharePartitions;
use chronik_admin_types::v1::{AuditAction, DELETE_OFFSETS, Object, RESET_OFFSETS};
use chronik_cluster::calls::Timeouts;
use chronik_coordinator::consumer::Partition;
use chronik_coordinator::share::StateChange;
use chronik_kafka::backend::Identity;

impl chronik_coordinator::SharePartitions for SharePartitions {
    fn change<'a>(
        &'a self,
        group: &'a str,
        changes: &'a [(Partition, StateChange)],
    ) -> BoxFuture<'a, Vec<Result<(), ResponseError>>> {
        let (mut initializations, mut additions) = (Vec::new(), Vec::new());
        let (mut resets, mut deletions) = (Vec::new(), Vec::new());
        for &(partition, change) in changes {
            match change {
                StateChange::Initialize => initializations.push(partition),
                StateChange::InitializeAtStart => additions.push(partition),
                StateChange::Reset(offset) => resets.push((partition.0, partition.1, offset)),
                StateChange::Delete => deletions.push(partition),
            }
        }
        Box::pin(async move {
            let mut initialized = self.initialize(group, &initializations).await.into_iter();
            let mut added = self.initialize_at_start(group, &additions).await.into_iter();
            let mut reset = self.reset(group, &resets).await.into_iter();
            let mut deleted = self.delete(group, &deletions).await.into_iter();
            let results = changes.iter().map_while(|(_, change)| match change {
                StateChange::Initialize => initialized.next(),
                StateChange::InitializeAtStart => added.next(),
                StateChange::Reset(_) => reset.next(),
                StateChange::Delete => deleted.next(),
            });
            results.collect()
        })
    }
}

impl ConsumerGroups {
    /// The topics in which a share group has state.
    pub async fn share_topics(&self, group: &str) -> Result<BTreeSet<String>, ServiceError> {
        let report = self.find_group(group, Timeouts::DEFAULT).await?;
        Ok(report.into_iter().flat_map(|report| report.share_partitions).map(|(topic, _)| topic).collect())
    }

    /// `AlterShareGroupOffsets`, for a Kafka client.
    pub async fn alter_share_offsets(
        &self,
        by: &Identity,
        group: &str,
        offsets: Vec<(Partition, i64)>,
    ) -> Result<(), ResponseError> {
        let is_empty = offsets.is_empty();
        self.audited(
            by,
            RESET_OFFSETS.action(),
            group,
            is_empty,
            self.coordinator.set_share_offsets(group, offsets),
        )
        .await
    }

    /// `DeleteShareGroupOffsets`, for a Kafka client.
    pub async fn delete_share_offsets(
        &self,
        by: &Identity,
        group: &str,
        topics: BTreeSet<Uuid>,
    ) -> Result<BTreeSet<Uuid>, ResponseError> {
        let is_empty = topics.is_empty();
        self.audited(
            by,
            DELETE_OFFSETS.action(),
            group,
            is_empty,
            self.coordinator.delete_share_offsets(group, topics),
        )
        .await
    }

    async fn audited<T>(
        &self,
        by: &Identity,
        action: AuditAction,
        group: &str,
        is_empty: bool,
        change: impl Future<Output = Result<T, ResponseError>>,
    ) -> Result<T, ResponseError> {
        let note = (!is_empty).then(|| self.audit.note(by, action, Object::Group(group.to_owned()), false));
        let result = change.await;
        if let Some(note) = note {
            self.audit.end(note, result.as_ref().err().map(|error| audited_error(*error)));
        }
        result
    }
}

/// A change that did not reach every leader may have reached some. Like one that timed out, it keeps its audit entry.
pub(super) fn audited_error(error: ResponseError) -> ResponseError {
    if error == ResponseError::CoordinatorNotAvailable { ResponseError::RequestTimedOut } else { error }
}
