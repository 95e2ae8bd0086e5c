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

use super::Maintenance;
use chronik_config::settings;
use chronik_node::base::context::Context;
use chronik_node::base::tasks::Task;
use chronik_raft::GroupId;

/// How many samples are taken within the expiration time.
const SAMPLES: u32 = 10;
const MIN_INTERVAL: Duration = Duration::from_millis(100);
const PROPOSAL_TIMEOUT: Duration = Duration::from_secs(10);
const CONCURRENT_PROPOSALS: usize = 16;

/// The high watermarks of the replicas that have changed since the previous sample.
type Sample = BTreeMap<GroupId, i64>;

pub(super) async fn run(maintenance: Arc<Maintenance>, task: Task) {
    let Context { config, partitions, .. } = &*maintenance.context;
    let (expiration, worklist) = (config.get(&settings::PRODUCER_ID_EXPIRATION), partitions.worklist());
    let (mut samples, mut due) = (VecDeque::<(Instant, Sample)>::new(), Sample::new());
    loop {
        sleep((expiration / SAMPLES).max(MIN_INTERVAL)).await;
        let sample = worklist.due(|_| false).iter().map(|one| (one.id(), one.bounds().1)).collect();
        samples.push_back((Instant::now(), sample));
        let expired = samples.partition_point(|(taken, _)| taken.elapsed() >= expiration);
        due.extend(samples.drain(..expired).flat_map(|(_, sample)| sample));
        // A partition stays due, on its followers too, until its leader has succeeded.
        due.retain(|group, offset| partitions.get(*group).is_some_and(|one| one.has_idle_producers(*offset)));
        let expire = |(group, offset)| maintenance.expire_producers(group, offset);
        task.pass(async {
            stream::iter(due.clone()).for_each_concurrent(CONCURRENT_PROPOSALS, expire).await;
        })
        .await;
        task.succeed();
    }
}

impl Maintenance {
    async fn expire_producers(&self, group: GroupId, offset: i64) {
        if self.context.metadata.image().is_written_here(group)
            && let Some(partition) = self.context.partitions.ready_leader(group)
        {
            drop(timeout(PROPOSAL_TIMEOUT, partition.expire_producers(offset)).await);
        }
    }
}
