//! Checks every length in a request body before the body is decoded.
//!
//! A decoded element takes far more memory than it does on the wire, and `kafka-protocol` does not limit their
//! number. Therefore nothing is decoded before
//! [`Schema::check`] has walked every announced element and every byte of every string. The walk goes no
//! deeper than the schema, which is constant. It checks lengths only: nulls and values are left to the
//! decoder and the handlers.
//!
//! The check rejects what could do harm, but nothing that Kafka accepts: bytes after the last field, a tagged
//! field with a wrong length, text that is not UTF-8. Clients send all of these, and Kafka serves them.

// The tables are easier to read without rustfmt's line breaks.
#[rustfmt::skip]
pub(crate) mod admin;
#[rustfmt::skip]
mod client;
#[rustfmt::skip]
pub(crate) mod cluster;
#[rustfmt::skip]
pub(crate) mod data;
#[rustfmt::skip]
pub(crate) mod groups;
#[rustfmt::skip]
pub(crate) mod login;
#[rustfmt::skip]
pub(crate) mod newer;
#[rustfmt::skip]
pub(crate) mod quotas;
mod reader;
#[rustfmt::skip]
pub(crate) mod responses;
#[rustfmt::skip]
pub(crate) mod share;
#[rustfmt::skip]
pub(crate) mod streams;
#[rustfmt::skip]
pub(crate) mod telemetry;
#[rustfmt::skip]
pub(crate) mod transactions;
pub(crate) mod topic_id;
mod transcode;

#[cfg(test)]
mod tests;

use bytes::{Bytes, BytesMut};

pub use client::check_response;
pub(crate) use reader::Reader;

use crate::Unsupported;

/// Why bytes are not a valid request. The connection that sent them is closed.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum Malformed {
    /// The frame ends inside a field.
    #[error("frame ends inside {field}: {needed} bytes announced or needed, {left} left")]
    Truncated {
        /// The field, as Kafka's message definitions name it.
        field: &'static str,
        /// Bytes that the field needs, or elements that it announces (each needs a byte or more).
        needed: u64,
        /// Bytes that were left.
        left: usize,
    },
    /// A length below -1, or a variable-length integer of more than five bytes.
    #[error("{field} has an invalid length")]
    BadLength {
        /// The field.
        field: &'static str,
    },
    /// A string that Kafka does not read either, although a compact length can announce it.
    #[error("{field} has {length} bytes; a string may have {MAX_STRING_BYTES}")]
    StringTooLong {
        /// The field.
        field: &'static str,
        /// Its length in bytes.
        length: u64,
    },
    /// More array elements than one request may have.
    #[error("more than {limit} array elements in one request")]
    TooManyElements {
        /// The limit.
        limit: u32,
    },
    /// An API or version that is not served. The client can know that from `ApiVersions`.
    #[error("{0} is not supported")]
    NotServed(Unsupported),
    /// The lengths are right, but the decoder rejects the content, such as a null where none is allowed.
    #[error("not a valid request body: {0}")]
    Body(String),
    /// The check stopped before the end of the request, which may be valid.
    #[error("the check of the request did not finish")]
    NotChecked,
}

/// The most array elements and unknown tagged fields in one request. Each of them takes more memory when
/// decoded than on the wire. A request with 100,000 partitions is within the limit.
pub(crate) const MAX_ELEMENTS: u32 = 1 << 18;

/// The longest string in a request.
pub(crate) const MAX_STRING_BYTES: u64 = i16::MAX as u64;

/// A message's fields over all its versions.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Schema {
    flexible_since: i16,
    pub(crate) fields: &'static [Field],
}

/// A field that is present in versions `min..=max`. Optional fields have a tag (KIP-482).
#[derive(Debug, Clone, Copy)]
pub(crate) struct Field {
    pub(crate) name: &'static str,
    pub(crate) min: i16,
    pub(crate) max: i16,
    pub(crate) tag: Option<u32>,
    pub(crate) kind: Kind,
    /// The encoded value that [`Schema::transcode`] writes for a version that lacks the field.
    default: &'static [u8],
    /// Writes the field that versions without this one have in its place, from this field's encoded value.
    converted: Option<fn(&[u8], &mut BytesMut)>,
}

impl Field {
    const fn or(self, default: &'static [u8]) -> Self {
        Self { default, ..self }
    }

    const fn or_converted(self, convert: fn(&[u8], &mut BytesMut)) -> Self {
        Self { converted: Some(convert), ..self }
    }
}

