//! The settings and the start offsets of share groups.

use std::collections::BTreeSet;

use bytes::Bytes;
use kafka_protocol::error::ResponseError;
use uuid::Uuid;

use super::{Identity, ShareSettings};
use crate::ShareSessions;

/// The position of a share group in one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SharePosition {
    /// The offset of the oldest unfinished record; -1 before the first fetch.
    pub start_offset: i64,
    /// The partition's leader epoch.
    pub leader_epoch: i32,
    /// The number of unfinished records (KIP-1226); -1 before the first fetch.
    pub lag: i64,
    /// The encoded state, if it was requested and the leader can report it.
    pub state: Option<Bytes>,
}

/// What the handlers need of share groups beside their records. Partitions are topic ids with indexes, and exist.
pub trait ShareGroupApi {
    /// The settings of a group. Called for every request too.
    fn share_settings(&self, group: &str) -> ShareSettings;

    /// The share sessions of this node.
    fn share_sessions(&self) -> &ShareSessions;

    /// Returns the partitions in which a group that this node coordinates has state, sorted.
    fn share_group_partitions(
        &self,
        group: String,
    ) -> impl Future<Output = Result<Vec<(Uuid, i32)>, ResponseError>> + Send;

    /// Returns the position of any group in each partition, in order.
    fn share_positions(
        &self,
        group: String,
        partitions: Vec<(Uuid, i32)>,
        with_states: bool,
    ) -> impl Future<Output = Vec<Result<SharePosition, ResponseError>>> + Send;

    /// Sets start offsets of a group without members, which is created if need be. -1 unsets an offset.
    fn alter_share_offsets(
        &self,
        by: Identity,
        group: String,
        offsets: Vec<((Uuid, i32), i64)>,
    ) -> impl Future<Output = Result<(), ResponseError>> + Send;

    /// Deletes the state of a group without members in these topics. Resolves with those in which it had any.
    fn delete_share_offsets(
        &self,
        by: Identity,
        group: String,
        topics: BTreeSet<Uuid>,
    ) -> impl Future<Output = Result<BTreeSet<Uuid>, ResponseError>> + Send;
}
