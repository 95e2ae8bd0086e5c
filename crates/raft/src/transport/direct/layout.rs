//! The bytes of a frame on a direct stream.
//!
//! | Part | Content |
//! |---|---|
//! | Prefix | The sizes of the two other parts, each as a big-endian `u32` |
//! | Head | For each envelope: its length-delimited Protobuf with empty payloads, then their sizes as varints |
//! | Payloads | Their bytes, in the same order |
//!
//! The first byte of a prefix is 0. Two other [`Header`]s can take its place.
//!
//! Each prefix and header is followed by its CRC32C, so that no reader waits for the
//! bytes of a corrupt size. The first payload of a frame with messages is then the CRC32C of the head and the other
//! payloads. It leaves out the bodies of entries with a checksum of their own, which their replica verifies.
//!
//! Must never: copy a payload, or allocate for a size that it has not checked.

use std::io;

use bytes::{Buf, BufMut, Bytes};
use crc32c::{crc32c, crc32c_append};
use prost::Message;
use strum::VariantArray;

use crate::codec::invalid;
use crate::transport::{Lane, MAX_FRAME_BYTES};
use crate::wire::envelope::Body;
use crate::wire::{Envelope, Frame};

pub const PREFIX_BYTES: usize = 8;
const CHECKSUM_BYTES: usize = 4;
/// The size of a prefix or another header on the stream.
pub const HEADER_BYTES: usize = PREFIX_BYTES + CHECKSUM_BYTES;
/// These two limits bound the memory of a decoded head, in which two bytes can become a whole struct.
pub const MAX_HEAD_BYTES: usize = 8 * 1024 * 1024;
pub const MAX_ENVELOPES: usize = 65_536;

const PIECE: u8 = 1;
const RECEIPT: u8 = 2;

/// Fills [`HEADER_BYTES`] bytes.
fn write_header(header: [u8; PREFIX_BYTES], mut out: &mut [u8]) {
    out.put_slice(&header);
    out.put_u32(crc32c(&header));
}

/// Returns the header without its checksum.
pub fn verify_header(bytes: &[u8; HEADER_BYTES]) -> io::Result<[u8; PREFIX_BYTES]> {
    match bytes.split_first_chunk::<PREFIX_BYTES>() {
        Some((header, checksum)) if checksum == crc32c(header).to_be_bytes() => Ok(*header),
        _ => Err(invalid("the header of a frame does not match its checksum")),
    }
}

/// Eight bytes that announce what follows. In the last two kinds they are the kind, the lane, two zeros and a
/// big-endian `u32`.
#[derive(Clone, Copy)]
pub enum Header {
    Frame(Prefix),
    /// This many bytes of the lane's frame follow. The first piece has at least the frame's prefix.
    Piece(Lane, usize),
    /// This many further pieces have arrived. 0 reports progress within a frame or a piece.
    Receipt(u32),
}

impl Header {
    pub fn decode(bytes: [u8; PREFIX_BYTES]) -> io::Result<Self> {
        let number = u64::from_be_bytes(bytes) as u32;
        match (bytes[0], Lane::VARIANTS.get(usize::from(bytes[1]))) {
            (PIECE, Some(lane)) => Ok(Self::Piece(*lane, number as usize)),
            (RECEIPT, _) => Ok(Self::Receipt(number)),
            _ => Prefix::decode(bytes).map(Self::Frame),
        }
    }

    pub fn encode(self) -> Bytes {
        let fields = |kind: u8, lane: u8, number: u32| {
            (u64::from(kind) << 56 | u64::from(lane) << 48 | u64::from(number)).to_be_bytes()
        };
        let header = match self {
            Self::Frame(prefix) => prefix.encode(),
            Self::Piece(lane, bytes) => fields(PIECE, lane as u8, bytes as u32),
            Self::Receipt(pieces) => fields(RECEIPT, 0, pieces),
        };
        let mut bytes = vec![0; HEADER_BYTES];
        write_header(header, &mut bytes);
        bytes.into()
    }
}

/// The sizes of a frame's parts, which are within the limits.
#[derive(Clone, Copy)]
pub struct Prefix {
    head: usize,
    payloads: usize,
}

impl Prefix {
    fn new(head: usize, payloads: usize) -> io::Result<Self> {
        if head > MAX_HEAD_BYTES || payloads > MAX_FRAME_BYTES - head {
            return Err(invalid(format!(
                "a frame has a head of {head} bytes and {payloads} bytes of payloads; the limits are \
                 {MAX_HEAD_BYTES} for the head and {MAX_FRAME_BYTES} for both"
            )));
        }
        Ok(Self { head, payloads })
    }

    pub fn decode(bytes: [u8; PREFIX_BYTES]) -> io::Result<Self> {
        let sizes = u64::from_be_bytes(bytes);
        Self::new((sizes >> 32) as usize, sizes as u32 as usize)
    }

