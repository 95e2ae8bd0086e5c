//! The adapters that pass the requests of Kafka clients, and the calls of other nodes ([`peers`]), to the services.

mod kafka;
pub(crate) mod peers;
mod share_groups;
mod share_records;
mod streams_groups;
mod transactions;
mod users;
