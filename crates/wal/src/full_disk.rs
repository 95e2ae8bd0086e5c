//! Writes that must succeed although the disk is full: they first take space from the next file, and then
//! wait for space.
//!
//! Must never: stop retrying while the WAL is open. Nothing is acknowledged meanwhile, and nothing lost.

use std::io;
use std::time::Duration;

use super::Shared;
use super::disk_pressure::is_out_of_space;
use super::file::WalFile;
use super::preallocator::SMALLEST;

/// The time between two attempts to write to a full disk.
const PAUSE: Duration = Duration::from_millis(100);

/// Calls `act` until it does not fail for lack of space any more, or until the WAL is being closed.
pub fn retry_until_space<T>(shared: &Shared, mut act: impl FnMut() -> io::Result<T>) -> io::Result<T> {
    let mut is_logged = false;
    loop {
        match act() {
            Err(error) if is_out_of_space(&error) && !shared.queue.is_closing() => {
                if !std::mem::replace(&mut is_logged, true) {
                    tracing::error!(
                        "WAL: the disk is full, the reserve is used up: all writes are blocked until space is freed"
                    );
                }
                shared.options.clock.sleep(PAUSE);
            }
            done => return done,
        }
    }
}

/// Calls `act`. While it fails for lack of space, frees a part of the `next` file and tries again. `size` is
/// the regular size of WAL files.
pub fn borrowing(
    next: Option<&WalFile>,
    size: u64,
    mut act: impl FnMut() -> io::Result<()>,
) -> io::Result<()> {
    loop {
        match (act(), next) {
            (Err(error), Some(next)) if is_out_of_space(&error) && lend(next, size)? => {}
            (done, _) => return done,
        }
    }
}

/// Frees half of a prepared file, for what must be written before the file is used. Returns false if too little of it
/// is left.
fn lend(file: &WalFile, size: u64) -> io::Result<bool> {
    let half = file.len() / 2;
    if half < size / SMALLEST {
        return Ok(false);
    }
    file.cut(half)?;
    Ok(true)
}
