//! Tests of the configuration: files and variables, and what results from them.

pub(crate) mod reference;
mod shared;

use std::path::{Path, PathBuf};

use super::section::SourceFile;
use super::*;

const PEERS: &str = r#"
[[peers]]
id = 1
kafka = "host1:9092"
wal = "host1:9291"
raft = "host1:5001"

[[peers]]
id = 2
kafka = "host2:9092"
wal = "host2:9291"
raft = "host2:5001"

[[peers]]
id = 3
kafka = "host3:9092"
wal = "host3:9291"
raft = "host3:5001"
"#;

/// Returns the configuration that results from a file, an environment and flags.
fn settle(text: &str, environment: &[(&str, &str)], flags: &Flags) -> Result<NodeConfig, ConfigError> {
    let file = file::parse_file(&SourceFile { name: "node.toml".into(), text: text.into() })?;
    let environment = environment.iter().copied().collect();
    let outside = outside::from_flags(flags)?.over(outside::from_environment(&environment)?);
    resolve::resolve(outside.over(data_dir::with_defaults(file, &environment)))
}

fn from_file(text: &str) -> NodeConfig {
    settle(text, &[], &Flags::default()).unwrap()
}

fn refusal(text: &str) -> String {
    settle(text, &[], &Flags::default()).unwrap_err().to_string()
}

fn flat(head: &str) -> String {
    format!("{head}{PEERS}")
}

fn texts(addresses: &[HostPort]) -> Vec<String> {
    addresses.iter().map(ToString::to_string).collect()
}

#[test]
fn without_any_configuration_one_node_runs_alone_on_localhost() {
    let config = from_file("");
    assert_eq!(config.formation, Formation::Standalone);
    assert_eq!((config.node_id, config.replication_factor, config.min_insync_replicas), (1, 1, 1));
    assert_eq!(config.data_dir, PathBuf::from("./data"));
    assert_eq!(config.wal_dir, PathBuf::from("./data/wal"));
    assert_eq!(config.bind.kafka.to_string(), "127.0.0.1:9092");
    assert_eq!(config.advertise.kafka.to_string(), "localhost:9092");
    assert_eq!(config.advertise.wal.to_string(), "localhost:9291");
    assert_eq!(config.advertise.raft.to_string(), "localhost:5001");
    assert_eq!(texts(&config.admin_addresses()), ["localhost:10001"]);
}

#[test]
fn the_flat_form_listens_everywhere_and_advertises_its_own_peer() {
    let config =
        from_file(&flat("enabled = true\nnode_id = 2\nreplication_factor = 3\nmin_insync_replicas = 2\n"));
    let Formation::Peers(peers) = &config.formation else { panic!("{:?}", config.formation) };
    assert_eq!(peers.iter().map(|p| p.id).collect::<Vec<_>>(), [1, 2, 3]);
    assert_eq!((config.node_id, config.replication_factor, config.min_insync_replicas), (2, 3, 2));
    assert_eq!(config.bind.kafka.to_string(), "0.0.0.0:9092");
    assert_eq!(config.bind.wal.to_string(), "0.0.0.0:9291");
    assert_eq!(config.bind.raft.to_string(), "0.0.0.0:5001");
    assert_eq!(texts(&config.bind.admin), ["0.0.0.0:10002"]);
    assert_eq!(config.advertise.kafka.to_string(), "host2:9092");
    assert_eq!(texts(&config.admin_addresses()), ["host2:10002", "host1:10001", "host3:10003"]);
}

