//! What members do within a generation: `SyncGroup`, Heartbeat, `LeaveGroup`, and committing offsets.

use std::collections::BTreeMap;

use bytes::Bytes;
use kafka_protocol::ResponseError;
use kafka_protocol::protocol::StrBytes;

use super::{AfterAppend, Append, Effects, Group, Now, State, Ticket};

/// A `SyncGroup` request.
#[derive(Debug, Clone)]
pub struct Sync {
    /// The request's number.
    pub ticket: Ticket,
    /// The generation that the member believes to be in.
    pub generation: i32,
    /// The member.
    pub member_id: StrBytes,
    /// Its instance id, if it is static.
    pub instance_id: Option<StrBytes>,
    /// The protocol type that the member expects (version 5 on).
    pub protocol_type: Option<StrBytes>,
    /// The protocol that the member expects (version 5 on).
    pub protocol_name: Option<StrBytes>,
    /// The assignments of all members, if the leader sends the request.
    pub assignments: BTreeMap<StrBytes, Bytes>,
}

/// One member of a `LeaveGroup` request. An empty member id with an instance id is an
/// administrator's removal of a static member.
#[derive(Debug, Clone)]
pub struct Leave {
    /// The member.
    pub member_id: StrBytes,
    /// Its instance id, if it is static.
    pub instance_id: Option<StrBytes>,
}

/// One result for each leaving member, in order.
pub type LeaveResults = Vec<Result<(), ResponseError>>;

impl Group {
    /// Handles a member that requests its assignment. The leader's request brings the assignments of all
    /// members.
    pub fn sync(&mut self, sync: Sync, now: Now) -> Effects {
        let mut effects = Effects::default();
        if let Err(error) = self.validate_sync(&sync) {
            effects.reject_sync(sync.ticket, error);
            return effects;
        }
        match self.state {
            State::PreparingRebalance => effects.reject_sync(sync.ticket, ResponseError::RebalanceInProgress),
            State::CompletingRebalance => self.sync_completing(sync, &mut effects),
            State::Stable => {
                self.synced_member(&sync.member_id);
                let assignment = self.members.get(&sync.member_id).map_or_default(|m| m.assignment.clone());
                effects.syncs.push((sync.ticket, Ok(self.synced(assignment))));
                self.restart_session(&sync.member_id, now);
            }
            State::Empty | State::Dead => effects.reject_sync(sync.ticket, ResponseError::UnknownMemberId),
        }
        effects
    }

    fn validate_sync(&self, sync: &Sync) -> Result<(), ResponseError> {
        let differs = |theirs: &Option<StrBytes>, ours: &Option<StrBytes>| {
            theirs.is_some() && ours.is_some() && theirs != ours
        };
        if self.state == State::Dead {
            return Err(ResponseError::CoordinatorNotAvailable);
        }
        self.members.validate(&sync.member_id, sync.instance_id.as_ref())?;
        if sync.generation != self.generation {
            return Err(ResponseError::IllegalGeneration);
        }
        if differs(&sync.protocol_type, &self.protocol_type)
            || differs(&sync.protocol_name, &self.protocol_name)
        {
            return Err(ResponseError::InconsistentGroupProtocol);
        }
        Ok(())
    }

    fn sync_completing(&mut self, sync: Sync, effects: &mut Effects) {
        if let Some(before) = self.members.park_sync(&sync.member_id, sync.ticket) {
            effects.reject_sync(before, ResponseError::RebalanceInProgress);
        }
        self.synced_member(&sync.member_id);
        if !self.members.is_leader(&sync.member_id) {
            return;
        }
        let assigned = |id: &StrBytes| sync.assignments.get(id).cloned().unwrap_or_default();
        let assignments = self.members.iter().map(|m| (m.id.clone(), assigned(&m.id))).collect();
        effects.appends.push(Append {
            metadata: self.metadata(|m| assigned(&m.id)),
            then: AfterAppend::Assign { generation: sync.generation, assignments },
        });
    }

    fn synced_member(&mut self, id: &StrBytes) {
        self.pending_syncs.remove(id);
        if self.pending_syncs.is_empty() {
            self.sync_deadline = None;
        }
    }

