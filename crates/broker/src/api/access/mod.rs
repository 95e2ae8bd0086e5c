//! Users, ACLs, quotas and API keys: the adapters for Kafka clients and the admin API.

mod acls;
mod keys;
mod quotas;
mod users;
