//! Why a call failed.
//!
//! Must never: change a text in this module. Errors travel as text, and released nodes compare it.

use serde::{Deserialize, Serialize};

use chronik_metadata::BrokerId;
use chronik_raft::transport::LinkError;

const NOT_LEADER: &str = "its leader has changed";
const LEADER_MOVED: &str = "a partition has just changed its leader: try again";
const NO_HANDLER: &str = "no handler for method";
/// Part of serde's message.
const UNKNOWN_VARIANT: &str = "unknown variant";

/// An error that the called node reports. Its encoding is its text, which only this type interprets.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub enum PeerError {
    /// The node does not lead the partition, and has changed nothing.
    #[error("{}", NOT_LEADER)]
    NotLeader,
    /// Like `NotLeader`, in the response to an undeletion.
    #[error("{}", LEADER_MOVED)]
    LeaderMoved,
    /// The node is starting, or its version lacks the method.
    #[error("{0}")]
    NoHandler(String),
    /// The node's version has the method, but lacks this kind of request.
    #[error("{0}")]
    UnknownRequest(String),
    /// Any other failure, including that of a relay. The request may have been carried out.
    #[error("{0}")]
    Other(String),
}

impl PeerError {
    pub(super) fn no_handler(method: u32) -> Self {
        Self::NoHandler(format!("{NO_HANDLER} {method}: the node is starting or runs an older version"))
    }
}

impl From<String> for PeerError {
    fn from(text: String) -> Self {
        match text.as_str() {
            NOT_LEADER => Self::NotLeader,
            LEADER_MOVED => Self::LeaderMoved,
            // A relay puts its own words first.
            _ if text.contains(NO_HANDLER) => Self::NoHandler(text),
            _ if text.contains(UNKNOWN_VARIANT) => Self::UnknownRequest(text),
            _ => Self::Other(text),
        }
    }
}

impl From<&str> for PeerError {
    fn from(text: &str) -> Self {
        text.to_owned().into()
    }
}

impl From<PeerError> for String {
    fn from(error: PeerError) -> Self {
        error.to_string()
    }
}

/// Why a call has no response.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CallError {
    /// No live node claims to lead the partition, so nothing was sent.
    #[error("the partition has no leader")]
    NoLeader,
    /// There is no stream to the node, so nothing was sent.
    #[error("node {0} is not connected")]
    Unreachable(BrokerId),
    /// The stream broke or fell silent. The request may have been carried out.
    #[error("the connection to node {0} broke before it responded")]
    Interrupted(BrokerId),
    /// The request may have been carried out, or may still be.
    #[error("node {0} did not respond in time")]
    TimedOut(BrokerId),
    /// The node's response lacks this partition. The request may have been carried out.
    #[error("node {0} did not confirm that it leads the partition")]
    Omitted(BrokerId),
    /// The node responded with an error.
    #[error("node {0} rejected the request: {1}")]
    Peer(BrokerId, PeerError),
    /// The request cannot be encoded, or the response cannot be decoded.
    #[error("cannot encode or decode the call: {0}")]
    Malformed(String),
}

impl CallError {
    /// Whether the request may be sent again. After an unknown outcome, only an idempotent one may.
    pub(super) fn allows_retry(&self, is_idempotent: bool) -> bool {
        match self {
            Self::NoLeader
            | Self::Unreachable(_)
            | Self::Peer(_, PeerError::NotLeader | PeerError::LeaderMoved | PeerError::NoHandler(_)) => true,
            Self::Interrupted(_)
            | Self::TimedOut(_)
            | Self::Omitted(_)
            | Self::Peer(_, PeerError::Other(_)) => is_idempotent,
            Self::Peer(_, PeerError::UnknownRequest(_)) | Self::Malformed(_) => false,
        }
    }
}

impl From<LinkError> for CallError {
    fn from(error: LinkError) -> Self {
        match error {
            LinkError::Down(node) => Self::Unreachable(node),
            LinkError::Broken(node) | LinkError::Silent(node) => Self::Interrupted(node),
            LinkError::Refused(node, text) => Self::Peer(node, text.into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_texts_of_released_nodes_are_decoded_and_sent_unchanged() {
        let no_handler = "no handler for method 70: the node is starting or runs an older version";
        let relayed =
            "node 3 rejected the request: a malformed call: unknown variant `Unread`, expected `List`";
        for (text, error) in [
            ("its leader has changed", PeerError::NotLeader),
            ("a partition has just changed its leader: try again", PeerError::LeaderMoved),
            (no_handler, PeerError::no_handler(70)),
            (relayed, PeerError::UnknownRequest(relayed.into())),
            ("its link was deleted", PeerError::Other("its link was deleted".into())),
        ] {
            let json = serde_json::to_string(text).unwrap();
            assert_eq!(serde_json::from_str::<PeerError>(&json).unwrap(), error);
            assert_eq!(serde_json::to_string(&error).unwrap(), json);
        }
    }
}
