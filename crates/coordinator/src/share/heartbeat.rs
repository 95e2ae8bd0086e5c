//! `ShareGroupHeartbeat`: members join, receive their partitions, and leave.

use std::collections::{BTreeMap, BTreeSet};

use kafka_protocol::ResponseError;
use kafka_protocol::protocol::StrBytes;

use super::assignor::{Pools, assign};
use super::records::ShareKey;
use super::{PARTITION_BYTES, ShareGroup, ShareProfile};
use crate::Catalog;
use crate::consumer::{Environment, HeartbeatReply, LEAVE, Rejection};
use crate::group::GroupLimits;

/// The heartbeat interval of a member that waits for its first partitions.
const WAITING_INTERVAL_MS: u64 = 500;

/// A heartbeat. `None` means unchanged.
#[derive(Debug, Clone, Default)]
pub struct ShareHeartbeat {
    /// The id that the member has chosen.
    pub member_id: StrBytes,
    /// Its epoch; 0 to join, [`LEAVE`] to leave.
    pub epoch: i32,
    /// `client.rack`.
    pub rack_id: Option<StrBytes>,
    /// `client.id`.
    pub client_id: StrBytes,
    /// The client's address.
    pub client_host: StrBytes,
    /// The subscribed topics, sorted and distinct.
    pub topics: Option<Vec<StrBytes>>,
}

impl ShareHeartbeat {
    /// Returns the member's new profile; `None` if it stays as it is.
    fn into_profile(self, old: Option<&ShareProfile>) -> Option<ShareProfile> {
        let Self { rack_id, client_id, client_host, topics, .. } = self;
        let rack_id = rack_id.or_else(|| old?.rack_id.clone());
        let is_unchanged = old.is_some_and(|old| {
            (&old.rack_id, &old.client_id, &old.client_host) == (&rack_id, &client_id, &client_host)
                && topics.as_ref().is_none_or(|topics| *topics == old.topics)
        });
        if is_unchanged {
            return None;
        }
        let topics = topics.or_else(|| Some(old?.topics.clone())).unwrap_or_default();
        Some(ShareProfile { rack_id, client_id, client_host, topics })
    }
}

impl ShareGroup {
    /// Handles a heartbeat. `admits` checks whether the node has this many more bytes for the group.
    ///
    /// # Errors
    /// The member is unknown or fenced, or exceeds a limit. The group is then unchanged.
    pub fn heartbeat(
        &mut self,
        heartbeat: ShareHeartbeat,
        limits: &GroupLimits,
        env: &Environment<'_>,
        admits: &dyn Fn(usize) -> bool,
    ) -> Result<HeartbeatReply, Rejection> {
        let (id, epoch, is_full) = (heartbeat.member_id.clone(), heartbeat.epoch, heartbeat.topics.is_some());
        self.check_member(&id, epoch, limits)?;
        if epoch == LEAVE {
            self.remove(&id);
            return Ok(HeartbeatReply { epoch, interval_ms: 0, assignment: None });
        }
        if let Some(profile) = heartbeat.into_profile(self.members.get(&id).map(|member| &member.profile)) {
            self.check_size(&id, &profile, limits, env.catalog, admits)?;
            self.set_profile(&id, profile);
        }
        self.refresh_topics(env.catalog);
        if self.is_target_outdated && env.now.monotonic_ms >= self.next_assignment_ms {
            self.compute_target();
            self.next_assignment_ms = env.now.monotonic_ms + env.settings.assignment_interval_ms;
        }
        let expects_more = self.is_target_outdated || self.partitions.is_incomplete;
        let member = self.members.get_mut(&id).ok_or(ResponseError::UnknownMemberId)?;
        member.deadline_ms = env.now.monotonic_ms + env.settings.session_timeout_ms;
        // A member with another epoch has missed a response.
        let mut needs_assignment = is_full || epoch != member.epoch;
        if member.epoch != self.assignment_epoch {
            let assignment = member.next_assignment();
            needs_assignment |= member.assigned != assignment;
            (member.previous_epoch, member.epoch) = (epoch, self.assignment_epoch);
            member.assigned = assignment;
            self.storage.mark(ShareKey::Assignment(id));
        }
        let longest = if expects_more && member.assigned.is_empty() { WAITING_INTERVAL_MS } else { u64::MAX };
        Ok(HeartbeatReply {
            epoch: member.epoch,
            interval_ms: env.settings.heartbeat_interval_ms.min(longest),
            assignment: needs_assignment.then(|| member.assigned.iter().copied().collect()),
        })
    }

