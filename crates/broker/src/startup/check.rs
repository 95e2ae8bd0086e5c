//! Checks a node's files without starting it, for `chronik-server start --check`.
//!
//! Must never: create or lock a file, or open a port. The node may be running.

use std::collections::BTreeSet;
use std::net::UdpSocket;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use chronik_cluster::identity::DataDir;
use chronik_config::{Formation, NodeConfig, TlsFiles, settings};
use chronik_util::{HostPort, is_local_host, now_ms};
use chronik_wal::disk::LocalDisk;
use futures::future::join_all;
use rustix::fs::{Access, access};

use super::listen::look_up;
use super::port_tls::PortTls;

/// A mistake in a node's files.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Mistake {
    /// The node cannot work.
    Error(String),
    /// The check cannot tell whether it will work.
    Uncertain(String),
    /// It works, but some of its clients may not.
    Warning(String),
}

/// Checks the host, the certificates and the directories of a configuration.
pub async fn check_files(config: &NodeConfig) -> Vec<Mistake> {
    // A node that has run here has shown that its address leads to this machine.
    let host = check_host(config).await.filter(|it| matches!(it, Mistake::Error(_)) || !has_run(config));
    let mut mistakes = Vec::from_iter(host);
    match PortTls::open(config) {
        Ok(tls) => mistakes.extend(check_certificates(config, &tls)),
        Err(error) => mistakes.push(Mistake::Error(error.to_string())),
    }
    let segment_dir = config.get(&settings::SEGMENT_DIR).map(PathBuf::from);
    let unusable = [&config.data_dir, &config.wal_dir]
        .into_iter()
        .chain(&segment_dir)
        .find_map(|dir| check_directory(dir));
    let foreign = || data_dir(config).identity(config.node_id).err().map(|error| error.to_string());
    mistakes.extend(unusable.or_else(foreign).map(Mistake::Error));
    mistakes
}

/// Checks that the configuration is for this machine, unless its node has run here before.
pub async fn check_first_start(config: &NodeConfig) -> Option<Mistake> {
    if has_run(config) { None } else { check_host(config).await }
}

fn has_run(config: &NodeConfig) -> bool {
    data_dir(config).identity(config.node_id).is_ok_and(|identity| identity.is_some())
}

fn data_dir(config: &NodeConfig) -> DataDir {
    DataDir::new(Arc::new(LocalDisk), &config.data_dir)
}

/// Behind NAT, a node's address is not that of its machine. The mistake is certain only if a peer's address is.
async fn check_host(config: &NodeConfig) -> Option<Mistake> {
    let Formation::Peers(peers) = &config.formation else { return None };
    let (id, own) = (config.node_id, &config.advertise.raft);
    if config.discovery().is_some() || is_local_host(&own.host) || is_this_machine(own).await {
        return None;
    }
    let others: Vec<_> =
        peers.iter().filter(|peer| peer.id != id && !is_local_host(&peer.raft.host)).collect();
    let are_here = join_all(others.iter().map(|peer| is_this_machine(&peer.raft))).await;
    Some(match others.iter().zip(are_here).find(|(_, is_here)| *is_here) {
        Some((peer, _)) => Mistake::Error(format!(
            "these are the files of node {id} on {}, but this machine is {host}, the host of node {}; install the files for {host}",
            own.host,
            peer.id,
            host = peer.raft.host
        )),
        None => Mistake::Uncertain(format!(
            "these are the files of node {id} on {}, which does not resolve to an address of this machine; unless NAT or a proxy leads from there to here, correct the name's address, or install this host's own files",
            own.host
        )),
    })
}

async fn is_this_machine(address: &HostPort) -> bool {
    look_up(address).await.into_iter().flatten().any(|found| UdpSocket::bind((found.ip(), 0)).is_ok())
}

/// [`PortTls::open`] has checked the certificate for other nodes.
fn check_certificates(config: &NodeConfig, tls: &PortTls) -> Vec<Mistake> {
    let other_host = |files: Option<&TlsFiles>, port: &str, advertised: &HostPort| {
        let path = &files?.cert_file;
        let certificate =
            chronik_tls::Certificate::read(path).ok().filter(|it| !it.is_for(&advertised.host))?;
        Some(format!(
            "{} is for {}, but {port} is advertised as {}, so its clients reject it; install this host's own certificate",
            path.display(),
            certificate.names().join(", "),
            advertised.host
        ))
    };
    let of_listeners = tls.listeners.iter().filter_map(|(it, _)| {
        other_host(it.tls.as_ref(), &format!("the listener {}", it.name), &it.advertise)
    });
    let mut mistakes: Vec<_> = of_listeners.map(Mistake::Error).collect();
    // Operators may reach the admin API through a load balancer.
    mistakes.extend(
        other_host(config.admin_tls.as_ref(), "the admin API", &config.advertise.admin).map(Mistake::Warning),
    );
    mistakes.extend(check_key_owners(config, tls));
    if tls.shown().iter().any(|it| it.expires_ms() < now_ms()) {
        mistakes
            .push(Mistake::Error("a certificate for clients has expired; run chronikctl cert renew".into()));
    }
    mistakes
}

/// Root can read every key. The node usually runs as the owner of its data directory.
fn check_key_owners(config: &NodeConfig, tls: &PortTls) -> Option<Mistake> {
    const READABLE_BY_OTHERS: u32 = 0o044;
    let Ok(user @ 1..) = config.data_dir.metadata().map(|dir| dir.uid()) else { return None };
    let for_clients = tls.listeners.iter().flat_map(|(it, _)| &it.tls).chain(&config.admin_tls);
    let keys = for_clients.map(|it| &it.key_file).chain(config.node_tls.iter().map(|it| &it.key_file));
    let unreadable: BTreeSet<_> = keys
        .filter(|key| key.metadata().is_ok_and(|it| it.uid() != user && it.mode() & READABLE_BY_OTHERS == 0))
        .map(|key| key.display().to_string())
        .collect();
    (!unreadable.is_empty()).then(|| {
        Mistake::Uncertain(format!(
            "the owner of {} cannot read {}; give the node's user access",
            config.data_dir.display(),
            Vec::from_iter(unreadable).join(", ")
        ))
    })
}

/// The node creates a missing directory in the nearest one that exists.
fn check_directory(dir: &Path) -> Option<String> {
    let existing = dir.ancestors().find(|path| path.symlink_metadata().is_ok()).unwrap_or(Path::new("."));
    let name = existing.display();
    if !existing.is_dir() {
        return Some(format!(
            "{name} is no directory, nor a link to one; remove it, or name another directory"
        ));
    }
    let cause = access(existing, Access::WRITE_OK | Access::EXEC_OK).err()?;
    Some(format!(
        "cannot write to {name}: {cause}; run the check as the node's user, or correct the directory"
    ))
}
