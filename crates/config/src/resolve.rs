//! Turns the settings that were made into the configuration that applies: fills in the defaults, and makes every check
//! that needs more than one value.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::time::Duration;

use super::error::{ConfigError, ConfigErrorKind as Kind};
use super::layer::{Layer, Located, Origin, Setting};
use super::log_format::LogFormat;
use super::shown::Origins;
use super::{
    Advertised, Formation, KafkaListener, LEGACY_ADMIN_PORT, Listeners, NodeConfig, Peer, admin_port,
    listener,
};
use chronik_util::HostPort;

const KAFKA_PORT: u16 = 9092;
const WAL_PORT: u16 = 9291;
const RAFT_PORT: u16 = 5001;
const SEED_FORM_NODE_PORT: u16 = 9093;

const EVERYWHERE: &str = "0.0.0.0";
const LOOPBACK: &str = "127.0.0.1";

const USUAL_REPLICATION_FACTOR: i16 = 3;
const WAL_FILE_SIZE: u64 = 256 << 20;
const MESSAGE_MAX_BYTES: i32 = 1024 * 1024 + 12;
const ELECTION_TIMEOUT_MS: u64 = 500;
const HEARTBEAT_INTERVAL_MS: u64 = 100;
const SLEEP_AFTER_MS: u64 = 10_000;

type Result<T, E = ConfigError> = std::result::Result<T, E>;

/// Resolves every value.
pub(super) fn resolve(layer: Layer) -> Result<NodeConfig> {
    let formation = formation(&layer)?;
    let node_id = node_id(&layer, &formation)?;
    let (replication_factor, min_insync_replicas) = replication(&layer, &formation)?;
    let (election_timeout, heartbeat_interval) = timing(&layer)?;
    let (bind, advertise) = match &formation {
        Formation::Standalone => standalone_addresses(&layer, node_id),
        Formation::Peers(peers) => peer_addresses(&layer, node_id, peers)?,
        Formation::Seeds(_) => seed_form_addresses(&layer, node_id)?,
    };
    let (kafka_protection, further_listeners) = listener::listeners(&layer, &advertise.kafka)?;
    check_listeners(&layer, &bind, &further_listeners, &formation)?;
    check_advertised(&layer, &advertise)?;
    let message_max_bytes = value(&layer.broker.message_max_bytes, MESSAGE_MAX_BYTES);
    let wal_file_size = wal_file_size(&layer, message_max_bytes)?;
    let data_dir = value(&layer.data_dir, PathBuf::from("./data"));
    let broker = &layer.broker;
    let origins = Origins::of(&layer);
    Ok(NodeConfig {
        node_id,
        rack: broker.rack.as_ref().map(|rack| rack.value.clone()),
        wal_dir: value(&layer.wal_dir, data_dir.join("wal")),
        data_dir,
        wal_file_size,
        replication_factor,
        min_insync_replicas,
        bind,
        advertise,
        kafka_protection,
        further_listeners,
        formation,
        election_timeout,
        heartbeat_interval,
        sleep_after: Duration::from_millis(value(&layer.sleep_after_ms, SLEEP_AFTER_MS)),
        replica_lag_time_max: Duration::from_millis(value(&broker.replica_lag_time_max_ms, 30_000)),
        num_partitions: value(&broker.num_partitions, 1),
        auto_create_topics: value(&broker.auto_create_topics, true),
        message_max_bytes,
        offsets_retention: Duration::from_mins(value(&broker.offsets_retention_minutes, 7 * 24 * 60)),
        offsets_topic_partitions: value(&broker.offsets_topic_partitions, 50),
        transaction_max_timeout_ms: value(&broker.transaction_max_timeout_ms, 900_000),
        group_initial_rebalance_delay: Duration::from_millis(value(
            &broker.group_initial_rebalance_delay_ms,
            3_000,
        )),
        connections_max_reauth: broker
            .connections_max_reauth_ms
            .as_ref()
            .filter(|set| set.value > 0)
            .map(|set| Duration::from_millis(set.value)),
        upkeep: super::maintenance::resolve(&layer.maintenance),
        threads: NonZeroUsize::new(value(&layer.threads, 0)),
        log_format: value(&layer.log_format, LogFormat::default()),
        object_store: layer.object_store.resolve()?,
        health: layer.health.resolve()?,
        oauthbearer: layer.oauthbearer.resolve(),
        acl: layer.acl.resolve()?,
        admin_api_key: layer.admin_api_key.map(|key| key.value),
        admin_tls: layer.admin_tls.resolve("admin_tls", "the admin API")?,
        node_tls: layer.node_tls.resolve(),
        insecure: value(&layer.insecure, false),
        newest_feature_level: layer.newest_feature_level.map(|level| level.value),
        origins,
    })
}

