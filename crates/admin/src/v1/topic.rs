//! Creating, altering, trimming, deleting and erasing topics.

use chronik_admin_types::v1::{
    ALTER_TOPIC, CREATE_TOPIC, ChangedValue, DELETE_TOPIC, DELETED_TOPICS, ERASE_TOPIC, Object,
    TOPIC_CLIENTS, TOPIC_ERASURES, TRIM_TOPIC, TopicAnswer, TopicErasures, TrimTopicAnswer, UNDELETE_TOPIC,
    UndeleteTopicRequest,
};
use chronik_maintenance::erasure::request as erasure;

use crate::api_error::ApiError;
use crate::audit::{Audited, ChangeCall, first_values, new_value};
use crate::auth::allow_new_name;
use crate::bound::{quotas, topics};
use crate::parameters::Name;
use crate::route::Route;

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::change(&CREATE_TOPIC, async |call, (), request| {
            let topic = request.topic.clone();
            topics::require_creation(&call.caller, &topic)?;
            let audit = call.audit(Object::Topic(topic.clone()));
            let expected = request.partitions.unwrap_or(1).unsigned_abs().into();
            let change = call.topic_changes.create_topic(request, &call.caller);
            let created = audit.record(quotas::mutation(&call, expected, change, |it| it.partitions)).await;
            created.map_err(|error| topics::without_collision(&call, &topic, error))
        }),
        Route::change(&ALTER_TOPIC, async |call, Name(topic), request| {
            topics::require_alteration(&call.caller, &topic, &request)?;
            let partitions = request.partitions.map(|_| "partitions".to_owned());
            let set = request.config.keys().cloned().chain(partitions).collect();
            let audit = call.audit(Object::Topic(topic.clone())).sets(set);
            let total = request.partitions.and_then(|total| u64::try_from(total).ok()).unwrap_or(0);
            let added = total.saturating_sub(partition_count(&call, &topic));
            let change = call.topic_changes.alter_topic(topic, request, &call.caller, &call.consequences);
            audit.record(quotas::mutation(&call, added, change, |_| added)).await
        }),
        Route::change(&DELETE_TOPIC, async |call, Name(topic), request| {
            topics::require_deletion(&call.caller, &topic)?;
            let audit = call.audit(Object::Topic(topic.clone()));
            // The number of deleted records is recorded too. It is not in the metadata.
            let expected = partition_count(&call, &topic);
            let change = call.topic_changes.delete_topic(topic, request, &call.caller);
            let change = quotas::mutation(&call, expected, change, |it| it.partitions);
            audit.record_values(change, |it| it.changes.clone()).await
        }),
        Route::read(&DELETED_TOPICS, async |call, ()| Ok(call.topic_changes.deleted_topics(&call.caller))),
        Route::change(&UNDELETE_TOPIC, undelete),
        Route::read(&TOPIC_CLIENTS, async |call, Name(topic)| {
            Ok(call.topic_changes.topic_clients(topic, &call.caller).await?)
        }),
        Route::change(&TRIM_TOPIC, async |call, Name(topic), request| {
            let audit = call.audit(Object::Topic(topic.clone())).sets(Vec::new());
            audit.record_values(call.topic_changes.trim_topic(topic, request, &call.caller), log_starts).await
        }),
        Route::change(&ERASE_TOPIC, async |call, Name(topic), _| {
            let audit = call.audit(Object::Topic(topic.clone())).sets(Vec::new());
            audit.record_values(erasure::erase(&call.context, &call.archive, &topic, call.dry_run), ids).await
        }),
        Route::read(&TOPIC_ERASURES, async |call, Name(topic)| {
            Ok(erasure::progress(&call.context, &topic).await?)
        }),
    ]
}

async fn undelete(
    call: ChangeCall,
    Name(topic): Name,
    request: UndeleteTopicRequest,
) -> Result<Audited<TopicAnswer>, ApiError> {
    topics::require_undeletion(&call, &topic, &request)?;
    let name = request.new_name.clone().filter(|_| !request.records).unwrap_or_else(|| topic.clone());
    // The entry belongs to the topic that comes into being. Its owner may not see the earlier name.
    let mut audit = call.audit(Object::Topic(name.clone()));
    if name != topic {
        audit = audit.with_value(new_value("undeleted from", topic.clone()));
    }
    if let Err(denial) = allow_new_name(&call, Some(&topic), request.new_name.as_ref()) {
        return Err(audit.fail(denial));
    }
    let creates = u64::from(!request.records);
    let change = call.topic_changes.undelete_topic(topic, request, &call.caller);
    let undeleted =
        audit.record(quotas::mutation(&call, creates, change, |it| creates * it.partitions)).await;
    undeleted.map_err(|error| topics::without_collision(&call, &name, error))
}

fn partition_count(call: &ChangeCall, topic: &str) -> u64 {
    call.context.metadata.image().topic(topic).map_or(0, |it| it.partitions.len() as u64)
}

/// The number of deleted records, and the log start offsets that moved.
fn log_starts(response: &TrimTopicAnswer) -> Vec<ChangedValue> {
    let records = ChangedValue { name: "records".into(), old: Some(response.records.to_string()), new: None };
    let moved = response.partitions.iter().filter(|one| one.to > one.from).map(|one| ChangedValue {
        name: format!("{}-{}", response.topic, one.partition),
        old: Some(one.from.to_string()),
        new: Some(format!("{}{}", one.to, if one.error.is_some() { " (failed)" } else { "" })),
    });
    first_values(std::iter::once(records).chain(moved))
}

fn ids(erasures: &TopicErasures) -> Vec<ChangedValue> {
    let ids = erasures.topics.iter().map(|topic| topic.topic_id.clone());
    first_values(ids.map(|id| ChangedValue { name: "id".into(), old: Some(id), new: None }))
}
