//! Turns a change into one batch of records. Nothing is changed until they are applied.

mod deletion;
mod ids;
mod registration;
mod settings;

use crate::access::require_all;
use crate::limits::NAME_BYTES;
use crate::record::{Counter, Key, Value};
use crate::state::RECORD_OVERHEAD;
use crate::{Authorizer, Change, Error, Feature, Mode, Record, Response, State, Subject};

/// The effect of a change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plan {
    /// They must be appended as one batch, directly after the last record that the state has applied. Empty if the
    /// change has no effect.
    pub records: Vec<Record>,
    /// The response, once the records are committed.
    pub response: Response,
}

impl State {
    /// Authorizes a change and returns its effect. It fails if it would raise [`State::bytes`] above `max_bytes`,
    /// unless it deletes something or sets the registry's mode.
    pub fn plan(&self, change: &Change, authorizer: Authorizer<'_>, max_bytes: usize) -> Result<Plan, Error> {
        require_all(change.permissions(), authorizer)?;
        let mut batch = Batch::new(self);
        let response = match change {
            Change::Register { candidate, version, encoding } => {
                let registration = batch.register(candidate, *version, authorizer)?;
                self.present(&registration, *encoding, authorizer)?
            }
            Change::Import(import) => {
                let subject = &import.candidate.subject;
                if self.writable(Some(subject))? != Mode::Import {
                    return Err(Error::NotPermitted(format!(
                        "Subject '{subject}' is not in import mode: omit the id, or set its mode to IMPORT"
                    )));
                }
                Response::Schema { registration: batch.import(import, authorizer)?, max_id: None }
            }
            Change::Restore(earlier) => {
                batch.restore(earlier, authorizer)?;
                Response::Version(earlier.location.version)
            }
            Change::DeleteSubject { subject, permanent } => {
                batch.delete_subject(subject, *permanent, authorizer)?
            }
            Change::DeleteVersion { subject, version, permanent } => {
                batch.delete_version(subject, *version, *permanent, authorizer)?
            }
            Change::SetConfig { subject, update } => batch.set_config(subject.as_ref(), update)?,
            Change::DeleteConfig { subject } => batch.delete_config(subject.as_ref())?,
            Change::SetMode { subject, mode, force } => batch.set_mode(subject.as_ref(), *mode, *force)?,
            Change::DeleteMode { subject } => batch.delete_mode(subject.as_ref())?,
        };
        // A full registry must still accept the steps that free space.
        let exempt = matches!(
            change,
            Change::DeleteSubject { .. }
                | Change::DeleteVersion { .. }
                | Change::SetMode { subject: None, .. }
        );
        if !exempt && batch.added > batch.freed && self.bytes() + batch.added - batch.freed > max_bytes {
            return Err(Error::Full { limit: max_bytes });
        }
        Ok(Plan { records: batch.records, response })
    }

    /// Returns the records that replace the counter.
    pub(crate) fn set_counter(&self, counter: Counter) -> Vec<Record> {
        let mut batch = Batch::new(self);
        if counter != self.counter() {
            batch.put(&Key::Counter, &Value::Counter(counter));
        }
        batch.records
    }

    /// Returns the mode in effect, unless it is read-only.
    fn writable(&self, subject: Option<&Subject>) -> Result<Mode, Error> {
        let mode = self.mode(subject);
        if !mode.is_writable() {
            let scope = subject.map_or("The registry".to_owned(), |subject| format!("Subject '{subject}'"));
            return Err(Error::NotPermitted(format!(
                "{scope} is in read-only mode ({mode}): set the mode to READWRITE first"
            )));
        }
        Ok(mode)
    }
}

/// Fails unless a subject can be created with this name.
fn check_subject(subject: &str) -> Result<(), Error> {
    if subject.starts_with(":.") {
        Err(Error::Unsupported(Feature::Contexts))
    } else if subject.is_empty() || subject.len() > NAME_BYTES || subject.contains(char::is_control) {
        Err(Error::InvalidSubject)
    } else {
        Ok(())
    }
}

/// The records of one change. It writes each key at most once, and `state` does not reflect them.
struct Batch<'a> {
    state: &'a State,
    records: Vec<Record>,
    added: usize,
    freed: usize,
}

impl<'a> Batch<'a> {
    fn new(state: &'a State) -> Self {
        Self { state, records: Vec::new(), added: 0, freed: 0 }
    }

    /// Writes a value, and removes the records that spell its key differently.
    fn put(&mut self, key: &Key, value: &Value) {
        let (spelling, value) = (key.encode(), value.encode(key));
        self.added += spelling.len() + value.len() + RECORD_OVERHEAD;
        self.records.push(Record { key: spelling.clone(), value: Some(value) });
        self.remove_except(key, &spelling);
    }

    /// Writes a tombstone for each spelling of a key.
    fn remove(&mut self, key: &Key) {
        self.remove_except(key, &[]);
    }

    fn remove_except(&mut self, key: &Key, overwritten: &[u8]) {
        for (spelling, size) in self.state.spellings(key) {
            self.freed += size;
            if spelling != overwritten {
                self.records.push(Record { key: spelling.clone(), value: None });
            }
        }
    }
}
