//! Changes to a running consumer group: pausing it, skipping records and setting its offsets.

use axum::body::Body;
use axum::extract::State;
use axum::{Extension, Json};
use chronik_admin_types::v1::{
    ALTER_GROUP, AlterGroupRequest, AlteredGroup, ChangedValue, DiscardFilter, DiscardedRecords, GROUP_PAUSE,
    GroupPause, LettersRedelivered, OffsetsRedelivered, OffsetsReport, PAUSE_GROUP, PauseGroupRequest,
    RESET_LIVE_OFFSETS, RESUME_GROUP, RedeliverLettersRequest, RedeliverOffsetsRequest, RedeliverRequest,
    RedeliveryResult, ResetOffsetsRequest, SKIP_RECORDS, SkipRecordsRequest,
};

use super::group::offsets;
use crate::api_error::ApiError;
use crate::audit::{Audit, MAX_VALUES};
use crate::body::{RequestBody, parse, read, receive_at_most};
use crate::bound::groups::{changed_settings, require_topics};
use crate::caller::Principal;
use crate::name::Name;
use crate::route::{Backend, NAME, Route};
use crate::{Caller, ResponseFuture};

/// The largest request for a skip, in bytes. A backlog of delayed and redelivered records can have many ranges.
const MAX_SKIP_BODY: usize = 1 << 20;

/// Changes groups that have members. Problems of every change: `unknown_group` (404), `classic_group` (409),
/// `coordinator_unavailable` (503).
pub trait Steering: Send + Sync + 'static {
    /// Returns what is paused of a group.
    fn group_pause(&self, group: String) -> ResponseFuture<GroupPause>;
    /// Pauses or resumes a group. Problem: `group_paused` (409).
    fn pause_group(
        &self,
        group: String,
        request: PauseGroupRequest,
        pauses: bool,
    ) -> ResponseFuture<GroupPause>;
    /// Moves the group past a record. Problems: `not_stuck`, `nothing_to_skip`, `nothing_committed`, `offset_moved`,
    /// `unsteerable_client` (409), `unstable_offsets` (503).
    fn skip_records(&self, group: String, request: SkipRecordsRequest) -> ResponseFuture<OffsetsReport>;
    /// Sets offsets of a group that may have members. Problems: as for a reset, `offset_moved`, `unsteerable_client` (409),
    /// `unstable_offsets` (503).
    fn reset_live_offsets(
        &self,
        group: String,
        request: ResetOffsetsRequest,
    ) -> ResponseFuture<OffsetsReport>;
    /// Returns up to `limit` ranges of the records that a share group has discarded. Problem: `not_a_share_group` (409).
    fn discarded_records(
        &self,
        group: String,
        filter: DiscardFilter,
        limit: usize,
    ) -> ResponseFuture<DiscardedRecords>;
    /// Delivers discarded records to their share group again. Problem: `not_a_share_group` (409).
    fn redeliver(&self, group: String, request: RedeliverRequest) -> ResponseFuture<RedeliveryResult>;
    /// Delivers single records again. Problems: `not_a_share_group`, `feature_level_too_low` (409), `timed_out` (504).
    fn redeliver_offsets(
        &self,
        group: String,
        request: RedeliverOffsetsRequest,
    ) -> ResponseFuture<OffsetsRedelivered>;
    /// Sends one page of dead letters back. Problems: `forbidden` (403), `not_a_share_group`, `no_dead_letter_topic`, `topic_read_only`,
    /// `feature_level_too_low` (409), `partition_unavailable` (503).
    fn redeliver_letters(
        &self,
        group: String,
        request: RedeliverLettersRequest,
        by: Caller,
    ) -> ResponseFuture<LettersRedelivered>;
    /// Changes the settings of a group, which need not exist. Problems: `invalid_config` (422), `dead_letter_loop`,
    /// `dead_letter_rights` (409).
    fn alter_group(
        &self,
        group: String,
        request: AlterGroupRequest,
        by: Caller,
    ) -> ResponseFuture<AlteredGroup>;
}

impl RequestBody for AlterGroupRequest {
    const EXAMPLE: &str = r#"{"config": {"share.retry.backoff.ms": "10000"}, "dry_run": true}"#;
}

impl RequestBody for PauseGroupRequest {
    const EXAMPLE: &str = r#"{"topics": ["orders"], "partitions": [3], "reason": "the database is down"}"#;
}

