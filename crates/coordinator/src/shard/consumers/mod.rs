//! Requests to groups of the consumer protocol, and the conversion of classic groups.
//!
//! A response that tells a member something new waits in the append queue, after earlier commits, until the group's
//! changes are stored (see `consumer_log`). So the next reader of a partition fetches what the last one has committed.

use kafka_protocol::ResponseError;
use kafka_protocol::protocol::StrBytes;

use super::queue::{OnStored, Waiter};
use super::{Responder, Shard};
use crate::consumer::{ConsumerGroup, Environment, Heartbeat, HeartbeatReply, Rejection};
use crate::group::{Effects, Group, Join, JoinRejected, JoinReply, Leave, LeaveResults, State, Sync, Synced};

/// The result of a heartbeat.
pub enum HeartbeatOutcome {
    /// The response.
    Reply(Result<HeartbeatReply, Rejection>),
    /// The caller must evaluate this regular expression, and repeat the heartbeat with the result.
    Resolve(StrBytes, Box<Heartbeat>),
}

impl Shard {
    /// Runs a step of a group if it is a consumer group. The closure also gets the check of the memory budget.
    pub(super) fn with_consumer<T>(
        &mut self,
        group: &StrBytes,
        step: impl FnOnce(&mut ConsumerGroup, &Environment<'_>, &dyn Fn(usize) -> bool) -> T,
    ) -> Option<T> {
        let now = self.now();
        let consumer = self.groups.get_mut(group)?.consumer.as_mut()?;
        let env = Environment { now, catalog: &*self.catalog, settings: self.catalog.group_settings(group) };
        Some(step(consumer, &env, &|bytes| self.memory.members.admits(bytes)))
    }

    /// Handles `ConsumerGroupHeartbeat`.
    pub fn consumer_heartbeat(
        &mut self,
        group: &StrBytes,
        heartbeat: Heartbeat,
        responder: Responder<HeartbeatOutcome>,
    ) {
        let (epoch, has_fields) = (heartbeat.epoch, heartbeat.has_optional_fields());
        let entry = self.groups.get(group);
        let outcome = if entry.is_some_and(|entry| entry.group.state() == State::Dead)
            || (has_fields && self.is_congested())
        {
            HeartbeatOutcome::Reply(Err(ResponseError::CoordinatorNotAvailable.into()))
        } else if entry.is_some_and(|entry| entry.consumer.is_some()) {
            let handled =
                self.with_consumer(group, |consumer, env, admits| step(consumer, heartbeat, env, admits));
            handled.unwrap_or(HeartbeatOutcome::Reply(Err(ResponseError::GroupIdNotFound.into())))
        } else {
            self.first_heartbeat(group, heartbeat)
                .unwrap_or_else(|rejection| HeartbeatOutcome::Reply(Err(rejection)))
        };
        match &outcome {
            HeartbeatOutcome::Reply(Ok(reply))
                if has_fields || epoch < 0 || reply.epoch != epoch || reply.assignment.is_some() =>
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

    /// Handles a heartbeat for a group that is classic or does not exist. A joining member makes it a consumer group.
    fn first_heartbeat(
        &mut self,
        group: &StrBytes,
        heartbeat: Heartbeat,
    ) -> Result<HeartbeatOutcome, Rejection> {
        if let Some(entry) = self.groups.get(group).filter(|entry| !entry.is_classic()) {
            let kind = if entry.streams.is_some() { "Streams" } else { "share" };
            let message = format!("The id belongs to a {kind} group; choose another group id.");
            return Err(Rejection::new(ResponseError::GroupIdNotFound, message));
        }
        let classic = self.groups.get(group).map(|entry| &entry.group);
        if heartbeat.epoch != 0 {
            // Clients treat a missing group as fatal. A member that was removed from a group that has since become
            // classic, or that was restored from a backup, only has to rejoin.
            return Err(match classic {
                Some(_) => ResponseError::UnknownMemberId.into(),
                None => Rejection::new(ResponseError::GroupIdNotFound, "The consumer group does not exist."),
            });
        }
        let env = Environment {
            now: self.now(),
            catalog: &*self.catalog,
            settings: self.catalog.group_settings(group),
        };
        let mut consumer = match classic {
            Some(classic) => ConsumerGroup::upgraded(classic, self.limits, &env)?,
            None => ConsumerGroup::new(group.clone(), self.limits),
        };
        let outcome = step(&mut consumer, heartbeat, &env, &|bytes| self.memory.members.admits(bytes));
        if matches!(outcome, HeartbeatOutcome::Reply(Ok(_))) {
            self.replace_classic(group, consumer);
        }
        Ok(outcome)
    }

    /// Puts a consumer group in place of the classic one, whose parked members retry.
    fn replace_classic(&mut self, group: &StrBytes, consumer: ConsumerGroup) {
        let limits = self.limits;
        let entry = self.entry(group);
        let classic = std::mem::replace(&mut entry.group, Group::new(group.clone(), limits));
        entry.consumer = Some(Box::new(consumer));
        let mut effects = Effects::default();
        // Kafka responds to both requests with `REBALANCE_IN_PROGRESS`. For a join, librdkafka reports that to the
        // application. Every client repeats a join silently after `NOT_COORDINATOR`.
        let error = ResponseError::NotCoordinator;
        for member in classic.members().iter() {
            let rejected = || Err(JoinRejected { error, member_id: member.id.clone() });
            effects.joins.extend(member.awaiting_join.map(|ticket| (ticket, rejected())));
            effects
                .syncs
                .extend(member.awaiting_sync.map(|ticket| (ticket, Err(ResponseError::RebalanceInProgress))));
        }
        if !classic.members().is_empty() {
            tracing::info!(
                ?group,
                members = classic.members().len(),
                "converted the group to the consumer protocol"
            );
        }
        self.queue.discard_generations(group);
        self.carry_out(group, effects);
    }

    /// Whether `JoinGroup` is for a consumer group. A new member turns an empty one into a classic group, unless it is
    /// paused.
    pub(super) fn joins_consumer_group(&mut self, group: &StrBytes, join: &Join) -> bool {
        let Some(entry) = self.groups.get_mut(group).filter(|entry| entry.group.state() != State::Dead)
        else {
            return false;
        };
        let is_unused =
            |consumer: &mut Box<ConsumerGroup>| consumer.is_empty() && consumer.paused().is_empty();
        if entry.consumer.as_mut().is_some_and(is_unused) {
            if join.member_id.is_empty() {
                entry.consumer = None;
            }
            return false;
        }
        entry.consumer.is_some()
    }

    pub(super) fn join_consumer_group(
        &mut self,
        group: &StrBytes,
        join: Join,
        responder: Responder<JoinReply>,
    ) {
        if self.is_congested() {
            let _ = responder.send(Err(ResponseError::CoordinatorNotAvailable));
            return;
        }
        match self.with_consumer(group, |consumer, env, admits| consumer.classic_join(join, env, admits)) {
            Some(Ok(joined)) => self.respond_when_stored(group, 0, responder, Ok(joined)),
            rejected => drop(responder.send(rejected.ok_or(ResponseError::UnknownMemberId))),
        }
    }

    pub(super) fn sync_consumer_group(
        &mut self,
        group: &StrBytes,
        sync: &Sync,
        responder: Responder<Synced>,
    ) {
        match self.with_consumer(group, |consumer, env, _| consumer.classic_sync(sync, env)) {
            Some(Ok(synced)) => {
                self.respond_when_stored(group, synced.assignment.len(), responder, synced);
            }
            rejected => {
                let _ = responder.send(rejected.unwrap_or(Err(ResponseError::UnknownMemberId)));
                self.reschedule(group);
            }
        }
    }

    /// Handles `LeaveGroup` if the group is a consumer group.
    pub(super) fn leave_consumer_group(
        &mut self,
        group: &StrBytes,
        leaving: &[Leave],
    ) -> Option<LeaveResults> {
        let results =
            self.with_consumer(group, |consumer, env, _| consumer.classic_leave(leaving, env.now))?;
        self.store_changes(group);
        Some(results)
    }

    /// Sends `response`, which holds about `bytes`, once the group as it is now is stored.
    pub(super) fn respond_when_stored<T: Send + 'static>(
        &mut self,
        group: &StrBytes,
        bytes: usize,
        responder: Responder<T>,
        response: T,
    ) {
        let waiter: Option<Waiter> =
            Some(Box::new(move |stored| drop(responder.send(stored.map(|()| response)))));
        self.queue.push_waiting(bytes, OnStored::Consumer { group: group.clone(), waiter });
        self.reschedule(group);
    }
}

fn step(
    consumer: &mut ConsumerGroup,
    heartbeat: Heartbeat,
    env: &Environment<'_>,
    admits: &dyn Fn(usize) -> bool,
) -> HeartbeatOutcome {
    match consumer.unresolved_regex(&heartbeat, env) {
        Some(regex) => HeartbeatOutcome::Resolve(regex, Box::new(heartbeat)),
        None => HeartbeatOutcome::Reply(consumer.heartbeat(heartbeat, env, admits)),
    }
}

#[cfg(test)]
mod tests;
