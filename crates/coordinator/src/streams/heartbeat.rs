//! `StreamsGroupHeartbeat`: joining, staying and leaving.

use std::sync::Arc;

use kafka_protocol::ResponseError;
use kafka_protocol::messages::{StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse};
use kafka_protocol::protocol::StrBytes;

use super::tasks::OfProcess;
use super::{
    Role, StreamsGroup, StreamsKey, StreamsMember, StreamsProfile, StreamsReply, TASK_BYTES, Task, Topology,
};
use crate::StreamsSettings;
use crate::consumer::{Environment, LEAVE, MemberState, Rejection};
use crate::group::find_member;
use crate::wire::detached;

/// A heartbeat that is valid by itself.
#[derive(Debug, Clone)]
pub struct StreamsHeartbeat {
    /// The request, without its topology.
    pub request: StreamsGroupHeartbeatRequest,
    /// The topology of a joining member.
    pub topology: Option<Arc<Topology>>,
    /// `client.id`.
    pub client_id: StrBytes,
    /// The client's address.
    pub client_host: StrBytes,
    /// The version of the request.
    pub api_version: i16,
    /// Whether the node's metadata was brought up to date after the request arrived.
    pub has_current_topics: bool,
}

impl StreamsHeartbeat {
    /// Whether the client has sent any of the stored fields that it omits while they are unchanged.
    pub fn has_optional_fields(&self) -> bool {
        let request = &self.request;
        request.rebalance_timeout_ms != -1
            || request.active_tasks.is_some()
            || request.process_id.is_some()
            || request.user_endpoint.is_some()
            || request.client_tags.is_some()
    }
}

/// Returns the reported tasks as the coordinator knows them: a member reports a standby until it has applied its promotion.
fn as_held(member: &StreamsMember, owned: Option<&[Task]>) -> Option<Vec<Task>> {
    let held = |task: &Task| {
        let active = Task { role: Role::Active, id: task.id };
        if !member.holds(task) && member.holds(&active) { active } else { *task }
    };
    owned.map(|owned| owned.iter().map(held).collect())
}

impl StreamsGroup {
    /// Handles a heartbeat. `admits` says whether the node has memory for so many more bytes. Unless the heartbeat has
    /// current topics, [`StreamsGroup::has_topic_changes`] must just have returned false.
    ///
    /// # Errors
    /// As in Kafka, and `COORDINATOR_NOT_AVAILABLE` to make the client report its tasks. A rejected heartbeat changes no
    /// record.
    pub fn heartbeat(
        &mut self,
        heartbeat: &StreamsHeartbeat,
        env: &Environment<'_>,
        settings: &StreamsSettings,
        admits: &dyn Fn(usize) -> bool,
    ) -> Result<StreamsReply, Rejection> {
        let (request, epoch) = (&heartbeat.request, heartbeat.request.member_epoch);
        if epoch < 0 {
            return self.leave(request, env);
        }
        if heartbeat.has_current_topics {
            self.has_topic_changes(env.catalog);
        }
        let (id, owned) = (detached(&request.member_id), self.owned_tasks(request));
        let owned = owned.as_deref();
        let replaced =
            if epoch == 0 { self.check_join(heartbeat, &id)? } else { self.check_member(request, owned)? };
        if owned.is_none()
            && let Some(member) = self.members.get_mut(&id)
            && let Some(demand) = member.demand_report(env, member.profile.rebalance_timeout_ms)
        {
            self.restart_session(&id, env);
            return Err(demand);
        }
        let known = self.members.get(&replaced).map(|member| &member.profile);
        let profile = known.cloned().unwrap_or_default().updated(heartbeat);
        let (mut needs_epoch, endpoint_epoch) = (false, self.endpoint_epoch);
        if id != replaced || known != Some(&profile) {
            needs_epoch = known.is_none_or(|known| profile.needs_epoch(known));
            self.check_capacity(&replaced, self.bytes_of(&id, &profile), admits)?;
            if self.is_empty() {
                self.next_assignment_ms = env.now.after(settings.initial_delay_ms);
            }
            self.admit(&id, &replaced, profile, epoch == 0, env);
        }
        if self.adopt(settings) || needs_epoch {
            self.increment_epoch();
        }
        self.note_task_offsets(&id, heartbeat, admits);
        let is_delayed = !self.update_assignment(env);
        let sends_tasks = self.reconcile(&id, epoch, owned, env) || epoch == 0;
        // One heartbeat takes one epoch.
        self.endpoint_epoch = self.endpoint_epoch.min(endpoint_epoch.saturating_add(1));
        self.restart_session(&id, env);
        self.note_shutdown(request);
        let member = self.members.get(&id).ok_or(ResponseError::UnknownMemberId)?;
        Ok(self.reply(member, heartbeat, env, is_delayed, sends_tasks))
    }

