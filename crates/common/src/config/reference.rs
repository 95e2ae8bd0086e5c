//! Checks the table of all settings in `docs/configuration.md` against the code that reads them.
//!
//! `UPDATE=1 cargo test -p chronik-common config::reference` writes the table.

use std::collections::BTreeSet;
use std::fmt::Write;
use std::path::Path;

use super::section::SourceFile;
use super::{Environment, Flags, NodeConfig, file, outside, resolve};

const BEGIN: &str = "<!-- settings: generated, see crates/common/src/config/reference.rs -->\n";
const END: &str = "<!-- end of settings -->\n";
/// Settings that the file of a standalone node cannot contain.
const ELSEWHERE: [&str; 4] = ["admin_api_key", "cluster.seed_nodes", "listeners", "peers"];

/// The values that a setting takes.
#[derive(Clone, Copy)]
enum Takes {
    Number(i64, i64),
    /// A number from −1 on, except 0.
    Limit,
    Boolean,
    Text,
    Address,
    Format,
    List,
}

impl Takes {
    fn told(self) -> String {
        match self {
            Self::Number(least, i64::MAX) => format!("number from {least}"),
            Self::Number(least, most) => format!("number, {least} to {most}"),
            Self::Limit => "number from 1, or -1 for no limit".into(),
            Self::Boolean => "true or false".into(),
            Self::Text => "text".into(),
            Self::Address => "host:port".into(),
            Self::Format => "text or json".into(),
            Self::List => "list".into(),
        }
    }

    /// Returns values just outside the range, as TOML.
    fn refused(self) -> Vec<String> {
        match self {
            Self::Number(least, most) => [least.checked_sub(1), most.checked_add(1)]
                .into_iter()
                .flatten()
                .map(|n| n.to_string())
                .collect(),
            Self::Limit => vec!["0".into(), "-2".into()],
            Self::Boolean | Self::Address | Self::Format => vec!["\"perhaps\"".into()],
            Self::Text | Self::List => vec!["7".into()],
        }
    }
}

struct Setting {
    name: &'static str,
    takes: Takes,
    /// What the default depends on, if it depends on anything; otherwise the default is that of a standalone node.
    default: Option<&'static str>,
    variable: Option<&'static str>,
    /// A value as TOML; without its quotes, as the variable holds it.
    example: &'static str,
    meaning: &'static str,
}

const fn setting(
    name: &'static str,
    takes: Takes,
    variable: Option<&'static str>,
    example: &'static str,
    meaning: &'static str,
) -> Setting {
    Setting { name, takes, default: None, variable, example, meaning }
}

const fn by(default: &'static str, setting: Setting) -> Setting {
    Setting { default: Some(default), ..setting }
}

const DAY_MS: i64 = 24 * 60 * 60 * 1000;
const PORT_OF_PEER: &str = "the port of this node in `peers`, on every interface; alone, on 127.0.0.1";
const PORT_FOR_NODES: &str = "the port of this node in `peers`, on every interface, or on loopback only if its address there is loopback; alone, on 127.0.0.1";
const ITSELF: &str = "this node in `peers`";

