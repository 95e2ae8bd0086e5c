//! From a frame to a request: parses the header, and checks the body before it is decoded.

use bytes::{Buf, Bytes, BytesMut};
use kafka_protocol::{
    messages::ApiKey,
    protocol::{Decodable, StrBytes},
};

use super::{
    Unsupported,
    budget::ELEMENT_BYTES,
    schema::{Checked, Malformed, Reader, replace_invalid_utf8},
    versions::{Served, served},
};

/// The most bytes of a request, apart from record batches, that a serving thread checks.
const QUICK_CHECK_BYTES: usize = 512 * 1024;

/// What encoding a response needs to know about the request.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Envelope {
    pub(crate) served: &'static Served,
    pub(crate) version: i16,
    pub(crate) correlation: i32,
}

impl Envelope {
    pub(crate) fn api(&self) -> ApiKey {
        self.served.api
    }

    /// The version in which `kafka-protocol` decodes the request and encodes the response.
    pub(crate) fn native_version(&self) -> i16 {
        self.served.native(self.version)
    }
}

/// A request whose lengths have been checked.
#[derive(Debug)]
pub(crate) struct Request {
    pub(crate) envelope: Envelope,
    pub(crate) client_id: Option<StrBytes>,
    /// Size of its frame in bytes.
    pub(crate) bytes: usize,
    /// Number of array elements that decoding allocates.
    pub(crate) elements: u32,
    body: Bytes,
}

/// What a frame holds.
#[derive(Debug)]
pub(crate) enum Incoming {
    /// A request of an API and version that this node serves.
    Request(Request),
    /// `ApiVersions` in a version that this node does not serve. The response lists the versions that it
    /// does.
    ApiVersionsTooNew {
        /// The correlation id, which the response repeats.
        correlation: i32,
    },
}

impl Incoming {
    /// The API of the request.
    pub(crate) fn api(&self) -> ApiKey {
        match self {
            Self::Request(request) => request.envelope.api(),
            Self::ApiVersionsTooNew { .. } => ApiKey::ApiVersions,
        }
    }

    /// See [`Request::weight`].
    pub(crate) fn weight(&self) -> u32 {
        match self {
            Self::Request(request) => request.weight(),
            Self::ApiVersionsTooNew { .. } => 0,
        }
    }

    /// Whether the request may take more than a few milliseconds between two awaits. Produce and Fetch take
    /// less for each element than other requests, and clients of many partitions send large ones all day.
    pub(crate) fn is_large(&self) -> bool {
        match self.api() {
            ApiKey::Produce | ApiKey::Fetch => self.weight() >= 16_384,
            // A few kilobytes can decompress to megabytes.
            ApiKey::PushTelemetry => true,
            _ => self.weight() >= 2_048,
        }
    }

    /// Reads the header (version 1, or 2 where the body is flexible) and checks the body.
    ///
    /// # Errors
    /// For anything but a well-formed request of an API and version that are served.
    pub(crate) fn parse(frame: Bytes) -> Result<Self, Malformed> {
        Self::parse_within(frame, usize::MAX)
    }

    /// Like [`parse`](Self::parse), but returns `None` if that may take more than a few milliseconds.
    pub(crate) fn parse_if_quick(frame: Bytes) -> Result<Option<Self>, Malformed> {
        match Self::parse_within(frame, QUICK_CHECK_BYTES) {
            Err(Malformed::NotChecked) => Ok(None),
            parsed => parsed.map(Some),
        }
    }

    fn parse_within(frame: Bytes, limit: usize) -> Result<Self, Malformed> {
        let mut reader = Reader::new(&frame);
        let api_key = reader.i16("request_api_key")?;
        let version = reader.i16("request_api_version")?;
        let correlation = reader.i32("correlation_id")?;
        let served = served(api_key).filter(|served| served.has(version));
        if served.is_none() && api_key == ApiKey::ApiVersions as i16 {
            return Ok(Self::ApiVersionsTooNew { correlation });
        }
        let client_id = client_id(&frame, &mut reader);
        let Some(served) = served else {
            let client_id = client_id.ok().flatten().unwrap_or_default();
            return Err(Malformed::NotServed(Unsupported::new(api_key, version, &client_id)));
        };
        let client_id = client_id?;
        let is_flexible = served.schema.is_flexible(version);
        let has_tags = is_flexible && frame.get(frame.len() - reader.left()) != Some(&0);
        // Of the long frames, only those that consist mostly of record batches can be within the limit.
        if frame.len() > limit && (served.api != ApiKey::Produce || has_tags) {
            return Err(Malformed::NotChecked);
        }
        let unknown_tags = if is_flexible { reader.skip_tagged_fields("header tags")? } else { 0 };
        let mut body = frame.clone();
        body.advance(frame.len() - reader.left());
        let Checked { body, elements } = served.schema.check_within(version, body, limit)?;
        Ok(Self::Request(Request {
            envelope: Envelope { served, version, correlation },
            bytes: frame.len(),
            client_id,
            elements: elements.saturating_add(unknown_tags),
            body,
        }))
    }
}

fn client_id(frame: &Bytes, reader: &mut Reader<'_>) -> Result<Option<StrBytes>, Malformed> {
    let Some(length) = reader.i16_length("client_id")? else { return Ok(None) };
    Ok(Some(legible(frame.slice_ref(reader.bytes("client_id", length)?))))
}

/// Reads text as Kafka does: bytes that are not UTF-8 are replaced, not rejected.
fn legible(text: Bytes) -> StrBytes {
    StrBytes::from_utf8(text.clone()).unwrap_or_else(|_| {
        let mut text = BytesMut::from(text);
        replace_invalid_utf8(&mut text);
        StrBytes::from_utf8(text.freeze()).unwrap_or_default()
    })
}

impl Request {
    /// What serving the request costs beyond its frame, in array elements. Handlers copy strings and bytes, but
    /// not the records of a Produce request.
    pub(crate) fn weight(&self) -> u32 {
        let copied = if self.envelope.api() == ApiKey::Produce { 0 } else { 2 * self.bytes };
        self.elements.saturating_add(u32::try_from(copied / ELEMENT_BYTES).unwrap_or(u32::MAX))
    }

    /// Returns a reader of the body, for fields that the native version lacks.
    pub(crate) fn reader(&self) -> Reader<'_> {
        Reader::new(&self.body)
    }

    /// Like [`Request::decode`], for a type that has all served versions.
    pub(crate) fn decode_as_sent<M: Decodable>(&self) -> Result<M, Malformed> {
        M::decode(&mut self.body.clone(), self.envelope.version)
            .map_err(|error| Malformed::Body(error.to_string()))
    }

    /// Decodes the body. Strings and record batches stay slices of the frame, unless the version has to be transcoded.
    ///
    /// # Errors
    /// If the content is not valid for the message. Its lengths have already been checked.
    pub(crate) fn decode<M: Decodable>(&self) -> Result<M, Malformed> {
        let (version, native) = (self.envelope.version, self.envelope.native_version());
        let mut body = self.body.clone();
        if version != native {
            let mut transcoded = BytesMut::with_capacity(body.len() + 16);
            self.envelope.served.schema.transcode(&body, version, native, &mut transcoded)?;
            body = transcoded.freeze();
        }
        M::decode(&mut body, native).map_err(|error| Malformed::Body(error.to_string()))
    }
}
