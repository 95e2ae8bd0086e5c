//! Decisions without I/O or a clock.

pub(crate) mod liveness;
pub mod membership;
mod progress;

pub use self::progress::{Progress, Replication};
