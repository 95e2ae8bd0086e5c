//! Joins the users, ACLs, quotas and last uses of a cluster into one list. Each of these may be missing.
//!
//! Must never: show "none" for something that could not be listed.

use std::collections::BTreeMap;

use chronik_admin_types::v1::{AclEntry, ObjectUsage, QuotaView, UserView};
use chronik_util::units::grouped;

use crate::event::{Unlisted, UserReport};
use crate::texts;

/// The principal of the ACLs that apply to all users.
pub const EVERY_USER: &str = "User:*";

/// The users, and what is unknown about them.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct UserList {
    /// Every principal that has a password, an ACL or a quota, or is a super user; by name.
    pub users: Vec<User>,
    /// The quotas that name no user, but apply to users: those of the default user and of client ids.
    pub shared_quotas: Vec<QuotaView>,
    /// The time of the last uses, by the cluster's clock.
    pub now_ms: i64,
    /// Which lists the node has sent.
    pub listed: Listed,
    /// A sentence for everything that is missing.
    pub gaps: Vec<String>,
    /// Whether the key was denied a list.
    pub was_denied: bool,
}

/// Which lists are complete.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Listed {
    /// The users that have passwords.
    pub passwords: bool,
    /// The ACLs.
    pub acls: bool,
    /// The quotas.
    pub quotas: bool,
}

/// One principal.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct User {
    /// Its type and name, such as `User:alice`.
    pub principal: String,
    /// Its password, if the cluster stores one.
    pub password: Option<UserView>,
    /// Whether ACLs do not restrict it.
    pub is_super_user: bool,
    /// The entries that name it.
    pub acls: Vec<AclEntry>,
    /// The quotas that name it.
    pub quotas: Vec<QuotaView>,
    /// Its last use. Nodes record it only for users with a password.
    pub usage: Option<ObjectUsage>,
}

impl User {
    /// Returns the user name, or the whole principal if it has another type.
    pub fn name(&self) -> &str {
        self.principal.strip_prefix("User:").unwrap_or(&self.principal)
    }
}

impl UserList {
    pub(super) fn of(UserReport { users, acls, quotas, usage }: UserReport) -> Self {
        let (mut list, mut all) = (Self::default(), BTreeMap::new());
        let failures = [
            ("users", users.as_ref().err()),
            ("ACLs", acls.as_ref().err()),
            ("quotas", quotas.as_ref().err()),
            ("last uses", usage.as_ref().err()),
        ];
        list.note_failures(&failures);
        list.listed = Listed { passwords: users.is_ok(), acls: false, quotas: quotas.is_ok() };
        for view in users.map_or_default(|it| it.users) {
            let user = entry(&mut all, format!("User:{}", view.name));
            user.password = Some(view);
        }
        if let Ok(acls) = acls {
            let shown = acls.acls.len() as u64;
            list.listed.acls = shown >= acls.count;
            if shown < acls.count {
                let (shown, count) = (grouped(shown), grouped(acls.count));
                list.gaps.push(format!(
                    "{shown} of {count} ACLs; chronikctl acl list --principal finds the others."
                ));
            }
            if !acls.applied {
                list.gaps.push("ACLs are not applied: every client may do everything.".into());
            }
            for principal in acls.super_users {
                entry(&mut all, principal).is_super_user = true;
            }
            for acl in acls.acls {
                entry(&mut all, acl.principal.clone()).acls.push(acl);
            }
        }
        for quota in quotas.map_or_default(|it| it.quotas) {
            match quota.entity.get("user") {
                Some(Some(name)) => entry(&mut all, format!("User:{name}")).quotas.push(quota),
                _ if quota.entity.contains_key("ip") => {}
                _ => list.shared_quotas.push(quota),
            }
        }
        if let Ok(usage) = usage {
            list.gaps.extend(texts::missing_uses(&usage, &usage.objects.values().collect::<Vec<_>>()));
            list.now_ms = usage.now_ms;
            for (name, usage) in usage.objects {
                entry(&mut all, format!("User:{name}")).usage = Some(usage);
            }
        }
        Self { users: all.into_values().collect(), ..list }
    }

    /// Adds one sentence for each cause.
    fn note_failures(&mut self, failures: &[(&str, Option<&Unlisted>)]) {
        let mut by_cause: BTreeMap<&Unlisted, Vec<&str>> = BTreeMap::new();
        for (list, cause) in failures.iter().filter_map(|(list, cause)| Some((*list, (*cause)?))) {
            by_cause.entry(cause).or_default().push(list);
        }
        self.was_denied = by_cause.contains_key(&Unlisted::Denied);
        self.gaps.extend(by_cause.into_iter().map(|(cause, lists)| match cause {
            Unlisted::Denied => format!("This key may not list: {}.", lists.join(", ")),
            Unlisted::Failed(error) => format!("Cannot list {}: {error}", lists.join(", ")),
        }));
    }

    /// Returns the entries that apply to all users.
    pub fn common_acls(&self) -> &[AclEntry] {
        let found = self.users.binary_search_by(|user| user.principal.as_str().cmp(EVERY_USER));
        found.map_or(&[], |index| &self.users[index].acls)
    }
}

fn entry(all: &mut BTreeMap<String, User>, principal: String) -> &mut User {
    all.entry(principal)
        .or_insert_with_key(|principal| User { principal: principal.clone(), ..User::default() })
}
