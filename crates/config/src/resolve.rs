//! Turns the settings that were made into the configuration that applies: fills in the defaults, and makes every check
//! that needs more than one value.

use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::time::Duration;

use super::addresses::{check_advertised, check_listeners, is_everywhere, origin_of_ports};
use super::error::{ConfigError, ConfigErrorKind as Kind};
use super::layer::{Layer, Located, Origin, Setting};
use super::log_format::LogFormat;
use super::policy::USUAL_REPLICATION_FACTOR;
use super::shown::Origins;
use super::{Formation, NodeConfig, Peer, addresses, discovery, listener, schema_registry, settings};

pub(super) type Result<T, E = ConfigError> = std::result::Result<T, E>;

/// Resolves every value.
pub(super) fn resolve(layer: Layer) -> Result<NodeConfig> {
    let formation = formation(&layer)?;
    let node_id = node_id(&layer, &formation)?;
    let (usual_factor, replication_factor, min_insync_replicas) = replication(&layer, &formation)?;
    let (election_timeout, heartbeat_interval) = timing(&layer)?;
    let (bind, advertise) = addresses::resolve(&layer, &formation, node_id)?;
    let (kafka_protection, further_listeners) = listener::listeners(&layer, &advertise.kafka)?;
    let ports = origin_of_ports(&layer).clone();
    check_advertised(&layer, &advertise)?;
    check_session_timeouts(&layer)?;
    let message_max_bytes = layer.declared.get(&settings::MESSAGE_MAX_BYTES);
    let wal_file_size = wal_file_size(&layer, message_max_bytes)?;
    let data_dir = value(&layer.data_dir, PathBuf::from("./data"));
    let declared = &layer.declared;
    let mut origins = Origins::of(&layer);
    origins.usual_replication_factor = usual_factor;
    origins.store_settings.as_mut().clone_from(&layer.object_store);
    let (oauthbearer, acl) = (layer.oauthbearer.resolve(), layer.acl.resolve()?);
    origins.oidc = layer.oidc.map(|oidc| oidc.resolve(oauthbearer.as_ref(), &acl)).transpose()?;
    let config = NodeConfig {
        node_id,
        rack: declared.get(&settings::RACK),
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
        sleep_after: declared.get(&settings::SLEEP_AFTER),
        message_max_bytes,
        offsets_retention: Duration::from_mins(declared.get(&settings::OFFSETS_RETENTION_MINUTES)),
        offsets_topic_partitions: declared.get(&settings::OFFSETS_TOPIC_PARTITIONS),
        group_initial_rebalance_delay: declared.get(&settings::GROUP_INITIAL_REBALANCE_DELAY),
        upkeep: super::maintenance::resolve(declared),
        threads: NonZeroUsize::new(declared.get(&settings::THREADS)),
        log_format: value(&layer.log_format, LogFormat::default()),
        object_store: layer.object_store.resolve()?,
        health: layer.health.resolve()?,
        oauthbearer,
        acl,
        admin_api_key: layer.admin_api_key.map(|key| key.value),
        admin_tls: layer.admin_tls.resolve("admin_tls", "the admin API")?,
        node_tls: layer.node_tls.resolve(),
        newest_feature_level: layer.newest_feature_level.map(|level| level.value),
        origins,
    };
    schema_registry::check(&config, declared)?;
    check_listeners(&config, &ports)?;
    Ok(config)
}

/// Returns the value that was set, or else the default.
#[expect(clippy::ref_option, reason = "it is called with fields of a layer that is still needed")]
pub(super) fn value<T: Clone>(setting: &Setting<T>, default: T) -> T {
    setting.as_ref().map_or(default, |setting| setting.value.clone())
}

pub(super) fn contradiction<T>(origin: &Origin, problem: String, remedy: impl Into<String>) -> Result<T> {
    Err(ConfigError::new(Kind::Contradiction, origin, problem, remedy))
}

