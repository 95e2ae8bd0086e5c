//! Whether a principal may do an operation, and by which rule.

use axum::Json;
use axum::extract::rejection::QueryRejection;
use axum::extract::{Query, State};
use chronik_acl::{Operation, ResourceType, WILDCARD, Who};
use chronik_admin_types::ErrorCode::InvalidCheck;
use chronik_admin_types::Problem;
use chronik_admin_types::v1::{AclDecision, CHECK_ACLS, Role};
use serde::Deserialize;

use super::acls::normalize;
use super::api_error::ApiError;
use super::route::{Backend, Route};
use super::{auth, caller};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Parameters {
    principal: Option<String>,
    host: Option<String>,
    operation: Option<Operation>,
    resource_type: Option<ResourceType>,
    name: Option<String>,
}

pub(super) fn route() -> Route {
    Route::read("acls", &CHECK_ACLS)
        .summary("Decide whether a principal may do an operation, and name the deciding rule. A bound caller of any role can check its own principal.")
        .query(&[
            ("principal", "required; such as User:alice"),
            ("host", "the client's IP address; by default, one that no entry names"),
            ("operation", "required; such as read, but not all"),
            ("resource_type", "required; topic, group, cluster, transactional_id, delegation_token or user"),
            ("name", "required; the name of one resource, or kafka-cluster"),
        ])
        .handler(check)
}

async fn check(
    State(backend): Backend,
    parameters: Result<Query<Parameters>, QueryRejection>,
) -> Result<Json<AclDecision>, ApiError> {
    let Query(Parameters { principal, host, operation, resource_type, name }) =
        parameters.map_err(|rejection| {
            let hint = "the parameters are principal, host, operation, resource_type, name";
            ApiError::invalid_request(rejection.status(), rejection.body_text(), hint)
        })?;
    let (Some(mut principal), Some(operation), Some(resource_type), Some(name)) =
        (principal, operation, resource_type, name)
    else {
        return Err(invalid("a parameter is missing", "send principal, operation, resource_type and name"));
    };
    let mut host = host.unwrap_or_else(|| WILDCARD.to_owned());
    normalize(&mut principal, &mut host);
    // A decision lists only the entries of its principal and of `User:*`.
    if let Some((view, caller)) = crate::ambient::view().zip(caller::current())
        && view.who().principal != principal
    {
        auth::allow(&caller.principal, Role::Admin)?;
        view.require_on_cluster(Operation::Describe)?;
    }
    if !principal.starts_with("User:") {
        return Err(invalid("no client has a principal of this type", "write the principal as User:NAME"));
    }
    if host != WILDCARD && host.parse::<std::net::IpAddr>().is_err() {
        return Err(invalid(
            "the host is not an IP address",
            "ACLs do not resolve names; give the client's address",
        ));
    }
    if operation == Operation::All {
        return Err(invalid("no request has the operation all", "check each operation by itself"));
    }
    Ok(Json(backend.check_acls(&Who { principal: &principal, host: &host }, operation, resource_type, &name)))
}

fn invalid(detail: &str, hint: &str) -> ApiError {
    Problem::new(400, InvalidCheck, "Bad Request", detail, hint).into()
}
