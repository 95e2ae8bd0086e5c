//! Compares who can read a topic in two clusters, so that a copy is no more open than its original.

use serde::{Deserialize, Serialize};

use crate::{Authorizer, Binding, Operation, ResourceType, Settings, Who};

/// The principal of clients that do not log in.
pub const ANONYMOUS: &str = "User:ANONYMOUS";
/// A user whom no binding names.
const ARBITRARY_USER: &str = "User:";

/// The settings that keep a cluster's clients from its topics. The default is an open cluster.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent settings")]
pub struct Protection {
    /// Whether every listener requires a login or a client certificate.
    pub requires_login: bool,
    /// Whether ACLs are enforced.
    pub enforces_acls: bool,
    /// See [`Settings::allow_everyone_if_no_acl_found`].
    pub allow_everyone_if_no_acl_found: bool,
    /// Whether [`ANONYMOUS`] is a super user.
    pub is_anonymous_super_user: bool,
}

impl Protection {
    /// The readers of a cluster that has these settings and bindings.
    pub fn readers<'a>(self, bindings: impl IntoIterator<Item = &'a Binding>) -> Readers {
        let settings = Settings {
            super_users: self.is_anonymous_super_user.then(|| ANONYMOUS.to_owned()).into_iter().collect(),
            allow_everyone_if_no_acl_found: self.allow_everyone_if_no_acl_found,
            guarded_topic: None,
        };
        let authorizer = self.enforces_acls.then(|| Authorizer::new(settings, bindings));
        Readers { requires_login: self.requires_login, authorizer }
    }
}

/// Decides whether a cluster's topics are open.
#[derive(Debug)]
pub struct Readers {
    requires_login: bool,
    authorizer: Option<Authorizer>,
}

impl Readers {
    /// Whether anonymous clients can read a topic, and whether an arbitrary user can, from an arbitrary host.
    fn openness(&self, topic: &str) -> [bool; 2] {
        let may_read = |principal| {
            let who = Who { principal, host: "" };
            self.authorizer
                .as_ref()
                .is_none_or(|it| it.may(&who, Operation::Read, ResourceType::Topic, topic))
        };
        [!self.requires_login && may_read(ANONYMOUS), may_read(ARBITRARY_USER)]
    }

    /// Whether anonymous clients, or all users, can read the `copy` here but not the `original` at its `source`.
    pub fn exposes(&self, copy: &str, source: &Self, original: &str) -> bool {
        self.openness(copy).into_iter().zip(source.openness(original)).any(|(here, there)| here && !there)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{EVERY_PRINCIPAL, Pattern, PatternType, Permission, WILDCARD};

    fn reader(principal: &str) -> Binding {
        Binding {
            resource: Pattern {
                kind: ResourceType::Topic,
                name: "pay".into(),
                pattern: PatternType::Literal,
            },
            principal: principal.into(),
            host: WILDCARD.into(),
            operation: Operation::Read,
            permission: Permission::Allow,
        }
    }

    #[test]
    fn a_copy_is_exposed_if_anonymous_clients_or_all_users_gain_access() {
        let open = Protection::default();
        let (login, acls) =
            (Protection { requires_login: true, ..open }, Protection { enforces_acls: true, ..open });
        let both = Protection { requires_login: true, ..acls };
        let lenient = Protection { allow_everyone_if_no_acl_found: true, ..both };
        let bypassed = Protection { is_anonymous_super_user: true, ..acls };
        for (there, here, principal, copy, is_exposed) in [
            (open, open, "User:alice", "pay", false),
            (login, open, "User:alice", "pay", true),
            (login, acls, "User:alice", "pay", false),
            (acls, login, "User:alice", "pay", true),
            (both, acls, "User:alice", "pay", false),
            (both, acls, EVERY_PRINCIPAL, "pay", true),
            (acls, open, EVERY_PRINCIPAL, "pay", false),
            (lenient, lenient, "User:alice", "pay", false),
            (lenient, lenient, "User:alice", "pay-copy", true),
            (both, bypassed, "User:alice", "pay", true),
            (bypassed, bypassed, "User:alice", "pay", false),
            (bypassed, open, "User:alice", "pay", true),
        ] {
            let bindings = [reader(principal)];
            let exposes = here.readers(&bindings).exposes(copy, &there.readers(&bindings), "pay");
            assert_eq!(exposes, is_exposed, "{there:?} to {here:?}, {principal}, {copy}");
        }
    }
}
