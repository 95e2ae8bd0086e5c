//! This node's volumes, for its report and its metrics.

use chronik_node::base::metrics::VolumeMetrics;
use chronik_raft::liveness::Impairment;
use chronik_status::{VolumeReport, disk_forecast};
use chronik_wal::{Volume, VolumeKind, VolumeState};

use super::StatusService;

impl StatusService {
    /// Empty if the node has only one volume.
    pub(super) fn volume_reports(&self) -> Vec<VolumeReport> {
        let wal = self.context.groups.wal();
        let report = |volume: Volume| VolumeReport {
            has_wal: volume.kind == VolumeKind::Wal,
            path: volume.path.display().to_string(),
            free: volume.space.map(|space| space.free),
            total: volume.space.map(|space| space.total),
        };
        wal.segment_volume().into_iter().flat_map(|_| wal.volumes()).map(report).collect()
    }

    /// The volumes for the forecast. The last one stores the topics.
    pub(super) fn volume_readings(&self) -> Vec<Option<disk_forecast::Volume>> {
        let (wal, stats) = (self.context.groups.wal(), self.context.groups.wal().stats());
        let volumes = wal.volumes();
        let reading = |volume: &Volume| {
            let own = match volume.kind {
                _ if volumes.len() == 1 => stats.disk_bytes + stats.segment_bytes,
                VolumeKind::Wal => stats.disk_bytes,
                VolumeKind::Segments => stats.segment_bytes,
            };
            let space = volume.space?;
            let foreign = space.total.saturating_sub(space.free).cast_signed() - own.cast_signed();
            Some(disk_forecast::Volume { free: space.free, foreign })
        };
        volumes.iter().map(reading).collect()
    }

    pub(super) fn volume_metrics(&self) -> Vec<VolumeMetrics> {
        let flushes_stall =
            self.context.liveness.impairment(self.context.id()) == Some(Impairment::DiskStalled);
        let metrics = |Volume { kind, health, space, .. }| {
            let state =
                if kind == VolumeKind::Wal && flushes_stall { VolumeState::Stalled } else { health.state };
            VolumeMetrics {
                name: kind.name(),
                state: state.name(),
                space_level: health.level as u64,
                free_bytes: space.map(|space| space.free),
                total_bytes: space.map(|space| space.total),
            }
        };
        self.context.groups.wal().volumes().into_iter().map(metrics).collect()
    }
}
