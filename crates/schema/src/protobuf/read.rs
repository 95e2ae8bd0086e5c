//! Reads the bytes of one message, also if a string in it is not UTF-8. Pure.

use anyhow::Result;
use bytes::Bytes;
use prost::encoding::{
    DecodeContext, WireType, decode_key, decode_varint, encode_key, encode_varint, skip_field,
};
use prost_reflect::{DynamicMessage, Kind, MessageDescriptor, Syntax};

use crate::scalars::map_key;

/// The library's limit of nested messages.
const MAX_DEPTH: usize = 100;

/// A message that has been read.
pub(super) struct Message {
    pub content: DynamicMessage,
    /// Whether a proto3 string in it was not UTF-8.
    pub has_invalid_string: bool,
}

/// Reads a message. With `Bytes`, a message inside `Any` is not copied at each level.
pub(super) fn message(descriptor: &MessageDescriptor, bytes: &Bytes) -> Result<Message> {
    let mut has_invalid_string = false;
    // The library rejects the whole message for one such string. proto2 allows them, and C++ writes them in proto3 too.
    let content = DynamicMessage::decode(descriptor.clone(), bytes.clone()).or_else(|error| {
        let mut repaired = Vec::with_capacity(bytes.len());
        has_invalid_string = repair(Some(descriptor), &mut &bytes[..], &mut repaired, 0).ok_or(error)?;
        DynamicMessage::decode(descriptor.clone(), Bytes::from(repaired))
    })?;
    Ok(Message { content, has_invalid_string })
}

/// Returns the numbers of the outermost fields of a valid message, in the order of its bytes.
pub(super) fn field_numbers(mut rest: &[u8]) -> impl Iterator<Item = u32> {
    std::iter::from_fn(move || {
        let (number, wire_type) = decode_key(&mut rest).ok()?;
        skip_field(wire_type, number, &mut rest, DecodeContext::default()).ok().map(|()| number)
    })
}

/// Splits off as many bytes as the varint at the start says.
pub(super) fn delimited<'a>(rest: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = usize::try_from(decode_varint(rest).ok()?).ok()?;
    rest.split_off(..length)
}

/// Copies fields until the end of the bytes or of a group, and makes their strings valid. Returns whether that has changed a
/// proto3 string, or `None` if the fields are malformed.
fn repair(
    message: Option<&MessageDescriptor>,
    rest: &mut &[u8],
    out: &mut Vec<u8>,
    depth: usize,
) -> Option<bool> {
    if depth > MAX_DEPTH {
        return None;
    }
    let is_proto3 = message.is_some_and(|message| message.parent_file().syntax() == Syntax::Proto3);
    let mut was_invalid = false;
    while !rest.is_empty() {
        let (number, wire_type) = decode_key(rest).ok()?;
        encode_key(number, wire_type, out);
        let kind = message.and_then(|message| match message.get_field(number) {
            Some(field) => Some(field.kind()),
            None => message.get_extension(number).map(|extension| extension.kind()),
        });
        match wire_type {
            WireType::Varint => encode_varint(decode_varint(rest).ok()?, out),
            WireType::ThirtyTwoBit => out.extend(rest.split_off(..4)?),
            WireType::SixtyFourBit => out.extend(rest.split_off(..8)?),
            WireType::StartGroup => {
                was_invalid |= repair(kind.as_ref().and_then(Kind::as_message), rest, out, depth + 1)?;
            }
            WireType::EndGroup => return (depth > 0).then_some(was_invalid),
            WireType::LengthDelimited => {
                let mut content = delimited(rest)?;
                let mut repaired = Vec::new();
                was_invalid |= is_proto3 && kind == Some(Kind::String) && str::from_utf8(content).is_err();
                match kind {
                    Some(Kind::String)
                        if number == 1 && message.is_some_and(MessageDescriptor::is_map_entry) =>
                    {
                        repaired = map_key(content).into_bytes();
                    }
                    Some(Kind::String) => repaired.extend(String::from_utf8_lossy(content).as_bytes()),
                    Some(Kind::Message(nested)) => {
                        was_invalid |= repair(Some(&nested), &mut content, &mut repaired, depth + 1)?;
                    }
                    _ => repaired.extend(content),
                }
                encode_varint(repaired.len() as u64, out);
                out.extend(repaired);
            }
        }
    }
    Some(was_invalid)
}
