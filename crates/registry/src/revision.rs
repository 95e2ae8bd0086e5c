//! The difference that a change has made to one subject, from which the change can be undone.
//!
//! The audit log stores revisions as JSON.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::record::{Key, Value};
use crate::{
    Change, Config, ConfigUpdate, Deleted, Error, Location, Mode, Registration, SchemaId, Selector, State,
    Subject, Version,
};

/// The versions and settings that differ between two states.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Revision {
    /// The subject; `None` for the settings of the registry.
    pub subject: Option<Subject>,
    versions: Vec<ChangedVersion>,
    /// The subject's own settings before and after, if they differ.
    pub config: Option<(Option<Config>, Option<Config>)>,
    /// The same for its mode.
    pub mode: Option<(Option<Mode>, Option<Mode>)>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct ChangedVersion {
    version: Version,
    before: Option<Status>,
    after: Option<Status>,
    /// The earlier value of its record, if the registry no longer has that schema under this number.
    record: Option<String>,
}

/// The id of a version, and whether it is soft-deleted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Status {
    /// The id.
    pub id: SchemaId,
    /// Whether it is soft-deleted.
    pub deleted: bool,
}

impl Status {
    fn of(found: &Arc<Registration>) -> Self {
        Self { id: found.id, deleted: found.deleted }
    }
}

impl fmt::Display for Status {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "id {}{}", self.id, if self.deleted { ", soft-deleted" } else { "" })
    }
}

impl Revision {
    /// Compares a subject in two states.
    pub fn between(before: &State, after: &State, subject: Option<&Subject>) -> Self {
        fn differing<T: PartialEq>(old: T, new: T) -> Option<(T, T)> {
            (old != new).then_some((old, new))
        }
        let stored =
            subject.into_iter().flat_map(|it| [before, after].map(|s| s.versions(it, Deleted::Include)));
        let locations: BTreeSet<_> = stored.flatten().map(|found| &found.location).collect();
        let changed = |location: &Location| {
            let (old, new) = (before.at(location), after.at(location));
            let (before, after) = differing(old.map(Status::of), new.map(Status::of))?;
            let removed = old.filter(|old| new.is_none_or(|new| new.id != old.id));
            let record = removed.map(|old| Value::Schema(old.clone()).encode(&Key::Schema(location.clone())));
            let record = record.map(|json| String::from_utf8_lossy(&json).into_owned());
            Some(ChangedVersion { version: location.version, before, after, record })
        };
        Self {
            subject: subject.cloned(),
            versions: locations.into_iter().filter_map(changed).collect(),
            config: differing(before.own_config(subject), after.own_config(subject)),
            mode: differing(before.own_mode(subject), after.own_mode(subject)),
        }
    }

    /// Each changed version, with its status before and after.
    pub fn versions(&self) -> impl Iterator<Item = (Version, Option<Status>, Option<Status>)> {
        self.versions.iter().map(|it| (it.version, it.before, it.after))
    }

    /// The versions that are deleted permanently, or replaced by another schema.
    pub fn removed(&self) -> impl Iterator<Item = Location> {
        let removed = self.versions.iter().filter(|it| it.record.is_some());
        removed.filter_map(|it| Some(Location::new(self.subject.as_ref()?, it.version)))
    }

    /// Whether nothing differs.
    pub fn is_empty(&self) -> bool {
        self.versions.is_empty() && self.config.is_none() && self.mode.is_none()
    }

    /// Returns the changes that undo it; none if it is undone already. A new version is only soft-deleted, because
    /// records may have its id by now.
    pub fn inverse(&self, state: &State) -> Result<Vec<Change>, Error> {
        let subject = self.subject.clone();
        let mut changes = Vec::new();
        if let Some(subject) = &subject {
            for changed in &self.versions {
                changes.extend(changed.inverse(state, subject)?);
            }
        }
        if let Some(config) = self.earlier(self.config.clone(), state.own_config(subject.as_ref()))? {
            let subject = subject.clone();
            changes.push(match config {
                Some(config) => Change::SetConfig { subject, update: ConfigUpdate::to(config) },
                None => Change::DeleteConfig { subject },
            });
        }
        if let Some(mode) = self.earlier(self.mode, state.own_mode(subject.as_ref()))? {
            // The other changes need a mode that allows them.
            let is_writable = state.mode(subject.as_ref()).is_writable();
            let change = match mode {
                Some(mode) => Change::SetMode { subject, mode, force: true },
                None => Change::DeleteMode { subject },
            };
            changes.insert(if is_writable { changes.len() } else { 0 }, change);
        }
        Ok(changes)
    }

    /// The value to which a setting must return, if it has changed and is not back yet.
    fn earlier<T: PartialEq>(&self, changed: Option<(T, T)>, current: T) -> Result<Option<T>, Error> {
        match changed {
            Some((before, after)) if current == after => Ok(Some(before)),
            Some((before, _)) if current != before => {
                let scope =
                    self.subject.as_ref().map_or("the registry".to_owned(), |it| format!("subject '{it}'"));
                Err(Error::ChangedSince(format!("A setting of {scope}")))
            }
            _ => Ok(None),
        }
    }
}

impl ChangedVersion {
    fn inverse(&self, state: &State, subject: &Subject) -> Result<Option<Change>, Error> {
        let location = Location::new(subject, self.version);
        let stored = state.at(&location);
        let current = stored.map(Status::of);
        let wanted = self.before.or(self.after.map(|after| Status { deleted: true, ..after }));
        if current == self.before || current == wanted {
            return Ok(None);
        }
        let changed_since = || Error::ChangedSince(format!("The {location}"));
        if current != self.after {
            return Err(changed_since());
        }
        let earlier = match (&self.record, stored, wanted) {
            (Some(record), ..) => match Value::decode(&Key::Schema(location.clone()), record.as_bytes()) {
                Some(Value::Schema(earlier)) => earlier,
                _ => return Err(changed_since()),
            },
            (None, Some(stored), Some(Status { deleted: false, .. })) => {
                Arc::new(Registration { deleted: false, ..(**stored).clone() })
            }
            _ => {
                let (subject, version) = (subject.clone(), Selector::Number(self.version));
                return Ok(Some(Change::DeleteVersion { subject, version, permanent: false }));
            }
        };
        Ok(Some(Change::Restore(earlier)))
    }
}