    fn encode(self) -> [u8; PREFIX_BYTES] {
        (((self.head as u64) << 32) | self.payloads as u64).to_be_bytes()
    }

    /// The size of the frame after its prefix.
    pub fn frame_bytes(self) -> usize {
        self.head + self.payloads
    }
}

/// Returns the buffers to write. None of them is empty.
pub fn encode(frame: Frame) -> io::Result<Vec<Bytes>> {
    const USUAL_ENVELOPE_BYTES: usize = 96;
    let (start, mut checksum) = (HEADER_BYTES, 0);
    let has_checksum = !frame.envelopes.is_empty();
    let mut head = Vec::with_capacity(start + USUAL_ENVELOPE_BYTES * frame.envelopes.len());
    head.resize(start, 0);
    let mut buffers = Vec::with_capacity(1 + frame.envelopes.len());
    buffers.push(Bytes::new());
    for mut envelope in frame.envelopes {
        let first = buffers.len();
        for_each_payload(&mut envelope, |payload, has_own_checksum| {
            if has_checksum && !has_own_checksum {
                checksum = crc32c_append(checksum, payload);
            }
            buffers.push(std::mem::take(payload));
            Ok(())
        })?;
        envelope.encode_length_delimited(&mut head)?;
        for payload in &buffers[first..] {
            prost::encode_length_delimiter(payload.len(), &mut head)?;
        }
    }
    let (head_bytes, mut payload_bytes) = (head.len() - start, buffers.iter().map(Bytes::len).sum::<usize>());
    if has_checksum {
        head.put_u32(crc32c_append(checksum, &head[start..]));
        payload_bytes += CHECKSUM_BYTES;
    }
    write_header(Prefix::new(head_bytes, payload_bytes)?.encode(), &mut head);
    buffers[0] = head.into();
    buffers.retain(|buffer| !buffer.is_empty());
    Ok(buffers)
}

/// Decodes the bytes after a prefix. The payloads are slices of them.
pub fn decode(prefix: Prefix, mut bytes: Bytes) -> io::Result<Frame> {
    let whole_head = split(&mut bytes, prefix.head)?;
    // A lane whose messages were discarded sends a frame without messages, which has no checksum.
    let has_checksum = prefix.frame_bytes() > 0;
    let expected = if has_checksum { Some(split(&mut bytes, CHECKSUM_BYTES)?.get_u32()) } else { None };
    let (mut head, mut envelopes, mut checksum) = (&whole_head[..], Vec::new(), 0);
    while !head.is_empty() {
        if envelopes.len() == MAX_ENVELOPES {
            return Err(invalid(format!("a frame has more than {MAX_ENVELOPES} messages")));
        }
        let mut envelope = Envelope::decode_length_delimited(&mut head)?;
        for_each_payload(&mut envelope, |payload, has_own_checksum| {
            *payload = split(&mut bytes, prost::decode_length_delimiter(&mut head)?)?;
            if expected.is_some() && !has_own_checksum {
                checksum = crc32c_append(checksum, payload);
            }
            Ok(())
        })?;
        envelopes.push(envelope);
    }
    if !bytes.is_empty() {
        return Err(invalid(format!("{} bytes of a frame belong to no message", bytes.len())));
    }
    if expected.is_some_and(|expected| expected != crc32c_append(checksum, &whole_head)) {
        return Err(invalid("a frame does not match its checksum"));
    }
    Ok(Frame { envelopes })
}

fn split(bytes: &mut Bytes, len: usize) -> io::Result<Bytes> {
    if len > bytes.len() {
        return Err(invalid(format!("a frame ends {} bytes too early", len - bytes.len())));
    }
    Ok(bytes.split_to(len))
}

/// Visits the fields that travel as payloads. Both sides must agree on them, so a change needs a new preface.
/// The visitor also learns whether the payload has a checksum of its own.
fn for_each_payload(
    envelope: &mut Envelope,
    mut visit: impl FnMut(&mut Bytes, bool) -> io::Result<()>,
) -> io::Result<()> {
    match &mut envelope.body {
        Some(Body::Append(append)) => append.entries.iter_mut().try_for_each(|entry| {
            entry.body.iter_mut().try_for_each(|chunk| visit(chunk, entry.checksum.is_some()))
        }),
        Some(Body::Call(call)) => {
            std::iter::once(&mut call.header).chain(&mut call.body).try_for_each(|part| visit(part, false))
        }
        Some(Body::CallReply(reply)) => visit(&mut reply.payload, false),
        Some(Body::Snapshot(snapshot)) => {
            visit(&mut snapshot.state, false)?;
            snapshot.base.as_mut().map_or(Ok(()), |base| visit(&mut base.state, false))
        }
        _ => Ok(()),
    }
}
