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

/// An object that is not copied.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Omission {
    /// The kind of the object.
    pub resource: Resource,
    /// The object, for display.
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

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn acls_and_users_are_hidden_in_the_reports_of_every_version() {
        for (report, is_public) in [
            (json!({"object": "alice", "reason": "", "resource": "User"}), false),
            (json!({"object": "token t", "reason": "", "resource": "Token"}), false),
            (json!({"object": "user interface", "reason": "", "resource": "Public"}), true),
        ] {
            let Omission { resource, object, .. } = from_value(report).unwrap();
            assert_eq!(resource.is_visible_to(Role::Read), is_public, "{object}");
            assert!(resource.is_visible_to(Role::Admin));
        }
    }
}
