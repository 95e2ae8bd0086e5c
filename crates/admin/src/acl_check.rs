//! Whether a principal may do an operation, and by which rule.

use chronik_acl::{Operation, ResourceType, WILDCARD, Who};
use chronik_admin_types::ErrorCode::InvalidCheck;
use chronik_admin_types::v1::{AclDecision, Role};
use serde::Deserialize;

use crate::acls::normalize;
use crate::api_error::ApiError;
use crate::call::Call;
use crate::{auth, filter};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Parameters {
    principal: Option<String>,
    host: Option<String>,
    operation: Option<Operation>,
    resource_type: Option<ResourceType>,
    name: Option<String>,
}

pub(super) fn check(call: &Call) -> Result<AclDecision, ApiError> {
    let Parameters { principal, host, operation, resource_type, name } = filter::read(call)?;
    // A bound caller that names no principal checks its own requests.
    let (principal, host) = match call.caller.view.as_ref().filter(|_| principal.is_none()) {
        Some(view) => {
            let own = view.who();
            (Some(own.principal.to_owned()), host.or_else(|| Some(own.host.to_owned())))
        }
        None => (principal, host),
    };
    let (Some(mut principal), Some(operation), Some(resource_type), Some(name)) =
        (principal, operation, resource_type, name)
    else {
        return Err(invalid("a parameter is missing", "send principal, operation, resource_type and name"));
    };
    let mut host = host.unwrap_or_else(|| WILDCARD.to_owned());
    normalize(&mut principal, &mut host);
    // A decision lists only the entries of its principal and of `User:*`.
    if let Some(view) = &call.caller.view
        && view.who().principal != principal
    {
        auth::allow(&call.principal, Role::Admin)?;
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
    Ok(call.access.check_acls(&Who { principal: &principal, host: &host }, operation, resource_type, &name))
}

fn invalid(detail: &str, hint: &str) -> ApiError {
    ApiError::new(400, InvalidCheck, detail, hint)
}
