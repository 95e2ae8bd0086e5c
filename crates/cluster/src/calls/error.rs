//! Why a call failed.
//!
//! A peer's error travels as text. Only `PeerError`'s `Display` writes that text, and only [`PeerError::decode`] reads
//! it.
//!
//! Must never: change a marker. Released nodes send and compare them.

use std::fmt::Display;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::CodecError;
use chronik_metadata::BrokerId;
use chronik_raft::transport::LinkError;

const NOT_LEADER: &str = "its leader has changed";
const LEADER_MOVED: &str = "a partition has just changed its leader: try again";
const NO_HANDLER: &str = "no handler for method ";
const MALFORMED: &str = "a malformed call: ";
/// Separates a node from its error. A relay passes the error on in that form.
const REJECTED: &str = " rejected the request: ";

/// An error that a handler returns, and that the called node reports.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PeerError {
    /// The node does not lead the partition, and has changed nothing.
    #[error("{NOT_LEADER}")]
    NotLeader,
    /// Like `NotLeader`, in the response to an undeletion.
    #[error("{LEADER_MOVED}")]
    LeaderMoved,
    /// The node is starting, or its version lacks this method.
    #[error("{NO_HANDLER}{0}: the node is starting or runs an older version")]
    NoHandler(u32),
    /// The node cannot decode the request, usually because its version lacks this kind of request.
    #[error("{MALFORMED}{0}")]
    Malformed(String),
    /// The node has relayed the request to this node, which reports the error.
    #[error("node {0}{REJECTED}{1}")]
    Relayed(BrokerId, Box<Self>),
    /// Any other failure. The request may have been carried out.
    #[error("{0}")]
    Other(String),
}

impl PeerError {
    /// A failure that callers only show.
    pub fn other(cause: impl Display) -> Self {
        Self::Other(cause.to_string())
    }

    /// Reads what a node has sent. A marker counts only at the start, because the rest may quote any name.
    fn decode(text: &str) -> Self {
        let direct = |text: &str| match text {
            NOT_LEADER => Self::NotLeader,
            LEADER_MOVED => Self::LeaderMoved,
            _ if let Some(cause) = text.strip_prefix(MALFORMED) => Self::Malformed(cause.to_owned()),
            _ => {
                let method =
                    text.strip_prefix(NO_HANDLER).and_then(|rest| rest.split_once(':')?.0.parse().ok());
                method.map_or_else(|| Self::other(text), Self::NoHandler)
            }
        };
        let relayed = text.strip_prefix("node ").and_then(|rest| rest.split_once(REJECTED));
        relayed
            .and_then(|(node, cause)| Some(Self::Relayed(node.parse().ok()?, direct(cause).into())))
            .unwrap_or_else(|| direct(text))
    }

    fn allows_retry(&self, is_idempotent: bool) -> bool {
        match self {
            Self::NotLeader | Self::LeaderMoved | Self::NoHandler(_) => true,
            Self::Malformed(_) => false,
            Self::Relayed(_, error) => error.allows_retry(is_idempotent),
            Self::Other(_) => is_idempotent,
        }
    }
}

impl From<&str> for PeerError {
    fn from(cause: &str) -> Self {
        Self::other(cause)
    }
}

impl From<anyhow::Error> for PeerError {
    fn from(cause: anyhow::Error) -> Self {
        Self::other(cause)
    }
}

impl Serialize for PeerError {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for PeerError {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer).map(|text| Self::decode(&text))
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
    #[error("node {0}{REJECTED}{1}")]
    Peer(BrokerId, PeerError),
    /// The request cannot be encoded, or the response cannot be decoded.
    #[error("cannot encode or decode the call: {0}")]
    Malformed(String),
}

impl CallError {
    /// Whether the request may be sent again. After an unknown outcome, only an idempotent one may.
    pub(super) fn allows_retry(&self, is_idempotent: bool) -> bool {
        match self {
            Self::NoLeader | Self::Unreachable(_) => true,
            Self::Interrupted(_) | Self::TimedOut(_) | Self::Omitted(_) => is_idempotent,
            Self::Peer(_, error) => error.allows_retry(is_idempotent),
            Self::Malformed(_) => false,
        }
    }
}

impl From<CodecError> for CallError {
    fn from(error: CodecError) -> Self {
        Self::Malformed(error.to_string())
    }
}

impl From<LinkError> for CallError {
    fn from(error: LinkError) -> Self {
        match error {
            LinkError::Down(node) => Self::Unreachable(node),
            LinkError::Broken(node) | LinkError::Silent(node) => Self::Interrupted(node),
            LinkError::Refused(node, text) => Self::Peer(node, PeerError::decode(&text)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_texts_of_version_2_6_are_decoded_and_sent_unchanged() {
        // That version finds "no handler for method" and "unknown variant" anywhere in a text.
        let no_handler = "no handler for method 70: the node is starting or runs an older version";
        let unknown = "a malformed call: unknown variant `Unread`, expected `List`";
        let malformed = PeerError::Malformed("unknown variant `Unread`, expected `List`".into());
        let broken = "the connection to node 3 broke before it responded";
        for (text, error, retries) in [
            ("its leader has changed", PeerError::NotLeader, [true, true]),
            ("a partition has just changed its leader: try again", PeerError::LeaderMoved, [true, true]),
            (no_handler, PeerError::NoHandler(70), [true, true]),
            (unknown, malformed, [false, false]),
            ("its link was deleted", PeerError::other("its link was deleted"), [false, true]),
            (broken, PeerError::other(CallError::Interrupted(3)), [false, true]),
        ] {
            let relayed = format!("node 3 rejected the request: {text}");
            for (text, error) in [(text, error.clone()), (&relayed, PeerError::Relayed(3, error.into()))] {
                let json = serde_json::to_string(text).unwrap();
                assert_eq!(serde_json::from_str::<PeerError>(&json).unwrap(), error);
                assert_eq!(serde_json::to_string(&error).unwrap(), json);
                let received = CallError::from(LinkError::Refused(2, text.into()));
                assert_eq!([false, true].map(|is_idempotent| received.allows_retry(is_idempotent)), retries);
                assert_eq!(received, CallError::Peer(2, error));
            }
        }
    }

    #[test]
    fn a_marker_in_a_quoted_name_has_no_effect() {
        for name in ["no handler for method 1: x", "unknown variant", "a malformed call: x", NOT_LEADER] {
            for text in [format!("group {name}"), format!("node x rejected the request: {name}")] {
                assert_eq!(PeerError::decode(&text), PeerError::Other(text));
            }
        }
    }
}
