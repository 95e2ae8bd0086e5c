//! The members of a group, their protocols, and the requests that they wait on.
//!
//! The counts that a rebalance needs (how many members wait to join, how many support each protocol) are kept next to
//! the members, so that they can never disagree. Must never decide a state transition and never read a clock: that is
//! [`super::Group`]'s part.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::hash::Hash;

use bytes::Bytes;
use kafka_protocol::ResponseError;
use kafka_protocol::protocol::StrBytes;

use super::Ticket;

/// One protocol (for consumers: an assignor) that a member offers, with its opaque metadata.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Protocol {
    /// Name of the protocol, such as `range`.
    pub name: StrBytes,
    /// What the group leader needs to know about the member; opaque to the coordinator.
    pub metadata: Bytes,
}

/// What a protocol takes besides its name and metadata, in bytes. A member may offer very many small protocols.
const PROTOCOL_OVERHEAD: usize = 200;

/// Returns the bytes that protocols with names and metadata of these lengths take in memory.
pub fn size_of_protocols(lengths: impl Iterator<Item = (usize, usize)>) -> usize {
    lengths.map(|(name, metadata)| PROTOCOL_OVERHEAD + name + metadata).sum()
}

/// Returns the size of a member's metadata in bytes.
pub fn metadata_bytes(client_id: &StrBytes, protocols: &[Protocol]) -> usize {
    client_id.len() + size_of_protocols(protocols.iter().map(|p| (p.name.len(), p.metadata.len())))
}

/// A member of a group.
#[derive(Debug, Clone)]
pub struct Member {
    /// Id that the coordinator gave it.
    pub id: StrBytes,
    /// `group.instance.id` of a static member (KIP-345).
    pub instance_id: Option<StrBytes>,
    /// `client.id` of the client.
    pub client_id: StrBytes,
    /// Address of the client, as Kafka prints it (`/10.0.0.1`).
    pub client_host: StrBytes,
    /// Longest time in milliseconds that a rebalance waits for this member.
    pub rebalance_timeout_ms: u64,
    /// Longest time in milliseconds between two signs of life.
    pub session_timeout_ms: u64,
    /// Protocols that it offers, in its order of preference.
    pub protocols: Vec<Protocol>,
    /// Assignment of the current generation.
    pub assignment: Bytes,
    /// The parked `JoinGroup` request.
    pub awaiting_join: Option<Ticket>,
    /// The parked `SyncGroup` request.
    pub awaiting_sync: Option<Ticket>,
    /// Whether the member has not completed its first join yet. Until then it cannot send heartbeats.
    pub is_new: bool,
    /// Whether its session began when the group was loaded, and it has not renewed it since.
    pub is_loaded: bool,
    /// When the member is taken for dead, in milliseconds of the coordinator's clock.
    pub session_deadline: Option<u64>,
}

impl Member {
    /// Metadata for `protocol`; empty if the member does not offer it.
    pub fn metadata(&self, protocol: &str) -> Bytes {
        self.protocols.iter().find(|p| p.name == *protocol).map_or_default(|p| p.metadata.clone())
    }

    /// Returns the bytes that the member holds in memory.
    pub fn bytes(&self) -> usize {
        metadata_bytes(&self.client_id, &self.protocols) + self.assignment.len()
    }

    /// Whether a parked request shows that the member is alive. A new member's request does not: the
    /// coordinator cannot know whether its client is still there, so its join times out.
    pub fn is_alive_by_waiting(&self) -> bool {
        !self.is_new && (self.awaiting_join.is_some() || self.awaiting_sync.is_some())
    }
}

/// The members of one group. A member id occurs once, an instance id occurs once.
#[derive(Debug, Default)]
pub struct Members {
    by_id: BTreeMap<StrBytes, Member>,
    static_ids: HashMap<StrBytes, StrBytes>,
    protocol_support: HashMap<StrBytes, usize>,
    awaiting_join: usize,
    bytes: usize,
    leader: Option<StrBytes>,
}

impl Members {
    /// Number of members.
    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    /// Whether the group has no members.
    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    /// Whether `id` is a member.
    pub fn contains(&self, id: &StrBytes) -> bool {
        self.by_id.contains_key(id)
    }

    /// The member called `id`.
    pub fn get(&self, id: &StrBytes) -> Option<&Member> {
        self.by_id.get(id)
    }

    /// All members, ordered by id.
    pub fn iter(&self) -> impl Iterator<Item = &Member> {
        self.by_id.values()
    }

    /// Ids of all members, ordered.
    pub fn ids(&self) -> Vec<StrBytes> {
        self.by_id.keys().cloned().collect()
    }

