//! The keys, ACL entries and quotas that belong to one principal.

use std::collections::BTreeSet;

use chronik_acl::{Binding, EVERY_PRINCIPAL, Operation, Pattern, Permission, WILDCARD};
use chronik_admin_types::v1::{AclEntry, HIDDEN_NAME, OwnAccess, QuotaView, UserDeletion};
use chronik_config::OidcConfig;

use super::{Access, keys};
use crate::base::acl_view::AclView;
use crate::base::errors::{ServiceError, TIMEOUT};

impl Access {
    /// Returns what would otherwise pass to the next user of this name.
    pub async fn user_deletion(&self, user: &str) -> Result<UserDeletion, ServiceError> {
        let principal = format!("User:{user}");
        if principal == EVERY_PRINCIPAL {
            return Ok(UserDeletion::default());
        }
        self.context.metadata.catch_up(TIMEOUT).await?;
        let image = self.context.metadata.image();
        let keys = image.keys().values().filter(|key| key.principal.as_ref() == Some(&principal));
        // The setting can be in force before the ACLs are enforced.
        let opens = self.context.live_config.get().acl.allow_everyone_if_no_acl_found;
        let (deleted, created) = without_rights(image.acls().iter(), &principal, opens);
        Ok(UserDeletion {
            revoked_keys: keys.map(keys::view).collect(),
            deleted_acls: deleted.into_iter().map(AclEntry::from).collect(),
            has_grant: OidcConfig::of(&self.context.config)
                .is_some_and(|oidc| oidc.can_grant_principal(&principal)),
            created_acls: created.into_iter().map(AclEntry::from).collect(),
        })
    }

    /// Returns what applies to a bound caller.
    pub fn own_access(&self, view: &AclView) -> OwnAccess {
        let (image, principal) = (self.context.metadata.image(), view.who().principal);
        let own = image.acls().iter().filter(|it| [principal, EVERY_PRINCIPAL].contains(&&*it.principal));
        let acls = own.cloned().map(|mut binding| {
            let Pattern { kind, name, .. } = &mut binding.resource;
            if binding.permission == Permission::Deny && !view.may(Operation::Describe, *kind, name) {
                HIDDEN_NAME.clone_into(name);
            }
            binding
        });
        // A named client id without a user can be another team's.
        let applies = |quota: &QuotaView| match quota.entity.get("user") {
            Some(Some(user)) => user == view.user(),
            _ => !quota.entity.contains_key("ip") && quota.entity.values().all(Option::is_none),
        };
        OwnAccess {
            principal: Some(principal.to_owned()),
            user: self.user(view.user()).ok(),
            allow_everyone_if_no_acl_found: self.context.live_config.get().acl.allow_everyone_if_no_acl_found,
            acls: BTreeSet::from_iter(acls).into_iter().map(AclEntry::from).collect(),
            quotas: self.list_quotas().into_iter().filter(applies).collect(),
        }
    }
}

/// Returns the principal's allowing entries. If a resource without entries `opens`, it also returns a denial for each
/// pattern that has no lasting entry. Another user's allowing entry does not count: that user can be deleted at the same
/// time.
fn without_rights<'a>(
    all: impl Iterator<Item = &'a Binding>,
    principal: &str,
    opens: bool,
) -> (Vec<Binding>, Vec<Binding>) {
    let (own, others): (Vec<_>, Vec<_>) =
        all.partition(|it| it.principal == principal && it.permission == Permission::Allow);
    let is_lasting = |it: &Binding| it.permission == Permission::Deny || it.principal == EVERY_PRINCIPAL;
    let mut named: BTreeSet<_> =
        others.iter().filter(|it| opens && is_lasting(it)).map(|it| &it.resource).collect();
    let denials = own.iter().filter(|it| opens && named.insert(&it.resource)).map(|it| Binding {
        resource: it.resource.clone(),
        principal: principal.to_owned(),
        host: WILDCARD.to_owned(),
        operation: Operation::All,
        permission: Permission::Deny,
    });
    let denials = denials.collect();
    (own.into_iter().cloned().collect(), denials)
}

#[cfg(test)]
mod tests {
    use chronik_acl::{Authorizer, PatternType, ResourceType, Settings, Who};

    use super::*;

    fn entry(user: &str, permission: Permission, prefix: &str) -> Binding {
        let resource =
            Pattern { kind: ResourceType::Topic, name: prefix.into(), pattern: PatternType::Prefixed };
        Binding {
            resource,
            principal: format!("User:{user}"),
            host: "*".into(),
            operation: Operation::Read,
            permission,
        }
    }

    #[test]
    fn two_concurrent_deletions_leave_a_shared_resource_closed() {
        let before = ["one", "two"].map(|user| entry(user, Permission::Allow, "a"));
        let denials = ["User:one", "User:two"].map(|it| without_rights(before.iter(), it, true).1);
        assert!(denials.iter().flatten().any(|it| it.resource == before[0].resource));
    }

    #[test]
    fn a_deletion_ends_the_rights_of_its_user_and_widens_no_access() {
        use Permission::{Allow, Deny};
        let pool = [
            entry("old", Allow, "a"),
            entry("old", Allow, "ab"),
            entry("old", Deny, "ab"),
            entry("old", Deny, "b"),
            entry("other", Allow, "a"),
            entry("*", Allow, "b"),
        ];
        for (chosen, opens) in (0..1 << pool.len()).flat_map(|bits| [(bits, false), (bits, true)]) {
            let before: Vec<_> =
                (0..).zip(&pool).filter(|(bit, _)| chosen >> bit & 1 == 1).map(|it| it.1).collect();
            let (deleted, created) = without_rights(before.iter().copied(), "User:old", opens);
            let after: Vec<_> =
                before.iter().copied().filter(|it| !deleted.contains(it)).chain(&created).collect();
            assert!(after.iter().all(|it| it.principal != "User:old" || it.permission == Deny));
            let settings = Settings { allow_everyone_if_no_acl_found: opens, ..Settings::default() };
            let [before, after] = [before, after].map(|bindings| Authorizer::new(settings.clone(), bindings));
            for principal in ["User:old", "User:other", "User:third"] {
                for topic in ["a1", "ab1", "b1", "c1"] {
                    let may = |acls: &Authorizer| {
                        acls.may(&Who { principal, host: "h" }, Operation::Read, ResourceType::Topic, topic)
                    };
                    assert!(may(&before) || !may(&after), "{chosen:b} {opens} {principal} {topic}");
                }
            }
        }
    }
}
