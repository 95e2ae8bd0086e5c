//! The encoding of calls and replies.

use bytes::Bytes;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::Method;

/// A request between nodes, as it is written.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Message {
    /// The request itself.
    pub header: Bytes,
    /// Data that is passed on unchanged, such as record batches.
    pub body: Vec<Bytes>,
}

/// Why a request or a reply cannot be encoded or decoded.
#[derive(Debug, thiserror::Error)]
pub enum CodecError {
    /// The JSON does not fit the type.
    #[error(transparent)]
    Json(#[from] serde_json::Error),
    /// The bytes end before the last field.
    #[error(transparent)]
    Truncated(#[from] bytes::TryGetError),
    /// The message breaks a rule of its call.
    #[error("{0}")]
    Invalid(&'static str),
}

/// A request that one node makes of another. [`json_call!`](crate::json_call) implements it for most requests.
///
/// Nodes of the previous version encode and decode in the same way: every new field needs a default.
pub trait Call: Sized + Send + 'static {
    /// The method, which selects the service that answers.
    const METHOD: Method;
    /// The type of the reply.
    type Reply: Send + 'static;
    /// How the reply is written.
    type ReplyCodec: ReplyCodec<Self::Reply>;

    /// Writes the request.
    fn encode(self) -> Result<Message, CodecError>;
    /// Reads the request.
    fn decode(message: Message) -> Result<Self, CodecError>;
}

/// An encoding of replies of type `T`.
pub trait ReplyCodec<T> {
    /// Writes the reply.
    fn encode(reply: T) -> Result<Bytes, CodecError>;
    /// Reads the reply.
    fn decode(reply: Bytes) -> Result<T, CodecError>;
}

/// The reply is written as JSON.
pub struct Json;

impl<T: Serialize + DeserializeOwned> ReplyCodec<T> for Json {
    fn encode(reply: T) -> Result<Bytes, CodecError> {
        write_json(&reply)
    }

    fn decode(reply: Bytes) -> Result<T, CodecError> {
        read_json(&reply)
    }
}

/// The reply is sent as it is: its bytes, or none for `()`.
pub struct Raw;

impl ReplyCodec<Bytes> for Raw {
    fn encode(reply: Bytes) -> Result<Bytes, CodecError> {
        Ok(reply)
    }

    fn decode(reply: Bytes) -> Result<Bytes, CodecError> {
        Ok(reply)
    }
}

impl ReplyCodec<()> for Raw {
    fn encode((): ()) -> Result<Bytes, CodecError> {
        Ok(Bytes::new())
    }

    fn decode(_: Bytes) -> Result<(), CodecError> {
        Ok(())
    }
}

/// Implements [`Call`] for a request that is written as JSON: `json_call!(Method::Echo, Request => Reply)`. The reply
/// is JSON too, unless a [`ReplyCodec`] follows.
#[macro_export]
macro_rules! json_call {
    ($method:expr, $request:ty => $reply:ty) => {
        $crate::json_call!($method, $request => $reply, $crate::calls::Json);
    };
    ($method:expr, $request:ty => $reply:ty, $codec:ty) => {
        impl $crate::calls::Call for $request {
            const METHOD: $crate::calls::Method = $method;
            type Reply = $reply;
            type ReplyCodec = $codec;

            fn encode(self) -> Result<$crate::calls::Message, $crate::calls::CodecError> {
                Ok($crate::calls::Message { header: $crate::calls::write_json(&self)?, body: Vec::new() })
            }

            fn decode(message: $crate::calls::Message) -> Result<Self, $crate::calls::CodecError> {
                // A request without content may come as an empty header.
                $crate::calls::read_json(if message.header.is_empty() { b"null" } else { &message.header })
            }
        }
    };
}

/// Encodes a value as JSON.
pub fn write_json(value: &impl Serialize) -> Result<Bytes, CodecError> {
    Ok(serde_json::to_vec(value)?.into())
}

/// Decodes a value from JSON.
pub fn read_json<T: DeserializeOwned>(json: &[u8]) -> Result<T, CodecError> {
    Ok(serde_json::from_slice(json)?)
}
