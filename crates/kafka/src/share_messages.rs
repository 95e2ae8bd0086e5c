//! `ShareFetch` and `ShareAcknowledge` in versions 1 and 2.
//!
//! The handlers use the structs of version 1. Version 2 adds a few bytes at one place of a message, so each type here is the
//! library's message and those fields. Decoding consumes the whole buffer.

use anyhow::Result;
use bytes::{Bytes, BytesMut};
use kafka_protocol::{
    messages::{ShareAcknowledgeRequest, ShareAcknowledgeResponse, ShareFetchRequest, ShareFetchResponse},
    protocol::{
        Decodable, Encodable, HeaderVersion, Message, Request, VersionRange,
        buf::{ByteBuf, ByteBufMut},
    },
};

use crate::schema::{Malformed, Reader};

/// Chronik's tagged field in `DescribeShareGroupOffsets`. An empty one in a request for a single group requests the whole
/// state of each partition, which the response has in the same field of the partition. Kafka ignores it.
pub const SHARE_STATE_TAG: i32 = 20_000;

/// The version that the library has.
const BASE: i16 = 1;

/// A `ShareFetch` request.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ShareFetch {
    /// The fields of version 1.
    pub base: ShareFetchRequest,
    /// 0 to acquire whole batches, 1 to keep the record limit exactly (KIP-1206).
    pub acquire_mode: i8,
    /// Whether the request renews locks, and acquires nothing (KIP-1222).
    pub is_renew_ack: bool,
}

/// A `ShareFetch` response.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ShareFetchReply {
    /// The fields of both versions.
    pub base: ShareFetchResponse,
}

/// A `ShareAcknowledge` request.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ShareAcknowledge {
    /// The fields of version 1.
    pub base: ShareAcknowledgeRequest,
    /// Whether the request renews locks.
    pub is_renew_ack: bool,
}

/// A `ShareAcknowledge` response.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ShareAcknowledgeReply {
    /// The fields of version 1.
    pub base: ShareAcknowledgeResponse,
    /// How long a renewed lock lasts.
    pub acquisition_lock_timeout_ms: i32,
}

/// What precedes the added fields: some bytes, some strings, and some more bytes.
#[derive(Clone, Copy)]
struct Prefix(u64, usize, u64);

impl Prefix {
    fn split(self, body: &[u8]) -> Result<(&[u8], &[u8]), Malformed> {
        const FIELD: &str = "the first fields";
        let mut reader = Reader::new(body);
        reader.skip(FIELD, self.0)?;
        for _ in 0..self.1 {
            let length = reader.compact_length(FIELD)?;
            reader.skip(FIELD, length.unwrap_or(0))?;
        }
        reader.skip(FIELD, self.2)?;
        Ok(body.split_at(body.len() - reader.left()))
    }

    fn encode(
        self,
        base: &impl Encodable,
        added: &[u8],
        buf: &mut impl ByteBufMut,
        version: i16,
    ) -> Result<()> {
        if version == BASE {
            return base.encode(buf, BASE);
        }
        let mut body = BytesMut::new();
        base.encode(&mut body, BASE)?;
        let (head, tail) = self.split(&body)?;
        for part in [head, added, tail] {
            buf.put_slice(part);
        }
        Ok(())
    }

    fn decode<M: Decodable, const N: usize>(
        self,
        buf: &mut impl ByteBuf,
        version: i16,
    ) -> Result<(M, [u8; N])> {
        if version == BASE || N == 0 {
            return Ok((M::decode(buf, BASE)?, [0; N]));
        }
        let body = buf.copy_to_bytes(buf.remaining());
        let (head, tail) = self.split(&body)?;
        let truncated =
            Malformed::Truncated { field: "the fields of version 2", needed: N as u64, left: tail.len() };
        let (added, tail) = tail.split_first_chunk().ok_or(truncated)?;
        Ok((M::decode(&mut Bytes::from([head, tail].concat()), BASE)?, *added))
    }
}

/// Implements the library's traits from the header version, the prefix, the size of the added fields, and the conversions to
/// and from their bytes.
macro_rules! message {
    ($type:ty, $header:literal, $prefix:expr, $size:literal, $to_bytes:expr, $from_bytes:expr) => {
        impl Message for $type {
            const VERSIONS: VersionRange = VersionRange { min: BASE, max: 2 };
            const DEPRECATED_VERSIONS: Option<VersionRange> = None;
        }

        impl HeaderVersion for $type {
            fn header_version(_: i16) -> i16 {
                $header
            }
        }

        impl Encodable for $type {
            fn encode<B: ByteBufMut>(&self, buf: &mut B, version: i16) -> Result<()> {
                let to_bytes: fn(&Self) -> [u8; $size] = $to_bytes;
                $prefix.encode(&self.base, &to_bytes(self), buf, version)
            }

            fn compute_size(&self, version: i16) -> Result<usize> {
                Ok(self.base.compute_size(BASE)? + usize::from(version > BASE) * size_of::<[u8; $size]>())
            }
        }

        impl Decodable for $type {
            fn decode<B: ByteBuf>(buf: &mut B, version: i16) -> Result<Self> {
                $prefix.decode::<_, $size>(buf, version).map($from_bytes)
            }
        }
    };
}

message!(
    ShareFetch,
    2,
    Prefix(0, 2, 24),
    2,
    |request| [request.acquire_mode as u8, u8::from(request.is_renew_ack)],
    |(base, [mode, renews])| Self { base, acquire_mode: mode as i8, is_renew_ack: renews != 0 }
);
message!(ShareFetchReply, 1, Prefix(0, 0, 0), 0, |_| [], |(base, [])| Self { base });
message!(ShareAcknowledge, 2, Prefix(0, 2, 4), 1, |request| [u8::from(request.is_renew_ack)], |(
    base,
    [renews],
)| Self {
    base,
    is_renew_ack: renews != 0
});
message!(
    ShareAcknowledgeReply,
    1,
    Prefix(6, 1, 0),
    4,
    |reply| reply.acquisition_lock_timeout_ms.to_be_bytes(),
    |(base, timeout)| Self { base, acquisition_lock_timeout_ms: i32::from_be_bytes(timeout) }
);

impl Request for ShareFetch {
    const KEY: i16 = ShareFetchRequest::KEY;
    type Response = ShareFetchReply;
}

impl Request for ShareAcknowledge {
    const KEY: i16 = ShareAcknowledgeRequest::KEY;
    type Response = ShareAcknowledgeReply;
}
