//! The gRPC codec of the peer service: Protobuf with a checksum.
//!
//! Each message begins with a `fixed32` field that older builds ignore. It is the CRC32C of the rest of this message and
//! of all earlier ones on the stream, so a message that HTTP/2 has dropped is noticed too.
//!
//! Messages without it are read too, because a hello request must discover a running node of any version: a recovery
//! or a direct upgrade would otherwise take that node for absent.
//!
//! Must never: take a message with a corrupt tag for that of an older build.

use std::marker::PhantomData;

use bytes::{Buf, BufMut, Bytes};
use prost::Message;
use tonic::Status;
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};

/// The tag of the checksum. Its field number is arbitrary, and so large that no other message begins similarly.
const TAG: [u8; 5] = [0xd5, 0xb9, 0xe7, 0x9c, 0x0b];

/// Encodes messages of type `E`, and decodes those of type `D`.
pub struct FrameCodec<E, D>(PhantomData<(E, D)>);

/// One direction of a stream of messages of type `M`.
pub struct Direction<M> {
    /// The checksum of the last message.
    checksum: Option<u32>,
    message: PhantomData<M>,
}

impl<E, D> Default for FrameCodec<E, D> {
    fn default() -> Self {
        Self(PhantomData)
    }
}

impl<E: Message + 'static, D: Message + Default + 'static> Codec for FrameCodec<E, D> {
    type Encode = E;
    type Decode = D;
    type Encoder = Direction<E>;
    type Decoder = Direction<D>;

    fn encoder(&mut self) -> Self::Encoder {
        Direction::new()
    }

    fn decoder(&mut self) -> Self::Decoder {
        Direction::new()
    }
}

impl<M: Message> Direction<M> {
    fn new() -> Self {
        Self { checksum: None, message: PhantomData }
    }

    fn advance(&mut self, bytes: &[u8]) -> u32 {
        *self.checksum.insert(crc32c::crc32c_append(self.checksum.unwrap_or(0), bytes))
    }

    /// Encodes into a buffer of its own first, because tonic's cannot be read.
    fn write(&mut self, message: &M, out: &mut impl BufMut) {
        let bytes = message.encode_to_vec();
        out.put_slice(&TAG);
        out.put_u32_le(self.advance(&bytes));
        out.put_slice(&bytes);
    }
}

impl<M: Message + Default> Direction<M> {
    fn read(&mut self, mut bytes: Bytes) -> Result<M, Status> {
        let equal = bytes.iter().zip(TAG).filter(|(found, expected)| *found == expected).count();
        let is_intact = if equal == TAG.len() {
            bytes.advance(equal);
            bytes.try_get_u32_le().is_ok_and(|checksum| checksum == self.advance(&bytes))
        } else {
            self.checksum.is_none() && equal < TAG.len() - 1
        };
        if !is_intact {
            return Err(Status::data_loss("a message does not match its checksum"));
        }
        M::decode(bytes).map_err(|error| Status::data_loss(error.to_string()))
    }
}

impl<M: Message> Encoder for Direction<M> {
    type Item = M;
    type Error = Status;

    fn encode(&mut self, message: M, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        self.write(&message, buffer);
        Ok(())
    }
}

impl<M: Message + Default> Decoder for Direction<M> {
    type Item = M;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<M>, Status> {
        self.read(buffer.copy_to_bytes(buffer.remaining())).map(Some)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::LogId;

    const MESSAGE: LogId = LogId { term: 3, index: 500 };

    fn sent() -> [Vec<u8>; 3] {
        let (mut sender, mut messages) = (Direction::new(), [const { Vec::new() }; 3]);
        for bytes in &mut messages {
            sender.write(&MESSAGE, bytes);
        }
        messages
    }

    fn is_accepted(messages: &[Vec<u8>]) -> bool {
        let mut receiver = Direction::<LogId>::new();
        messages.iter().all(|bytes| receiver.read(bytes.clone().into()).is_ok())
    }

    #[test]
    fn builds_with_and_without_checksums_read_each_other() {
        assert_eq!(LogId::decode(&sent()[0][..]), Ok(MESSAGE));
        assert!(is_accepted(&[MESSAGE.encode_to_vec(), MESSAGE.encode_to_vec()]));
    }

    #[test]
    fn a_flipped_bit_and_a_dropped_message_are_rejected() {
        assert!(is_accepted(&sent()));
        let [first, _, third] = sent();
        for bit in 0..8 * first.len() {
            let mut bytes = first.clone();
            bytes[bit / 8] ^= 1 << (bit % 8);
            assert!(!is_accepted(&[bytes]), "bit {bit}");
        }
        assert!(!is_accepted(&[first.clone(), MESSAGE.encode_to_vec()]));
        assert!(!is_accepted(&[first, third]));
    }
}
