//! Kafka's client quotas, and the throttle times that follow from them.
//!
//! [`Quotas`] are the configured limits, each for an [`Entity`]: a user, a client id, an address, or the default of
//! these. They determine which limit applies to a [`Client`], and which clients share it. A [`Filter`] selects
//! quotas, for `DescribeClientQuotas`. [`Meters`] track recent use, from which the throttle time follows: an
//! [`Allowance`] is the limit and the meter of one client.
//!
//! Must never: read a clock, depend on request and response types, or grow with what clients send.

mod allowance;
mod change;
mod entity;
mod filter;
mod key;
mod limit;
mod meter;
mod quotas;

pub use allowance::{Allowance, Meters};
pub use change::{InvalidChange, QuotaChange};
pub use entity::{Entity, EntityType, InvalidEntity, MAX_NAME};
pub use filter::{Filter, InvalidFilter, WireComponent};
pub use key::Key;
pub use limit::{InvalidLimit, Limit};
pub use meter::WINDOW;
pub use quotas::{Client, Limits, Quotas};
