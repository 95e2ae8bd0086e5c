//! Initializes, resets and deletes the state that share groups have in partitions (see `share/partitions`).
//!
//! An operation runs in a task of its own, so that it holds the group until the leaders have responded, even if its client
//! has gone.

use std::collections::BTreeSet;
use std::sync::Arc;

use kafka_protocol::ResponseError;
use kafka_protocol::protocol::StrBytes;
use tokio::sync::mpsc::WeakSender;
use tokio::task::JoinHandle;
use uuid::Uuid;

use super::{Coordinator, Handle};
use crate::consumer::Partition;
use crate::shard::{Operation, Shard, StateOperation, coordinator_error};
use crate::share::{ShareGroup, StateChange};
use crate::{OffsetStore, SharePartitions};

/// Runs the operations of one group in one leader term.
pub(super) struct Runner<S> {
    store: Arc<S>,
    leaders: Arc<dyn SharePartitions>,
    pub group: StrBytes,
    pub partition: u32,
    term: u64,
    shard: WeakSender<Operation>,
}

impl<S: OffsetStore> Runner<S> {
    /// The task returns the operation, so that the caller can go on while it holds the group.
    pub(super) fn spawn(
        self,
        operation: StateOperation,
    ) -> JoinHandle<Result<StateOperation, ResponseError>> {
        tokio::spawn(async move {
            let result = self.run(&operation).await;
            if let Err(error) = result {
                tracing::debug!(group = ?self.group, %error, "could not change a share group's state in all partitions");
            }
            result.map(|()| operation)
        })
    }

    /// A partition that fails does not hold up other topics.
    async fn run(&self, operation: &StateOperation) -> Result<(), ResponseError> {
        let (mut changes, mut failures) = (operation.changes.clone(), Vec::new());
        if !operation.deletions.is_empty() {
            self.store.know_all_topics().await.map_err(coordinator_error)?;
            self.apply(StateChange::deletions(&operation.deletions, &*self.store), &mut failures).await?;
            let remaining: BTreeSet<Uuid> = failures.iter().map(|(topic, _)| *topic).collect();
            changes.retain(|((topic, _), _)| !remaining.contains(topic));
            let deleted = &operation.deletions - &remaining;
            self.record(move |share| share.complete_deletion(&deleted)).await?;
        }
        let initialized = self.apply(changes, &mut failures).await?;
        self.record(move |share| share.complete_initialization(&initialized)).await?;
        match failures.first() {
            None => Ok(()),
            Some((_, error)) if error.is_retriable() => Err(ResponseError::CoordinatorNotAvailable),
            Some((_, error)) => Err(*error),
        }
    }

    /// Returns the partitions that were changed, and adds the topics of the others to `failures`.
    async fn apply(
        &self,
        changes: Vec<(Partition, StateChange)>,
        failures: &mut Vec<(Uuid, ResponseError)>,
    ) -> Result<Vec<Partition>, ResponseError> {
        // An intent that was stored earlier needs no append, which would have proved the leadership.
        if self.store.confirm_leadership(self.partition).await != Some(self.term) {
            return Err(ResponseError::NotCoordinator);
        }
        let mut results = self.leaders.change(&self.group, &changes).await.into_iter();
        let mut changed = Vec::new();
        for (partition, _) in changes {
            match results.next().unwrap_or(Err(ResponseError::UnknownServerError)) {
                Ok(()) => changed.push(partition),
                Err(error) => failures.push((partition.0, error)),
            }
        }
        Ok(changed)
    }

    async fn record(
        &self,
        change: impl FnOnce(&mut ShareGroup) + Send + 'static,
    ) -> Result<(), ResponseError> {
        let (operations, group) =
            (self.shard.upgrade().ok_or(ResponseError::NotCoordinator)?, self.group.clone());
        let stored = Handle { term: self.term, operations }.call(move |shard, responder| {
            let result = shard.with_share_group(&group, change);
            shard.respond_with(&group, result, responder);
        });
        stored.await
    }
}

