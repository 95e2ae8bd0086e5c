//! Counts the bytes of the record batches of one connection, by topic, until the node takes them.
//!
//! Must never: take a lock that connections share, or count a topic that does not exist.

use std::collections::BTreeMap;
use std::net::IpAddr;

use uuid::Uuid;

/// The request that carries records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum RecordApi {
    /// Produce, including the batches that are rejected.
    Produce,
    /// The accepted batches of Produce.
    Accepted,
    /// Fetch.
    Fetch,
    /// `ShareFetch`.
    ShareFetch,
}

/// The bytes by topic id and request.
pub(crate) type BytesByTopic = BTreeMap<(Uuid, RecordApi), u64>;

/// The records that one connection has carried since they were last taken.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClientBytes {
    /// The client's address.
    pub address: IpAddr,
    /// Its client id; empty if it has none.
    pub client_id: String,
    /// Its principal.
    pub principal: String,
    /// The first `client.rack` that it sent in a Fetch request.
    pub rack: Option<String>,
    /// The bytes by topic id and request.
    pub topics: BytesByTopic,
}
