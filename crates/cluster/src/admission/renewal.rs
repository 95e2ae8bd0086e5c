//! Decides on the renewal of a member that has lost acknowledged writes.
//!
//! Must never: renew a node that is running. The request then comes from a copy of its data directory.

use std::sync::Arc;
use std::time::Duration;

use chronik_metadata::{BrokerId, Command, MetadataError, Outcome};
use chronik_raft::transport::hello::{Cluster, Joined, Verdict};
use tokio::time::Instant;

use super::Registry;
use crate::ProposalError;
use crate::address_book::AddressBook;

/// How long the node's earlier process may still count as alive.
const RESTART_TIMEOUT: Duration = Duration::from_secs(5);
const CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// Proposes `command`, the renewal of the node `id`.
pub(super) async fn admit(
    registry: Arc<dyn Registry>,
    addresses: AddressBook,
    cluster: Cluster,
    id: BrokerId,
    command: Command,
) -> Verdict {
    let deadline = Instant::now() + RESTART_TIMEOUT;
    while registry.is_alive(id) {
        if Instant::now() >= deadline {
            return Verdict::Refused(format!(
                "node {id} is running, and this is a copy of its data directory"
            ));
        }
        tokio::time::sleep(CHECK_INTERVAL).await;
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