/// Returns the value that was set, or else the default.
#[expect(clippy::ref_option, reason = "it is called with fields of a layer that is still needed")]
fn value<T: Clone>(setting: &Setting<T>, default: T) -> T {
    setting.as_ref().map_or(default, |setting| setting.value.clone())
}

fn contradiction<T>(origin: &Origin, problem: String, remedy: impl Into<String>) -> Result<T> {
    Err(ConfigError::new(Kind::Contradiction, origin, problem, remedy))
}

fn formation(layer: &Layer) -> Result<Formation> {
    let off = layer.enabled.as_ref().filter(|enabled| !enabled.value);
    match (&layer.peers, &layer.seed_form, off) {
        (Some(_), _, Some(off)) | (_, Some(_), Some(off)) => contradiction(
            &off.origin,
            "clustering is disabled but nodes are listed".into(),
            "set enabled = true, or remove the peers and [cluster] to run a single node",
        ),
        (Some(peers), Some(seed_form), None) => contradiction(
            seed_form,
            format!("the nodes are also listed at {}", peers.origin),
            "use either [[peers]] or the [cluster] form",
        ),
        (Some(peers), None, None) => Ok(Formation::Peers(check_peers(&peers.value)?)),
        (None, Some(_), None) => Ok(Formation::Seeds(check_seeds(layer)?)),
        (None, None, _) => match &layer.enabled {
            Some(Located { value: true, origin }) => Err(ConfigError::new(
                Kind::Missing,
                origin,
                "clustering is enabled but no nodes are listed",
                "list every node under [[peers]], or remove enabled to run a single node",
            )),
            _ => Ok(Formation::Standalone),
        },
    }
}

/// Checks that no two peers share an id or an address, and returns them in the order of their ids.
fn check_peers(peers: &[Located<Peer>]) -> Result<Vec<Peer>> {
    let mut by_id = BTreeMap::new();
    let mut owners = BTreeMap::new();
    for Located { value: peer, origin } in peers {
        if by_id.insert(peer.id, peer.clone()).is_some() {
            return contradiction(
                origin,
                format!("two peers have the id {}", peer.id),
                "give each its own id",
            );
        }
        for (service, address) in [("kafka", &peer.kafka), ("wal", &peer.wal), ("raft", &peer.raft)] {
            if is_everywhere(&address.host) {
                let problem = format!(
                    "{address}, the {service} address of peer {}, is not an address that others can connect to",
                    peer.id
                );
                let remedy =
                    "use the host name that others connect to, and put the listen address under [bind]";
                return contradiction(origin, problem, remedy);
            }
            if let Some((id, other)) = owners.insert(address, (peer.id, service)) {
                let problem =
                    format!("{address} is both {other} of peer {id} and {service} of peer {}", peer.id);
                return contradiction(origin, problem, "give each service of each peer its own host:port");
            }
        }
    }
    Ok(by_id.into_values().collect())
}

fn check_seeds(layer: &Layer) -> Result<Vec<super::Seed>> {
    let mut known = BTreeMap::new();
    for Located { value: seed, origin } in &layer.seed_nodes {
        if layer.node_id.as_ref().is_some_and(|id| id.value == seed.id) {
            let remedy = "the first node has seed_nodes = []; every other node lists nodes that were started before it";
            return contradiction(origin, format!("node {} lists itself as a seed", seed.id), remedy);
        }
        if known.insert(seed.id, seed.clone()).is_some() {
            return contradiction(
                origin,
                format!("two seeds have the id {}", seed.id),
                "give each its own id",
            );
        }
        if known.values().filter(|other| other.address == seed.address).count() > 1 {
            let problem = format!("two seeds have the address {}", seed.address);
            return contradiction(origin, problem, "give each its own address");
        }
    }
    Ok(known.into_values().collect())
}

