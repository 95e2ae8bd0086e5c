//! The admin API of running nodes, over loopback, as `curl` and Prometheus see it.

mod access;
mod audit;
mod authentication;
mod bodies;
mod changes;
mod documented;
mod forwarding;
mod idempotency;
mod keys;
mod reads;
mod rights;
mod served;
mod streams;
mod tokens;

use std::time::Duration;

use tokio::time::{sleep, timeout};

use served::{ACLS, KEY, Served};

/// More than any step of a test takes.
const TIMEOUT: Duration = Duration::from_mins(1);

/// Waits until a condition holds.
async fn until(description: &str, condition: impl AsyncFn() -> bool) {
    let waiting = async {
        while !condition().await {
            sleep(Duration::from_millis(10)).await;
        }
    };
    timeout(TIMEOUT, waiting).await.expect(description);
}

/// A text field of each element of a JSON list.
fn texts<'a>(list: &'a serde_json::Value, field: &str) -> Vec<&'a str> {
    list.as_array().unwrap().iter().map(|element| element[field].as_str().unwrap_or_default()).collect()
}
