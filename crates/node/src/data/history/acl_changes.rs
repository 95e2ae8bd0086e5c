//! Finds the changes of ACLs that have no entry in the history. An entry is missing if the node that made the change fails
//! before it can write it, or if the request times out and takes effect later.
//!
//! The history shows a team only what happened while it had the right, so it must know when each right began. The metadata
//! lists the changes that may lack an entry. The metadata leader records those that do, and then confirms them all.
//!
//! Must never: delay a change.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use chronik_acl::Binding;
use chronik_admin_types::v1::AuditEntry;
use chronik_cluster::now_ms;
use chronik_history::acl_entries::{UNKNOWN_AUTHOR, changed_acl, lacks_entry};
use chronik_history::{Entry, Wanted};
use chronik_metadata::{Command, UnauditedAcls};
use chronik_util::retry::Backoff;
use tracing::debug;

use super::{History, PAUSE, TIMEOUT};
use crate::base::audit::Audit;
use crate::base::tasks::Task;

/// The pause before each search for the entries.
const INTERVAL: Duration = Duration::from_secs(5);
/// After so many searches in a row that find nothing, the metadata leader records the changes.
const SEARCHES: u32 = 2;
/// The period that is searched first, in milliseconds.
const RECENT_MS: i64 = 60_000;

/// Each changed ACL and whether it existed afterwards, oldest first.
type AclChanges = Vec<(Binding, bool)>;

pub(super) async fn record_missing_changes(history: Arc<History>, task: Task) {
    let (metadata, mut changes) = (&history.context.metadata, history.context.metadata.changes());
    let mut backoff = Backoff::fixed(INTERVAL);
    loop {
        task.succeed();
        // The time comes first, because later changes must not be older.
        let (at_ms, unaudited) = (now_ms(), metadata.image().unaudited_acls().clone());
        if unaudited.changes().is_empty() {
            let Ok(()) = changes.changed().await else { return };
        } else if history.context.leads_metadata() {
            history.complete_acl_audit(&unaudited, at_ms).await;
        } else {
            backoff.pause().await;
        }
    }
}

impl History {
    /// The changes for which this node finds no entry.
    pub async fn unrecorded_acl_changes(&self, unaudited: &UnauditedAcls) -> AclChanges {
        let changes: AclChanges = unaudited.changes().iter().cloned().collect();
        let mut missing = changes.clone();
        // A change is old if the history or the metadata has had no leader since.
        for since_ms in [Some(now_ms() - RECENT_MS), None] {
            if missing.is_empty() {
                break;
            }
            let wanted: BTreeSet<Binding> = changes.iter().map(|(binding, _)| binding.clone()).collect();
            let fits =
                Box::new(move |it: &Entry| changed_acl(it).is_some_and(|it| wanted.contains(it.binding)));
            let found =
                self.recall(Wanted { since_ms, until_ms: None, limit: usize::MAX, fits }).await.entries;
            let entries: Vec<_> = found.iter().filter_map(changed_acl).collect();
            let lacking = changes.iter().zip(lacks_entry(&changes, unaudited.since_ms(), &entries));
            missing = lacking.filter(|(_, lacks)| *lacks).map(|(change, _)| change.clone()).collect();
        }
        missing
    }

    /// Records the changes that get no entry, and confirms them all once the topic has their entries.
    async fn complete_acl_audit(&self, unaudited: &UnauditedAcls, at_ms: i64) {
        let missing = self.wait_for_entries(unaudited).await;
        if !self.context.leads_metadata() {
            return;
        }
        self.record_acl_changes(missing);
        // The search also finds the entries that only this node has.
        let mut backoff = Backoff::fixed(PAUSE);
        while self.recorder.waiting_shared(usize::MAX).iter().any(|entry| changed_acl(entry).is_some()) {
            backoff.pause().await;
        }
        let confirmation = Command::ConfirmAclAudit { total: unaudited.total(), at_ms };
        if let Err(error) = self.context.metadata.propose(confirmation, TIMEOUT).await {
            debug!("cannot confirm the audit entries of ACLs yet: {error}");
        }
    }

    /// Waits until the changes have entries, or [`SEARCHES`] searches in a row have found none. Returns those that have none.
    async fn wait_for_entries(&self, unaudited: &UnauditedAcls) -> AclChanges {
        let (mut count, mut searches, mut backoff) = (unaudited.changes().len(), 0, Backoff::fixed(INTERVAL));
        loop {
            backoff.pause().await;
            if !self.is_history_led().await {
                searches = 0;
                continue;
            }
            let missing = self.unrecorded_acl_changes(unaudited).await;
            searches = if missing.len() == count { searches + 1 } else { 0 };
            count = missing.len();
            if count == 0 || (searches >= SEARCHES && self.is_history_led().await) {
                return missing;
            }
        }
    }

    fn record_acl_changes(&self, changes: AclChanges) {
        let image = self.context.metadata.image();
        let reason = "recorded afterwards, because the change had no entry".to_owned();
        let entry = AuditEntry { principal: UNKNOWN_AUTHOR.to_owned(), reason, ..AuditEntry::default() };
        let audit = Audit::new(self.recorder.clone());
        for (binding, exists) in changes {
            let bindings = vec![binding];
            let command =
                if exists { Command::CreateAcls { bindings } } else { Command::DeleteAcls { bindings } };
            for note in audit.note_each(&entry, &image, &command) {
                note.end("ok");
            }
        }
    }
}
