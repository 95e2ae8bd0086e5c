//! Probes the addresses of a node before it is invited.
//!
//! Normally nothing responds, because the node has not started yet. If another node responds, the address is
//! wrong, and the invitation is rejected while the operator can still correct it. Any other responder, such
//! as a load balancer, may be temporary and only produces a warning.
//!
//! Must never: be relied on for the cluster's safety. A different process may hold the address a moment
//! later.

use anyhow::anyhow;
use chronik_util::HostPort;

use chronik_metadata::{BrokerId, Endpoints};
use chronik_raft::transport::Dialer;
use chronik_raft::transport::hello::{self, HelloError, InitialVoter, PeerStatus};

/// A node that is to be invited.
pub struct InvitedNode<'a> {
    /// Its id.
    pub id: BrokerId,
    /// The cluster that invites it.
    pub cluster: &'a str,
    /// The addresses that the node will have.
    pub endpoints: &'a Endpoints,
}

impl InvitedNode<'_> {
    /// Sends a hello to the node's addresses as `me`, using `dialer`. Returns a warning for the operator, if
    /// any.
    ///
    /// # Errors
    /// Which other node, or node of another cluster, answers at one of the addresses.
    pub async fn probe(&self, dialer: &Dialer, me: InitialVoter) -> anyhow::Result<Option<String>> {
        let Endpoints { raft, wal, .. } = self.endpoints;
        let (at_raft, at_wal) = (raft.to_string(), wal.to_string());
        let (by_raft, by_wal) =
            tokio::join!(hello::query(dialer, &at_raft, me), hello::query(dialer, &at_wal, me));
        let (by_raft, by_wal) = (self.judge(raft, by_raft)?, self.judge(wal, by_wal)?);
        Ok(by_raft.or(by_wal))
    }

    fn judge(
        &self,
        address: &HostPort,
        response: Result<PeerStatus, HelloError>,
    ) -> anyhow::Result<Option<String>> {
        let Self { id, cluster: ours, .. } = self;
        match response {
            Ok(PeerStatus { node_id, .. }) if node_id != *id => {
                Err(anyhow!("node {node_id} answers at {address}, not node {id}"))
            }
            Ok(PeerStatus { cluster: Some(theirs), .. }) if theirs.id != *ours => {
                Err(anyhow!("node {id} at {address} belongs to cluster {}, not to cluster {ours}", theirs.id))
            }
            Ok(_) | Err(HelloError::NoConnection(_)) => Ok(None),
            Err(HelloError::NoResponse(e)) => Ok(Some(format!(
                "something answers at {address} already; make sure that it is node {id}: {e}"
            ))),
        }
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;
    use chronik_raft::transport::hello::Cluster;
    use chronik_util::VersionRange;

    #[test]
    fn another_node_at_the_address_is_a_mistake_and_anything_else_is_reported() {
        let address = HostPort::new("host4", 5001);
        let endpoints = Endpoints {
            kafka: address.clone(),
            wal: address.clone(),
            raft: address.clone(),
            admin: address.clone(),
        };
        let invited_node = InvitedNode { id: 4, cluster: "c", endpoints: &endpoints };
        let node = |node_id, cluster: Option<&str>| {
            let (founders, formed, founding_level) = (Vec::new(), true, 1);
            let cluster = cluster.map(|id| Cluster { id: id.into(), founders, formed, founding_level });
            let (directory_id, levels) = (Uuid::nil(), VersionRange::only(1));
            invited_node.judge(
                &address,
                Ok(PeerStatus {
                    node_id,
                    directory_id,
                    levels,
                    cluster,
                    metadata: (0, 0),
                    awaits_renewal: false,
                    is_marked: false,
                    raft: String::new(),
                }),
            )
        };
        assert_eq!(node(4, None).unwrap(), None, "it was started early");
        assert_eq!(node(4, Some("c")).unwrap(), None, "it is a member already");
        assert_eq!(node(2, Some("c")).unwrap_err().to_string(), "node 2 answers at host4:5001, not node 4");
        assert!(node(4, Some("other")).unwrap_err().to_string().contains("belongs to cluster other"));

        let unreachable =
            invited_node.judge(&address, Err(HelloError::NoConnection("Connection refused".into())));
        assert_eq!(unreachable.unwrap(), None);
        let stranger = invited_node
            .judge(&address, Err(HelloError::NoResponse("access denied".into())))
            .unwrap()
            .unwrap();
        assert!(stranger.contains("something answers at host4:5001") && stranger.ends_with("access denied"));
    }
}
