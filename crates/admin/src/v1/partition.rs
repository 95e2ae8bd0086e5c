//! Leaders and replicas of partitions, and their recovery after the loss of a majority.

use axum::http::header::IF_MATCH;
use axum::http::request::Parts;
use chronik_admin_types::v1::{MOVE_REPLICAS, Object, RECOVER_PARTITIONS, TRANSFER_LEADER};

use crate::api_error::ApiError;
use crate::parameters::{Parameters, Partition};
use crate::route::Route;

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::change(&TRANSFER_LEADER, async |call, Partition(topic, index), request| {
            let audit = call.audit(Object::Partition(topic.clone(), index));
            audit.record(call.placement.transfer_leader(topic, index, request, &call.caller)).await
        }),
        Route::change(&MOVE_REPLICAS, async |call, AtEpoch(Partition(topic, index), epoch), request| {
            let audit = call.audit(Object::Partition(topic.clone(), index));
            let change =
                call.placement.move_replicas(&topic, index, epoch, request, &call.caller, &call.consequences);
            audit.record_operation(change).await
        }),
        Route::change(&RECOVER_PARTITIONS, async |call, (), request| {
            let lost = request.lost.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
            let object = if lost.is_empty() { "partitions".to_owned() } else { format!("nodes {lost}") };
            call.audit(Object::Other(object))
                .record(call.placement.recover(request, &call.transactions))
                .await
        }),
    ]
}

/// A partition, and the leader epoch in `If-Match`, with or without the quotes of an entity tag.
struct AtEpoch(Partition, Option<i32>);

impl Parameters<2> for AtEpoch {
    fn parse(segments: [String; 2], head: &Parts) -> Result<Self, ApiError> {
        let partition = Partition::parse(segments, head)?;
        let Some(value) = head.headers.get(IF_MATCH) else { return Ok(Self(partition, None)) };
        let Some(epoch) = value.to_str().ok().and_then(|text| text.trim_matches('"').parse().ok()) else {
            let detail = "If-Match is not a leader epoch";
            let hint = "send the partition's leader_epoch in quotes, such as If-Match: \"5\"";
            return Err(ApiError::bad_request(detail, hint));
        };
        Ok(Self(partition, Some(epoch)))
    }
}
