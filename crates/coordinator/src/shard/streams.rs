//! Requests to Streams groups. They are stored like consumer groups (see `consumer_log`).
//!
//! As in Kafka, an empty classic group and an empty Streams group can replace each other, and keep their offsets.

use kafka_protocol::ResponseError;
use kafka_protocol::protocol::StrBytes;

use super::{Entry, Responder, Shard};
use crate::consumer::{Environment, Rejection};
use crate::group::{Group, Join, State};
use crate::streams::{StreamsGroup, StreamsHeartbeat, StreamsReply};

/// The result of a heartbeat.
pub enum StreamsOutcome {
    /// The response.
    Reply(Result<Box<StreamsReply>, Rejection>),
    /// The group's topics appear to have changed. The caller must bring the metadata up to date, and repeat the
    /// heartbeat. A node that lags would otherwise report missing topics, and the application would stop.
    ConfirmTopics(Box<StreamsHeartbeat>),
}

impl Shard {
    /// Handles `StreamsGroupHeartbeat`.
    pub fn streams_heartbeat(
        &mut self,
        group: &StrBytes,
        heartbeat: StreamsHeartbeat,
        responder: Responder<StreamsOutcome>,
    ) {
        let (epoch, has_fields) = (heartbeat.request.member_epoch, heartbeat.has_optional_fields());
        let is_dead = self.groups.get(group).is_some_and(|entry| entry.group.state() == State::Dead);
        let outcome = if is_dead || (has_fields && self.is_congested()) {
            Err(ResponseError::CoordinatorNotAvailable.into())
        } else {
            self.apply_streams_heartbeat(group, heartbeat)
        };
        let outcome = outcome.unwrap_or_else(|rejection| StreamsOutcome::Reply(Err(rejection)));
        match &outcome {
            StreamsOutcome::Reply(Ok(reply)) if has_fields || epoch < 0 || reply.is_update_for(epoch) => {
                let bytes = reply.bytes();
                self.respond_when_stored(group, bytes, responder, outcome);
            }
            _ => {
                let _ = responder.send(Ok(outcome));
                self.store_changes(group);
            }
        }
    }

    fn apply_streams_heartbeat(
        &mut self,
        group: &StrBytes,
        heartbeat: StreamsHeartbeat,
    ) -> Result<StreamsOutcome, Rejection> {
        let settings = self.catalog.streams_group_settings(group);
        let env = Environment { now: self.now(), catalog: &*self.catalog, settings: settings.timing };
        let mut created = None;
        let streams = match self.groups.get_mut(group) {
            Some(Entry { streams: Some(streams), .. }) => streams,
            entry => {
                check_replacement(entry.as_deref(), &heartbeat)?;
                let topology = heartbeat.topology.clone().ok_or(ResponseError::InvalidRequest)?;
                created.insert(Box::new(StreamsGroup::new(group.clone(), self.limits, topology)))
            }
        };
        let is_leaving = heartbeat.request.member_epoch < 0;
        if !is_leaving && !heartbeat.has_current_topics && streams.has_topic_changes(env.catalog) {
            return Ok(StreamsOutcome::ConfirmTopics(Box::new(heartbeat)));
        }
        let reply =
            streams.heartbeat(&heartbeat, &env, &settings, &|bytes| self.memory.members.admits(bytes))?;
        if created.is_some() {
            let blank = Group::new(group.clone(), self.limits);
            let entry = self.entry(group);
            (entry.group, entry.streams) = (blank, created);
            self.queue.discard_generations(group);
        }
        Ok(StreamsOutcome::Reply(Ok(Box::new(reply))))
    }

    /// Whether `JoinGroup` is for a Streams group. A new member turns an empty one into a classic group.
    pub(super) fn joins_streams_group(&mut self, group: &StrBytes, join: &Join) -> bool {
        let Some(entry) = self.groups.get_mut(group).filter(|entry| entry.group.state() != State::Dead)
        else {
            return false;
        };
        entry.streams.take_if(|streams| streams.is_empty() && join.member_id.is_empty());
        entry.streams.as_ref().is_some_and(|streams| !streams.is_empty())
    }
}

/// Checks that the heartbeat may create a Streams group in place of this entry.
fn check_replacement(entry: Option<&Entry>, heartbeat: &StreamsHeartbeat) -> Result<(), Rejection> {
    let not_found = |message| Err(Rejection::new(ResponseError::GroupIdNotFound, message));
    match entry {
        Some(entry) if !entry.is_classic() => {
            not_found("The id belongs to a group that is not a streams group; choose another application.id.")
        }
        // Clients treat a missing group as fatal. After a restore or a promotion, a member only has to rejoin.
        Some(_) if heartbeat.request.member_epoch != 0 => Err(ResponseError::UnknownMemberId.into()),
        None if heartbeat.request.member_epoch != 0 => not_found("The streams group does not exist."),
        Some(entry) if entry.group.state() != State::Empty => not_found(
            "The group is not a streams group; stop all its members with the classic protocol before you change group.protocol.",
        ),
        _ => Ok(()),
    }
}
