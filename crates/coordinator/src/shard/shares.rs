//! Requests to share groups. They are stored like consumer groups (see `consumer_log`).
//!
//! Must never: run two operations on the partition state of one group at a time, let a member join an empty group during
//! such an operation, or use one id for a share group and another kind of group.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use kafka_protocol::ResponseError;
use kafka_protocol::protocol::StrBytes;
use uuid::Uuid;

use super::{Entry, Responder, Shard};
use crate::consumer::{Environment, HeartbeatReply, Partition, Rejection};
use crate::group::State;
use crate::share::{ShareGroup, ShareHeartbeat, StateChange};

/// The longest id of a share group, in bytes. Every acknowledgement stores it.
const MAX_ID_BYTES: usize = 255;

/// Changes of a group's partition state, whose intent is stored. No other operation on the group begins while this exists.
pub struct StateOperation {
    /// The topics whose state is deleted first.
    pub deletions: BTreeSet<Uuid>,
    /// The changes after that.
    pub changes: Vec<(Partition, StateChange)>,
    _lease: Arc<()>,
}

/// The response to a heartbeat, and the initialization that its subscription needs.
pub type ShareOutcome = Result<(HeartbeatReply, Option<StateOperation>), Rejection>;

impl Entry {
    fn has_operation(&self) -> bool {
        self.state_operation.strong_count() > 0
    }

    fn begin_operation(
        &mut self,
        deletions: BTreeSet<Uuid>,
        changes: Vec<(Partition, StateChange)>,
    ) -> StateOperation {
        let lease = Arc::new(());
        self.state_operation = Arc::downgrade(&lease);
        StateOperation { deletions, changes, _lease: lease }
    }

    fn begin_initialization(&mut self) -> Option<StateOperation> {
        if self.has_operation() {
            return None;
        }
        let share = self.share_group.as_mut()?;
        let partitions = Some(share.uninitialized()).filter(|partitions| !partitions.is_empty())?;
        let changes = share.initializations(&partitions);
        let deletions = share.begin_initialization(&partitions);
        Some(self.begin_operation(deletions, changes))
    }

    /// Whether this is a share group that may have state in partitions.
    pub(super) fn has_share_state(&self) -> bool {
        self.share_group.as_ref().is_some_and(|share| !share.state_topics().is_empty())
    }
}

impl Shard {
    /// Returns the share group with this id.
    pub fn share_group(&self, id: &StrBytes) -> Option<&ShareGroup> {
        self.groups.get(id)?.share_group.as_deref()
    }

    /// See [`ShareGroup::note_available`]. Members get the result at their next heartbeat.
    pub fn note_available(&mut self, group: &StrBytes, poll: &BTreeMap<Partition, Option<i64>>) {
        let now = self.now();
        if let Some(share) = self.groups.get_mut(group).and_then(|entry| entry.share_group.as_mut()) {
            share.note_available(poll, now);
            self.reschedule(group);
        }
    }

    /// Checks that a request can change the share group now, or create it if it `may_create`.
    fn check_share_group(&self, group: &StrBytes, may_create: bool) -> Result<(), Rejection> {
        let another_kind = || {
            Rejection::new(
                ResponseError::GroupIdNotFound,
                "The id belongs to a group that is not a share group; choose another group id.",
            )
        };
        let has_commits = || self.queue.groups().any(|id| id == group) || !self.unstable(group).is_empty();
        match self.groups.get(group) {
            Some(entry) if entry.group.state() == State::Dead => {
                Err(ResponseError::CoordinatorNotAvailable.into())
            }
            Some(entry) if entry.share_group.is_none() => Err(another_kind()),
            Some(entry) if entry.has_operation() && !entry.has_members() => {
                Err(ResponseError::CoordinatorLoadInProgress.into())
            }
            Some(_) => Ok(()),
            None if !may_create => {
                Err(Rejection::new(ResponseError::GroupIdNotFound, "The share group does not exist."))
            }
            None if group.is_empty() || group.len() > MAX_ID_BYTES => Err(Rejection::new(
                ResponseError::InvalidGroupId,
                format!("The id of a share group must have 1 to {MAX_ID_BYTES} bytes."),
            )),
            None if has_commits() => Err(another_kind()),
            None => Ok(self.check_share_memory(ShareGroup::default().bytes())?),
        }
    }

    /// A share group outlives its members, and then counts like committed offsets.
    fn check_share_memory(&self, bytes: usize) -> Result<(), ResponseError> {
        if bytes == 0 || self.memory.offsets.fits(bytes, false) {
            return Ok(());
        }
        *self.memory.last_rejection.lock() = Some(tokio::time::Instant::now());
        Err(ResponseError::CoordinatorNotAvailable)
    }

    /// Handles `ShareGroupHeartbeat`.
    pub fn share_heartbeat(
        &mut self,
        group: &StrBytes,
        heartbeat: ShareHeartbeat,
        responder: Responder<ShareOutcome>,
    ) {
        let epoch = heartbeat.epoch;
        let outcome = self.apply_share_heartbeat(group, heartbeat);
        match &outcome {
            Ok((reply, operation))
                if epoch < 0 || reply.epoch != epoch || reply.assignment.is_some() || operation.is_some() =>
            {
                let bytes = reply.assignment.as_deref().map_or(0, size_of_val);
                self.respond_when_stored(group, bytes, responder, outcome);
            }
            _ => {
                let _ = responder.send(Ok(outcome));
                self.store_changes(group);
            }
        }
    }