#[rustfmt::skip]
const SETTINGS: [Setting; 71] = [
    setting("acl.allow_everyone_if_no_acl_found", Takes::Boolean, None, "true", "Everybody may do everything with what no access control list names."),
    setting("acl.enabled", Takes::Boolean, None, "true", "Access control lists decide what Kafka clients may do. Without them everybody may do everything. Set it alike on all nodes."),
    by("none", setting("acl.super_users", Takes::List, None, "[\"User:admin\"]", "Who may do everything, whatever the lists say: `\"User:NAME\"`.")),
    by("drawn by the cluster", setting("admin_api_key", Takes::Text, Some("CHRONIK_ADMIN_API_KEY"), "correct-horse", "The first API key, of role admin; 8 to 1024 printable characters. Never in the file.")),
    by("none: plain HTTP", setting("admin_tls.cert_file", Takes::Text, Some("CHRONIK_ADMIN_TLS_CERT_FILE"), "\"/etc/chronik/admin.pem\"", "The admin API's certificate, then those that lead to its authority; PEM. See security.md.")),
    by("none", setting("admin_tls.client_ca_file", Takes::Text, Some("CHRONIK_ADMIN_TLS_CLIENT_CA_FILE"), "\"/etc/chronik/clients.pem\"", "The authorities of which clients of the admin API must show a certificate; PEM.")),
    by("none", setting("admin_tls.key_file", Takes::Text, Some("CHRONIK_ADMIN_TLS_KEY_FILE"), "\"/etc/chronik/admin.key\"", "The private key of the certificate; PEM.")),
    by("10000 + `node_id`, on the host of `advertise.raft`", setting("advertise.admin", Takes::Address, None, "\"n1:10001\"", "Where operators and other nodes reach the admin API.")),
    by(ITSELF, setting("advertise.kafka", Takes::Address, Some("CHRONIK_ADVERTISE"), "\"n1:9092\"", "What Kafka clients are told.")),
    by(ITSELF, setting("advertise.raft", Takes::Address, None, "\"n1:5001\"", "Where other nodes send Raft's control traffic.")),
    by(ITSELF, setting("advertise.wal", Takes::Address, None, "\"n1:9291\"", "Where other nodes send records.")),
    setting("auto_leader_rebalance", Takes::Boolean, Some("CHRONIK_AUTO_LEADER_REBALANCE"), "true", "A preferred leader gets its partitions back."),
    setting("auto_rebalance", Takes::Boolean, Some("CHRONIK_AUTO_REBALANCE"), "true", "Replicas and leaders are spread again after a node has joined."),
    by("10000 + `node_id`, on the host of `bind.raft`", setting("bind.admin", Takes::Address, Some("CHRONIK_BIND"), "\"0.0.0.0:10001\"", "Where the admin API listens.")),
    by(PORT_OF_PEER, setting("bind.kafka", Takes::Address, Some("CHRONIK_BIND"), "\"0.0.0.0:9092\"", "Where Kafka clients are served.")),
    by(PORT_FOR_NODES, setting("bind.raft", Takes::Address, Some("CHRONIK_BIND"), "\"0.0.0.0:5001\"", "Where Raft's control traffic arrives.")),
    by(PORT_FOR_NODES, setting("bind.wal", Takes::Address, Some("CHRONIK_BIND"), "\"0.0.0.0:9291\"", "Where records of other nodes arrive.")),
    setting("broker.auto_create_topics_enable", Takes::Boolean, None, "false", "Asking for a topic that does not exist creates it, unless it was deleted in the last ten minutes."),
    setting("broker.connections_max_reauth_ms", Takes::Number(0, super::MAX_REAUTH_MS), None, "600000", "How long a log-in of a Kafka client counts before it has to log in again on its connection, in ms; 0: as long as it is connected. See security.md."),
    setting("broker.group_initial_rebalance_delay_ms", Takes::Number(0, 600_000), None, "3000", "How long an empty group waits for more members before it balances, in ms."),
    setting("broker.message_max_bytes", Takes::Number(1, super::MAX_MESSAGE_BYTES_LIMIT as i64), None, "1048588", "The largest record batch of topics that do not say, in bytes."),
    setting("broker.num_partitions", Takes::Number(1, 10_000), None, "1", "Partitions of topics that do not say."),
    setting("broker.offsets_retention_minutes", Takes::Number(1, super::MAX_RETENTION_MINUTES), None, "10080", "How long committed offsets are kept once their group has no members, in minutes. A group goes with its last offset."),
    setting("broker.offsets_topic_num_partitions", Takes::Number(1, 1_000), None, "50", "Partitions of `__consumer_offsets` and of `__transaction_state` when they are created."),
    by("none", setting("broker.rack", Takes::Text, None, "\"a\"", "The rack or zone; replicas are spread over racks.")),
    setting("broker.replica_lag_time_max_ms", Takes::Number(100, DAY_MS), None, "30000", "A follower that is behind for longer is not in sync, in ms."),
    setting("broker.transaction_max_timeout_ms", Takes::Number(1, 2_147_483_647), None, "900000", "The greatest `transaction.timeout.ms` that a producer may ask for, in ms. So long an open transaction can hold back consumers with `read_committed`."),
    setting("cluster.raft.election_timeout_ms", Takes::Number(50, 60_000), None, "500", "How long a leader may be silent before a follower stands for election, in ms."),
    setting("cluster.raft.heartbeat_interval_ms", Takes::Number(10, 10_000), None, "100", "How often a leader gives a sign of life, in ms."),
    setting("cluster.raft.sleep_after_ms", Takes::Number(10, 86_400_000), None, "10000", "How long a partition may get no records before it falls asleep and frees its memory, in ms. The next record wakes it. Until its first record since the node started or since it last slept, it does not wait for this time."),
    by("none", setting("cluster.seed_nodes", Takes::List, None, "", "The `[cluster]` form: `\"id@host:port\"` of nodes to join through; empty for the first.")),
    by("`wal` in `data_dir`", setting("cluster.storage.wal_dir", Takes::Text, None, "\"/fast/wal\"", "Where the write-ahead log is.")),
    setting("cluster.storage.wal_segment_size", Takes::Number(1 << 20, 4 << 30), None, "268435456", "Size of a file of the write-ahead log, in bytes. At most a 32nd of the disk. Room for three and a half files is kept free."),
    by("`./data`; of a systemd service, its `StateDirectory`", setting("data_dir", Takes::Text, Some("CHRONIK_DATA_DIR"), "\"/var/lib/chronik\"", "Where everything is kept.")),
    setting("health.disk_full_percent", Takes::Number(0, 100), None, "3", "Less of a node's disk free than this, in percent, and the cluster is critical."),
    setting("health.disk_low_percent", Takes::Number(0, 100), None, "10", "Less of a node's disk free than this, in percent, and the cluster is degraded; 0: never for that."),
    setting("feature_level_after_ms", Takes::Number(0, DAY_MS), Some("CHRONIK_FEATURE_LEVEL_AFTER_MS"), "60000", "How long all nodes must have run a newer version before the cluster uses what only that one knows, in ms. Until then a node can go back. See day-2.md."),
    setting("insecure", Takes::Boolean, Some("CHRONIK_INSECURE"), "true", "Ports that other hosts reach without TLS or log-in are meant: `chronikctl health` and the log do not name them. It opens and closes nothing."),
    setting("leader_load_check_interval_ms", Takes::Number(0, DAY_MS), Some("CHRONIK_LEADER_LOAD_CHECK_INTERVAL_MS"), "60000", "How often leaders are spread by load, a few at a time and only with `auto_leader_rebalance`, in ms; 0 for never."),
    setting("leader_rebalance_after_ms", Takes::Number(0, DAY_MS), Some("CHRONIK_LEADER_REBALANCE_AFTER_MS"), "30000", "How long a preferred leader must have been alive and in sync before it leads again, in ms."),
    by("one: `default`, at `bind.kafka`", setting("listeners", Takes::List, None, "", "Further ports for Kafka clients, and what protects them: `[[listeners]]` tables with `name`, `bind`, `advertise`, `tls` (which may ask for certificates of clients), `sasl`. See security.md.")),
    setting("log_format", Takes::Format, Some("CHRONIK_LOG_FORMAT"), "\"json\"", "`text` for people, `json` for programs: one object a line."),
    setting("log_retention_bytes", Takes::Limit, Some("CHRONIK_LOG_RETENTION_BYTES"), "-1", "Bytes beyond which a partition's oldest records are deleted, in topics that do not say."),
    setting("log_retention_ms", Takes::Limit, Some("CHRONIK_LOG_RETENTION_MS"), "604800000", "Age at which records are deleted, in topics that do not say, in ms."),
    by("a majority of `replication_factor`", setting("min_insync_replicas", Takes::Number(1, 255), Some("CHRONIK_MIN_INSYNC_REPLICAS"), "1", "Fewer replicas in sync than this, and acks=all is refused, in topics that do not say.")),
    by("1 alone", setting("node_id", Takes::Number(1, 255), Some("CHRONIK_NODE_ID"), "1", "Which of the nodes this one is.")),
    by("none", setting("node_tls.ca_file", Takes::Text, None, "\"/etc/chronik/nodes-ca.pem\"", "The authorities of the other nodes' certificates; PEM.")),
    by("none: not encrypted", setting("node_tls.cert_file", Takes::Text, None, "\"/etc/chronik/node.pem\"", "The certificate that this node shows to the others, then those that lead to its authority; PEM. See security.md.")),
    by("none", setting("node_tls.key_file", Takes::Text, None, "\"/etc/chronik/node.key\"", "The private key of the certificate; PEM.")),
    by("true", setting("node_tls.required", Takes::Boolean, None, "false", "Nodes that speak no TLS are refused; `false` while a cluster is switched over.")),
    by("none", setting("oauthbearer.expected_audience", Takes::List, None, "[\"kafka\"]", "For whom tokens may be (`aud`), one of these. Without it a token that is for somebody is refused.")),
    by("any", setting("oauthbearer.expected_issuer", Takes::Text, None, "\"https://login.example.com\"", "Who must have issued the tokens (`iss`).")),
    by("none: no tokens", setting("oauthbearer.jwks_endpoint_url", Takes::Text, None, "\"https://login.example.com/keys\"", "The public keys of who signs the tokens by which Kafka clients log in (`OAUTHBEARER`): `https://…`, or `file:///…`, which is read again when it changes. See security.md.")),
    by("`sub`", setting("oauthbearer.sub_claim_name", Takes::Text, None, "\"azp\"", "The claim of a token that names the user.")),
    by("none", setting("object_store.access_key", Takes::Text, Some("S3_ACCESS_KEY"), "\"AKIA…\"", "Who asks the object store. Without it: whoever the machine's role or the provider's own variables say.")),
    by("none: no archive", setting("object_store.backend", Takes::Text, Some("OBJECT_STORE_BACKEND"), "\"s3\"", "Where the cluster is archived: `s3` and what speaks like it, `gcs`, `azure`, or `local`, a directory that all nodes share. Set it alike on all nodes. See backup.md.")),
    by("none", setting("object_store.bucket", Takes::Text, Some("S3_BUCKET"), "\"backups\"", "The bucket, the container, or the directory.")),
    by("1 GiB: 1073741824", setting("object_store.cache_bytes", Takes::Number(64 << 20, i64::MAX), Some("OBJECT_STORE_CACHE_BYTES"), "268435456", "How many bytes of records that consumers read from the store a node keeps on its disk.")),
    by("the provider's", setting("object_store.endpoint", Takes::Text, Some("S3_ENDPOINT"), "\"http://minio:9000\"", "The address of another store that speaks like the provider's.")),
    by("a week: 604800000", setting("object_store.keep_deleted_ms", Takes::Number(DAY_MS, 3660 * DAY_MS), Some("OBJECT_STORE_KEEP_DELETED_MS"), "2592000000", "How long the store keeps what was deleted in the cluster, in ms. So far back a topic can be restored as it was.")),
    by("true with an `endpoint`", setting("object_store.path_style", Takes::Boolean, Some("S3_PATH_STYLE"), "true", "The bucket stands in the path, and not in the host name.")),
    by("none", setting("object_store.prefix", Takes::Text, Some("S3_PREFIX"), "\"chronik\"", "What the names of all objects begin with.")),
    by("`us-east-1`", setting("object_store.region", Takes::Text, Some("S3_REGION"), "\"us-west-2\"", "The region of the bucket. Without it, `AWS_REGION` or `AWS_DEFAULT_REGION` counts before the default.")),
    by("none", setting("object_store.secret_key", Takes::Text, Some("S3_SECRET_KEY"), "\"correct-horse\"", "The password of `object_store.access_key`. It is never shown.")),
    by("none: a node alone", setting("peers", Takes::List, Some("CHRONIK_CLUSTER_PEERS"), "n1:9092:9291:5001", "All nodes: `[[peers]]` tables with `id`, `kafka`, `wal`, `raft`; the variable is `host:kafka:wal:raft,…` with ids from 1.")),
    setting("replica_move_rate", Takes::Number(0, i64::MAX), Some("CHRONIK_REPLICA_MOVE_RATE"), "16777216", "Bytes a second that this node may send to replicas that catch up; 0 for no limit."),
    by("3, or the number of nodes if fewer", setting("replication_factor", Takes::Number(1, 255), Some("CHRONIK_REPLICATION_FACTOR"), "1", "Replicas of topics that do not say.")),
    setting("retention_check_interval_ms", Takes::Number(100, DAY_MS), Some("CHRONIK_RETENTION_CHECK_INTERVAL_MS"), "300000", "How often a leader looks for records to delete, in ms."),
    setting("scrub_interval_ms", Takes::Number(0, 366 * DAY_MS), Some("CHRONIK_SCRUB_INTERVAL_MS"), "604800000", "How often all replicas of a partition are read through and compared with each other, in ms; 0 for never. A leader reads at most 4 MiB/s for that."),
    setting("threads", Takes::Number(0, 1024), Some("CHRONIK_THREADS"), "4", "How many threads serve clients and run the Raft groups; 0 for one per core that the process may use. With 1 or 2, one thread does both, which costs the least CPU time per record. With more, each of the two jobs has this many threads."),
    setting("undelete_within_ms", Takes::Number(0, 366 * DAY_MS), Some("CHRONIK_UNDELETE_WITHIN_MS"), "86400000", "How long a deleted topic, or the records that were deleted last from one that exists, can be brought back by `chronikctl topic undelete`, in ms; 0: they are deleted for good at once. If a disk runs low, they are gone earlier."),
];

