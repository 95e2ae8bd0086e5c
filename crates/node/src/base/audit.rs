//! Records the changes and denied requests of Kafka clients in the audit log. The admin API writes to the
//! same log.
//!
//! Successful changes get an entry each. Rejected requests are counted for a minute and share an entry, because a client repeats
//! them at once. Applications delete records all day, so only a client's first deletion in a topic gets an entry at once, and the
//! others of that minute share one.
//!
//! Must never: keep a change from being carried out because it cannot be noted, or let rejected requests displace a change.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::v1::{
    ALTER_GROUP, ALTER_QUOTA, AuditAction, AuditEntry, CREATE_ACLS, CREATE_USER, DELETE_ACLS, DELETE_USER,
    Object, SET_PASSWORD, TRIM_TOPIC,
};
use kafka_protocol::error::ResponseError;
use parking_lot::Mutex;

use chronik_history::exact::BySubject;
use chronik_history::{Consequences, ExactChange, Note, Recorder, Subject};
use chronik_kafka::backend::{Failure, Identity};
use chronik_kafka::{AuditCounter, AuditEvent, Counted};
use chronik_metadata::{Command, MetadataImage, Revision};
use chronik_sasl::UserChange;

/// How often the counted requests are written to the audit log.
pub const COUNTING_INTERVAL: Duration = Duration::from_mins(1);
/// The most bytes of an object's name that are recorded. A topic's name has up to 249.
const MAX_OBJECT: usize = 300;
/// The most pairs of client and topic whose deletions of records are counted. Beyond that, each deletion gets an entry.
const MAX_DELETERS: usize = 1_000;

/// Records the requests of Kafka clients in the audit log. Cheap to clone.
#[derive(Clone)]
pub struct Audit {
    recorder: Arc<Recorder>,
    /// Counts the requests that Kafka clients repeat.
    pub counter: Arc<AuditCounter>,
    /// For each client and topic, how many successful deletions of records followed the first one of this minute.
    deletions: Arc<Mutex<HashMap<(Identity, Object), u64>>>,
}

impl Audit {
    /// Creates an audit log that passes its entries to the history's `recorder`.
    pub fn new(recorder: Arc<Recorder>) -> Self {
        Self { recorder, counter: Arc::default(), deletions: Arc::default() }
    }

    /// Begins the entry of a change that a Kafka client is about to make. [`Audit::end`] completes the entry.
    pub fn note(&self, by: &Identity, action: AuditAction, mut object: Object, dry_run: bool) -> Note {
        let text = object.to_string();
        if text.len() > MAX_OBJECT {
            object = text[..text.floor_char_boundary(MAX_OBJECT)].into();
        }
        self.note_entry(AuditEntry { dry_run, ..entry(by, action.name, object) })
    }

    /// Completes the entry of a change with its result. A change that was rejected is only counted.
    pub fn end(&self, note: Note, error: Option<ResponseError>) {
        match error {
            None => note.end("ok"),
            // The change may still be carried out, so it keeps its own entry.
            Some(ResponseError::RequestTimedOut) => note.end(outcome(error)),
            error => self.count(note, error),
        }
    }

    /// Completes the entries of a change that is made as a whole or not at all.
    pub fn end_all<T>(&self, notes: Vec<Note>, result: &Result<T, Failure>) {
        for note in notes {
            self.end(note, result.as_ref().err().map(|failure| failure.error));
        }
    }

    /// Waits for a change of several subjects, and adds the exact values of each subject to its entry.
    pub async fn track<F: Future>(
        notes: Vec<(Note, Subject)>,
        change: impl FnOnce(Consequences) -> F,
    ) -> (Vec<Note>, F::Output) {
        let consequences = Consequences::default();
        let result = Box::pin(change(consequences.clone())).await;
        let mut exact = BySubject::new(consequences.take_exact());
        let notes = notes.into_iter().map(|(mut note, subject)| {
            note.set_exact(exact.take(subject));
            note
        });
        (notes.collect(), result)
    }

    /// Counts a request that was rejected before its entry began.
    pub fn reject(&self, by: &Identity, action: AuditAction, object: Object, error: ResponseError) {
        let (by, action) = (by.clone(), action.name.to_owned());
        self.counter.note(AuditEvent { by, action, object: object.into(), result: outcome(Some(error)) });
    }

    /// Drops the entry and counts the request instead.
    fn count(&self, note: Note, error: Option<ResponseError>) {
        let AuditEntry { principal, host, action, object, .. } = note.withdraw();
        let by = Identity { principal: principal.into(), host: host.into() };
        self.counter.note(AuditEvent { by, action, object: object.into(), result: outcome(error) });
    }

    /// Waits for a change that a Kafka client has asked for, and records its result.
    pub async fn audited<T>(
        &self,
        by: &Identity,
        action: AuditAction,
        object: Object,
        dry_run: bool,
        change: impl Future<Output = Result<T, Failure>>,
    ) -> Result<T, Failure> {
        self.audited_values(by, (action, object), None, dry_run, |_| change).await
    }

    /// Like `audited`, for a change that has consequences. It sets the values with these names; `None` if the names
    /// are not known.
    pub async fn audited_values<T, F: Future<Output = Result<T, Failure>>>(
        &self,
        by: &Identity,
        (action, object): (AuditAction, Object),
        names: Option<Vec<String>>,
        dry_run: bool,
        change: impl FnOnce(Consequences) -> F,
    ) -> Result<T, Failure> {
        let mut note = self.note(by, action, object, dry_run);
        if let Some(names) = names {
            note.sets(names);
        }
        let consequences = Consequences::default();
        let result = Box::pin(change(consequences.clone())).await;
        note.add_hazards(consequences.take_hazards());
        note.set_exact(consequences.take_exact().pop());
        self.end(note, result.as_ref().err().map(|failure| failure.error));
        result
    }

