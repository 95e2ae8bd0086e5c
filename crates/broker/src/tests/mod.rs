//! The tests that need a running node, by the crate that they test. Only the broker can start a node.

mod admin;
mod backup;
mod maintenance;
mod node;
mod operations;
mod test_node;
