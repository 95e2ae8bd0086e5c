//! Carries topic ids through the structs of `kafka-protocol`, in versions where these have only a name.
//!
//! The id takes the place of the name as a URN, which is not a valid topic name.

use bytes::{BufMut, BytesMut};
use kafka_protocol::{messages::TopicName, protocol::StrBytes};
use uuid::{Uuid, fmt::Urn};

use super::{Field, STRING, UUID, between, since};

/// Returns the name that stands for an id.
pub(crate) fn to_name(id: Uuid) -> TopicName {
    TopicName(StrBytes::from_string(id.urn().to_string()))
}

/// Returns the id that a name stands for; `None` for an ordinary name.
pub(crate) fn from_name(name: &[u8]) -> Option<Uuid> {
    (name.len() == Urn::LENGTH).then(|| Uuid::try_parse_ascii(name).ok())?
}

/// The name of a topic, which the next version replaces by its id. Both versions must be flexible.
pub(super) const fn name_until(version: i16) -> Field {
    between(0, version, "name", STRING).or_converted(write_id)
}

/// The id that replaces the name.
pub(super) const fn id_since(version: i16) -> Field {
    since(version, "topic_id", UUID).or_converted(write_name)
}

fn write_id(compact_name: &[u8], out: &mut BytesMut) {
    out.put_slice(compact_name.get(1..).and_then(from_name).unwrap_or_default().as_bytes());
}

fn write_name(id: &[u8], out: &mut BytesMut) {
    let urn = Uuid::from_slice(id).unwrap_or_default().urn();
    out.put_u8(Urn::LENGTH as u8 + 1);
    out.put_slice(urn.encode_lower(&mut [0; Urn::LENGTH]).as_bytes());
}
