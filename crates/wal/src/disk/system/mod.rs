//! The system calls that only Linux has. Other systems, and builds with the feature `portable`, get replacements.
//!
//! Data is durable after the standard library's syncs, which on
//! macOS use `F_FULLFSYNC` and therefore also flush the drive's cache.

#[cfg(all(target_os = "linux", not(feature = "portable")))]
mod linux;
#[cfg(any(not(target_os = "linux"), feature = "portable"))]
mod portable;

#[cfg(all(target_os = "linux", not(feature = "portable")))]
pub use linux::*;
#[cfg(any(not(target_os = "linux"), feature = "portable"))]
pub use portable::*;
