//! The names of internal topics, and collisions between topic names.

use uuid::Uuid;

/// The topic that holds the offsets of consumer groups.
pub const CONSUMER_OFFSETS: &str = "__consumer_offsets";

/// The topic that holds the state of transactions.
pub const TRANSACTION_STATE: &str = "__transaction_state";

/// The topic that holds the cluster's history: changes by users, and events.
pub const CLUSTER_HISTORY: &str = "__cluster_history";

/// The topic that holds a copy of the state of share groups.
pub const SHARE_GROUP_STATE: &str = "__share_group_state";

/// Its id in every cluster, so that a standby finds its records in an archive without reading the settings.
pub const SHARE_GROUP_STATE_ID: Uuid = Uuid::from_u128(0x7368_6172_6567_4f75_b073_7461_7465_0001);

/// The topic of the schema registry. It is not internal, so that links, backups and standbys copy it like any other.
pub const SCHEMAS: &str = "_schemas";

/// Whether the topic belongs to the brokers themselves.
pub fn is_internal(name: &str) -> bool {
    [CONSUMER_OFFSETS, TRANSACTION_STATE, CLUSTER_HISTORY, SHARE_GROUP_STATE].contains(&name)
}

/// Returns the name as it appears in metric names. Two topics may not have the same one, because Kafka's tools could
/// not tell them apart.
pub(super) fn folded(name: &str) -> String {
    name.replace('.', "_")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_brokers_own_topics_are_internal() {
        assert!([CONSUMER_OFFSETS, TRANSACTION_STATE, CLUSTER_HISTORY].into_iter().all(is_internal));
        assert!(!is_internal("__mine"));
    }
}
