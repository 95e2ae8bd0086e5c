//! Failure detection: which peers are reachable, and which are alive.
//!
//! A peer is reachable while its gossip arrives here and confirms that this node's gossip arrives there. It is no
//! longer reachable when either has been missing for an election timeout, or when a stream breaks. If a link works in
//! one direction only, both sides therefore take it for cut. The timeout grows with the [`delays`] of the gossip.
//!
//! A peer that this node cannot reach may still be alive: then other peers, which are reachable, say in their gossip
//! that they hear it.
//!
//! Must never: do I/O or read a clock. The callers say when an event has happened.

mod delays;

use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

use tokio::time::Instant;

use self::delays::Delays;
use crate::transport::link::LinkState;

/// The state of the streams to and from a peer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Contact {
    /// No stream has failed since the peer was last heard.
    Good,
    /// A stream broke, and the peer has not been heard since. The peer may be back in a moment. Until then no client is
    /// sent to it: clients that have lost it too should ask again, rather than believe that it still leads.
    Broken,
    /// Nothing listens on the peer's port, or something on the way refuses connections to it.
    Refused,
}

/// A peer that has become reachable or unreachable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Change {
    pub(crate) peer: i32,
    pub(crate) reachable: bool,
    pub(crate) contact: Contact,
}

/// What a peer's gossip says about which nodes hear each other.
#[derive(Debug, Clone, Default)]
pub(crate) struct PeerContacts {
    /// The brokers that the peer hears.
    pub(crate) hears: Vec<i32>,
    /// When this node sent the newest gossip that has reached the peer; `None` if none has in this session.
    pub(crate) acked_sent_at: Option<Instant>,
    /// When the peer sent this gossip, by its own clock. This node's next gossip returns the value as a confirmation.
    pub(crate) sent_at: u64,
    /// Whether the peer is about to stop.
    pub(crate) is_stopping: bool,
}

/// The contact with every peer.
pub(crate) struct Contacts {
    election: Duration,
    /// How much older than an election timeout a confirmation may be, because it only arrives with the peer's next gossip.
    round_trip: Duration,
    peers: HashMap<i32, PeerContact>,
    /// The brokers that this node hears, as its last gossip said.
    said: Vec<i32>,
}

/// The contact with one peer.
struct PeerContact {
    /// When the peer's last gossip arrived; `None` if the peer has never been heard.
    at: Option<Instant>,
    /// When this node sent the newest gossip that the peer has confirmed, or when the peer's session began.
    confirmed_at: Instant,
    delays: Delays,
    contact: Contact,
    /// When the contact was last found broken.
    broke: Instant,
    /// When the peer was heard again after a break, or when this node's control stream to it came up, whichever was later. The
    /// peer's own stream may be back first, but until this node's stream is up, nothing can have been sent to the peer.
    reachable_since: Instant,
    /// Whether the peer's next gossip is the first of a session.
    fresh_session: bool,
    /// The version of this node's claims that the peer was last sent; 0 if it was sent none on this stream.
    sent_version: u64,
    /// The brokers that the peer hears, as its last gossip said.
    hears: Vec<i32>,
    /// When the peer sent its last gossip, by its own clock.
    sent_at: u64,
    /// For each other broker, the version of its claims that this peer was last sent as relayed claims.
    relayed_versions: HashMap<i32, u64>,
    /// How often [`Contacts::changes`] has reported the peer: odd while the peer is reachable.
    reachability_changes: u64,
    /// Whether the peer's last gossip has announced a stop.
    is_stopping: bool,
    /// Whether that was so when [`Contacts::changes`] last reported the peer as unreachable.
    has_stopped: bool,
}

impl PeerContact {
    fn never(now: Instant) -> Self {
        Self {
            at: None,
            confirmed_at: now,
            delays: Delays::default(),
            contact: Contact::Good,
            broke: now,
            reachable_since: now,
            fresh_session: true,
            sent_version: 0,
            hears: Vec::new(),
            sent_at: 0,
            relayed_versions: HashMap::new(),
            reachability_changes: 0,
            is_stopping: false,
            has_stopped: false,
        }
    }

