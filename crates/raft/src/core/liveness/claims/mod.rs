//! Leadership claims of this node and its peers.
//!
//! The first gossip of a session is complete and replaces everything that the peer has claimed before; later ones contain only
//! changes. Of two claims to a group, the one with the higher term stands. A claim with an empty ISR renounces the group.
//!
//! If the link between two nodes is cut, a third node that reaches both relays each one's claims to the
//! other. These relayed claims (`Hearsay`) are always complete.
//!
//! In a transfer, the old leader renounces the group before the new one claims it. The *former* leadership is kept for that
//! time, so that clients need not see a group without a leader.
//!
//! Must never: do I/O, read a clock, or decide which nodes are alive.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use crate::types::GroupId;
use crate::wire::{self, Hearsay};

/// How long a former leadership is kept if no successor claims the group.
const FORMER_MAX_AGE: Duration = Duration::from_secs(5);

/// The leader, term and ISR of a group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Leadership {
    /// The leader's broker id.
    pub leader: i32,
    /// Its term: Kafka's leader epoch.
    pub term: u64,
    /// Broker ids of the in-sync replicas, the leader among them, in ascending order.
    pub isr: Vec<i32>,
    /// Broker ids of the read replicas that are in sync. They are not in `isr`.
    pub read_isr: Vec<i32>,
}

/// A claim to lead, this node's own or a peer's.
struct Claim {
    leadership: Leadership,
    /// For a claim of this node: the version in which it last changed. A renounced claim has an empty ISR,
    /// and is kept so that the peers are informed.
    version: u64,
}

impl Claim {
    fn to_wire(&self, group: GroupId) -> wire::Leadership {
        let Leadership { term, isr, read_isr, .. } = &self.leadership;
        let ids = |brokers: &[i32]| brokers.iter().map(|b| *b as u32).collect();
        wire::Leadership { group, term: *term, isr: ids(isr), read_isr: ids(read_isr) }
    }
}

/// The standing claim to each group.
pub(crate) struct Claims {
    me: i32,
    /// Counts changes of this node's own claims.
    version: u64,
    /// Counts the updates of each peer's claims, so that they can be passed on to nodes that do not hear the peer.
    news_of: HashMap<i32, u64>,
    of: HashMap<GroupId, Claim>,
    /// This node's own claims by their version, so that news are found without a search through all claims.
    own: BTreeMap<u64, GroupId>,
    /// The renounced leaderships that no claim of a later term has followed, and their ages.
    former: BTreeMap<GroupId, (Leadership, Duration)>,
}

impl Claims {
    /// Creates the record of broker `me`, without any claims.
    pub(crate) fn new(me: i32) -> Self {
        let (own, former) = (BTreeMap::new(), BTreeMap::new());
        Self { me, version: 0, news_of: HashMap::new(), of: HashMap::new(), own, former }
    }

    /// The leadership of the group by its standing claim; `None` if there is no claim, or if it was renounced.
    pub(crate) fn leadership(&self, group: GroupId) -> Option<&Leadership> {
        self.of.get(&group).map(|c| &c.leadership).filter(|l| !l.isr.is_empty())
    }

    /// The leadership that was renounced a short time ago, unless the group has a standing claim.
    pub(crate) fn former_leadership(&self, group: GroupId) -> Option<&Leadership> {
        self.former.get(&group).map(|(former, _)| former).filter(|_| self.leadership(group).is_none())
    }

    /// Keeps the standing claim as the former leadership, if it is the leader's and from that term or an earlier one.
    pub(crate) fn keep_as_former(&mut self, group: GroupId, leader: i32, term: u64) {
        if let Some(claim) = self.leadership(group).filter(|l| l.leader == leader && l.term <= term).cloned()
        {
            self.former.insert(group, (claim, Duration::ZERO));
        }
    }

    /// Ages the former leaderships. Returns whether any has expired.
    pub(crate) fn expire_former(&mut self, elapsed: Duration) -> bool {
        let before = self.former.len();
        self.former.retain(|_, (_, age)| {
            *age += elapsed;
            *age < FORMER_MAX_AGE
        });
        self.former.len() < before
    }

    /// All groups with a claim, including renounced ones.
    pub(crate) fn groups(&self) -> Vec<GroupId> {
        self.of.keys().copied().collect()
    }

