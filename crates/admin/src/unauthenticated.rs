//! Chooses the connection to evict when the connection limit is reached.
//!
//! A connection with a valid key is never evicted. Any client can open connections without a key, so these
//! are evicted to admit new ones, starting with the oldest one of the network that has the most. A client
//! that opens many connections therefore only displaces its own.
//!
//! Must never: end a connection whose key is valid.

use std::collections::{BTreeMap, HashMap};
use std::net::IpAddr;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

use super::limiter::network;

/// The connections of a listener that have not presented a valid key.
#[derive(Default)]
pub(super) struct Unauthenticated(Arc<Mutex<Registry>>);

#[derive(Default)]
struct Registry {
    next: u64,
    /// By their number, and so in the order in which they arrived.
    connections: BTreeMap<u64, Candidate>,
}

struct Candidate {
    network: IpAddr,
    evicted: CancellationToken,
}

/// A connection, for as long as it lasts. It is one of the extensions of its request.
pub(super) struct ConnectionHandle {
    number: u64,
    registry: Arc<Mutex<Registry>>,
    evicted: CancellationToken,
}

impl Unauthenticated {
    /// Registers a new connection.
    pub(super) fn register(&self, address: IpAddr) -> Arc<ConnectionHandle> {
        let evicted = CancellationToken::new();
        let mut registry = self.0.lock();
        let number = registry.next;
        registry.next += 1;
        let candidate = Candidate { network: network(address), evicted: evicted.clone() };
        registry.connections.insert(number, candidate);
        Arc::new(ConnectionHandle { number, registry: self.0.clone(), evicted })
    }

    /// Asks one connection to close, if there is any without a valid key.
    pub(super) fn evict_one(&self) {
        if let Some(candidate) = self.0.lock().take_next_to_evict() {
            candidate.evicted.cancel();
        }
    }
}

impl Registry {
    fn take_next_to_evict(&mut self) -> Option<Candidate> {
        let mut counts: HashMap<IpAddr, usize> = HashMap::new();
        for candidate in self.connections.values() {
            *counts.entry(candidate.network).or_default() += 1;
        }
        let most = counts.values().max()?;
        let (number, _) =
            self.connections.iter().find(|(_, candidate)| counts[&candidate.network] == *most)?;
        let number = *number;
        self.connections.remove(&number)
    }
}

impl ConnectionHandle {
    /// Marks the connection as authenticated, which exempts it from eviction.
    pub(super) fn mark_authenticated(&self) {
        self.registry.lock().connections.remove(&self.number);
    }

    /// Waits until this connection is evicted.
    pub(super) async fn evicted(&self) {
        self.evicted.cancelled().await;
    }
}

impl Drop for ConnectionHandle {
    fn drop(&mut self) {
        self.registry.lock().connections.remove(&self.number);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn handles<const N: usize>(
        unauthenticated: &Unauthenticated,
        addresses: [&str; N],
    ) -> [Arc<ConnectionHandle>; N] {
        addresses.map(|address| unauthenticated.register(address.parse().unwrap()))
    }

    fn evicted(handles: &[Arc<ConnectionHandle>]) -> Vec<usize> {
        (0..handles.len()).filter(|n| handles[*n].evicted.is_cancelled()).collect()
    }

    #[test]
    fn the_oldest_connection_of_the_busiest_network_is_evicted_first() {
        let unauthenticated = Unauthenticated::default();
        let handles = handles(&unauthenticated, ["10.0.0.1", "2001:db8::1", "10.0.0.2", "2001:db8::2"]);
        unauthenticated.evict_one();
        assert_eq!(evicted(&handles), [1]);
        unauthenticated.evict_one();
        assert_eq!(evicted(&handles), [0, 1], "of equals the oldest goes");
    }

    #[test]
    fn authenticated_and_closed_connections_are_not_evicted() {
        let unauthenticated = Unauthenticated::default();
        let [first, second, third] = handles(&unauthenticated, ["10.0.0.1"; 3]);
        first.mark_authenticated();
        drop(second);
        unauthenticated.evict_one();
        unauthenticated.evict_one();
        assert_eq!(evicted(&[first, third]), [1]);
        assert!(unauthenticated.0.lock().connections.is_empty());
    }
}