    /// The member that computes the assignment.
    pub fn leader(&self) -> Option<&StrBytes> {
        self.leader.as_ref()
    }

    /// Whether `id` leads the group.
    pub fn is_leader(&self, id: &StrBytes) -> bool {
        self.leader.as_ref() == Some(id)
    }

    /// Returns the id of the member that holds the instance id.
    pub fn static_member(&self, instance_id: &StrBytes) -> Option<&StrBytes> {
        self.static_ids.get(instance_id)
    }

    /// How many members wait for the rebalance to complete.
    pub fn awaiting_join(&self) -> usize {
        self.awaiting_join
    }

    /// Returns the bytes that all members hold in memory.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// The longest rebalance timeout of any member, in milliseconds.
    pub fn rebalance_timeout_ms(&self) -> u64 {
        self.iter().map(|m| m.rebalance_timeout_ms).max().unwrap_or(0)
    }

    /// Whether at least one of `protocols` is supported by every member.
    pub fn share_any(&self, protocols: &[Protocol]) -> bool {
        protocols.iter().any(|p| self.supported_by_all(&p.name))
    }

    fn supported_by_all(&self, protocol: &StrBytes) -> bool {
        self.protocol_support.get(protocol).copied().unwrap_or(0) == self.len()
    }

    /// Selects the protocol that most members prefer among those that all members support. Ties go to the first name,
    /// so that every replay of the same joins selects the same protocol.
    pub fn select_protocol(&self) -> Option<StrBytes> {
        let mut votes: BTreeMap<&StrBytes, usize> = BTreeMap::new();
        for member in self.iter() {
            if let Some(choice) = member.protocols.iter().find(|p| self.supported_by_all(&p.name)) {
                *votes.entry(&choice.name).or_default() += 1;
            }
        }
        let most = votes.values().copied().max()?;
        votes.into_iter().find(|(_, count)| *count == most).map(|(name, _)| name.clone())
    }

    /// Adds a member; the first one leads.
    pub fn add(&mut self, member: Member) {
        if let Some(instance_id) = &member.instance_id {
            self.static_ids.insert(instance_id.clone(), member.id.clone());
        }
        self.leader.get_or_insert_with(|| member.id.clone());
        self.count_protocols(&member.protocols, true);
        self.awaiting_join += usize::from(member.awaiting_join.is_some());
        self.bytes += member.bytes();
        self.by_id.insert(member.id.clone(), member);
    }

    /// Removes a member and hands it back, so that its parked requests can get a response.
    pub fn remove(&mut self, id: &StrBytes) -> Option<Member> {
        let member = self.by_id.remove(id)?;
        self.count_protocols(&member.protocols, false);
        self.awaiting_join -= usize::from(member.awaiting_join.is_some());
        self.bytes -= member.bytes();
        if let Some(instance_id) = &member.instance_id
            && self.static_ids.get(instance_id) == Some(id)
        {
            self.static_ids.remove(instance_id);
        }
        if self.is_leader(id) {
            self.leader = self.by_id.keys().next().cloned();
        }
        Some(member)
    }

    /// Gives the static member `old_id` the id `new_id`, and the leadership if it had it. Returns the join and sync
    /// requests that were parked under the old id; the caller has to fence them.
    pub fn replace_static(
        &mut self,
        old_id: &StrBytes,
        new_id: &StrBytes,
    ) -> (Option<Ticket>, Option<Ticket>) {
        let was_leader = self.is_leader(old_id);
        let Some(mut member) = self.remove(old_id) else { return (None, None) };
        let parked = (member.awaiting_join.take(), member.awaiting_sync.take());
        member.id = new_id.clone();
        member.is_new = false;
        member.session_deadline = None;
        self.add(member);
        if was_leader {
            self.leader = Some(new_id.clone());
        }
        parked
    }

    /// Applies the `JoinGroup` of a known member. Returns the join request that was parked before.
    pub fn update(
        &mut self,
        id: &StrBytes,
        protocols: Vec<Protocol>,
        rebalance_timeout_ms: u64,
        session_timeout_ms: u64,
        ticket: Option<Ticket>,
    ) -> Option<Ticket> {
        let member = self.by_id.get_mut(id)?;
        self.bytes -= member.bytes();
        let old_protocols = std::mem::replace(&mut member.protocols, protocols.clone());
        self.bytes += member.bytes();
        member.rebalance_timeout_ms = rebalance_timeout_ms;
        member.session_timeout_ms = session_timeout_ms;
        let before = std::mem::replace(&mut member.awaiting_join, ticket);
        self.awaiting_join =
            self.awaiting_join + usize::from(ticket.is_some()) - usize::from(before.is_some());
        self.count_protocols(&old_protocols, false);
        self.count_protocols(&protocols, true);
        before
    }