    /// The version of this node's own claims.
    pub(crate) fn version(&self) -> u64 {
        self.version
    }

    /// Claims the group for this node, with the given ISR. Returns whether the claim is new or has changed.
    pub(crate) fn claim(&mut self, group: GroupId, term: u64, isr: Vec<i32>, read_isr: Vec<i32>) -> bool {
        let leadership = Leadership { leader: self.me, term, isr, read_isr };
        let stands = |c: &Claim| c.leadership.term > term || c.leadership == leadership;
        if self.of.get(&group).is_some_and(stands) {
            return false;
        }
        self.set(group, leadership);
        true
    }

    /// Replaces the claim to a group.
    fn set(&mut self, group: GroupId, leadership: Leadership) {
        if self.former.get(&group).is_some_and(|(former, _)| former.term < leadership.term) {
            self.former.remove(&group);
        }
        let mut version = 0;
        if leadership.leader == self.me {
            self.version += 1;
            version = self.version;
            self.own.insert(version, group);
        }
        if let Some(replaced) = self.of.insert(group, Claim { leadership, version }) {
            self.own.remove(&replaced.version);
        }
    }

    /// Renounces this node's claim to the group, if it is from that term or an earlier one. Returns whether there was
    /// such a claim.
    pub(crate) fn renounce(&mut self, group: GroupId, term: u64) -> bool {
        let ours = |l: &&Leadership| l.leader == self.me && l.term <= term;
        let Some(claimed) = self.of.get(&group).map(|c| &c.leadership).filter(ours) else { return false };
        self.set(group, Leadership { isr: Vec::new(), read_isr: Vec::new(), ..*claimed });
        true
    }

    /// Drops this node's claim to a group that has left it. The peers are not informed.
    pub(crate) fn forget(&mut self, group: GroupId) {
        if let Some(claim) = self.of.get(&group).filter(|c| c.leadership.leader == self.me) {
            self.own.remove(&claim.version);
            self.of.remove(&group);
        }
    }

    /// This node's own claims that have changed since that version; for version 0 all of them.
    pub(crate) fn news_since(&self, version: u64) -> Vec<wire::Leadership> {
        let groups = self.own.range(version + 1..).map(|(_, group)| group);
        groups.filter_map(|group| Some(self.of.get(group)?.to_wire(*group))).collect()
    }

    /// All claims of a peer, for a node that does not hear the peer.
    pub(crate) fn hearsay(&self, peer: i32) -> Hearsay {
        let claims = self.of.iter().filter(|(_, c)| c.leadership.leader == peer);
        Hearsay { broker: peer as u32, leaderships: claims.map(|(group, c)| c.to_wire(*group)).collect() }
    }

    /// A counter that changes whenever the peer's claims are updated.
    pub(crate) fn version_of(&self, peer: i32) -> u64 {
        self.news_of.get(&peer).copied().unwrap_or_default()
    }

    /// Merges the claims of a peer. The first gossip of a session replaces all its earlier claims. Returns the groups that this node
    /// has led until then, as far as it knew, and the term in which it did: the peer leads them in a later one.
    pub(crate) fn merge(
        &mut self,
        peer: i32,
        first_of_session: bool,
        leaderships: Vec<wire::Leadership>,
    ) -> Vec<(GroupId, u64)> {
        let mut lost = Vec::new();
        *self.news_of.entry(peer).or_default() += 1;
        if first_of_session {
            self.of.retain(|_, c| c.leadership.leader != peer);
        }
        for wire::Leadership { group, term, isr, read_isr } in leaderships {
            let known = self.of.get(&group).map(|c| &c.leadership);
            if isr.is_empty() {
                if known.is_some_and(|l| l.leader == peer && l.term <= term) {
                    self.keep_as_former(group, peer, term);
                    self.of.remove(&group);
                }
            } else if known.is_none_or(|l| l.term <= term) {
                lost.extend(known.filter(|l| l.leader == self.me && l.term < term).map(|l| (group, l.term)));
                let ids = |brokers: Vec<u32>| brokers.into_iter().map(|b| b as i32).collect();
                self.set(group, Leadership { leader: peer, term, isr: ids(isr), read_isr: ids(read_isr) });
            }
        }
        lost
    }
}

#[cfg(test)]
mod tests;