impl<S: OffsetStore> Coordinator<S> {
    /// Lets the coordinator serve share groups.
    #[must_use]
    pub fn with_share_partitions(self, leaders: Arc<dyn SharePartitions>) -> Self {
        Self { share_partitions: Some(leaders), ..self }
    }

    pub(super) fn runner(&self, group: &str) -> Result<Runner<S>, ResponseError> {
        let leaders = self.share_partitions.clone().ok_or(ResponseError::UnsupportedVersion)?;
        let group = StrBytes::from_string(group.to_owned());
        let partition = self.partition_of(&group)?;
        let Handle { term, operations } = self.shard(partition)?;
        Ok(Runner {
            store: self.store.clone(),
            leaders,
            group,
            partition,
            term,
            shard: operations.downgrade(),
        })
    }

    pub(super) async fn run_state_operation(
        &self,
        group: &str,
        begin: impl FnOnce(&mut Shard, &StrBytes) -> Result<StateOperation, ResponseError> + Send + 'static,
    ) -> Result<StateOperation, ResponseError> {
        let runner = self.runner(group)?;
        let group = runner.group.clone();
        let operation = self.call_shard(runner.partition, move |shard, responder| {
            let result = begin(shard, &group);
            shard.respond_with(&group, result, responder);
        });
        runner.spawn(operation.await?).await.unwrap_or(Err(ResponseError::CoordinatorNotAvailable))
    }

    /// Sets start offsets of a share group, which is created if need be. The partitions must exist.
    ///
    /// # Errors
    /// `NON_EMPTY_GROUP`, or `GROUP_ID_NOT_FOUND` for another kind of group. After other errors, some offsets may be set.
    pub async fn set_share_offsets(
        &self,
        group: &str,
        offsets: Vec<(Partition, i64)>,
    ) -> Result<(), ResponseError> {
        self.run_state_operation(group, move |shard, group| shard.begin_share_reset(group, &offsets))
            .await
            .map(drop)
    }

    /// Deletes the state of a share group in these topics. Returns those in which it had any.
    ///
    /// # Errors
    /// `NON_EMPTY_GROUP` or `GROUP_ID_NOT_FOUND`. After other errors, the deletion may have begun. It is then completed by
    /// a retry, or before the group uses the topic again.
    pub async fn delete_share_offsets(
        &self,
        group: &str,
        topics: BTreeSet<Uuid>,
    ) -> Result<BTreeSet<Uuid>, ResponseError> {
        let begin =
            move |shard: &mut Shard, group: &StrBytes| shard.begin_share_deletion(group, Some(&topics));
        Ok(self.run_state_operation(group, begin).await?.deletions)
    }

    /// Lists partitions in a share group that have got their state from a backup or a link. Creates the group if need be.
    ///
    /// # Errors
    /// `GROUP_ID_NOT_FOUND` for another kind of group, or why the group cannot be stored now.
    pub async fn adopt_share_partitions(
        &self,
        group: &str,
        partitions: Vec<Partition>,
    ) -> Result<(), ResponseError> {
        let Runner { group, partition, .. } = self.runner(group)?;
        self.call_confirmed(partition, move |shard, responder| {
            let result = shard.adopt_share_partitions(&group, partitions);
            shard.respond_with(&group, result, responder);
        })
        .await
    }

    /// Returns the partitions in which a share group has state, sorted; none if there is no such group.
    ///
    /// # Errors
    /// `NOT_COORDINATOR`, or why the coordinator cannot read the group now.
    pub async fn share_partitions(&self, group: &str) -> Result<Vec<Partition>, ResponseError> {
        self.in_confirmed_group(&StrBytes::from_string(group.to_owned()), |shard, group| {
            Ok(shard.share_group(group).into_iter().flat_map(ShareGroup::initialized).copied().collect())
        })
        .await
    }
}
