//! Released items that have a successor. They keep their paths and their JSON, and gain no fields.
//!
//! Each is deprecated, so the lints reject any use of it in Chronik's own programs. Types inherit the attribute from
//! their module, because utoipa cannot derive the schema of a deprecated struct with a flattened field.

#![allow(deprecated, reason = "superseded items refer to each other")]

mod client;
#[deprecated(note = "its documentation names the successor")]
mod cluster;
mod endpoints;
#[deprecated(note = "its documentation names the successor")]
mod groups;
#[deprecated(note = "its documentation names the successor")]
mod history;
#[deprecated(note = "its documentation names the successor")]
mod keys;
#[deprecated(note = "its documentation names the successor")]
mod links;
mod render;
#[cfg(test)]
mod tests;
#[deprecated(note = "its documentation names the successor")]
mod transactions;

pub use cluster::*;
pub use endpoints::*;
pub use groups::*;
pub use history::*;
pub use keys::*;
pub use links::*;
pub use render::*;
pub use transactions::*;
