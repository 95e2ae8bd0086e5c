//! Counts the bytes of the entries and snapshots that a node's leaders send, by group and receiver.
//!
//! Must never: cost anything for an idle group.

use std::collections::BTreeMap;

use parking_lot::Mutex;

use crate::types::{GroupId, RaftNodeId};

/// Enough that the threads of a node rarely meet at one lock.
const SHARDS: usize = 16;

/// The bytes since they were last taken. They outlive their group, whose leader may leave right after a move.
#[derive(Default)]
pub(crate) struct SentBytes([Mutex<BTreeMap<(GroupId, i32), u64>>; SHARDS]);

impl SentBytes {
    pub(crate) fn count(&self, group: GroupId, to: RaftNodeId, bytes: usize) {
        *self.0[group as usize % SHARDS].lock().entry((group, to.broker())).or_default() += bytes as u64;
    }

    pub(crate) fn take(&self) -> Vec<((GroupId, i32), u64)> {
        self.0.iter().flat_map(|shard| std::mem::take(&mut *shard.lock())).collect()
    }
}
