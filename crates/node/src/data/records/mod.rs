//! Serves the records of clients: appends, reads, looks up by offset and time, and deletes, here or at the partition's leader.
//!
//! - [`produce`]: appending, with [`forwarding`] to the leader; [`fetch`]: reading and looking up;
//! - [`deletion`]: deleting; [`undeletion`]: taking that back;
//! - [`submission`]: queueing the batches of a request together;
//! - [`min_isr`]: waiting for more replicas than a majority;
//! - [`preparing`]: batches that are compressed again, or looked into, before they are appended;
//! - [`pipeline`]: the recent answers to the produce requests of a connection;
//! - [`disk_pressure`]: rejecting records while disks are nearly full;
//! - [`waiting`]: the batches that have waited too long for their quorum.

pub mod deletion;
mod disk_pressure;
mod fetch;
mod forwarding;
mod min_isr;
pub(crate) mod overlap;
mod pipeline;
mod preparing;
mod produce;
mod streamed;
mod submission;
mod undeletion;
mod waiting;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::base::context::Context;
use crate::data::transaction_registrar::Registrar;
use chronik_kafka::backend::LeaderHint;
use chronik_log::epochs::leader_epoch;
use chronik_raft::GroupId;

pub use fetch::FetchWatch;
pub use pipeline::Pipeline;
use preparing::Preparing;
pub use undeletion::Undeletion;
use waiting::WaitingBatches;

/// The service that appends, reads and deletes records.
pub struct Records {
    context: Arc<Context>,
    preparing: Arc<Preparing>,
    registrar: Arc<Registrar>,
    waiting: WaitingBatches,
    forwarded_bytes: Mutex<BTreeMap<(GroupId, i32), u64>>,
    /// The start of the present interval, and the partitions of which a failed read was logged in it.
    logged_failures: Mutex<(Instant, BTreeSet<GroupId>)>,
}

impl Records {
    /// Creates the service, which prepares batches within the node's limits on threads and waiting batches.
    pub fn new(context: Arc<Context>, registrar: Arc<Registrar>) -> Self {
        let preparing = Arc::new(Preparing::new(
            context.config.thread_count().get(),
            context.resources.waiting_batches(),
        ));
        Self {
            context,
            preparing,
            registrar,
            waiting: WaitingBatches::default(),
            forwarded_bytes: Mutex::default(),
            logged_failures: Mutex::new((Instant::now(), BTreeSet::new())),
        }
    }

    /// The number of produced batches that have waited here for more than `limit`.
    pub fn batches_older_than(&self, limit: Duration) -> usize {
        self.waiting.older_than(limit, Instant::now())
    }

    /// Returns the bytes that were forwarded since the last call, by group and leader.
    pub fn take_forwarded_bytes(&self) -> BTreeMap<(GroupId, i32), u64> {
        std::mem::take(&mut self.forwarded_bytes.lock())
    }

    /// The group's leader, for a client that has asked the wrong node.
    fn hint(&self, group: GroupId) -> Option<LeaderHint> {
        let known = self.context.leadership(group)?;
        Some(LeaderHint { leader: known.leader, leader_epoch: leader_epoch(known.term) })
    }
}
