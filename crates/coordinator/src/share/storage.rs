//! Finds the records that bring the log up to date with a share group, and restores a group from its records.
//!
//! Each append has all of the group's changes, so the log holds a state that the group really had.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use kafka_protocol::protocol::StrBytes;

use super::records::{self, ShareKey};
use super::{ShareGroup, ShareMember};
use crate::consumer::Environment;
use crate::records::{Key, RecordError};
use crate::{Catalog, StateRecord};

/// The live records of a group in the log.
pub type ShareRecords = BTreeMap<ShareKey, Bytes>;

#[derive(Debug, Default)]
pub(super) struct Storage {
    stored: ShareRecords,
    /// The records that may differ from the group.
    outdated: BTreeSet<ShareKey>,
    /// The records of the append in flight; `None` is a tombstone.
    in_flight: Vec<(ShareKey, Option<Bytes>)>,
}

impl Storage {
    pub(super) fn of_new_group() -> Self {
        Self { outdated: [ShareKey::Epoch].into(), ..Self::default() }
    }

    pub(super) fn mark(&mut self, key: ShareKey) {
        self.outdated.insert(key);
    }

    pub(super) fn mark_member(&mut self, id: &StrBytes) {
        self.outdated.extend([ShareKey::Profile(id.clone()), ShareKey::Assignment(id.clone())]);
    }
}

impl ShareGroup {
    /// The group's records in the log.
    pub fn stored(&self) -> &ShareRecords {
        &self.storage.stored
    }

    /// Whether the group has changes that no append contains.
    pub fn has_changes(&self) -> bool {
        !self.storage.outdated.is_empty()
    }

    fn encode(&self, key: &ShareKey, catalog: &dyn Catalog) -> Result<Option<Bytes>, RecordError> {
        match key {
            ShareKey::Epoch => Ok(Some(records::encode_epoch(self.epoch))),
            ShareKey::Profile(id) => self.members.get(id).map(records::encode_profile).transpose(),
            ShareKey::Assignment(id) => self.members.get(id).map(records::encode_assignment).transpose(),
            ShareKey::Partitions => records::encode_partitions(&self.partitions, catalog).map(Some),
        }
    }

    /// Returns the records that store the group's changes, or its tombstones if it `is_deleted`.
    /// [`ShareGroup::append_ended`] must follow.
    ///
    /// # Errors
    /// A string is too long for its record.
    pub fn begin_append(
        &mut self,
        id: &StrBytes,
        is_deleted: bool,
        catalog: &dyn Catalog,
    ) -> Result<Vec<StateRecord>, RecordError> {
        if is_deleted {
            self.storage.outdated.extend(self.storage.stored.keys().cloned());
        }
        let (mut changes, mut records) = (Vec::new(), Vec::new());
        for key in &self.storage.outdated {
            let value = if is_deleted { None } else { self.encode(key, catalog)? };
            if self.storage.stored.get(key) != value.as_ref() {
                records.push((Key::Share { group: id.clone(), key: key.clone() }.encode()?, value.clone()));
                changes.push((key.clone(), value));
            }
        }
        // If a deletion is taken back, the group has to be stored again.
        if !is_deleted {
            self.storage.outdated.clear();
        }
        self.storage.in_flight = changes;
        Ok(records)
    }

    /// Applies the end of an append. Changes that were not stored are in the next one.
    pub fn append_ended(&mut self, is_stored: bool) {
        for (key, value) in std::mem::take(&mut self.storage.in_flight) {
            match value {
                _ if !is_stored => self.storage.mark(key),
                Some(value) => drop(self.storage.stored.insert(key, value)),
                None => drop(self.storage.stored.remove(&key)),
            }
        }
    }

    /// Restores a group. Every member has a full session timeout from now on.
    ///
    /// # Errors
    /// A record cannot be read.
    pub fn restore(stored: ShareRecords, env: &Environment<'_>) -> Result<Self, RecordError> {
        let mut group = Self::default();
        let deadline_ms = env.now.monotonic_ms + env.settings.session_timeout_ms;
        // Profiles sort before assignments.
        for (key, value) in &stored {
            match key {
                ShareKey::Epoch => group.epoch = records::decode_epoch(value)?,
                ShareKey::Partitions => group.partitions = records::decode_partitions(value)?,
                ShareKey::Profile(id) => {
                    let profile = records::decode_profile(value)?;
                    let member = ShareMember {
                        bytes: profile.bytes(),
                        profile,
                        deadline_ms,
                        ..ShareMember::default()
                    };
                    group.members.insert(id.clone(), member);
                }
                ShareKey::Assignment(id) => {
                    if let Some(member) = group.members.get_mut(id) {
                        records::decode_assignment(value, member)?;
                        member.target.clone_from(&member.assigned);
                    }
                }
            }
        }
        group.assignment_epoch = group.epoch;
        group.storage = Storage { stored, ..Storage::default() };
        Ok(group)
    }
}
