//! Calls any operation by its [`Endpoint`], so that an operation needs no method of its own.
//!
//! If a read fails on every node for lack of a quorum, the client retries with `consistency=stale`.
//! [`AdminClient::was_stale`] is true from then on, and the caller must warn that the result may be out of date.

use std::fmt::Write;
use std::sync::atomic::Ordering;
use std::time::Duration;

use chronik_admin_types::ErrorCode::{NoLeader, RestoreRunning};
use chronik_admin_types::v1::{
    ADD_NODE, DRAIN_NODE, Endpoint, HEALTH_REPORT, HealthReport, HttpMethod, MOVE_REPLICAS, REBALANCE,
    REMOVE_NODE, REPLACE_NODE, UNDRAIN_NODE, VERIFY_LINK,
};
use reqwest::Method;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

use super::{AdminClient, AdminError, REQUEST_TIMEOUT};

/// How long a node may take for a slow change.
const SLOW_TIMEOUT: Duration = Duration::from_secs(30);
/// The `POST` requests of waiting commands that name a target state or poll, so that a repetition changes nothing.
const IDEMPOTENT_PATHS: [&str; 8] = [
    ADD_NODE.declaration.path,
    DRAIN_NODE.declaration.path,
    MOVE_REPLICAS.declaration.path,
    REBALANCE.declaration.path,
    REMOVE_NODE.declaration.path,
    REPLACE_NODE.declaration.path,
    UNDRAIN_NODE.declaration.path,
    VERIFY_LINK.declaration.path,
];

/// Query parameters: names and values, in order.
pub type Query<'q> = [(&'q str, String)];

/// An endpoint with its parameters filled in.
pub(super) struct Target {
    pub method: Method,
    /// The path and the query.
    pub path: String,
    pub timeout: Duration,
    /// Whether this change may be repeated after an error of a load balancer.
    pub is_idempotent: bool,
    /// The action and the objects of a change, as the audit log names them; `None` for a read.
    pub change: Option<String>,
}

impl Target {
    pub(super) fn new<Q, R, const N: usize>(
        endpoint: &Endpoint<Q, R, N>,
        names: [&str; N],
        query: &Query<'_>,
    ) -> Self {
        let method = match endpoint.method {
            HttpMethod::Get => Method::GET,
            HttpMethod::Post => Method::POST,
            HttpMethod::Put => Method::PUT,
            HttpMethod::Patch => Method::PATCH,
            HttpMethod::Delete => Method::DELETE,
        };
        let timeout = if endpoint.is_slow { SLOW_TIMEOUT } else { REQUEST_TIMEOUT };
        let is_idempotent = endpoint.method == HttpMethod::Post && IDEMPOTENT_PATHS.contains(&endpoint.path);
        let change = endpoint.action.map(|action| [&[action.name][..], &names[..]].concat().join(" "));
        Self { method, path: with_query(&path(endpoint, names), query), timeout, is_idempotent, change }
    }
}

impl AdminClient {
    /// Sends a change. `names` are the values of the path's parameters, in order.
    pub async fn send<Q: Serialize + Sync, R: DeserializeOwned, const N: usize>(
        &self,
        endpoint: &Endpoint<Q, R, N>,
        names: [&str; N],
        request: &Q,
    ) -> Result<R, AdminError> {
        self.send_with_query(endpoint, names, &[], request).await
    }

    /// Sends a change that has query parameters.
    pub async fn send_with_query<Q: Serialize + Sync, R: DeserializeOwned, const N: usize>(
        &self,
        endpoint: &Endpoint<Q, R, N>,
        names: [&str; N],
        query: &Query<'_>,
        request: &Q,
    ) -> Result<R, AdminError> {
        self.change(&Target::new(endpoint, names, query), request).await
    }

    /// Sends a change that needs a scan of the archive, and repeats it while a node is scanning.
    pub async fn send_until_complete<Q: Serialize + Sync, R: DeserializeOwned>(
        &self,
        endpoint: &Endpoint<Q, R, 0>,
        request: &Q,
    ) -> Result<R, AdminError> {
        loop {
            match self.send(endpoint, [], request).await {
                Err(AdminError::Refused { problem, .. }) if problem.code == RestoreRunning => {}
                response => return response,
            }
        }
    }

