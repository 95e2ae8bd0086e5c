//! Users, ACLs, quotas and API keys: the adapters for Kafka clients and the admin API.

mod acls;
pub(super) mod keys;
pub(super) mod quotas;
mod tokens;
mod usage;
pub(super) mod users;