    fn breaks(&mut self, contact: Contact, now: Instant) {
        if self.contact == Contact::Good {
            self.broke = now;
        }
        self.contact = contact;
    }
}

impl Contacts {
    /// Creates the record, with no peer heard yet. A peer is lost if this node has not heard it, or if it has not heard
    /// this node, for `election`. Every node sends a gossip once per `heartbeat`.
    pub(crate) fn new(election: Duration, heartbeat: Duration) -> Self {
        Self { election, round_trip: heartbeat * 2, peers: HashMap::new(), said: Vec::new() }
    }

    /// When the contact with the peer was lost, or will be if nothing more is heard of it.
    fn lost_at(&self, heard: &PeerContact) -> Instant {
        let timeout = self.election.max(heard.delays.repeated() * 2);
        let silent = heard.at.map_or(heard.confirmed_at, |at| at + timeout);
        let deaf = heard.confirmed_at + timeout + self.round_trip;
        let broke = if heard.contact == Contact::Good { deaf } else { heard.broke };
        silent.min(deaf).min(broke)
    }

    /// How much longer than on a quick network the peer has repeatedly taken to confirm a gossip.
    pub(crate) fn delay(&self, peer: i32) -> Duration {
        self.peers.get(&peer).map_or(Duration::ZERO, |heard| heard.delays.repeated())
    }

    fn reachable(&self, peer: i32, now: Instant) -> Option<&PeerContact> {
        self.peers.get(&peer).filter(|heard| heard.at.is_some() && now < self.lost_at(heard))
    }

    /// Whether this node and the peer hear each other.
    pub(crate) fn is_reachable(&self, peer: i32, now: Instant) -> bool {
        self.reachable(peer, now).is_some()
    }

    /// The peers that are reachable, in ascending order.
    pub(crate) fn all_reachable(&self, now: Instant) -> Vec<i32> {
        let mut ids: Vec<i32> =
            self.peers.keys().copied().filter(|peer| self.is_reachable(*peer, now)).collect();
        ids.sort_unstable();
        ids
    }

    /// Whether the peer is alive: it is reachable, or a reachable peer has said that it hears it since this node lost
    /// the contact.
    pub(crate) fn is_alive(&self, peer: i32, now: Instant) -> bool {
        let Some(heard) = self.peers.get(&peer) else { return false };
        let lost = self.lost_at(heard);
        let is_reachable = heard.at.is_some() && now < lost;
        let hears_peer = |(other, h): (&i32, &PeerContact)| {
            h.hears.contains(&peer) && h.at.is_some_and(|at| at > lost) && self.is_reachable(*other, now)
        };
        is_reachable || self.peers.iter().any(hears_peer)
    }

    /// The peers that are alive, including those that only other nodes hear.
    pub(crate) fn alive(&self, now: Instant) -> Vec<i32> {
        self.peers.keys().copied().filter(|peer| self.is_alive(*peer, now)).collect()
    }

    /// Whether a majority of the voters, `me` among them, does not hear the leader. A peer's word only counts if the
    /// peer hears `me`, because only then is it up to date.
    pub(crate) fn is_lost(&self, leader: i32, voters: &[i32], me: i32, now: Instant) -> bool {
        if leader == me || self.is_reachable(leader, now) || !voters.contains(&me) {
            return false;
        }
        let misses = |voter: &&i32| {
            let heard = self.reachable(**voter, now);
            heard.is_some_and(|h| h.hears.contains(&me) && !h.hears.contains(&leader))
        };
        1 + voters.iter().filter(misses).count() > voters.len() / 2
    }

    /// Moves every peer's last sign of life forward by the time for which this node itself was paused.
    pub(crate) fn discount_pause(&mut self, standstill: Duration) {
        for heard in self.peers.values_mut() {
            heard.at = heard.at.map(|at| at + standstill);
            heard.confirmed_at += standstill;
        }
    }

