//! Chooses ids and versions, and records their meaning when their schemas are removed.
//!
//! An id means a content, and the ids of the versions that the content refers to.
//!
//! Must never: give an id a second meaning.

use std::collections::BTreeSet;
use std::fmt::Write;
use std::sync::Arc;

use sha2::{Digest, Sha256};

use super::Batch;
use crate::record::{Counter, Fingerprint, Key, Value};
use crate::schema::{format_name, to_json};
use crate::{Content, Deleted, Error, Location, Registration, SchemaId, State, Subject, Version};

impl State {
    pub(super) fn fingerprint(&self, content: &Content) -> Fingerprint {
        // This is stored, so it must not depend on the JSON of the API.
        let references: Vec<_> = (content.references.iter())
            .map(|used| (&used.name, &used.subject, used.version, self.target_id(&used.target())))
            .collect();
        let metadata = content.metadata.as_ref().map(|own| (&own.tags, &own.properties, &own.sensitive));
        let format = format_name(content.format);
        let digest =
            Sha256::digest(to_json(&(format, &content.text, references, metadata, &content.rule_set)));
        let mut hex = String::new();
        for byte in digest {
            let _ = write!(hex, "{byte:02x}");
        }
        hex.into()
    }

    /// The id that already means this content, or meant it until it was deleted.
    pub(super) fn known_id(&self, content: &Content) -> Option<SchemaId> {
        let equal = self.with_guid(content.guid()).filter(|found| *found.content == *content);
        let ids: BTreeSet<_> = equal.map(|found| found.id).collect();
        // Another registry may have given an id to two schemas.
        let is_unambiguous = |id: &SchemaId| self.with_id(*id).all(|found| *found.content == *content);
        ids.into_iter()
            .find(is_unambiguous)
            .or_else(|| self.retired_id(&self.fingerprint(content)).filter(is_unambiguous))
    }

    pub(super) fn next_id(&self) -> Result<SchemaId, Error> {
        self.last_id().0.checked_add(1).map(SchemaId).ok_or_else(|| {
            Error::NotPermitted("The highest id is in use: import new schemas with unused ids".to_owned())
        })
    }

    /// Whether giving a version this id leaves the meaning of the schemas that refer to it as it is.
    pub(super) fn keeps_referrers(&self, location: &Location, id: Option<SchemaId>) -> bool {
        self.referrers(location).next().is_none() || id.is_some() && self.target_id(location) == id
    }

    /// The number of the subject's next version, if it gets this id, or a new one.
    pub(super) fn next_version(&self, subject: &Subject, id: Option<SchemaId>) -> Result<Version, Error> {
        let last = self.latest(subject, Deleted::Include).map_or(0, |found| found.location.version.0);
        let mut later = (last..i32::MAX).map(|version| Version(version + 1));
        later.find(|version| self.keeps_referrers(&Location::new(subject, *version), id)).ok_or_else(|| {
            Error::NotPermitted(format!(
                "Subject '{subject}' has reached the highest version: use another subject"
            ))
        })
    }
}

impl Batch<'_> {
    /// Makes the counter cover this id and all stored ones.
    pub(super) fn count(&mut self, id: SchemaId) {
        let counter = Counter { last: self.state.last_id().max(id), ..self.state.counter() };
        if counter != self.state.counter() {
            self.put(&Key::Counter, &Value::Counter(counter));
        }
    }

    /// Records the meaning of the ids that only these versions have, which are about to be removed.
    pub(super) fn retire_ids(&mut self, removed: &[&Arc<Registration>]) {
        let locations: BTreeSet<_> = removed.iter().map(|found| &found.location).collect();
        let mut seen = BTreeSet::new();
        for found in removed {
            if seen.insert(found.id)
                && self.state.with_id(found.id).all(|other| locations.contains(&other.location))
            {
                self.put(
                    &Key::RetiredId(found.id),
                    &Value::RetiredId(self.state.fingerprint(&found.content)),
                );
            }
        }
    }
}
