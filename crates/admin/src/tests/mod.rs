//! The tests that need no node. Those that send requests to one are in `crates/broker/src/tests/admin`.

mod connections;
mod metrics;
mod rights;
mod tls;

use std::time::Duration;

/// More than any test takes.
const TIMEOUT: Duration = Duration::from_mins(1);
