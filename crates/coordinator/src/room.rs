//! Limits the bytes that the groups of a node hold in memory. Anybody may join a group or name a new one, and what
//! members say about themselves is kept for as long as their sessions.
//!
//! Must never refuse a member of an ordinary size because others have taken all that there is for large ones.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::CoordinatorConfig;

/// A member that needs no more bytes than this may also use the last quarter of the room.
const ORDINARY: usize = 16 << 10;

/// The bytes that all groups of a node share.
#[derive(Debug)]
pub struct Room {
    most: usize,
    taken: AtomicUsize,
}

impl Room {
    /// Creates room for `most` bytes.
    pub fn new(most: usize) -> Arc<Self> {
        Arc::new(Self { most, taken: AtomicUsize::new(0) })
    }

    /// Whether there is room for a member that needs this many more bytes.
    pub fn is_there_for(&self, bytes: usize) -> bool {
        self.fits(bytes, bytes <= ORDINARY)
    }

    /// Whether this many more bytes fit. The last quarter is the reserve.
    pub fn fits(&self, bytes: usize, may_use_reserve: bool) -> bool {
        let most = if may_use_reserve { self.most } else { self.most / 4 * 3 };
        bytes == 0 || self.taken.load(Ordering::Relaxed).saturating_add(bytes) <= most
    }

    /// Returns the share of one group, which takes no bytes yet.
    pub fn share(self: &Arc<Self>) -> Share {
        Share { room: self.clone(), bytes: 0 }
    }
}

/// What the consumer groups of a node share.
#[derive(Debug)]
pub struct GroupMemory {
    /// For members and what they report about themselves.
    pub members: Arc<Room>,
    /// For committed offsets, and those of open transactions.
    pub offsets: Arc<Room>,
    /// When a commit was last rejected because `offsets` was full.
    pub last_rejection: Mutex<Option<Instant>>,
}

impl GroupMemory {
    /// Creates the limits that the settings ask for.
    pub fn new(config: &CoordinatorConfig) -> Arc<Self> {
        Arc::new(Self {
            members: Room::new(config.members_max_bytes),
            offsets: Room::new(config.offsets_max_bytes),
            last_rejection: Mutex::default(),
        })
    }
}

/// The bytes that one group takes. Dropping the share gives them back.
#[derive(Debug)]
pub struct Share {
    room: Arc<Room>,
    bytes: usize,
}

impl Share {
    /// Sets how many bytes the group takes.
    pub fn set(&mut self, bytes: usize) {
        self.room.taken.fetch_add(bytes, Ordering::Relaxed);
        self.room.taken.fetch_sub(self.bytes, Ordering::Relaxed);
        self.bytes = bytes;
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        self.set(0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_quarter_is_for_ordinary_members() {
        let room = Room::new(400 << 10);
        let (mut large, mut ordinary) = (room.share(), room.share());
        assert!(room.is_there_for(300 << 10) && !room.is_there_for(301 << 10));
        large.set(300 << 10);
        assert!(room.is_there_for(ORDINARY) && !room.is_there_for(ORDINARY + 1));
        ordinary.set(100 << 10);
        assert!(room.is_there_for(0) && !room.is_there_for(1));
        large.set(1);
        drop(ordinary);
        assert!(room.is_there_for(299 << 10));
    }
}
