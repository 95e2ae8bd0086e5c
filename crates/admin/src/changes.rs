//! Routes that add and remove nodes, start rebalances and follow these operations.

use axum::http::request::Parts;
use chronik_admin_types::v1::{
    ADD_NODE, CANCEL_OPERATION, DESCRIBE_OPERATION, LIST_OPERATIONS, Object, REBALANCE, REMOVE_NODE,
};

use crate::api_error::ApiError;
use crate::parameters::Parameters;
use crate::route::Route;

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::change(&ADD_NODE, async |call, (), request| {
            let audit = call.audit(Object::Node(request.node_id));
            let change = async {
                if !call.dry_run {
                    return call.placement.add_node(request).await.map(Some);
                }
                call.context.validate(call.placement.invitation(request).await?.0)?;
                Ok(None)
            };
            audit.record(change).await
        }),
        Route::change(&REMOVE_NODE, async |call, (), request| {
            let node = Object::Node(request.node_id);
            let object = if request.force { Object::Other(format!("{node} by force")) } else { node };
            call.audit(object).record_operation(call.placement.remove_node(request)).await
        }),
        Route::read(&LIST_OPERATIONS, async |call, ()| Ok(call.placement.operations().await)),
        Route::read(&DESCRIBE_OPERATION, async |call, OperationId(id)| {
            Ok(call.placement.operation(id).await?)
        }),
        Route::change(&CANCEL_OPERATION, async |call, OperationId(id), _| {
            let audit = call.audit(Object::Operation(id));
            if call.dry_run {
                return audit.record(call.placement.operation(id)).await;
            }
            audit.record(call.placement.cancel_operation(id)).await
        }),
        Route::change(&REBALANCE, async |call, (), request| {
            let object = match &request.topics {
                Some(topics) => format!("topics {}", topics.join(", ")),
                None => "all topics".to_owned(),
            };
            call.audit(Object::Other(object))
                .record_operation(call.placement.rebalance(request, &call.consequences))
                .await
        }),
    ]
}

struct OperationId(u64);

impl Parameters<1> for OperationId {
    fn parse([id]: [String; 1], _: &Parts) -> Result<Self, ApiError> {
        id.parse().map(Self).map_err(|_| {
            let detail = "an operation id must be an integer";
            ApiError::bad_request(detail, "see chronikctl operation list")
        })
    }
}
