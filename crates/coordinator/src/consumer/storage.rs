//! Finds the records that bring the log up to date with a group, and restores a group from its records.
//!
//! The changes are always those of the whole group, and are appended as one batch. So the log holds a state that the
//! group really had, whichever appends fail.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use kafka_protocol::protocol::StrBytes;

use super::assignment::ResolvedRegex;
use super::delivery::Delivery;
use super::records::{self, ConsumerKey, EpochRecord};
use super::{ConsumerGroup, Environment, Member};
use crate::group::GroupLimits;
use crate::records::RecordError;

/// The live records of a group in the log.
pub type StoredRecords = BTreeMap<ConsumerKey, Bytes>;
/// Records to append; `None` is a tombstone.
pub type RecordChanges = BTreeMap<ConsumerKey, Option<Bytes>>;

/// The records that may differ from the group.
#[derive(Debug, Default)]
pub(super) struct Outdated {
    all: bool,
    pub epochs: bool,
    pub members: BTreeSet<StrBytes>,
    pub regexes: BTreeSet<StrBytes>,
}

impl Outdated {
    pub(super) fn everything() -> Self {
        Self { all: true, ..Self::default() }
    }
}

impl ConsumerGroup {
    /// Whether the group has changed since the last call of [`ConsumerGroup::take_changes`].
    pub fn has_changes(&self) -> bool {
        let Outdated { all, epochs, members, regexes } = &self.outdated;
        *all || *epochs || !members.is_empty() || !regexes.is_empty()
    }

    /// Returns the records that turn `stored` into the present state.
    ///
    /// # Errors
    /// A string is too long for its record.
    pub fn take_changes(&mut self, stored: &StoredRecords) -> Result<RecordChanges, RecordError> {
        let mut outdated = std::mem::take(&mut self.outdated);
        let mut changes = RecordChanges::new();
        if outdated.all || stored.is_empty() {
            changes.extend(stored.keys().map(|key| (key.clone(), None)));
            outdated.epochs = true;
            outdated.members.extend(self.members.keys().cloned());
            outdated.regexes.extend(self.regexes.keys().cloned());
        }
        if outdated.epochs {
            let (paused, repositioned) = (self.paused.clone(), self.repositioned.clone());
            let epoch = EpochRecord {
                epoch: self.epoch,
                topics_hash: self.topics_hash,
                paused,
                repositioned,
                fences: self.fences.fetched.clone(),
            };
            changes.insert(ConsumerKey::Epoch, Some(epoch.encode()?));
            let assignment_epoch =
                records::encode_assignment_epoch(self.assignment_epoch, self.assigned_at_ms);
            changes.insert(ConsumerKey::AssignmentEpoch, Some(assignment_epoch));
        }
        for id in outdated.members {
            let member = self.members.get(&id);
            let profile = member.map(|member| records::encode_profile(&member.profile)).transpose()?;
            let target = member.map(|member| records::encode_target(&member.target)).transpose()?;
            changes.insert(ConsumerKey::Profile(id.clone()), profile);
            changes.insert(ConsumerKey::Target(id.clone()), target);
            changes.insert(ConsumerKey::Assignment(id), member.map(records::encode_assignment).transpose()?);
        }
        for regex in outdated.regexes {
            let known = self.regexes.get(&regex).map(|known| records::encode_resolution(&known.resolution));
            changes.insert(ConsumerKey::Regex(regex), known.transpose()?);
        }
        changes.retain(|key, value| stored.get(key) != value.as_ref());
        Ok(changes)
    }

    /// Notes that changes were taken and not stored. They are found again.
    pub fn changes_failed(&mut self) {
        self.outdated.all = true;
    }

    /// Restores a group. Every member has a full session timeout from now on to show up.
    ///
    /// # Errors
    /// A record cannot be read.
    pub fn restore(
        id: StrBytes,
        limits: GroupLimits,
        stored: &StoredRecords,
        env: &Environment<'_>,
    ) -> Result<Self, RecordError> {
        let mut group = Self::new(id, limits);
        for (key, value) in stored {
            match key {
                ConsumerKey::Epoch => {
                    let record = EpochRecord::decode(value)?;
                    (group.epoch, group.topics_hash) = (record.epoch, record.topics_hash);
                    (group.paused, group.repositioned) = (record.paused, record.repositioned);
                    group.fences.fetched = record.fences;
                }
                ConsumerKey::AssignmentEpoch => {
                    (group.assignment_epoch, group.assigned_at_ms) = records::decode_assignment_epoch(value)?;
                }
                ConsumerKey::Regex(regex) => {
                    let resolution = records::decode_resolution(value)?;
                    group.set_regex(regex.clone(), Some(ResolvedRegex { resolution, evaluated: None }));
                }
                ConsumerKey::Profile(id) => {
                    group.insert(restore_member(id, value, stored)?);
                    group.restart_session(id, env);
                    group.members.entry(id.clone()).and_modify(|member| member.is_loaded = true);
                }
                ConsumerKey::Target(_) | ConsumerKey::Assignment(_) | ConsumerKey::Streams(_) => {}
            }
        }
        group.schedule_fences(env.now);
        group.outdated = Outdated::default();
        Ok(group)
    }
}

fn restore_member(id: &StrBytes, profile: &Bytes, stored: &StoredRecords) -> Result<Member, RecordError> {
    let mut member =
        Member { id: id.clone(), profile: records::decode_profile(profile)?, ..Member::default() };
    if let Some(target) = stored.get(&ConsumerKey::Target(id.clone())) {
        member.target = records::decode_target(target)?;
    }
    if let Some(assignment) = stored.get(&ConsumerKey::Assignment(id.clone())) {
        records::decode_assignment(assignment, &mut member)?;
    }
    member.delivery = Delivery::unknown();
    Ok(member)
}
