//! Members that use the classic protocol in a consumer group.
//!
//! `JoinGroup` is their step of the reconciliation and returns at once, with the member epoch as the generation and
//! without a leader. `SyncGroup` returns the assigned partitions. Heartbeat asks for another join when a step is due.

use std::collections::BTreeSet;

use bytes::Bytes;
use kafka_protocol::ResponseError;
use kafka_protocol::protocol::StrBytes;

use super::delivery::Delivery;
use super::embedded::{CONSUMER, NamedPartitions, decode_subscription, encode_assignment};
use super::member::distinct;
use super::{
    ClassicMetadata, ConsumerGroup, Environment, Member, MemberState, Partition, Profile, Subscription,
    by_topic,
};
use crate::Catalog;
use crate::group::{
    Join, JoinRejected, JoinReply, Joined, Leave, LeaveResults, Now, Protocol, Sync, SyncReply, Synced,
};

impl ConsumerGroup {
    /// Handles `JoinGroup`. `admits` says whether the node has memory for so many more bytes.
    ///
    /// # Errors
    /// As in Kafka. A rejected join changes nothing.
    pub fn classic_join(
        &mut self,
        join: Join,
        env: &Environment<'_>,
        admits: &dyn Fn(usize) -> bool,
    ) -> JoinReply {
        let reject = |error| JoinRejected { error, member_id: join.member_id.clone() };
        let is_new = join.member_id.is_empty();
        let id = if is_new { join.new_member_id.clone() } else { join.member_id.clone() };
        let replaced = match &join.instance_id {
            Some(instance_id) if is_new => self.static_ids.get(instance_id).unwrap_or(&id).clone(),
            Some(instance_id) => self.member(&id, Some(instance_id)).map_err(reject)?.id.clone(),
            None => id.clone(),
        };
        let is_common = |protocol: &Protocol| {
            self.protocol_support.get(&protocol.name).copied().unwrap_or(0) == self.classic_members
        };
        let first = join
            .protocols
            .first()
            .filter(|_| join.protocol_type == *CONSUMER && join.protocols.iter().any(is_common));
        let inconsistent = || reject(ResponseError::InconsistentGroupProtocol);
        let first = first.ok_or_else(inconsistent)?;
        let subscription = decode_subscription(&first.metadata).map_err(|_| inconsistent())?;
        let protocol_name = Some(first.name.clone());
        if is_new && join.requires_known_id && join.instance_id.is_none() {
            return Err(JoinRejected { error: ResponseError::MemberIdRequired, member_id: id });
        }
        let profile = Profile {
            instance_id: join.instance_id.clone(),
            rack_id: subscription.rack_id,
            client_id: join.client_id.clone(),
            client_host: join.client_host.clone(),
            subscription: Subscription { topics: distinct(subscription.topics), regex: None },
            rebalance_timeout_ms: join.rebalance_timeout_ms,
            assignor: None,
            classic: Some(ClassicMetadata {
                session_timeout_ms: join.session_timeout_ms,
                protocols: join.protocols.clone(),
            }),
        };
        let bytes = self.bytes_of(&id, &profile);
        self.check_capacity(&replaced, bytes, admits).map_err(|rejection| reject(rejection.error))?;
        self.admit(&id, &replaced, profile, env);
        self.update_assignment(env);
        let owned: Vec<_> = with_ids(&subscription.owned, env.catalog).into_iter().collect();
        self.reconcile(&id, Some(&owned));
        self.schedule_fences(env.now);

        let member = self.members.get_mut(&id).ok_or_else(|| reject(ResponseError::UnknownMemberId))?;
        member.delivery = Delivery::default();
        member.rebalance_deadline = Some(env.now.after(join.rebalance_timeout_ms));
        let generation = member.epoch;
        self.restart_session(&id, env);
        Ok(Joined {
            member_id: id,
            generation,
            protocol_type: Some(StrBytes::from_static_str(CONSUMER)),
            protocol_name,
            leader: StrBytes::new(),
            skip_assignment: false,
            members: Vec::new(),
        })
    }

