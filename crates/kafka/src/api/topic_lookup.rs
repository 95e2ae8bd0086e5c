//! Finds the topics that Produce and Fetch requests name, if the client may use them.

use std::sync::Arc;

use chronik_config::validate_topic_name;
use kafka_protocol::error::ResponseError;
use uuid::Uuid;

use super::super::backend::{Backend, Failure, TopicInfo};

/// How a request names a topic.
#[derive(Debug, Clone, Copy)]
pub(super) enum Named<'a> {
    Name(&'a str),
    Id(Uuid),
}

impl Named<'_> {
    /// Returns the topic, if the node knows it.
    pub(super) fn find<B: Backend>(self, node: &B) -> Option<Arc<TopicInfo>> {
        match self {
            Self::Name(name) => node.topic(name),
            Self::Id(id) => node.topic_by_id(id),
        }
    }
}

/// Rejects a name that no topic can have. After `UNKNOWN_TOPIC_OR_PARTITION`, a client would wait for the topic or
/// try to create it.
pub(super) fn check_name(name: &str) -> Result<(), Failure> {
    validate_topic_name(name).map_err(|error| Failure::new(ResponseError::InvalidTopicException, error))
}

/// Returns the topic, if `may` says that the client may use it.
///
/// # Errors
/// A client that may not use a topic of that name does not learn whether the topic exists. Ids are random and
/// not secret, so every client learns if there is no topic with an id.
pub(super) fn usable_topic<B: Backend>(
    node: &B,
    named: Named<'_>,
    may: impl Fn(&str) -> bool,
) -> Result<Arc<TopicInfo>, ResponseError> {
    match named {
        Named::Name(name) if !may(name) => Err(ResponseError::TopicAuthorizationFailed),
        Named::Name(name) => node.topic(name).ok_or(ResponseError::UnknownTopicOrPartition),
        Named::Id(id) => {
            let topic = node.topic_by_id(id).ok_or(ResponseError::UnknownTopicId)?;
            if may(&topic.name) { Ok(topic) } else { Err(ResponseError::TopicAuthorizationFailed) }
        }
    }
}
