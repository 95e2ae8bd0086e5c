//! The objects of the source that a link does not copy, and which keys may see them.
//!
//! Must never: show an ACL or a user to a key without the role admin, whichever version has reported it.

use std::fmt::Display;

use chronik_admin_types::v1::{NotCopied, Role};
use serde::{Deserialize, Serialize};

use crate::shown;

/// The kind of an object that is not copied.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Resource {
    /// An object that every key may see, such as a topic, a group, a setting or a quota.
    Public,
    /// A user.
    User,
    /// An ACL that fences the source's producers.
    FencingAcl,
    /// Any other ACL. A kind that a later version adds is hidden in the same way.
    #[serde(other)]
    Acl,
}

impl Resource {
    /// Whether a key with this role may see the object.
    pub fn is_visible_to(self, role: Role) -> bool {
        self == Self::Public || role == Role::Admin
    }
}

/// An object that is not copied. Older nodes read it as a [`NotCopied`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Received")]
pub struct Omission {
    /// The kind of the object.
    pub resource: Resource,
    /// The object, for display. Older nodes recognize an ACL and a user by its first word.
    pub object: String,
    /// Why it is not copied.
    pub reason: String,
}

impl Omission {
    /// Makes the texts safe to show.
    pub fn new(resource: Resource, object: impl Display, reason: impl Display) -> Self {
        Self { resource, object: shown(object), reason: shown(reason) }
    }
}

impl From<Omission> for NotCopied {
    fn from(Omission { object, reason, .. }: Omission) -> Self {
        Self { object, reason }
    }
}

/// An [`Omission`] from another node. Up to version 2.4.0, nodes send only the texts.
#[derive(Deserialize)]
struct Received {
    resource: Option<Resource>,
    object: String,
    reason: String,
}

impl From<Received> for Omission {
    fn from(Received { resource, object, reason }: Received) -> Self {
        let resource = resource.unwrap_or_else(|| match object.split_once(' ') {
            Some(("ACL", _)) => Resource::Acl,
            Some(("user", _)) => Resource::User,
            _ => Resource::Public,
        });
        Self { resource, object, reason }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json, to_value};

    use super::*;

    #[test]
    fn acls_and_users_are_hidden_in_the_reports_of_every_version() {
        for (report, is_public) in [
            (json!({"object": "ACL of User:a on orders", "reason": ""}), false),
            (json!({"object": "user alice", "reason": ""}), false),
            (json!({"object": "topic user", "reason": ""}), true),
            (json!({"object": "alice", "reason": "", "resource": "User"}), false),
            (json!({"object": "token t", "reason": "", "resource": "Token"}), false),
            (json!({"object": "user interface", "reason": "", "resource": "Public"}), true),
        ] {
            let Omission { resource, object, .. } = from_value(report).unwrap();
            assert_eq!(resource.is_visible_to(Role::Read), is_public, "{object}");
            assert!(resource.is_visible_to(Role::Admin));
        }
    }

    #[test]
    fn an_older_node_reads_the_same_entry() {
        let omission = Omission::new(Resource::User, "user alice", "create it here");
        assert_eq!(from_value::<NotCopied>(to_value(&omission).unwrap()).unwrap(), omission.into());
    }
}
