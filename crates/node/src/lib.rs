//! The services of a node that serve Kafka clients.
//!
//! The modules are layers. Each imports only those below it, which the broker's `tests/modules` checks:
//!
//! | Layer | Purpose |
//! |---|---|
//! | [`coordinators`] | Groups and transactions |
//! | [`data`] | Topics, records and access to them |
//! | [`base`] | The node's context, its replicas, the caller and the error type |
//!
//! Each service owns a few fields, and is given the services that it needs.
//!
//! Must never: hold protocol details; those stay in the crates `kafka` and `admin`.

pub mod base;
pub mod coordinators;
pub mod data;
