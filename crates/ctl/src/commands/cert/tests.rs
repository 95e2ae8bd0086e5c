use std::os::unix::fs::PermissionsExt;
use std::sync::Arc;

use chronik_config::{Environment, NodeConfig};
use chronik_tls::{NodeTls, Tls, shown};
use chronik_util::HostPort;
use tokio::net::{TcpListener, TcpStream};

use super::*;

const NODE1: &str = r#"
node_id = 1
[[peers]]
id = 1
kafka = "kafka1.example.com:9092"
wal = "n1:9291"
raft = "n1:5001"
[[peers]]
id = 2
kafka = "kafka2.example.com:9092"
wal = "n2:9291"
raft = "10.0.0.2:5001"
[[listeners]]
name = "outside"
bind = "0.0.0.0:9094"
advertise = "outside.example.com:9094"
"#;

fn loaded(folder: &Path, text: &str) -> NodeConfig {
    let file = folder.join("node.toml");
    std::fs::write(&file, text).unwrap();
    load(&Flags { config: Some(file), ..Flags::default() }, &Environment::default()).unwrap()
}

/// Makes the certificates of these nodes and clients, in a new folder.
fn made(nodes: &[Node], clients: &[&str]) -> (tempfile::TempDir, Folder, Made) {
    let place = tempfile::tempdir().unwrap();
    let folder = Folder(place.path().join("tls"));
    let made = folder.create(entries(nodes, clients), 365).unwrap();
    folder.complete(nodes).unwrap();
    (place, folder, made)
}

fn entries(nodes: &[Node], clients: &[&str]) -> Vec<Entry> {
    let of_nodes = nodes.iter().flat_map(|node| Entry::of_node(node).unwrap());
    of_nodes.chain(clients.iter().map(|name| Entry::of_client(name).unwrap())).collect()
}

fn on_hosts(names: &[&str]) -> Vec<Node> {
    nodes::on(&names.iter().map(ToString::to_string).collect::<Vec<_>>())
}

#[test]
fn a_configuration_says_by_which_names_each_node_is_reached() {
    let place = tempfile::tempdir().unwrap();
    let known = nodes::of(&loaded(place.path(), NODE1));
    let text: Vec<_> =
        known.iter().map(|n| (&*n.name, n.for_nodes.join(" "), n.for_clients.join(" "))).collect();
    let expected = [
        ("10.0.0.2", "10.0.0.2 n2", "kafka2.example.com 10.0.0.2"),
        ("n1", "n1", "kafka1.example.com n1 outside.example.com"),
    ];
    assert_eq!(text, expected.map(|(name, nodes, clients)| (name, nodes.to_owned(), clients.to_owned())));
}

#[test]
fn what_is_printed_names_the_files_to_keep_and_those_to_copy() {
    let nodes = on_hosts(&["host1.example.com", "host2.example.com"]);
    let (_place, folder, made) = made(&nodes, &["grafana"]);
    let text = render_files(&folder, &made, 365) + &configuration(&folder, &nodes, false).unwrap();
    insta::assert_snapshot!("cert_created", text.replace(&folder.0.display().to_string(), "tls"));
}

/// Each node checks the other's certificate, so this connects two nodes as they do.
#[tokio::test]
async fn nodes_trust_each_other_by_the_settings_that_are_printed() {
    let nodes = on_hosts(&["localhost", "other"]);
    let (place, folder, _) = made(&nodes, &[]);
    let config = |host: &str| loaded(place.path(), &settings(&folder.0.join(host)));
    let node = |host: &str| NodeTls::open(&config(host).node_tls.unwrap(), vec![host.to_owned()]);
    let (server, client) = (Arc::new(node("localhost").unwrap()), Arc::new(node("other").unwrap()));
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let at = listener.local_addr().unwrap();
    let accepted = async { server.accept(listener.accept().await.unwrap().0).await };
    let address = HostPort::new("localhost", at.port());
    let stream = TcpStream::connect(at).await.unwrap();
    let (accepted, connected) = tokio::join!(accepted, client.connect(&address, stream));
    assert_eq!(shown(&accepted.unwrap()).unwrap().names(), ["other"]);
    assert_eq!(shown(&connected.unwrap()).unwrap().names(), ["localhost"]);

    // A certificate for clients is refused among nodes.
    let mut config = config("other").node_tls.unwrap();
    config.cert_file = folder.0.join("other/server.pem");
    config.key_file = folder.0.join("other/server.key");
    assert!(NodeTls::open(&config, vec!["other".into()]).is_err());
}

