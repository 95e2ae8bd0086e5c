//! Share partitions (KIP-932): the progress of each share group in one partition.
//!
//! | module | subject |
//! |---|---|
//! | `state`, `discarded` | what every replica stores for a group: its unfinished and its discarded records |
//! | `entry` | the control entry that changes this state |
//! | `partition`, `acquisition` | what only the leader has for a group: locks, and the choice of records |
//! | `retry`, `window` | likewise: the delays between deliveries, and the limit on new records |
//! | `transfer` | the locks that a leader passes to its successor |
//! | `redelivery` | how discarded records become new again |
//! | `leader` | the leader's share partitions, and the entry that it proposes next |
//!
//! The leader changes a copy of the state at once, and proposes the same changes in the same order.
//!
//! Must never: let the effect of a change depend on anything but the group's state. Other entries, such as a
//! new log start offset, may get into the log before it.

mod acquisition;
mod discarded;
mod entry;
mod leader;
mod partition;
mod redelivery;
mod retry;
mod state;
#[cfg(test)]
mod tests;
mod transfer;
mod window;

pub use acquisition::{AcquiredRecords, Demand, LogBatch};
pub use discarded::{Cause, Discarded};
pub use entry::ShareGroups;
pub(crate) use entry::{SHARE, ShareEntry};
pub use leader::{MAX_GROUPS, ShareLeader};
pub use partition::{Action, InFlight, Now, Refusal, SharePartition, SharePolicy, ShareView};
pub use redelivery::{OffsetOutcomes, OffsetRedelivery};
pub use retry::RetryBackoff;
pub use state::{Archiving, DeliveryState, ShareState, StateBatch};
pub use transfer::TransferredLock;
