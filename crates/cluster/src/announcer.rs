//! Announces this node's addresses while they are not registered, or while a member is unreachable.
//!
//! The announcement goes to every address that may lead to a member: those in use, those in the configuration and in
//! DNS, and those that other members know. A member that accepts it announces its own addresses in return, so it is
//! enough that one of two nodes knows the other's address.
//!
//! Must never: use an address from a response for anything but another announcement.

use std::collections::BTreeSet;
use std::time::Duration;

use chronik_raft::liveness::Liveness;
use chronik_raft::transport::announce::{AnnounceOutcome, Announcement, announce};
use chronik_raft::transport::{Dialer, PeerEvents};
use futures::future::{join, join_all};
use tracing::warn;

use super::MetadataLog;
use super::address_book::{AddressBook, peer_address};
use super::discovery::MAX_ADDRESSES;
use super::join_secret::Request;
use super::joining::JoiningNode;

/// The pause between two rounds of announcements doubles from the first to the last of these.
const MIN_PAUSE: Duration = Duration::from_millis(200);
const MAX_PAUSE: Duration = Duration::from_secs(3);

/// The task that announces this node's addresses.
pub struct Announcer {
    /// This node, with its means to reach the others. Its wait reasons receive the rejections.
    pub node: JoiningNode,
    /// What it announces.
    pub announcement: Announcement,
    /// The Raft addresses of the other nodes in the configuration.
    pub configured: BTreeSet<String>,
    /// The addresses of the other nodes.
    pub addresses: AddressBook,
    /// This node's metadata.
    pub metadata: MetadataLog,
    /// Which nodes are reachable.
    pub liveness: Liveness,
}

impl Announcer {
    /// Runs until the cluster reports that another process is running as this node, and returns that report. This
    /// node must then stop.
    pub async fn run(self) -> String {
        let (mut changes, mut pause) = (self.addresses.changes(), MIN_PAUSE);
        let mut suggested = BTreeSet::new();
        loop {
            if self.is_needed() {
                for (peer, outcome) in self.announce_to_all(std::mem::take(&mut suggested)).await {
                    match outcome {
                        AnnounceOutcome::Accepted(known) => {
                            self.node.wait_reasons.remove(peer);
                            suggested.extend(known.into_iter().take(MAX_ADDRESSES));
                        }
                        AnnounceOutcome::Retired(reason) => self.liveness.retired(peer, &reason),
                        // One member with a wrong address must not stop a node that the others accept.
                        AnnounceOutcome::Duplicate(reason) if !self.is_established() => return reason,
                        AnnounceOutcome::Duplicate(reason) | AnnounceOutcome::Rejected(reason) => {
                            let reason = format!("this node's address was not accepted: {reason}");
                            if self.node.wait_reasons.record(peer, &reason) {
                                warn!(peer, "{reason}");
                            }
                        }
                    }
                }
                pause = (pause * 2).min(MAX_PAUSE);
            } else {
                pause = MIN_PAUSE;
            }
            if tokio::time::timeout(pause, changes.changed()).await.is_ok() {
                pause = MIN_PAUSE;
            }
        }
    }

    fn is_needed(&self) -> bool {
        let members = self.addresses.members(&self.metadata.image());
        !self.is_registered() || members.keys().any(|member| !self.liveness.is_reachable(*member))
    }

    /// Whether the metadata has this node at its addresses.
    fn is_registered(&self) -> bool {
        let image = self.metadata.image();
        let registered = image.broker(self.announcement.node_id);
        registered.is_some_and(|broker| peer_address(&broker.endpoints) == self.announcement.address)
    }

    fn is_established(&self) -> bool {
        self.is_registered() && self.metadata.is_accepted_by_majority()
    }

    /// Returns the responses of the members, with their ids.
    async fn announce_to_all(&self, mut targets: BTreeSet<String>) -> Vec<(i32, AnnounceOutcome)> {
        let members = self.addresses.members(&self.metadata.image());
        targets.extend(self.configured.iter().cloned());
        targets.extend(members.into_values().map(|address| address.raft));
        targets.remove(&self.announcement.address.raft);
        let discovered = async {
            let Some(discovery) = &self.node.discovery else { return Vec::new() };
            // Without DNS, the other addresses may still be right.
            let addresses = discovery.addresses().await.unwrap_or_default();
            self.announce_to(&discovery.dialer(&self.node.dialer), &addresses).await
        };
        let (known, discovered) = join(self.announce_to(&self.node.dialer, &targets), discovered).await;
        [known, discovered].concat()
    }

    async fn announce_to(&self, dialer: &Dialer, targets: &BTreeSet<String>) -> Vec<(i32, AnnounceOutcome)> {
        let proof = self.node.secret.prove(Request::Announce(&self.announcement));
        let requests =
            targets.iter().map(|target| announce(dialer, target, &self.announcement, proof.clone()));
        join_all(requests).await.into_iter().flatten().collect()
    }
}