    /// Records `DeleteRecords` on a partition of the topic.
    pub async fn delete_records(
        &self,
        by: &Identity,
        topic: &str,
        deletion: impl Future<Output = Result<i64, Failure>>,
    ) -> Result<i64, ResponseError> {
        let object = Object::Topic(topic.to_owned());
        let note = self.note(by, TRIM_TOPIC.action(), object.clone(), false);
        let deleted = deletion.await.map_err(|failure| failure.error);
        if deleted.is_ok() && self.count_repeated_deletion(by, object) {
            note.withdraw();
        } else {
            self.end(note, deleted.err());
        }
        deleted
    }

    /// Counts a deletion if the client's first one of this minute has an entry already. Returns whether it was counted.
    fn count_repeated_deletion(&self, by: &Identity, object: Object) -> bool {
        let (mut deletions, key) = (self.deletions.lock(), (by.clone(), object));
        if let Some(times) = deletions.get_mut(&key) {
            *times += 1;
            return true;
        }
        if deletions.len() < MAX_DELETERS {
            deletions.insert(key, 0);
        }
        false
    }

    /// Begins the entry of a change that no Kafka client has asked for.
    pub fn note_entry(&self, entry: AuditEntry) -> Note {
        Note::begin(Some(self.recorder.clone()), entry)
    }

    /// Begins a copy of `entry` for each user, ACL, quota or group that the command changes in `image`.
    pub fn note_each(&self, entry: &AuditEntry, image: &MetadataImage, command: &Command) -> Vec<Note> {
        let changes = changes_of(image, command).into_iter();
        // A user can have a change for each mechanism.
        let distinct: BTreeSet<_> = changes.map(|(action, object)| (action.name, object)).collect();
        let mut revisions = acl_revisions(command);
        let note = |(action, object): (&str, String)| {
            let exact = revisions.remove(&object).map(ExactChange::Metadata);
            let mut note = self.note_entry(AuditEntry {
                action: action.to_owned(),
                object: object.into(),
                ..entry.clone()
            });
            note.set_exact(exact);
            note
        };
        distinct.into_iter().map(note).collect()
    }

    /// Writes the requests that were counted since the last call to the audit log.
    pub fn note_counted(&self) {
        let Counted { by_event, others } = self.counter.take();
        let write = |times, result: &str, entry| {
            let entry = AuditEntry { times: Some(times), ..entry };
            self.note_entry(entry).end(result);
        };
        let deletions = std::mem::take(&mut *self.deletions.lock());
        for ((by, object), times) in deletions.into_iter().filter(|(_, times)| *times > 0) {
            write(times, "ok", entry(&by, TRIM_TOPIC.action().name, object));
        }
        for (AuditEvent { by, action, object, result }, times) in by_event {
            write(times, &result, entry(&by, &action, object.into()));
        }
        if others > 0 {
            let object = Object::Other("further requests of this minute".to_owned());
            write(others, "various", AuditEntry { object, ..AuditEntry::default() });
        }
    }
}

/// The action and the object of each change that a command makes to users, ACLs, quotas or the settings of groups.
fn changes_of(image: &MetadataImage, command: &Command) -> Vec<(AuditAction, String)> {
    let of_user = |change: &UserChange| match change {
        UserChange::Set { user, .. } if image.users().contains_key(user) => {
            (SET_PASSWORD.action(), format!("user {user}"))
        }
        UserChange::Set { user, .. } => (CREATE_USER.action(), format!("user {user}")),
        UserChange::Remove { user, .. } => (DELETE_USER.action(), format!("user {user}")),
    };
    match command {
        Command::AlterUsers { changes, .. } => changes.iter().map(of_user).collect(),
        Command::CreateAcls { bindings } => {
            bindings.iter().map(|acl| (CREATE_ACLS.action(), acl.to_string())).collect()
        }
        Command::DeleteAcls { bindings } => {
            bindings.iter().map(|acl| (DELETE_ACLS.action(), acl.to_string())).collect()
        }
        Command::AlterQuotas { changes } => {
            changes.iter().map(|one| (ALTER_QUOTA.action(), one.entity.to_string())).collect()
        }
        Command::AlterGroupConfig { group, .. } => [(ALTER_GROUP.action(), format!("group {group}"))].into(),
        _ => Vec::new(),
    }
}

/// The exact values of the ACLs that a command changes, by the object of their entries.
fn acl_revisions(command: &Command) -> HashMap<String, Revision> {
    let (bindings, exists) = match command {
        Command::CreateAcls { bindings } => (bindings, true),
        Command::DeleteAcls { bindings } => (bindings, false),
        _ => return HashMap::new(),
    };
    bindings.iter().map(|acl| (acl.to_string(), Revision::of_acl(acl.clone(), exists))).collect()
}

fn entry(by: &Identity, action: &str, object: Object) -> AuditEntry {
    let (principal, host) = (by.principal.to_string(), by.host.to_string());
    AuditEntry { principal, host, action: action.to_owned(), object, ..AuditEntry::default() }
}

/// `ok`, or the name of the error in the manner of the admin API: `topic_already_exists`.
fn outcome(error: Option<ResponseError>) -> String {
    let Some(error) = error else { return "ok".to_owned() };
    let camel_case = format!("{error:?}");
    let mut name = String::with_capacity(2 * camel_case.len());
    for letter in camel_case.chars() {
        if letter.is_ascii_uppercase() && !name.is_empty() {
            name.push('_');
        }
        name.push(letter.to_ascii_lowercase());
    }
    name
}
