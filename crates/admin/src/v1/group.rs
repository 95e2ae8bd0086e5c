//! Consumer groups.

use axum::Json;
use axum::body::Body;
use axum::extract::State;
use chronik_acl::{Operation, ResourceType};
use chronik_admin_types::v1::{
    COPY_OFFSETS, ChangedValue, CopyOffsetsRequest, DELETE_GROUP, DESCRIBE_GROUP, DeleteGroupRequest,
    GroupAnswer, GroupInfo, GroupList, LIST_GROUPS, OffsetsReport, RESET_OFFSETS, ResetOffsetsRequest,
};
use chronik_admin_types::v1::{DELETE_OFFSETS, DeleteOffsetsRequest, DeletedOffsets};

use crate::ResponseFuture;
use crate::api_error::ApiError;
use crate::audit::{Audit, first_values};
use crate::body::{RequestBody, read};
use crate::bound::{self, groups};
use crate::name::Name;
use crate::route::{Backend, NAME, Route};

/// The operations on consumer groups and share groups.
pub trait GroupAdmin {
    /// The consumer groups of all coordinators.
    fn list_groups(&self) -> ResponseFuture<GroupList>;
    /// Describes one group. Problems: `coordinator_unavailable` (503).
    fn describe_group(&self, group: String) -> ResponseFuture<GroupInfo>;
    /// Sets committed offsets of a group without members. Problems: `group_not_empty`, `nothing_committed` (409),
    /// `leaderless`, `coordinator_unavailable` (503).
    fn reset_offsets(&self, group: String, request: ResetOffsetsRequest) -> ResponseFuture<OffsetsReport>;
    /// Gives a group without members the offsets of another. Problems: as for a reset, and `feature_level_too_low` (409).
    fn copy_offsets(&self, group: String, request: CopyOffsetsRequest) -> ResponseFuture<OffsetsReport>;
    /// Deletes the offsets of a group in one topic. Problems: `group_subscribed`, `group_not_empty`, `nothing_committed`,
    /// `feature_level_too_low` (409), `coordinator_unavailable` (503).
    fn delete_offsets(&self, group: String, request: DeleteOffsetsRequest) -> ResponseFuture<DeletedOffsets>;
    /// Deletes a group without members, and its offsets. Problems: `group_not_empty` (409), `coordinator_unavailable`
    /// (503).
    fn delete_group(&self, group: String, request: DeleteGroupRequest) -> ResponseFuture<GroupAnswer>;
}

impl RequestBody for CopyOffsetsRequest {
    const EXAMPLE: &str = r#"{"source": "billing-v1", "topics": ["orders"], "dry_run": true}"#;
}

impl RequestBody for DeleteGroupRequest {
    const EXAMPLE: &str = r#"{"dry_run": true, "reason": "not needed any more"}"#;
}

impl RequestBody for DeleteOffsetsRequest {
    const EXAMPLE: &str = r#"{"topic": "orders", "dry_run": true}"#;
}

impl RequestBody for ResetOffsetsRequest {
    const EXAMPLE: &str = r#"{"topics": ["orders"], "to": "earliest", "dry_run": true}"#;
}

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read("consumer groups", &LIST_GROUPS)
            .summary("List consumer groups, share groups and Streams groups with their lag.")
            .handler(list),
        Route::read("consumer groups", &DESCRIBE_GROUP)
            .summary("Describe a consumer group, a share group or a Streams group.")
            .query(&[NAME])
            .handler(describe),
        Route::change("consumer groups", &DELETE_GROUP)
            .summary("Delete a consumer group that has no members.")
            .query(&[NAME])
            .handler(delete),
        Route::change("consumer groups", &RESET_OFFSETS)
            .summary("Set the committed offsets of a consumer group that has no members. With topics, a missing group is created.")
            .query(&[NAME])
            .handler(reset_offsets),
        Route::change("consumer groups", &COPY_OFFSETS)
            .summary("Copy the committed offsets of another group to this one, which is created if it is missing.")
            .query(&[NAME])
            .handler(copy_offsets),
        Route::change("consumer groups", &DELETE_OFFSETS)
            .summary("Delete the committed offsets of a consumer group in a topic to which it is not subscribed.")
            .query(&[NAME])
            .handler(delete_offsets),
    ]
}