/// The format of a field on the wire. The check accepts null for all strings, bytes and arrays: the decoder
/// knows where null is not allowed.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Kind {
    /// A value of this many bytes.
    Fixed(usize),
    /// A value of this many bytes for which handlers allocate structs, so that each one in an array counts as
    /// an element.
    Counted(usize),
    /// 16-bit length, or compact.
    String,
    /// 32-bit length, or compact; record batches too.
    Bytes,
    /// 32-bit count, or compact, of values of one simple kind.
    Array(&'static Kind),
    /// 32-bit count, or compact, of structs.
    Structs(&'static [Field]),
    /// Fields one after the other.
    Struct(&'static [Field]),
    /// A byte, 1 for the fields that follow or -1 for null.
    NullableStruct(&'static [Field]),
}

const BOOL: Kind = Kind::Fixed(1);
const INT8: Kind = Kind::Fixed(1);
const INT16: Kind = Kind::Fixed(2);
const INT32: Kind = Kind::Fixed(4);
/// The index of a partition in an array of them.
const PARTITION: Kind = Kind::Counted(4);
const INT64: Kind = Kind::Fixed(8);
const FLOAT64: Kind = Kind::Fixed(8);
const UUID: Kind = Kind::Fixed(16);
const STRING: Kind = Kind::String;
const BYTES: Kind = Kind::Bytes;
const NEVER_FLEXIBLE: i16 = i16::MAX;
// Encoded default values.
const FALSE: &[u8] = &[0];
const TRUE: &[u8] = &[1];
const NULL_COMPACT: &[u8] = &[0];
const NULL_STRING: &[u8] = &[0xFF; 2];
const EMPTY_STRING: &[u8] = &[0; 2];
const NO_INT32: &[u8] = &[0xFF; 4];
const NO_INT64: &[u8] = &[0xFF; 8];

/// A request whose versions from `flexible_since` on use compact lengths and tagged fields.
const fn schema(flexible_since: i16, fields: &'static [Field]) -> Schema {
    Schema { flexible_since, fields }
}

/// A field of every version.
const fn field(name: &'static str, kind: Kind) -> Field {
    between(0, i16::MAX, name, kind)
}

/// A field of version `min` and all later ones.
const fn since(min: i16, name: &'static str, kind: Kind) -> Field {
    between(min, i16::MAX, name, kind)
}

/// A field of versions `min` to `max`.
const fn between(min: i16, max: i16, name: &'static str, kind: Kind) -> Field {
    Field { name, min, max, tag: None, kind, default: &[], converted: None }
}

/// A tagged field of version `min` and all later ones.
const fn tagged(tag: u32, min: i16, name: &'static str, kind: Kind) -> Field {
    Field { tag: Some(tag), ..since(min, name, kind) }
}

const fn array(of: &'static Kind) -> Kind {
    Kind::Array(of)
}

const fn structs(fields: &'static [Field]) -> Kind {
    Kind::Structs(fields)
}

const fn nullable_struct(fields: &'static [Field]) -> Kind {
    Kind::NullableStruct(fields)
}

/// A body that may be decoded.
#[derive(Debug)]
pub(crate) struct Checked {
    /// The request without any bytes after its last field. All its strings are UTF-8.
    pub(crate) body: Bytes,
    /// How many array elements and unknown tags the decoder will allocate.
    pub(crate) elements: u32,
}

impl Schema {
    /// Whether this version uses compact lengths and tagged fields (and request header 2).
    pub(crate) const fn is_flexible(&self, version: i16) -> bool {
        version >= self.flexible_since
    }

    /// Walks a body to the last field of the request.
    ///
    /// # Errors
    /// When the body does not begin with a request of this schema and version.
    pub(crate) fn check(&self, version: i16, body: Bytes) -> Result<Checked, Malformed> {
        self.check_within(version, body, usize::MAX)
    }

    /// Like [`check`](Self::check), but returns [`Malformed::NotChecked`] after about `limit` bytes. Record
    /// batches do not count, because the walk skips them.
    pub(crate) fn check_within(&self, version: i16, body: Bytes, limit: usize) -> Result<Checked, Malformed> {
        let flexible = self.is_flexible(version);
        let reader = Reader::new(&body);
        let min_left = body.len().saturating_sub(limit);
        let mut walk = Walk {
            body: &body,
            reader,
            min_left,
            may_copy: min_left == 0,
            version,
            flexible,
            elements: 0,
            legible: None,
        };
        walk.fields(self.fields)?;
        let Walk { reader, elements, legible, .. } = walk;
        let size = body.len() - reader.left();
        let mut body = legible.map_or(body, BytesMut::freeze);
        // librdkafka leaves bytes after its Metadata requests, and Kafka ignores them.
        body.truncate(size);
        Ok(Checked { body, elements })
    }
}

struct Walk<'a> {
    body: &'a [u8],
    reader: Reader<'a>,
    /// The walk has passed its limit when fewer bytes are left.
    min_left: usize,
    /// Whether the limit allows a copy of the body.
    may_copy: bool,
    version: i16,
    flexible: bool,
    elements: u32,
    /// A copy of the body in which bytes that are not UTF-8 are replaced; `None` if there are no such bytes.
    legible: Option<BytesMut>,
}

/// Reads a length of the inflexible versions.
type Fixed<'a> = fn(&mut Reader<'a>, &'static str) -> Result<Option<u64>, Malformed>;

impl<'a> Walk<'a> {
    fn fields(&mut self, fields: &[Field]) -> Result<(), Malformed> {
        for field in fields.iter().filter(|field| field.tag.is_none()) {
            if (field.min..=field.max).contains(&self.version) {
                self.value(field.name, field.kind)?;
            }
        }
        if self.flexible { self.tagged_fields(fields) } else { Ok(()) }
    }

    fn value(&mut self, name: &'static str, kind: Kind) -> Result<(), Malformed> {
        match kind {
            Kind::Fixed(size) | Kind::Counted(size) => self.reader.skip(name, size as u64),
            Kind::String => match self.length(name, Reader::i16_length)? {
                Some(length) => self.string(name, length),
                None => Ok(()),
            },
            Kind::Bytes => match self.length(name, Reader::i32_length)? {
                Some(length) => {
                    self.min_left = self.min_left.saturating_sub(length as usize);
                    self.reader.skip(name, length)
                }
                None => Ok(()),
            },
            Kind::Array(of) => match self.length(name, Reader::i32_length)? {
                Some(count) => self.elements(name, *of, count),
                None => Ok(()),
            },
            Kind::Structs(fields) => match self.length(name, Reader::i32_length)? {
                Some(count) => self.elements(name, Kind::Struct(fields), count),
                None => Ok(()),
            },
            Kind::Struct(fields) => self.fields(fields),
            Kind::NullableStruct(fields) => match self.reader.i8(name)? {
                1 => self.fields(fields),
                ..=-1 => Ok(()),
                _ => Err(Malformed::BadLength { field: name }),
            },
        }
    }

    /// Checks a string. Bytes that are not UTF-8 are replaced, as in Kafka, because the decoder would reject
    /// them.
    fn string(&mut self, name: &'static str, length: u64) -> Result<(), Malformed> {
        let start = self.body.len() - self.reader.left();
        self.reader.skip(name, length)?;
        if length > MAX_STRING_BYTES {
            return Err(Malformed::StringTooLong { field: name, length });
        }
        let range = start..self.body.len() - self.reader.left();
        if self.body.get(range.clone()).is_some_and(|string| str::from_utf8(string).is_err()) {
            if !self.may_copy {
                return Err(Malformed::NotChecked);
            }
            if let Some(string) = self.legible.get_or_insert_with(|| self.body.into()).get_mut(range) {
                replace_invalid_utf8(string);
            }
        }
        Ok(())
    }

    fn length(&mut self, name: &'static str, fixed: Fixed<'a>) -> Result<Option<u64>, Malformed> {
        if self.flexible { self.reader.compact_length(name) } else { fixed(&mut self.reader, name) }
    }

    fn elements(&mut self, name: &'static str, of: Kind, count: u64) -> Result<(), Malformed> {
        if let Kind::Fixed(size) = of {
            // These take no more memory when decoded than on the wire, so they need not be counted.
            return self.reader.skip(name, count.saturating_mul(size as u64));
        }
        // Every other element takes at least one byte. So an impossible count is rejected here, before the
        // loop.
        if count > self.reader.left() as u64 {
            return Err(Malformed::Truncated { field: name, needed: count, left: self.reader.left() });
        }
        for _ in 0..count {
            self.count_element()?;
            self.value(name, of)?;
        }
        Ok(())
    }

    /// Checks known tagged fields by their schema, and ignores the length that they announce, because the
    /// decoder and Kafka ignore it too.
    fn tagged_fields(&mut self, fields: &[Field]) -> Result<(), Malformed> {
        const TAGS: &str = "tagged fields";
        for _ in 0..self.reader.unsigned_varint(TAGS)? {
            let tag = self.reader.unsigned_varint(TAGS)?;
            let length = u64::from(self.reader.unsigned_varint(TAGS)?);
            if let Some(field) =
                fields.iter().find(|field| field.tag == Some(tag) && self.version >= field.min)
            {
                self.check_limit()?;
                self.value(field.name, field.kind)?;
            } else {
                self.count_element()?;
                self.reader.skip(TAGS, length)?;
            }
        }
        Ok(())
    }

    fn count_element(&mut self) -> Result<(), Malformed> {
        self.elements += 1;
        if self.elements > MAX_ELEMENTS {
            return Err(Malformed::TooManyElements { limit: MAX_ELEMENTS });
        }
        self.check_limit()
    }

    fn check_limit(&self) -> Result<(), Malformed> {
        if self.reader.left() < self.min_left { Err(Malformed::NotChecked) } else { Ok(()) }
    }
}

/// Replaces every byte that is not UTF-8 with a question mark.
pub(crate) fn replace_invalid_utf8(mut text: &mut [u8]) {
    while let Err(error) = str::from_utf8(text) {
        let start = error.valid_up_to();
        let end = error.error_len().map_or(text.len(), |length| start + length);
        let (seen, rest) = text.split_at_mut(end);
        if let Some(wrong) = seen.get_mut(start..) {
            wrong.fill(b'?');
        }
        text = rest;
    }
}