    fn count_protocols(&mut self, protocols: &[Protocol], add: bool) {
        // A name counts once per member, however often a hostile client repeats it.
        let names: BTreeSet<&StrBytes> = protocols.iter().map(|p| &p.name).collect();
        for name in names {
            if add {
                *self.protocol_support.entry(name.clone()).or_default() += 1;
            } else {
                count_down(&mut self.protocol_support, name);
            }
        }
    }

    /// Takes the member's parked `JoinGroup`, if there is one.
    pub fn take_join(&mut self, id: &StrBytes) -> Option<Ticket> {
        let ticket = self.by_id.get_mut(id)?.awaiting_join.take()?;
        self.awaiting_join -= 1;
        Some(ticket)
    }

    /// Takes the member's parked `SyncGroup`, if there is one.
    pub fn take_sync(&mut self, id: &StrBytes) -> Option<Ticket> {
        self.by_id.get_mut(id)?.awaiting_sync.take()
    }

    /// Parks a `SyncGroup`. Returns the one that was parked before.
    pub fn park_sync(&mut self, id: &StrBytes, ticket: Ticket) -> Option<Ticket> {
        self.by_id.get_mut(id)?.awaiting_sync.replace(ticket)
    }

    /// Sets the assignment of a member.
    pub fn assign(&mut self, id: &StrBytes, assignment: Bytes) {
        if let Some(member) = self.by_id.get_mut(id) {
            self.bytes -= member.bytes();
            member.assignment = assignment;
            self.bytes += member.bytes();
        }
    }

    /// Sets or clears the time at which the member is taken for dead.
    pub fn set_session_deadline(&mut self, id: &StrBytes, deadline: Option<u64>) {
        if let Some(member) = self.by_id.get_mut(id) {
            (member.session_deadline, member.is_loaded) = (deadline, false);
        }
    }

    /// Records that the member's session has begun with the loading of the group.
    pub fn mark_loaded(&mut self, id: &StrBytes) {
        if let Some(member) = self.by_id.get_mut(id) {
            member.is_loaded = true;
        }
    }

    /// Notes that the member has completed its first join.
    pub fn settle(&mut self, id: &StrBytes) {
        if let Some(member) = self.by_id.get_mut(id) {
            member.is_new = false;
        }
    }

    /// Makes `id` the leader if it is a member: a group that is loaded keeps its leader.
    pub fn restore_leader(&mut self, id: StrBytes) {
        if self.contains(&id) {
            self.leader = Some(id);
        }
    }

    /// If the leader did not rejoin, makes a member that did the leader. Returns `false` if no member rejoined.
    pub fn elect_joined_leader(&mut self) -> bool {
        let joined = |m: &Member| m.awaiting_join.is_some();
        let Some(leader) = self.leader.as_ref().and_then(|id| self.by_id.get(id)) else { return false };
        if joined(leader) {
            return true;
        }
        let successor = self.by_id.values().find(|m| joined(m)).map(|m| m.id.clone());
        if successor.is_some() {
            self.leader = successor;
            return true;
        }
        false
    }

    /// Checks that `id` is a member and that the instance id, if one is given, is its own.
    ///
    /// # Errors
    /// `UNKNOWN_MEMBER_ID`, or `FENCED_INSTANCE_ID` when another member holds the instance id.
    pub fn validate(&self, id: &StrBytes, instance_id: Option<&StrBytes>) -> Result<(), ResponseError> {
        find_member(&self.by_id, &self.static_ids, id, instance_id).map(drop)
    }
}

/// Returns the member that a request names. `static_ids` has the member id of each instance id.
pub(crate) fn find_member<'a, M>(
    members: &'a BTreeMap<StrBytes, M>,
    static_ids: &HashMap<StrBytes, StrBytes>,
    id: &StrBytes,
    instance_id: Option<&StrBytes>,
) -> Result<&'a M, ResponseError> {
    if let Some(instance_id) = instance_id
        && static_ids.get(instance_id).ok_or(ResponseError::UnknownMemberId)? != id
    {
        return Err(ResponseError::FencedInstanceId);
    }
    members.get(id).ok_or(ResponseError::UnknownMemberId)
}

/// Counts one occurrence of `key` less, and removes the key with its last one.
pub(crate) fn count_down<K: Eq + Hash>(counts: &mut HashMap<K, usize>, key: &K) {
    match counts.get_mut(key) {
        Some(count) if *count > 1 => *count -= 1,
        _ => drop(counts.remove(key)),
    }
}