#[test]
fn what_only_nodes_of_this_machine_can_reach_is_open_to_no_other_machine() {
    let bound = |host: &str, rest: &str| {
        let config = from_file(&format!("{rest}\n{}", PEERS.replace("host2", host)));
        let Listeners { kafka, wal, raft, admin } = config.bind;
        [&kafka, &wal, &raft, &admin[0]].map(ToString::to_string)
    };
    let id = "node_id = 2";
    let on = |host: &str| [9092, 9291, 5001, 10002].map(|port| format!("{host}:{port}"));
    for (text, host) in [
        ("localhost", "127.0.0.1"),
        ("Node2.localhost", "127.0.0.1"),
        ("127.0.0.1", "127.0.0.1"),
        ("127.0.0.2", "127.0.0.2"),
        ("[::1]", "[::1]"),
        ("10.0.0.2", "0.0.0.0"),
        ("localhost.example.com", "0.0.0.0"),
    ] {
        assert_eq!(bound(text, id), on(host), "told {text}");
    }
    let elsewhere = "node_id = 2\n[advertise]\nwal = \"host2:9291\"\nraft = \"host2:5001\"";
    assert_eq!(bound("localhost", elsewhere), on("0.0.0.0"), "others are told another address");
    assert_eq!(bound("localhost", "node_id = 2\n[advertise]\nkafka = \"host2:9092\"")[0], "0.0.0.0:9092");
    assert_eq!(bound("localhost", "node_id = 2\n[bind]\nhost = \"*\""), on("*"), "as in the image");
    assert_eq!(
        bound("localhost", "node_id = 2\n[bind]\nraft = \"0.0.0.0:5001\"")[2],
        "0.0.0.0:5001",
        "as set"
    );

    let seed_form = |more: &str| {
        let file = format!(
            "[cluster]\nnode_id = 1\nseed_nodes = []\nadvertised_node_addr = \"localhost:9093\"\n{more}"
        );
        let config = from_file(&file);
        [config.bind.kafka, config.bind.wal, config.bind.raft].map(|bound| bound.to_string())
    };
    assert_eq!(seed_form(""), ["127.0.0.1:9092", "127.0.0.1:9093", "127.0.0.1:9093"]);
    let everywhere = "node_addr = \"0.0.0.0:9093\"\n";
    assert_eq!(seed_form(everywhere), ["0.0.0.0:9092", "0.0.0.0:9093", "0.0.0.0:9093"], "as set");
}

#[test]
fn bind_and_advertise_speak_for_single_ports() {
    let config = from_file(&flat(
        "node_id = 1\n[bind]\nkafka = \"10.0.0.1:19092\"\nadmin = \"127.0.0.1:7000\"\n\
         [advertise]\nkafka = \"public:443\"\n",
    ));
    assert_eq!(config.bind.kafka.to_string(), "10.0.0.1:19092");
    assert_eq!(config.bind.wal.to_string(), "0.0.0.0:9291");
    assert_eq!(texts(&config.bind.admin), ["127.0.0.1:7000"]);
    assert_eq!(config.advertise.kafka.to_string(), "public:443");
    assert_eq!(config.advertise.wal.to_string(), "host1:9291");
    assert_eq!(config.advertise.admin.to_string(), "host1:7000");
}

#[test]
fn the_cluster_form_founds_or_joins() {
    let first = from_file(
        "[cluster]\nenabled = true\nnode_id = 1\nnode_addr = \"0.0.0.0:9093\"\n\
         advertised_node_addr = \"node1:9093\"\nseed_nodes = []\n",
    );
    assert_eq!(first.formation, Formation::Seeds(Vec::new()));
    assert_eq!(first.bind.wal, first.bind.raft, "one port serves both");
    assert_eq!(first.bind.raft.to_string(), "0.0.0.0:9093");
    assert_eq!(first.bind.kafka.to_string(), "0.0.0.0:9092");
    assert_eq!(texts(&first.bind.admin), ["0.0.0.0:10001", "0.0.0.0:8080"]);
    assert_eq!(first.advertise.raft.to_string(), "node1:9093");
    assert_eq!(first.advertise.kafka.to_string(), "node1:9092");
    assert_eq!(first.advertise.admin.to_string(), "node1:10001");

    let third = from_file(
        "[cluster]\nnode_id = 3\nadvertised_node_addr = \"node3:9093\"\n\
         seed_nodes = [\"1@node1:9093\", \"2@node2:9093\"]\n\
         [cluster.raft]\nelection_timeout_ms = 900\nheartbeat_interval_ms = 90\n\
         [cluster.storage]\nwal_dir = \"/fast/wal\"\nwal_segment_size = 67108864\n\
         [cluster.network]\ntls_enabled = false\n",
    );
    let Formation::Seeds(seeds) = &third.formation else { panic!("{:?}", third.formation) };
    assert_eq!(seeds.iter().map(ToString::to_string).collect::<Vec<_>>(), ["1@node1:9093", "2@node2:9093"]);
    assert_eq!((third.replication_factor, third.min_insync_replicas), (3, 2));
    assert_eq!(third.election_timeout, Duration::from_millis(900));
    assert_eq!(third.heartbeat_interval, Duration::from_millis(90));
    assert_eq!((third.wal_dir, third.wal_file_size), (PathBuf::from("/fast/wal"), 64 << 20));
}

