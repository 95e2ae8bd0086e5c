//! The route that previews whom changes of topics, users and ACLs would affect.

use chronik_acl::{CLUSTER_NAME, Operation, ResourceType};
use chronik_admin_types::v1::{DependantList, DependantsRequest, FIND_DEPENDANTS, Role};

use crate::acls::normalize;
use crate::api_error::ApiError;
use crate::auth::allow;
use crate::bound::require_visible;
use crate::call::Call;
use crate::route::Route;

pub(super) fn routes() -> Vec<Route> {
    vec![Route::read_with_body(&FIND_DEPENDANTS, find)]
}

async fn find(call: Call, (): (), mut request: DependantsRequest) -> Result<DependantList, ApiError> {
    if request.changes_access() {
        allow(&call.principal, Role::Admin)?;
        call.caller.require(Operation::Alter, ResourceType::Cluster, CLUSTER_NAME)?;
    }
    for topic in request.alter_topics.keys().chain(&request.delete_topics) {
        require_visible(&call.caller, Some(topic))?;
    }
    for entry in &mut request.create_acls {
        normalize(&mut entry.principal, &mut entry.host);
    }
    Ok(call.dependants.preview(request, &call.caller).await)
}
