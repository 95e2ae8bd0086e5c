//! The effects of ACL changes that the changed entries do not show.

use std::collections::BTreeSet;

use chronik_acl::{
    Authorizer, Binding, CLUSTER_NAME, Operation, Pattern, PatternType, Permission, ResourceType, Settings,
    WILDCARD, Who, operations_on,
};
use chronik_admin_types::v1::{AclEntry, CHECK_ACLS};
use chronik_common::admin::{AdminClient, AdminError};

/// Whether a resource without ACLs is open to all. Every decision of a node says so, also in version 2.6.
pub(crate) async fn allows_everyone(client: &AdminClient) -> Result<bool, AdminError> {
    let query = [
        ("principal", "User:ANONYMOUS".to_owned()),
        ("operation", "describe".to_owned()),
        ("resource_type", "cluster".to_owned()),
        ("name", CLUSTER_NAME.to_owned()),
    ];
    Ok(client.fetch(&CHECK_ACLS, [], &query).await?.allow_everyone_if_no_acl_found)
}

/// The entries that a command creates and deletes. The methods take those that exist before.
#[derive(Default)]
pub(crate) struct AclChanges {
    pub created: Vec<Binding>,
    pub deleted: BTreeSet<Binding>,
}

impl AclChanges {
    fn authorizer(&self, found: &BTreeSet<Binding>, allow_everyone_if_no_acl_found: bool) -> Authorizer {
        let settings = Settings { allow_everyone_if_no_acl_found, ..Settings::default() };
        Authorizer::new(settings, found.difference(&self.deleted).chain(&self.created))
    }

    /// Names the `wanted` grants that denials override entirely, such as those that `user delete` has left.
    pub fn overridden(&self, found: &BTreeSet<Binding>, wanted: &BTreeSet<Binding>) -> Vec<String> {
        let acls = self.authorizer(found, false);
        let is_overridden = |Binding { resource, principal, host, operation, .. }: &Binding| {
            let (who, name) = (Who { principal, host }, typical_name(resource));
            let is_denied = |it: &Operation| acls.denies(&who, *it, resource.kind, &name);
            is_denied(operation)
                || (*operation == Operation::All && operations_on(resource.kind).iter().all(is_denied))
        };
        let grants = wanted.iter().filter(|it| it.permission == Permission::Allow && is_overridden(it));
        grants
            .map(|it| {
                format!(
                    "a denial overrides \"{}\"; to find it, run chronikctl acl list",
                    AclEntry::from(it.clone())
                )
            })
            .collect()
    }

    /// Names a deleted entry for each resource that `allow_everyone_if_no_acl_found` opens.
    pub fn opened(&self, found: &BTreeSet<Binding>) -> Vec<String> {
        let [closed, open] = [false, true].map(|opens| self.authorizer(found, opens));
        let is_opened = |resource: &Pattern| {
            // No entry has this principal.
            let (who, name) = (Who { principal: "", host: WILDCARD }, typical_name(resource));
            let may = |acls: &Authorizer| acls.may(&who, Operation::Describe, resource.kind, &name);
            may(&open) && !may(&closed)
        };
        let mut seen = BTreeSet::new();
        let last = self.deleted.iter().filter(|it| seen.insert(&it.resource) && is_opened(&it.resource));
        last.map(|it| {
            format!(
                "deleting \"{}\" opens its resource to every user, because acl.allow_everyone_if_no_acl_found is true",
                AclEntry::from(it.clone())
            )
        })
        .collect()
    }
}

/// Returns a name that the pattern covers, and that no narrower pattern does.
fn typical_name(Pattern { kind, name, pattern }: &Pattern) -> String {
    let is_one = *pattern == PatternType::Literal && name != WILDCARD;
    match kind {
        ResourceType::Cluster => CLUSTER_NAME.to_owned(),
        _ if is_one => name.clone(),
        _ => format!("{name}\0"),
    }
}
