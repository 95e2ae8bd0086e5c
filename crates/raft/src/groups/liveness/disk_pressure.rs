//! Tracks which peers are low on disk space, and converts the health of volumes for the gossip.
//!
//! Must never: treat a node that has not reported its disk pressure as full.

use std::collections::BTreeMap;

use parking_lot::RwLock;

use crate::wire;
use chronik_wal::{DiskSpaceLevel, VolumeHealth, VolumeState, WalFault};

/// The disk pressure that each peer last reported. Peers with ample space, nearly always all, are omitted.
#[derive(Debug, Default)]
pub(super) struct DiskPressures(RwLock<BTreeMap<i32, DiskSpaceLevel>>);

impl DiskPressures {
    /// Records a peer's reported disk pressure. Returns whether it has changed.
    pub(super) fn note(&self, peer: i32, said: wire::DiskSpaceLevel) -> bool {
        let room = room_from_wire(said);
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

fn room_from_wire(room: wire::DiskSpaceLevel) -> DiskSpaceLevel {
    match room {
        wire::DiskSpaceLevel::Ample => DiskSpaceLevel::Ample,
        wire::DiskSpaceLevel::Low => DiskSpaceLevel::Low,
        wire::DiskSpaceLevel::Full => DiskSpaceLevel::Full,
    }
}

fn state_from_wire(state: wire::VolumeState) -> VolumeState {
    match state {
        wire::VolumeState::Healthy => VolumeState::Healthy,
        wire::VolumeState::ReadOnly => VolumeState::ReadOnly,
        wire::VolumeState::Stalled => VolumeState::Stalled,
        wire::VolumeState::Failed => VolumeState::Failed,
        wire::VolumeState::Unmounted => VolumeState::Unmounted,
    }
}

fn state_to_wire(state: VolumeState) -> wire::VolumeState {
    match state {
        VolumeState::Healthy => wire::VolumeState::Healthy,
        VolumeState::ReadOnly => wire::VolumeState::ReadOnly,
        VolumeState::Stalled => wire::VolumeState::Stalled,
        VolumeState::Failed => wire::VolumeState::Failed,
        VolumeState::Unmounted => wire::VolumeState::Unmounted,
    }
}

impl From<wire::VolumeHealth> for VolumeHealth {
    fn from(report: wire::VolumeHealth) -> Self {
        Self { state: state_from_wire(report.state()), level: room_from_wire(report.level()) }
    }
}

impl From<VolumeHealth> for wire::VolumeHealth {
    fn from(health: VolumeHealth) -> Self {
        Self { state: state_to_wire(health.state).into(), level: room_to_wire(health.level).into() }
    }
}

impl From<wire::WalFault> for WalFault {
    fn from(report: wire::WalFault) -> Self {
        Self { state: state_from_wire(report.state()), path: report.path }
    }
}

impl From<WalFault> for wire::WalFault {
    fn from(fault: WalFault) -> Self {
        Self { state: state_to_wire(fault.state).into(), path: fault.path }
    }
}