    /// Since when the peer has been reachable without a break, if it is reachable.
    pub(crate) fn reachable_since(&self, peer: i32, now: Instant) -> Option<Instant> {
        self.reachable(peer, now).map(|heard| heard.reachable_since)
    }

    /// How long the peer has been reachable without a break, if it is reachable.
    pub(crate) fn reachable_for(&self, peer: i32, now: Instant) -> Option<Duration> {
        self.reachable_since(peer, now).map(|since| now.duration_since(since))
    }

    /// Notes that this node's control stream to the peer came up or went down.
    pub(crate) fn link_changed(&mut self, peer: i32, state: LinkState, now: Instant) {
        let heard = self.of(peer, now);
        match state {
            LinkState::Up => {
                heard.reachable_since = now;
                // What was sent on an earlier stream may not have arrived.
                heard.sent_version = 0;
                heard.relayed_versions.clear();
            }
            LinkState::Broken => heard.breaks(Contact::Broken, now),
            LinkState::Refused => heard.breaks(Contact::Refused, now),
        }
    }

    /// Notes that the peer has opened a control stream.
    pub(crate) fn session_started(&mut self, peer: i32, now: Instant) {
        self.of(peer, now).fresh_session = true;
    }

    /// Notes that the peer's control stream has ended.
    pub(crate) fn session_ended(&mut self, peer: i32, now: Instant) {
        if let Some(heard) = self.peers.get_mut(&peer).filter(|h| h.contact == Contact::Good) {
            heard.breaks(Contact::Broken, now);
        }
    }

    /// Takes in a gossip of the peer. Returns whether it is the first of its session.
    pub(crate) fn heard(&mut self, peer: i32, said: PeerContacts, now: Instant) -> bool {
        let PeerContacts { hears, acked_sent_at, sent_at, is_stopping } = said;
        let (election, round_trip) = (self.election, self.round_trip);
        let heard = self.of(peer, now);
        let first_of_session = std::mem::take(&mut heard.fresh_session);
        if first_of_session || heard.contact != Contact::Good {
            heard.reachable_since = now;
        }
        if !first_of_session && acked_sent_at > Some(heard.confirmed_at) {
            heard.delays.record((now - heard.confirmed_at).saturating_sub(round_trip), now, election);
        }
        // Nothing can have reached the peer before its session began.
        let confirmed_at = if first_of_session { Some(now) } else { acked_sent_at };
        heard.confirmed_at = confirmed_at.map_or(heard.confirmed_at, |at| at.max(heard.confirmed_at));
        heard.at = Some(now);
        heard.contact = Contact::Good;
        heard.hears = hears;
        heard.sent_at = sent_at;
        heard.is_stopping = is_stopping;
        first_of_session
    }

    /// Whether the peer has never been heard, and has not refused a connection either.
    pub(crate) fn awaits_first_gossip(&self, peer: i32) -> bool {
        self.peers.get(&peer).is_none_or(|heard| heard.at.is_none() && heard.contact != Contact::Refused)
    }

    /// Whether the peer's last gossip has announced a stop.
    pub(crate) fn is_stopping(&self, peer: i32) -> bool {
        self.peers.get(&peer).is_some_and(|heard| heard.is_stopping)
    }

    /// The peers that had announced a stop when they were last reported as unreachable.
    pub(crate) fn stopped(&self) -> BTreeSet<i32> {
        self.peers.iter().filter(|(_, heard)| heard.has_stopped).map(|(peer, _)| *peer).collect()
    }

    /// Whether every reachable peer has confirmed a gossip that this node sent after `since`.
    pub(crate) fn all_confirm_after(&self, since: Instant, now: Instant) -> bool {
        self.peers.iter().all(|(peer, heard)| heard.confirmed_at > since || !self.is_reachable(*peer, now))
    }

