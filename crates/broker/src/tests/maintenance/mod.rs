//! Tests of the crate `maintenance` that need a running node.

mod compaction;
mod purge;
mod retention;
