//! The speed of a machine's disk. Its content is in a [`MemoryDisk`], where every operation is instant, so a
//! drive delays the steps of the WAL instead.

use std::sync::Arc;
use std::time::{Duration, Instant};

use chronik_broker::Host;
use chronik_wal::Clock;
use chronik_wal::disk::MemoryDisk;
use parking_lot::Mutex;

use crate::resources::DiskSpeed;

/// The flush time of a disk that has stalled.
pub const STALLED: Duration = Duration::MAX;

/// The number of bytes that become free whenever the WAL sleeps on a full disk.
const FREED_PER_SLEEP: u64 = 1 << 10;

/// A drive. Clones are the same one.
#[derive(Clone, Default)]
pub struct Drive {
    flush_time: Arc<Mutex<Duration>>,
    speed: Arc<Mutex<Option<DiskSpeed>>>,
}

impl Drive {
    /// Sets how long each flush takes, including the one in flight. Zero is a healthy disk.
    pub fn set_flush_time(&self, time: Duration) {
        *self.flush_time.lock() = time;
    }

    /// Makes a flush take longer the more it writes.
    pub fn set_speed(&self, speed: DiskSpeed) {
        *self.speed.lock() = Some(speed);
    }

    fn time_for(&self, bytes: u64) -> Duration {
        let transfer = self.speed.lock().map_or(Duration::ZERO, |speed| speed.time_for(bytes));
        self.flush_time.lock().saturating_add(transfer)
    }

    /// Makes the WAL of a new process wait for this drive.
    pub fn attach(&self, host: &mut Host, disk: MemoryDisk) {
        let clock = Arc::new(WalClock { disk, sleeps_until: Mutex::default() });
        let drive = self.clone();
        host.wal.clock = clock.clone();
        host.is_disk_ready = Arc::new(move |wal| {
            !clock.is_asleep()
                && wal.queued_for().is_none_or(|waited| waited >= drive.time_for(wal.queued_bytes()))
        });
    }
}

/// A WAL that has used up its reserve sleeps until there is space, which would block the only thread for
/// ever. So each sleep frees a little space, as another process might, and delays the WAL's next step.
struct WalClock {
    disk: MemoryDisk,
    sleeps_until: Mutex<Option<Instant>>,
}

impl WalClock {
    fn is_asleep(&self) -> bool {
        self.sleeps_until.lock().is_some_and(|until| self.now() < until && self.disk.free_space().is_some())
    }
}

impl Clock for WalClock {
    fn now(&self) -> Instant {
        tokio::time::Instant::now().into_std()
    }

    fn sleep(&self, time: Duration) {
        let Some(free) = self.disk.free_space() else { return };
        self.disk.set_free_space(Some(free + FREED_PER_SLEEP));
        let mut until = self.sleeps_until.lock();
        *until = until.max(Some(self.now())).map(|from| from + time);
    }
}