#[test]
fn broker_settings_have_kafkas_names_and_defaults() {
    let config = from_file("");
    assert_eq!((config.get(&settings::NUM_PARTITIONS), config.get(&settings::AUTO_CREATE_TOPICS)), (1, true));
    assert_eq!((config.message_max_bytes, config.offsets_topic_partitions), (1_048_588, 50));
    assert_eq!(config.offsets_retention, Duration::from_hours(7 * 24));
    let config = from_file(
        "[broker]\nrack = \"a\"\nnum_partitions = 3\nauto_create_topics_enable = false\n\
         message_max_bytes = 1000\nreplica_lag_time_max_ms = 5000\noffsets_topic_num_partitions = 4\n\
         group_initial_rebalance_delay_ms = 0\noffsets_retention_minutes = 60\n",
    );
    assert_eq!((config.rack.as_deref(), config.get(&settings::NUM_PARTITIONS)), (Some("a"), 3));
    assert_eq!((config.get(&settings::AUTO_CREATE_TOPICS), config.message_max_bytes), (false, 1000));
    assert_eq!(config.get(&settings::REPLICA_LAG_TIME_MAX), Duration::from_secs(5));
    assert_eq!(config.offsets_topic_partitions, 4);
    assert_eq!(config.group_initial_rebalance_delay, Duration::ZERO);
    assert_eq!(config.offsets_retention, Duration::from_hours(1));
}

#[test]
fn the_range_of_session_timeouts_must_not_be_empty() {
    let error = refusal("[broker]\ngroup_max_session_timeout_ms = 5999\n");
    assert!(error.contains("6000 ms exceeds the maximum of 5999 ms"), "{error}");
    let config = from_file("[broker]\ngroup_max_session_timeout_ms = 6000\n");
    assert_eq!(config.get(&crate::settings::GROUP_MAX_SESSION_TIMEOUT), Duration::from_secs(6));
}

#[test]
fn a_node_keeps_records_for_a_week_and_balances_by_itself_by_default() {
    let usual = Upkeep {
        log_retention_ms: Some(604_800_000),
        log_retention_bytes: None,
        retention_check_interval: Duration::from_mins(5),
        replica_move_rate: Some(16_777_216),
        auto_rebalance: true,
        auto_leader_rebalance: true,
        leader_rebalance_after: Duration::from_secs(30),
        leader_load_check_interval: Some(Duration::from_mins(1)),
        feature_level_after: Duration::from_mins(10),
        scrub_interval: Some(Duration::from_hours(7 * 24)),
        undelete_within: Some(Duration::from_hours(24)),
    };
    assert_eq!(from_file("").upkeep, usual);
    let text = "log_retention_ms = -1\nlog_retention_bytes = 1000\nretention_check_interval_ms = 500\n\
                replica_move_rate = 0\nauto_rebalance = false\nauto_leader_rebalance = false\n\
                leader_rebalance_after_ms = 0\nleader_load_check_interval_ms = 0\nfeature_level_after_ms = 0\n\
                scrub_interval_ms = 0\nundelete_within_ms = 0\n";
    let otherwise = Upkeep {
        log_retention_ms: None,
        log_retention_bytes: Some(1000),
        retention_check_interval: Duration::from_millis(500),
        replica_move_rate: None,
        auto_rebalance: false,
        auto_leader_rebalance: false,
        leader_rebalance_after: Duration::ZERO,
        leader_load_check_interval: None,
        feature_level_after: Duration::ZERO,
        scrub_interval: None,
        undelete_within: None,
    };
    assert_eq!(from_file(text).upkeep, otherwise);
    let in_table = from_file(&format!("[cluster]\n{text}"));
    assert_eq!(in_table.upkeep, otherwise, "the [cluster] table takes them as well");
    assert_eq!(in_table.formation, Formation::Standalone, "and they name no nodes");

    let environment = [
        ("CHRONIK_LOG_RETENTION_MS", "-1"),
        ("CHRONIK_LOG_RETENTION_BYTES", "1000"),
        ("CHRONIK_RETENTION_CHECK_INTERVAL_MS", "500"),
        ("CHRONIK_REPLICA_MOVE_RATE", "0"),
        ("CHRONIK_AUTO_REBALANCE", "false"),
        ("CHRONIK_AUTO_LEADER_REBALANCE", "false"),
        ("CHRONIK_LEADER_REBALANCE_AFTER_MS", "0"),
        ("CHRONIK_LEADER_LOAD_CHECK_INTERVAL_MS", "0"),
        ("CHRONIK_FEATURE_LEVEL_AFTER_MS", "0"),
        ("CHRONIK_SCRUB_INTERVAL_MS", "0"),
        ("CHRONIK_UNDELETE_WITHIN_MS", "0"),
    ];
    let file = "log_retention_ms = 5\nauto_rebalance = true\n";
    let config = settle(file, &environment, &Flags::default()).unwrap();
    assert_eq!(config.upkeep, otherwise, "the environment beats the file");
}