#[test]
fn clients_find_a_certificate_at_both_ports() {
    let (place, folder, _) = made(&on_hosts(&["localhost"]), &[]);
    let config = loaded(place.path(), &settings(&folder.0.join("localhost")));
    for files in [config.admin_tls, config.kafka_protection.tls] {
        assert!(Tls::open("a test", files.unwrap(), &[]).is_ok());
    }
}

#[test]
fn only_the_owner_reads_a_key_and_none_is_overwritten() {
    let (_place, folder, _) = made(&on_hosts(&["n1"]), &["alice"]);
    let keys = ["ca.key", "nodes-ca.key", "alice.key", "n1/server.key", "n1/node.key"];
    let read = || keys.map(|key| std::fs::read_to_string(folder.0.join(key)).unwrap());
    for key in keys {
        let mode = std::fs::metadata(folder.0.join(key)).unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o600, "{key}");
    }
    let (before, authority) = (read(), std::fs::read(folder.0.join("ca.pem")).unwrap());

    let again = folder.create(entries(&on_hosts(&["n1", "n2"]), &["alice", "bob"]), 365).unwrap();
    assert_eq!(again.new, ["n2/server.pem", "bob.pem", "n2/node.pem"]);
    assert_eq!(again.kept, ["n1/server.pem", "n1/node.pem", "alice.pem"]);
    assert!(again.authorities.is_empty());
    assert_eq!(folder.renew(30, Keys::Keep).unwrap().len(), 6);
    assert_eq!(read(), before);
    assert_eq!(std::fs::read(folder.0.join("ca.pem")).unwrap(), authority);
}

#[test]
fn a_host_that_gets_another_name_keeps_those_it_has() {
    let mut nodes = on_hosts(&["n1"]);
    let (_place, folder, _) = made(&nodes, &[]);
    nodes[0].clients_reach_it_by("kafka.example.com");
    assert_eq!(folder.create(entries(&nodes, &[]), 365).unwrap().new, ["n1/server.pem"]);
    assert_eq!(folder.create(entries(&on_hosts(&["n1"]), &[]), 365).unwrap().new, [""; 0]);
    folder.renew(365, Keys::Keep).unwrap();
    let files = chronik_tls::pem::certificates(&folder.0.join("n1/server.pem")).unwrap();
    assert_eq!(chronik_tls::hosts(&files[0]), ["kafka.example.com", "n1"]);
}

#[test]
fn names_that_are_no_files_or_no_hosts_are_refused() {
    for name in ["", "ca", "nodes-ca", "a/b", ".hidden", "-o", "a\nb"] {
        assert!(Entry::of_client(name).is_err(), "{name:?}");
    }
    for host in ["", "a b", "../x", "a/b"] {
        assert!(Entry::of_node(&on_hosts(&[host])[0]).is_err(), "{host:?}");
    }
    assert!(Entry::of_client("CN orders service").is_ok());
}

#[test]
fn an_authority_of_somebody_else_signs_nothing() {
    let (_place, folder, _) = made(&on_hosts(&["n1"]), &[]);
    std::fs::copy(folder.0.join("nodes-ca.pem"), folder.0.join("ca.pem")).unwrap();
    let error = folder.renew(365, Keys::Keep).unwrap_err().to_string();
    assert!(error.contains("another authority"), "{error}");
    assert!(Folder(folder.0.join("nowhere")).renew(365, Keys::Keep).is_err());
}