/// Returns the configuration that results from a file's text and from variables.
fn configured(text: &str, variables: &[(&str, &str)]) -> Result<NodeConfig, super::ConfigError> {
    let below = file::parse_file(&SourceFile { name: "node.toml".into(), text: text.into() })?;
    let environment: Environment = variables.iter().copied().collect();
    let outside = outside::from_environment(&environment)?;
    resolve::resolve(outside::from_flags(&Flags::default())?.over(outside).over(below))
}

fn in_file(name: &str, value: &str) -> String {
    match name.rsplit_once('.') {
        // The keys of these tables are accepted only together.
        Some((table @ ("admin_tls" | "node_tls"), key)) => {
            let needed = if table == "admin_tls" {
                &["cert_file", "key_file"][..]
            } else {
                &["cert_file", "key_file", "ca_file"]
            };
            let needed = needed.iter().filter(|needed| **needed != key);
            needed.fold(format!("[{table}]\n{key} = {value}\n"), |file, key| file + key + " = \"n.pem\"\n")
        }
        Some((table @ "oauthbearer", key)) if key != "jwks_endpoint_url" => {
            format!("[{table}]\njwks_endpoint_url = \"file:///jwks.json\"\n{key} = {value}\n")
        }
        Some((table @ "object_store", key)) => {
            let needed = [("backend", "s3"), ("bucket", "b"), ("access_key", "a"), ("secret_key", "s")];
            let needed = needed.into_iter().filter(|(needed, _)| *needed != key);
            let text = |(key, value)| format!("{key} = \"{value}\"\n");
            format!("[{table}]\n{key} = {value}\n{}", needed.map(text).collect::<String>())
        }
        Some((table @ "acl", key)) if key != "enabled" => {
            format!("[{table}]\nenabled = true\n{key} = {value}\n")
        }
        Some((table, key)) => format!("[{table}]\n{key} = {value}\n"),
        None => format!("{name} = {value}\n"),
    }
}

