//! Resolves the addresses on which a node listens and those that it advertises.

use std::net::{IpAddr, Ipv6Addr};

use super::declaration::DeclaredValues;
use super::error::{ConfigError, ConfigErrorKind as Kind};
use super::layer::{Layer, Origin, Setting};
use super::resolve::{Result, contradiction, value};
use super::{
    ALL_INTERFACES, Advertised, Formation, LEGACY_ADMIN_PORT, Listeners, NodeConfig, Peer, admin_port,
    settings,
};
use chronik_util::{HostPort, is_local_host};

const KAFKA_PORT: u16 = 9092;
const WAL_PORT: u16 = 9291;
const RAFT_PORT: u16 = 5001;
const SEED_FORM_NODE_PORT: u16 = 9093;

const EVERYWHERE: &str = "0.0.0.0";
const LOOPBACK: &str = "127.0.0.1";

pub(super) fn resolve(layer: &Layer, formation: &Formation, node_id: i32) -> Result<(Listeners, Advertised)> {
    let admin_port = admin_port_of(&layer.declared, node_id);
    match formation {
        Formation::Standalone => Ok(standalone_addresses(layer, admin_port)),
        Formation::Peers(peers) => peer_addresses(layer, node_id, admin_port, peers),
        Formation::Seeds(_) => seed_form_addresses(layer, admin_port),
    }
}

pub(super) fn admin_port_of(declared: &DeclaredValues, node_id: i32) -> u16 {
    Some(declared.get(&settings::ADMIN_PORT)).filter(|port| *port != 0).unwrap_or_else(|| admin_port(node_id))
}

/// Returns this node as a peer, for a node that finds the others by DNS. `discovery` is where the name was set.
pub(super) fn own_peer(layer: &Layer, id: i32, discovery: &Origin) -> Result<Peer> {
    let Some(host) = layer.declared.get(&settings::ADVERTISE_HOST).or_else(|| layer.hostname.clone()) else {
        return Err(ConfigError::new(
            Kind::Missing,
            discovery,
            "the host name is unknown",
            "set advertise.host",
        ));
    };
    let at = |bind: &Setting<HostPort>, port| {
        HostPort::new(&host, bind.as_ref().map_or(port, |set| set.value.port))
    };
    let bind = &layer.bind;
    Ok(Peer {
        id,
        kafka: at(&bind.kafka, KAFKA_PORT),
        wal: at(&bind.wal, WAL_PORT),
        raft: at(&bind.raft, RAFT_PORT),
    })
}

/// Returns the host of a listen address that is not set: that of `CHRONIK_BIND`, else `bind.host`, else the default.
fn bind_host(layer: &Layer, default: &str) -> String {
    value(&layer.bind.host, layer.declared.get(&settings::BIND_HOST).unwrap_or_else(|| default.into()))
}

/// Returns the host that stands for all interfaces in the address family of `advertised`. The addresses of a name are
/// not known here.
fn all_interfaces(layer: &Layer, advertised: &str) -> &'static str {
    match advertised.parse::<IpAddr>() {
        Ok(IpAddr::V6(_)) => "::",
        Err(_) if layer.declared.origin(&settings::DISCOVERY_DNS).is_some() => ALL_INTERFACES,
        _ => EVERYWHERE,
    }
}

/// Returns the host that Kafka clients are told.
fn kafka_host<'a>(layer: &'a Layer, default: &'a HostPort) -> &'a str {
    let set = layer.advertise.kafka.as_ref().map(|set| &set.value.host);
    set.or(layer.advertise.host.as_ref().map(|set| &set.value)).unwrap_or(&default.host)
}

