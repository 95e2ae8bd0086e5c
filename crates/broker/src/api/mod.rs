//! The API layer: adapters that pass requests to the services.
//!
//! - [`kafka`], [`transactions`]: Kafka clients; [`admin`]: the admin API; [`peers`]: other nodes;
//! - [`access`]: users, ACLs, quotas and API keys, for Kafka clients and the admin API.

mod access;
mod admin;
mod kafka;
pub(crate) mod peers;
mod transactions;
