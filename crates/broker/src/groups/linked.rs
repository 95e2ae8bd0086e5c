//! Gives a group the offsets that a cluster link has read from its source.

use std::time::Duration;

use chronik_metadata::CONSUMER_OFFSETS;
use kafka_protocol::error::ResponseError;
use tokio::time::{Instant, sleep};

use super::ConsumerGroups;
use super::queries::{GroupQuery, GroupReply, is_retriable};
use super::revisions::Offset;
use crate::context::LEADERSHIP_POLL;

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
        let deadline = Instant::now() + TIMEOUT;
        while Instant::now() < deadline {
            if let Some(coordinator) = self.coordinator_of(&self.context.metadata.image(), group) {
                let call = GroupQuery::CopyOffsets(group.to_owned(), offsets.clone(), is_last);
                match self.ask_about_groups(coordinator, call).await {
                    Some(GroupReply::Changed) => return Ok(true),
                    Some(GroupReply::Refused(code)) if code == ResponseError::NonEmptyGroup.code() => {
                        return Ok(false);
                    }
                    Some(GroupReply::Refused(code)) if !is_retriable(code) => {
                        return Err(format!("its coordinator here responds with error {code}"));
                    }
                    _ => {}
                }
            }
            sleep(LEADERSHIP_POLL).await;
        }
        Err("it has no coordinator here at present".to_owned())
    }
}
