//! `chronikctl` as a library: the commands, and the command tree from which the parser, the help, the man pages and the
//! completions are made.
//!
//! The commands that `chronik-server cluster` has as well are in [`chronik_common::admin::command`]; everything else is
//! here, with one file for each family of commands. No command decides anything about the cluster: the nodes do.

mod acl;
mod assess;
mod audit;
mod backup;
mod bundle;
mod call;
mod can_stop;
mod cert;
mod cli;
mod client;
mod client_metrics;
mod cluster;
mod complete;
mod config;
mod context;
mod contexts;
mod copy_offsets;
mod demo;
mod desired;
mod doctor;
mod effect;
mod events;
mod group;
mod guard;
mod health;
mod input;
mod kafka;
mod key;
mod link;
mod node;
mod node_settings;
mod partition;
mod preview;
mod purge;
mod quota;
mod raft;
mod records;
mod recover;
mod replace;
mod restart_plan;
mod restore;
mod scale_down;
mod schema_registry;
mod share;
mod steering;
mod table;
mod time;
mod top;
mod topic;
mod traffic;
mod transaction;
mod trim;
mod undelete;
mod undo;
mod user;
mod waiting;
mod why;

pub use cli::{Cli, Command, run};
pub use complete::complete_if_asked;
