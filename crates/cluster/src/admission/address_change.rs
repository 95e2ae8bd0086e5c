//! Decides whether this node accepts the address that another member announces.
//!
//! Must never: follow a node to a new address while a process with its id still responds at the previous one.

use chronik_metadata::MetadataImage;
use chronik_raft::transport::announce::{AnnounceOutcome, Announcement, Credentials};
use chronik_raft::transport::hello::{self, InitialVoter};
use chronik_raft::transport::{PeerAddress, Standing};
use tracing::info;

use super::{JoinAdmission, standing};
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
                if self.is_running_at(&previous, &announcement).await {
                    return AnnounceOutcome::Duplicate(format!(
                        "node {node} is running at {}: stop it before you start its data directory at another \
                         address; to add a node, use an empty data directory and another node_id",
                        previous.raft
                    ));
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

    /// Whether a process other than the announcing one responds as that node at the address. Both addresses may lead
    /// to the same process, for instance when a name replaces an IP address.
    async fn is_running_at(&self, address: &PeerAddress, announcement: &Announcement) -> bool {
        let me = InitialVoter { id: self.me, directory_id: self.announced.get().directory_id };
        hello::query(&self.dialer, &address.raft, me).await.is_ok_and(|response| {
            response.node_id == announcement.node_id
                && response.cluster.is_some_and(|cluster| cluster.id == announcement.cluster_id)
                && response.raft != announcement.address.raft
        })
    }
}
