//! Creates the caller of a request, and applies the [`AclRule`] of its endpoint before the handler runs.
//!
//! Must never: create the caller of a bound key without its view.

use std::sync::Arc;

use axum::extract::Request;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use chronik_acl::ResourceType;
use chronik_admin_types::v1::{AclRule, Declaration, Right};
use chronik_node::base::acl_view::AclView;
use chronik_node::base::caller::Caller;
use chronik_node::base::denial;

use super::view_of;
use crate::api_error::ApiError;
use crate::auth::host_of;
use crate::call::{Call, Server};
use crate::forward::Forwarded;
use crate::parameters::segments;
use crate::principal::Principal;
use crate::records::action_of;
use crate::route::Handler;

/// Runs the handler if the caller is unbound, or if the rule admits it.
pub(crate) async fn run(
    server: Arc<Server>,
    declaration: Declaration,
    principal: Principal,
    handler: &Handler,
    request: Request,
) -> Response {
    let (head, body) = request.into_parts();
    let view = match view_of(&server, &principal, &head.extensions) {
        Ok(view) => view,
        Err(denial) => return denial.into_response(),
    };
    let caller = Caller {
        key_id: principal.key_id.clone(),
        key_name: principal.key_name.clone(),
        role: principal.role,
        rights: Right::in_effect(principal.role, &principal.allow),
        host: host_of(&head.extensions),
        view: view.clone(),
    };
    let (method, uri) = (head.method.clone(), head.uri.clone());
    let is_forwarded = head.extensions.get::<Forwarded>().is_some();
    let mut call = Call { server: server.clone(), caller, principal, is_forwarded, declaration, head };
    let response = match admit(&mut call).await {
        Ok(segments) => handler(call, segments, body).await.into_response(),
        Err(denial) => denial,
    };
    if let Some(view) = view.filter(|_| response.status() == StatusCode::FORBIDDEN) {
        server.rejected.note(403, Some(view.address()), &method, &uri, Some(&view.key_id));
    }
    response
}

/// Returns the parameters in the path if the rule admits the caller.
async fn admit(call: &mut Call) -> Result<Vec<String>, Response> {
    let segments = segments(&mut call.head).await?;
    if let Some(view) = &call.caller.view {
        apply(call, view, &segments).map_err(IntoResponse::into_response)?;
    }
    Ok(segments.into_iter().map(|(_, value)| value).collect())
}

fn apply(call: &Call, view: &AclView, segments: &[(String, String)]) -> Result<(), ApiError> {
    let named = |kind: &str| {
        let segment = segments.iter().find(|(name, _)| name == kind);
        segment.map(|(_, value)| value.as_str()).ok_or_else(|| denial::unbound_only(view))
    };
    let decision = match call.declaration.acl_rule {
        AclRule::Nodes | AclRule::Handler => Ok(()),
        AclRule::Cluster(operation) => view.require_on_cluster(operation),
        AclRule::Group(operation) => view.require(operation, ResourceType::Group, named("group")?),
        AclRule::Topic(operation) => {
            let topic = named("topic")?;
            // The audit log has every access to records, including the denied ones.
            view.require(operation, ResourceType::Topic, topic).inspect_err(|denial| {
                if let Some(right) = call.declaration.access.right() {
                    call.begin_access(action_of(right), topic, None).fail(denial.code.as_str());
                }
            })
        }
        AclRule::Denied => Err(denial::unbound_only(view)),
    };
    Ok(decision?)
}
