//! The records that a share group has discarded: listing and redelivering them.

use std::slice;

use chronik_admin_types::units::count;
use chronik_admin_types::v1::{
    ChangedValue, DISCARD_CAUSES, DISCARDED_RECORDS, DiscardCause, DiscardFilter, DiscardedRecords,
    LettersRedelivered, Object, OffsetsRedelivered, REDELIVER, REDELIVER_LETTERS, REDELIVER_OFFSETS,
    RedeliverOffsetsRequest, RedeliveryResult,
};
use strum::IntoEnumIterator;

use super::observe::query::{Query, bad};
use crate::api_error::ApiError;
use crate::audit::{Audited, ChangeCall, first_values, new_value};
use crate::bound::groups::{require_letters, require_topics};
use crate::bound::require_visible;
use crate::call::Call;
use crate::parameters::Name;
use crate::route::Route;

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read(&DISCARDED_RECORDS, list),
        Route::change(&REDELIVER, async |call, Name(group), request| {
            require_topics(&call, &group, request.filter.topic.as_ref().map(slice::from_ref)).await?;
            let audit = call.audit(Object::Group(group.clone()));
            let change = call.consumer_groups.redeliver(group, request, &call.caller);
            audit.record_effects(change, redelivered_records).await
        }),
        Route::change(&REDELIVER_OFFSETS, redeliver_offsets),
        Route::change(&REDELIVER_LETTERS, async |call, Name(group), request| {
            require_letters(&call, &group, &request).await?;
            let audit = call.audit(Object::Group(group.clone()));
            let change =
                call.consumer_groups.redeliver_letters(&call.record_access, &group, &request, &call.caller);
            audit.record_effects(change, redelivered_letters).await
        }),
    ]
}

async fn list(call: Call, Name(group): Name) -> Result<DiscardedRecords, ApiError> {
    let query = Query::declared(&call)?;
    require_visible(&call.caller, query.get("topic"))?;
    let cause = |name| {
        DiscardCause::iter()
            .find(|cause| cause.name() == name)
            .ok_or_else(|| bad("cause", name, DISCARD_CAUSES))
    };
    let filter = DiscardFilter {
        topic: query.get("topic").map(str::to_owned),
        partition: query.number("partition")?,
        first_offset: query.number("first_offset")?,
        last_offset: query.number("last_offset")?,
        cause: query.get("cause").map(cause).transpose()?,
        since_ms: query.number("since_ms")?,
    };
    Ok(call.consumer_groups.discarded_records(group, filter, query.limit(1_000)?, &call.caller).await?)
}

async fn redeliver_offsets(
    call: ChangeCall,
    Name(group): Name,
    request: RedeliverOffsetsRequest,
) -> Result<Audited<OffsetsRedelivered>, ApiError> {
    require_topics(&call, &group, Some(slice::from_ref(&request.topic))).await?;
    let (name, forgets_deleted) =
        (format!("{}-{}", request.topic, request.partition), request.forget_deleted);
    let values = |OffsetsRedelivered { records, offsets, deleted, .. }: &OffsetsRedelivered| {
        let redelivered = (*records > 0).then(|| format!("{} at {offsets}", count(*records, "record")));
        let forgotten = (forgets_deleted && !deleted.is_empty())
            .then(|| format!("{} unlisted", count(deleted.len() as u64, "deleted record")));
        redelivered.into_iter().chain(forgotten).map(|effect| new_value(&name, effect)).collect()
    };
    let audit = call.audit(Object::Group(group.clone()));
    audit.record_effects(call.consumer_groups.redeliver_offsets(group, request, &call.caller), values).await
}

fn redelivered_records(redelivery: &RedeliveryResult) -> Vec<ChangedValue> {
    let unconfirmed = redelivery.unconfirmed.iter().map(|name| new_value(name, "unconfirmed".to_owned()));
    let confirmed = redelivery.partitions.iter().filter(|it| it.records > 0).map(|it| {
        let effect = format!("{} at {}", count(it.records, "record"), it.offsets);
        new_value(format!("{}-{}", it.topic, it.partition), effect)
    });
    first_values(unconfirmed.chain(confirmed))
}

fn redelivered_letters(page: &LettersRedelivered) -> Vec<ChangedValue> {
    let effects = page.partitions.iter().flat_map(|it| {
        let effects = [("redelivered", &it.redelivered), ("republished", &it.republished)].into_iter();
        effects.filter(|(_, offsets)| !offsets.is_empty()).map(move |(verb, offsets)| {
            new_value(format!("{}-{}", it.topic, it.partition), format!("{verb} {offsets}"))
        })
    });
    let unconfirmed =
        (!page.errors.is_empty()).then(|| new_value("unconfirmed partitions", page.errors.len().to_string()));
    first_values(unconfirmed.into_iter().chain(effects))
}
