//! Released items that have a successor. They keep their paths and their JSON, and gain no fields.
//!
//! Each is deprecated, so the lints reject any use of it in Chronik's own programs.

#![allow(deprecated, reason = "superseded items refer to each other")]

mod client;
mod cluster;
mod endpoints;
mod groups;
mod history;
mod keys;
mod links;
mod render;
#[cfg(test)]
mod tests;

pub use cluster::*;
pub use endpoints::*;
pub use groups::*;
pub use history::*;
pub use keys::*;
pub use links::*;
pub use render::*;
