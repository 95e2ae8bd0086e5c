//! Tests of the crate `operations` that need a running node.

mod effect;
mod fingerprints;
mod undo;
