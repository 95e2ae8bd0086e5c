//! The errors that a bound caller gets, with their remedies.
//!
//! Must never: read anything but the ACLs, or suggest a grant that is wider than the request.

use chronik_acl::{EVERY_PRINCIPAL, Operation, ResourceType, WILDCARD};
use chronik_admin_types::ErrorCode::{self, AclDenied, Forbidden, UnboundKeyRequired};
use chronik_util::CommandLine;

use super::acl_view::AclView;
use super::errors::{ErrorKind, ServiceError};

/// The most characters of a name that a denial repeats.
const MAX_NAME: usize = 249;

fn forbidden(code: ErrorCode, detail: String, hint: String) -> ServiceError {
    ServiceError::new(ErrorKind::Forbidden, code, detail, hint)
}

/// The node does not apply ACLs.
pub fn without_acls(principal: &str) -> ServiceError {
    let detail = format!("the caller is bound to {principal}, but this node cannot apply ACLs to it");
    forbidden(Forbidden, detail, "set acl.enabled = true on all nodes".into())
}

/// The endpoint has no rule for bound callers.
pub fn unbound_only(view: &AclView) -> ServiceError {
    let detail =
        format!("the caller is bound to {}, and no ACL can allow this request", view.who().principal);
    forbidden(UnboundKeyRequired, detail, "ask an administrator, or use a key without a principal".into())
}

/// The request would change a topic that the caller may not even describe.
pub fn hidden_topic(view: &AclView) -> ServiceError {
    let detail = format!("the change concerns a topic that {} may not describe", view.who().principal);
    forbidden(AclDenied, detail, "ask an administrator to make the change".into())
}

pub(super) fn later_owner(view: &AclView, topic: &str) -> ServiceError {
    let detail = format!(
        "{} has not had the right to delete topic {topic} since that was deleted, so the records may be another owner's",
        view.who().principal
    );
    forbidden(AclDenied, detail, "ask an administrator to undelete it".into())
}

pub(super) fn by_acls(view: &AclView, operation: Operation, kind: ResourceType, name: &str) -> ServiceError {
    let (detail, hint) = explain(view, operation, kind, name);
    forbidden(AclDenied, detail, hint)
}

/// Returns the cause and the remedy of a denial.
pub(super) fn explain(
    view: &AclView,
    operation: Operation,
    kind: ResourceType,
    name: &str,
) -> (String, String) {
    let (who, acls) = (view.who(), view.authorizer());
    let shown: String = name.chars().take(MAX_NAME).collect();
    let resource = match kind {
        ResourceType::Cluster => "the cluster".to_owned(),
        _ => format!("{} {shown}", kind.name().to_lowercase().replace('_', " ")),
    };
    let word = operation.name().to_lowercase();
    let denied = format!("{} is denied {word} on {resource}", who.principal);
    let on_resource = |command: CommandLine| match kind {
        ResourceType::Topic => command.option("--topic", &shown),
        ResourceType::Group => command.option("--group", &shown),
        ResourceType::TransactionalId => command.option("--transactional-id", &shown),
        _ => command.words("--cluster"),
    };
    if acls.denies(&who, operation, kind, name) {
        let list = on_resource(CommandLine::new("chronikctl acl list"));
        let hint = format!("no grant overrides it; an administrator can find it: {list}");
        return (format!("{denied} by a deny rule"), hint);
    }
    let create = CommandLine::new("chronikctl acl create").option("--principal", who.principal);
    let mut create = on_resource(create.option("--operation", &word));
    let mut detail = format!("{denied}: no ACL allows it");
    if acls.allowed_host(&who, operation, kind, name).is_some() {
        detail = format!("{denied} from {}: its ACLs name other addresses", who.host);
        create = create.option("--ip", who.host);
    }
    let caveat = match (kind, operation) {
        (ResourceType::Cluster, Operation::Describe | Operation::DescribeConfigs) => {
            ", but this right reveals the names and settings of other teams"
        }
        (ResourceType::Cluster, _) => ", but this right also allows changes to the resources of other teams",
        _ => "",
    };
    let hint = if name == WILDCARD || who.principal == EVERY_PRINCIPAL || shown != name {
        format!("an administrator can allow it with chronikctl acl create{caveat}")
    } else {
        format!("an administrator can allow it{caveat}: {create}")
    };
    (detail, hint)
}