fn standalone_addresses(layer: &Layer, admin_port: u16) -> (Listeners, Advertised) {
    let is_ipv6 = kafka_host(layer, &HostPort::new(LOOPBACK, KAFKA_PORT)).parse() == Ok(Ipv6Addr::LOCALHOST);
    let kafka = HostPort::new(bind_host(layer, if is_ipv6 { "::1" } else { LOOPBACK }), KAFKA_PORT);
    let at = |port| HostPort::new(bind_host(layer, LOOPBACK), port);
    // Binding to all interfaces does not open the ports for other nodes, which would be told `localhost`.
    let one_host = layer.bind.host.as_ref().map(|set| set.value.as_str()).filter(|host| !is_everywhere(host));
    let for_nodes = |port| match layer.advertise.raft {
        Some(_) => at(port),
        None => HostPort::new(one_host.unwrap_or(LOOPBACK), port),
    };
    let bind = listeners(layer, [kafka, for_nodes(WAL_PORT), for_nodes(RAFT_PORT), at(admin_port)]);
    let reachable = |bound: &HostPort| {
        let anywhere = is_everywhere(&bound.host) || bound.host == LOOPBACK || bound.host == "::1";
        if anywhere { HostPort::new("localhost", bound.port) } else { bound.clone() }
    };
    let admin = bind.admin.first().map_or_else(|| HostPort::new("localhost", admin_port), reachable);
    let default = Advertised {
        kafka: reachable(&bind.kafka),
        wal: reachable(&bind.wal),
        raft: reachable(&bind.raft),
        admin,
    };
    (bind, advertised(layer, default))
}

fn peer_addresses(
    layer: &Layer,
    node_id: i32,
    admin_port: u16,
    peers: &[Peer],
) -> Result<(Listeners, Advertised)> {
    let missing =
        || ConfigError::new(Kind::Missing, &Origin::Nowhere, "this node is not among the peers", "add it");
    let own = peers.iter().find(|peer| peer.id == node_id).ok_or_else(missing)?;
    let at = |host: &str, port| HostPort::new(bind_host(layer, host), port);
    let raft = host_for(layer, &value(&layer.advertise.raft, own.raft.clone()).host);
    let wal = host_for(layer, &value(&layer.advertise.wal, own.wal.clone()).host);
    let bind = listeners(
        layer,
        [
            at(&host_for_clients(layer, kafka_host(layer, &own.kafka), &[&raft, &wal]), own.kafka.port),
            at(&wal, own.wal.port),
            at(&raft, own.raft.port),
            at(&raft, admin_port),
        ],
    );
    let default = Advertised {
        kafka: own.kafka.clone(),
        wal: own.wal.clone(),
        raft: own.raft.clone(),
        admin: own.raft.with_port(bind.admin.first().map_or(admin_port, |admin| admin.port)),
    };
    Ok((bind, advertised(layer, default)))
}

