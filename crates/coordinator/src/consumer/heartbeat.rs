//! `ConsumerGroupHeartbeat`: joining, staying and leaving.

use kafka_protocol::ResponseError;
use kafka_protocol::protocol::StrBytes;

use super::fences::PositionSource;
use super::member::distinct;
use super::{Assignor, ConsumerGroup, Environment, Member, Partition, Profile, Resolution};
use crate::group::find_member;

/// The epoch with which a member leaves.
pub const LEAVE: i32 = -1;
/// The epoch with which a static member leaves and keeps its partitions until its session expires.
pub const LEAVE_TEMPORARILY: i32 = -2;

/// A heartbeat. Fields that are `None` are unchanged.
#[derive(Debug, Clone, Default)]
pub struct Heartbeat {
    /// The member; never empty.
    pub member_id: StrBytes,
    /// Its epoch; 0 to join, or one of the epochs for leaving.
    pub epoch: i32,
    /// Its instance id, if it is static.
    pub instance_id: Option<StrBytes>,
    /// Its rack.
    pub rack_id: Option<StrBytes>,
    /// `client.id`.
    pub client_id: StrBytes,
    /// The client's address.
    pub client_host: StrBytes,
    /// How long the member may take to give up partitions, in milliseconds.
    pub rebalance_timeout_ms: Option<u64>,
    /// The subscribed topics.
    pub topics: Option<Vec<StrBytes>>,
    /// The subscribed regular expression; empty for none.
    pub regex: Option<StrBytes>,
    /// The assignor that the member prefers.
    pub assignor: Option<Assignor>,
    /// The partitions that it holds.
    pub owned: Option<Vec<Partition>>,
    /// The topics that match the expression that [`ConsumerGroup::unresolved_regex`] returned.
    pub resolved: Option<(StrBytes, Resolution)>,
}

/// The response to an accepted heartbeat.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HeartbeatReply {
    /// The member epoch.
    pub epoch: i32,
    /// When the next heartbeat is due, in milliseconds. librdkafka also uses it as the timeout of that request.
    pub interval_ms: u64,
    /// The partitions that the member may read, sorted; `None` if it has acknowledged them.
    pub assignment: Option<Vec<Partition>>,
}

/// An error with its explanation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rejection {
    /// The error.
    pub error: ResponseError,
    /// The text that clients log.
    pub message: Option<String>,
}

impl Rejection {
    /// Creates an error with an explanation.
    pub fn new(error: ResponseError, message: impl Into<String>) -> Self {
        Self { error, message: Some(message.into()) }
    }
}

impl From<ResponseError> for Rejection {
    fn from(error: ResponseError) -> Self {
        Self { error, message: None }
    }
}

impl Heartbeat {
    /// Whether the client has sent any of the fields that it omits while they are unchanged.
    pub fn has_optional_fields(&self) -> bool {
        self.rebalance_timeout_ms.is_some()
            || self.topics.is_some()
            || self.regex.is_some()
            || self.assignor.is_some()
            || self.owned.is_some()
    }

    /// Whether the client has sent all fields, as it does when it joins and after an error.
    fn is_full(&self) -> bool {
        let has_subscription = self.topics.is_some() || self.regex.is_some();
        self.epoch == 0 || (self.rebalance_timeout_ms.is_some() && has_subscription && self.owned.is_some())
    }

    /// Whether the heartbeat can differ from this profile.
    fn may_change(&self, profile: &Profile) -> bool {
        let is_new = |sent: &Option<StrBytes>, known: &Option<StrBytes>| sent.is_some() && sent != known;
        self.topics.is_some()
            || self.regex.is_some()
            || self.assignor.is_some()
            || self.rebalance_timeout_ms.is_some()
            || is_new(&self.instance_id, &profile.instance_id)
            || is_new(&self.rack_id, &profile.rack_id)
            || (&self.client_id, &self.client_host) != (&profile.client_id, &profile.client_host)
            || profile.classic.is_some()
    }

    fn applied_to(&self, mut profile: Profile) -> Profile {
        if let Some(topics) = &self.topics {
            profile.subscription.topics = distinct(topics.clone());
        }
        if let Some(regex) = &self.regex {
            profile.subscription.regex = Some(regex.clone()).filter(|regex| !regex.is_empty());
        }
        Profile {
            instance_id: self.instance_id.clone().or(profile.instance_id),
            rack_id: self.rack_id.clone().or(profile.rack_id),
            client_id: self.client_id.clone(),
            client_host: self.client_host.clone(),
            subscription: profile.subscription,
            rebalance_timeout_ms: self.rebalance_timeout_ms.unwrap_or(profile.rebalance_timeout_ms),
            assignor: self.assignor.or(profile.assignor),
            classic: None,
        }
    }
}

impl ConsumerGroup {
    /// Returns the regular expression that the caller must evaluate, with the member's rights, before the heartbeat.
    pub fn unresolved_regex(&mut self, heartbeat: &Heartbeat, env: &Environment<'_>) -> Option<StrBytes> {
        if heartbeat.epoch < 0 || heartbeat.resolved.is_some() {
            return None;
        }
        let known = || self.members.get(&heartbeat.member_id)?.profile.subscription.regex.clone();
        let regex = heartbeat.regex.clone().or_else(known).filter(|regex| !regex.is_empty())?;
        self.needs_resolution(&regex, env).then_some(regex)
    }

