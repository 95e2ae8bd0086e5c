//! Separates the schema id of a key or value from its payload.

use bytes::Bytes;
pub(crate) use chronik_formats::wire::{Field, SchemaId, split_id};
use chronik_log::RecordHeader;

/// Returns the value of the header that may name the schema of a key or value.
pub(crate) fn header(field: Field, headers: &[RecordHeader]) -> Option<&[u8]> {
    headers.iter().rfind(|one| *one.key == *field.header_name().as_bytes())?.value.as_deref()
}

/// A key or value without its schema id.
#[derive(Clone)]
pub(crate) struct Framed {
    /// `None` if the bytes name no schema, and so are all payload.
    pub id: Option<SchemaId>,
    /// What follows the id in the header, if the id is in a header.
    pub header_rest: Option<Bytes>,
    pub payload: Bytes,
}

pub(crate) fn unframe(bytes: &[u8], header: Option<&[u8]>) -> Framed {
    let copy = Bytes::copy_from_slice;
    if let Some((id, rest)) = header.and_then(split_id) {
        return Framed { id: Some(id), header_rest: Some(copy(rest)), payload: copy(bytes) };
    }
    let (id, payload) = split_id(bytes).unzip();
    Framed { id, header_rest: None, payload: copy(payload.unwrap_or(bytes)) }
}