    /// The brokers that the peer hears, as its last gossip said.
    pub(crate) fn hears(&self, peer: i32) -> Option<&[i32]> {
        self.peers.get(&peer).map(|heard| &*heard.hears)
    }

    /// When the peer sent its last gossip of this session, by its own clock; 0 if there was none. This node's gossip
    /// returns the value as a confirmation.
    pub(crate) fn last_sent_at(&self, peer: i32) -> u64 {
        self.peers.get(&peer).filter(|heard| !heard.fresh_session).map_or(0, |heard| heard.sent_at)
    }

    /// Returns the brokers that this node hears, and whether they have changed since the last call.
    pub(crate) fn say(&mut self, now: Instant) -> (Vec<i32>, bool) {
        let hears = self.all_reachable(now);
        let is_news = hears != self.said;
        self.said.clone_from(&hears);
        (hears, is_news)
    }

    /// Returns the peers whose claims `to` is to be sent as relayed claims. This node hears them and `to`
    /// does not, and `version_of` has changed since `to` was last sent.
    pub(crate) fn unheard_by(&mut self, to: i32, heard: &[i32], version_of: impl Fn(i32) -> u64) -> Vec<i32> {
        let Some(receiver) = self.peers.get_mut(&to).filter(|h| h.at.is_some()) else { return Vec::new() };
        let unheard = heard.iter().copied().filter(|peer| *peer != to && !receiver.hears.contains(peer));
        let unheard: Vec<i32> = unheard.collect();
        receiver.relayed_versions.retain(|peer, _| unheard.contains(peer));
        unheard
            .into_iter()
            .filter(|p| receiver.relayed_versions.insert(*p, version_of(*p)) != Some(version_of(*p)))
            .collect()
    }

    /// Notes that the peer is about to be sent this node's claims up to `version`. Returns the version that it was sent before.
    pub(crate) fn note_sent(&mut self, peer: i32, version: u64, now: Instant) -> u64 {
        std::mem::replace(&mut self.of(peer, now).sent_version, version)
    }

    /// Lets the next gossip to the peer have all claims of this node.
    pub(crate) fn resend_all_claims(&mut self, peer: i32, now: Instant) {
        self.of(peer, now).sent_version = 0;
    }

    /// Returns the peers that have become reachable or unreachable since the last call.
    pub(crate) fn changes(&mut self, now: Instant) -> Vec<Change> {
        let reachable = self.all_reachable(now);
        let mut changes = Vec::new();
        for (peer, heard) in &mut self.peers {
            let reachable = reachable.contains(peer);
            if reachable == heard.reachability_changes.is_multiple_of(2) {
                heard.reachability_changes += 1;
                if !reachable {
                    heard.has_stopped = heard.is_stopping;
                }
                changes.push(Change { peer: *peer, reachable, contact: heard.contact });
            }
        }
        changes
    }

    /// How often [`Contacts::changes`] has reported each peer: odd while the peer is reachable.
    pub(crate) fn reachability_changes(&self) -> HashMap<i32, u64> {
        self.peers.iter().map(|(peer, heard)| (*peer, heard.reachability_changes)).collect()
    }

    /// Forgets a peer that this node has disconnected from. The peer's own stream may stay open, even until the peer is
    /// known again a moment later. The next gossip on that stream is then not the first of its session and contains
    /// only changes, so whether the session is fresh must be kept.
    pub(crate) fn forget(&mut self, peer: i32, now: Instant) {
        if let Some(heard) = self.peers.get_mut(&peer) {
            let reachability_changes = heard.reachability_changes.next_multiple_of(2);
            *heard = PeerContact {
                fresh_session: heard.fresh_session,
                has_stopped: heard.is_stopping,
                reachability_changes,
                ..PeerContact::never(now)
            };
        }
    }

    fn of(&mut self, peer: i32, now: Instant) -> &mut PeerContact {
        self.peers.entry(peer).or_insert_with(|| PeerContact::never(now))
    }
}

#[cfg(test)]
mod tests;
