//! Reads about the cluster's schema registry that must also work in a cluster without one.

use std::time::Duration;

use chronik_admin_types::v1::{REGISTRY_STATUS, TOPIC_SCHEMAS, TopicSchemas};

use super::{AdminClient, AdminError};

/// How long the description of a topic waits for its schemas. The leaders scan for a second.
const TIMEOUT: Duration = Duration::from_secs(3);

impl AdminClient {
    /// Whether the cluster's own schema registry is enabled.
    pub async fn has_registry(&self) -> Result<bool, AdminError> {
        match self.fetch_current(&REGISTRY_STATUS, [], &[]).await {
            // A node of version 2.6 lacks the route.
            Err(AdminError::Refused { problem, .. }) if problem.status == 404 => Ok(false),
            response => Ok(response?.enabled),
        }
    }

    /// The schemas in a topic's records, or why they are unknown. `None` if the topic has no subject.
    pub async fn topic_schemas(&self, topic: &str) -> Option<Result<TopicSchemas, String>> {
        match tokio::time::timeout(TIMEOUT, self.fetch_current(&TOPIC_SCHEMAS, [topic], &[])).await {
            Ok(Ok(schemas)) => schemas.is_scanned.then_some(Ok(schemas)),
            Ok(Err(AdminError::Refused { problem, .. })) => {
                (problem.status != 404).then_some(Err(problem.detail))
            }
            Ok(Err(error)) => Some(Err(error.to_string())),
            Err(_) => Some(Err("the schema registry or a leader did not respond in time".to_owned())),
        }
    }
}
