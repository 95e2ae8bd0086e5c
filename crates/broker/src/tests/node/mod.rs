//! Tests of the crate `node` that need a running node.

mod audit;
mod dead_letters;
mod deletion;
mod lags;
mod share_partitions;
mod topics;
mod transactions;
mod worklist;
