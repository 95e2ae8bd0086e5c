//! Gives a group the offsets that a cluster link has read from its source, and reads them back.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use anyhow::anyhow;
use chronik_admin_types::ErrorCode::CoordinatorUnavailable;
use chronik_cluster::calls::Timeouts;
use chronik_metadata::CONSUMER_OFFSETS;
use chronik_raft::GroupId;
use kafka_protocol::error::ResponseError;
use tracing::warn;
use uuid::Uuid;

use super::ConsumerGroups;
use super::requests::{CopyOffsets, FetchOffsets, RegisterShares, Request};
use super::revisions::Offset;
use crate::base::errors::{ServiceError, unavailable};

/// How long a coordinator may take to be ready.
const TIMEOUTS: Timeouts = Timeouts { retry: Duration::from_secs(4), ..Timeouts::DEFAULT };

impl ConsumerGroups {
    /// Stores copied offsets. Returns false, and changes nothing, if the group has begun in this cluster.
    /// Every error may pass.
    pub async fn store_linked_offsets(
        &self,
        group: &str,
        offsets: Vec<Offset>,
        is_last: bool,
    ) -> Result<bool, ServiceError> {
        let store = async {
            self.topics.ensure_state_topic(CONSUMER_OFFSETS).await?;
            match self.query_for_link(group, CopyOffsets(group.to_owned(), offsets, is_last)).await? {
                Ok(()) => Ok(true),
                Err(ResponseError::NonEmptyGroup) => Ok(false),
                Err(error) => Err(unexpected(error)),
            }
        };
        store
            .await
            .map_err(|cause| unavailable(CoordinatorUnavailable, cause.to_string(), "see chronikctl health"))
    }

    /// Makes a share group's coordinator list partitions whose state was imported. An error may pass.
    pub(crate) async fn register_share_partitions(
        &self,
        group: &str,
        partitions: Vec<(Uuid, i32)>,
    ) -> anyhow::Result<()> {
        self.topics.ensure_state_topic(CONSUMER_OFFSETS).await?;
        if let Err(error) = self.query_for_link(group, RegisterShares(group.to_owned(), partitions)).await? {
            warn!(
                group,
                "the share group is not listed; a consumer group may have its id: {}",
                unexpected(error)
            );
        }
        Ok(())
    }

    /// Returns the offsets that a consumer of the group would get.
    pub async fn stored_offsets(&self, group: &str) -> anyhow::Result<Vec<Offset>> {
        if self.context.metadata.image().topic(CONSUMER_OFFSETS).is_none() {
            return Ok(Vec::new());
        }
        self.query_for_link(group, FetchOffsets(group.to_owned())).await?.map_err(unexpected)
    }

    /// The offsets that consumers can read in those of these partitions whose leaders a quorum confirms.
    pub async fn readable_offsets(&self, groups: &[GroupId]) -> BTreeMap<GroupId, Range<i64>> {
        let (confirmed, _unknown) = self.confirmed_bounds(groups, Timeouts::ONCE).await.split();
        confirmed
            .into_iter()
            .map(|(group, bounds)| (group, bounds.log_start..bounds.high_watermark))
            .collect()
    }

    async fn query_for_link<R: Request>(
        &self,
        group: &str,
        request: R,
    ) -> anyhow::Result<Result<R::Reply, ResponseError>> {
        let outcome = self.query_coordinator(group, request, TIMEOUTS).await.ok();
        let outcome = outcome.filter(|it| !it.as_ref().is_err_and(ResponseError::is_retriable));
        outcome.ok_or_else(|| anyhow!("it has no coordinator here at present"))
    }
}

fn unexpected(error: ResponseError) -> anyhow::Error {
    anyhow!("its coordinator here responds with error {}", error.code())
}
