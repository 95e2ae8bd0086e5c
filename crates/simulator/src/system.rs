//! The clock and the random numbers that every crate in this program gets from the operating system: simulated ones.
//!
//! A run must follow from its seed alone. The nodes are given their time and random numbers (`Host`), but
//! libraries are not: std seeds each hash map from `getrandom`, and so the order in which its entries are
//! visited; tokio seeds the order in which `select!` looks at its branches in the same way; HTTP/2 answers
//! carry the date. None of them can be given another source, so this program defines the two functions of the
//! C library that they all call. A third one hides the memory and CPU time of the process, whose digits would
//! change the length of the nodes' reports, and so the number of packets.
//!
//! Must never: be linked into a program that serves real clients.

#![allow(unsafe_code, reason = "functions of the C library can be replaced in no other way")]

use std::ffi::CStr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use libc::{c_char, c_int, c_uint, c_void, clockid_t, size_t, ssize_t, timespec};

/// The time since the simulation began, in microseconds.
static NOW: AtomicU64 = AtomicU64::new(0);
/// How far all dates have [skipped](skip) ahead, in seconds.
static SKIPPED: AtomicU64 = AtomicU64::new(0);
/// The state of the random numbers, as in `SplitMix64`.
static RANDOM: AtomicU64 = AtomicU64::new(0);

/// What the clocks show when a simulation begins, in seconds: 2026-01-01, and a machine that has run for a day.
const BEGAN: u64 = 1_767_225_600;
const RAN_FOR: u64 = 86_400;

/// Lets all random numbers follow from `seed`.
pub fn seed(seed: u64) {
    RANDOM.store(seed, Ordering::Relaxed);
}

/// Sets the time since the simulation began.
pub fn set_time(now: Duration) {
    NOW.store(now.as_micros() as u64, Ordering::Relaxed);
}

/// The time since the simulation began.
pub fn now() -> Duration {
    Duration::from_micros(NOW.load(Ordering::Relaxed))
}

/// Advances the date, and no monotonic clock.
pub fn skip(time: Duration) {
    SKIPPED.fetch_add(time.as_secs(), Ordering::Relaxed);
}

/// The date at the beginning of the simulation plus the skipped time, in seconds since 1970.
fn date_origin() -> u64 {
    BEGAN + SKIPPED.load(Ordering::Relaxed)
}

/// Returns what a correct clock shows, in milliseconds since 1970.
pub fn date_ms() -> i64 {
    (date_origin() * 1000 + NOW.load(Ordering::Relaxed) / 1000) as i64
}

fn next_random() -> u64 {
    const STEP: u64 = 0x9e37_79b9_7f4a_7c15;
    let mut z = RANDOM.fetch_add(STEP, Ordering::Relaxed).wrapping_add(STEP);
    z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ (z >> 31)
}

/// In place of getrandom(2).
///
/// # Safety
/// As in the C library, `buffer` points to `length` writable bytes.
#[unsafe(no_mangle)]
unsafe extern "C" fn getrandom(buffer: *mut c_void, length: size_t, _: c_uint) -> ssize_t {
    // SAFETY: the caller promises that these bytes are its own.
    let bytes = unsafe { std::slice::from_raw_parts_mut(buffer.cast::<u8>(), length) };
    for chunk in bytes.chunks_mut(8) {
        chunk.copy_from_slice(&next_random().to_le_bytes()[..chunk.len()]);
    }
    length as ssize_t
}

/// In place of `clock_gettime(2)`.
///
/// # Safety
/// As in the C library, `time` points to a writable `timespec`.
#[unsafe(no_mangle)]
unsafe extern "C" fn clock_gettime(clock: clockid_t, time: *mut timespec) -> c_int {
    let now = NOW.load(Ordering::Relaxed);
    let began = if clock == libc::CLOCK_REALTIME { date_origin() } else { RAN_FOR };
    let shown =
        timespec { tv_sec: (began + now / 1_000_000) as i64, tv_nsec: (now % 1_000_000 * 1000) as i64 };
    // SAFETY: the caller promises that `time` is its own.
    unsafe { time.write(shown) };
    0
}

/// In place of open(2). Without `/proc/self/statm`, a node reports no usage of the machine.
///
/// # Safety
/// As in the C library, `path` points to a terminated string.
#[unsafe(no_mangle)]
unsafe extern "C" fn open64(path: *const c_char, flags: c_int, mode: c_uint) -> c_int {
    // SAFETY: the caller promises that `path` is a string. `mode` is only read if `flags` require it.
    unsafe {
        // No file has an empty name.
        let path = if CStr::from_ptr(path) == c"/proc/self/statm" { c"".as_ptr() } else { path };
        libc::openat(libc::AT_FDCWD, path, flags, mode)
    }
}
