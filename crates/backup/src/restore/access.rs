//! Restores users, ACLs, quotas and the settings of groups, as far as the caller's key allows.
//!
//! Must never: change users or ACLs for a key without the role `admin`, or put records under other ACLs for a key
//! that may not read them.

use std::collections::BTreeSet;

use chronik_admin_types::ErrorCode::Forbidden;
use chronik_admin_types::v1::AuditEntry;
use chronik_archive::access::{self, Way};
use chronik_archive::group_settings;
use chronik_archive::settings::Settings;
use chronik_cluster::ProposalError;
use chronik_metadata::Command;
use chronik_node::base::caller::Caller;

use super::TIMEOUT;
use crate::Archive;
use chronik_node::base::errors::{ErrorKind, ServiceError, failure};
use chronik_node::data::group_config::{self, dead_letter_rights};

impl Archive {
    /// Rejects a key that may not read records, if ACLs protect those of the other `cluster` there or would here.
    pub(super) fn check_may_import(
        &self,
        cluster: &str,
        theirs: &Settings,
        caller: &Caller,
    ) -> Result<(), ServiceError> {
        if caller.may_read_records()
            || (!self.context.live_config.get().acl.enabled && theirs.acls.is_empty())
        {
            return Ok(());
        }
        let detail = format!(
            "restoring from cluster {cluster} requires the right records:read, which the key {} lacks, because other \
             ACLs apply to the records here",
            caller.key_id
        );
        let hint = "an admin can create a key with it: chronikctl key create NAME --role operator --allow records:read";
        Err(ServiceError::new(ErrorKind::Forbidden, Forbidden, detail, hint))
    }

    /// The commands that add the settings that groups lack here; with `only`, for those of these groups that have none.
    pub(super) fn missing_group_settings(
        &self,
        settings: &Settings,
        only: Option<BTreeSet<&str>>,
    ) -> Vec<Command> {
        let image = self.context.metadata.image();
        let mut theirs = settings.groups.clone().unwrap_or_default();
        if let Some(only) = only {
            theirs.retain(|group, _| {
                only.contains(group.as_str()) && !image.group_configs().contains_key(group)
            });
        }
        group_settings::changes(image.group_configs(), &theirs, Way::Add)
    }

    /// A key without both rights to records may direct dead letters only to a topic that it is `restoring`. Takes the other
    /// dead-letter settings out of the commands, and returns warnings.
    pub(super) fn withhold_dead_letters(
        &self,
        commands: &mut [Command],
        restoring: &[&str],
        caller: &Caller,
    ) -> Vec<String> {
        let (image, mut warnings) = (self.context.metadata.image(), Vec::new());
        if caller.has_record_rights() || !self.context.live_config.get().acl.enabled {
            return warnings;
        }
        for command in commands {
            let Command::AlterGroupConfig { group, changes } = command else { continue };
            let values = group_config::changed(image.group_configs().get(group), changes);
            let Some(target) = dead_letter_rights::target(&values) else { continue };
            let is_new = restoring.contains(&target) && image.topic(target).is_none();
            if !is_new && changes.keys().any(|name| dead_letter_rights::is_setting(name)) {
                changes.retain(|name, _| !dead_letter_rights::is_setting(name));
                warnings.push(format!(
                    "group {} does not get its dead-letter settings, because the key lacks records:read or records:write; \
                     set them with a Kafka client that may write to {target}",
                    chronik_link::shown(&*group)
                ));
            }
        }
        warnings
    }

    /// Adds the quotas that are missing here and, for an admin, the users and ACLs.
    pub(super) async fn restore_access(
        &self,
        settings: &Settings,
        cluster: &str,
        caller: &Caller,
    ) -> Result<(), ServiceError> {
        let entry = audit_entry(cluster, caller);
        for command in access::changes(&self.context.metadata.image(), settings, Way::Add) {
            if caller.is_admin() || matches!(command, Command::AlterQuotas { .. }) {
                self.propose_audited(command, &entry).await?;
            }
        }
        Ok(())
    }

    /// Proposes a command. Each user, ACL and quota that it changes gets a copy of `entry` in the audit log.
    pub async fn propose_audited(&self, command: Command, entry: &AuditEntry) -> Result<(), ProposalError> {
        let notes = self.audit.note_each(entry, &self.context.metadata.image(), &command);
        let done = self.context.metadata.propose(command, TIMEOUT).await.map(drop);
        self.audit.end_all(notes, &done.clone().map_err(failure));
        done
    }
}

pub(super) fn audit_entry(cluster: &str, caller: &Caller) -> AuditEntry {
    let (key_id, key_name) = (caller.key_id.clone(), caller.key_name.clone());
    let reason = format!("restored from the archive of cluster {cluster}");
    AuditEntry { key_id, key_name, reason, ..AuditEntry::default() }
}
