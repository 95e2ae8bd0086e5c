//! Serves the records of clients: appends, reads, looks up by offset and time, and deletes, here or at the partition's leader.
//!
//! - [`produce`]: appending, with [`forwarding`] to the leader; [`fetch`]: reading and looking up;
//! - [`deletion`]: deleting; [`undeletion`]: taking that back;
//! - [`preparing`]: batches that are compressed anew, or looked into, before they are appended;
//! - [`pipeline`]: the recent answers to the produce requests of a connection;
//! - [`room`]: refusing records while disks are nearly full.

mod deletion;
mod fetch;
mod forwarding;
pub(crate) mod pipeline;
mod preparing;
mod produce;
mod room;
mod undeletion;

use std::sync::Arc;

use super::core::Core;
use super::transactions::Registrar;
use chronik_kafka::backend::LeaderHint;
use chronik_log::epochs::leader_epoch;
use chronik_raft::GroupId;

pub(crate) use fetch::FetchWatch;
pub(crate) use pipeline::Pipeline;
use preparing::Preparing;
pub(crate) use undeletion::Undeletion;

/// The service that appends, reads and deletes records.
pub(crate) struct Records {
    core: Arc<Core>,
    preparing: Arc<Preparing>,
    registrar: Arc<Registrar>,
}

impl Records {
    pub(crate) fn new(core: Arc<Core>, registrar: Arc<Registrar>) -> Self {
        let preparing =
            Arc::new(Preparing::new(core.config.thread_count().get(), core.resources.waiting_batches()));
        Self { core, preparing, registrar }
    }

    /// The group's leader, for a client that has asked the wrong node.
    fn hint(&self, group: GroupId) -> Option<LeaderHint> {
        let known = self.core.leadership(group)?;
        Some(LeaderHint { leader: known.leader, leader_epoch: leader_epoch(known.term) })
    }
}
