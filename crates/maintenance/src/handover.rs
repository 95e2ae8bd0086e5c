//! Before a node stops, it hands over what it leads: clients find another leader at once and lose no time.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{join, join_all};
use tokio::sync::Semaphore;
use tokio::time::Instant;
use tracing::{info, warn};

use super::Maintenance;
use chronik_cluster::leaders::transfer_targets;
use chronik_cluster::transfer_pace::TransferPace;
use chronik_node::base::context::Context;
use chronik_partition::Suspension;
use chronik_raft::{Group, METADATA_GROUP};

/// With more leaderships, the slower pace would take too much of the timeout.
const MAX_PACED: usize = 500;
/// The most running transfers of partitions with share groups. These begin as soon as their members are done.
const MAX_SHARED_AT_ONCE: usize = 64;
/// All transfers together may take this long, plus [`TIMEOUT_PER_GROUP`] each, up to [`MAX_TIMEOUT`]. The groups that
/// are left elect a leader once this node is gone.
const BASE_TIMEOUT: Duration = Duration::from_secs(3);
const TIMEOUT_PER_GROUP: Duration = Duration::from_millis(20);
const MAX_TIMEOUT: Duration = Duration::from_secs(10);
/// The longest additional wait for the members of share groups that hold records.
const SHARE_MEMBERS_TIMEOUT: Duration = Duration::from_secs(5);
/// The longest wait for a successor's claim.
const CLAIM_TIMEOUT: Duration = Duration::from_secs(2);

impl Maintenance {
    /// Announces the stop, and hands leadership of all groups to replicas in sync, the metadata last.
    pub async fn transfer_all_leaderships(&self) {
        let context: &Context = &self.context;
        context.liveness.announce_stop().await;
        let mut partitions = led_groups(context);
        let count = partitions.len();
        if count == 0 {
            return;
        }
        partitions.retain(|group| group.id() != METADATA_GROUP);
        let attempted: BTreeSet<_> = partitions.iter().map(|group| group.id()).collect();
        let slots = Semaphore::new(MAX_SHARED_AT_ONCE);
        let (mut shared, mut others) = (Vec::new(), Vec::new());
        for group in partitions {
            match context
                .partitions
                .get(group.id())
                .and_then(|it| it.suspend_deliveries(SHARE_MEMBERS_TIMEOUT))
            {
                Some(suspension) => shared.push(transfer_shared(context, group, suspension, &slots)),
                None => others.push(transfer(context, group)),
            }
        }
        let members_timeout = if shared.is_empty() { Duration::ZERO } else { SHARE_MEMBERS_TIMEOUT };
        let timeout = (BASE_TIMEOUT + TIMEOUT_PER_GROUP * count as u32).min(MAX_TIMEOUT) + members_timeout;
        let pace = if count <= MAX_PACED { TransferPace::PLANNED } else { TransferPace::URGENT };
        let all = async {
            join(join_all(shared), pace.run(others, None)).await;
            // Besides the metadata, these are the leaderships that were on their way here when the stop began.
            let mut rest = led_groups(context);
            rest.retain(|group| !attempted.contains(&group.id()));
            let rest: Vec<_> = rest.into_iter().map(|group| transfer(context, group)).collect();
            pace.run(rest, None).await;
        };
        if tokio::time::timeout(timeout, all).await.is_ok() {
            // The other nodes name this one as the leader only while it is alive, and may get the last claim later than it did.
            context.liveness.wait_for_round_trip().await;
            info!(count, "handed leadership over");
        } else {
            warn!("could not transfer all leaderships in time; the other nodes will elect new leaders");
        }
    }
}

/// The groups that this node leads and that have another voter, the busy ones first.
fn led_groups(context: &Context) -> Vec<Arc<Group>> {
    let mut groups = context.groups.all();
    groups.retain(|group| group.leads().is_some() && group.voters().len() > 1);
    groups.sort_by_cached_key(|group| group.is_quiesced());
    groups
}

/// Returns once the successor has claimed the group.
async fn transfer(context: &Context, group: Arc<Group>) {
    let targets = transfer_targets(&group, &context.metadata.image(), &context.liveness);
    if !targets.is_empty() && group.hand_over(&targets).await {
        let (me, deadline) = (context.id(), Instant::now() + CLAIM_TIMEOUT);
        context.wait_for_leadership(group.id(), deadline, move |led| led.leader != me).await;
    }
}

async fn transfer_shared(context: &Context, group: Arc<Group>, suspension: Suspension, slots: &Semaphore) {
    suspension.wait_for_members().await;
    let _slot = slots.acquire().await;
    transfer(context, group).await;
}