    fn check_member(&self, id: &StrBytes, epoch: i32, limits: &GroupLimits) -> Result<(), Rejection> {
        match self.members.get(id) {
            None if epoch != 0 => Err(Rejection::new(
                ResponseError::UnknownMemberId,
                "The member is not in the group and must rejoin.",
            )),
            None if self.members.len() >= limits.share_max_size => Err(Rejection::new(
                ResponseError::GroupMaxSizeReached,
                format!(
                    "A share group may have {} members; broker.group_share_max_size sets the limit.",
                    limits.share_max_size
                ),
            )),
            Some(member) if ![0, LEAVE, member.epoch, member.previous_epoch].contains(&epoch) => {
                Err(Rejection::new(
                    ResponseError::FencedMemberEpoch,
                    format!("The member's epoch is {}, not {epoch}; it must rejoin.", member.epoch),
                ))
            }
            _ => Ok(()),
        }
    }

    fn check_size(
        &self,
        id: &StrBytes,
        profile: &ShareProfile,
        limits: &GroupLimits,
        catalog: &dyn Catalog,
        admits: &dyn Fn(usize) -> bool,
    ) -> Result<(), Rejection> {
        let new_topics = profile.topics.iter().filter(|name| !self.topics.contains_key(*name));
        let partitions: usize =
            new_topics.filter_map(|name| usize::try_from(catalog.topic(name)?.partitions).ok()).sum();
        // A partition is listed in the group, in a target and in an assignment.
        let needed = profile.bytes() + 3 * partitions * PARTITION_BYTES;
        let more = needed.saturating_sub(self.members.get(id).map_or(0, |member| member.bytes));
        if more > 0 && self.bytes() + more > limits.max_bytes {
            let message = format!(
                "The group's subscriptions would take more than {} bytes; subscribe to fewer topics.",
                limits.max_bytes
            );
            return Err(Rejection::new(ResponseError::GroupMaxSizeReached, message));
        }
        if more == 0 || admits(more) { Ok(()) } else { Err(ResponseError::CoordinatorNotAvailable.into()) }
    }

    fn set_profile(&mut self, id: &StrBytes, profile: ShareProfile) {
        if self.members.get(id).is_none_or(|member| member.profile.topics != profile.topics) {
            self.subscriptions_changed();
        }
        let member = self.members.entry(id.clone()).or_default();
        (member.bytes, member.profile) = (profile.bytes(), profile);
        self.storage.mark_member(id);
    }

    fn refresh_topics(&mut self, catalog: &dyn Catalog) {
        let version = catalog.version();
        if self.catalog_version.replace(version) == Some(version) {
            return;
        }
        let names: BTreeSet<_> = self.members.values().flat_map(|member| &member.profile.topics).collect();
        let topics: BTreeMap<_, _> =
            names.iter().filter_map(|&name| Some((name.clone(), catalog.topic(name)?))).collect();
        let deleted =
            self.topics.iter().filter(|(name, old)| topics.get(*name).is_none_or(|new| new.id != old.id));
        self.deleted_names.extend(deleted.map(|(name, _)| name.clone()));
        self.deleted_names.retain(|name| names.contains(name));
        if self.topics != topics {
            (self.topics, self.is_target_outdated) = (topics, true);
        }
        self.check_completeness();
    }

    fn compute_target(&mut self) {
        let mut subscribers: BTreeMap<_, Vec<usize>> = BTreeMap::new();
        for (index, member) in self.members.values().enumerate() {
            for topic in member.profile.topics.iter().filter_map(|name| self.topics.get(name)) {
                subscribers.entry(topic.id).or_default().push(index);
            }
        }
        let mut pools = Pools::new();
        for (topic, members) in subscribers {
            pools
                .entry(members)
                .or_default()
                .extend(self.partitions.initialized.range((topic, 0)..=(topic, i32::MAX)));
        }
        let targets = assign(&pools, &self.members.values().map(|member| &member.target).collect::<Vec<_>>());
        let mut needs_epoch = false;
        for (member, target) in self.members.values_mut().zip(targets) {
            let subscribed = member.topic_ids(&self.topics);
            member.extra.retain(|(topic, _), _| subscribed.contains(topic));
            member.target = target;
            needs_epoch |= member.epoch == self.epoch && member.assigned != member.next_assignment();
        }
        if needs_epoch {
            self.raise_epoch();
        }
        (self.assignment_epoch, self.is_target_outdated) = (self.epoch, false);
    }
}