fn origin(config: &NodeConfig, name: &str) -> String {
    let view = config.view();
    view.entries.into_iter().find(|entry| entry.name == name).map(|entry| entry.origin).unwrap_or_default()
}

fn table() -> String {
    let alone = configured("", &[]).unwrap().view();
    let mut table =
        String::from("| Setting | Takes | Default | Variable | Meaning |\n|---|---|---|---|---|\n");
    for setting in &SETTINGS {
        let of_alone = || alone.entries.iter().find(|entry| entry.name == setting.name)?.value.clone();
        let default = setting
            .default
            .map_or_else(|| format!("`{}`", of_alone().expect(setting.name)), ToOwned::to_owned);
        let variable = setting.variable.map_or_else(String::new, |name| format!("`{name}`"));
        let Setting { name, takes, meaning, .. } = setting;
        writeln!(table, "| `{name}` | {} | {default} | {variable} | {meaning} |", takes.told()).unwrap();
    }
    table
}

#[test]
fn every_setting_is_described_and_nothing_else() {
    let peers = configured("", &[("CHRONIK_CLUSTER_PEERS", "a:1:2:3"), ("CHRONIK_NODE_ID", "1")]);
    let seeds = configured("[cluster]\nnode_id = 1\nnode_addr = \"a:9093\"\nseed_nodes = []\n", &[]);
    let tls = configured(&in_file("admin_tls.client_ca_file", "\"ca.pem\""), &[]);
    let node_tls = configured(&in_file("node_tls.required", "false"), &[]);
    let listeners = configured("[[listeners]]\nname = \"outside\"\nbind = \"0.0.0.0:9094\"\n", &[]);
    let oauthbearer = configured(&in_file("oauthbearer.sub_claim_name", "\"azp\""), &[]);
    let object_store = configured(&in_file("object_store.prefix", "\"p\""), &[]);
    let shown = [peers, seeds, tls, node_tls, oauthbearer, object_store, listeners]
        .map(|config| config.unwrap().view().entries)
        .into_iter()
        .flatten();
    let shown: BTreeSet<_> = shown.map(|entry| entry.name).collect();
    let described: BTreeSet<_> = SETTINGS.iter().map(|setting| setting.name.to_owned()).collect();
    assert_eq!(described, shown);
}

