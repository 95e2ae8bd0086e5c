//! Tracks which peers are low on disk space.
//!
//! Must never: treat a node that has not reported its disk pressure as full.

use std::collections::BTreeMap;

use parking_lot::RwLock;

use crate::wire;
use chronik_wal::DiskSpaceLevel;

/// The disk pressure that each peer last reported. Peers with ample space, nearly always all, are omitted.
#[derive(Debug, Default)]
pub(super) struct DiskPressures(RwLock<BTreeMap<i32, DiskSpaceLevel>>);

impl DiskPressures {
    /// Records a peer's reported disk pressure. Returns whether it has changed.
    pub(super) fn note(&self, peer: i32, said: wire::DiskSpaceLevel) -> bool {
        let room = match said {
            wire::DiskSpaceLevel::Ample => DiskSpaceLevel::Ample,
            wire::DiskSpaceLevel::Low => DiskSpaceLevel::Low,
            wire::DiskSpaceLevel::Full => DiskSpaceLevel::Full,
        };
        if self.of(peer) == room {
            return false;
        }
        let mut disk_pressure = self.0.write();
        if room == DiskSpaceLevel::Ample {
            disk_pressure.remove(&peer)
        } else {
            disk_pressure.insert(peer, room)
        };
        true
    }

    /// Forgets a peer that this node is no longer connected to.
    pub(super) fn forget(&self, peer: i32) {
        self.0.write().remove(&peer);
    }

    /// The peer's last reported disk pressure.
    pub(super) fn of(&self, peer: i32) -> DiskSpaceLevel {
        self.0.read().get(&peer).copied().unwrap_or_default()
    }

    /// Whether all peers have ample disk space.
    pub(super) fn are_ample(&self) -> bool {
        self.0.read().is_empty()
    }
}

/// Converts the disk pressure to its wire form.
pub(super) fn room_to_wire(room: DiskSpaceLevel) -> wire::DiskSpaceLevel {
    match room {
        DiskSpaceLevel::Ample => wire::DiskSpaceLevel::Ample,
        DiskSpaceLevel::Low => wire::DiskSpaceLevel::Low,
        DiskSpaceLevel::Full => wire::DiskSpaceLevel::Full,
    }
}
