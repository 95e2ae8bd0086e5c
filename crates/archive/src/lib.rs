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
//! - [`settings`]: a cluster's topics, users, ACLs and quotas; [`index`]: the history of deleted tails;
//! - [`store`]: the object store; [`providers`]: the client for each kind of store; [`lazy_store`]: opens it
//!   on first use; `http`: proxies and timeouts; [`identity`]: which nodes share a store; `mounts`: whether
//!   a directory lacks its mount.
//!
//! What the broker's archive service does with them:
//!
//! - [`progress`]: how far a partition is archived; [`schedule`]: how often the slow tasks run;
//! - [`search`]: what the store has of a partition; [`verify`]: whether that can be read back;
//!   [`gaps`]: the records that a restore would lack;
//! - [`timelines`]: one folder for each history of a cluster; [`inherit`]: the segments that two of them share;
//!   [`compare`]: whether archived records are those of the live log;
//! - [`transactions`]: which transactions the store has whole;
//! - [`remote_read`]: reads tiered records through a cache; [`shared_task`]: one fetch for many readers;
//! - [`access`], [`standby`]: the commands that make a cluster match archived settings;
//! - [`fences`]: how a promoted standby stops its primary;
//! - [`revocations`]: the revocations and erasures that a rollback repeats;
//! - [`gc`]: deletes expired objects and superseded tails.
//!
//! Records are archived only once they are committed, and objects never change. Writing the same records
//! twice is therefore harmless, as when a leader has not yet learned that it was deposed.
//!
//! Must never: depend on Raft, on nodes, or on the local log.

pub mod access;
pub mod compare;
pub mod coverage;
pub mod fences;
pub mod gaps;
pub mod gc;
pub mod group_settings;
pub mod history;
mod http;
pub mod identity;
pub mod index;
pub mod inherit;
pub mod layout;
pub mod lazy_store;
pub mod moments;
mod mounts;
pub mod names;
pub mod object;
pub mod progress;
pub mod providers;
pub mod remote_read;
pub mod remote_segments;
pub mod revocations;
pub mod schedule;
pub mod search;
pub mod settings;
pub mod shared_task;
pub mod standby;
pub mod store;
pub mod timelines;
pub mod transactions;
pub mod verify;
mod versions;

pub use coverage::{Coverage, Part};
pub use history::{Bounds, End, History, PartitionKey, Start, Starts};
pub use layout::{CompactedCopy, Layout};
pub use moments::{Moment, Moments};
pub use object::{Footer, MAX_OBJECT_BYTES, ObjectBuilder, Run};
pub use remote_segments::RemoteSegment;
pub use store::{Link, Object, Store, StoreError, Usage};