    /// Returns the tasks that the member reports. Those of an unknown subtopology get a position that none has.
    fn owned_tasks(&self, request: &StreamsGroupHeartbeatRequest) -> Option<Vec<Task>> {
        let mut owned = Vec::new();
        for (role, all) in [(Role::Active, &request.active_tasks), (Role::Standby, &request.standby_tasks)] {
            for tasks in all.as_ref()? {
                let at = self.topology.position(&tasks.subtopology_id).unwrap_or(usize::MAX);
                owned.extend(tasks.partitions.iter().map(|partition| Task { role, id: (at, *partition) }));
            }
        }
        Some(owned)
    }

    /// Checks a heartbeat with epoch 0. Returns the id of the member whose place it takes, which need not exist.
    fn check_join(&self, heartbeat: &StreamsHeartbeat, id: &StrBytes) -> Result<StrBytes, Rejection> {
        let instance_id = heartbeat.request.instance_id.as_ref();
        let holder = instance_id.and_then(|instance_id| self.members.get(self.static_ids.get(instance_id)?));
        holder.map_or(Ok(()), |holder| holder.check_successor(id))?;
        let is_update = |new: &Arc<Topology>| new.epoch() >= self.topology.epoch() && *new != self.topology;
        if heartbeat.topology.as_ref().is_some_and(is_update) {
            let message = "Topology updates are not supported. Use another application.id, or stop all instances and start one \
                           with group.protocol=classic, which removes the old topology and keeps the offsets.";
            return Err(Rejection::new(ResponseError::InvalidRequest, message));
        }
        Ok(holder.map_or(id, |holder| &holder.id).clone())
    }

    /// Checks the heartbeat of a known member, and returns its id.
    fn check_member(
        &self,
        request: &StreamsGroupHeartbeatRequest,
        owned: Option<&[Task]>,
    ) -> Result<StrBytes, Rejection> {
        let member =
            find_member(&self.members, &self.static_ids, &request.member_id, request.instance_id.as_ref())?;
        let owned = as_held(member, owned);
        member.check_epoch(request.member_epoch, owned.as_deref())?;
        let is_invented =
            |task: &Task| !(0..self.layout.tasks(task.id.0)).contains(&task.id.1) && !member.holds(task);
        if self.layout.problem().is_none() && owned.iter().flatten().any(is_invented) {
            return Err(Rejection::new(
                ResponseError::InvalidRequest,
                "The member reports a task that the topology does not have.",
            ));
        }
        Ok(member.id.clone())
    }

