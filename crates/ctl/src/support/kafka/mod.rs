//! The flags that name a Kafka cluster and say how to connect to it.

pub mod bootstrap;
pub mod security;