fn node_id(layer: &Layer, formation: &Formation) -> Result<i32> {
    let missing = |origin: &Origin| {
        let remedy = "set node_id in the file, or CHRONIK_NODE_ID";
        ConfigError::new(Kind::Missing, origin, "the id of this node is not set", remedy)
    };
    match (formation, &layer.node_id) {
        (Formation::Standalone, id) => Ok(value(id, 1)),
        (Formation::Seeds(_), Some(id)) => Ok(id.value),
        (Formation::Seeds(_), None) => Err(missing(layer.seed_form.as_ref().unwrap_or(&Origin::Nowhere))),
        (Formation::Peers(peers), Some(id)) => {
            if peers.iter().any(|peer| peer.id == id.value) {
                return Ok(id.value);
            }
            let ids: Vec<_> = peers.iter().map(|peer| peer.id.to_string()).collect();
            let problem = format!("node {} is not among the peers, which are {}", id.value, ids.join(", "));
            contradiction(&id.origin, problem, "use the id of a peer, or add this node under [[peers]]")
        }
        (Formation::Peers(_), None) => {
            Err(missing(layer.peers.as_ref().map_or(&Origin::Nowhere, |peers| &peers.origin)))
        }
    }
}

/// Resolves the replication factor and `min.insync.replicas`, whose default is a majority.
fn replication(layer: &Layer, formation: &Formation) -> Result<(i16, i32)> {
    let nodes = match formation {
        Formation::Standalone => Some(1),
        Formation::Peers(peers) => Some(peers.len() as i16),
        Formation::Seeds(_) => None,
    };
    let usual = nodes.map_or(USUAL_REPLICATION_FACTOR, |nodes| nodes.min(USUAL_REPLICATION_FACTOR));
    let factor = value(&layer.replication_factor, usual);
    if let (Some(nodes), Some(set)) = (nodes, &layer.replication_factor)
        && factor > nodes
    {
        let count = if nodes == 1 { "only one node".into() } else { format!("only {nodes} nodes") };
        let remedy = format!("set it to {nodes} or less, or add peers");
        return contradiction(&set.origin, format!("{factor} replicas but {count}"), remedy);
    }
    let min_insync = value(&layer.min_insync_replicas, i32::from(factor / 2 + 1));
    if let Some(set) = &layer.min_insync_replicas
        && min_insync > i32::from(factor)
    {
        let problem =
            format!("{min_insync} in-sync replicas are required but the replication factor is {factor}");
        return contradiction(&set.origin, problem, format!("set it to {factor} or less"));
    }
    Ok((factor, min_insync))
}

fn timing(layer: &Layer) -> Result<(Duration, Duration)> {
    let election = value(&layer.election_timeout_ms, ELECTION_TIMEOUT_MS);
    let heartbeat = value(&layer.heartbeat_interval_ms, HEARTBEAT_INTERVAL_MS);
    let set = layer.heartbeat_interval_ms.as_ref().map(|set| &set.origin);
    if let Some(origin) = set.or(layer.election_timeout_ms.as_ref().map(|set| &set.origin))
        && election < heartbeat * 3
    {
        let problem = format!(
            "a heartbeat interval of {heartbeat} ms is too long for an election timeout of {election} ms"
        );
        return contradiction(origin, problem, "make the timeout at least three times the interval");
    }
    Ok((Duration::from_millis(election), Duration::from_millis(heartbeat)))
}

fn wal_file_size(layer: &Layer, message_max_bytes: i32) -> Result<u64> {
    let size = value(&layer.wal_file_size, WAL_FILE_SIZE);
    let least = 2 * message_max_bytes as u64;
    match &layer.wal_file_size {
        Some(set) if size < least => contradiction(
            &set.origin,
            format!("a WAL file of {size} bytes is too small for record batches of {message_max_bytes}"),
            format!("make it at least {least}, or lower broker.message_max_bytes"),
        ),
        _ => Ok(size),
    }
}

fn standalone_addresses(layer: &Layer, node_id: i32) -> (Listeners, Advertised) {
    let at = |port| HostPort::new(value(&layer.bind.host, LOOPBACK.into()), port);
    let bind = listeners(layer, [at(KAFKA_PORT), at(WAL_PORT), at(RAFT_PORT), at(admin_port(node_id))]);
    let reachable = |bound: &HostPort| {
        let anywhere = is_everywhere(&bound.host) || bound.host == LOOPBACK || bound.host == "::1";
        if anywhere { HostPort::new("localhost", bound.port) } else { bound.clone() }
    };
    let admin = bind.admin.first().map_or_else(|| HostPort::new("localhost", admin_port(node_id)), reachable);
    let default = Advertised {
        kafka: reachable(&bind.kafka),
        wal: reachable(&bind.wal),
        raft: reachable(&bind.raft),
        admin,
    };
    (bind, advertised(layer, default))
}

