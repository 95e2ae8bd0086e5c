//! One configuration for all nodes: placeholders, discovery, secrets in files, and address families.

use super::*;

const POD: [(&str, &str); 5] = [
    ("HOSTNAME", "chronik-3"),
    ("CHRONIK_NODE_ID", "{ordinal+1}"),
    ("CHRONIK_DISCOVERY_DNS", "chronik.prod.svc:5001"),
    ("CHRONIK_ADVERTISE_HOST", "{hostname}.chronik.prod.svc"),
    ("CHRONIK_ADMIN_API_PORT", "10000"),
];

fn loaded(base: &[(&str, &str)], more: &[(&str, &str)]) -> Result<NodeConfig, String> {
    load(&Flags::default(), &base.iter().chain(more).copied().collect()).map_err(|error| error.to_string())
}

fn bound(config: &NodeConfig) -> Vec<String> {
    let Listeners { kafka, wal, raft, admin } = config.bind.clone();
    texts(&[[kafka, wal, raft].into(), admin].concat())
}

#[test]
fn variables_alone_configure_a_pod() {
    let file =
        "[[listeners]]\r\nname = \"out\"\r\nbind = \"*:9094\"\r\nadvertise = \"lb:{ordinal+31090}\"\r\n";
    let config = loaded(&POD, &[("CHRONIK_CONFIG_TOML", file)]).unwrap();
    assert_eq!((config.node_id, config.replication_factor, config.min_insync_replicas), (4, 3, 2));
    assert_eq!(bound(&config), ["*:9092", "*:9291", "*:5001", "*:10000"]);
    assert_eq!(texts(&config.admin_addresses()), ["chronik-3.chronik.prod.svc:10000"]);
    assert_eq!(config.further_listeners[0].advertise.to_string(), "lb:31093");
    assert_eq!(config.discovery(), Some(DnsName::Addresses(HostPort::new("chronik.prod.svc", 5001))));

    let more = [("CHRONIK_DISCOVERY_DNS", "_raft._tcp.chronik"), ("CHRONIK_DISCOVERY_INITIAL_VOTERS", "1")];
    let config = loaded(&POD, &more).unwrap();
    assert_eq!(
        (config.discovery(), config.replication_factor),
        (Some(DnsName::Service(more[0].1.into())), 1)
    );
}

#[test]
fn mistakes_name_their_variable_and_a_remedy() {
    for (variable, value, expected) in [
        ("HOSTNAME", "laptop", "CHRONIK_NODE_ID: the host name \"laptop\" does not end with an ordinal; use"),
        ("CHRONIK_NODE_ID", "", "CHRONIK_DISCOVERY_DNS: the id of this node is not set; set"),
        ("CHRONIK_NODE_ID", "{ordinal+253}", "CHRONIK_NODE_ID: \"256\" is not a valid value; use"),
        ("CHRONIK_DISCOVERY_DNS", "", "CHRONIK_ADVERTISE_HOST: it has no effect without discovery; set"),
        ("CHRONIK_DISCOVERY_DNS", "http://a", "CHRONIK_DISCOVERY_DNS: \"http://a\" is not a DNS name; use"),
        (
            "CHRONIK_CLUSTER_PEERS",
            "a:1:2:3",
            "CHRONIK_DISCOVERY_DNS: it conflicts with CHRONIK_CLUSTER_PEERS",
        ),
        ("CHRONIK_ADVERTISE_HOST", "a:5001", "CHRONIK_ADVERTISE_HOST: \"a:5001\" is not a host; use"),
        ("CHRONIK_ADVERTISE_HOST", "*", "CHRONIK_ADVERTISE_HOST: *:9092 is a bind address"),
        ("CHRONIK_JOIN_SECRET", "short", "CHRONIK_JOIN_SECRET: the secret is too short; use"),
        (
            "CHRONIK_CONFIG_TOML",
            "join_secret = \"x\"",
            "CHRONIK_CONFIG_TOML, line 1, join_secret: it cannot be set",
        ),
        (
            "CHRONIK_PROBE_PORT",
            "10000",
            "configuration: this node would listen on port 10000 for both admin and",
        ),
    ] {
        let error = loaded(&POD, &[(variable, value)]).unwrap_err();
        assert!(error.starts_with(expected), "{error}");
    }
}

