//! The request by which a member tells another one where it listens.
//!
//! Must never: decide whether the address is accepted. That is for the layer above.

use std::time::Duration;

use bytes::Bytes;
use chronik_tls::Certificate;
use tonic::Status;
use uuid::Uuid;

use super::hello::{HelloError, client, within};
use super::wire::announce_reply::Outcome;
use super::{Dialer, PeerAddress, wire};

/// The receiver first checks the node's previous address, which may not respond.
const TIMEOUT: Duration = Duration::from_secs(5);

/// What a node presents to prove that it may join or change its address.
#[derive(Debug, Clone, Default)]
pub struct Credentials {
    /// Its certificate, if it uses TLS.
    pub certificate: Option<Certificate>,
    /// A MAC of the request under the join secret; empty if the node has no secret.
    pub proof: Bytes,
    /// The Raft address that its join request states, if any.
    pub raft: Option<String>,
    /// The settings that its join request states for the cluster's policy; empty if it states none.
    pub policy: Bytes,
}

/// A member's statement of where it listens.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Announcement {
    /// The cluster that its data directory belongs to.
    pub cluster_id: String,
    /// Its broker id.
    pub node_id: i32,
    /// Its data directory.
    pub directory_id: Uuid,
    /// Its advertised addresses.
    pub address: PeerAddress,
}

/// The response to an [`Announcement`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AnnounceOutcome {
    /// The receiver uses the address. Contains the Raft addresses of the nodes that it knows.
    Accepted(Vec<String>),
    /// The receiver does not use the address, for this reason. The sender may retry.
    Rejected(String),
    /// Another process is running as this node.
    Duplicate(String),
    /// The cluster has retired the sender's data directory.
    Retired(String),
}

/// Sends an announcement to the Raft port at `address`. Returns the id of the node there, and its response.
pub async fn announce(
    dialer: &Dialer,
    address: &str,
    announcement: &Announcement,
    proof: Bytes,
) -> Result<(i32, AnnounceOutcome), HelloError> {
    let Announcement { cluster_id, node_id, directory_id, address: PeerAddress { raft, wal } } =
        announcement.clone();
    let (node_id, directory_id) = (node_id as u32, directory_id.to_string());
    let request = wire::AnnounceRequest { cluster_id, node_id, directory_id, raft, wal, proof };
    let mut client = client(dialer, address).await?;
    let reply = within(TIMEOUT, async { Ok(client.announce(request).await?.into_inner()) }).await?;
    let outcome = match reply.outcome {
        Some(Outcome::Accepted(known)) => AnnounceOutcome::Accepted(known.raft),
        Some(Outcome::Rejected(reason)) => AnnounceOutcome::Rejected(reason),
        Some(Outcome::Duplicate(reason)) => AnnounceOutcome::Duplicate(reason),
        Some(Outcome::Retired(reason)) => AnnounceOutcome::Retired(reason),
        None => return Err(HelloError::NoResponse("unknown response type".into())),
    };
    Ok((reply.node_id as i32, outcome))
}

impl TryFrom<wire::AnnounceRequest> for Announcement {
    type Error = Status;

    fn try_from(request: wire::AnnounceRequest) -> Result<Self, Status> {
        let wire::AnnounceRequest { cluster_id, node_id, directory_id, raft, wal, .. } = request;
        let is_address = |text: &str| text.parse::<chronik_util::HostPort>().is_ok();
        match (u8::try_from(node_id), directory_id.parse()) {
            (Ok(id @ 1..), Ok(directory_id)) if is_address(&raft) && is_address(&wal) => {
                Ok(Self { cluster_id, node_id: id.into(), directory_id, address: PeerAddress { raft, wal } })
            }
            _ => Err(Status::invalid_argument("the node id, the directory id or an address is not valid")),
        }
    }
}

impl From<AnnounceOutcome> for Outcome {
    fn from(outcome: AnnounceOutcome) -> Self {
        match outcome {
            AnnounceOutcome::Accepted(raft) => Self::Accepted(wire::KnownAddresses { raft }),
            AnnounceOutcome::Rejected(reason) => Self::Rejected(reason),
            AnnounceOutcome::Duplicate(reason) => Self::Duplicate(reason),
            AnnounceOutcome::Retired(reason) => Self::Retired(reason),
        }
    }
}
