//! The body of a page, which its leader writes and any other node passes on without reading it. Pure.

use bytes::Bytes;
use chronik_admin_types::v1::{Encoding, EncodingError, RecordPage, RecordView};

/// Begins the reply of a leader. No JSON begins with it.
const MARK: u8 = 0;
/// The mark and the page's next offset precede the body.
const HEADER_LEN: usize = 1 + size_of::<i64>();
/// About the bytes that a record needs beside its key and its value.
const RECORD_OVERHEAD: usize = 96;

/// An encoded [`RecordPage`]. `as_ref` returns the body of its response.
pub struct EncodedPage {
    /// The offset to continue at.
    pub next_offset: i64,
    reply: Bytes,
}

impl EncodedPage {
    pub(super) fn new(page: &RecordPage, encoding: Encoding) -> Result<Self, EncodingError> {
        let size = |RecordView { key, value, .. }: &RecordView| {
            RECORD_OVERHEAD + key.iter().chain(value).map(|bytes| bytes.len()).sum::<usize>()
        };
        let mut reply = Vec::with_capacity(1024 + page.records.iter().map(size).sum::<usize>());
        reply.push(MARK);
        reply.extend(page.next_offset.to_be_bytes());
        encoding.encode(page, &mut reply)?;
        Ok(Self { next_offset: page.next_offset, reply: reply.into() })
    }

    /// Returns `None` for a reply of another form.
    pub(super) fn from_reply(reply: &Bytes) -> Option<Self> {
        let next_offset = i64::from_be_bytes(*reply.strip_prefix(&[MARK])?.first_chunk()?);
        Some(Self { next_offset, reply: reply.clone() })
    }

    pub(super) fn into_reply(self) -> Bytes {
        self.reply
    }
}

impl AsRef<[u8]> for EncodedPage {
    fn as_ref(&self) -> &[u8] {
        &self.reply[HEADER_LEN..]
    }
}
