//! Garbage collection in the object store.
//!
//! - [`erase`]: erases the records of deleted topics on request;
//! - [`expired`]: deletes what was deleted in the cluster more than `keep_deleted` ago;
//! - [`tails`]: deletes shared objects (`tail/`) whose records are now in remote segments.

pub mod erase;
pub mod expired;
pub mod tails;
