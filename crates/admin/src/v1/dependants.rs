//! The route that previews whom changes of topics, users and ACLs would affect.

use chronik_admin_types::v1::{DependantList, DependantsRequest, FIND_DEPENDANTS};

use crate::acls::normalize;
use crate::api_error::ApiError;
use crate::bound::{require_visible, users};
use crate::call::Call;
use crate::route::Route;

pub(super) fn routes() -> Vec<Route> {
    vec![Route::read_with_body(&FIND_DEPENDANTS, find)]
}

async fn find(call: Call, (): (), mut request: DependantsRequest) -> Result<DependantList, ApiError> {
    if !(request.delete_users.is_empty() && request.create_acls.is_empty() && request.delete_acls.is_empty())
    {
        users::require_administrator(&call)?;
    }
    request.set_passwords.keys().try_for_each(|user| users::require_password_change(&call, user))?;
    for topic in request.alter_topics.keys().chain(&request.delete_topics) {
        require_visible(&call.caller, Some(topic))?;
    }
    for entry in &mut request.create_acls {
        normalize(&mut entry.principal, &mut entry.host);
    }
    Ok(call.dependants.preview(request, &call.caller).await)
}
