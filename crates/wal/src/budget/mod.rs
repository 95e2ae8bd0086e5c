//! The disk budget: one for all work but the flushes, which never wait for it. The [`ledger`] has the rules.
//!
//! Work pauses after its traffic, because only then is it known whether the page cache had the bytes.

mod ledger;
mod limit;

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use strum::{EnumCount, IntoEnumIterator};

pub use self::ledger::DiskSpeed;
use self::ledger::Ledger;
use crate::disk::Traffic;
use crate::{Clock, GroupLog, Wal};

/// The work that uses the disk beside the flushes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::EnumCount, strum::EnumIter, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Activity {
    /// Consumers read records that are not in memory.
    Replay,
    /// Raft reads such entries, mostly for another replica.
    Replication,
    /// The node reads records for the archive or for its other services.
    Internal,
    /// The cleaning of compacted topics.
    Compaction,
    /// Entries are moved to free space, to erase their neighbours, or to merge segments.
    Reclaim,
    /// Entries are sorted by group.
    Sorting,
    /// Replicas are compared.
    Scrub,
}

impl Activity {
    /// Its name in metrics.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// What some work has taken from the disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Cost {
    /// Its reads and writes.
    pub traffic: Traffic,
    /// How long it must pause for them.
    pub pause: Duration,
}

/// The budget of a WAL's disk.
pub struct Budget {
    clock: Arc<dyn Clock>,
    ledger: Mutex<Ledger>,
    totals: Mutex<[Cost; Activity::COUNT]>,
}

impl Budget {
    /// Limits nothing until [`Wal::set_disk_speed`] is called.
    pub fn new(clock: Arc<dyn Clock>) -> Self {
        Self {
            ledger: Mutex::new(Ledger::new(DiskSpeed::UNLIMITED, clock.now())),
            clock,
            totals: Mutex::default(),
        }
    }

    /// Notes a flush that has just ended.
    pub fn note_flush(&self, bytes: u64, duration: Duration) {
        self.ledger.lock().note_flush(bytes, duration, self.clock.now());
    }

    /// Notes the traffic of an activity, and returns how long it must pause.
    pub fn charge(&self, activity: Activity, traffic: Traffic) -> Duration {
        if traffic == Traffic::default() {
            return Duration::ZERO;
        }
        let pause = self.ledger.lock().charge(activity, traffic, self.clock.now());
        let total = &mut self.totals.lock()[activity as usize];
        total.traffic.requests += traffic.requests;
        total.traffic.bytes += traffic.bytes;
        total.pause += pause;
        pause
    }

    /// Whether the flushes leave enough for sorting.
    pub fn has_spare_load(&self) -> bool {
        self.ledger.lock().has_spare_load(self.clock.now())
    }

    /// Whether a replay would have to pause now.
    pub fn is_overdrawn(&self) -> bool {
        self.ledger.lock().is_overdrawn(self.clock.now())
    }
}

impl GroupLog {
    /// Whether a consumer would have to pause after a read from the disk.
    pub fn is_budget_overdrawn(&self) -> bool {
        self.shared.budget.is_overdrawn()
    }

    /// Runs `read`, and charges what it reads from the disk to the budget. The caller must observe the pause before it
    /// continues or responds.
    pub fn metered<T>(&self, activity: Activity, read: impl FnOnce(&Self) -> T) -> (T, Cost) {
        let disk = &self.shared.options.disk;
        let before = disk.thread_reads();
        let result = read(self);
        let traffic = disk.thread_reads().since(before);
        (result, Cost { traffic, pause: self.shared.budget.charge(activity, traffic) })
    }
}

impl Wal {
    /// Sets what the disk sustains, from which the budget of all work but the flushes follows.
    pub fn set_disk_speed(&self, speed: DiskSpeed) {
        self.inner.shared.budget.ledger.lock().speed = speed;
    }

    /// The total cost of each activity since the WAL was opened.
    pub fn disk_costs(&self) -> impl Iterator<Item = (Activity, Cost)> + use<> {
        Activity::iter().zip(*self.inner.shared.budget.totals.lock())
    }
}