#[test]
fn one_limit_of_the_disks_takes_the_other_along() {
    let limits = |text: &str| {
        let HealthLimits { disk_low_percent, disk_full_percent } = from_file(text).health;
        (disk_low_percent, disk_full_percent)
    };
    assert_eq!(limits(""), (15, 5));
    assert_eq!(limits("[health]\ndisk_low_percent = 0\n"), (0, 0));
    assert_eq!(limits("[health]\ndisk_full_percent = 20\n"), (20, 20));
    assert_eq!(limits("[health]\ndisk_low_percent = 10\ndisk_full_percent = 2\n"), (10, 2));
}

#[test]
fn a_log_is_for_people_unless_programs_read_it() {
    assert_eq!(from_file("").log_format, LogFormat::Text);
    assert_eq!(from_file("log_format = \"json\"\n").log_format, LogFormat::Json);
    let environment = [("CHRONIK_LOG_FORMAT", "text")];
    let config = settle("log_format = \"json\"\n", &environment, &Flags::default()).unwrap();
    assert_eq!(config.log_format, LogFormat::Text);
    let config = settle("", &[("CHRONIK_LOG_FORMAT", "JSON")], &Flags::default()).unwrap();
    assert_eq!(config.log_format, LogFormat::Json);
}

#[test]
fn a_node_has_a_thread_per_core_unless_threads_is_set() {
    let cores = std::thread::available_parallelism().unwrap();
    assert_eq!(from_file("").thread_count(), cores);
    assert_eq!(from_file("threads = 37\n").thread_count().get(), 37);
    let config = settle("threads = 37\n", &[("CHRONIK_THREADS", "0")], &Flags::default()).unwrap();
    assert_eq!(config.thread_count(), cores);
}

#[test]
fn a_flag_beats_the_environment_which_beats_the_file() {
    let file = flat("node_id = 1\ndata_dir = \"/file\"\nreplication_factor = 1\n");
    let environment =
        [("CHRONIK_NODE_ID", "2"), ("CHRONIK_DATA_DIR", "/env"), ("CHRONIK_MIN_INSYNC_REPLICAS", "1")];
    let flags = Flags { node_id: Some(3), ..Flags::default() };
    let config = settle(&file, &environment, &flags).unwrap();
    assert_eq!(config.node_id, 3);
    assert_eq!(config.data_dir, PathBuf::from("/env"));
    assert_eq!((config.replication_factor, config.min_insync_replicas), (1, 1));
}

#[test]
fn an_empty_variable_is_not_set() {
    let config = settle("node_id = 7\n", &[("CHRONIK_NODE_ID", "")], &Flags::default()).unwrap();
    assert_eq!(config.node_id, 7);
}