    /// Handles `SyncGroup`.
    ///
    /// # Errors
    /// `REBALANCE_IN_PROGRESS` if the target assignment has changed since the join; otherwise as in a classic group.
    pub fn classic_sync(&mut self, sync: &Sync, env: &Environment<'_>) -> SyncReply {
        let member = self.classic_member(&sync.member_id, sync.instance_id.as_ref(), sync.generation)?;
        let protocol = member.profile.classic.iter().flat_map(|classic| &classic.protocols).next();
        let protocol_name = protocol.map(|protocol| protocol.name.clone());
        if sync.protocol_type.as_ref().is_some_and(|name| name != CONSUMER)
            || (sync.protocol_name.is_some() && sync.protocol_name != protocol_name)
        {
            return Err(ResponseError::InconsistentGroupProtocol);
        }
        let is_revoking = member.state == MemberState::Revoking;
        if member.epoch < self.assignment_epoch && !is_revoking {
            self.expect_join(&sync.member_id, true, env);
            return Err(ResponseError::RebalanceInProgress);
        }
        let assignment = member.classic_assignment(env.catalog);
        self.expect_join(&sync.member_id, is_revoking, env);
        Ok(Synced { protocol_type: Some(StrBytes::from_static_str(CONSUMER)), protocol_name, assignment })
    }

    /// Handles Heartbeat.
    ///
    /// # Errors
    /// `REBALANCE_IN_PROGRESS` if the member can take a step towards its target; otherwise as in a classic group.
    pub fn classic_heartbeat(
        &mut self,
        id: &StrBytes,
        instance_id: Option<&StrBytes>,
        generation: i32,
        env: &Environment<'_>,
    ) -> Result<(), ResponseError> {
        self.classic_member(id, instance_id, generation)?;
        self.update_assignment(env);
        let member = self.member(id, None)?;
        let is_held_by_other =
            |p: &Partition| !member.assigned.contains_key(p) && self.holders.contains_key(p);
        let must_join = member.epoch < self.assignment_epoch
            || member.state == MemberState::Revoking
            || (member.state == MemberState::Waiting && !member.target.iter().any(is_held_by_other));
        if must_join {
            self.expect_join(id, true, env);
            return Err(ResponseError::RebalanceInProgress);
        }
        self.restart_session(id, env);
        Ok(())
    }

    /// Handles `LeaveGroup`. Administrators remove members of either protocol with it.
    pub fn classic_leave(&mut self, leaving: &[Leave], now: Now) -> LeaveResults {
        let leave = |Leave { member_id, instance_id }: &Leave| {
            let id = match instance_id {
                Some(instance_id) if member_id.is_empty() => self.static_ids.get(instance_id).cloned(),
                _ => Some(self.member(member_id, instance_id.as_ref())?.id.clone()),
            };
            self.remove_member(&id.ok_or(ResponseError::UnknownMemberId)?, now);
            Ok(())
        };
        leaving.iter().map(leave).collect()
    }

    fn classic_member(
        &self,
        id: &StrBytes,
        instance_id: Option<&StrBytes>,
        generation: i32,
    ) -> Result<&Member, ResponseError> {
        match self.member(id, instance_id)? {
            member if !member.is_classic() => Err(ResponseError::UnknownMemberId),
            member if member.epoch != generation => Err(ResponseError::IllegalGeneration),
            member => Ok(member),
        }
    }

    /// Restarts the member's session, and starts or cancels the timeout within which it must join.
    fn expect_join(&mut self, id: &StrBytes, must_join: bool, env: &Environment<'_>) {
        if let Some(member) = self.members.get_mut(id) {
            let deadline =
                member.rebalance_deadline.unwrap_or(env.now.after(member.profile.rebalance_timeout_ms));
            member.rebalance_deadline = must_join.then_some(deadline);
        }
        self.restart_session(id, env);
    }
}

impl Member {
    /// Returns the assigned partitions in the format of the classic protocol.
    pub fn classic_assignment(&self, catalog: &dyn Catalog) -> Bytes {
        let named = |(id, partitions)| Some((catalog.topic_name(id)?, partitions));
        let partitions = by_topic(self.assigned.keys()).into_iter().filter_map(named).collect();
        let protocol = self.profile.classic.iter().flat_map(|classic| &classic.protocols).next();
        let subscription = protocol.map_or_default(|protocol| protocol.metadata.clone());
        // Encoding fails only for names of more than 32,767 bytes, which no topic has.
        encode_assignment(&subscription, &partitions).unwrap_or_default()
    }
}

/// Replaces topic names with ids. Partitions that do not exist are left out.
pub(super) fn with_ids(named: &NamedPartitions, catalog: &dyn Catalog) -> BTreeSet<Partition> {
    let known = named.iter().filter_map(|(name, partitions)| Some((catalog.topic(name)?, partitions)));
    known
        .flat_map(|(topic, partitions)| {
            partitions.iter().filter(move |p| (0..topic.partitions).contains(p)).map(move |p| (topic.id, *p))
        })
        .collect()
}