#[test]
fn the_file_sets_what_the_reference_says() {
    for Setting { name, example, .. } in SETTINGS.iter().filter(|s| !ELSEWHERE.contains(&s.name)) {
        let config =
            configured(&in_file(name, example), &[]).unwrap_or_else(|error| panic!("{name}: {error}"));
        assert!(origin(&config, name).starts_with("file node.toml"), "{name}");
    }
}

#[test]
fn the_variables_set_what_the_reference_says() {
    for Setting { name, variable, example, .. } in &SETTINGS {
        let Some(variable) = variable else { continue };
        let value = match *variable {
            "CHRONIK_BIND" | "CHRONIK_ADVERTISE" => "n1",
            _ => example.trim_matches('"'),
        };
        let file = match name.split_once('.') {
            Some(("admin_tls", _)) => in_file(name, "\"n.pem\""),
            Some(("object_store", _)) => in_file(name, example),
            _ => String::new(),
        };
        let config = configured(&file, &[("CHRONIK_NODE_ID", "1"), (variable, value)])
            .unwrap_or_else(|error| panic!("{name}: {error}"));
        assert_eq!(origin(&config, name), *variable, "{name}");
    }
}

#[test]
fn what_is_outside_a_range_is_refused() {
    for Setting { name, takes, .. } in SETTINGS.iter().filter(|s| !ELSEWHERE.contains(&s.name)) {
        for value in takes.refused() {
            assert!(configured(&in_file(name, &value), &[]).is_err(), "{name} = {value}");
        }
    }
}

#[test]
fn the_documented_table_is_up_to_date() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/configuration.md");
    let page = std::fs::read_to_string(&path).unwrap();
    let (head, rest) = page.split_once(BEGIN).expect("the page has a place for the table");
    let (written, tail) = rest.split_once(END).expect("the table has an end");
    if std::env::var_os("UPDATE").is_some() {
        std::fs::write(&path, format!("{head}{BEGIN}\n{}\n{END}{tail}", table())).unwrap();
        return;
    }
    assert!(
        written == format!("\n{}\n", table()),
        "write it by UPDATE=1 cargo test -p chronik-common reference"
    );
}