#[test]
fn peers_of_the_environment_count_from_one() {
    let environment = [
        ("CHRONIK_CLUSTER_PEERS", "a:9092:9291:5001, b:9092:9291:5001,[::1]:1:2:3"),
        ("CHRONIK_NODE_ID", "2"),
    ];
    let config = settle("", &environment, &Flags::default()).unwrap();
    let Formation::Peers(peers) = &config.formation else { panic!("{:?}", config.formation) };
    assert_eq!(peers[2].raft.to_string(), "[::1]:3");
    assert_eq!(config.advertise.kafka.to_string(), "b:9092");
    assert_eq!((config.replication_factor, config.min_insync_replicas), (3, 2));
}

#[test]
fn bind_and_advertise_of_the_environment_name_a_host_and_may_name_kafkas_port() {
    let with = |bind, advertise| {
        settle("", &[("CHRONIK_BIND", bind), ("CHRONIK_ADVERTISE", advertise)], &Flags::default()).unwrap()
    };
    let config = with("0.0.0.0", "public");
    assert_eq!(config.bind.kafka.to_string(), "0.0.0.0:9092");
    assert_eq!(texts(&config.bind.admin), ["0.0.0.0:10001"]);
    assert_eq!(config.advertise.kafka.to_string(), "public:9092");
    assert_eq!(config.advertise.raft.to_string(), "localhost:5001");
    let config = with("[::]:19092", "public:443");
    assert_eq!(config.bind.kafka.to_string(), "[::]:19092");
    assert_eq!(config.bind.wal.to_string(), "127.0.0.1:9291", "a single node has no peers");
    assert_eq!(config.advertise.kafka.to_string(), "public:443");
}

#[test]
fn a_bound_host_of_the_environment_beats_single_ports_of_the_file() {
    let file = "[bind]\nkafka = \"10.0.0.1:9092\"\n";
    let config = settle(file, &[("CHRONIK_BIND", "10.0.0.2")], &Flags::default()).unwrap();
    assert_eq!(config.bind.kafka.to_string(), "10.0.0.2:9092");
}

#[test]
fn the_admin_key_is_never_printed() {
    let config = settle("", &[("CHRONIK_ADMIN_API_KEY", "correct-horse")], &Flags::default()).unwrap();
    assert_eq!(config.admin_api_key.as_ref().map(ApiKey::reveal), Some("correct-horse"));
    assert!(!format!("{config:?}").contains("horse"));
    let error = settle("", &[("CHRONIK_ADMIN_API_KEY", "with blank in it")], &Flags::default()).unwrap_err();
    assert_eq!(
        error.to_string(),
        "CHRONIK_ADMIN_API_KEY: not a usable API key: it is not printable ASCII; \
         use at least 8 printable ASCII characters without spaces"
    );
}

#[test]
fn the_admin_api_speaks_tls_with_files_that_each_source_may_name() {
    assert_eq!(from_file("").admin_tls, None);
    let file = "[admin_tls]\ncert_file = \"c.pem\"\nkey_file = \"k.pem\"\n";
    let variables =
        [("CHRONIK_ADMIN_TLS_KEY_FILE", "/run/k"), ("CHRONIK_ADMIN_TLS_CLIENT_CA_FILE", "/run/ca")];
    let config = settle(file, &variables, &Flags::default()).unwrap();
    let files = TlsFiles {
        cert_file: "c.pem".into(),
        key_file: "/run/k".into(),
        client_ca_file: Some("/run/ca".into()),
        client_cert_optional: false,
    };
    assert_eq!(config.admin_tls, Some(files));
    let view = config.view();
    let origin = |name: &str| &view.entries.iter().find(|entry| entry.name == name).unwrap().origin;
    assert_eq!(origin("admin_tls.cert_file"), "file node.toml, line 2");
    assert_eq!(origin("admin_tls.key_file"), "CHRONIK_ADMIN_TLS_KEY_FILE");
}

