//! The API layer: adapters that pass requests to the services.
//!
//! - [`kafka`], [`transactions`], [`share_records`]: Kafka clients; [`admin`]: the admin API; [`peers`]: other nodes;
//! - [`access`]: users, ACLs, quotas and API keys, for Kafka clients and the admin API;
//! - [`records`]: reads and writes of records through the admin API;
//! - [`dry_run`]: validates the changes that have no plan;
//! - [`problem`]: the HTTP status of each error of a service.

mod access;
mod admin;
mod dependants;
mod dry_run;
mod kafka;
mod link;
pub(crate) mod peers;
mod problem;
mod records;
mod settings;
mod share_groups;
mod share_records;
mod steering;
mod streams_groups;
mod transactions;

pub(crate) use access::keys::{first_key, has_generated_form, stored_key};
