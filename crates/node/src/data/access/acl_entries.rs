//! Access control lists as operators see and change them.
//!
//! Must never: create only some of the requested entries.

use std::collections::BTreeSet;
use std::sync::Arc;

use chronik_acl::{Binding, Filter, Operation, Reason, ResourceType, Who};
use chronik_admin_types::v1::{AclDecision, AclEntry, AclFilter, AclReason, Acls};
use chronik_cluster::ProposalError;
use chronik_history::Consequences;
use chronik_kafka::MAX_CHANGES;
use chronik_metadata::Command;

use super::Access;
use super::acls::check_new;
use crate::base::errors::ServiceError;
use crate::base::key_roles::role_denies;

/// The most entries or hosts in each list of a decision.
const MAX_LISTED: usize = 100;

impl Access {
    /// The first page of the entries that the filter selects `after` this one, and whether the lists are enforced.
    pub fn list_acls(&self, filter: AclFilter, after: Option<AclEntry>) -> Acls {
        let (image, filter) = (self.context.metadata.image(), Filter::from(filter));
        let selected: Vec<_> = image.acls().iter().filter(|binding| filter.matches(binding)).collect();
        let start = after.map(Binding::from).map_or(0, |after| selected.partition_point(|it| **it <= after));
        let page = selected.iter().skip(start).take(MAX_CHANGES);
        let acls: Vec<_> = page.map(|&binding| AclEntry::from(binding.clone())).collect();
        let settings = self.acl_settings();
        Acls {
            applied: settings.is_some(),
            allow_everyone_if_no_acl_found: settings
                .as_ref()
                .is_some_and(|it| it.allow_everyone_if_no_acl_found),
            super_users: settings
                .map_or_else(Vec::new, |settings| settings.super_users.into_iter().collect()),
            next_cursor: acls.last().filter(|_| start + acls.len() < selected.len()).map(AclEntry::cursor),
            acls,
            count: selected.len() as u64,
        }
    }

    /// Decides about an operation as the Kafka port does. The host `*` stands for an address that no entry names.
    pub fn check_acls(
        &self,
        who: &Who<'_>,
        operation: Operation,
        kind: ResourceType,
        name: &str,
    ) -> AclDecision {
        let image = self.context.metadata.image();
        if role_denies(&image, who.principal, operation, kind, name) {
            return AclDecision { allowed: false, reason: AclReason::KeyRole, ..AclDecision::default() };
        }
        let Some(settings) = self.acl_settings() else {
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

    /// Creates all entries or none.
    pub async fn create_acl_entries(
        self: &Arc<Self>,
        acls: &[AclEntry],
        dry_run: bool,
        consequences: &Consequences,
    ) -> Result<(), ServiceError> {
        let bindings: Vec<_> = acls.iter().cloned().map(Binding::from).collect();
        bindings.iter().try_for_each(check_new)?;
        if dry_run {
            return Ok(self.context.validate(Command::CreateAcls { bindings })?);
        }
        Ok(self.add_acls(bindings, consequences).await.into_iter().collect::<Result<(), ProposalError>>()?)
    }

    /// Returns the entries that any of the filters selects for a deletion, each once.
    pub async fn select_acl_entries(
        self: &Arc<Self>,
        filters: Vec<AclFilter>,
    ) -> Result<Vec<AclEntry>, ServiceError> {
        let selected = self.removable_acls(filters.into_iter().map(Filter::from).collect()).await?;
        let selected: BTreeSet<Binding> = selected.into_iter().flatten().collect();
        Ok(selected.into_iter().map(AclEntry::from).collect())
    }

    /// Deletes these entries. Those that do not exist are skipped.
    pub async fn delete_acl_entries(
        self: &Arc<Self>,
        acls: &[AclEntry],
        dry_run: bool,
        consequences: &Consequences,
    ) -> Result<(), ServiceError> {
        if !dry_run {
            self.delete_known(acls.iter().cloned().map(Binding::from).collect(), consequences).await?;
        }
        Ok(())
    }
}
