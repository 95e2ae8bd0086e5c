//! Access control lists: which bindings there are.

use std::collections::BTreeSet;
use std::sync::Arc;

use chronik_acl::Binding;

use super::Applied;
use crate::command::Outcome;
use crate::error::MetadataError;
use crate::image::MetadataImage;
use crate::level::SAFEGUARD_LEVEL;

/// Most bindings at one time. They travel with every snapshot.
pub const MAX_ACLS: usize = 100_000;

/// No binding is created while so many changes are unconfirmed. Deletions remain possible.
const MAX_UNAUDITED_ACLS: usize = 2 * MAX_ACLS;

/// Longest name, principal and host in a binding, in bytes. A principal can be the subject of a certificate.
const MAX_TEXT: usize = 1_000;

impl MetadataImage {
    pub(super) fn create_acls(&mut self, bindings: Vec<Binding>) -> Applied {
        bindings.iter().try_for_each(check_acl)?;
        let new: BTreeSet<_> = bindings.into_iter().filter(|binding| !self.acls.contains(binding)).collect();
        if new.is_empty() {
            return Ok(Outcome::AclsCreated);
        }
        if self.acls.size() + new.len() > MAX_ACLS {
            let reason = format!(
                "there would be more than {MAX_ACLS} access control entries; delete unused entries or use prefixes"
            );
            return Err(MetadataError::LimitReached { reason });
        }
        if self.unaudited_acls.changes().len() >= MAX_UNAUDITED_ACLS {
            let reason = format!(
                "{MAX_UNAUDITED_ACLS} changes of access control entries are not in the audit log yet; see chronikctl health"
            );
            return Err(MetadataError::LimitReached { reason });
        }
        for binding in new {
            self.record_acl_change(&binding, true);
            Arc::make_mut(&mut self.acls).insert_mut(binding);
        }
        Ok(Outcome::AclsCreated)
    }

    pub(super) fn delete_acls(&mut self, bindings: &[Binding]) -> Outcome {
        for binding in bindings {
            if self.acls.contains(binding) {
                Arc::make_mut(&mut self.acls).remove_mut(binding);
                self.record_acl_change(binding, false);
            }
        }
        Outcome::AclsDeleted
    }

    pub(super) fn confirm_acl_audit(&mut self, total: u64, at_ms: i64) -> Outcome {
        self.unaudited_acls.confirm(total, at_ms);
        Outcome::AclAuditConfirmed
    }

    fn record_acl_change(&mut self, binding: &Binding, exists: bool) {
        self.acl_log.record(binding.clone());
        self.record_later_acl(binding);
        if self.level >= SAFEGUARD_LEVEL {
            self.unaudited_acls.push(binding.clone(), exists);
        }
    }
}

/// Whether the binding can be created, as far as that it alone shows.
///
/// # Errors
/// [`MetadataError::InvalidRequest`] with what is wrong with it.
pub fn check_acl(binding: &Binding) -> Result<(), MetadataError> {
    let reject = |reason: String| Err(MetadataError::InvalidRequest { reason });
    if let Err(invalid) = binding.validate() {
        return reject(invalid.to_string());
    }
    let texts = [
        ("the resource's name", &binding.resource.name),
        ("the principal", &binding.principal),
        ("the host", &binding.host),
    ];
    match texts.into_iter().find(|(_, text)| text.len() > MAX_TEXT) {
        Some((what, _)) => {
            reject(format!("{what} in an access control entry is longer than {MAX_TEXT} bytes"))
        }
        None => Ok(()),
    }
}
