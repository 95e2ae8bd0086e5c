//! Every setting is declared either local or cluster-wide, and a node without a cluster-wide one inherits it.

use strum::IntoEnumIterator;

use super::*;
use crate::NodeConfig;
use crate::tests::reference::{configured, names, origin};

/// The settings that may differ between nodes. A setting belongs here only if a node that lacks it can neither delete
/// nor expose anything by its default.
const LOCAL: &str = "
    admin_api_key admin_port admin_tls.cert_file admin_tls.client_ca_file admin_tls.key_file advertise.admin
    advertise.host advertise.kafka advertise.raft advertise.wal auto_leader_rebalance auto_rebalance
    auto_repair bind.admin bind.host bind.kafka bind.raft bind.wal broker.auto_create_topics_enable
    broker.client_racks broker.connections_max_reauth_ms broker.dead_letter_auto_create_topics
    broker.dead_letter_topic_prefix broker.group_consumer_assignment_interval_ms
    broker.group_consumer_heartbeat_interval_ms broker.group_consumer_max_size
    broker.group_consumer_session_timeout_ms broker.group_initial_rebalance_delay_ms
    broker.group_max_session_timeout_ms broker.group_max_size broker.group_min_session_timeout_ms
    broker.group_share_assignment_interval_ms broker.group_share_delivery_count_limit
    broker.group_share_heartbeat_interval_ms broker.group_share_max_share_sessions
    broker.group_share_max_size broker.group_share_partition_max_record_locks
    broker.group_share_record_lock_duration_ms broker.group_share_session_timeout_ms
    broker.group_streams_assignment_interval_ms broker.group_streams_heartbeat_interval_ms
    broker.group_streams_initial_rebalance_delay_ms broker.group_streams_num_standby_replicas
    broker.group_streams_session_timeout_ms broker.max_connections broker.max_connections_per_ip
    broker.message_max_bytes broker.num_partitions broker.offset_metadata_max_bytes
    broker.offsets_topic_num_partitions broker.producer_id_expiration_ms broker.rack
    broker.replica_lag_time_max_ms broker.transaction_max_timeout_ms broker.transactional_id_expiration_ms
    clock_epoch cluster.raft.election_timeout_ms cluster.raft.heartbeat_interval_ms
    cluster.raft.sleep_after_ms cluster.seed_nodes cluster.storage.segment_dir cluster.storage.wal_dir
    cluster.storage.wal_segment_size data_dir discovery.dns discovery.initial_voters disk_bytes_per_second
    disk_requests_per_second erase_within_ms feature_level_after_ms health.disk_full_percent
    health.disk_low_percent insecure instance_id join_secret leader_cache_bytes leader_load_check_interval_ms
    leader_rebalance_after_ms link_credentials_file log_format log_level maintenance_node
    max_concurrent_moves metrics_require_key node_id node_tls.ca_file node_tls.cert_file node_tls.key_file
    node_tls.required oauthbearer.expected_audience oauthbearer.expected_issuer oauthbearer.jwks_endpoint_url
    oauthbearer.sub_claim_name object_store.access_key object_store.cache_bytes object_store.endpoint
    object_store.path_style object_store.secret_key oidc.audience oidc.grants oidc.issuer
    oauthbearer.ca_file oidc.ca_file oidc.name
    oidc.jwks_endpoint_url oidc.name_claim peers probe_port rebuild_at_new_address rejoin_after_removal
    repair_after_ms repair_disk_percent replica_move_rate retention_check_interval_ms scrub_interval_ms
    bind.schema_registry schema_registry.listener scrub_rate sort_after_ms threads undelete_within_ms
";

const LOGIN: &str = "[[listeners]]\nname = 'default'\nsasl = ['SCRAM-SHA-512']\n";
const STORE: &str = "[object_store]\nbackend = 'local'\nbucket = '/archive'\nprefix = 'p'\nregion = 'r'\n";
const PEERS: &str = "node_id = 1\npeers = [\n{ id = 1, kafka = 'a:1', wal = 'a:2', raft = 'a:3' },\n\
                     { id = 2, kafka = 'b:1', wal = 'b:2', raft = 'b:3' }]\n";

fn node(text: &str) -> NodeConfig {
    configured(&format!("{PEERS}{text}"), &[]).unwrap()
}

/// The policy of a cluster of two nodes that have this file.
fn policy_of(text: &str) -> InForce {
    InForce { values: node(text).policy_report().values, nodes: 2, ..InForce::default() }
}

/// A file in which the setting does not have its default.
fn example(setting: Setting) -> String {
    match setting {
        Setting::AclEnabled => "acl.enabled = true".into(),
        Setting::SuperUsers => "acl = { enabled = true, super_users = ['User:CN=b,O=c', 'User:a'] }".into(),
        Setting::AllowEveryone => "acl = { enabled = true, allow_everyone_if_no_acl_found = true }".into(),
        Setting::RequiredLogins => LOGIN.into(),
        Setting::AutoJoin => "auto_join = true".into(),
        Setting::RetentionMs => "log_retention_ms = -1".into(),
        Setting::RetentionBytes => "log_retention_bytes = 1000000".into(),
        Setting::OffsetsRetention => "broker.offsets_retention_minutes = 50000".into(),
        Setting::ReplicationFactor => "replication_factor = 1".into(),
        Setting::MinInsyncReplicas => "min_insync_replicas = 1".into(),
        Setting::SchemaRegistry => "schema_registry.enabled = true".into(),
        Setting::ObjectStore => STORE.into(),
        Setting::KeepDeleted => format!("{STORE}keep_deleted_ms = 2592000000"),
    }
}

fn values(config: &NodeConfig) -> Vec<(String, Option<String>)> {
    config.view().entries.into_iter().map(|entry| (entry.name, entry.value)).collect()
}