fn formation(layer: &Layer) -> Result<Formation> {
    let off = layer.enabled.as_ref().filter(|enabled| !enabled.value);
    if let Some(origin) = discovery::check(&layer.declared)? {
        let listed = layer.peers.as_ref().map(|peers| &peers.origin).or(layer.seed_form.as_ref());
        if let Some(other) = listed.or(off.map(|off| &off.origin)) {
            return contradiction(origin, format!("it conflicts with {other}"), "keep one of the two");
        }
        let id = layer.node_id.as_ref().ok_or_else(|| missing_node_id(origin))?;
        return Ok(Formation::Peers(vec![addresses::own_peer(layer, id.value, origin)?]));
    }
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

fn missing_node_id(origin: &Origin) -> ConfigError {
    let remedy = "set node_id in the file, or CHRONIK_NODE_ID";
    ConfigError::new(Kind::Missing, origin, "the id of this node is not set", remedy)
}

fn node_id(layer: &Layer, formation: &Formation) -> Result<i32> {
    match (formation, &layer.node_id) {
        (Formation::Standalone, id) => Ok(value(id, 1)),
        (Formation::Seeds(_), Some(id)) => Ok(id.value),
        (Formation::Seeds(_), None) => {
            Err(missing_node_id(layer.seed_form.as_ref().unwrap_or(&Origin::Nowhere)))
        }
        (Formation::Peers(peers), Some(id)) => {
            if peers.iter().any(|peer| peer.id == id.value) {
                return Ok(id.value);
            }
            let ids: Vec<_> = peers.iter().map(|peer| peer.id.to_string()).collect();
            let problem = format!("node {} is not among the peers, which are {}", id.value, ids.join(", "));
            contradiction(&id.origin, problem, "use the id of a peer, or add this node under [[peers]]")
        }
        (Formation::Peers(_), None) => {
            Err(missing_node_id(layer.peers.as_ref().map_or(&Origin::Nowhere, |peers| &peers.origin)))
        }
    }
}

/// Resolves the default replication factor, the one that applies, and `min.insync.replicas`, whose default is a majority.
fn replication(layer: &Layer, formation: &Formation) -> Result<(i16, i16, i32)> {
    let nodes = match formation {
        Formation::Standalone => Some(1),
        Formation::Peers(peers) => layer.peers.is_some().then_some(peers.len() as i16),
        Formation::Seeds(_) => None,
    };
    let initial_voters =
        Some(layer.declared.get(&settings::INITIAL_VOTERS) as i16).filter(|count| *count > 0);
    let usual = nodes
        .or(initial_voters)
        .map_or(USUAL_REPLICATION_FACTOR, |nodes| nodes.min(USUAL_REPLICATION_FACTOR));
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
    Ok((usual, factor, min_insync))
}

fn timing(layer: &Layer) -> Result<(Duration, Duration)> {
    let declared = &layer.declared;
    let election = declared.get(&settings::ELECTION_TIMEOUT_MS);
    let heartbeat = declared.get(&settings::HEARTBEAT_INTERVAL_MS);
    let set = declared.origin(&settings::HEARTBEAT_INTERVAL_MS);
    if let Some(origin) = set.or(declared.origin(&settings::ELECTION_TIMEOUT_MS))
        && election < heartbeat * 3
    {
        let problem = format!(
            "a heartbeat interval of {heartbeat} ms is too long for an election timeout of {election} ms"
        );
        return contradiction(origin, problem, "make the timeout at least three times the interval");
    }
    Ok((Duration::from_millis(election), Duration::from_millis(heartbeat)))
}

fn check_session_timeouts(layer: &Layer) -> Result<()> {
    let keys = [&settings::GROUP_MIN_SESSION_TIMEOUT, &settings::GROUP_MAX_SESSION_TIMEOUT];
    let [min, max] = keys.map(|key| layer.declared.get(key).as_millis());
    match keys.into_iter().find_map(|key| layer.declared.origin(key)) {
        Some(origin) if min > max => contradiction(
            origin,
            format!("the minimum session timeout of {min} ms exceeds the maximum of {max} ms"),
            "lower broker.group_min_session_timeout_ms, or raise broker.group_max_session_timeout_ms",
        ),
        _ => Ok(()),
    }
}

fn wal_file_size(layer: &Layer, message_max_bytes: i32) -> Result<u64> {
    let size = layer.declared.get(&settings::WAL_FILE_SIZE);
    let least = 2 * message_max_bytes as u64;
    match layer.declared.origin(&settings::WAL_FILE_SIZE) {
        Some(origin) if size < least => contradiction(
            origin,
            format!("a WAL file of {size} bytes is too small for record batches of {message_max_bytes}"),
            format!("make it at least {least}, or lower broker.message_max_bytes"),
        ),
        _ => Ok(size),
    }
}