fn peer_addresses(layer: &Layer, node_id: i32, peers: &[Peer]) -> Result<(Listeners, Advertised)> {
    let missing =
        || ConfigError::new(Kind::Missing, &Origin::Nowhere, "this node is not among the peers", "add it");
    let own = peers.iter().find(|peer| peer.id == node_id).ok_or_else(missing)?;
    let at = |host: &str, port| HostPort::new(value(&layer.bind.host, host.into()), port);
    let raft = host_for_nodes(&value(&layer.advertise.raft, own.raft.clone()).host);
    let wal = host_for_nodes(&value(&layer.advertise.wal, own.wal.clone()).host);
    let bind = listeners(
        layer,
        [
            // Clients may come through a port that a container or a tunnel publishes, and be told `localhost`.
            at(EVERYWHERE, own.kafka.port),
            at(&wal, own.wal.port),
            at(&raft, own.raft.port),
            at(&raft, admin_port(node_id)),
        ],
    );
    let default = Advertised {
        kafka: own.kafka.clone(),
        wal: own.wal.clone(),
        raft: own.raft.clone(),
        admin: own.raft.with_port(bind.admin.first().map_or_else(|| admin_port(node_id), |admin| admin.port)),
    };
    Ok((bind, advertised(layer, default)))
}

/// Returns the addresses of the `[cluster]` form: one port for all traffic between nodes, and ports of their own for
/// Kafka and the admin API.
fn seed_form_addresses(layer: &Layer, node_id: i32) -> Result<(Listeners, Advertised)> {
    for (table, addresses) in [("bind", &layer.bind), ("advertise", &layer.advertise)] {
        if let Some(set) = addresses.wal.as_ref().or(addresses.raft.as_ref()) {
            let problem = format!("in the [cluster] form, [{table}] has only kafka and admin");
            return contradiction(
                &set.origin,
                problem,
                "set cluster.node_addr and cluster.advertised_node_addr",
            );
        }
    }
    let told = layer.advertised_node_addr.as_ref().map(|set| host_for_nodes(&set.value.host));
    let node_host = told.unwrap_or_else(|| EVERYWHERE.into());
    let node = value(&layer.node_addr, HostPort::new(node_host, SEED_FORM_NODE_PORT));
    let public = match (&layer.advertised_node_addr, is_everywhere(&node.host)) {
        (Some(public), _) => public.value.clone(),
        (None, false) => node.clone(),
        (None, true) => {
            let origin = layer.node_addr.as_ref().map(|set| &set.origin).or(layer.seed_form.as_ref());
            return Err(ConfigError::new(
                Kind::Missing,
                origin.unwrap_or(&Origin::Nowhere),
                "this node has no advertised address for other nodes",
                format!("set cluster.advertised_node_addr = \"<host name>:{}\"", node.port),
            ));
        }
    };
    let at = |host: &str, port| HostPort::new(value(&layer.bind.host, host.into()), port);
    let kafka_host = layer.node_addr.as_ref().map_or(EVERYWHERE, |set| &set.value.host);
    let between_nodes = at(&node.host, node.port);
    let mut bind = listeners(
        layer,
        [
            at(kafka_host, KAFKA_PORT),
            between_nodes.clone(),
            between_nodes,
            at(&node.host, admin_port(node_id)),
        ],
    );
    if layer.bind.admin.is_none() {
        bind.admin.push(at(&node.host, LEGACY_ADMIN_PORT));
    }
    let default = Advertised {
        kafka: public.with_port(bind.kafka.port),
        admin: public.with_port(bind.admin.first().map_or_else(|| admin_port(node_id), |admin| admin.port)),
        wal: public.clone(),
        raft: public,
    };
    Ok((bind, advertised(layer, default)))
}

