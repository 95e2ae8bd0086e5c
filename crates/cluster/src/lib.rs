//! The node as a member of a cluster: its identity, the replicated metadata, and the calls between nodes.
//!
//! - [`identity`]: the cluster and node that a data directory belongs to.
//! - [`bootstrap`]: decides whether a fresh node bootstraps a cluster, is an initial voter, joins, or waits.
//! - [`joining`]: the first start of a node, which contacts its peers and bootstraps or joins a cluster.
//! - [`admission`]: which nodes may join or change their address, and which data directories are rejected;
//!   [`join_secret`]: how a node proves that it may.
//! - [`discovery`]: finds nodes by DNS. [`announcer`]: tells them this node's addresses. [`address_book`]: theirs.
//! - [`invitation`]: probes the addresses of a node before it is invited.
//! - [`snapshots`]: which metadata continues after all disks were restored from snapshots.
//! - [`retirement`]: when this node believes that the cluster has removed it.
//! - [`metadata_state`]: the state machine of the metadata group; [`metadata_log`]: proposals to the group from any
//!   node.
//! - [`read_index`]: confirms that this node's metadata is current.
//! - [`agreed_time`]: the time that a majority of the nodes supports.
//! - [`demotion`]: keeps leaderships away from this node while it is slow.
//! - [`deleted`]: the names of topics that were deleted a short while ago.
//! - [`calls`]: requests that one node makes of another over the peer streams.
//! - [`controller`]: decides on the metadata leader which replicas move. The planner works on a [`view`] of the
//!   cluster, made from the metadata, the nodes' [`reports`] and the [`loads`] of what they lead.
//! - [`mover`]: carries these moves out, on each partition's leader; [`leaders`]: hands leaderships to preferred
//!   leaders, at a [`transfer_pace`].
//! - `repair`: decides on automatic repairs, from the nodes' presence and [`disk_usage`].
//! - [`automation`]: the notices and records of automatic actions.
//!
//! Must never: know Kafka's protocol.

pub mod address_book;
pub mod admission;
pub mod agreed_time;
pub mod announcer;
pub mod automation;
pub mod bootstrap;
pub mod calls;
pub mod checksummed;
pub mod controller;
mod deleted;
pub mod demotion;
pub mod direct_upgrade;
pub mod discovery;
pub mod disk_usage;
pub mod identity;
pub mod invitation;
pub mod join_secret;
pub mod joining;
pub mod leaders;
pub mod live_config;
pub mod loads;
pub mod metadata_log;
pub mod metadata_state;
pub mod mover;
pub mod read_index;
mod repair;
pub mod reports;
pub mod retirement;
pub mod snapshots;
pub mod time_bound;
pub mod transfer_pace;
pub mod view;
pub mod voters;
pub mod wait_reasons;

pub use chronik_util::{expiry_ms, now_ms};
pub use metadata_log::{MetadataLog, ProposalError};
