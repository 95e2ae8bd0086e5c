//! Tests the registry through its HTTP functions, with a topic in memory.

#![allow(clippy::unwrap_used, clippy::panic, reason = "a test fails by panicking, in its helpers too")]

mod access;
mod api;
mod harness;
mod ids;
mod limits;
mod random;
mod replay;
mod revisions;