    /// Handles a heartbeat.
    ///
    /// # Errors
    /// `REBALANCE_IN_PROGRESS` tells the member to join again. `ILLEGAL_GENERATION`, `UNKNOWN_MEMBER_ID` and
    /// `FENCED_INSTANCE_ID` tell it that it is no longer in the group. `COORDINATOR_NOT_AVAILABLE` while the group is
    /// being deleted.
    pub fn heartbeat(
        &mut self,
        member_id: &StrBytes,
        instance_id: Option<&StrBytes>,
        generation: i32,
        now: Now,
    ) -> Result<(), ResponseError> {
        if self.state == State::Dead {
            return Err(ResponseError::CoordinatorNotAvailable);
        }
        self.members.validate(member_id, instance_id)?;
        if generation != self.generation {
            return Err(ResponseError::IllegalGeneration);
        }
        self.restart_session(member_id, now);
        match self.state {
            State::PreparingRebalance => Err(ResponseError::RebalanceInProgress),
            _ => Ok(()),
        }
    }

    /// Removes the members that leave, and starts a rebalance for the others.
    ///
    /// # Errors
    /// `COORDINATOR_NOT_AVAILABLE` while the group is being deleted.
    pub fn leave(&mut self, leaving: &[Leave], now: Now) -> Result<(LeaveResults, Effects), ResponseError> {
        if self.state == State::Dead {
            return Err(ResponseError::CoordinatorNotAvailable);
        }
        let mut effects = Effects::default();
        let results: Vec<_> = leaving.iter().map(|member| self.leave_one(member, &mut effects)).collect();
        if results.iter().any(Result::is_ok) {
            match self.state {
                State::Stable | State::CompletingRebalance => self.prepare_rebalance(now, &mut effects),
                State::PreparingRebalance => self.maybe_complete_join(now, &mut effects),
                State::Empty | State::Dead => {}
            }
        }
        Ok((results, effects))
    }

    fn leave_one(&mut self, leaving: &Leave, effects: &mut Effects) -> Result<(), ResponseError> {
        let id = if leaving.member_id.is_empty() {
            let instance_id = leaving.instance_id.as_ref().ok_or(ResponseError::UnknownMemberId)?;
            self.members.static_member(instance_id).cloned().ok_or(ResponseError::UnknownMemberId)?
        } else {
            if !self.pending_joins.contains_key(&leaving.member_id) {
                self.members.validate(&leaving.member_id, leaving.instance_id.as_ref())?;
            }
            leaving.member_id.clone()
        };
        self.drop_member(&id, effects);
        Ok(())
    }

    /// Whether this member of this generation may commit offsets now. Generation −1 without a member id is a simple
    /// consumer or an administrator; these may commit only while the group is empty.
    ///
    /// # Errors
    /// As Kafka's `validateOffsetCommit`.
    pub fn validate_commit(
        &self,
        member_id: &StrBytes,
        instance_id: Option<&StrBytes>,
        generation: i32,
    ) -> Result<(), ResponseError> {
        if self.state == State::Dead {
            return Err(ResponseError::CoordinatorNotAvailable);
        }
        if generation < 0 && self.state == State::Empty {
            return Ok(());
        }
        if generation < 0 && member_id.is_empty() && instance_id.is_none() {
            return Err(ResponseError::UnknownMemberId);
        }
        self.members.validate(member_id, instance_id)?;
        if generation != self.generation {
            return Err(ResponseError::IllegalGeneration);
        }
        if self.state == State::CompletingRebalance {
            // The member knows this generation from its JoinGroup, but has no assignment yet.
            return Err(ResponseError::RebalanceInProgress);
        }
        Ok(())
    }

    /// Like [`Group::validate_commit`], within a transaction. As in Kafka, a producer need not name a member (before KIP-447 it
    /// could not), and does not wait for a rebalance.
    pub fn validate_pending_commit(
        &self,
        member_id: &StrBytes,
        instance_id: Option<&StrBytes>,
        generation: i32,
    ) -> Result<(), ResponseError> {
        let names_no_member = generation < 0 && member_id.is_empty() && instance_id.is_none();
        match self.validate_commit(member_id, instance_id, generation) {
            Err(ResponseError::UnknownMemberId) if names_no_member => Ok(()),
            Err(ResponseError::RebalanceInProgress) => Ok(()),
            other => other,
        }
    }

    /// Restarts the session of a member that has committed offsets, which is a sign of life.
    pub fn committed(&mut self, member_id: &StrBytes, now: Now) {
        if matches!(self.state, State::Stable | State::PreparingRebalance) {
            self.restart_session(member_id, now);
        }
    }
}
