//! Probes the segment volume, so that a fault and its end are found without a client's request.
//!
//! Reads and writes have a thread each, because a frozen file system blocks only writes.
//!
//! Must never: make the writer or a shutdown wait for a probe.

use std::io;
use std::sync::Arc;
use std::sync::mpsc::{self, SyncSender};
use std::thread;
use std::time::{Duration, Instant};

use super::{SegmentVolume, VolumeHealth, VolumeKind, VolumeState};
use crate::audit::Audit;
use crate::{DiskSpaceLevel, Shared, Threads};

const READ_INTERVAL: Duration = Duration::from_millis(500);
const WRITE_INTERVAL: Duration = Duration::from_secs(2);

/// The probes of a segment volume. Dropping them ends their threads.
pub struct Probes {
    shared: Arc<Shared>,
    volume: Arc<SegmentVolume>,
    all: [Probe; 2],
    logged: VolumeHealth,
}

struct Probe {
    interval: Duration,
    started_at: Option<Instant>,
    runner: Runner,
}

enum Runner {
    Thread(SyncSender<()>),
    Caller(Box<dyn FnMut() + Send>),
}

impl Probe {
    fn new(
        threads: Threads,
        interval: Duration,
        mut work: impl FnMut() + Send + 'static,
    ) -> io::Result<Self> {
        let runner = if threads == Threads::None {
            Runner::Caller(Box::new(work))
        } else {
            let (sender, requests) = mpsc::sync_channel(0);
            thread::Builder::new()
                .name("wal-probe".into())
                .spawn(move || requests.iter().for_each(|()| work()))?;
            Runner::Thread(sender)
        };
        Ok(Self { interval, started_at: None, runner })
    }

    fn start_if_due(&mut self, now: Instant) {
        if self.started_at.is_none_or(|at| now.duration_since(at) >= self.interval) {
            self.started_at = Some(now);
            match &mut self.runner {
                // This fails while the previous probe is running.
                Runner::Thread(sender) => _ = sender.try_send(()),
                Runner::Caller(work) => work(),
            }
        }
    }
}

impl Probes {
    /// Returns the probes, if the segments have a volume of their own.
    pub fn start(shared: &Arc<Shared>) -> io::Result<Option<Self>> {
        let Some(volume) = shared.segment_volume.clone() else { return Ok(None) };
        volume.identify(&shared.dir, &*shared.options.salt)?;
        let (read, written, audited) = (volume.clone(), volume.clone(), shared.clone());
        let (threads, mut audit) = (shared.options.threads, Audit::new(VolumeKind::Segments));
        let reads = Probe::new(threads, READ_INTERVAL, move || {
            read.probe_reads();
            audit.step(&audited);
        })?;
        let writes = Probe::new(threads, WRITE_INTERVAL, move || written.probe_writes())?;
        Ok(Some(Self {
            shared: shared.clone(),
            volume,
            all: [writes, reads],
            logged: VolumeHealth::default(),
        }))
    }

    /// Starts the probes that are due, and logs a change of the volume's health.
    pub fn step(&mut self) {
        let now = self.shared.options.clock.now();
        self.all.iter_mut().for_each(|probe| probe.start_if_due(now));
        let (health, dir) = (self.volume.health(), self.volume.dir.display());
        if std::mem::replace(&mut self.logged, health) == health {
            return;
        }
        match (health.state, health.level) {
            (VolumeState::Healthy, DiskSpaceLevel::Ample) => {
                tracing::info!(%dir, "WAL: the segment volume works again");
            }
            (VolumeState::Healthy, level) => {
                tracing::warn!(%dir, ?level, "WAL: the segment volume is nearly full");
            }
            (state, _) => tracing::warn!(%dir, "WAL: the segment volume {state}"),
        }
        self.shared.reclaim.want();
    }
}
