//! The APIs of share groups (KIP-932).
//!
//! - [`groups`]: heartbeats and descriptions, which go to the coordinator;
//! - [`records`]: `ShareFetch` and `ShareAcknowledge`, from [`acknowledgements`], [`acquisition`] and [`frame`];
//! - [`offsets`], [`positions`]: changing and describing start offsets;
//! - [`access`]: the checks that they have in common.

mod access;
mod acknowledgements;
mod acquisition;
mod frame;
pub(super) mod groups;
pub(super) mod offsets;
pub(super) mod positions;
pub(super) mod records;
