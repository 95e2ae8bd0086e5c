//! Frees the blocks of a deleted file in steps.
//!
//! A file system frees all blocks of a deleted file when its last descriptor is closed. If it also discards them, the
//! disk may complete no flush for hundreds of milliseconds. The reclaimer therefore shortens the file first, and
//! leaves the disk to the writer after each step.
//!
//! Must never: shorten a file that still has a name or a reader, or whose name a crash could restore.

use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use crate::disk::DiskFile;
use crate::{DiskSpaceLevel, Options, Shared};

const STEP_BYTES: u64 = 4 << 20;
const MAX_PAUSE: Duration = Duration::from_millis(20);
/// A step frees at least this multiple of what was appended during the previous one, so that the writer cannot
/// outpace the reclaimer.
const LEAD: u64 = 4;

/// The bytes that one step frees under light load.
pub fn step_bytes(options: &Options) -> u64 {
    STEP_BYTES.min(options.clamped_file_size() / 2)
}

/// Shortens and closes a file whose deletion is durable and that has no reader. Closing frees whatever is left, so
/// errors are ignored.
pub fn shrink(shared: &Shared, file: Box<dyn DiskFile>) {
    let (Ok(false), Ok(mut size)) = (file.has_name(), file.size()) else { return };
    let mut appended = shared.counters.bytes.load(Relaxed);
    while size > 0 && !is_urgent(shared) {
        let before = std::mem::replace(&mut appended, shared.counters.bytes.load(Relaxed));
        size = size.saturating_sub(step_bytes(&shared.options).max(LEAD * (appended - before)));
        let began = shared.options.clock.now();
        if file.set_size(size).is_err() {
            return;
        }
        pause(shared, began);
    }
}

/// Sleeps for the duration of the step that started at `began`.
pub fn pause(shared: &Shared, began: Instant) {
    let clock = &shared.options.clock;
    let took = clock.now().duration_since(began);
    if !took.is_zero() && !is_urgent(shared) {
        clock.sleep(took.min(MAX_PAUSE));
    }
}

fn is_urgent(shared: &Shared) -> bool {
    shared.gauge.room() != DiskSpaceLevel::Ample || shared.reclaim.is_over()
}
