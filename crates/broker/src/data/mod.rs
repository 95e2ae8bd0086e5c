//! Topics and their records, and who may access them.

pub(crate) mod access;
pub(crate) mod exposure;
pub(crate) mod group_config;
pub(crate) mod history;
pub(crate) mod record_access;
pub(crate) mod records;
pub(crate) mod recovered_producers;
pub(crate) mod topics;
pub(crate) mod transaction_registrar;
pub(crate) mod usage;
