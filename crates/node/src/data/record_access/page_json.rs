//! The JSON of a page, which its leader writes and any other node passes on without reading it. Pure.

use bytes::Bytes;
use chronik_admin_types::v1::RecordPage;

/// Begins the reply of a leader. No JSON begins with it.
const MARK: u8 = 0;
/// The mark and the page's next offset precede the JSON.
const HEADER_LEN: usize = 1 + size_of::<i64>();

/// An encoded [`RecordPage`]. `as_ref` returns its JSON.
pub struct PageJson {
    /// The offset to continue at.
    pub next_offset: i64,
    reply: Bytes,
}

impl PageJson {
    pub(super) fn new(page: &RecordPage) -> serde_json::Result<Self> {
        let mut reply = vec![MARK];
        reply.extend(page.next_offset.to_be_bytes());
        serde_json::to_writer(&mut reply, page)?;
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

impl AsRef<[u8]> for PageJson {
    fn as_ref(&self) -> &[u8] {
        &self.reply[HEADER_LEN..]
    }
}