#[test]
fn every_setting_is_either_local_or_cluster_wide() {
    let cluster_wide = Setting::iter().flat_map(Setting::keys).copied();
    let mut declared: Vec<_> = LOCAL.split_whitespace().chain(cluster_wide).collect();
    declared.sort_unstable();
    assert_eq!(declared, names(), "add a new setting to LOCAL or to Setting");
}

#[test]
fn a_node_without_a_cluster_wide_setting_inherits_it_or_is_rejected() {
    let plain = node("");
    assert_eq!(plain.policy_report().values.into_keys().collect::<Vec<_>>(), [Setting::RequiredLogins]);
    for setting in Setting::iter() {
        let (member, policy) = (node(&example(setting)), policy_of(&example(setting)));
        assert_ne!(member.policy_value(setting), plain.policy_value(setting), "{setting:?}");
        let admitted = policy.admit(&plain.policy_report());
        if setting == Setting::RequiredLogins {
            assert!(admitted.unwrap_err().contains("copy the [[listeners]] of a member"));
            continue;
        }
        let added = plain.clone().with_inherited_store(&policy).with_policy(&policy);
        assert_eq!((admitted, values(&added)), (Ok(()), values(&member)), "{setting:?}");
        assert_eq!((&added.acl.enabled, &added.upkeep), (&member.acl.enabled, &member.upkeep));
        assert_eq!(added.policy_value(setting), member.policy_value(setting));
        assert_eq!(origin(&added, setting.keys()[0]), INHERITED);
        assert!(origin(&member.with_policy(&policy), setting.keys()[0]).starts_with("file node.toml"));
    }
}

#[test]
fn the_defaults_are_those_of_a_node() {
    let plain = node(STORE);
    for setting in Setting::iter().filter(|setting| setting.default().is_some()) {
        assert_eq!(setting.default(), plain.policy_value(setting), "{setting:?}");
    }
}

#[test]
fn a_value_that_is_not_in_force_gives_way_to_the_default() {
    for setting in Setting::iter().filter(|it| ![Setting::RequiredLogins, Setting::ObjectStore].contains(it))
    {
        let config = node(&example(setting)).with_policy(&policy_of(""));
        assert_eq!(config.policy_value(setting), node(STORE).policy_value(setting), "{setting:?}");
    }
}

#[test]
fn the_origin_names_an_own_value_that_is_not_in_force() {
    let shown = origin(&node("log_retention_ms = 60000").with_policy(&policy_of("")), "log_retention_ms");
    assert!(shown.starts_with("default; not in force: 60000 from file node.toml"), "{shown}");
}

#[test]
fn the_default_replication_counts_the_nodes_of_the_cluster() {
    let replication = |config: NodeConfig, nodes| {
        let config = config.with_policy(&InForce { nodes, ..InForce::default() });
        (config.replication_factor, config.min_insync_replicas)
    };
    assert_eq!([1, 2, 3, 9].map(|nodes| replication(node(""), nodes)), [(1, 1), (2, 2), (3, 2), (3, 2)]);
    let first_seed = configured("[cluster]\nnode_id = 1\nnode_addr = 'a:1'\nseed_nodes = []\n", &[]).unwrap();
    assert_eq!(replication(first_seed, 1), (3, 2));
}

#[test]
fn a_new_node_with_weaker_security_is_rejected() {
    let admits = |cluster: &str, own: &str| policy_of(cluster).admit(&node(own).policy_report()).is_ok();
    let acls = "acl = { enabled = true, super_users = ['User:a'] }\n";
    for weaker in [Setting::SuperUsers, Setting::AllowEveryone]
        .map(example)
        .into_iter()
        .chain(["acl.enabled = false".into()])
    {
        assert!(!admits(acls, &weaker) && admits("", &weaker), "{weaker}");
    }
    assert!(admits(acls, acls) && admits(acls, "acl.enabled = true") && admits("", LOGIN));
    let second = |bind| format!("{LOGIN}[[listeners]]\nname = 'open'\nbind = '{bind}:9'\n");
    let (local, public) = (second("127.0.0.1"), second("0.0.0.0"));
    assert!(admits(&local, LOGIN) && admits(&local, &local) && admits(&public, ""));
    assert!(!admits(&local, &public) && !admits(LOGIN, &local));
    assert!(policy_of(LOGIN).admit(&Report::decode(b"")).is_err());
}

#[test]
fn the_address_and_the_credentials_of_a_store_stay_local() {
    let store = "[object_store]\nbackend = 's3'\nbucket = 'b'\nendpoint = 'http://localhost:1'\n\
                 access_key = 'member-key'\nsecret_key = 'member-secret'\n";
    let (report, policy) = (node(store).policy_report(), policy_of(store));
    let sent = String::from_utf8(report.encode()).unwrap();
    assert!(!sent.contains("member-") && !sent.contains("localhost"), "{sent}");
    assert_eq!(Report::decode(sent.as_bytes()), report);

    let own = [("S3_ENDPOINT", "http://localhost:2"), ("S3_ACCESS_KEY", "key"), ("S3_SECRET_KEY", "secret")];
    for (variables, lacking) in [(&own[..0], "its endpoint"), (&own[..1], "its credentials")] {
        let config = configured("", variables).unwrap();
        assert!(policy.admit(&config.policy_report()).unwrap_err().contains(lacking));
        assert_eq!(config.with_inherited_store(&policy).object_store, None);
    }
    let config = configured("", &own).unwrap();
    assert_eq!(policy.admit(&config.policy_report()), Ok(()));
    let inherited = config.with_inherited_store(&policy).object_store.unwrap();
    assert_eq!((inherited.bucket.as_str(), inherited.endpoint.as_deref()), ("b", Some(own[0].1)));
}