    /// Sends a read. If no node has a quorum, the response is [stale](Self::was_stale).
    pub async fn fetch<R: DeserializeOwned, const N: usize>(
        &self,
        endpoint: &Endpoint<(), R, N>,
        names: [&str; N],
        query: &Query<'_>,
    ) -> Result<R, AdminError> {
        match self.fetch_current(endpoint, names, query).await {
            Err(AdminError::Refused { problem, .. }) if problem.code == NoLeader => {
                let stale = [query, &[("consistency", "stale".to_owned())]].concat();
                let response = self.fetch_current(endpoint, names, &stale).await?;
                self.stale.store(true, Ordering::Relaxed);
                Ok(response)
            }
            response => response,
        }
    }

    /// Sends a read, and does not fall back to a stale response.
    pub async fn fetch_current<R: DeserializeOwned, const N: usize>(
        &self,
        endpoint: &Endpoint<(), R, N>,
        names: [&str; N],
        query: &Query<'_>,
    ) -> Result<R, AdminError> {
        self.question(&Target::new(endpoint, names, query)).await
    }

    /// Like [`Self::fetch_current`], but keeps every field of the response, also those of a later version.
    pub async fn fetch_json<R, const N: usize>(
        &self,
        endpoint: &Endpoint<(), R, N>,
        names: [&str; N],
    ) -> Result<Map<String, Value>, AdminError> {
        self.question(&Target::new(endpoint, names, &[])).await
    }

    /// Returns the health of the cluster, and the reasons for it. Needs no quorum. If no node serves, returns the
    /// diagnosis of one that is starting.
    pub async fn health_report(&self) -> Result<HealthReport, AdminError> {
        match self.fetch_current(&HEALTH_REPORT, [], &[]).await {
            Err(error) if error.is_starting() => {
                self.fetch_current(&HEALTH_REPORT, [], &[("consistency", "stale".to_owned())]).await
            }
            response => response,
        }
    }

    /// Whether any response so far came from a node without a quorum.
    pub fn was_stale(&self) -> bool {
        self.stale.load(Ordering::Relaxed)
    }
}

/// Fills in the parameters of a path. A group or user whose name cannot be a segment goes into the query.
pub(super) fn path<Q, R, const N: usize>(endpoint: &Endpoint<Q, R, N>, names: [&str; N]) -> String {
    let mut segments: Vec<_> = endpoint.path.split('/').skip(1).map(str::to_owned).collect();
    let mut query = String::new();
    for (parameter, name) in segments.iter_mut().filter(|segment| segment.starts_with('{')).zip(names) {
        *parameter = if matches!((parameter.as_str(), name), ("{group}" | "{user}", "" | "." | "..")) {
            query = format!("?name={name}");
            "-".into()
        } else {
            escaped(name)
        };
    }
    segments.join("/") + &query
}

pub(super) fn with_query(path: &str, query: &Query<'_>) -> String {
    let pairs: Vec<_> = query.iter().map(|(name, value)| format!("{name}={}", escaped(value))).collect();
    let joint = if path.contains('?') { '&' } else { '?' };
    if pairs.is_empty() { path.to_owned() } else { format!("{path}{joint}{}", pairs.join("&")) }
}

/// Escapes a text for one segment of a path or one value of a query. A segment of nothing but dots would be taken for a
/// directory, so its dots are escaped too.
pub(super) fn escaped(text: &str) -> String {
    let dots = text.chars().all(|c| c == '.');
    text.bytes().fold(String::new(), |mut out, byte| {
        if byte.is_ascii_alphanumeric() || b"-_~".contains(&byte) || (byte == b'.' && !dots) {
            out.push(char::from(byte));
        } else {
            // Writing to a String cannot fail.
            let _ = write!(out, "%{byte:02X}");
        }
        out
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use chronik_admin_types::v1::{COPY_OFFSETS, LIST_GROUPS, TRANSFER_LEADER};

    #[test]
    fn each_name_fills_exactly_its_own_parameter() {
        assert_eq!(path(&LIST_GROUPS, []), "admin/v1/groups");
        assert_eq!(path(&TRANSFER_LEADER, ["{a}/b", "3"]), "admin/v1/partitions/%7Ba%7D%2Fb/3/leader");
        for name in ["", ".", ".."] {
            assert_eq!(path(&COPY_OFFSETS, [name]), format!("admin/v1/groups/-/copy-offsets?name={name}"));
        }
    }

    #[test]
    fn names_stay_in_their_segment_and_values_in_their_place() {
        assert_eq!(escaped("orders.v1_x-y"), "orders.v1_x-y");
        assert_eq!(escaped("a/b?c#d é"), "a%2Fb%3Fc%23d%20%C3%A9");
        assert_eq!(escaped(".."), "%2E%2E");
        assert_eq!(with_query("p", &[("a", "1&2".into()), ("b", "x".into())]), "p?a=1%262&b=x");
    }
}
