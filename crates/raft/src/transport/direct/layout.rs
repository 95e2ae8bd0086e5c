//! The bytes of a frame on a direct stream.
//!
//! | Part | Content |
//! |---|---|
//! | Prefix | The sizes of the two other parts, each as a big-endian `u32` |
//! | Head | For each envelope: its length-delimited Protobuf with empty payloads, then their sizes as varints |
//! | Payloads | Their bytes, in the same order |
//!
//! The first byte of a prefix is 0. If both sides have announced pieces, two other [`Header`]s can take its place.
//!
//! Must never: copy a payload, or allocate for a size that it has not checked.

use std::io;

use bytes::Bytes;
use prost::Message;

use crate::codec::invalid;
use crate::transport::{Lane, MAX_FRAME_BYTES};
use crate::wire::envelope::Body;
use crate::wire::{Envelope, Frame};

pub const PREFIX_BYTES: usize = 8;
/// These two limits bound the memory of a decoded head, in which two bytes can become a whole struct.
pub const MAX_HEAD_BYTES: usize = 8 * 1024 * 1024;
pub const MAX_ENVELOPES: usize = 65_536;

const PIECE: u8 = 1;
const RECEIPT: u8 = 2;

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
        match (bytes[0], Lane::ALL.get(usize::from(bytes[1]))) {
            (PIECE, Some(lane)) => Ok(Self::Piece(*lane, number as usize)),
            (RECEIPT, _) => Ok(Self::Receipt(number)),
            _ => Prefix::decode(bytes).map(Self::Frame),
        }
    }

    pub fn encode(self) -> Bytes {
        let (kind, lane, number) = match self {
            Self::Frame(prefix) => return Bytes::copy_from_slice(&prefix.encode()),
            Self::Piece(lane, bytes) => (PIECE, lane as u8, bytes as u32),
            Self::Receipt(pieces) => (RECEIPT, 0, pieces),
        };
        [[kind, lane, 0, 0], number.to_be_bytes()].concat().into()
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
    let mut head = Vec::with_capacity(PREFIX_BYTES + USUAL_ENVELOPE_BYTES * frame.envelopes.len());
    head.resize(PREFIX_BYTES, 0);
    let mut buffers = vec![Bytes::new()];
    for mut envelope in frame.envelopes {
        let first = buffers.len();
        for_each_payload(&mut envelope, |payload| {
            buffers.push(std::mem::take(payload));
            Ok(())
        })?;
        envelope.encode_length_delimited(&mut head)?;
        for payload in &buffers[first..] {
            prost::encode_length_delimiter(payload.len(), &mut head)?;
        }
    }
    let prefix = Prefix::new(head.len() - PREFIX_BYTES, buffers.iter().map(Bytes::len).sum())?;
    head[..PREFIX_BYTES].copy_from_slice(&prefix.encode());
    buffers[0] = head.into();
    buffers.retain(|buffer| !buffer.is_empty());
    Ok(buffers)
}

/// Decodes the bytes after a prefix. The payloads are slices of them.
pub fn decode(prefix: Prefix, mut bytes: Bytes) -> io::Result<Frame> {
    let head = split(&mut bytes, prefix.head)?;
    let (mut head, mut envelopes) = (&head[..], Vec::new());
    while !head.is_empty() {
        if envelopes.len() == MAX_ENVELOPES {
            return Err(invalid(format!("a frame has more than {MAX_ENVELOPES} messages")));
        }
        let mut envelope = Envelope::decode_length_delimited(&mut head)?;
        for_each_payload(&mut envelope, |payload| {
            *payload = split(&mut bytes, prost::decode_length_delimiter(&mut head)?)?;
            Ok(())
        })?;
        envelopes.push(envelope);
    }
    if !bytes.is_empty() {
        return Err(invalid(format!("{} bytes of a frame belong to no message", bytes.len())));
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
fn for_each_payload(
    envelope: &mut Envelope,
    mut visit: impl FnMut(&mut Bytes) -> io::Result<()>,
) -> io::Result<()> {
    match &mut envelope.body {
        Some(Body::Append(append)) => {
            append.entries.iter_mut().flat_map(|entry| &mut entry.body).try_for_each(visit)
        }
        Some(Body::Call(call)) => std::iter::once(&mut call.header).chain(&mut call.body).try_for_each(visit),
        Some(Body::CallReply(reply)) => visit(&mut reply.payload),
        Some(Body::Snapshot(snapshot)) => {
            visit(&mut snapshot.state)?;
            snapshot.base.as_mut().map_or(Ok(()), |base| visit(&mut base.state))
        }
        _ => Ok(()),
    }
}