/// Returns the addresses to listen on: each as it was set, or else its default.
fn listeners(layer: &Layer, [kafka, wal, raft, admin]: [HostPort; 4]) -> Listeners {
    Listeners {
        kafka: value(&layer.bind.kafka, kafka),
        wal: value(&layer.bind.wal, wal),
        raft: value(&layer.bind.raft, raft),
        admin: vec![value(&layer.bind.admin, admin)],
    }
}

/// Returns the host on which to listen for other nodes, which are told the address `advertised`. If that address can
/// only lead to this machine, the ports for nodes, which ask for no password, are not opened to other hosts. Any other
/// name may lead here from elsewhere, whatever it resolves to on this machine.
fn host_for_nodes(advertised: &str) -> String {
    let name = advertised.to_ascii_lowercase();
    if name == "localhost" || name.ends_with(".localhost") {
        return LOOPBACK.into();
    }
    let is_loopback = advertised.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback());
    if is_loopback { advertised.into() } else { EVERYWHERE.into() }
}

/// Returns the addresses to advertise: each as it was set, or else its default. A host without a port, as from
/// `CHRONIK_ADVERTISE`, is meant for Kafka clients.
fn advertised(layer: &Layer, default: Advertised) -> Advertised {
    let set = &layer.advertise;
    let kafka = match &set.host {
        Some(host) => HostPort::new(host.value.clone(), default.kafka.port),
        None => default.kafka,
    };
    Advertised {
        kafka: value(&set.kafka, kafka),
        wal: value(&set.wal, default.wal),
        raft: value(&set.raft, default.raft),
        admin: value(&set.admin, default.admin),
    }
}

pub(super) fn is_everywhere(host: &str) -> bool {
    host == EVERYWHERE || host == "::" || host == "*"
}

/// Checks that no two services of this node use the same port of the same host.
fn check_listeners(
    layer: &Layer,
    bind: &Listeners,
    further: &[KafkaListener],
    formation: &Formation,
) -> Result<()> {
    let shared = matches!(formation, Formation::Seeds(_));
    let mut services = vec![("Kafka", &bind.kafka)];
    services.extend(further.iter().map(|listener| (listener.name.as_str(), &listener.bind)));
    services.push(("WAL", &bind.wal));
    if !shared {
        services.push(("Raft", &bind.raft));
    }
    services.extend(bind.admin.iter().map(|admin| ("admin", admin)));
    for (position, (name, address)) in services.iter().enumerate() {
        let clash = |other: &&(&str, &HostPort)| {
            let same_host =
                other.1.host == address.host || is_everywhere(&other.1.host) || is_everywhere(&address.host);
            other.1.port == address.port && same_host
        };
        if let Some((other, _)) = services.iter().take(position).find(clash) {
            return contradiction(
                origin_of_ports(layer),
                format!("this node would listen on port {} for both {other} and {name}", address.port),
                "give one of them another port under [bind]",
            );
        }
    }
    Ok(())
}

/// Returns the setting that most likely decided a port, for an error message.
fn origin_of_ports(layer: &Layer) -> &Origin {
    let bind = &layer.bind;
    let bound =
        [&bind.kafka, &bind.wal, &bind.raft, &bind.admin].into_iter().flatten().map(|set| &set.origin);
    let others =
        [layer.peers.as_ref().map(|set| &set.origin), layer.node_addr.as_ref().map(|set| &set.origin)];
    bound.chain(others.into_iter().flatten()).next().unwrap_or(&Origin::Nowhere)
}

fn check_advertised(layer: &Layer, advertised: &Advertised) -> Result<()> {
    let set = &layer.advertise;
    let all = [
        (&advertised.kafka, set.kafka.as_ref().map(|s| &s.origin)),
        (&advertised.wal, set.wal.as_ref().map(|s| &s.origin)),
        (&advertised.raft, set.raft.as_ref().map(|s| &s.origin)),
        (&advertised.admin, set.admin.as_ref().map(|s| &s.origin)),
    ];
    let host = set.host.as_ref().map(|s| &s.origin);
    let otherwise = host.or(layer.advertised_node_addr.as_ref().map(|s| &s.origin));
    match all.into_iter().find(|(address, _)| is_everywhere(&address.host)) {
        None => Ok(()),
        Some((address, origin)) => contradiction(
            origin.or(otherwise).unwrap_or(&Origin::Nowhere),
            format!("{address} is a bind address, not an address that others can connect to"),
            "advertise a host name or an IP address",
        ),
    }
}
