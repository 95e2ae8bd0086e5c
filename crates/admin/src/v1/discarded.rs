//! The records that a share group has discarded: listing and redelivering them.

use axum::body::Body;
use axum::extract::State;
use axum::http::Uri;
use axum::{Extension, Json};
use chronik_admin_types::units::count;
use chronik_admin_types::v1::{
    ChangedValue, DISCARDED_RECORDS, DiscardCause, DiscardFilter, DiscardedRecords, LettersRedelivered,
    OffsetsRedelivered, REDELIVER, REDELIVER_LETTERS, REDELIVER_OFFSETS, RedeliverLettersRequest,
    RedeliverOffsetsRequest, RedeliverRequest, RedeliveryResult,
};
use strum::IntoEnumIterator;

use super::observe::query::{Query, bad};
use crate::api_error::ApiError;
use crate::audit::{Audit, first_values};
use crate::body::{RequestBody, read};
use crate::bound::{self, groups::require_topics};
use crate::caller::Principal;
use crate::name::Name;
use crate::route::{Backend, NAME, Route};

const CAUSES: &str = "rejected, delivery_limit, skipped or retention";
const PARAMETERS: [(&str, &str); 8] = [
    NAME,
    ("topic", "only this topic"),
    ("partition", "only this partition of the topic"),
    ("first_offset", "only from this offset of the partition on"),
    ("last_offset", "only up to and including this offset of the partition"),
    ("cause", CAUSES),
    ("since_ms", "only records discarded at or after this time, in milliseconds since 1970"),
    ("limit", "the most ranges to return, up to 10000; 1000 by default"),
];

impl RequestBody for RedeliverRequest {
    const EXAMPLE: &str = r#"{"filter": {"topic": "jobs", "cause": "delivery_limit"}, "dry_run": true}"#;
}

impl RequestBody for RedeliverOffsetsRequest {
    const EXAMPLE: &str = r#"{"topic": "jobs", "partition": 0, "offsets": [7, 12], "dry_run": true}"#;
}

impl RequestBody for RedeliverLettersRequest {
    const EXAMPLE: &str = r#"{"partition": 0, "offset": 0, "filter": {"topic": "jobs"}, "dry_run": true}"#;
}

pub(super) fn routes() -> Vec<Route> {
    const TAG: &str = "consumer groups";
    vec![
        Route::read(TAG, &DISCARDED_RECORDS)
            .summary("List the offsets of the records that a share group has discarded.")
            .query(&PARAMETERS)
            .handler(list),
        Route::change(TAG, &REDELIVER)
            .summary("Deliver discarded records to their share group again.")
            .query(&[NAME])
            .handler(redeliver),
        Route::change(TAG, &REDELIVER_OFFSETS)
            .summary("Deliver single records to their share group again, such as those that its dead letters name.")
            .query(&[NAME])
            .handler(redeliver_offsets),
        Route::change(TAG, &REDELIVER_LETTERS)
            .summary("Send one page of a share group's dead letters back. Also needs records:read, and records:write to republish.")
            .query(&[NAME])
            .handler(redeliver_letters),
    ]
}

async fn list(
    State(backend): Backend,
    Name(group): Name,
    uri: Uri,
) -> Result<Json<DiscardedRecords>, ApiError> {
    let query = Query::of(&uri, &PARAMETERS.map(|(name, _)| name))?;
    bound::require_visible(query.get("topic"))?;
    let cause = |name| {
        DiscardCause::iter().find(|cause| cause.name() == name).ok_or_else(|| bad("cause", name, CAUSES))
    };
    let filter = DiscardFilter {
        topic: query.get("topic").map(str::to_owned),
        partition: query.number("partition")?,
        first_offset: query.number("first_offset")?,
        last_offset: query.number("last_offset")?,
        cause: query.get("cause").map(cause).transpose()?,
        since_ms: query.number("since_ms")?,
    };
    Ok(Json(backend.discarded_records(group, filter, query.limit(1_000)?).await?))
}

async fn redeliver(
    State(backend): Backend,
    Name(group): Name,
    body: Body,
) -> Result<Json<RedeliveryResult>, ApiError> {
    let request: RedeliverRequest = read(body).await?;
    require_topics(&*backend, &group, request.filter.topic.as_ref().map(std::slice::from_ref)).await?;
    let audit =
        Audit::new("group.redeliver", format!("group {group}"), request.dry_run, request.reason.as_ref());
    audit.record_effects(backend.redeliver(group, request), audited_values).await.map(Json)
}

async fn redeliver_offsets(
    State(backend): Backend,
    Name(group): Name,
    body: Body,
) -> Result<Json<OffsetsRedelivered>, ApiError> {
    let request: RedeliverOffsetsRequest = read(body).await?;
    require_topics(&*backend, &group, Some(std::slice::from_ref(&request.topic))).await?;
    let name = format!("{}-{}", request.topic, request.partition);
    let audit =
        Audit::new("group.redeliver", format!("group {group}"), request.dry_run, request.reason.as_ref());
    let forgets_deleted = request.forget_deleted;
    let values = |OffsetsRedelivered { records, offsets, deleted, .. }: &OffsetsRedelivered| {
        let redelivered = (*records > 0).then(|| format!("{} at {offsets}", count(*records, "record")));
        let forgotten = (forgets_deleted && !deleted.is_empty())
            .then(|| format!("{} unlisted", count(deleted.len() as u64, "deleted record")));
        let effects = redelivered.into_iter().chain(forgotten);
        effects.map(|effect| ChangedValue { name: name.clone(), old: None, new: Some(effect) }).collect()
    };
    audit.record_effects(backend.redeliver_offsets(group, request), values).await.map(Json)
}

async fn redeliver_letters(
    State(backend): Backend,
    Name(group): Name,
    Extension(by): Extension<Principal>,
    body: Body,
) -> Result<Json<LettersRedelivered>, ApiError> {
    let request: RedeliverLettersRequest = read(body).await?;
    bound::groups::require_letters(&*backend, &group, &request).await?;
    let audit =
        Audit::new("group.redeliver", format!("group {group}"), request.dry_run, request.reason.as_ref());
    let values = |page: &LettersRedelivered| {
        let effects = page.partitions.iter().flat_map(|it| {
            let effects = [("redelivered", &it.redelivered), ("republished", &it.republished)].into_iter();
            effects.filter(|(_, offsets)| !offsets.is_empty()).map(move |(verb, offsets)| ChangedValue {
                name: format!("{}-{}", it.topic, it.partition),
                old: None,
                new: Some(format!("{verb} {offsets}")),
            })
        });
        let unconfirmed = (!page.errors.is_empty()).then(|| ChangedValue {
            name: "unconfirmed partitions".into(),
            old: None,
            new: Some(page.errors.len().to_string()),
        });
        first_values(unconfirmed.into_iter().chain(effects))
    };
    audit.record_effects(backend.redeliver_letters(group, request, by.into()), values).await.map(Json)
}

fn audited_values(redelivery: &RedeliveryResult) -> Vec<ChangedValue> {
    let unconfirmed = redelivery.unconfirmed.iter().map(|name| (name.clone(), "unconfirmed".to_owned()));
    let confirmed = redelivery.partitions.iter().filter(|p| p.records > 0).map(|p| {
        (format!("{}-{}", p.topic, p.partition), format!("{} at {}", count(p.records, "record"), p.offsets))
    });
    let values = unconfirmed.chain(confirmed);
    first_values(values.map(|(name, value)| ChangedValue { name, old: None, new: Some(value) }))
}
