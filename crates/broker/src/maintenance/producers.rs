//! Enforces `producer.id.expiration.ms`.
//!
//! The replicas must agree even if their settings differ, so the leader decides and writes a control entry.
//!
//! Must never: expire a producer early. Its age therefore comes from this node's samples of the high watermark,
//! by the monotonic clock, and not from any date. A restart begins the samples again.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use futures::{StreamExt, stream};
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::Maintenance;
use chronik_common::config::settings;
use chronik_metadata::PRODUCER_EXPIRY_LEVEL;
use chronik_partition::LivePartition;
use chronik_raft::GroupId;

/// How many samples are taken within the expiration time.
const SAMPLES: u32 = 10;
const MIN_INTERVAL: Duration = Duration::from_millis(100);
const PROPOSAL_TIMEOUT: Duration = Duration::from_secs(10);
const CONCURRENT_PROPOSALS: usize = 16;

/// The high watermark of each replica on this node.
type Sample = BTreeMap<GroupId, i64>;

/// Runs until `stop`.
pub(crate) async fn run(maintenance: Arc<Maintenance>, stop: CancellationToken) {
    let expiration = maintenance.context.config.get(&settings::PRODUCER_ID_EXPIRATION);
    stop.run_until_cancelled(maintenance.keep_expiring_producers(expiration)).await;
}

impl Maintenance {
    async fn keep_expiring_producers(&self, expiration: Duration) {
        let partitions = &self.context.partitions;
        let mut samples: VecDeque<(Instant, Sample)> = VecDeque::new();
        loop {
            sleep((expiration / SAMPLES).max(partitions.pace(MIN_INTERVAL))).await;
            let sample = partitions.all().iter().map(|one| (one.id(), one.bounds().1)).collect();
            samples.push_back((Instant::now(), sample));
            let expired = samples.partition_point(|(taken, _)| taken.elapsed() >= expiration);
            let Some((_, sample)) = samples.drain(..expired).next_back() else { continue };
            let expire = |partition| self.expire_producers(partition, &sample);
            stream::iter(partitions.all()).for_each_concurrent(CONCURRENT_PROPOSALS, expire).await;
        }
    }

    async fn expire_producers(&self, partition: Arc<LivePartition>, sample: &Sample) {
        let (image, group) = (self.context.metadata.image(), partition.id());
        let is_writable = image.partition(group).is_some_and(|(.., found)| found.restoring.is_none())
            && !image.is_linked(group);
        if let Some(offset) = sample.get(&group)
            && image.level() >= PRODUCER_EXPIRY_LEVEL
            && is_writable
            && partition.ready_term().is_some()
        {
            // After a failure, the next round tries again.
            drop(timeout(PROPOSAL_TIMEOUT, partition.expire_producers(*offset)).await);
        }
    }
}
