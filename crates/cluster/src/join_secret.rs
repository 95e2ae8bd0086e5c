//! The shared secret with which a node proves that it may join the cluster or change its address.
//!
//! Must never: send the secret. An outdated address may belong to another host by now.

use bytes::Bytes;
use chronik_config::{NodeConfig, settings};
use chronik_raft::transport::announce::Announcement;
use ring::hmac;

/// A node's `join_secret`, if it has one.
#[derive(Clone, Default)]
pub struct JoinSecret(Option<hmac::Key>);

/// A request that a proof is made for.
#[derive(Clone, Copy)]
pub(super) enum Request<'a> {
    Join { registration: &'a [u8] },
    Announce(&'a Announcement),
}

impl JoinSecret {
    /// Returns the secret of a configuration.
    pub fn of(config: &NodeConfig) -> Self {
        config.get(&settings::JOIN_SECRET).map_or_default(|secret| Self::new(secret.reveal()))
    }

    pub(super) fn new(secret: &str) -> Self {
        Self(Some(hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes())))
    }

    pub(super) fn is_set(&self) -> bool {
        self.0.is_some()
    }

    /// Returns the proof for a request; empty without a secret.
    pub(super) fn prove(&self, request: Request<'_>) -> Bytes {
        let sign = |key| Bytes::copy_from_slice(hmac::sign(key, &request.message()).as_ref());
        self.0.as_ref().map_or_default(sign)
    }

    /// Whether the proof was made for this request with this secret.
    pub(super) fn verifies(&self, request: Request<'_>, proof: &[u8]) -> bool {
        self.0.as_ref().is_some_and(|key| hmac::verify(key, &request.message(), proof).is_ok())
    }
}

impl Request<'_> {
    fn message(self) -> Vec<u8> {
        match self {
            Self::Join { registration } => [b"join ", registration].concat(),
            Self::Announce(Announcement { cluster_id, node_id, directory_id, address }) => {
                format!("announce {cluster_id} {node_id} {directory_id} {address}").into_bytes()
            }
        }
    }
}
