//! The share partitions of a leader in one term. They include the changes that are not committed yet.
//!
//! Must never: change a state without putting the change into the next entry.

use std::collections::BTreeMap;
use std::time::Instant;

use bytes::Bytes;

use super::entry::{ShareEntry, ShareGroups};
use super::partition::{Now, Refusal, SharePartition, SharePolicy};
use super::state::ShareState;

/// The most share groups that can have state in one partition.
pub const MAX_GROUPS: usize = 1_000;

/// The share partitions of a leader.
#[derive(Debug)]
pub struct ShareLeader {
    sequence: u64,
    groups: BTreeMap<String, SharePartition>,
    deleted: Vec<String>,
}

impl ShareLeader {
    /// Begins without locks. `applied` must include the entries of all earlier terms.
    pub fn new(applied: &ShareGroups) -> Self {
        let groups = applied.all().map(|(group, state)| (group.clone(), SharePartition::new(state.clone())));
        Self { sequence: applied.sequence(), groups: groups.collect(), deleted: Vec::new() }
    }

    /// The share partition of a group.
    pub fn group(&mut self, group: &str) -> Result<&mut SharePartition, Refusal> {
        self.groups.get_mut(group).ok_or(Refusal::UnknownGroup)
    }

    /// The ids and share partitions of all groups.
    pub fn groups(&self) -> impl Iterator<Item = (&String, &SharePartition)> {
        self.groups.iter()
    }

    /// Creates the group's state, or adopts the one that exists. Its revision changes in either case.
    pub fn initialize(&mut self, group: &str) -> Result<&mut SharePartition, Refusal> {
        if self.groups.len() >= MAX_GROUPS && !self.groups.contains_key(group) {
            return Err(Refusal::TooManyGroups);
        }
        let partition = self.groups.entry(group.to_owned()).or_default();
        partition.set_flags(|state| state.is_imported = false);
        Ok(partition)
    }

    /// Like [`Self::initialize`]. A group without a start offset gets that of its `share.auto.offset.reset`.
    pub fn start(&mut self, group: &str, auto_offset: i64) -> Result<(), Refusal> {
        let partition = self.initialize(group)?;
        if partition.state.start_offset().is_none() {
            partition.replace(|state| {
                state.reset(auto_offset);
                state.is_at_auto_offset = true;
            });
        }
        Ok(())
    }

    /// Sets the start offset, or clears it if that is negative. Drops all locks and delivery counts.
    pub fn reset(&mut self, group: &str, start_offset: i64, if_revision: Option<u64>) -> Result<(), Refusal> {
        self.check_revision(group, if_revision)?;
        self.initialize(group)?.replace(|state| state.reset(start_offset));
        Ok(())
    }

    /// Deletes the group's state.
    pub fn delete(&mut self, group: &str, if_revision: Option<u64>) -> Result<(), Refusal> {
        self.check_revision(group, if_revision)?;
        self.deleted.extend(self.groups.remove_entry(group).map(|(group, _)| group));
        Ok(())
    }

    /// Sets or removes the copy of another cluster's state. Returns false if the group has begun here.
    pub fn import(&mut self, group: &str, copy: Option<ShareState>) -> Result<bool, Refusal> {
        let present = self.groups.get(group).map(|partition| &partition.state);
        if present.is_some_and(|state| !state.is_imported && state.start_offset().is_some()) {
            return Ok(false);
        }
        let Some(copy) = copy else { return self.delete(group, None).map(|()| true) };
        let copy =
            ShareState { is_imported: true, revision: present.map_or(0, ShareState::revision), ..copy };
        if present != Some(&copy) {
            self.initialize(group)?.replace(|state| *state = copy);
        }
        Ok(true)
    }

    /// A group without state has revision 0.
    fn check_revision(&self, group: &str, expected: Option<u64>) -> Result<(), Refusal> {
        let revision = match self.groups.get(group) {
            Some(partition) if partition.changes.is_empty() => partition.state.revision,
            Some(_) => self.sequence + 1,
            None => 0,
        };
        if expected.is_none_or(|expected| expected == revision) {
            Ok(())
        } else {
            Err(Refusal::StaleRevision)
        }
    }

    /// Releases the records whose locks have expired, and ends delays. `policy` returns a group's current settings.
    pub fn expire(&mut self, now: Now, policy: impl Fn(&str) -> Option<SharePolicy>) {
        for (group, partition) in &mut self.groups {
            if partition.next_expiry().is_some_and(|next| next <= now.instant) {
                partition.set_policy(policy(group).unwrap_or(partition.policy), now);
                partition.expire(now);
            }
        }
    }

    /// No lock or delay ends before this time.
    pub fn next_expiry(&self) -> Option<Instant> {
        self.groups.values().filter_map(SharePartition::next_expiry).min()
    }

    /// Whether [`Self::take_entry`] would return an entry.
    pub fn has_changes(&self) -> bool {
        !self.deleted.is_empty() || self.groups.values().any(|partition| !partition.changes.is_empty())
    }

    /// Returns the control entry with the changes since the last one. It must be committed before the next.
    pub fn take_entry(&mut self) -> Option<Bytes> {
        if !self.has_changes() {
            return None;
        }
        self.sequence += 1;
        let (sequence, deleted) = (self.sequence, std::mem::take(&mut self.deleted));
        let changed = self.groups.iter_mut().filter(|(_, partition)| !partition.changes.is_empty());
        let changes = changed.map(|(group, partition)| {
            partition.state.revision = sequence;
            (group.clone(), std::mem::take(&mut partition.changes))
        });
        Some(ShareEntry { sequence, deleted, changes: changes.collect() }.encode())
    }
}
