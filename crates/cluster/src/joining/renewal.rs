//! A member that has lost acknowledged writes requests a new incarnation. It has no usable metadata, so it sends a
//! join request, as a new node does.

use std::collections::BTreeSet;

use chronik_metadata::{Command, Renewal};
use chronik_raft::transport::hello::{self, Verdict};
use chronik_util::retry::Backoff;

use super::{Entry, JOIN_PAUSE, JoinError, JoiningNode};
use crate::identity::Identity;
use crate::join_secret::Request;
use crate::metadata_log::encode;

impl JoiningNode {
    /// Repeats the request to the nodes at these Raft `addresses`, and to those in DNS, until one of them gives a final
    /// response. The new identity is not stored yet.
    pub async fn renew(
        &self,
        identity: &Identity,
        renewal: Renewal,
        addresses: &BTreeSet<String>,
    ) -> Result<Entry, JoinError> {
        let (mut replaces, mut renewal) = (identity.metadata_replica().incarnation, renewal);
        let mut backoff = Backoff::fixed(JOIN_PAUSE);
        loop {
            for (number, (dialer, address)) in (0..).zip(self.targets(addresses).await) {
                let (id, directory_id) = (self.id, self.directory_id);
                let request = encode(&Command::RenewBroker { id, directory_id, replaces, renewal });
                let proof = self.secret.prove(Request::Join { registration: &request });
                match hello::join(&dialer, &address, request, &identity.cluster_id, proof).await {
                    Ok(Verdict::Joined(joined)) => {
                        let identity = identity.renewed(renewal, joined.incarnation);
                        return Ok(Entry { identity, members: joined.members });
                    }
                    Ok(Verdict::Refused(reason)) => {
                        return Err(JoinError::Refused {
                            cluster: identity.cluster_id.clone(),
                            node: id,
                            reason,
                        });
                    }
                    // Either a response was lost, or the data directory is older than an earlier renewal.
                    Ok(Verdict::OtherIncarnation(present)) => (replaces, renewal) = (present, Renewal::All),
                    Ok(Verdict::Later(reason)) => self.wait_reasons.log_once(number, &reason),
                    Err(e) => self.wait_reasons.log_once(number, &format!("no response from {address}: {e}")),
                }
            }
            backoff.pause().await;
        }
    }
}
