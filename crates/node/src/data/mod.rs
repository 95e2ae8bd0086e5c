//! Topics and their records, and who may access them.

pub mod access;
pub mod exposure;
pub mod group_config;
pub mod history;
pub mod record_access;
pub mod records;
pub(crate) mod recovered_producers;
pub mod topics;
pub mod transaction_registrar;
pub mod usage;
