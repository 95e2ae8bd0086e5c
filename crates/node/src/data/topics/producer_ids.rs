//! Producer ids. A node reserves them ahead of need, so that producers can start while the metadata has no quorum.
//!
//! A range is on the metadata's quorum before its first id is used. The node keeps it only in memory, and reserves
//! another one after a restart.
//!
//! Must never: return an id twice, or make a producer wait for the metadata while the node has an id.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use chronik_cluster::ProposalError;
use chronik_kafka::backend::ProducerIdentity;
use chronik_metadata::{Command, Outcome};
use kafka_protocol::error::ResponseError;
use parking_lot::Mutex;
use tokio::time::sleep;
use tracing::info;

use super::{METADATA_TIMEOUT, Topics, another_outcome};
use crate::base::tasks::Task;

/// How many ids a node reserves at a time. It replaces the range when half of them are used.
const RANGE_SIZE: u32 = 200_000;
const REFILL_INTERVAL: Duration = Duration::from_secs(1);

/// The ids that this node has reserved.
#[derive(Default)]
pub(super) struct ProducerIds {
    range: Mutex<Range<i64>>,
    /// Held during a reservation.
    reservation: tokio::sync::Mutex<()>,
}

/// Keeps the range at least half full.
pub async fn refill(topics: Arc<Topics>, task: Task) {
    loop {
        // A missing quorum has its own finding.
        if topics.context.metadata.leader().is_some() {
            task.record(task.pass(topics.reserve_producer_ids()).await);
        }
        sleep(REFILL_INTERVAL).await;
    }
}

impl Topics {
    /// Returns a producer id that has never been used.
    pub async fn next_producer_id(&self) -> Result<ProducerIdentity, ResponseError> {
        // As in Kafka. After COORDINATOR_NOT_AVAILABLE, Java looks for the coordinator of a transactional id.
        let unavailable = ResponseError::CoordinatorLoadInProgress;
        if self.usable_producer_ids() == 0 {
            self.reserve_producer_ids().await.map_err(|_| unavailable)?;
        }
        let id = self.producer_ids.range.lock().next().ok_or(unavailable)?;
        Ok(ProducerIdentity { id, epoch: 0 })
    }

    /// An upgrade can raise the lowest id above the range.
    fn usable_producer_ids(&self) -> i64 {
        let Range { start, end } = *self.producer_ids.range.lock();
        if start < self.context.metadata.image().lowest_producer_id() { 0 } else { end - start }
    }

    async fn reserve_producer_ids(&self) -> Result<(), ProposalError> {
        let _reservation = self.producer_ids.reservation.lock().await;
        if self.usable_producer_ids() >= i64::from(RANGE_SIZE / 2) {
            return Ok(());
        }
        let command = Command::AllocateProducerIds { count: RANGE_SIZE };
        let Outcome::ProducerIds { first, count } =
            self.context.metadata.propose(command, METADATA_TIMEOUT).await?
        else {
            return Err(another_outcome());
        };
        *self.producer_ids.range.lock() = first..first + i64::from(count);
        info!(first, count, "reserved producer ids");
        Ok(())
    }
}
