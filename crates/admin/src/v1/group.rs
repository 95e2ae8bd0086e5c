//! Consumer groups.

use std::slice;

use chronik_acl::{Operation, ResourceType};
use chronik_admin_types::v1::{
    COPY_OFFSETS, ChangedValue, DELETE_GROUP, DELETE_OFFSETS, DESCRIBE_GROUP, DeletedOffsets, GroupList,
    LIST_GROUPS, Object, OffsetsReport, RESET_OFFSETS,
};

use crate::api_error::ApiError;
use crate::audit::{first_values, new_value};
use crate::bound::groups::{self, require_topics};
use crate::call::Call;
use crate::parameters::Name;
use crate::route::Route;

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read(&LIST_GROUPS, list),
        Route::read(&DESCRIBE_GROUP, async |call, Name(group)| {
            Ok(groups::detail(&call.caller, call.consumer_groups.describe_group(&group, &call.caller).await?))
        }),
        Route::change(&DELETE_GROUP, async |call, Name(group), _| {
            let audit = call.audit(Object::Group(group.clone()));
            let change =
                call.consumer_groups.delete_group(group, call.dry_run, &call.caller, &call.consequences);
            audit.record(change).await
        }),
        Route::change(&RESET_OFFSETS, async |call, Name(group), request| {
            require_topics(&call, &group, request.topics.as_deref()).await?;
            let audit = call.audit(Object::Group(group.clone()));
            let change = call.consumer_groups.reset_offsets(group, request, &call.caller, &call.consequences);
            audit.record_values(change, offsets).await
        }),
        Route::change(&COPY_OFFSETS, async |call, Name(group), request| {
            call.caller.require(Operation::Describe, ResourceType::Group, &request.source)?;
            require_topics(&call, &request.source, request.topics.as_deref()).await?;
            let source = new_value("source", request.source.clone());
            let audit = call.audit(Object::Group(group.clone())).with_value(source);
            let change = call.consumer_groups.copy_offsets(group, request, &call.caller, &call.consequences);
            audit.record_values(change, offsets).await
        }),
        Route::change(&DELETE_OFFSETS, async |call, Name(group), request| {
            require_topics(&call, &group, Some(slice::from_ref(&request.topic))).await?;
            let audit = call.audit(Object::Group(group.clone()));
            let change =
                call.consumer_groups.delete_topic_offsets(group, request, &call.caller, &call.consequences);
            audit.record_values(change, deleted_offsets).await
        }),
    ]
}

async fn list(call: Call, (): ()) -> Result<GroupList, ApiError> {
    let mut list = call.consumer_groups.list_groups().await;
    if let Some(view) = &call.caller.view {
        list.groups = groups::summaries(view, &list.groups);
        for names in [&mut list.share_groups, &mut list.streams_groups] {
            names.retain(|name| view.sees_group(name) || view.may_on_cluster(Operation::Describe));
        }
    }
    Ok(list)
}

/// The offsets before and after the change.
pub(super) fn offsets(response: &OffsetsReport) -> Vec<ChangedValue> {
    first_values(response.changes.iter().map(|change| ChangedValue {
        name: format!("{}-{}", change.topic, change.partition),
        old: change.from.map(|offset| offset.to_string()),
        new: Some(change.to.to_string()),
    }))
}

fn deleted_offsets(deleted: &DeletedOffsets) -> Vec<ChangedValue> {
    first_values(deleted.offsets.iter().map(|offset| ChangedValue {
        name: format!("{}-{}", deleted.topic, offset.partition),
        old: Some(offset.committed.to_string()),
        new: None,
    }))
}
