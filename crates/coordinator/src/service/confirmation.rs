//! Confirms leadership for the responses that no commit proves.
//!
//! A deposed coordinator that has not noticed it yet has old offsets and members. Its clients would read
//! records twice, give up their partitions, or exit as fenced. Reads are confirmed before they are made, and
//! rejections after they are decided, so that successful heartbeats and commits cost nothing extra.
//!
//! Must never: confirm the partitions of one request one after the other.

use std::collections::BTreeSet;

use futures::future::join_all;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::GroupId;
use kafka_protocol::protocol::StrBytes;

use super::Coordinator;
use super::membership::within;
use crate::consumer::Rejection;
use crate::shard::{Entry, Responder, Shard};
use crate::{Catalog, OffsetStore};

/// The partitions whose leadership has been confirmed since a request arrived.
pub(super) struct ConfirmedPartitions(BTreeSet<u32>);

impl ConfirmedPartitions {
    pub(super) fn contains(&self, partition: u32) -> bool {
        self.0.contains(&partition)
    }
}

impl<S: OffsetStore> Coordinator<S> {
    pub(super) async fn confirm_partitions(&self, partitions: BTreeSet<u32>) -> ConfirmedPartitions {
        let confirm = |partition| async move {
            if self.store.leads(partition).is_none() {
                // The shard of a leader that has just been elected responds once that leader is ready.
                self.shard(partition)
                    .ok()?
                    .call(|_, responder| {
                        let _ = responder.send(Ok(()));
                    })
                    .await
                    .ok()?;
            }
            self.store.confirm_leadership(partition).await.map(|_| partition)
        };
        ConfirmedPartitions(
            join_all(partitions.into_iter().map(confirm)).await.into_iter().flatten().collect(),
        )
    }

    /// Returns the partitions that store these groups.
    pub(super) fn partitions_of<'a>(&self, groups: impl IntoIterator<Item = &'a GroupId>) -> BTreeSet<u32> {
        groups.into_iter().filter_map(|group| self.partition_of(group).ok()).collect()
    }

    /// Reads one of the groups of a request, if its partition is `confirmed`.
    pub(super) async fn read_group<T: Send + 'static>(
        &self,
        confirmed: &ConfirmedPartitions,
        group_id: &StrBytes,
        read: impl FnOnce(&mut Shard, &StrBytes) -> Result<T, ResponseError> + Send + 'static,
    ) -> Result<T, ResponseError> {
        if !confirmed.contains(self.partition_of(group_id)?) {
            return Err(ResponseError::NotCoordinator);
        }
        // Wrapped, so that an error is not confirmed again.
        self.in_group(group_id, |shard, group| Ok(read(shard, group))).await?
    }

    /// Reads the groups of a request that describes one `kind` of group. `describe` returns `None` for a group of
    /// another kind.
    pub(super) async fn describe_groups<T: Send + 'static>(
        &self,
        ids: Vec<GroupId>,
        kind: &'static str,
        describe: impl Fn(&Entry, &dyn Catalog) -> Option<T> + Copy + Send + 'static,
    ) -> Vec<(GroupId, Result<T, Rejection>)> {
        let confirmed = self.confirm_partitions(self.partitions_of(&ids)).await;
        let mut groups = Vec::with_capacity(ids.len());
        for id in ids {
            let store = self.store.clone();
            let read = move |shard: &mut Shard, id: &StrBytes| {
                Ok(shard.group(id).map(|entry| describe(entry, &*store)))
            };
            let found = if id.is_empty() {
                Err(ResponseError::InvalidGroupId)
            } else {
                self.read_group(&confirmed, &id, read).await
            };
            // Kafka's tools print these messages, and scripts match them.
            let not_found = |cause: &str| {
                Rejection::new(
                    ResponseError::GroupIdNotFound,
                    format!("Group {} {cause}.", within(&id, 1_000)),
                )
            };
            let result = match found {
                Ok(Some(Some(described))) => Ok(described),
                Ok(Some(None)) => Err(not_found(&format!("is not a {kind} group"))),
                Ok(None) => Err(not_found("not found")),
                Err(error) => Err(error.into()),
            };
            groups.push((id, result));
        }
        groups
    }

    /// Confirms the leadership of the group's partition, and then runs `operation`.
    pub(super) async fn in_confirmed_group<T: Send + 'static>(
        &self,
        group_id: &StrBytes,
        operation: impl FnOnce(&mut Shard, &StrBytes) -> Result<T, ResponseError> + Send + 'static,
    ) -> Result<T, ResponseError> {
        let confirmed = self.confirm_partitions([self.partition_of(group_id)?].into()).await;
        self.read_group(&confirmed, group_id, operation).await
    }

    /// Like [`Self::call_shard`], and confirms every response.
    pub(super) async fn call_confirmed<T: Send + 'static>(
        &self,
        partition: u32,
        operation: impl FnOnce(&mut Shard, Responder<T>) + Send + 'static,
    ) -> Result<T, ResponseError> {
        self.call_and_confirm(partition, |_| true, operation).await
    }

    /// Like [`Self::call_shard`], and also confirms the responses that `needs_confirmation` selects.
    pub(super) async fn call_and_confirm<T: Send + 'static>(
        &self,
        partition: u32,
        needs_confirmation: fn(&T) -> bool,
        operation: impl FnOnce(&mut Shard, Responder<T>) + Send + 'static,
    ) -> Result<T, ResponseError> {
        let shard = self.shard(partition)?;
        let term = shard.term;
        let response = shard.call(operation).await;
        let must_confirm = response.as_ref().map_or_else(|error| is_final(*error), needs_confirmation);
        if must_confirm && self.store.confirm_leadership(partition).await != Some(term) {
            return Err(ResponseError::NotCoordinator);
        }
        response
    }
}

/// Whether a client does anything else after this error than to retry, or to take part in a rebalance.
pub(super) fn is_final(error: ResponseError) -> bool {
    !error.is_retriable() && error != ResponseError::RebalanceInProgress
}
