//! A small Kafka client, for `chronikctl` and for the cluster link. Its users define their own requests.
//!
//! A [`Connection`] sends one request at a time. [`Security`] opens connections with TLS and SASL, and a [`Broker`]
//! negotiates the version of each API.

mod broker;
mod connection;
mod security;

pub use broker::Broker;
pub use chronik_kafka::share_messages::SHARE_STATE_TAG;
pub use connection::{Caller, Connection, Dialer, Failure, Stream, checked};
pub use security::{Credentials, Login, Security, SecurityProvider, Tls};