    fn apply_share_heartbeat(&mut self, group: &StrBytes, heartbeat: ShareHeartbeat) -> ShareOutcome {
        self.check_share_group(group, heartbeat.epoch == 0)?;
        if heartbeat.topics.is_some() && self.is_congested() {
            return Err(ResponseError::CoordinatorNotAvailable.into());
        }
        let env = Environment {
            now: self.now(),
            catalog: &*self.catalog,
            settings: self.catalog.share_group_settings(group),
        };
        let mut created = None;
        let existing = self.groups.get_mut(group).and_then(|entry| entry.share_group.as_mut());
        let share = existing.unwrap_or_else(|| created.insert(Box::default()));
        let reply =
            share.heartbeat(heartbeat, &self.limits, &env, &|bytes| self.memory.members.admits(bytes))?;
        let entry = self.entry(group);
        if created.is_some() {
            entry.share_group = created;
        }
        Ok((reply, entry.begin_initialization()))
    }

    /// Returns a share group that can be changed now. With `growth`, the partitions that it will list, a missing one is created.
    fn changeable_share_group(
        &mut self,
        group: &StrBytes,
        growth: Option<&[Partition]>,
        must_be_empty: bool,
    ) -> Result<&mut ShareGroup, ResponseError> {
        self.check_share_group(group, growth.is_some()).map_err(|rejection| rejection.error)?;
        if must_be_empty && self.groups.get(group).is_some_and(Entry::has_members) {
            return Err(ResponseError::NonEmptyGroup);
        }
        if self.is_congested() {
            return Err(ResponseError::CoordinatorLoadInProgress);
        }
        self.check_share_memory(
            self.share_group(group).unwrap_or(&ShareGroup::default()).growth(growth.unwrap_or_default()),
        )?;
        Ok(self.entry(group).share_group.get_or_insert_default())
    }

    /// Begins to set start offsets of a group without members, which is created if need be.
    ///
    /// # Errors
    /// `NON_EMPTY_GROUP`, `GROUP_ID_NOT_FOUND` for another kind of group, or a retriable error.
    pub fn begin_share_reset(
        &mut self,
        group: &StrBytes,
        offsets: &[(Partition, i64)],
    ) -> Result<StateOperation, ResponseError> {
        let partitions: Vec<_> = offsets.iter().map(|(partition, _)| *partition).collect();
        let deletions =
            self.changeable_share_group(group, Some(&partitions), true)?.begin_initialization(&partitions);
        let changes = offsets.iter().map(|(partition, offset)| (*partition, StateChange::Reset(*offset)));
        Ok(self.entry(group).begin_operation(deletions, changes.collect()))
    }

    /// Begins to delete the state of a group without members, in these topics or in all.
    ///
    /// # Errors
    /// `NON_EMPTY_GROUP`, `GROUP_ID_NOT_FOUND`, or a retriable error.
    pub fn begin_share_deletion(
        &mut self,
        group: &StrBytes,
        topics: Option<&BTreeSet<Uuid>>,
    ) -> Result<StateOperation, ResponseError> {
        let share = self.changeable_share_group(group, None, true)?;
        let mut deletions = share.state_topics();
        deletions.retain(|topic| topics.is_none_or(|topics| topics.contains(topic)));
        share.begin_deletion(&deletions);
        Ok(self.entry(group).begin_operation(deletions, Vec::new()))
    }

    /// Lists partitions that have got their state elsewhere in a group, which is created if need be.
    ///
    /// # Errors
    /// `GROUP_ID_NOT_FOUND` for another kind of group, or a retriable error.
    pub fn adopt_share_partitions(
        &mut self,
        group: &StrBytes,
        mut partitions: Vec<Partition>,
    ) -> Result<(), ResponseError> {
        let share = self.changeable_share_group(group, Some(&partitions), false)?;
        let deleting = share.begin_initialization(&partitions);
        partitions.retain(|(topic, _)| !deleting.contains(topic));
        share.complete_initialization(&partitions);
        Ok(())
    }

    /// Changes an existing share group.
    ///
    /// # Errors
    /// `GROUP_ID_NOT_FOUND`.
    pub fn with_share_group(
        &mut self,
        group: &StrBytes,
        change: impl FnOnce(&mut ShareGroup),
    ) -> Result<(), ResponseError> {
        let share = self.groups.get_mut(group).and_then(|entry| entry.share_group.as_deref_mut());
        share.map(change).ok_or(ResponseError::GroupIdNotFound)
    }

    /// Sends an error at once, and any other result when the group is stored.
    pub fn respond_with<T: Send + 'static>(
        &mut self,
        group: &StrBytes,
        result: Result<T, ResponseError>,
        responder: Responder<T>,
    ) {
        match result {
            Ok(response) => self.respond_when_stored(group, 0, responder, response),
            Err(error) => drop(responder.send(Err(error))),
        }
    }

    /// Returns the permanently deleted topics that each share group still lists.
    pub fn orphaned_share_topics(
        &self,
        keeps_topic: &dyn Fn(Uuid) -> bool,
    ) -> Vec<(StrBytes, BTreeSet<Uuid>)> {
        let orphans = |(id, entry): (&StrBytes, &Entry)| {
            let mut topics = entry.share_group.as_ref()?.state_topics();
            topics.retain(|topic| !keeps_topic(*topic));
            (!topics.is_empty()).then(|| (id.clone(), topics))
        };
        self.groups.iter().filter_map(orphans).collect()
    }

    /// Removes those topics from their groups. The caller makes sure that this node's metadata is current.
    pub fn forget_orphaned_share_topics(&mut self, keeps_topic: &dyn Fn(Uuid) -> bool) {
        for (group, topics) in self.orphaned_share_topics(keeps_topic) {
            if let Some(share) = &mut self.entry(&group).share_group {
                share.begin_deletion(&topics);
                share.complete_deletion(&topics);
            }
            self.store_changes(&group);
        }
    }
}
