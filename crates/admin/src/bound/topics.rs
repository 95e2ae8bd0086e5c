//! The operations that changes of topics need, where they depend on the request.

use chronik_acl::Operation::{Alter, AlterConfigs, Create, Delete, Describe, Read};
use chronik_acl::ResourceType::Topic;
use chronik_admin_types::ErrorCode::UnknownTopic;
use chronik_admin_types::Problem;
use chronik_admin_types::v1::{AlterTopicRequest, UndeleteTopicRequest};
use uuid::Uuid;

use super::{is_allowed, require};
use crate::AdminBackend;
use crate::api_error::ApiError;

/// As `CreateTopics`.
pub(crate) fn require_creation(topic: &str) -> Result<(), ApiError> {
    if is_allowed(|view| view.may_on_cluster(Create)) { Ok(()) } else { require(Create, Topic, topic) }
}

/// As `CreatePartitions` and `IncrementalAlterConfigs`.
pub(crate) fn require_alteration(topic: &str, request: &AlterTopicRequest) -> Result<(), ApiError> {
    if request.partitions.is_some() {
        require(Alter, Topic, topic)?;
    }
    if request.partitions.is_none() || !request.config.is_empty() {
        require(AlterConfigs, Topic, topic)?;
    }
    Ok(())
}

/// As `DeleteTopics`.
pub(crate) fn require_deletion(topic: &str) -> Result<(), ApiError> {
    if is_allowed(|view| view.may_on_cluster(Delete)) {
        return Ok(());
    }
    require(Delete, Topic, topic)?;
    require(Describe, Topic, topic)
}

/// The caller must be able to delete the topic and to create it again. Other ACLs apply to a new name, so it must
/// then also be able to read the records.
pub(crate) async fn require_undeletion(
    backend: &dyn AdminBackend,
    name_or_id: &str,
    request: &UndeleteTopicRequest,
) -> Result<(), ApiError> {
    let Some(view) = crate::ambient::view() else { return Ok(()) };
    if request.records {
        return require(Delete, Topic, name_or_id);
    }
    let mut topic = name_or_id.to_owned();
    if let Ok(id) = name_or_id.parse::<Uuid>() {
        let (deleted, id) = (backend.deleted_topics().await?.topics, id.to_string());
        let named = deleted.iter().find(|it| it.topic == name_or_id);
        let found = named.or_else(|| deleted.iter().find(|it| it.topic_id == id));
        let Some(found) = found.filter(|it| view.sees_topic(&it.topic)) else {
            let detail = format!("there is no deleted topic '{name_or_id}' to undelete");
            let hint = "see chronikctl topic list --deleted";
            return Err(Problem::new(404, UnknownTopic, "Not found", detail, hint).into());
        };
        topic.clone_from(&found.topic);
    }
    require_deletion(&topic)?;
    let new_name = request.new_name.as_ref().unwrap_or(&topic);
    if *new_name != topic {
        require(Read, Topic, &topic)?;
    }
    require_creation(new_name)
}

/// Replaces the error about a new name if it would name the hidden topic with which that name collides.
pub(crate) async fn without_collision(backend: &dyn AdminBackend, name: &str, error: ApiError) -> ApiError {
    let Some(view) = crate::ambient::view().filter(|_| error.status() == 422) else { return error };
    let snapshot = match backend.cluster_snapshot().await {
        Ok(snapshot) => snapshot,
        Err(problem) => return problem.into(),
    };
    if snapshot.image.colliding_topic(name).is_none_or(|it| it.name == name || view.sees_topic(&it.name)) {
        return error;
    }
    let detail = format!("the name '{name}' is not available: '.' and '_' look the same in metric names");
    Problem::new(422, error.code().clone(), "Unprocessable", detail, "choose another name").into()
}