#[test]
fn every_mistake_in_a_file_names_line_key_and_remedy() {
    let one = "[[peers]]\nid = 1\nkafka = \"a:1\"\nwal = \"a:2\"\nraft = \"a:3\"\n";
    let cases = [
        "node_id = ".to_owned(),
        "node_idd = 1\n".to_owned(),
        "colour = 1\n".to_owned(),
        "node_id = \"1\"\n".to_owned(),
        "\n\nnode_id = 256\n".to_owned(),
        "data_dir = \"\"\n".to_owned(),
        "enabled = 1\n".to_owned(),
        "peers = 1\n".to_owned(),
        "[bind]\nkafka = \"9092\"\n".to_owned(),
        "[bind]\nkaffka = \"a:9092\"\n".to_owned(),
        flat("node_id = 4\n"),
        flat(""),
        flat("node_id = 1\nreplication_factor = 4\n"),
        flat("node_id = 1\nreplication_factor = 2\nmin_insync_replicas = 3\n"),
        flat("node_id = 1\nenabled = false\n"),
        "enabled = true\n".to_owned(),
        "replication_factor = 3\n".to_owned(),
        format!("node_id = 1\n{one}{one}"),
        format!("node_id = 1\n{one}{}", one.replace("id = 1", "id = 2")),
        "node_id = 1\n[[peers]]\nkafka = \"a:1\"\n".to_owned(),
        "node_id = 1\n[[peers]]\nid = 1\nkafka = \"a:1\"\nwal = \"a:2\"\n".to_owned(),
        format!("node_id = 1\n{}", one.replace("a:1", "0.0.0.0:1")),
        format!("node_id = 1\n{}", one.replace("a:2", "a:10001")),
        format!("{one}[cluster]\nnode_id = 1\nseed_nodes = []\n"),
        "node_id = 1\n[cluster]\nnode_id = 1\n".to_owned(),
        "[cluster]\nseed_nodes = []\nadvertised_node_addr = \"a:9093\"\n".to_owned(),
        "[cluster]\nnode_id = 1\n".to_owned(),
        "[cluster]\nnode_id = 1\nadvertised_node_addr = \"0.0.0.0:9093\"\n".to_owned(),
        "[cluster]\nnode_id = 1\nseed_nodes = [\n  \"node1:9093\"]\n".to_owned(),
        "[cluster]\nnode_id = 1\nadvertised_node_addr = \"a:9093\"\nseed_nodes = [\"1@a:9093\"]\n".to_owned(),
        "[cluster]\nnode_id = 1\ndiscovery_mode = \"dns\"\n".to_owned(),
        "[cluster.network]\ntls_enabled = true\n".to_owned(),
        "[cluster.network]\nconnect_timeout_ms = 5\n".to_owned(),
        "[cluster.raft]\nelection_timeout_ms = 200\nheartbeat_interval_ms = 100\n".to_owned(),
        "[cluster.storage]\nwal_segment_size = 1048576\n".to_owned(),
        "[cluster.storage]\nsnapshot_dir = \"x\"\n".to_owned(),
        "[advertise]\nkafka = \"0.0.0.0:9092\"\n".to_owned(),
        "[[listeners]]\nbind = \"0.0.0.0:9094\"\n".to_owned(),
        "[[listeners]]\nname = \"out side\"\n".to_owned(),
        "[[listeners]]\nname = \"outside\"\n".to_owned(),
        "[[listeners]]\nname = \"outside\"\nbind = \"0.0.0.0:9092\"\n".to_owned(),
        "[[listeners]]\nname = \"outside\"\nbind = \"a:9094\"\nadvertise = \"0.0.0.0:9094\"\n".to_owned(),
        "[[listeners]]\nname = \"default\"\n[[listeners]]\nname = \"default\"\n".to_owned(),
        "[bind]\nkafka = \"a:1\"\n[[listeners]]\nname = \"default\"\nbind = \"a:2\"\n".to_owned(),
        "[[listeners]]\nname = \"default\"\ntls = { cert_file = \"n.pem\" }\n".to_owned(),
        "[bind]\nkafka = \"a:1\"\nwal = \"a:1\"\n".to_owned(),
        "[broker]\nnum_partitions = 0\n".to_owned(),
        "log_retention_ms = 0\n".to_owned(),
        "log_retention_bytes = -2\n".to_owned(),
        "retention_check_interval_ms = 1\n".to_owned(),
        "auto_rebalance = \"yes\"\n".to_owned(),
        "auto_rebalance = true\n[cluster]\nauto_rebalance = true\n".to_owned(),
        "[cluster]\nreplica_move_rate = -1\n".to_owned(),
        "[admin_tls]\ncert_file = \"c.pem\"\n".to_owned(),
        "[admin_tls]\nkey_file = \"k.pem\"\n".to_owned(),
        "[admin_tls]\nclient_ca_file = \"ca.pem\"\n".to_owned(),
        "[admin_tls]\ncert_file = \"\"\n".to_owned(),
        "[admin_tls]\n".to_owned(),
        "log_format = \"xml\"\n".to_owned(),
        "[health]\ndisk_low_percent = 3\ndisk_full_percent = 4\n".to_owned(),
        "[admin_tls]\ncertfile = \"c.pem\"\n".to_owned(),
    ];
    let transcript: Vec<_> =
        cases.iter().map(|text| format!("{}\n=> {}\n", text.trim_end(), refusal(text))).collect();
    insta::assert_snapshot!(transcript.join("\n"));
}

