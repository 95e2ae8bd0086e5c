//! Marks a topic that was created automatically: the last 32 bits of its id are a hash of the others.

use twox_hash::XxHash3_64;
use uuid::Uuid;

/// The id for a topic that is created automatically.
pub(super) fn marked(random: Uuid) -> Uuid {
    let head = random.as_u128() >> 32;
    Uuid::from_u128(head << 32 | u128::from(XxHash3_64::oneshot(&head.to_be_bytes()) >> 32))
}

/// Whether the topic with this id was created automatically.
pub fn is_auto_created(id: Uuid) -> bool {
    marked(id) == id
}
