//! Changes to a running consumer group: pausing it, skipping records and setting its offsets.

use std::slice;

use chronik_admin_types::v1::{
    ALTER_GROUP, ChangedValue, GROUP_PAUSE, GroupPause, Object, PAUSE_GROUP, PauseGroupRequest,
    RESET_LIVE_OFFSETS, RESUME_GROUP, SKIP_RECORDS,
};

use super::group::offsets;
use crate::api_error::ApiError;
use crate::audit::{Audited, ChangeCall, MAX_VALUES, new_value};
use crate::bound::groups::{changed_settings, require_topics};
use crate::parameters::Name;
use crate::route::Route;

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::change(&ALTER_GROUP, async |call, Name(group), request| {
            let audit =
                call.audit(Object::Group(group.clone())).sets(request.config.keys().cloned().collect());
            let mut altered =
                audit.record(call.consumer_groups.alter_group(group, request, &call.caller)).await?;
            if let Some(view) = &call.caller.view {
                changed_settings(view, &mut altered.result.changes);
            }
            Ok(altered)
        }),
        Route::read(&GROUP_PAUSE, async |call, Name(group)| {
            Ok(call.consumer_groups.paused(&group, &call.caller).await?)
        }),
        Route::change(&PAUSE_GROUP, |call, Name(group), request| pause(call, group, request, true)),
        Route::change(&RESUME_GROUP, |call, Name(group), request| pause(call, group, request, false)),
        Route::change(&SKIP_RECORDS, async |call, Name(group), request| {
            require_topics(&call, &group, request.topic.as_ref().map(slice::from_ref)).await?;
            let audit = call.audit(Object::Group(group.clone()));
            let change = call.consumer_groups.skip(
                &call.record_access,
                group,
                request,
                &call.caller,
                &call.consequences,
            );
            audit.record_values(change, offsets).await
        }),
        Route::change(&RESET_LIVE_OFFSETS, async |call, Name(group), request| {
            require_topics(&call, &group, request.topics.as_deref()).await?;
            let audit = call.audit(Object::Group(group.clone()));
            let change =
                call.consumer_groups.reset_live_offsets(group, request, &call.caller, &call.consequences);
            audit.record_values(change, offsets).await
        }),
    ]
}

async fn pause(
    call: ChangeCall,
    group: String,
    request: PauseGroupRequest,
    pauses: bool,
) -> Result<Audited<GroupPause>, ApiError> {
    require_topics(&call, &group, request.topics.as_deref()).await?;
    let audit = call.audit(Object::Group(group.clone()));
    audit.record_values(call.consumer_groups.pause(&group, request, pauses, &call.caller), paused).await
}

/// The partitions that are paused after the change.
fn paused(now: &GroupPause) -> Vec<ChangedValue> {
    let value = if now.all {
        "all".to_owned()
    } else if now.partitions.is_empty() {
        "none".to_owned()
    } else {
        now.partitions[..now.partitions.len().min(MAX_VALUES)].join(" ")
    };
    vec![new_value("paused", value)]
}
