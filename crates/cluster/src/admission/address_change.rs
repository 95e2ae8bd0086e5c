//! Decides whether this node accepts the address that another member announces.
//!
//! Must never: follow a node to a new address while a process with its id still responds at the previous one, or
//! let an outdated copy keep a node from returning to its registered address.

use chronik_metadata::MetadataImage;
use chronik_raft::transport::announce::{AnnounceOutcome, Announcement, Credentials};
use chronik_raft::transport::hello::{self, InitialVoter, PeerStatus};
use chronik_raft::transport::{PeerAddress, Standing};
use tracing::info;

use super::{JoinAdmission, standing};
use crate::address_book::peer_address;
use crate::join_secret::Request;

impl JoinAdmission {
    pub(super) async fn decide_address(
        &self,
        image: &MetadataImage,
        announcement: Announcement,
        credentials: &Credentials,
    ) -> AnnounceOutcome {
        let Announcement { node_id: node, directory_id, address, .. } = &announcement;
        if let Standing::Retired(reason) = standing(image, *node, *directory_id) {
            return AnnounceOutcome::Retired(reason);
        }
        let previous = self.addresses.address(image, *node);
        if *node != self.me && previous.as_ref() != Some(address) {
            if let Err(reason) = self.authorize_address(image, &announcement, credentials) {
                return AnnounceOutcome::Rejected(reason);
            }
            if let Some(previous) = previous {
                if let Some(other) = self.other_process_at(&previous, &announcement).await {
                    let reason = format!(
                        "node {node} is running at {}: stop it before you start its data directory at another \
                         address; to add a node, use an empty data directory and another node_id",
                        previous.raft
                    );
                    if image.broker(*node).is_none_or(|broker| peer_address(&broker.endpoints) != *address) {
                        return AnnounceOutcome::Duplicate(reason);
                    }
                    // The other process has not registered. It either will, or finds that it is outdated.
                    if !other.awaits_renewal {
                        return AnnounceOutcome::Rejected(reason);
                    }
                }
                info!(peer = node, from = %previous.raft, to = %address.raft, "a node has changed its address");
            }
            self.addresses.record(announcement);
        }
        AnnounceOutcome::Accepted(
            self.addresses.members(image).into_values().map(|known| known.raft).collect(),
        )
    }

    /// Requires the join secret or the node's certificate, if this node is configured with either.
    fn authorize_address(
        &self,
        image: &MetadataImage,
        announcement: &Announcement,
        credentials: &Credentials,
    ) -> Result<(), String> {
        if self.secret.verifies(Request::Announce(announcement), &credentials.proof) {
            return Ok(());
        }
        match &credentials.certificate {
            Some(certificate) => {
                self.check_certificate(image, announcement.node_id, certificate).map_err(|reason| {
                    format!(
                        "{reason}: use a certificate for both hosts, or the same join_secret on all nodes"
                    )
                })
            }
            None if self.secret.is_set() || self.dialer.uses_tls() => Err(self.credentials_needed()),
            None => Ok(()),
        }
    }

    /// Returns the status of a process that responds as that node at the address, unless it is the announcing one.
    /// Both addresses may lead to the same process, for instance when a name replaces an IP address.
    async fn other_process_at(
        &self,
        address: &PeerAddress,
        announcement: &Announcement,
    ) -> Option<PeerStatus> {
        let me = InitialVoter { id: self.me, directory_id: self.announced.get().directory_id };
        hello::query(&self.dialer, &address.raft, me).await.ok().filter(|response| {
            response.node_id == announcement.node_id
                && response.cluster.as_ref().is_some_and(|cluster| cluster.id == announcement.cluster_id)
                && response.raft != announcement.address.raft
        })
    }
}
