//! Inspects the archive and restores topics from it.

use chronik_admin_types::v1::{
    ABANDON_TIMELINE, ARCHIVED_CLUSTERS, LIFT_FENCE, LogVerification, Object, PROMOTE, RESTORE,
    RESUME_ARCHIVING, RestoreRequest, RestoreResult, Role, VERIFY_BACKUP, VERIFY_BACKUP_METADATA,
};
use chronik_operations::timelines::abandon_timeline;

use super::observe::query::{Query, bad};
use crate::api_error::ApiError;
use crate::audit::{Audited, ChangeCall};
use crate::auth::{allow, allow_new_name};
use crate::call::Call;
use crate::parameters::{Name, Names, number};
use crate::route::Route;

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read(&ARCHIVED_CLUSTERS, async |call, ()| Ok(call.archive.clusters().await?)),
        Route::read(&VERIFY_BACKUP, verify),
        Route::read(&VERIFY_BACKUP_METADATA, async |call, ()| {
            let query = Query::declared(&call)?;
            Ok(call.archive.verify_metadata(query.get("after").unwrap_or_default()).await?)
        }),
        Route::change(&RESUME_ARCHIVING, async |call, (), request| {
            call.audit(Object::Other("archiving".into())).record(call.archive.resume(request)).await
        }),
        Route::change(&ABANDON_TIMELINE, async |call, Name(name), request| {
            call.audit(Object::Other(format!("timeline {name}")))
                .record(abandon_timeline(&call, &name, request))
                .await
        }),
        Route::change(&LIFT_FENCE, async |call, (), request| {
            call.audit(Object::Other("the fence".into())).record(call.archive.lift_fences(request)).await
        }),
        Route::change(&RESTORE, restore),
        Route::change(&PROMOTE, async |call, (), request| {
            let change = async {
                if call.dry_run {
                    return call.archive.check_promotion(&request).await.map(|()| None);
                }
                call.archive.clone().promote(request).await.map(Some)
            };
            call.audit(Object::Other("the cluster".into())).record(change).await
        }),
    ]
}

async fn restore(
    call: ChangeCall,
    (): (),
    request: RestoreRequest,
) -> Result<Audited<RestoreResult>, ApiError> {
    let named = request.new_name.clone().or_else(|| request.topic.clone());
    let audit = call.audit(named.map_or_else(|| Object::Other("all topics".into()), Object::Topic));
    // A standby takes over the users and ACLs of the cluster that it follows.
    let role = if request.follow { Role::Admin } else { Role::Operator };
    let (name, new_name) = (request.topic.as_ref(), request.new_name.as_ref());
    if let Err(denial) = allow(&call.principal, role).and_then(|()| allow_new_name(&call, name, new_name)) {
        return Err(audit.fail(denial));
    }
    audit.record(call.archive.clone().restore(request, &call.caller, &call.consequences)).await
}

async fn verify(call: Call, Names([topic, partition, from]): Names<3>) -> Result<LogVerification, ApiError> {
    let partition: i32 = number(&partition, "a partition")?;
    let from = from.parse().ok().filter(|offset| *offset >= 0).ok_or_else(|| {
        let detail = "an offset must be a non-negative integer";
        ApiError::bad_request(detail, "start at 0")
    })?;
    let count = Query::declared(&call)?.number::<i32>("partitions")?.unwrap_or(1);
    if count < 1 {
        return Err(bad("partitions", &count.to_string(), "at least 1"));
    }
    let partitions = partition..partition.saturating_add(count);
    Ok(call.archive.clone().verify_step(topic, partitions, from, &call.caller).await?)
}
