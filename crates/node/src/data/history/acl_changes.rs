//! Finds the changes of ACLs that have no entry in the history. An entry is missing if the node that made the change fails
//! before it can write it, or if the request times out and takes effect later.
//!
//! The history shows a team only what happened while it had the right, so it must know when each right began. Every node
//! compares the ACLs with the history, and the metadata leader is the first to record what is missing.
//! A node saves the ACLs that it has compared in a file, so that it also finds the changes from before its start.
//!
//! A node without that file cannot tell a missing entry from an expired one. It treats every ACL without an entry as new,
//! until the other nodes have had the time to record what is missing.
//!
//! Must never: delay a change.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use chronik_acl::Binding;
use chronik_admin_types::v1::AuditEntry;
use chronik_cluster::{checksummed, now_ms};
use chronik_history::{Entry, ExactChange, Subject, Wanted};
use chronik_metadata::{AclEntries, AclVersion, Command, MetadataImage};
use chronik_util::blocking;
use chronik_util::retry::Backoff;
use serde::{Deserialize, Serialize};
use tracing::warn;

use super::History;
use crate::base::audit::Audit;
use crate::base::context::Context;
use crate::base::tasks::Task;

/// The file in the data directory.
pub(super) const FILE: &str = "recorded-acls.json";
/// The pause before each search for the entries.
const INTERVAL: Duration = Duration::from_secs(5);
/// After so many searches in a row that find nothing, the metadata leader records the changes.
const LEADER_SEARCHES: u32 = 2;
/// The same for any other node. A leader that has started since the changes has not seen them.
const FOLLOWER_SEARCHES: u32 = 12;
/// After so many, a node without the file concludes that the entries have expired.
const SEARCHES_WITHOUT_FILE: u32 = FOLLOWER_SEARCHES + 3;
/// The period that is searched first, in milliseconds.
const RECENT_MS: i64 = 60_000;

/// For each ACL that has changed, whether it exists now.
pub type AclChanges = BTreeMap<Binding, bool>;

/// A state of the ACLs up to which the history has all changes.
#[derive(Clone)]
pub(super) struct RecordedAcls {
    entries: Arc<AclEntries>,
    /// `None` until the first comparison of this process.
    version: Option<AclVersion>,
    /// The ACLs at the start, while it is unknown which of them are recorded.
    unverified: Option<Arc<AclEntries>>,
}

/// The content of the file.
#[derive(Serialize, Deserialize)]
struct Stored {
    acls: Vec<Binding>,
}

impl RecordedAcls {
    /// Reads the file.
    pub(super) fn load(context: &Context, file: Option<&Path>) -> Self {
        let read = |path: &Path| -> anyhow::Result<Option<Stored>> {
            let json = context.groups.wal().disk().read_file(path)?;
            json.map(|json| checksummed::decode(&json)).transpose()
        };
        let stored = file.and_then(|path| {
            read(path).inspect_err(|error| warn!("cannot read {FILE}, so it is replaced: {error}")).ok()?
        });
        let unverified = stored.is_none().then(|| context.metadata.image().acls().clone());
        let entries = Arc::new(stored.into_iter().flat_map(|it| it.acls).collect());
        Self { entries, version: None, unverified }
    }

    fn is_of(&self, image: &MetadataImage) -> bool {
        self.version.is_some() && Arc::ptr_eq(image.acls(), &self.entries)
    }

    fn changes_until(&self, image: &MetadataImage) -> AclChanges {
        let all = || self.entries.iter().chain(image.acls().iter()).cloned().collect();
        let changed = self.version.as_ref().and_then(|version| image.acls_changed_since(version));
        let change = |binding| {
            let exists = image.acls().contains(&binding);
            (exists != self.entries.contains(&binding)).then_some((binding, exists))
        };
        changed.unwrap_or_else(all).into_iter().filter_map(change).collect()
    }
}

/// The ACL that an entry creates or deletes, and whether it exists afterwards.
pub fn changed_acl(entry: &Entry) -> Option<(&Binding, bool)> {
    let Entry::Change(change) = entry else { return None };
    let ExactChange::Metadata(revision) = change.exact.as_deref()? else { return None };
    match &revision.subject {
        Subject::Acl { binding } if !change.dry_run => {
            Some((binding, revision.values.first()?.old.is_none()))
        }
        _ => None,
    }
}

