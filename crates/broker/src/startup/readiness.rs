//! Decides whether this node is ready: it can store records and has [caught up](super::catch_up), so that
//! another node may stop.
//!
//! Must never: make a ready node unready only because other nodes fail, or because its disk is slow.

use std::sync::Arc;
use std::time::Duration;

use chronik_metadata::BrokerId;
use chronik_node::base::readiness::Readiness;
use chronik_raft::liveness::Impairment;
use chronik_util::retry::Backoff;
use chronik_wal::DiskSpaceLevel;
use tokio::time::{Instant, sleep};
use tracing::{info, warn};

use super::catch_up::{CatchUp, MAX_LAG};
use chronik_node::base::context::Context;
use chronik_node::base::tasks::Task;
use chronik_operations::placement::Placement;

const CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// Keeps `readiness` up to date.
pub(super) async fn report(
    context: Arc<Context>,
    placement: Arc<Placement>,
    readiness: Readiness,
    task: Task,
) {
    loop {
        let mut backoff = Backoff::fixed(CHECK_INTERVAL);
        while let Some(fault) = fault(&context) {
            readiness.set_not_ready(fault);
            backoff.pause().await;
        }
        let serve = async {
            CatchUp::new(&context, &placement).wait(|pending| readiness.set_not_ready(pending)).await;
            readiness.set_ready();
            task.succeed();
            info!("ready: this node has caught up");
            falls_behind(&context, &placement).await;
        };
        let reason = tokio::select! {
            biased;
            fault = next_fault(&context) => fault,
            () = serve => "this node fell behind while it was paused or cut off",
        };
        warn!("not ready: {reason}");
    }
}

async fn next_fault(context: &Context) -> &'static str {
    let mut backoff = Backoff::fixed(CHECK_INTERVAL);
    loop {
        if let Some(fault) = fault(context) {
            return fault;
        }
        backoff.pause().await;
    }
}

/// Describes what keeps this node from storing or serving records.
fn fault(context: &Context) -> Option<&'static str> {
    let (me, liveness) = (context.id(), &context.liveness);
    match (liveness.impairment(me), liveness.room(me)) {
        _ if context.has_closed_listener() => Some("a listener lacks the login that the cluster requires"),
        (Some(Impairment::DiskStalled), _) => Some("the disk is stalled"),
        (Some(Impairment::ThreadBlocked), _) => Some("a thread is blocked"),
        (Some(Impairment::SegmentsUnreadable), _) => Some("the segment volume cannot be read"),
        (_, DiskSpaceLevel::Full) => Some("the disk is full"),
        // A partition accepts records only while a majority of its replicas has ample space.
        (_, DiskSpaceLevel::Low) => Some("the disk is nearly full"),
        // Two nodes that still respond on their wal ports have not failed.
        _ if !context.metadata.hears_a_majority()
            && liveness.conditions().get(&me).is_some_and(|own| own.control_cuts.len() >= 2) =>
        {
            Some("this node is cut off on the raft port")
        }
        (None | Some(Impairment::DiskSlow), DiskSpaceLevel::Ample) => {
            let mut peers = liveness.alive();
            peers.retain(|peer| *peer != me && liveness.is_reachable(*peer));
            is_port_cut(me, &peers, |from, to| liveness.can_replicate(from, to))
                .then_some("the other nodes cannot reach the wal port")
        }
    }
}

/// Whether no peer can replicate to this node, although two of them replicate to each other.
fn is_port_cut(me: BrokerId, peers: &[BrokerId], can_replicate: impl Fn(BrokerId, BrokerId) -> bool) -> bool {
    let has_partner =
        |a: &BrokerId| peers.iter().any(|b| a != b && can_replicate(*a, *b) && can_replicate(*b, *a));
    !peers.iter().any(|peer| can_replicate(*peer, me)) && peers.iter().any(has_partner)
}

/// Returns when this node lacks entries after it was paused or cut off. While it is cut off, it cannot tell that
/// from a failure of the other nodes.
async fn falls_behind(context: &Context, placement: &Placement) {
    let mut was_away = false;
    loop {
        let before = Instant::now();
        sleep(CHECK_INTERVAL).await;
        if before.elapsed() > MAX_LAG || !context.metadata.hears_a_majority() {
            was_away = true;
        } else if was_away && context.metadata.leader().is_some() {
            was_away = false;
            if CatchUp::new(context, placement).lags().await {
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cut_counts_only_if_it_is_at_this_node() {
        assert!(is_port_cut(1, &[2, 3], |_, to| to != 1));
        assert!(!is_port_cut(1, &[2, 3], |from, to| from != 2 && to != 2), "node 2 is cut");
        assert!(!is_port_cut(1, &[2, 3], |from, _| from == 1), "both peers cannot send");
        assert!(!is_port_cut(1, &[2], |_, _| false), "either of two nodes may be at fault");
        assert!(!is_port_cut(1, &[], |_, _| false), "the peers are down");
    }
}
