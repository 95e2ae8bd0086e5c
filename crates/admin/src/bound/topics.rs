//! The operations that changes of topics need, where they depend on the request.

use chronik_acl::Operation::{Alter, AlterConfigs, Create, Delete, Describe, Read, Write};
use chronik_acl::ResourceType::Topic;
use chronik_admin_types::ErrorCode::UnknownTopic;
use chronik_admin_types::Problem;
use chronik_admin_types::v1::{AlterTopicRequest, UndeleteTopicRequest};
use chronik_node::base::caller::Caller;
use chronik_node::base::errors::ServiceError;
use uuid::Uuid;

use crate::api_error::ApiError;
use crate::call::Call;

/// As `CreateTopics`.
pub(crate) fn require_creation(caller: &Caller, topic: &str) -> Result<(), ServiceError> {
    if caller.is_allowed(|view| view.may_on_cluster(Create)) {
        Ok(())
    } else {
        caller.require(Create, Topic, topic)
    }
}

/// As `CreatePartitions` and `IncrementalAlterConfigs`.
pub(crate) fn require_alteration(
    caller: &Caller,
    topic: &str,
    request: &AlterTopicRequest,
) -> Result<(), ServiceError> {
    if request.partitions.is_some() {
        caller.require(Alter, Topic, topic)?;
    }
    if request.partitions.is_none() || !request.config.is_empty() {
        caller.require(AlterConfigs, Topic, topic)?;
    }
    Ok(())
}

/// As `DeleteTopics`.
pub(crate) fn require_deletion(caller: &Caller, topic: &str) -> Result<(), ServiceError> {
    if caller.is_allowed(|view| view.may_on_cluster(Delete)) {
        return Ok(());
    }
    caller.require(Delete, Topic, topic)?;
    caller.require(Describe, Topic, topic)
}

/// The caller must be able to delete the topic and to create it again. Other ACLs apply to a new name, so it must
/// then also be able to read the records under the old one, and to write them under the new one.
pub(crate) fn require_undeletion(
    call: &Call,
    name_or_id: &str,
    request: &UndeleteTopicRequest,
) -> Result<(), ApiError> {
    let caller = &call.caller;
    let Some(view) = &caller.view else { return Ok(()) };
    if request.records {
        return Ok(caller.require(Delete, Topic, name_or_id)?);
    }
    let mut topic = name_or_id.to_owned();
    if let Ok(id) = name_or_id.parse::<Uuid>() {
        // A hidden topic can have this text as its name, and the undeletion would take that one.
        let (deleted, id) = (call.topic_changes.deleted_topics(&Caller::node()).topics, id.to_string());
        let named = deleted.iter().find(|it| it.topic == name_or_id);
        let found = named.or_else(|| deleted.iter().find(|it| it.topic_id == id));
        let Some(found) = found.filter(|it| view.sees_topic(&it.topic)) else {
            let detail = format!("there is no deleted topic '{name_or_id}' to undelete");
            let hint = "see chronikctl topic list --deleted";
            return Err(Problem::new(404, UnknownTopic, "Not found", detail, hint).into());
        };
        topic.clone_from(&found.topic);
    }
    require_deletion(caller, &topic)?;
    let new_name = request.new_name.as_ref().unwrap_or(&topic);
    if *new_name != topic {
        caller.require(Read, Topic, &topic)?;
        caller.require(Write, Topic, new_name)?;
    }
    Ok(require_creation(caller, new_name)?)
}

/// Replaces the error about a new name if it would name the hidden topic with which that name collides.
pub(crate) fn without_collision(call: &Call, name: &str, error: ApiError) -> ApiError {
    let Some(view) = call.caller.view.as_ref().filter(|_| error.status() == 422) else { return error };
    let image = call.context.metadata.image();
    if image.colliding_topic(name).is_none_or(|it| it.name == name || view.sees_topic(&it.name)) {
        return error;
    }
    let detail = format!("the name '{name}' is not available: '.' and '_' look the same in metric names");
    Problem::new(422, error.code().clone(), "Unprocessable", detail, "choose another name").into()
}
