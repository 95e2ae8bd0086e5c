//! The conditions under which a key or a token can be bound to a Kafka principal.
//!
//! Must never: admit a bound caller where its principal's ACLs would not limit it.

use chronik_admin_types::ErrorCode::{AclsNotApplied, FeatureLevelTooLow, Forbidden, InvalidRequest};
use chronik_admin_types::Problem;
use chronik_config::check_bindable;

use super::AdminBackend;
use super::api_error::ApiError;

/// Why a binding would not limit a caller.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BindingObstacle {
    /// This node applies no ACLs.
    NoAcls,
    /// The cluster may have nodes that would ignore the principal of a forwarded request.
    OldNodes,
}

impl BindingObstacle {
    fn cause_and_remedy(self) -> (&'static str, &'static str) {
        match self {
            Self::NoAcls => {
                ("this node does not apply ACLs", "an admin must set acl.enabled = true in the nodes' files")
            }
            Self::OldNodes => (
                "the cluster is below feature level 19",
                "the level rises after every node has run 2.6 or later for feature_level_after_ms",
            ),
        }
    }
}

/// Rejects a new key for this principal if it could not be used.
pub(super) fn allow_creation(backend: &dyn AdminBackend, principal: &str) -> Result<(), ApiError> {
    check_bindable(principal).map_err(|why| {
        Problem::new(422, InvalidRequest, "Unprocessable Content", why, "name one user, as in User:team-a")
    })?;
    let Some(obstacle) = backend.binding_obstacle() else { return Ok(()) };
    let code = match obstacle {
        BindingObstacle::NoAcls => AclsNotApplied,
        BindingObstacle::OldNodes => FeatureLevelTooLow,
    };
    let (cause, remedy) = obstacle.cause_and_remedy();
    Err(Problem::new(409, code, "Conflict", format!("a key cannot be bound to a principal: {cause}"), remedy)
        .into())
}

/// Rejects a caller that is bound to a principal whose ACLs would not limit it.
pub(super) fn allow_use(backend: &dyn AdminBackend, principal: Option<&str>) -> Result<(), ApiError> {
    let Some((principal, obstacle)) = principal.and_then(|it| Some((it, backend.binding_obstacle()?))) else {
        return Ok(());
    };
    let (cause, remedy) = obstacle.cause_and_remedy();
    let detail = format!("the caller is limited to the ACLs of {principal:?}, but {cause}");
    Err(Problem::new(403, Forbidden, "Forbidden", detail, remedy).into())
}
