//! Share groups for operators. The coordinator knows a group's members and partitions, and each partition's leader
//! has its delivery state.
//!
//! - [`leader`]: what a leader reports and changes; [`states`]: its reports, gathered for whole groups;
//! - [`changes`]: pausing, skipping and resetting; [`discarded`]: listing and redelivering; [`ranges`]: their arithmetic;
//! - [`letters`]: redelivering by dead letters; [`redelivery`]: a leader's part in both;
//! - [`unattended`]: the poll for partitions that no member fetches.

mod changes;
mod discarded;
mod leader;
mod letters;
mod ranges;
mod redelivery;
mod states;
mod unattended;

pub(super) use leader::QuietTimes;
pub(crate) use leader::{ShareReply, ShareTask};
pub(super) use states::{GroupShares, MAX_IN_FLIGHT, SharesByGroup};
pub use unattended::UNATTENDED_POLL_INTERVAL;