/// The files that a host has at one moment.
fn copy_of_host(folder: &Folder, host: &str) -> tempfile::TempDir {
    let copy = tempfile::tempdir().unwrap();
    for file in std::fs::read_dir(folder.0.join(host)).unwrap().map(Result::unwrap) {
        std::fs::copy(file.path(), copy.path().join(file.file_name())).unwrap();
    }
    copy
}

/// Whether a node with the files of `server` accepts one with those of `client`.
async fn accepts(server: &tempfile::TempDir, client: &tempfile::TempDir) -> bool {
    let node = |files: &Path| {
        Arc::new(NodeTls::open(&loaded(files, &settings(files)).node_tls.unwrap(), Vec::new()).unwrap())
    };
    let (server, client) = (node(server.path()), node(client.path()));
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let at = listener.local_addr().unwrap();
    let (address, stream) = (HostPort::new("localhost", at.port()), TcpStream::connect(at).await.unwrap());
    let accepted = async { server.accept(listener.accept().await.unwrap().0).await };
    tokio::join!(accepted, client.connect(&address, stream)).0.is_ok()
}

#[tokio::test]
async fn nodes_one_step_apart_connect_and_the_last_step_rejects_the_old_key() {
    let (_place, folder, _) = made(&on_hosts(&["localhost"]), &[]);
    let mut stages = vec![copy_of_host(&folder, "localhost")];
    folder.add_authorities().unwrap();
    // A scheduled renewal between the steps must not give the old key a certificate of the new CA.
    folder.renew(365, Keys::Keep).unwrap();
    stages.push(copy_of_host(&folder, "localhost"));
    folder.renew(365, Keys::Replace).unwrap();
    stages.push(copy_of_host(&folder, "localhost"));
    folder.drop_old_authorities().unwrap();
    stages.push(copy_of_host(&folder, "localhost"));

    for pair in stages.windows(2) {
        assert!(accepts(&pair[0], &pair[1]).await && accepts(&pair[1], &pair[0]).await);
    }
    // This stage trusts the new CA, so only the server can reject the connection.
    assert!(!accepts(&stages[3], &stages[1]).await);
}

#[test]
fn the_steps_replace_every_key_and_run_only_in_order() {
    let (_place, folder, _) = made(&on_hosts(&["n1"]), &["alice", "bob"]);
    std::fs::remove_file(folder.0.join("bob.key")).unwrap();
    let read = |file: &str| std::fs::read_to_string(folder.0.join(file)).unwrap();
    let keys = ["ca.key", "nodes-ca.key", "alice.key", "n1/server.key", "n1/node.key"];
    let refusal = || folder.drop_old_authorities().unwrap_err().to_string();

    assert!(
        rotation::replace_keys(&folder, 365).unwrap().contains("accepted until their certificates expire")
    );
    assert!(refusal().contains("--add-ca"));
    let before = keys.map(read);
    folder.add_authorities().unwrap();
    let trusted = read("ca.pem");
    folder.add_authorities().unwrap();
    assert_eq!((read("ca.pem"), read("n1/ca.pem")), (trusted.clone(), trusted));
    assert!(refusal().contains("--new-keys"));

    let report = rotation::replace_keys(&folder, 365).unwrap();
    assert!(report.contains("elsewhere: bob.pem") && report.contains("--drop-old-ca"), "{report}");
    for (key, old) in keys.into_iter().zip(before) {
        assert_ne!(read(key), old, "{key}");
        assert_eq!(
            std::fs::metadata(folder.0.join(key)).unwrap().permissions().mode() & 0o777,
            0o600,
            "{key}"
        );
    }
    folder.drop_old_authorities().unwrap();
    assert!(!folder.trusts_old_authority().unwrap());
    assert_eq!(folder.renew(365, Keys::Keep).unwrap().len(), 3);
}
