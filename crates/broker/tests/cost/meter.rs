//! Counts what the process does while a request is served.

use std::alloc::System;
use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};

use cap::Cap;

#[global_allocator]
static ALLOCATOR: Cap<System> = Cap::new(System, usize::MAX);

/// How many times callgrind has written its counters.
static DUMPS: AtomicUsize = AtomicUsize::new(0);

/// The output file of callgrind, if the test runs under it as `tests/cost.sh` starts it.
pub fn callgrind_output() -> Option<PathBuf> {
    std::env::var_os("COST_CALLGRIND_OUTPUT").map(PathBuf::from)
}

/// What the process did between [`Meter::start`] and [`Meter::stop`].
pub struct Counts {
    /// The sum of all allocations, in bytes, however briefly they lived.
    pub allocated: usize,
    /// `None` without callgrind.
    pub instructions: Option<usize>,
}

pub struct Meter {
    allocated: usize,
}

impl Meter {
    pub fn start() -> Self {
        let allocated = ALLOCATOR.total_allocated();
        cost_meter_reset();
        Self { allocated }
    }

    pub fn stop(self) -> Counts {
        let dump = cost_meter_dump();
        let allocated = ALLOCATOR.total_allocated() - self.allocated;
        let instructions = callgrind_output().map(|output| {
            let path = output.with_extension(dump.to_string());
            let profile = std::fs::read(&path).unwrap();
            std::fs::remove_file(path).unwrap();
            let head = String::from_utf8_lossy(&profile[..profile.len().min(2_000)]).into_owned();
            head.lines().find_map(|line| line.strip_prefix("summary: ")).unwrap().parse().unwrap()
        });
        Counts { allocated, instructions }
    }
}

/// Callgrind sets its counters to zero when this function is called.
#[inline(never)]
fn cost_meter_reset() -> usize {
    DUMPS.load(Ordering::Relaxed)
}

/// Callgrind writes its counters when this function is called. Returns the number of the file.
#[inline(never)]
fn cost_meter_dump() -> usize {
    DUMPS.fetch_add(1, Ordering::Relaxed) + 1
}
