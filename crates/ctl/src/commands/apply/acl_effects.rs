//! Adds to a plan the effects of its ACL changes that the files do not show. Pure.

use std::collections::BTreeSet;

use chronik_acl::{
    Authorizer, Binding, Operation, Pattern, PatternType, Permission, ResourceType, Settings, WILDCARD, Who,
};
use chronik_admin_types::v1::AclEntry;

use super::change::Step;
use super::plan::Plan;

/// The entries that a plan creates and deletes.
pub(super) struct AclChanges {
    created: Vec<Binding>,
    deleted: BTreeSet<Binding>,
}

impl AclChanges {
    pub fn of(plan: &Plan) -> Self {
        let mut changes = Self { created: Vec::new(), deleted: BTreeSet::new() };
        for change in &plan.changes {
            match &change.step {
                Step::CreateAcl(acl) => changes.created.push(acl.clone()),
                Step::DeleteAcl(acl) => changes.deleted.extend([acl.clone()]),
                _ => {}
            }
        }
        changes
    }

    pub fn has_deletions(&self) -> bool {
        !self.deleted.is_empty()
    }

    /// Warns of the new grants that a denial in the cluster overrides entirely, such as one that `user delete` left.
    pub fn overridden(&self, found: &BTreeSet<Binding>) -> Vec<String> {
        let grants = self.created.iter().filter(|it| it.permission == Permission::Allow);
        let denials = grants.map(|grant| Binding {
            host: WILDCARD.to_owned(),
            operation: Operation::All,
            permission: Permission::Deny,
            ..grant.clone()
        });
        let kept: BTreeSet<_> =
            denials.filter(|it| found.contains(it) && !self.deleted.contains(it)).collect();
        let warning = |it| format!("a new entry has no effect until you delete \"{}\"", AclEntry::from(it));
        kept.into_iter().map(warning).collect()
    }

    /// Returns a blocker for each resource that `allow_everyone_if_no_acl_found` would open.
    pub fn opened(&self, found: &BTreeSet<Binding>) -> Vec<String> {
        let after = || found.difference(&self.deleted).chain(&self.created);
        let [closed, open] = [false, true].map(|allow_everyone_if_no_acl_found| {
            Authorizer::new(Settings { allow_everyone_if_no_acl_found, ..Settings::default() }, after())
        });
        let is_opened = |Pattern { kind, name, pattern }: &Pattern| {
            // No entry has this principal, or a name that ends with this character.
            let who = Who { principal: "", host: WILDCARD };
            let is_one =
                *kind == ResourceType::Cluster || (*pattern == PatternType::Literal && name != WILDCARD);
            let name = if is_one { name.clone() } else { format!("{name}\0") };
            let may = |acls: &Authorizer| acls.may(&who, Operation::Describe, *kind, &name);
            may(&open) && !may(&closed)
        };
        let mut seen = BTreeSet::new();
        let last = self.deleted.iter().filter(|it| seen.insert(&it.resource) && is_opened(&it.resource));
        last.map(|it| {
            format!(
                "deleting \"{}\" would open its resource to every user, because \
                 acl.allow_everyone_if_no_acl_found is true; list another entry for it, such as a denial for User:*, or \
                 use chronikctl acl delete",
                AclEntry::from(it.clone())
            )
        })
        .collect()
    }
}
