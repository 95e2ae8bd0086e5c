//! Gives a group the offsets that a cluster link has read from its source, and reads them back.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use chronik_metadata::CONSUMER_OFFSETS;
use chronik_raft::GroupId;
use kafka_protocol::error::ResponseError;
use tokio::time::{Instant, sleep};
use tracing::warn;
use uuid::Uuid;

use super::ConsumerGroups;
use super::queries::{GroupQuery, GroupReply, is_retriable};
use super::revisions::{Offset, OffsetsCall, OffsetsReply};
use crate::base::context::LEADERSHIP_POLL;

/// How long a coordinator may take to be ready.
const TIMEOUT: Duration = Duration::from_secs(4);

impl ConsumerGroups {
    /// Stores copied offsets. Returns false, and changes nothing, if the group has begun in this cluster.
    pub(crate) async fn store_linked_offsets(
        &self,
        group: &str,
        offsets: Vec<Offset>,
        is_last: bool,
    ) -> Result<bool, String> {
        self.topics.ensure_state_topic(CONSUMER_OFFSETS).await.map_err(|error| error.to_string())?;
        let query = || GroupQuery::CopyOffsets(group.to_owned(), offsets.clone(), is_last);
        match self.query_coordinator(group, query).await? {
            GroupReply::Changed => Ok(true),
            GroupReply::Refused(code) if code == ResponseError::NonEmptyGroup.code() => Ok(false),
            reply => Err(unexpected(&reply)),
        }
    }

    /// Makes a share group's coordinator list partitions whose state was imported. An error may pass.
    pub(crate) async fn register_share_partitions(
        &self,
        group: &str,
        partitions: Vec<(Uuid, i32)>,
    ) -> Result<(), String> {
        self.topics.ensure_state_topic(CONSUMER_OFFSETS).await.map_err(|error| error.to_string())?;
        let query = || GroupQuery::RegisterShares(group.to_owned(), partitions.clone());
        match self.query_coordinator(group, query).await? {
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
    pub(crate) async fn stored_offsets(&self, group: &str) -> Result<Vec<Offset>, String> {
        if self.context.metadata.image().topic(CONSUMER_OFFSETS).is_none() {
            return Ok(Vec::new());
        }
        match self
            .query_coordinator(group, || GroupQuery::Offsets(group.to_owned(), OffsetsCall::Fetch))
            .await?
        {
            GroupReply::Offsets(OffsetsReply::Fetched(offsets)) => Ok(offsets),
            reply => Err(unexpected(&reply)),
        }
    }

    /// The offsets that consumers can read in those of these partitions whose leaders a quorum confirms.
    pub(crate) async fn readable_offsets(&self, groups: &[GroupId]) -> BTreeMap<GroupId, Range<i64>> {
        let all = self.confirmed_bounds(groups).await.into_iter();
        all.map(|(group, bounds)| (group, bounds.log_start..bounds.high_watermark)).collect()
    }

    async fn query_coordinator(
        &self,
        group: &str,
        query: impl Fn() -> GroupQuery,
    ) -> Result<GroupReply, String> {
        let deadline = Instant::now() + TIMEOUT;
        while Instant::now() < deadline {
            if let Some(coordinator) = self.coordinator_of(&self.context.metadata.image(), group)
                && let Some(reply) = self.query_groups(coordinator, query()).await
                && !matches!(reply, GroupReply::Refused(code) if is_retriable(code))
            {
                return Ok(reply);
            }
            sleep(LEADERSHIP_POLL).await;
        }
        Err("it has no coordinator here at present".to_owned())
    }
}

fn unexpected(reply: &GroupReply) -> String {
    match reply {
        GroupReply::Refused(code) => format!("its coordinator here responds with error {code}"),
        _ => "its coordinator here returns an invalid response".to_owned(),
    }
}
