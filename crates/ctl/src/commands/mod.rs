//! The commands. A path follows the command line: `topic trim` is in `topic/trim.rs`.
//!
//! Three modules hold further top-level commands: [`cluster`] has those that `chronik-server cluster` shares,
//! [`apply`] has `export` and `diff`, and [`node`] has `restart-plan`.

pub(crate) mod acl;
pub(crate) mod apply;
pub(crate) mod assess;
pub(crate) mod audit;
pub(crate) mod backup;
pub(crate) mod cert;
pub(crate) mod client;
pub(crate) mod cluster;
pub(crate) mod completions;
pub(crate) mod config;
pub(crate) mod context;
pub(crate) mod debug;
pub(crate) mod demo;
pub(crate) mod doctor;
pub(crate) mod events;
pub(crate) mod group;
pub(crate) mod health;
pub(crate) mod key;
pub(crate) mod link;
pub(crate) mod node;
pub(crate) mod partition;
pub(crate) mod promote;
pub(crate) mod quota;
pub(crate) mod raft;
pub(crate) mod recover;
pub(crate) mod restore;
pub(crate) mod schema;
pub(crate) mod top;
pub(crate) mod topic;
pub(crate) mod traffic;
pub(crate) mod transaction;
pub(crate) mod undo;
pub(crate) mod user;
pub(crate) mod version;
pub(crate) mod why;
