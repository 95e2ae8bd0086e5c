//! The links to all peers, and the peers' addresses.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use parking_lot::RwLock;
use tokio::runtime::Handle;
use uuid::Uuid;

use super::dial::Dialer;
use super::link::{Link, LinkEvent, Target};
use super::meter::RpcMeter;
use super::server::PeerEvents;
use crate::runtimes::Runtimes;

/// The most unsent bytes per peer, in all lanes together. Further requests wait.
const CONTROL_BUDGET: usize = 20 * 1024 * 1024;
const BULK_BUDGET: usize = 60 * 1024 * 1024;

/// The two kinds of streams.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::Display)]
#[strum(serialize_all = "snake_case")]
pub enum Class {
    /// Votes, liveness, metadata: the `raft` port.
    Control,
    /// Log entries and forwarded requests: the `wal` port.
    Bulk,
}

/// Where a peer listens.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PeerAddress {
    /// `host:port` of its `raft` port.
    pub raft: String,
    /// `host:port` of its `wal` port.
    pub wal: String,
}

impl fmt::Display for PeerAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{},{}", self.raft, self.wal)
    }
}

struct Peer {
    address: PeerAddress,
    control: Link,
    bulk: Link,
    meter: Arc<RpcMeter>,
}

impl Peer {
    fn close(&self) {
        self.control.close();
        self.bulk.close();
    }
}

/// All peers of this node. Cheap to clone.
#[derive(Clone)]
pub struct Peers {
    inner: Arc<Inner>,
}

struct Inner {
    me: i32,
    cluster_id: String,
    directory_id: Uuid,
    dialer: Dialer,
    events: Arc<dyn PeerEvents>,
    control: Handle,
    bulk: Vec<Handle>,
    peers: RwLock<BTreeMap<i32, Peer>>,
}

impl Peers {
    /// Creates the set without any peers. `directory_id` is this node's own data directory; `dialer` opens the connections.
    pub fn new(
        me: i32,
        cluster_id: String,
        directory_id: Uuid,
        dialer: Dialer,
        events: Arc<dyn PeerEvents>,
        runtimes: &Runtimes,
    ) -> Self {
        let (control, bulk) = (runtimes.control().clone(), runtimes.groups().to_vec());
        let peers = RwLock::default();
        Self { inner: Arc::new(Inner { me, cluster_id, directory_id, dialer, events, control, bulk, peers }) }
    }

    /// Opens the connections to the peers.
    pub fn dialer(&self) -> &Dialer {
        &self.inner.dialer
    }

    /// This node's broker id.
    pub fn me(&self) -> i32 {
        self.inner.me
    }

    /// Connects to a peer, or reconnects if its address has changed. Links to the old address are closed.
    pub fn connect(&self, peer: i32, address: &PeerAddress) {
        let mut peers = self.inner.peers.write();
        if peer == self.inner.me || peers.get(&peer).is_some_and(|p| p.address == *address) {
            return;
        }
        let meter = peers.get(&peer).map_or_default(|known| known.meter.clone());
        let link = |class, address: &str, budget| {
            let events = self.inner.events.clone();
            let runtime = match class {
                Class::Control => &self.inner.control,
                Class::Bulk => &self.inner.bulk[peers.len() % self.inner.bulk.len()],
            };
            let target = Target {
                me: self.inner.me,
                peer,
                address: address.to_owned(),
                dialer: self.inner.dialer.clone(),
                cluster_id: self.inner.cluster_id.clone(),
                directory_id: self.inner.directory_id,
                class,
            };
            Link::start(
                target,
                budget,
                meter.clone(),
                Arc::new(move |event: LinkEvent| match event {
                    LinkEvent::Changed(state) => events.link_changed(peer, class, state),
                    LinkEvent::Retired(reason) => events.retired(peer, &reason),
                }),
                runtime,
            )
        };
        let entry = Peer {
            control: link(Class::Control, &address.raft, CONTROL_BUDGET),
            bulk: link(Class::Bulk, &address.wal, BULK_BUDGET),
            address: address.clone(),
            meter: meter.clone(),
        };
        if let Some(old) = peers.insert(peer, entry) {
            old.close();
        }
    }

    /// Closes the links to a peer. Unanswered requests fail, and so do all later ones on these links.
    pub fn disconnect(&self, peer: i32) {
        let Some(gone) = self.inner.peers.write().remove(&peer) else { return };
        gone.close();
        self.inner.events.disconnected(peer);
    }

    /// The link of that class to the peer, if it is known.
    pub fn link(&self, peer: i32, class: Class) -> Option<Link> {
        let peers = self.inner.peers.read();
        let peer = peers.get(&peer)?;
        Some(match class {
            Class::Control => peer.control.clone(),
            Class::Bulk => peer.bulk.clone(),
        })
    }

    /// The peers at whose address something responds but does not take this node's streams, and what it says.
    pub fn wrong_responses(&self) -> BTreeMap<i32, String> {
        let peers = self.inner.peers.read();
        let of = |peer: &Peer| peer.control.wrong_response().or_else(|| peer.bulk.wrong_response());
        peers.iter().filter_map(|(id, peer)| Some((*id, of(peer)?))).collect()
    }

    /// The meter of a peer. That of an unknown peer is not kept.
    pub(crate) fn meter(&self, peer: i32) -> Arc<RpcMeter> {
        self.inner.peers.read().get(&peer).map_or_default(|known| known.meter.clone())
    }

    /// The latency and errors of Raft's calls to each peer.
    pub fn meters(&self) -> Vec<(i32, Arc<RpcMeter>)> {
        self.inner.peers.read().iter().map(|(peer, known)| (*peer, known.meter.clone())).collect()
    }

    /// The peers to which this node has no control stream, with the addresses that it tries.
    pub fn unconnected(&self) -> Vec<(i32, String)> {
        let peers = self.inner.peers.read();
        let down = peers.iter().filter(|(_, peer)| !peer.control.is_up());
        down.map(|(id, peer)| (*id, peer.address.raft.clone())).collect()
    }

    /// All peers' broker ids.
    pub fn ids(&self) -> Vec<i32> {
        self.inner.peers.read().keys().copied().collect()
    }
}
