//! Applies the [`AclRule`] of an endpoint before its handler runs.
//!
//! Must never: run the handler of a bound caller without its view.

use std::sync::Arc;

use axum::extract::{FromRequestParts, RawPathParams, Request};
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::{IntoResponse, Response};
use chronik_acl::ResourceType;
use chronik_admin_types::v1::{Access, AclRule};
use chronik_history::entry::{READ_RECORDS, WRITE_RECORDS};

use super::{AclView, denial};
use crate::AdminBackend;
use crate::api_error::ApiError;
use crate::name::Name;
use crate::records::RecordRequests;
use crate::rejected_requests::RejectedRequests;
use crate::route::ErasedHandler;
use chronik_node::base::errors::ServiceError;

/// Runs the handler if the caller is unbound, or if the rule admits it.
pub(crate) async fn run(
    rule: AclRule,
    handler: ErasedHandler,
    request: Request,
    backend: Arc<dyn AdminBackend>,
) -> Response {
    let view = match crate::bound::view_of(&*backend, request.extensions()) {
        Ok(Some(view)) => view,
        Ok(None) => return handler(request, backend).await,
        Err(denial) => return denial.into_response(),
    };
    let (mut parts, body) = request.into_parts();
    let rejected = parts.extensions.get::<Arc<RejectedRequests>>().cloned();
    let mut logged = Request::default();
    (*logged.method_mut(), *logged.uri_mut()) = (parts.method.clone(), parts.uri.clone());
    let response = match admit(rule, &view, &mut parts).await {
        Ok(()) => {
            crate::ambient::with_view(view.clone(), handler(Request::from_parts(parts, body), backend)).await
        }
        Err(denial) => denial,
    };
    if let Some(rejected) = rejected.filter(|_| response.status() == StatusCode::FORBIDDEN) {
        rejected.note(403, Some(view.address()), &logged, Some(view.key_id()));
    }
    response
}

async fn admit(rule: AclRule, view: &AclView, parts: &mut Parts) -> Result<(), Response> {
    let decision = match rule {
        AclRule::Nodes | AclRule::Handler => Ok(()),
        AclRule::Cluster(operation) => view.require_on_cluster(operation),
        AclRule::Group(operation) => {
            let Name(group) = Name::from_request_parts(parts, &()).await?;
            view.require(operation, ResourceType::Group, &group)
        }
        AclRule::Topic(operation) => {
            let parameters = RawPathParams::from_request_parts(parts, &()).await;
            let parameters = parameters.map_err(IntoResponse::into_response)?;
            match parameters.iter().find(|(name, _)| *name == "topic") {
                Some((_, topic)) => view
                    .require(operation, ResourceType::Topic, topic)
                    .inspect_err(|denial| audit_record_access(parts, topic, denial)),
                None => Err(denial::unbound_only(view)),
            }
        }
        _ => Err(denial::unbound_only(view)),
    };
    decision.map_err(|denial| ApiError::from(denial).into_response())
}

/// The audit log has every access to records, including the denied ones.
fn audit_record_access(parts: &Parts, topic: &str, denial: &ServiceError) {
    let action = match parts.extensions.get() {
        Some(Access::ReadRecords) => READ_RECORDS,
        Some(Access::WriteRecords) => WRITE_RECORDS,
        _ => return,
    };
    if let Some(records) = parts.extensions.get::<Arc<RecordRequests>>() {
        records.log.begin(action, topic, None).fail(denial.code.as_str());
    }
}