#[test]
fn the_profiles_can_be_used_as_they_are() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../deploy/profiles");
    let mut files: Vec<_> = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect();
    files.sort();
    assert_eq!(files.len(), 4);
    for file in files {
        let flags = Flags { config: Some(file.clone()), ..Flags::default() };
        assert_eq!(load(&flags, &Environment::default()).map(drop), Ok(()), "{}", file.display());
    }
}

#[test]
fn the_data_of_a_service_is_in_the_folder_that_systemd_made_for_it_unless_somebody_says_otherwise() {
    let service = [("STATE_DIRECTORY", "/var/lib/chronik:/var/lib/other")];
    let data_dir = |file| settle(file, &service, &Flags::default()).unwrap().data_dir;
    assert_eq!(data_dir(""), PathBuf::from("/var/lib/chronik"));
    assert_eq!(data_dir("data_dir = \"/disk\"\n"), PathBuf::from("/disk"));
}

#[test]
fn the_file_overrides_the_directory_of_the_image_unless_that_has_data() {
    let image = tempfile::tempdir().unwrap();
    let loaded = |variable, file| {
        let variables = [(variable, image.path().to_str().unwrap()), ("CHRONIK_CONFIG_TOML", file)];
        let config = load(&Flags::default(), &variables.into_iter().collect()).unwrap();
        (config.data_dir == image.path(), config.origins.data_dir_warning.is_some())
    };
    let file = "data_dir = \"/disk\"";
    assert_eq!(loaded("CHRONIK_DEFAULT_DATA_DIR", ""), (true, false));
    assert_eq!(loaded("CHRONIK_DEFAULT_DATA_DIR", file), (false, false));
    assert_eq!(loaded("CHRONIK_DATA_DIR", file), (true, true));
    std::fs::write(image.path().join("identity.json"), "").unwrap();
    assert_eq!(loaded("CHRONIK_DEFAULT_DATA_DIR", file), (true, true));
}

#[test]
fn an_object_store_is_named_by_the_file_or_by_variables_or_by_both() {
    let variables = [
        ("S3_BUCKET", "backups"),
        ("S3_REGION", "us-west-2"),
        ("S3_SECRET_KEY", "correct-horse"),
        ("S3_ACCESS_KEY", "chronik"),
    ];
    let settled =
        |file, variables: &[_]| settle(file, variables, &Flags::default()).map(|config| config.object_store);
    assert_eq!(settled("", &variables).unwrap(), None, "only a backend makes a store");
    let by_variables =
        settled("", &[&[("OBJECT_STORE_BACKEND", "s3")], &variables[..]].concat()).unwrap().unwrap();
    assert_eq!((&*by_variables.bucket, &*by_variables.region), ("backups", "us-west-2"));
    assert!(!by_variables.path_style && !format!("{by_variables:?}").contains("horse"));
    let file = "[object_store]\nbackend = \"s3\"\nendpoint = \"http://s3.local:9000\"\nbucket = \"a\"\nregion = \"b\"\n";
    let by_both = settled(file, &variables[..1]).unwrap().unwrap();
    assert_eq!((&*by_both.bucket, &*by_both.region, by_both.path_style), ("backups", "b", true));

    let of_aws = [("OBJECT_STORE_BACKEND", "s3"), ("S3_BUCKET", "backups"), ("AWS_REGION", "eu-north-1")];
    assert_eq!(["", file].map(|file| settled(file, &of_aws).unwrap().unwrap().region), ["eu-north-1", "b"]);
    let address = |file, bucket, name, url| {
        let variables = [("OBJECT_STORE_BACKEND", "s3"), ("S3_BUCKET", bucket), (name, url)];
        let store = settled(file, &variables).unwrap().unwrap();
        (store.endpoint, store.path_style)
    };
    for name in ["AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3"] {
        for (url, path_style) in
            [("http://b", true), ("https://b.s3.test", false), ("https://s3.test/b/", false)]
        {
            assert_eq!(address("", "b", name, url), (Some(url.into()), path_style));
            assert_eq!(address(file, "b", name, url), (Some("http://s3.local:9000".into()), true));
        }
    }
    assert_eq!(address("", "with.dots", "AWS_REGION", "eu-north-1"), (None, true));
    let error = settled(file, &variables[..3]).unwrap_err().to_string();
    assert!(error.contains("S3_ACCESS_KEY") && !error.contains("horse"), "{error}");
}

