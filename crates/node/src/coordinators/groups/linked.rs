//! Gives a group the offsets that a cluster link has read from its source, and reads them back.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use chronik_admin_types::ErrorCode::CoordinatorUnavailable;
use chronik_cluster::calls::Timeouts;
use chronik_metadata::CONSUMER_OFFSETS;
use chronik_raft::GroupId;
use kafka_protocol::error::ResponseError;
use tracing::warn;
use uuid::Uuid;

use super::ConsumerGroups;
use super::queries::{GroupQuery, GroupReply};
use super::revisions::{Offset, OffsetsCall, OffsetsReply};
use crate::base::errors::{ServiceError, from_code, unavailable};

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
        let failed = |cause: String| unavailable(CoordinatorUnavailable, cause, "see chronikctl health");
        self.topics.ensure_state_topic(CONSUMER_OFFSETS).await.map_err(|error| failed(error.to_string()))?;
        let query = GroupQuery::CopyOffsets(group.to_owned(), offsets, is_last);
        match self.query_for_link(group, query).await.map_err(failed)? {
            GroupReply::Changed => Ok(true),
            GroupReply::Refused(code) if code == ResponseError::NonEmptyGroup.code() => Ok(false),
            reply => Err(failed(unexpected(&reply))),
        }
    }

    /// Makes a share group's coordinator list partitions whose state was imported. An error may pass.
    pub(crate) async fn register_share_partitions(
        &self,
        group: &str,
        partitions: Vec<(Uuid, i32)>,
    ) -> Result<(), String> {
        self.topics.ensure_state_topic(CONSUMER_OFFSETS).await.map_err(|error| error.to_string())?;
        let query = GroupQuery::RegisterShares(group.to_owned(), partitions);
        match self.query_for_link(group, query).await? {
            GroupReply::Changed => {}
            reply => warn!(
                group,
                "the share group is not listed; a consumer group may have its id: {}",
                unexpected(&reply)
            ),
        }
        Ok(())
    }

    /// Returns the offsets that a consumer of the group would get.
    pub async fn stored_offsets(&self, group: &str) -> Result<Vec<Offset>, String> {
        if self.context.metadata.image().topic(CONSUMER_OFFSETS).is_none() {
            return Ok(Vec::new());
        }
        match self.query_for_link(group, GroupQuery::Offsets(group.to_owned(), OffsetsCall::Fetch)).await? {
            GroupReply::Offsets(OffsetsReply::Fetched(offsets)) => Ok(offsets),
            reply => Err(unexpected(&reply)),
        }
    }

    /// The offsets that consumers can read in those of these partitions whose leaders a quorum confirms.
    pub async fn readable_offsets(&self, groups: &[GroupId]) -> BTreeMap<GroupId, Range<i64>> {
        let (confirmed, _unknown) = self.confirmed_bounds(groups, Timeouts::ONCE).await.split();
        confirmed
            .into_iter()
            .map(|(group, bounds)| (group, bounds.log_start..bounds.high_watermark))
            .collect()
    }

    async fn query_for_link(&self, group: &str, query: GroupQuery) -> Result<GroupReply, String> {
        let reply = self.query_coordinator(group, query, TIMEOUTS).await.ok();
        let reply =
            reply.filter(|it| !matches!(it, GroupReply::Refused(code) if from_code(*code).is_retriable()));
        reply.ok_or_else(|| "it has no coordinator here at present".to_owned())
    }
}

fn unexpected(reply: &GroupReply) -> String {
    match reply {
        GroupReply::Refused(code) => format!("its coordinator here responds with error {code}"),
        _ => "its coordinator here returns an invalid response".to_owned(),
    }
}
