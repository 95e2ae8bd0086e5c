//! The table of capacities that clients can use up. The metrics, the health findings and the first table of
//! `docs/reference/limits.md` come from it.
//!
//! `UPDATE=1 cargo test -p chronik-limits` writes that table.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

/// From this share on, health reports a limit. Some budgets reserve their last quarter.
const NEAR_PERCENT: u64 = 70;
/// How long a limit counts as reached after it has rejected or delayed a client.
const REJECTION_MAX_AGE: Duration = Duration::from_secs(20);

/// A capacity of each node, or of the cluster.
#[derive(Debug, PartialEq, Eq)]
pub struct Limit {
    /// Its name in metrics and findings. The names of sizes end in `_bytes`.
    pub name: &'static str,
    /// Its value, in Markdown. *M* is the node's memory.
    pub value: &'static str,
    /// What happens at the limit.
    pub effect: &'static str,
    /// What an operator can do.
    pub remedy: &'static str,
}

macro_rules! limits {
    ($($constant:ident $name:literal: $value:literal, $effect:literal, $remedy:literal;)*) => {
        $(
            #[doc = $value]
            pub const $constant: &Limit = &Limit { name: $name, value: $value, effect: $effect, remedy: $remedy };
        )*
        /// All limits.
        pub const ALL: &[&Limit] = &[$($constant),*];
    };
}

limits! {
    CONNECTIONS "connections":
        "`broker.max_connections` (10,000), at most half of the hard limit of open files",
        "new clients wait until a connection ends",
        "close unused connections, or raise broker.max_connections and the limit of open files";
    CONNECTIONS_PER_IP "connections_per_ip":
        "`broker.max_connections_per_ip` (three quarters of all connections)",
        "further connections from that address are closed",
        "close its unused connections, or raise broker.max_connections_per_ip";
    REQUEST_BYTES "request_bytes":
        "*M*/8, at most 512 MiB, divided among three classes of sizes",
        "large requests wait, and the connections of slow senders are closed",
        "set producer quotas, or add memory";
    RESPONSE_BYTES "response_bytes":
        "*M*/8, at most 512 MiB, for unsent responses above 16 KiB",
        "large responses wait, and the connections of clients that do not read are closed",
        "find the consumers that do not read, or add memory";
    FETCH_SESSION_BYTES "fetch_session_bytes":
        "*M*/32, at most 128 MiB, at 512 bytes for each partition and topic, or 320 in a share session",
        "further consumers fetch without a session, and share consumers retry",
        "add memory";
    SHARE_SESSIONS "share_sessions":
        "`broker.group_share_max_share_sessions` (2,000)",
        "further share consumers get SHARE_SESSION_LIMIT_REACHED and retry",
        "raise broker.group_share_max_share_sessions";
    PRODUCER_STATE_BYTES "producer_state_bytes":
        "*M*/16, at 64 to 184 bytes for each producer in each replica",
        "new producers of partitions with over 100 producers get REQUEST_TIMED_OUT and retry",
        "reuse producers, lower broker.producer_id_expiration_ms, or add memory";
    GROUP_MEMBER_BYTES "group_member_bytes":
        "*M*/16, at most 256 MiB",
        "further members get COORDINATOR_NOT_AVAILABLE and retry",
        "stop unused consumers, or add memory";
    OFFSET_BYTES "offset_bytes":
        "*M*/16, at about 250 bytes for each offset, and 2 kB and 48 bytes per partition for each share group. \
         Groups without members may use three quarters",
        "new offsets get INVALID_COMMIT_OFFSET_SIZE, and new share groups COORDINATOR_NOT_AVAILABLE",
        "delete unused groups, or add memory";
    TRANSACTION_BYTES "transaction_bytes":
        "*M*/16, at most 512 MiB",
        "new transactional ids get COORDINATOR_NOT_AVAILABLE and retry",
        "reuse transactional ids, or add memory";
    SCHEMA_REGISTRY_BYTES "schema_registry_bytes":
        "*M*/16, at the size of each version and 768 bytes",
        "further schemas are rejected with the error code 42205",
        "delete unused subjects permanently, or add memory";
    ADDRESS_SPACE_BYTES "address_space_bytes":
        "Half of `ulimit -v` or `-d`, if set, at 3 MiB for each replica of a replicated partition",
        "failovers and restarts are slower, and the node can abort if many partitions stay without a leader",
        "remove ulimit -v and -d, and limit the memory with a control group";
    PARTITIONS "partitions":
        "200,000 in the cluster", "further partitions get POLICY_VIOLATION", "delete unused topics";
    DELETED_PARTITIONS "deleted_partitions":
        "10,000 in the cluster",
        "the topics that were deleted first can no longer be undeleted",
        "purge deleted topics that are not needed";
    ACLS "acls":
        "100,000 in the cluster", "further ACLs get POLICY_VIOLATION", "delete unused ACLs, or use prefixes";
    USERS "users": "10,000 in the cluster", "further users are rejected", "delete unused users";
    API_KEYS "api_keys": "1,000 in the cluster", "further keys are rejected", "revoke unused keys";
    QUOTAS "quotas": "10,000 in the cluster", "further quotas are rejected", "delete unused quotas";
    CONFIGURED_GROUPS "configured_groups":
        "10,000 in the cluster", "settings of further groups are rejected", "delete the settings of unused groups";
}

/// How much of a limit is used.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Usage {
    /// The limit.
    pub limit: &'static Limit,
    /// The amount in use.
    pub used: u64,
    /// The limit's value.
    pub max: u64,
    /// Whether the limit has its effect.
    pub is_reached: bool,
}

impl Limit {
    /// The usage of a limit that is reached when all of it is used.
    pub fn usage(&'static self, used: usize, max: usize) -> Usage {
        Usage { limit: self, used: used as u64, max: max as u64, is_reached: used >= max }
    }
}

impl Usage {
    /// Whether health reports the limit.
    pub fn is_near(&self) -> bool {
        self.is_reached || self.used.saturating_mul(100) >= self.max.saturating_mul(NEAR_PERCENT)
    }

    /// For a limit that is reached when it rejects or delays a client, whatever the amount in use.
    #[must_use]
    pub fn reached_by(self, last: &LastRejection) -> Self {
        let last = *last.0.lock().unwrap_or_else(PoisonError::into_inner);
        Self { is_reached: last.is_some_and(|at| at.elapsed() < REJECTION_MAX_AGE), ..self }
    }
}

/// When a limit last rejected or delayed a client.
#[derive(Debug, Default)]
pub struct LastRejection(Mutex<Option<Instant>>);

impl LastRejection {
    /// Notes that this has just happened.
    pub fn record(&self) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(Instant::now());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_has_the_table() {
        const HEAD: &str = "| Name | Limit | At the limit | Remedy |\n|---|---|---|---|\n";
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/limits.md");
        let row = |it: &&Limit| format!("| `{}` | {} | {} | {} |", it.name, it.value, it.effect, it.remedy);
        let rows = ALL.iter().map(row).collect::<Vec<_>>().join("\n");
        let page = std::fs::read_to_string(path).unwrap();
        let (before, rest) = page.split_once(HEAD).unwrap();
        let (written, after) = rest.split_once("\n\n").unwrap();
        if std::env::var_os("UPDATE").is_some() {
            return std::fs::write(path, format!("{before}{HEAD}{rows}\n\n{after}")).unwrap();
        }
        assert!(written == rows, "write it with UPDATE=1 cargo test -p chronik-limits");
    }
}
