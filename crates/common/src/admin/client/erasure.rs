//! The calls that erase deleted topics.

use std::time::Duration;

use reqwest::Method;

use super::settings::too_old_for;
use super::v1::escaped;
use super::{AdminClient, AdminError};
use crate::admin::v1::{EraseTopicRequest, TopicErasures};

/// How long a node may take. It may have to search the archive.
const TIMEOUT: Duration = Duration::from_secs(30);

impl AdminClient {
    /// Starts to erase all deleted topics that had this name, or the one with this id.
    pub async fn erase_topic(
        &self,
        topic: &str,
        request: &EraseTopicRequest,
    ) -> Result<TopicErasures, AdminError> {
        let started = self.change_within(TIMEOUT, Method::POST, &path(topic), request).await;
        started.map_err(too_old_for("erasing topics"))
    }

    /// The progress of [`AdminClient::erase_topic`].
    pub async fn topic_erasures(&self, topic: &str) -> Result<TopicErasures, AdminError> {
        self.question(&path(topic)).await.map_err(too_old_for("erasing topics"))
    }
}

fn path(topic: &str) -> String {
    format!("admin/v1/erasures/{}", escaped(topic))
}
