//! Calls any operation by its [`Endpoint`], so that an operation needs no method of its own.

use std::sync::atomic::Ordering;
use std::time::Duration;

use chronik_admin_types::ErrorCode::NoLeader;
use chronik_admin_types::v1::{
    ADD_NODE, DRAIN_NODE, Endpoint, HttpMethod, MOVE_REPLICAS, REBALANCE, REMOVE_NODE, REPLACE_NODE,
    UNDRAIN_NODE, VERIFY_LINK,
};
use reqwest::Method;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::v1::{Query, escaped, with_query};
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

/// An endpoint with its parameters filled in.
pub(super) struct Target {
    pub method: Method,
    /// The path and the query.
    pub path: String,
    pub timeout: Duration,
    /// Whether this change may be repeated after an error of a load balancer.
    pub is_idempotent: bool,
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
        Self { method, path: with_query(&path(endpoint, names), query), timeout, is_idempotent }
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

    pub(crate) async fn send_with_query<Q: Serialize + Sync, R: DeserializeOwned, const N: usize>(
        &self,
        endpoint: &Endpoint<Q, R, N>,
        names: [&str; N],
        query: &Query<'_>,
        request: &Q,
    ) -> Result<R, AdminError> {
        self.change(&Target::new(endpoint, names, query), request).await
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
    pub(crate) async fn fetch_current<R: DeserializeOwned, const N: usize>(
        &self,
        endpoint: &Endpoint<(), R, N>,
        names: [&str; N],
        query: &Query<'_>,
    ) -> Result<R, AdminError> {
        self.question(&Target::new(endpoint, names, query)).await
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
}