#[test]
fn a_secret_is_read_from_a_file_and_never_shown() {
    const SECRET: &str = "sixteen characters";
    let file = tempfile::NamedTempFile::new().unwrap();
    let from_file = [("CHRONIK_JOIN_SECRET_FILE", file.path().to_str().unwrap())];
    assert!(loaded(&from_file, &[]).unwrap_err().contains("is empty"));
    std::fs::write(&file, "short").unwrap();
    assert!(
        loaded(&from_file, &[]).unwrap_err().starts_with("CHRONIK_JOIN_SECRET_FILE: the secret is too short")
    );
    std::fs::write(&file, format!("\u{feff}{SECRET}\r\n")).unwrap();
    let config = loaded(&from_file, &[]).unwrap();
    assert_eq!(config.get(&settings::JOIN_SECRET).unwrap().reveal(), SECRET);
    assert!(!format!("{config:?} {:?}", config.view()).contains(SECRET));
    assert!(loaded(&from_file, &[("CHRONIK_JOIN_SECRET", SECRET)]).unwrap_err().contains("is also set"));
}

#[test]
fn the_default_host_yields_to_addresses_and_keeps_the_raft_port_of_a_single_node_closed() {
    let config =
        loaded(&[("CHRONIK_BIND_HOST", "*")], &[("CHRONIK_CONFIG_TOML", "bind.admin = \"10.0.0.1:7\"")]);
    assert_eq!(bound(&config.unwrap()), ["*:9092", "127.0.0.1:9291", "127.0.0.1:5001", "10.0.0.1:7"]);
}

#[test]
fn ports_listen_in_the_family_of_their_advertised_address() {
    let peers = loaded(&[("CHRONIK_NODE_ID", "1"), ("CHRONIK_CLUSTER_PEERS", "[fd00::1]:1:2:3")], &[]);
    assert_eq!(bound(&peers.unwrap()), ["[::]:1", "[::]:2", "[::]:3", "[::]:10001"]);
    let seeds = from_file("[cluster]\nnode_id = 1\nadvertised_node_addr = \"[fd00::1]:9093\"\n");
    assert_eq!(bound(&seeds), ["[::]:9092", "[::]:9093", "[::]:9093", "[::]:10001", "[::]:8080"]);
    assert_eq!(bound(&loaded(&[("CHRONIK_ADVERTISE", "::1")], &[]).unwrap())[0], "[::1]:9092");
}

#[test]
fn a_malformed_file_is_rejected_by_its_encoding() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, b"\xff\xfea").unwrap();
    let error = loaded(&[("CHRONIK_CONFIG", file.path().to_str().unwrap())], &[]).unwrap_err();
    assert!(error.ends_with("the file is not UTF-16LE text; save it as UTF-8"), "{error}");
}

#[test]
fn auto_join_is_accepted_in_every_form() {
    const SEEDS: &str = "[cluster]\nnode_id = 2\nnode_addr = \"b:9093\"\nseed_nodes = [\"1@a:9093\"]\n";
    assert!(from_file("auto_join = true").get(&settings::AUTO_JOIN));
    assert!(from_file(&format!("auto_join = false\n{SEEDS}")).is_explicit(&settings::AUTO_JOIN));
    assert!(from_file(&format!("auto_join = true\n{SEEDS}")).get(&settings::AUTO_JOIN));
    assert!(loaded(&POD, &[("CHRONIK_AUTO_JOIN", "true")]).unwrap().get(&settings::AUTO_JOIN));
}
