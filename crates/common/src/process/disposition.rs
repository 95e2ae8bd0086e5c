//! The action that the kernel takes for a signal.

#![allow(unsafe_code, reason = "no safe library reads the action of a signal without replacing it")]

use std::ffi::c_int;
use std::{mem, ptr};

use signal_hook::low_level::raise;

/// Whether the signal is ignored, as `nohup` arranges for SIGHUP.
pub(super) fn is_ignored(signal: c_int) -> bool {
    replace(signal, None).sa_sigaction == libc::SIG_IGN
}

pub(super) fn ignore(signal: c_int) {
    replace(signal, Some(&without_handler(libc::SIG_IGN)));
}

pub(super) fn restore_default(signal: c_int) {
    replace(signal, Some(&without_handler(libc::SIG_DFL)));
}

/// Runs `send` while the signal has its default action.
pub(super) fn with_default(signal: c_int, send: impl FnOnce()) {
    let previous = replace(signal, Some(&without_handler(libc::SIG_DFL)));
    send();
    replace(signal, Some(&previous));
}

/// Takes the default action of a signal.
pub(super) fn raise_default(signal: c_int) {
    // This fails only for an invalid number.
    with_default(signal, || drop(raise(signal)));
}

fn without_handler(action: libc::sighandler_t) -> libc::sigaction {
    // SAFETY: all fields are integers or optional function pointers, for which zero is valid.
    let mut zeroed: libc::sigaction = unsafe { mem::zeroed() };
    zeroed.sa_sigaction = action;
    zeroed
}

/// Returns the current action, and replaces it if `new` is given.
fn replace(signal: c_int, new: Option<&libc::sigaction>) -> libc::sigaction {
    let mut previous = without_handler(libc::SIG_DFL);
    // SAFETY: both pointers are valid during the call. `new` has no handler, or one that this function has returned.
    unsafe { libc::sigaction(signal, new.map_or(ptr::null(), ptr::from_ref), &raw mut previous) };
    previous
}
