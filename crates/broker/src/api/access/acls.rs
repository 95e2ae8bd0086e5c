//! ACLs in the admin API.

use std::collections::BTreeSet;
use std::sync::Arc;

use chronik_acl::{Authorizer, Binding, Filter, Operation, Reason, ResourceType, Who};
use chronik_admin_types::v1::{AclDecision, AclEntry, AclFilter, AclReason, Acls as KnownAcls};

use crate::Node;
use crate::api::problem::problem;
use chronik_admin::ambient::consequences;
use chronik_admin::{AclStore, ResponseFuture};
use chronik_cluster::ProposalError;
use chronik_kafka::MAX_CHANGES;
use chronik_node::base::key_roles::role_denies;
use chronik_node::data::access::acls::check_new;

/// The most entries or hosts in each list of a decision.
const MAX_LISTED: usize = 100;

/// The lists as operators see and change them, through the admin API.
impl AclStore for Node {
    fn known_acls(&self, filter: AclFilter) -> KnownAcls {
        let (image, filter) = (self.context.metadata.image(), Filter::from(filter));
        let selected = || image.acls().iter().filter(|binding| filter.matches(binding));
        let settings = self.access.acl_settings();
        KnownAcls {
            applied: settings.is_some(),
            super_users: settings
                .map_or_else(Vec::new, |settings| settings.super_users.into_iter().collect()),
            acls: selected().take(MAX_CHANGES).cloned().map(AclEntry::from).collect(),
            count: selected().count() as u64,
        }
    }

    fn check_acls(&self, who: &Who<'_>, operation: Operation, kind: ResourceType, name: &str) -> AclDecision {
        let image = self.context.metadata.image();
        if role_denies(&image, who.principal, operation, kind, name) {
            return AclDecision { allowed: false, reason: AclReason::KeyRole, ..AclDecision::default() };
        }
        let Some(settings) = self.access.acl_settings() else {
            return AclDecision { allowed: true, reason: AclReason::NotApplied, ..AclDecision::default() };
        };
        let found = chronik_acl::explain(&settings, image.acls().iter(), who, operation, kind, name);
        let entries =
            |all: Vec<&Binding>| all.into_iter().take(MAX_LISTED).cloned().map(AclEntry::from).collect();
        AclDecision {
            allowed: found.is_allowed,
            reason: match found.reason {
                Reason::SuperUser => AclReason::SuperUser,
                Reason::NoAclFound => AclReason::NoAclFound,
                Reason::Allow => AclReason::AllowAcl,
                Reason::Deny => AclReason::DenyAcl,
                Reason::NoAllow => AclReason::NoAllowAcl,
                Reason::Guarded => AclReason::GuardedTopic,
            },
            allowing: entries(found.allowing),
            denying: entries(found.denying),
            other_hosts: found.other_hosts.into_iter().take(MAX_LISTED).map(str::to_owned).collect(),
            allow_everyone_if_no_acl_found: settings.allow_everyone_if_no_acl_found,
        }
    }

    fn acl_authorizer(&self) -> Option<Arc<Authorizer>> {
        self.access.acl_authorizer()
    }

    fn create_acls(&self, acls: Vec<AclEntry>) -> ResponseFuture<()> {
        let (access, bindings) =
            (self.access.clone(), acls.into_iter().map(Binding::from).collect::<Vec<_>>());
        Box::pin(async move {
            bindings.iter().try_for_each(check_new).map_err(problem)?;
            let created: Result<(), ProposalError> =
                access.add_acls(bindings, &consequences()).await.into_iter().collect();
            created.map_err(problem)
        })
    }

    fn select_acls(&self, filters: Vec<AclFilter>) -> ResponseFuture<Vec<AclEntry>> {
        let (access, filters) =
            (self.access.clone(), filters.into_iter().map(Filter::from).collect::<Vec<_>>());
        Box::pin(async move {
            let selected = access.removable_acls(filters).await.map_err(problem)?;
            let selected: BTreeSet<Binding> = selected.into_iter().flatten().collect();
            Ok(selected.into_iter().map(AclEntry::from).collect())
        })
    }

    fn delete_acls(&self, acls: Vec<AclEntry>) -> ResponseFuture<()> {
        let (access, bindings) = (self.access.clone(), acls.into_iter().map(Binding::from).collect());
        Box::pin(async move { access.delete_known(bindings, &consequences()).await.map_err(problem) })
    }
}