#[test]
fn every_mistake_in_the_environment_names_the_variable() {
    let cases = [
        ("CHRONIK_NODE_ID", "zero"),
        ("CHRONIK_NODE_ID", "256"),
        ("CHRONIK_REPLICATION_FACTOR", "3"),
        ("CHRONIK_BIND", "a b"),
        ("CHRONIK_CLUSTER_PEERS", "a:1:2"),
        ("CHRONIK_CLUSTER_PEERS", "a:1:2:3"),
        ("CHRONIK_ADVERTISE", "0.0.0.0"),
        ("CHRONIK_LOG_RETENTION_MS", "0"),
        ("CHRONIK_LOG_RETENTION_BYTES", "1 G"),
        ("CHRONIK_REPLICA_MOVE_RATE", "-1"),
        ("CHRONIK_AUTO_REBALANCE", "maybe"),
        ("CHRONIK_ADMIN_TLS_CERT_FILE", "c.pem"),
        ("OBJECT_STORE_BACKEND", "floppy"),
        ("OBJECT_STORE_BACKEND", "s3"),
    ];
    let error_of = |(name, value)| {
        let error = settle("", &[(name, value)], &Flags::default()).unwrap_err();
        assert_eq!(error.exit_code(), 2);
        format!("{name}={value}\n=> {error}\n")
    };
    insta::assert_snapshot!(cases.map(error_of).join("\n"));
}

#[test]
fn a_flag_is_named_as_it_is_typed() {
    let flags = Flags { node_id: Some(0), ..Flags::default() };
    let error = settle("", &[], &flags).unwrap_err();
    assert_eq!(error.to_string(), "--node-id: \"0\" is not a valid value; use an integer from 1 to 255");
}

#[test]
fn a_file_that_cannot_be_read_is_named() {
    let flags = Flags { config: Some("/nowhere/node.toml".into()), ..Flags::default() };
    let error = load(&flags, &Environment::default()).unwrap_err();
    assert_eq!(error.kind, ConfigErrorKind::Unreadable);
    assert_eq!(
        error.to_string(),
        "/nowhere/node.toml: cannot read the file: No such file or directory (os error 2); \
         check the path and its permissions"
    );
}

#[test]
fn the_flag_names_the_file_before_the_variable_and_the_default() {
    let dir = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| {
        let path = dir.path().join(name);
        std::fs::write(&path, text).unwrap();
        path
    };
    let (flag, variable) = (write("flag", "node_id = 5\n"), write("variable", "node_id = 6\n"));
    let fallback = write("default", "node_id = 7\n");
    let environment: Environment = [("CHRONIK_CONFIG", variable.to_str().unwrap())].into_iter().collect();
    let mut flags = Flags { config: Some(flag), default_config: Some(fallback), ..Flags::default() };
    assert_eq!(load(&flags, &environment).unwrap().node_id, 5);
    flags.config = None;
    assert_eq!(load(&flags, &environment).unwrap().node_id, 6);
    assert_eq!(load(&flags, &Environment::default()).unwrap().node_id, 7);
}
