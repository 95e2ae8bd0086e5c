//! Runs the [share partitions](chronik_log::share) of a replica.
//!
//! - [`leader`]: commits changes, confirms the leadership and expires locks;
//! - [`delivery`]: acquires and acknowledges records for members; [`turns`]: the order of waiting fetches;
//! - [`reader`]: reads the batches of a fetch;
//! - [`transfer`]: waits for held records before a leadership transfer, and passes the remaining locks on;
//!   [`pauses`]: when each group stops getting records for it;
//! - [`admin`]: reads and changes the state for coordinators and operators;
//! - [`changed`]: reports changed partitions to the node's background tasks.

mod admin;
mod changed;
mod delivery;
mod leader;
mod pauses;
mod reader;
mod transfer;
mod turns;

use chronik_log::share::{Refusal, SharePolicy};

use crate::ReadError;

pub use changed::ChangedPartitions;
pub use delivery::{AutoOffset, Confirmation, Delivery, ShareFetch, ShareWaiting};
pub(crate) use leader::Leader;
pub(crate) use transfer::InheritedLocks;
pub use transfer::{LockSender, LockTransfer, Suspension};

/// Returns the current settings of a share group; `None` while the node stops.
pub type SharePolicies = Box<dyn Fn(&str) -> Option<SharePolicy> + Send + Sync>;

/// Why an operation on a share partition failed.
#[derive(Debug, thiserror::Error)]
pub enum ShareError {
    /// This node does not lead the partition (any more). A change may still be committed.
    #[error("this node does not lead the partition")]
    NotLeader,
    /// This replica is corrupt.
    #[error("this node's replica of the partition is corrupt and cannot serve requests")]
    Unavailable,
    /// This node's disk is full. Nothing was changed.
    #[error("this node's disk is full, so it cannot store the progress of share groups")]
    DiskFull,
    /// The records cannot be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// Nothing was changed.
    #[error(transparent)]
    Refused(#[from] Refusal),
}
