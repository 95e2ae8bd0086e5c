//! `chronikctl` as a library: the commands, and the command tree from which the parser, the help, the man pages and the
//! completions are made.
//!
//! The commands that `chronik-server cluster` has as well are in [`chronik_common::admin::command`]; everything else is
//! in `commands`, which builds on `support`. No command decides anything about the cluster: the nodes do.

mod cli;
mod commands;
mod support;
#[cfg(test)]
mod tests;

pub use cli::{Cli, Command, command, complete_if_requested, run};
pub use support::help::GLOBAL_FLAGS;