async fn list(State(backend): Backend) -> Result<Json<GroupList>, ApiError> {
    let mut list = backend.list_groups().await?;
    if let Some(view) = crate::ambient::view() {
        list.groups = groups::summaries(&view, &list.groups);
        for names in [&mut list.share_groups, &mut list.streams_groups] {
            names.retain(|name| view.sees_group(name) || view.may_on_cluster(Operation::Describe));
        }
    }
    Ok(Json(list))
}

async fn describe(State(backend): Backend, Name(group): Name) -> Result<Json<GroupInfo>, ApiError> {
    Ok(Json(groups::detail(backend.describe_group(group).await?)))
}

async fn reset_offsets(
    State(backend): Backend,
    Name(group): Name,
    body: Body,
) -> Result<Json<OffsetsReport>, ApiError> {
    let request: ResetOffsetsRequest = read(body).await?;
    groups::require_topics(&*backend, &group, request.topics.as_deref()).await?;
    let object = format!("group {group}");
    let audit = Audit::new("group.reset_offsets", object, request.dry_run, request.reason.as_ref());
    audit.record_values(backend.reset_offsets(group, request), offsets).await.map(Json)
}

async fn copy_offsets(
    State(backend): Backend,
    Name(group): Name,
    body: Body,
) -> Result<Json<OffsetsReport>, ApiError> {
    let request: CopyOffsetsRequest = read(body).await?;
    bound::require(Operation::Describe, ResourceType::Group, &request.source)?;
    groups::require_topics(&*backend, &request.source, request.topics.as_deref()).await?;
    let source = ChangedValue { name: "source".into(), old: None, new: Some(request.source.clone()) };
    let audit =
        Audit::new("group.copy_offsets", format!("group {group}"), request.dry_run, request.reason.as_ref());
    audit.with_value(source).record_values(backend.copy_offsets(group, request), offsets).await.map(Json)
}

async fn delete_offsets(
    State(backend): Backend,
    Name(group): Name,
    body: Body,
) -> Result<Json<DeletedOffsets>, ApiError> {
    let request: DeleteOffsetsRequest = read(body).await?;
    crate::bound::groups::require_topics(&*backend, &group, Some(std::slice::from_ref(&request.topic)))
        .await?;
    let audit = Audit::new(
        "group.delete_offsets",
        format!("group {group}"),
        request.dry_run,
        request.reason.as_ref(),
    );
    let values = |deleted: &DeletedOffsets| {
        first_values(deleted.offsets.iter().map(|offset| ChangedValue {
            name: format!("{}-{}", deleted.topic, offset.partition),
            old: Some(offset.committed.to_string()),
            new: None,
        }))
    };
    audit.record_values(backend.delete_offsets(group, request), values).await.map(Json)
}

/// The offsets before and after the change.
pub(super) fn offsets(response: &OffsetsReport) -> Vec<ChangedValue> {
    let changed = response.changes.iter().map(|change| ChangedValue {
        name: format!("{}-{}", change.topic, change.partition),
        old: change.from.map(|offset| offset.to_string()),
        new: Some(change.to.to_string()),
    });
    first_values(changed)
}

async fn delete(
    State(backend): Backend,
    Name(group): Name,
    body: Body,
) -> Result<Json<GroupAnswer>, ApiError> {
    let request: DeleteGroupRequest = read(body).await?;
    let object = format!("group {group}");
    let audit = Audit::new("group.delete", object, request.dry_run, request.reason.as_ref());
    audit.record(backend.delete_group(group, request)).await.map(Json)
}
