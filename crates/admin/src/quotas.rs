//! Quotas of Kafka clients, by user, client id and address.

use chronik_admin_types::v1::{ALTER_QUOTA, DELETE_QUOTA, LIST_QUOTAS, Object, Quotas, quota_entity_text};

use crate::route::Route;

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read(&LIST_QUOTAS, async |call, ()| Ok(Quotas { quotas: call.access.list_quotas() })),
        Route::change(&ALTER_QUOTA, async |call, (), request| {
            let audit = call.audit(Object::from(quota_entity_text(&request.entity)));
            audit.record(call.access.alter_quota(request, &call.consequences)).await
        }),
        Route::change(&DELETE_QUOTA, async |call, (), request| {
            let audit = call.audit(Object::from(quota_entity_text(&request.entity)));
            audit.record(call.access.delete_quota(request, &call.consequences)).await
        }),
    ]
}
