//! Converts a classic group to a consumer group and back, while its members keep their partitions.

use kafka_protocol::ResponseError;
use kafka_protocol::protocol::StrBytes;

use super::classic::with_ids;
use super::embedded::{CONSUMER, decode_assignment, decode_subscription};
use super::member::distinct;
use super::{
    ClassicMetadata, ConsumerGroup, Environment, FIRST_EPOCH, Member, MemberState, Profile, Rejection, State,
    Subscription,
};
use crate::group::{self, Group, GroupLimits};
use crate::records::{GroupMetadata, MemberMetadata};

/// librdkafka copies a member's subscription data into its assignment. This assignor never reads the copy.
const COOPERATIVE_STICKY: &str = "cooperative-sticky";

impl ConsumerGroup {
    /// Returns the consumer group that continues a classic one. Its epoch is the generation.
    ///
    /// # Errors
    /// `GROUP_ID_NOT_FOUND`, as in Kafka, if the members are not consumers or depend on their own assignor.
    pub fn upgraded(classic: &Group, limits: GroupLimits, env: &Environment<'_>) -> Result<Self, Rejection> {
        let mut group = Self::new(classic.id().clone(), limits);
        if classic.members().is_empty() {
            return Ok(group);
        }
        if classic.protocol_type().is_none_or(|name| name != CONSUMER) {
            return Err(not_convertible("its members are not consumers"));
        }
        group.epoch = classic.generation().max(FIRST_EPOCH);
        group.assignment_epoch = group.epoch;
        // A member whose first join is still parked holds nothing, and joins again by itself.
        for member in classic.members().iter().filter(|member| !member.is_new) {
            group.insert(upgraded_member(member, classic, env)?);
            group.restart_session(&member.id, env);
        }
        Ok(group)
    }

    /// Returns the classic group that continues this one, if only classic members are left. The group must be stable,
    /// so that all members know the generation, and no operator's change may be in effect, which a classic group
    /// could not enforce.
    pub fn downgraded(&self, env: &Environment<'_>) -> Option<GroupMetadata> {
        let is_steered = !self.paused.is_empty() || !self.repositioned.is_empty();
        if self.classic_members < self.members.len() || is_steered || self.state() != State::Stable {
            return None;
        }
        let leader = self.members().next()?;
        let mut offered = leader.profile.classic.iter().flat_map(|classic| &classic.protocols);
        let protocol =
            &offered.find(|p| self.protocol_support.get(&p.name) == Some(&self.classic_members))?.name;
        let stored = |member: &Member| {
            let (profile, classic) = (&member.profile, member.profile.classic.as_ref()?);
            Some(MemberMetadata {
                member_id: member.id.clone(),
                instance_id: profile.instance_id.clone(),
                client_id: profile.client_id.clone(),
                client_host: profile.client_host.clone(),
                rebalance_timeout_ms: i32::try_from(profile.rebalance_timeout_ms).unwrap_or(i32::MAX),
                session_timeout_ms: i32::try_from(classic.session_timeout_ms).unwrap_or(i32::MAX),
                subscription: classic.protocols.iter().find(|p| p.name == *protocol)?.metadata.clone(),
                assignment: member.classic_assignment(env.catalog),
            })
        };
        Some(GroupMetadata {
            protocol_type: StrBytes::from_static_str(CONSUMER),
            generation: self.epoch,
            protocol: Some(protocol.clone()),
            leader: Some(leader.id.clone()),
            state_timestamp_ms: env.now.unix_ms,
            members: self.members().map(stored).collect::<Option<_>>()?,
        })
    }
}

fn upgraded_member(
    member: &group::Member,
    classic: &Group,
    env: &Environment<'_>,
) -> Result<Member, Rejection> {
    let malformed = || not_convertible("a member's subscription or assignment is malformed");
    let selected = member.protocols.iter().find(|protocol| Some(&protocol.name) == classic.protocol_name());
    let protocol = selected.or(member.protocols.first()).ok_or_else(malformed)?;
    let subscription = decode_subscription(&protocol.metadata).map_err(|_| malformed())?;
    let (assigned, has_user_data) = decode_assignment(&member.assignment).map_err(|_| malformed())?;
    if has_user_data && protocol.name.as_str() != COOPERATIVE_STICKY {
        return Err(not_convertible("a custom assignor is in use; switch to a built-in assignor first"));
    }
    let (epoch, target) = (classic.generation(), with_ids(&assigned, env.catalog));
    // In the middle of a cooperative rebalance, a member still holds partitions that are no longer assigned to it.
    let owned = with_ids(&subscription.owned, env.catalog);
    let revoking = owned.difference(&target).map(|partition| (*partition, epoch)).collect();
    Ok(Member {
        id: member.id.clone(),
        profile: Profile {
            instance_id: member.instance_id.clone(),
            rack_id: subscription.rack_id,
            client_id: member.client_id.clone(),
            client_host: member.client_host.clone(),
            subscription: Subscription { topics: distinct(subscription.topics), regex: None },
            rebalance_timeout_ms: member.rebalance_timeout_ms,
            assignor: None,
            classic: Some(ClassicMetadata {
                session_timeout_ms: member.session_timeout_ms,
                protocols: member.protocols.clone(),
            }),
        },
        epoch,
        previous_epoch: epoch,
        state: if owned.is_subset(&target) { MemberState::Stable } else { MemberState::Revoking },
        assigned: target.iter().map(|partition| (*partition, epoch)).collect(),
        revoking,
        target,
        ..Member::default()
    })
}

fn not_convertible(reason: &str) -> Rejection {
    let message = format!("The classic group cannot be converted to the consumer protocol: {reason}.");
    Rejection::new(ResponseError::GroupIdNotFound, message)
}