    /// Handles a heartbeat. `admits` says whether the node has memory for so many more bytes.
    ///
    /// # Errors
    /// As in Kafka, and `COORDINATOR_NOT_AVAILABLE` to make the client send all fields. A rejected heartbeat changes
    /// no record.
    pub fn heartbeat(
        &mut self,
        mut heartbeat: Heartbeat,
        env: &Environment<'_>,
        admits: &dyn Fn(usize) -> bool,
    ) -> Result<HeartbeatReply, Rejection> {
        if heartbeat.epoch < 0 {
            return self.leave(&heartbeat, env);
        }
        let (id, resolved) = (heartbeat.member_id.clone(), heartbeat.resolved.take());
        let replaced =
            if heartbeat.epoch == 0 { self.check_join(&heartbeat)? } else { self.check_epoch(&heartbeat)? };
        if heartbeat.owned.is_none()
            && let Some(member) = self.members.get_mut(&id)
            && let Some(demand) = member.demand_report(env, member.profile.rebalance_timeout_ms)
        {
            self.restart_session(&id, env);
            return Err(demand);
        }
        let known = self.members.get(&replaced).map(|member| &member.profile);
        let is_same = |profile: &Profile| id == replaced && known == Some(profile);
        let profile = (id != replaced || known.is_none_or(|known| heartbeat.may_change(known)))
            .then(|| heartbeat.applied_to(known.cloned().unwrap_or_default()))
            .filter(|profile| !is_same(profile));
        if let Some(profile) = &profile {
            let new_regex = resolved.as_ref().filter(|(regex, _)| !self.regexes.contains_key(regex));
            let regex_bytes = new_regex.map_or(0, |(regex, found)| self.bytes_of_regex(regex, found));
            self.check_capacity(&replaced, self.bytes_of(&id, profile) + regex_bytes, admits)?;
        }
        if let Some((regex, resolution)) = resolved {
            self.resolve(regex, resolution, env);
        }
        if let Some(profile) = profile {
            self.admit(&id, &replaced, profile, env);
        }
        self.update_assignment(env);
        let member = self.members.get_mut(&id).ok_or(ResponseError::UnknownMemberId)?;
        if member.epoch == 0 {
            member.position_source = PositionSource::Undecided;
        }
        let owned = heartbeat.owned.as_deref();
        member.note_heartbeat(heartbeat.epoch, owned);
        let step = self.reconcile(&id, owned);
        self.schedule_fences(env.now);

        let member = self.members.get_mut(&id).ok_or(ResponseError::UnknownMemberId)?;
        let deadline = env.now.after(member.profile.rebalance_timeout_ms);
        if member.end_heartbeat(heartbeat.epoch, owned, step, deadline) {
            self.outdated.members.insert(id.clone());
        }
        let sends_assignment = member.delivery.is_pending() || step.has_new_assignment || heartbeat.is_full();
        let reply = HeartbeatReply {
            epoch: member.epoch,
            interval_ms: env.settings.heartbeat_interval_ms,
            assignment: sends_assignment.then(|| member.assigned.keys().copied().collect()),
        };
        self.restart_session(&id, env);
        Ok(reply)
    }

    /// Checks a heartbeat with epoch 0. Returns the id of the member whose place it takes, which need not exist.
    fn check_join(&self, heartbeat: &Heartbeat) -> Result<StrBytes, Rejection> {
        let holder = heartbeat.instance_id.as_ref().and_then(|id| self.members.get(self.static_ids.get(id)?));
        if let Some(holder) = holder.filter(|holder| !holder.is_classic()) {
            holder.check_successor(&heartbeat.member_id)?;
        }
        Ok(holder.map_or(&heartbeat.member_id, |holder| &holder.id).clone())
    }

    /// Checks the heartbeat of a known member, and returns its id.
    fn check_epoch(&self, heartbeat: &Heartbeat) -> Result<StrBytes, Rejection> {
        let member = self.member(&heartbeat.member_id, heartbeat.instance_id.as_ref())?;
        member.check_epoch(heartbeat.epoch, heartbeat.owned.as_deref())?;
        Ok(member.id.clone())
    }

    /// Returns the member that a request names.
    pub(super) fn member(
        &self,
        id: &StrBytes,
        instance_id: Option<&StrBytes>,
    ) -> Result<&Member, ResponseError> {
        find_member(&self.members, &self.static_ids, id, instance_id)
    }

    fn leave(&mut self, heartbeat: &Heartbeat, env: &Environment<'_>) -> Result<HeartbeatReply, Rejection> {
        let id = self.member(&heartbeat.member_id, heartbeat.instance_id.as_ref())?.id.clone();
        if heartbeat.epoch == LEAVE {
            self.remove_member(&id, env.now);
        } else if let Some(mut member) = self.take(&id) {
            member.leave_temporarily();
            self.insert(member);
        }
        Ok(HeartbeatReply { epoch: heartbeat.epoch, interval_ms: 0, assignment: None })
    }
}
