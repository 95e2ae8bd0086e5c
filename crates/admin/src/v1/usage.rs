//! The routes that report when topics, users and API keys were last used.

use chronik_admin_types::v1::{KEY_USAGE, TOPIC_USAGE, USER_USAGE, UsageList};
use chronik_history::usage::UsageKind;
use chronik_node::base::denial;

use super::observe::query::Query;
use crate::api_error::ApiError;
use crate::bound::require_visible;
use crate::call::Call;
use crate::route::Route;

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read(&TOPIC_USAGE, |call, ()| report(call, UsageKind::Topic)),
        Route::read(&USER_USAGE, |call, ()| report(call, UsageKind::User)),
        Route::read(&KEY_USAGE, |call, ()| report(call, UsageKind::Key)),
    ]
}

async fn report(call: Call, kind: UsageKind) -> Result<UsageList, ApiError> {
    let name = Query::declared(&call)?.get("name").map(str::to_owned);
    match (kind, &call.caller.view) {
        (UsageKind::Topic, _) => require_visible(&call.caller, name.as_deref())?,
        (_, Some(view)) if name.as_deref() != Some(view.user()) => {
            return Err(denial::unbound_only(view).into());
        }
        _ => {}
    }
    let mut list = call.usage.clone().report(kind, name).await?;
    list.objects.retain(|name, _| kind != UsageKind::Topic || call.caller.sees_topic(name));
    Ok(list)
}
