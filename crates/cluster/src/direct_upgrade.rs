//! Raises a cluster whose data is from before the previous release to the oldest level at which this version serves.
//!
//! Nothing else runs yet, so there is no controller, and no operator can remove a node. The metadata leader therefore
//! registers the level for the nodes that lack it, unless one of them still runs its old version. A leader of the previous
//! release does not do that; the cluster then serves, and this node waits until all nodes are upgraded or removed.
//!
//! Must never: write a command that the previous release cannot apply, or register for a node after the level has risen.

use std::time::Duration;

use chronik_metadata::{Broker, BrokerId, Command, MIN_SERVING_LEVEL, MetadataImage};
use chronik_raft::transport::hello;
use chronik_util::UPGRADE_REMEDY;
use futures::future::join_all;
use tokio::time::{Instant, sleep_until, timeout};
use tracing::{info, warn};

use crate::MetadataLog;
use crate::joining::JoiningNode;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
const PROPOSAL_TIMEOUT: Duration = Duration::from_secs(10);

/// Returns when this node's image has [`MIN_SERVING_LEVEL`]. Its registration may have been overwritten by then.
pub async fn reach_serving_level(me: &JoiningNode, metadata: &MetadataLog) {
    let is_reached = |image: &MetadataImage| image.level() >= MIN_SERVING_LEVEL;
    let level = metadata.image().level();
    info!(
        "the cluster is at feature level {level}, and this version serves from level {MIN_SERVING_LEVEL} on"
    );
    while !is_reached(&metadata.image()) {
        if let Err(reason) = try_raise(me, metadata).await
            && me.wait_reasons.record(me.id, &reason)
        {
            warn!("waiting for feature level {MIN_SERVING_LEVEL}: {reason}");
        }
        let next_attempt = Instant::now() + POLL_INTERVAL;
        if !metadata.wait_for(next_attempt, is_reached).await {
            sleep_until(next_attempt).await;
        }
    }
    info!("the cluster has reached feature level {MIN_SERVING_LEVEL}");
}

/// Raises the level if this node can. The error is the cause and the remedy, for the operator.
async fn try_raise(me: &JoiningNode, metadata: &MetadataLog) -> Result<(), String> {
    // In this order, the image has every raise that precedes the term.
    let (term, image) = (metadata.leading_term(), metadata.image());
    let behind = image.brokers_without(MIN_SERVING_LEVEL);
    let Some(first) = behind.first() else {
        let raise = metadata.propose(Command::RaiseLevel { level: MIN_SERVING_LEVEL }, PROPOSAL_TIMEOUT);
        return raise.await.map(drop).map_err(|error| error.to_string());
    };
    let queries =
        behind.iter().filter_map(|id| image.broker(*id)).map(|broker| running_old_version(me, broker));
    if let Some(id) = join_all(queries).await.into_iter().flatten().next() {
        return Err(format!("node {id} runs a version before 2.6: {UPGRADE_REMEDY}"));
    }
    let Some(term) = term else {
        return Err(format!(
            "node {first} last ran a version before 2.6. If the metadata leader runs 2.6, upgrade or remove that node"
        ));
    };
    info!(nodes = ?behind, "raising the feature level without these nodes; they can return only with version 2.6 or later");
    for command in image.commands_for_serving_level() {
        // After a timeout or a change of leader, the next attempt begins with a new image.
        let Ok(Some(result)) = timeout(PROPOSAL_TIMEOUT, metadata.propose_in(term, &command)).await else {
            break;
        };
        result.map_err(|error| error.to_string())?;
    }
    Ok(())
}

/// Returns the broker's id if it responds, and lacks the level.
async fn running_old_version(me: &JoiningNode, broker: &Broker) -> Option<BrokerId> {
    let sender = me.as_initial_voter();
    let peer = hello::query(&me.dialer, &broker.endpoints.raft.to_string(), sender).await.ok()?;
    (peer.directory_id == broker.directory_id && peer.levels.newest < MIN_SERVING_LEVEL).then_some(broker.id)
}
