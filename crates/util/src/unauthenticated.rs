//! Chooses the connection to evict when a port for operators or nodes is at its limit.
//!
//! Any client can open connections without authenticating, so these are evicted to admit new ones, starting
//! with the network that has the most. A client that opens many connections therefore only displaces its own.
//!
//! Must never: end a connection that has authenticated.

use std::collections::{BTreeMap, HashMap};
use std::net::{IpAddr, Ipv6Addr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::Notify;

use super::login_queue::LoginQueue;

/// Returns the address whose limits count. An IPv6 address shares them with its whole /64 network, because a
/// single machine has 2^64 addresses.
pub fn network(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => IpAddr::V6(Ipv6Addr::from_bits(address.to_bits() >> 64 << 64)),
        address @ IpAddr::V4(_) => address,
    }
}

/// The connections of a listener that have not authenticated.
#[derive(Default)]
pub struct Unauthenticated(Arc<Mutex<Registry>>);

#[derive(Default)]
struct Registry {
    next: u64,
    /// By their number, and so in the order in which they arrived.
    connections: BTreeMap<u64, Candidate>,
}

struct Candidate {
    network: IpAddr,
    evicted: Arc<Notify>,
}

/// A connection, for as long as it lasts.
pub struct ConnectionHandle {
    number: u64,
    registry: Arc<Mutex<Registry>>,
    evicted: Arc<Notify>,
}

fn lock(registry: &Mutex<Registry>) -> MutexGuard<'_, Registry> {
    registry.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Unauthenticated {
    /// Registers a new connection.
    pub fn register(&self, address: IpAddr) -> Arc<ConnectionHandle> {
        let evicted = Arc::new(Notify::new());
        let mut registry = lock(&self.0);
        let number = registry.next;
        registry.next += 1;
        let candidate = Candidate { network: network(address), evicted: evicted.clone() };
        registry.connections.insert(number, candidate);
        Arc::new(ConnectionHandle { number, registry: self.0.clone(), evicted })
    }

    /// The number of connections that can be evicted.
    pub fn count(&self) -> usize {
        lock(&self.0).connections.len()
    }

    /// Evicts one connection, if there is any. That is the network's oldest, which is probably silent. If the
    /// `handshakes` are backlogged it is the newest, because the oldest are about to finish.
    pub fn evict_one(&self, handshakes: &LoginQueue) {
        self.evict(handshakes.is_backlogged());
    }

    fn evict(&self, newest: bool) {
        let mut registry = lock(&self.0);
        let number = registry.next_to_evict(newest);
        if let Some(candidate) = number.and_then(|number| registry.connections.remove(&number)) {
            candidate.evicted.notify_one();
        }
    }
}

impl Registry {
    fn next_to_evict(&self, newest: bool) -> Option<u64> {
        let mut counts: HashMap<IpAddr, usize> = HashMap::new();
        for candidate in self.connections.values() {
            *counts.entry(candidate.network).or_default() += 1;
        }
        let most = *counts.values().max()?;
        let mut busiest = self.connections.iter().filter(|(_, candidate)| counts[&candidate.network] == most);
        let (number, _) = if newest { busiest.next_back()? } else { busiest.next()? };
        Some(*number)
    }
}

impl ConnectionHandle {
    /// Marks the connection as authenticated, which exempts it from eviction.
    pub fn mark_authenticated(&self) {
        lock(&self.registry).connections.remove(&self.number);
    }

    /// Waits until this connection is evicted. Only one caller is woken.
    pub async fn evicted(&self) {
        self.evicted.notified().await;
    }
}

impl Drop for ConnectionHandle {
    fn drop(&mut self) {
        lock(&self.registry).connections.remove(&self.number);
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    fn handles<const N: usize>(
        unauthenticated: &Unauthenticated,
        addresses: [&str; N],
    ) -> [Arc<ConnectionHandle>; N] {
        addresses.map(|address| unauthenticated.register(address.parse().unwrap()))
    }

    /// Returns the connections that were evicted since the last call.
    fn evicted(handles: &[Arc<ConnectionHandle>]) -> Vec<usize> {
        (0..handles.len()).filter(|n| handles[*n].evicted().now_or_never().is_some()).collect()
    }

    #[test]
    fn the_oldest_connection_of_the_busiest_network_is_evicted_first() {
        let (unauthenticated, idle) = (Unauthenticated::default(), LoginQueue::new(1));
        let handles = handles(&unauthenticated, ["10.0.0.1", "2001:db8::1", "10.0.0.2", "2001:db8::2"]);
        unauthenticated.evict_one(&idle);
        assert_eq!(evicted(&handles), [1]);
        unauthenticated.evict_one(&idle);
        assert_eq!(evicted(&handles), [0], "of equals the oldest goes");
    }

    #[test]
    fn a_backlog_spares_the_oldest_handshakes_and_other_networks() {
        let unauthenticated = Unauthenticated::default();
        let handles = handles(&unauthenticated, ["10.0.0.1", "10.0.0.1", "10.0.0.1", "10.0.0.2"]);
        unauthenticated.evict(true);
        assert_eq!(evicted(&handles), [2]);
    }

    #[test]
    fn authenticated_and_closed_connections_are_not_evicted() {
        let unauthenticated = Unauthenticated::default();
        let [first, second, third] = handles(&unauthenticated, ["10.0.0.1"; 3]);
        first.mark_authenticated();
        drop(second);
        unauthenticated.evict(false);
        unauthenticated.evict(false);
        assert_eq!(evicted(&[first, third]), [1]);
        assert_eq!(unauthenticated.count(), 0);
    }
}
