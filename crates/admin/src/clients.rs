//! Reports the vital signs and diagnoses of Kafka clients, and their traffic within and between racks.

use chronik_admin_types::v1::{
    ClientActivity, ClientFilter, LIST_CLIENTS, RACK_TRAFFIC, RackTraffic, TrafficFilter,
};

use crate::api_error::ApiError;
use crate::bound::require_visible;
use crate::call::Call;
use crate::filter;
use crate::route::Route;

pub(super) fn routes() -> Vec<Route> {
    vec![Route::read(&RACK_TRAFFIC, traffic), Route::read(&LIST_CLIENTS, list_clients)]
}

async fn traffic(call: Call, (): ()) -> Result<RackTraffic, ApiError> {
    let filter: TrafficFilter = filter::read(&call)?;
    filter::check_limit(filter.limit)?;
    require_visible(&call.caller, filter.topic.as_deref())?;
    Ok(call.status.clone().traffic(filter, &call.caller).await?)
}

async fn list_clients(call: Call, (): ()) -> Result<ClientActivity, ApiError> {
    let filter: ClientFilter = filter::read(&call)?;
    filter::check_limit(filter.limit)?;
    if filter.partition.is_some() && filter.topic.is_none() {
        let (detail, hint) = ("the partition has no topic", "add the parameter topic");
        return Err(ApiError::bad_request(detail, hint));
    }
    require_visible(&call.caller, filter.topic.as_deref())?;
    Ok(call.status.clone().clients(filter, call.access.acl_authorizer(), &call.caller).await?)
}