pub(super) async fn record_missing_changes(history: Arc<History>, task: Task) {
    let (metadata, mut changes) = (&history.context.metadata, history.context.metadata.changes());
    task.succeed();
    history.verify_initial_acls().await;
    loop {
        task.succeed();
        let image = metadata.image();
        let recorded = history.recorded_acls.lock().clone();
        if !recorded.is_of(&image) {
            let limit = || if history.context.leads_metadata() { LEADER_SEARCHES } else { FOLLOWER_SEARCHES };
            history.record_acl_changes(history.wait_for_entries(recorded.changes_until(&image), limit).await);
            let (entries, version) = (image.acls().clone(), Some(image.acl_version()));
            *history.recorded_acls.lock() =
                RecordedAcls { entries: entries.clone(), version, unverified: None };
            if let Err(error) = history.save_acls(entries).await {
                warn!("cannot write {FILE}: {error}");
            }
        } else if changes.changed().await.is_err() {
            return;
        }
    }
}

impl History {
    /// The changes of ACLs up to `image` that this node has seen, and for which it finds no entry.
    pub async fn unrecorded_acl_changes(&self, image: &MetadataImage) -> AclChanges {
        let recorded = self.recorded_acls.lock().clone();
        self.without_entries(recorded.changes_until(image)).await
    }

    /// On a node without the file, waits until the ACLs of the start can count as recorded.
    async fn verify_initial_acls(&self) {
        let Some(entries) = self.recorded_acls.lock().unverified.clone() else { return };
        let created = entries.iter().map(|binding| (binding.clone(), true)).collect();
        self.wait_for_entries(created, || SEARCHES_WITHOUT_FILE).await;
        *self.recorded_acls.lock() = RecordedAcls { entries, version: None, unverified: None };
    }

    async fn save_acls(&self, entries: Arc<AclEntries>) -> io::Result<()> {
        let Some(path) = self.acl_file.clone() else { return Ok(()) };
        let disk = self.context.groups.wal().disk().clone();
        let save = move || {
            let stored = Stored { acls: entries.iter().cloned().collect() };
            disk.replace_file(&path, &checksummed::encode(&stored)?)
        };
        blocking::run(save).await.unwrap_or(Ok(()))
    }

    /// Waits until the changes have entries, or `limit` searches in a row have found none. Returns those that have none.
    async fn wait_for_entries(&self, mut missing: AclChanges, limit: impl Fn() -> u32) -> AclChanges {
        let (mut searches, mut backoff) = (0, Backoff::fixed(INTERVAL));
        while !missing.is_empty() {
            backoff.pause().await;
            if !self.is_history_led().await {
                searches = 0;
                continue;
            }
            let count = missing.len();
            missing = self.without_entries(missing).await;
            // The entry of a later change hides that of an earlier one.
            let image = self.context.metadata.image();
            missing.retain(|binding, exists| image.acls().contains(binding) == *exists);
            searches = if missing.len() == count { searches + 1 } else { 0 };
            if searches >= limit() && self.is_history_led().await {
                break;
            }
        }
        missing
    }

    /// The changes that the newest entry of their ACL does not describe.
    async fn without_entries(&self, mut changes: AclChanges) -> AclChanges {
        // A node that was down applies old changes.
        for since_ms in [Some(now_ms() - RECENT_MS), None] {
            if changes.is_empty() {
                break;
            }
            let wanted = changes.clone();
            let fits =
                Box::new(move |it: &Entry| changed_acl(it).is_some_and(|it| wanted.contains_key(it.0)));
            let found =
                self.recall(Wanted { since_ms, until_ms: None, limit: usize::MAX, fits }).await.entries;
            let newest: BTreeMap<&Binding, bool> = found.iter().filter_map(changed_acl).collect();
            changes.retain(|binding, exists| newest.get(binding) != Some(exists));
        }
        changes
    }

    fn record_acl_changes(&self, changes: AclChanges) {
        let image = self.context.metadata.image();
        let reason = "recorded afterwards, because the change had no entry".to_owned();
        let entry = AuditEntry { principal: "unknown".to_owned(), reason, ..AuditEntry::default() };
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
