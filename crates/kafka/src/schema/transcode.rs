//! Rewrites a message from one version to another, by its schema.
//!
//! `kafka-protocol` lacks the versions that Kafka 4 removed, and the handlers do not use its newest ones. Such a request is rewritten to the
//! nearest version that the library has, and its response is rewritten back. The versions differ only in
//! fields that one of them lacks, and in the few fields that have a [`Field::converted`] function.

use bytes::{BufMut, BytesMut};

use super::{Field, Fixed, Kind, Malformed, Reader, Schema};

impl Schema {
    /// Appends `body`, which has version `from`, to `out` in version `to`. Tagged fields are dropped.
    ///
    /// # Errors
    /// When the body does not begin with a message of this schema and version.
    pub(crate) fn transcode(
        &self,
        body: &[u8],
        from: i16,
        to: i16,
        out: &mut BytesMut,
    ) -> Result<(), Malformed> {
        let version = |number| Version { number, is_flexible: self.is_flexible(number) };
        Transcoder { reader: Reader::new(body), from: version(from), to: version(to), out }
            .fields(self.fields)
    }
}

#[derive(Clone, Copy)]
struct Version {
    number: i16,
    is_flexible: bool,
}

impl Version {
    fn has(self, field: &Field) -> bool {
        field.tag.is_none() && (field.min..=field.max).contains(&self.number)
    }
}

struct Transcoder<'a> {
    reader: Reader<'a>,
    from: Version,
    to: Version,
    out: &'a mut BytesMut,
}

impl<'a> Transcoder<'a> {
    fn fields(&mut self, fields: &[Field]) -> Result<(), Malformed> {
        for field in fields {
            match (self.from.has(field), self.to.has(field)) {
                (true, true) => self.value(field.name, field.kind)?,
                (true, false) => {
                    let start = self.out.len();
                    self.value(field.name, field.kind)?;
                    let dropped = field.converted.map(|convert| (convert, self.out[start..].to_vec()));
                    self.out.truncate(start);
                    if let Some((convert, value)) = dropped {
                        convert(&value, self.out);
                    }
                }
                (false, true) => self.out.put_slice(field.default),
                (false, false) => {}
            }
        }
        if self.from.is_flexible {
            self.reader.skip_tagged_fields("tagged fields")?;
        }
        if self.to.is_flexible {
            self.out.put_u8(0);
        }
        Ok(())
    }

    fn value(&mut self, name: &'static str, kind: Kind) -> Result<(), Malformed> {
        match kind {
            Kind::Fixed(size) | Kind::Counted(size) => self.copy(name, size as u64),
            Kind::String => {
                let length = self.length(name, Reader::i16_length, size_of::<i16>())?;
                self.copy(name, length)
            }
            Kind::Bytes => {
                let length = self.length(name, Reader::i32_length, size_of::<i32>())?;
                self.copy(name, length)
            }
            Kind::Array(of) => self.elements(name, *of),
            Kind::Structs(fields) => self.elements(name, Kind::Struct(fields)),
            Kind::Struct(fields) => self.fields(fields),
            Kind::NullableStruct(fields) => {
                let marker = self.reader.i8(name)?;
                self.out.put_i8(marker);
                if marker < 0 { Ok(()) } else { self.fields(fields) }
            }
        }
    }

    fn elements(&mut self, name: &'static str, of: Kind) -> Result<(), Malformed> {
        let count = self.length(name, Reader::i32_length, size_of::<i32>())?;
        (0..count).try_for_each(|_| self.value(name, of))
    }

    /// Rewrites a length that has `width` bytes in inflexible versions, and returns it. Null counts as 0.
    fn length(&mut self, name: &'static str, fixed: Fixed<'a>, width: usize) -> Result<u64, Malformed> {
        let length = if self.from.is_flexible {
            self.reader.compact_length(name)
        } else {
            fixed(&mut self.reader, name)
        }?;
        if self.to.is_flexible {
            let mut rest = length.map_or(0, |length| length + 1);
            while rest >= 0x80 {
                self.out.put_u8(rest as u8 | 0x80);
                rest >>= 7;
            }
            self.out.put_u8(rest as u8);
        } else {
            self.out.put_int(length.map_or(-1, |length| length as i64), width);
        }
        Ok(length.unwrap_or(0))
    }

    fn copy(&mut self, name: &'static str, size: u64) -> Result<(), Malformed> {
        self.out.put_slice(self.reader.bytes(name, size)?);
        Ok(())
    }
}
