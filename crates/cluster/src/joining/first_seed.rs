//! The start of a node with `seed_nodes = []` and an empty data directory. Its configuration names no other node, so
//! it listens for the members of a cluster that it may have belonged to. They keep calling a member that is down.
//!
//! Must never: bootstrap a cluster once a member of another one has called.

use std::collections::BTreeMap;
use std::time::Duration;

use chronik_raft::transport::hello::Announced;
use chronik_raft::transport::link::RECONNECT_MAX;
use chronik_util::retry::Backoff;
use tokio::time::Instant;

use super::{Entry, JOIN_PAUSE, JoinError, JoiningNode};
use crate::admission::Contacts;
use crate::bootstrap::{Undecided, decide_by_seeds};

/// How long the node listens before it bootstraps a cluster. Every running member calls within that time.
const LISTENING_TIME: Duration = RECONNECT_MAX.saturating_add(Duration::from_millis(250));
const CHECK_INTERVAL: Duration = Duration::from_millis(25);

impl JoiningNode {
    pub(super) async fn enter_as_first_seed(
        &self,
        announced: &Announced,
        contacts: &Contacts,
    ) -> Result<Entry, JoinError> {
        let (deadline, mut backoff) = (Instant::now() + LISTENING_TIME, Backoff::fixed(CHECK_INTERVAL));
        while contacts.caller_addresses().is_empty() && backoff.pause_before(deadline).await {}
        if contacts.caller_addresses().is_empty() {
            return Ok(self.bootstrap(vec![self.as_initial_voter()], self.levels.newest, BTreeMap::new()));
        }
        let mut backoff = Backoff::fixed(JOIN_PAUSE);
        loop {
            let members = contacts.caller_addresses();
            match decide_by_seeds(&self.query_all(&members).await) {
                Ok(cluster) => {
                    announced.respond_to(members.keys().copied());
                    let attempt = self.try_join(&self.dialer, &members, &cluster, self.standing());
                    if let Some(entry) = attempt.await? {
                        return Ok(entry);
                    }
                }
                Err(Undecided::Wait(_)) => {
                    let addresses = members.into_values().collect::<Vec<_>>().join(", ");
                    let reason = format!(
                        "the nodes at {addresses} have called this node as a member of their cluster, and cannot \
                         admit it now: start them. To bootstrap a new cluster, stop them and restart this node"
                    );
                    self.wait_reasons.log_once(self.id, &reason);
                }
                Err(Undecided::BootstrapError(e)) => return Err(e.into()),
            }
            backoff.pause().await;
        }
    }
}
