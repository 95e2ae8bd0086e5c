//! The calls that erase deleted topics.

use chronik_admin_types::v1::{ERASE_TOPIC, EraseTopicRequest, TOPIC_ERASURES, TopicErasures};

use super::settings::too_old_for;
use super::{AdminClient, AdminError};

impl AdminClient {
    /// Starts to erase all deleted topics that had this name, or the one with this id.
    pub async fn erase_topic(
        &self,
        topic: &str,
        request: &EraseTopicRequest,
    ) -> Result<TopicErasures, AdminError> {
        self.send(&ERASE_TOPIC, [topic], request).await.map_err(too_old_for("erasing topics"))
    }

    /// The progress of [`AdminClient::erase_topic`].
    pub async fn topic_erasures(&self, topic: &str) -> Result<TopicErasures, AdminError> {
        self.fetch_current(&TOPIC_ERASURES, [topic], &[]).await.map_err(too_old_for("erasing topics"))
    }
}
