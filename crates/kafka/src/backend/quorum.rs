//! The Raft group of the metadata.

use uuid::Uuid;

/// The group as its leader reported it, at most a second ago.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Quorum {
    /// Broker id of the leader.
    pub leader: i32,
    /// The leader's term.
    pub epoch: i32,
    /// The index after the last committed entry.
    pub high_watermark: i64,
    /// All members, including the leader.
    pub members: Vec<QuorumMember>,
}

/// A voter or a learner.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuorumMember {
    /// Broker id.
    pub id: i32,
    /// The id of its data directory.
    pub directory_id: Uuid,
    /// The host of its Raft address.
    pub host: String,
    /// The port of its Raft address.
    pub port: u16,
    /// Whether it is a voter.
    pub votes: bool,
    /// The index after the last entry on its disk; −1 if unknown.
    pub log_end_offset: i64,
    /// When it last responded to the leader, in ms since the epoch.
    pub last_contact_ms: Option<i64>,
    /// When it last had the leader's whole log, in ms since the epoch.
    pub last_caught_up_ms: Option<i64>,
}
