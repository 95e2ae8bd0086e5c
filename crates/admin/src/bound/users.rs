//! What a bound caller may see and change of its own user.

use chronik_acl::{CLUSTER_NAME, Operation, ResourceType};
use chronik_admin_types::v1::{Right, Role};

use crate::api_error::ApiError;
use crate::auth::{allow, allow_right};
use crate::call::Call;

/// As `AlterUserScramCredentials`.
pub(crate) fn require_administrator(call: &Call) -> Result<(), ApiError> {
    allow(&call.principal, Role::Admin)?;
    Ok(call.caller.require(Operation::Alter, ResourceType::Cluster, CLUSTER_NAME)?)
}

/// A password gives all rights of its user at the Kafka port, so a caller may set its own only if it has them already.
pub(crate) fn require_password_change(call: &Call, user: &str) -> Result<(), ApiError> {
    let is_own =
        call.caller.view.as_ref().is_some_and(|view| {
            view.user() == user && (call.caller.is_admin() || !view.administers_cluster())
        });
    if !is_own {
        return require_administrator(call);
    }
    allow(&call.principal, Role::Operator)?;
    allow_right(&call.principal, Right::ReadRecords)?;
    allow_right(&call.principal, Right::WriteRecords)
}
