//! Client metrics (KIP-714): clients push their own measurements if a subscription matches them.
//!
//! - `subscriptions`: which metrics are requested from which clients;
//! - `instance`: the protocol's state, which belongs to the connection that the client pushes over;
//! - `otlp`: decodes a push; `figures`: what is kept of it.
//!
//! Must never: keep a metric name or a label that a client has chosen, or anything after its connection ends.

mod figures;
mod instance;
mod otlp;
mod subscriptions;

pub use figures::{ClientReport, Figure, Figures, FiguresByClient};
pub(crate) use instance::Instance;
pub use otlp::decode;
pub(crate) use otlp::{GZIP, MAX_PUSH_BYTES};
pub(crate) use subscriptions::{ClientAttributes, Requested};
pub use subscriptions::{SubscriptionCache, Subscriptions, changed_subscription, describe_subscription};
