//! This node's volumes, for its report and its metrics.

use std::time::Duration;

use chronik_node::base::metrics::VolumeMetrics;
use chronik_raft::liveness::Impairment;
use chronik_status::VolumeReport;
use chronik_wal::{Volume, VolumeKind, VolumeState};
use tokio::time::Instant;

use super::StatusService;

/// The period whose free space gives the forecast.
const FORECAST_PERIOD: Duration = Duration::from_hours(1);

/// Which volume the history of the free space describes.
#[derive(Default)]
pub(super) struct FullestVolume {
    number: Option<u64>,
    changed_at: Option<Instant>,
}

impl FullestVolume {
    pub(super) fn note(&mut self, number: u64) {
        if self.number.replace(number).is_some_and(|before| before != number) {
            self.changed_at = Some(Instant::now());
        }
    }

    /// The difference between two volumes is no growth.
    pub(super) fn allows_forecast(&self) -> bool {
        self.changed_at.is_none_or(|at| at.elapsed() > FORECAST_PERIOD)
    }
}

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
