//! Share groups in the `group` commands: [`describe`] renders one, and [`discarded`] and [`redeliver`] act on a
//! [`selection`] of the records that it has discarded.

pub(crate) mod describe;
mod discarded;
mod redeliver;
mod selection;

pub use discarded::DiscardedArgs;
pub use redeliver::RedeliverArgs;
