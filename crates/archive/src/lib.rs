//! The archive: what a cluster has written, as objects in an object store, from which it can be restored.
//!
//! - [`object`]: an object with records, and what its footer says of them;
//! - [`names`]: where each object is;
//! - [`coverage`]: which objects together are the log of a partition, and where it ended at a time;
//! - [`layout`]: which compacted copy replaces the first of these objects;
//! - [`moments`]: when a log had which end; [`history`]: where it began and ended, apart from its records;
//! - [`stretches`]: what the store has of one partition for good;
//! - [`store`]: the object store itself, which alone does I/O; [`providers`]: how it is reached.
//!
//! Records are archived only once they are committed, and objects never change. So whoever writes the same records a second time,
//! such as a leader that does not know yet that it was deposed, does no harm.
//!
//! Must never: know of Raft, of nodes, or of the log on the disk.

pub mod coverage;
pub mod history;
pub mod layout;
pub mod moments;
pub mod names;
pub mod object;
pub mod providers;
pub mod store;
pub mod stretches;

pub use coverage::{Coverage, Part};
pub use history::{Bounds, End, History, PartitionKey, Start, Starts};
pub use layout::{CompactedCopy, Layout};
pub use moments::{Moment, Moments};
pub use object::{Footer, ObjectBuilder, Run};
pub use store::{Link, Object, Store, StoreError, Usage};
pub use stretches::Stretch;
