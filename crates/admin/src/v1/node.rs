//! Draining a node, measuring its speed, and replacing one that has lost its disk.

use chronik_admin_types::v1::{
    BENCHMARK_NODE, DRAIN_NODE, NODE_REPLACEMENT, Object, REPLACE_NODE, UNDRAIN_NODE,
};

use crate::parameters::NodeId;
use crate::route::Route;

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::change(&DRAIN_NODE, async |call, NodeId(node), _| {
            call.audit(Object::Node(node)).record(call.placement.drain(node, true, call.dry_run)).await
        }),
        Route::change(&UNDRAIN_NODE, async |call, NodeId(node), _| {
            call.audit(Object::Node(node)).record(call.placement.drain(node, false, call.dry_run)).await
        }),
        Route::change(&BENCHMARK_NODE, async |call, NodeId(node), _| {
            call.audit(Object::Node(node)).record(call.benchmarks.run_on(node, call.dry_run)).await
        }),
        Route::change(&REPLACE_NODE, async |call, NodeId(node), request| {
            call.audit(Object::Node(node)).record(call.placement.replacement(node, request.successor)).await
        }),
        Route::read(&NODE_REPLACEMENT, async |call, NodeId(node)| {
            Ok(call.placement.replacement(node, None).await?)
        }),
    ]
}
