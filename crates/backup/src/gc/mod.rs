//! The tasks that run the archive's [garbage collection](chronik_archive::gc): [`expired`] on every leader,
//! [`tails`] on the metadata leader.

pub(super) mod expired;
pub(super) mod tails;