    /// Checks that the group can hold a member of this size in place of the member `replaced`, if that exists.
    fn check_capacity(
        &self,
        replaced: &StrBytes,
        bytes: usize,
        admits: &dyn Fn(usize) -> bool,
    ) -> Result<(), Rejection> {
        let too_large = |message| Err(Rejection::new(ResponseError::GroupMaxSizeReached, message));
        let before = self.members.get(replaced).map(|member| self.bytes_of(&member.id, &member.profile));
        if before.is_none() && self.members.len() >= self.limits.consumer_max_size {
            return too_large(format!(
                "The group has reached its limit of {} members.",
                self.limits.consumer_max_size
            ));
        }
        let mut more = bytes.saturating_sub(before.unwrap_or(0));
        if more > 0 && self.topology.bytes() + self.member_bytes + more > self.limits.max_bytes {
            return too_large(format!(
                "The group's topology and members would exceed {} bytes.",
                self.limits.max_bytes
            ));
        }
        if self.is_empty() {
            more += self.topology.bytes() + self.layout.total_tasks() * TASK_BYTES;
        }
        if !admits(more) {
            let message = "The coordinator has no memory for further members.";
            return Err(Rejection::new(ResponseError::CoordinatorNotAvailable, message));
        }
        Ok(())
    }

    /// Adds the member `id`, or gives it a new profile. It takes over the tasks of `replaced`, which is the member itself
    /// or the previous holder of its instance id.
    fn admit(
        &mut self,
        id: &StrBytes,
        replaced: &StrBytes,
        profile: StreamsProfile,
        joins: bool,
        env: &Environment<'_>,
    ) {
        if id != replaced {
            self.remove_member(id, env.now);
            self.forget_task_offsets(replaced);
        }
        let mut member = self.take(replaced).unwrap_or_default();
        if member.profile.endpoint != profile.endpoint {
            self.endpoints_changed();
        }
        if joins && member.profile.process_id != profile.process_id {
            // The new process may have these tasks already, so the member acquires them again.
            member.assigned.clear();
            member.revoking.clear();
            member.state = MemberState::Waiting;
        }
        if id != replaced {
            member.restart();
        }
        (member.id, member.profile) = (id.clone(), profile);
        self.insert(member);
    }

    /// Takes the next step towards the member's target. Returns whether the response must contain its tasks.
    fn reconcile(
        &mut self,
        id: &StrBytes,
        epoch: i32,
        owned: Option<&[Task]>,
        env: &Environment<'_>,
    ) -> bool {
        let Some(member) = self.members.get_mut(id) else { return false };
        member.note_heartbeat(epoch, owned);
        let mut holders = OfProcess(&mut self.holders, member.profile.process_id.clone());
        let held = as_held(member, owned);
        let step = member.reconcile(self.assignment_epoch, held.as_deref(), &mut holders);
        let deadline = env.now.after(member.profile.rebalance_timeout_ms);
        let must_store = member.end_heartbeat(epoch, owned, step, deadline);
        let sends_tasks = step.has_new_assignment || member.delivery.is_pending();
        if step.has_new_assignment && member.profile.endpoint.is_some() {
            self.endpoints_changed();
        }
        if must_store {
            self.mark(StreamsKey::Assignment(id.clone()));
        }
        sends_tasks
    }

    fn note_shutdown(&mut self, request: &StreamsGroupHeartbeatRequest) {
        if request.shutdown_application && self.shutdown_by.is_none() && !self.is_empty() {
            tracing::info!(group = ?self.id, member = ?request.member_id, "a member requests the shutdown of its application");
            self.shutdown_by = Some(detached(&request.member_id));
        }
    }

    fn leave(
        &mut self,
        request: &StreamsGroupHeartbeatRequest,
        env: &Environment<'_>,
    ) -> Result<StreamsReply, Rejection> {
        // The request counts even if the member was removed meanwhile.
        self.note_shutdown(request);
        let member =
            find_member(&self.members, &self.static_ids, &request.member_id, request.instance_id.as_ref())?;
        let id = member.id.clone();
        if request.member_epoch == LEAVE {
            self.remove_member(&id, env.now);
        } else if let Some(mut member) = self.take(&id) {
            member.leave_temporarily();
            self.insert(member);
        }
        let response = StreamsGroupHeartbeatResponse::default()
            .with_member_id(id)
            .with_member_epoch(request.member_epoch);
        Ok(StreamsReply { response, missing_topics: Vec::new() })
    }
}
