//! The server side of SASL PLAIN, SCRAM and OAUTHBEARER (RFC 4616, RFC 5802, RFC 7677, RFC 7628),
//! as the brokers of Apache Kafka implement it, and the client side of SCRAM.
//!
//! The modules read and write the messages that the requests `SaslAuthenticate`
//! carry. The caller reads the requests, looks up credentials and keys, and gives
//! random bytes and the time.
//!
//! Must never: do I/O, read a clock, make random numbers, or let a client find out
//! which users exist.

mod credential;
mod error;
mod mechanism;
mod message;
pub mod oauthbearer;
pub mod plain;
mod random_text;
pub mod scram;
mod unknown_users;
mod user;

pub use credential::{CredentialError, MAX_SALT_BYTES, PasswordId, ScramCredential};
pub use error::SaslError;
pub use mechanism::{MAX_ITERATIONS, MIN_ITERATIONS, Mechanism, ScramMechanism, UnknownMechanism};
pub use message::{MAX_MESSAGE_BYTES, MAX_TOKEN_MESSAGE_BYTES, MAX_USER_NAME_BYTES, is_user_name};
pub use random_text::{RANDOM_BYTES, random_text};
pub use unknown_users::UnknownUsers;
pub use user::{Credentials, UserChange};
