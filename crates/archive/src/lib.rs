//! The archive: a cluster's data, stored as objects in an object store, from which the cluster can be
//! restored.
//!
//! - [`object`]: the format of an object with records, and its footer;
//! - [`names`]: object names;
//! - [`coverage`]: which objects make up the log of a partition, and where it ended at a time;
//! - [`layout`]: which compacted copy replaces the first of these objects;
//! - [`moments`]: the end offset of a log over time; [`history`]: its start and end offsets, stored apart
//!   from its records;
//! - [`remote_segments`]: remote segments, the permanent objects of one partition;
//! - [`store`]: the object store, the only module that does I/O; [`providers`]: the client for each kind of
//!   store.
//!
//! Records are archived only once they are committed, and objects never change. Writing the same records
//! twice is therefore harmless, as when a leader has not yet learned that it was deposed.
//!
//! Must never: depend on Raft, on nodes, or on the local log.

pub mod coverage;
pub mod history;
pub mod layout;
pub mod moments;
pub mod names;
pub mod object;
pub mod providers;
pub mod remote_segments;
pub mod store;

pub use coverage::{Coverage, Part};
pub use history::{Bounds, End, History, PartitionKey, Start, Starts};
pub use layout::{CompactedCopy, Layout};
pub use moments::{Moment, Moments};
pub use object::{Footer, ObjectBuilder, Run};
pub use remote_segments::RemoteSegment;
pub use store::{Link, Object, Store, StoreError, Usage};
