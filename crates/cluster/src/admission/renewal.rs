//! Decides on the renewal of a member that has lost acknowledged writes.
//!
//! Must never: renew a node that is running, or that is registered at another address than the request states. The
//! request may then come from a copy of its data directory, and would invalidate the original.

use std::sync::Arc;
use std::time::Duration;

use chronik_metadata::{BrokerId, Command, MetadataError, Outcome};
use chronik_raft::transport::hello::{Cluster, Joined, Verdict};
use chronik_util::retry::Backoff;
use tokio::time::Instant;

use super::Registry;
use crate::ProposalError;
use crate::address_book::AddressBook;

/// How long the node's earlier process may still count as alive.
const RESTART_TIMEOUT: Duration = Duration::from_secs(5);
const CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// Proposes `command`, the renewal of the node `id`, which advertises `raft`.
pub(super) async fn admit(
    registry: Arc<dyn Registry>,
    addresses: AddressBook,
    cluster: Cluster,
    (id, raft): (BrokerId, Option<String>),
    command: Command,
) -> Verdict {
    let (deadline, mut backoff) = (Instant::now() + RESTART_TIMEOUT, Backoff::fixed(CHECK_INTERVAL));
    while registry.is_alive(id) {
        if !backoff.pause_before(deadline).await {
            return Verdict::Refused(format!(
                "node {id} is running, and this is a copy of its data directory"
            ));
        }
    }
    let registered = registry.image().broker(id).map(|broker| broker.endpoints.raft.to_string());
    if let Some((raft, registered)) = raft.zip(registered)
        && raft != registered
    {
        return Verdict::Later(format!(
            "node {id} is registered at {registered}, so the data directory at {raft} may be an outdated copy: \
             stop it and start the original. If there is no original, restart it with rebuild_at_new_address = true"
        ));
    }
    match registry.propose(command).await {
        Ok(Outcome::BrokerRegistered { incarnation }) => {
            let mut members = addresses.members(&registry.image());
            members.remove(&id);
            Verdict::Joined(Joined {
                cluster_id: cluster.id,
                incarnation,
                founders: cluster.founders,
                members,
            })
        }
        Ok(other) => Verdict::Later(format!("unexpected response to a renewal: {other:?}")),
        Err(ProposalError::Refused(MetadataError::StaleRenewal { incarnation, .. })) => {
            Verdict::OtherIncarnation(incarnation)
        }
        Err(ProposalError::Refused(e)) => Verdict::Refused(e.to_string()),
        Err(e @ (ProposalError::NoLeader(_) | ProposalError::TimedOut(_))) => Verdict::Later(e.to_string()),
    }
}