/// Returns the addresses of the `[cluster]` form: one port for all traffic between nodes, and ports of their own for
/// Kafka and the admin API.
fn seed_form_addresses(layer: &Layer, admin_port: u16) -> Result<(Listeners, Advertised)> {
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
    let for_nodes = layer.advertised_node_addr.as_ref().map(|set| host_for(layer, &set.value.host));
    let node_host = bind_host(layer, for_nodes.as_deref().unwrap_or(EVERYWHERE));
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
    let for_clients = bind_host(layer, &host_for_clients(layer, kafka_host(layer, &public), &[&public.host]));
    let for_clients = layer.node_addr.as_ref().map_or(&for_clients, |set| &set.value.host);
    let between_nodes = at(&node.host, node.port);
    let mut bind = listeners(
        layer,
        [at(for_clients, KAFKA_PORT), between_nodes.clone(), between_nodes, at(&node.host, admin_port)],
    );
    if layer.bind.admin.is_none() && admin_port != LEGACY_ADMIN_PORT {
        bind.admin.push(at(&node.host, LEGACY_ADMIN_PORT));
    }
    let default = Advertised {
        kafka: public.with_port(bind.kafka.port),
        admin: public.with_port(bind.admin.first().map_or(admin_port, |admin| admin.port)),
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

/// Returns the host on which to listen for those who are told the host `advertised`. If that can only lead to this
/// machine, the port is not opened to other hosts. Any other name may lead here from elsewhere, whatever it resolves to
/// on this machine.
fn host_for(layer: &Layer, advertised: &str) -> String {
    match (is_loopback(advertised), advertised.parse::<IpAddr>()) {
        (true, Ok(_)) => advertised,
        (true, Err(_)) => LOOPBACK,
        (false, _) => all_interfaces(layer, advertised),
    }
    .into()
}

/// Returns the host on which to listen for Kafka clients. If the ports for nodes are on a network, clients may come
/// through a port that a container or a tunnel publishes, and be told `localhost`.
fn host_for_clients(layer: &Layer, advertised: &str, for_nodes: &[&str]) -> String {
    if for_nodes.iter().all(|host| is_loopback(host)) {
        host_for(layer, advertised)
    } else {
        all_interfaces(layer, advertised).into()
    }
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

/// Whether only this machine can reach a host.
pub(super) fn is_loopback(host: &str) -> bool {
    host.parse::<IpAddr>().map_or_else(|_| is_local_host(host), |ip| ip.to_canonical().is_loopback())
}

pub(super) fn is_everywhere(host: &str) -> bool {
    host == EVERYWHERE || host == "::" || host == ALL_INTERFACES
}

/// Checks that no two services of this node use the same port of the same host.
pub(super) fn check_listeners(config: &NodeConfig, origin: &Origin) -> Result<()> {
    let NodeConfig { bind, further_listeners: further, formation, .. } = config;
    let shared = matches!(formation, Formation::Seeds(_));
    let mut services = vec![("Kafka", &bind.kafka)];
    services.extend(further.iter().map(|listener| (listener.name.as_str(), &listener.bind)));
    services.push(("WAL", &bind.wal));
    if !shared {
        services.push(("Raft", &bind.raft));
    }
    services.extend(bind.admin.iter().map(|admin| ("admin", admin)));
    let probe_port = config.get(&settings::PROBE_PORT);
    let probes = bind.admin.first().filter(|_| probe_port != 0).map(|admin| admin.with_port(probe_port));
    services.extend(probes.iter().map(|probes| ("probes", probes)));
    let registry = config.registry_listener();
    services.extend(registry.iter().map(|registry| ("the schema registry", &registry.bind)));
    for (position, (name, address)) in services.iter().enumerate() {
        let clash = |other: &&(&str, &HostPort)| {
            let same_host =
                other.1.host == address.host || is_everywhere(&other.1.host) || is_everywhere(&address.host);
            other.1.port == address.port && same_host
        };
        if let Some((other, _)) = services.iter().take(position).find(clash) {
            return contradiction(
                origin,
                format!("this node would listen on port {} for both {other} and {name}", address.port),
                "give one of them another port under [bind]",
            );
        }
    }
    Ok(())
}

/// Returns the setting that most likely decided a port, for an error message.
pub(super) fn origin_of_ports(layer: &Layer) -> &Origin {
    let bind = &layer.bind;
    let bound =
        [&bind.kafka, &bind.wal, &bind.raft, &bind.admin].into_iter().flatten().map(|set| &set.origin);
    let others =
        [layer.peers.as_ref().map(|set| &set.origin), layer.node_addr.as_ref().map(|set| &set.origin)];
    bound.chain(others.into_iter().flatten()).next().unwrap_or(&Origin::Nowhere)
}

pub(super) fn check_advertised(layer: &Layer, advertised: &Advertised) -> Result<()> {
    let set = &layer.advertise;
    let all = [
        (&advertised.kafka, set.kafka.as_ref().map(|s| &s.origin)),
        (&advertised.wal, set.wal.as_ref().map(|s| &s.origin)),
        (&advertised.raft, set.raft.as_ref().map(|s| &s.origin)),
        (&advertised.admin, set.admin.as_ref().map(|s| &s.origin)),
    ];
    let host = set.host.as_ref().map(|s| &s.origin);
    let otherwise = host.or(layer.advertised_node_addr.as_ref().map(|s| &s.origin));
    let otherwise = otherwise.or(layer.declared.origin(&settings::ADVERTISE_HOST));
    match all.into_iter().find(|(address, _)| is_everywhere(&address.host)) {
        None => Ok(()),
        Some((address, origin)) => contradiction(
            origin.or(otherwise).unwrap_or(&Origin::Nowhere),
            format!("{address} is a bind address, not an address that others can connect to"),
            "advertise a host name or an IP address",
        ),
    }
}
