//! Kafka's primitive types as they are stored in internal topics: big-endian integers and
//! length-prefixed strings, in the fixed and in the compact (flexible, KIP-482) form.
//!
//! Must never panic or allocate by a length that it has not checked against the bytes at hand.

use bytes::{Buf, BufMut, Bytes, BytesMut};
use kafka_protocol::protocol::StrBytes;
use uuid::Uuid;

/// Why a field cannot be read or written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum WireError {
    /// The bytes end inside of a field.
    #[error("unexpected end of data in field {0}")]
    Truncated(&'static str),
    /// A length is negative where none may be.
    #[error("field {0} has a negative length")]
    NegativeLength(&'static str),
    /// A string is not UTF-8.
    #[error("field {0} is not UTF-8")]
    NotUtf8(&'static str),
    /// A variable-length integer is longer than 5 bytes.
    #[error("field {0} has a malformed variable-length integer")]
    BadVarint(&'static str),
    /// A string or byte array is longer than its length prefix can express.
    #[error("field {0} is too long to be stored")]
    TooLong(&'static str),
}

/// Copies a string out of the request that it was decoded from: a string that is kept for hours must not pin the
/// bytes of the whole request.
pub fn detached(text: &StrBytes) -> StrBytes {
    StrBytes::from_string(text.as_str().to_owned())
}

/// Reads fields one after another. Every method takes the name of the field, for its error.
#[derive(Clone)]
pub struct Reader {
    bytes: Bytes,
    compact: bool,
}

impl Reader {
    /// Reads `bytes` in the fixed form.
    pub fn new(bytes: Bytes) -> Self {
        Self { bytes, compact: false }
    }

    /// Sets whether lengths are compact and structs end with tagged fields from here on.
    pub fn set_compact(&mut self, compact: bool) {
        self.compact = compact;
    }

    /// An 8-bit integer.
    pub fn i8(&mut self, field: &'static str) -> Result<i8, WireError> {
        self.bytes.try_get_i8().map_err(|_| WireError::Truncated(field))
    }

    /// A 16-bit integer.
    pub fn i16(&mut self, field: &'static str) -> Result<i16, WireError> {
        self.bytes.try_get_i16().map_err(|_| WireError::Truncated(field))
    }

    /// A 32-bit integer.
    pub fn i32(&mut self, field: &'static str) -> Result<i32, WireError> {
        self.bytes.try_get_i32().map_err(|_| WireError::Truncated(field))
    }

    /// A 64-bit integer.
    pub fn i64(&mut self, field: &'static str) -> Result<i64, WireError> {
        self.bytes.try_get_i64().map_err(|_| WireError::Truncated(field))
    }

    fn varint(&mut self, field: &'static str) -> Result<u32, WireError> {
        let mut value = 0u32;
        for shift in [0, 7, 14, 21, 28] {
            let byte = self.i8(field)?.cast_unsigned();
            value |= u32::from(byte & 0x7f) << shift;
            if byte & 0x80 == 0 {
                return Ok(value);
            }
        }
        Err(WireError::BadVarint(field))
    }

    /// The length of a string, `None` for null.
    fn string_length(&mut self, field: &'static str) -> Result<Option<usize>, WireError> {
        if self.compact {
            return Ok((self.varint(field)? as usize).checked_sub(1));
        }
        Ok(usize::try_from(self.i16(field)?).ok())
    }

    /// The length of a byte array or an array, `None` for null.
    fn array_length(&mut self, field: &'static str) -> Result<Option<usize>, WireError> {
        if self.compact {
            return Ok((self.varint(field)? as usize).checked_sub(1));
        }
        Ok(usize::try_from(self.i32(field)?).ok())
    }

    fn take(&mut self, length: usize, field: &'static str) -> Result<Bytes, WireError> {
        if self.bytes.len() < length {
            Err(WireError::Truncated(field))
        } else {
            Ok(self.bytes.split_to(length))
        }
    }

    /// A string that may be null.
    pub fn nullable_string(&mut self, field: &'static str) -> Result<Option<StrBytes>, WireError> {
        let Some(length) = self.string_length(field)? else { return Ok(None) };
        let bytes = self.take(length, field)?;
        StrBytes::from_utf8(bytes).map(Some).map_err(|_| WireError::NotUtf8(field))
    }

    /// A string.
    pub fn string(&mut self, field: &'static str) -> Result<StrBytes, WireError> {
        self.nullable_string(field)?.ok_or(WireError::NegativeLength(field))
    }

    /// A byte array.
    pub fn bytes(&mut self, field: &'static str) -> Result<Bytes, WireError> {
        let length = self.array_length(field)?.ok_or(WireError::NegativeLength(field))?;
        self.take(length, field)
    }

    /// A byte array that may be null.
    pub fn nullable_bytes(&mut self, field: &'static str) -> Result<Option<Bytes>, WireError> {
        self.array_length(field)?.map(|length| self.take(length, field)).transpose()
    }

    /// A UUID.
    pub fn uuid(&mut self, field: &'static str) -> Result<Uuid, WireError> {
        self.bytes.try_get_u128().map(Uuid::from_u128).map_err(|_| WireError::Truncated(field))
    }

    /// An array whose elements `element` reads.
    pub fn array<T>(
        &mut self,
        field: &'static str,
        mut element: impl FnMut(&mut Self) -> Result<T, WireError>,
    ) -> Result<Vec<T>, WireError> {
        let mut elements = Vec::new();
        for _ in 0..self.count(field)? {
            elements.push(element(self)?);
        }
        Ok(elements)
    }

    /// The number of elements that follow. The caller reads them one by one and allocates as they
    /// come, never by this number.
    pub fn count(&mut self, field: &'static str) -> Result<usize, WireError> {
        self.array_length(field)?.ok_or(WireError::NegativeLength(field))
    }

    /// The bytes that have not been read.
    pub fn rest(&self) -> &[u8] {
        &self.bytes
    }

    /// Skips the tagged fields at the end of a struct; there are none in the fixed form.
    pub fn skip_tags(&mut self, field: &'static str) -> Result<(), WireError> {
        self.tagged(None, field).map(drop)
    }

    /// Reads the tagged fields at the end of a struct. Returns the one with the tag `wanted`, if there is one.
    pub fn tagged(&mut self, wanted: Option<u32>, field: &'static str) -> Result<Option<Bytes>, WireError> {
        let mut found = None;
        let count = if self.compact { self.varint(field)? } else { 0 };
        for _ in 0..count {
            let tag = self.varint(field)?;
            let length = self.varint(field)? as usize;
            let bytes = self.take(length, field)?;
            if Some(tag) == wanted {
                found = Some(bytes);
            }
        }
        Ok(found)
    }
}

/// Writes fields one after another.
#[derive(Default)]
pub struct Writer {
    bytes: BytesMut,
    compact: bool,
}

impl Writer {
    /// A writer that takes this many bytes before it allocates again.
    pub fn with_capacity(bytes: usize) -> Self {
        Self { bytes: BytesMut::with_capacity(bytes), compact: false }
    }

    /// Writes strings and arrays in the compact form from here on.
    pub fn set_compact(&mut self) {
        self.compact = true;
    }

    /// Returns the bytes written so far.
    pub fn finish(self) -> Bytes {
        self.bytes.freeze()
    }

    /// Bytes without a length.
    pub fn raw(&mut self, bytes: &[u8]) {
        self.bytes.put_slice(bytes);
    }

    /// An 8-bit integer.
    pub fn i8(&mut self, value: i8) {
        self.bytes.put_i8(value);
    }

    /// A 16-bit integer.
    pub fn i16(&mut self, value: i16) {
        self.bytes.put_i16(value);
    }

    /// A 32-bit integer.
    pub fn i32(&mut self, value: i32) {
        self.bytes.put_i32(value);
    }

    /// A 64-bit integer.
    pub fn i64(&mut self, value: i64) {
        self.bytes.put_i64(value);
    }

    /// A string.
    pub fn string(&mut self, value: &str, field: &'static str) -> Result<(), WireError> {
        let length = i16::try_from(value.len()).map_err(|_| WireError::TooLong(field))?;
        if self.compact {
            self.varint(u32::from(length.unsigned_abs()) + 1);
        } else {
            self.bytes.put_i16(length);
        }
        self.bytes.put_slice(value.as_bytes());
        Ok(())
    }

    fn varint(&mut self, mut value: u32) {
        while value >= 0x80 {
            self.bytes.put_u8(value as u8 | 0x80);
            value >>= 7;
        }
        self.bytes.put_u8(value as u8);
    }

    /// The tagged fields at the end of a struct, in ascending order of tag.
    pub fn tags(&mut self, fields: &[(u32, &[u8])]) {
        self.varint(fields.len() as u32);
        for (tag, bytes) in fields {
            self.varint(*tag);
            self.varint(bytes.len() as u32);
            self.bytes.put_slice(bytes);
        }
    }

    /// A string that may be null.
    pub fn nullable_string(&mut self, value: Option<&str>, field: &'static str) -> Result<(), WireError> {
        match value {
            Some(value) => return self.string(value, field),
            None if self.compact => self.varint(0),
            None => self.bytes.put_i16(-1),
        }
        Ok(())
    }

    /// An array of strings.
    pub fn strings(&mut self, values: &[StrBytes], field: &'static str) -> Result<(), WireError> {
        self.count(values.len(), field)?;
        values.iter().try_for_each(|value| self.string(value, field))
    }

    /// An array of 32-bit integers.
    pub fn i32s(&mut self, values: &[i32], field: &'static str) -> Result<(), WireError> {
        self.count(values.len(), field)?;
        for value in values {
            self.i32(*value);
        }
        Ok(())
    }

    /// A byte array.
    pub fn bytes(&mut self, value: &[u8], field: &'static str) -> Result<(), WireError> {
        self.count(value.len(), field)?;
        self.bytes.put_slice(value);
        Ok(())
    }

    /// The number of elements of an array.
    pub fn count(&mut self, count: usize, field: &'static str) -> Result<(), WireError> {
        let count = i32::try_from(count).map_err(|_| WireError::TooLong(field))?;
        if self.compact {
            self.varint(count.unsigned_abs() + 1);
        } else {
            self.bytes.put_i32(count);
        }
        Ok(())
    }
}
