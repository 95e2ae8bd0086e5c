//! The body of a page, which its leader writes and any other node passes on without reading it. Pure.

use bytes::{Buf, Bytes};
use chronik_admin_types::v1::{Encoding, EncodingError, RecordPage, RecordView};

/// Begins the reply of a leader. No JSON begins with it.
const MARK: u8 = 0;
/// The mark, the page's next offset and its scanned bytes precede the body.
const HEADER_LEN: usize = 1 + size_of::<i64>() + size_of::<u64>();
/// About the bytes that a record needs beside its key and its value.
const RECORD_OVERHEAD: usize = 96;

/// An encoded [`RecordPage`]. `as_ref` returns the body of its response.
pub struct EncodedPage {
    /// The offset to continue at.
    pub next_offset: i64,
    /// The bytes of the batches that were examined, as stored.
    pub scanned_bytes: u64,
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
        reply.extend(page.scanned_bytes.to_be_bytes());
        encoding.encode(page, &mut reply)?;
        Ok(Self { next_offset: page.next_offset, scanned_bytes: page.scanned_bytes, reply: reply.into() })
    }

    /// Returns `None` for a reply of another form.
    pub(super) fn from_reply(reply: &Bytes) -> Option<Self> {
        let mut header = reply.strip_prefix(&[MARK])?;
        Some(Self {
            next_offset: header.try_get_i64().ok()?,
            scanned_bytes: header.try_get_u64().ok()?,
            reply: reply.clone(),
        })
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