impl RequestBody for SkipRecordsRequest {
    const EXAMPLE: &str = r#"{"topic": "orders", "partition": 3, "through": 1200, "dry_run": true}"#;
}

pub(super) fn routes() -> Vec<Route> {
    const TAG: &str = "consumer groups";
    vec![
        Route::change(TAG, &ALTER_GROUP)
            .summary("Change the settings of a group, which need not exist.")
            .query(&[NAME])
            .handler(alter),
        Route::read(TAG, &GROUP_PAUSE)
            .summary("Show which partitions of a consumer group are paused.")
            .query(&[NAME])
            .handler(paused),
        Route::change(TAG, &PAUSE_GROUP)
            .summary("Take partitions away from the members of a group that uses the consumer protocol.")
            .query(&[NAME])
            .handler(|backend, name, body| pause(backend, name, body, true)),
        Route::change(TAG, &RESUME_GROUP)
            .summary("Assign paused partitions to the members of their group again.")
            .query(&[NAME])
            .handler(|backend, name, body| pause(backend, name, body, false)),
        Route::change(TAG, &SKIP_RECORDS)
            .summary("Move a group past a record. It may have members if it uses the consumer protocol.")
            .query(&[NAME])
            .handler(skip),
        Route::change(TAG, &RESET_LIVE_OFFSETS)
            .summary(
                "Set the committed offsets of a group. It may have members if it uses the consumer protocol.",
            )
            .query(&[NAME])
            .handler(reset),
    ]
}

async fn alter(
    State(backend): Backend,
    Name(group): Name,
    Extension(by): Extension<Principal>,
    body: Body,
) -> Result<Json<AlteredGroup>, ApiError> {
    let request: AlterGroupRequest = read(body).await?;
    let audit = Audit::new("group.alter", format!("group {group}"), request.dry_run, request.reason.as_ref());
    let audit = audit.sets(request.config.keys().cloned().collect());
    let mut altered = audit.record(backend.alter_group(group, request, by.into())).await?;
    if let Some(view) = crate::ambient::view() {
        changed_settings(&view, &mut altered.changes);
    }
    Ok(Json(altered))
}

async fn paused(State(backend): Backend, Name(group): Name) -> Result<Json<GroupPause>, ApiError> {
    Ok(Json(backend.group_pause(group).await?))
}

async fn pause(
    State(backend): Backend,
    Name(group): Name,
    body: Body,
    pauses: bool,
) -> Result<Json<GroupPause>, ApiError> {
    let request: PauseGroupRequest = read(body).await?;
    require_topics(&*backend, &group, request.topics.as_deref()).await?;
    let action = if pauses { "group.pause" } else { "group.resume" };
    let audit = Audit::new(action, format!("group {group}"), request.dry_run, request.reason.as_ref());
    let paused = |now: &GroupPause| {
        let listed = || now.partitions[..now.partitions.len().min(MAX_VALUES)].join(" ");
        let value = if now.all {
            "all".to_owned()
        } else if now.partitions.is_empty() {
            "none".to_owned()
        } else {
            listed()
        };
        vec![ChangedValue { name: "paused".into(), old: None, new: Some(value) }]
    };
    audit.record_values(backend.pause_group(group, request, pauses), paused).await.map(Json)
}

async fn skip(
    State(backend): Backend,
    Name(group): Name,
    body: Body,
) -> Result<Json<OffsetsReport>, ApiError> {
    let request: SkipRecordsRequest =
        parse(&receive_at_most::<SkipRecordsRequest>(body, MAX_SKIP_BODY).await?)?;
    require_topics(&*backend, &group, request.topic.as_ref().map(std::slice::from_ref)).await?;
    let audit = Audit::new("group.skip", format!("group {group}"), request.dry_run, request.reason.as_ref());
    audit.record_values(backend.skip_records(group, request), offsets).await.map(Json)
}

async fn reset(
    State(backend): Backend,
    Name(group): Name,
    body: Body,
) -> Result<Json<OffsetsReport>, ApiError> {
    let request: ResetOffsetsRequest = read(body).await?;
    require_topics(&*backend, &group, request.topics.as_deref()).await?;
    let audit = Audit::new(
        "group.reset_live_offsets",
        format!("group {group}"),
        request.dry_run,
        request.reason.as_ref(),
    );
    audit.record_values(backend.reset_live_offsets(group, request), offsets).await.map(Json)
}
