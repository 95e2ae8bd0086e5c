//! The routes that read the measurements of the last week.

use chronik_acl::{Operation, ResourceType};
use chronik_admin_types::v1::{
    MEASUREMENTS, MeasurementFilter, Measurements, PAST_STATE, PastState, TRAFFIC_USAGE, TrafficUsage,
    TrafficUsageFilter, UsageGrouping,
};
use chronik_node::base::denial;
use chronik_status::measurements::RETENTION_MS;

use super::observe::query::Query;
use crate::api_error::ApiError;
use crate::bound::require_visible;
use crate::call::Call;
use crate::filter;
use crate::route::Route;

/// The most bytes in the prefixes of a request. Each is compared with every series.
const MAX_PREFIX_BYTES: usize = 2048;
/// How far a caller's clock may be ahead.
const MAX_CLOCK_SKEW_MS: i64 = 60_000;

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read(&MEASUREMENTS, measurements),
        Route::read(&PAST_STATE, state),
        Route::read(&TRAFFIC_USAGE, usage),
    ]
}

fn check(
    call: &Call,
    period: [Option<i64>; 2],
    topic: Option<&str>,
    principal: Option<&str>,
) -> Result<(), ApiError> {
    if matches!(period, [Some(since_ms), Some(until_ms)] if until_ms < since_ms) {
        return Err(ApiError::bad_request("until_ms is before since_ms", "swap them"));
    }
    let now_ms = chronik_util::now_ms();
    if period[0].is_some_and(|since_ms| since_ms > now_ms + MAX_CLOCK_SKEW_MS) {
        return Err(ApiError::bad_request(
            "the period begins in the future",
            "check the time, and this machine's clock",
        ));
    }
    if period[1].is_some_and(|until_ms| until_ms < now_ms - RETENTION_MS) {
        return Err(ApiError::bad_request(
            "the period ended more than a week ago",
            "the nodes keep only the last week",
        ));
    }
    let is_principal =
        |name: &str| ["User:", "Key:", "("].iter().any(|kind| name.starts_with(kind) && name != *kind);
    if principal.is_some_and(|name| !is_principal(name)) {
        return Err(ApiError::bad_request(
            "the principal has an unknown type, or no name",
            "write it as User:alice or Key:ID",
        ));
    }
    match &call.caller.view {
        Some(view) if principal.is_some() && !view.is_own_client(principal) => {
            Err(denial::unbound_only(view).into())
        }
        _ => require_visible(&call.caller, topic),
    }
}

async fn measurements(call: Call, (): ()) -> Result<Measurements, ApiError> {
    let filter: MeasurementFilter = filter::read(&call)?;
    check(&call, [filter.since_ms, filter.until_ms], filter.topic.as_deref(), filter.principal.as_deref())?;
    let objects = [filter.group.is_some(), filter.principal.is_some(), filter.node.is_some()];
    if objects.iter().filter(|it| **it).count() > 1 || (filter.node.is_some() && filter.topic.is_some()) {
        let hint = "name one of node, group and principal; only the last two can have a topic";
        return Err(ApiError::bad_request("the request names several objects", hint));
    }
    if let Some(group) = &filter.group {
        call.caller.require(Operation::Describe, ResourceType::Group, group)?;
    }
    Ok(call.status.measurements(filter, &call.caller).await?)
}

async fn state(call: Call, (): ()) -> Result<PastState, ApiError> {
    let at_ms = Query::declared(&call)?.number("at_ms")?;
    Ok(call.status.past_state(at_ms, &call.caller).await?)
}

async fn usage(call: Call, (): ()) -> Result<TrafficUsage, ApiError> {
    let filter: TrafficUsageFilter = filter::read(&call)?;
    filter::check_limit(filter.limit)?;
    check(&call, [filter.since_ms, filter.until_ms], filter.topic.as_deref(), filter.principal.as_deref())?;
    if filter
        .prefixes
        .as_ref()
        .is_some_and(|all| filter.by != UsageGrouping::Prefix || all.len() > MAX_PREFIX_BYTES)
    {
        let hint = format!("use them with by=prefix, and at most {MAX_PREFIX_BYTES} bytes of them");
        return Err(ApiError::bad_request("the prefixes are too long, or the sums are not by prefix", hint));
    }
    Ok(call.status.traffic_usage(filter, &call.caller).await?)
}
