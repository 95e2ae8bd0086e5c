//! Runs three nodes as processes, in a folder of their own.
//!
//! Must never: outlive this program, whatever ends it. Dropping the cluster kills the nodes and removes the folder. If
//! this program is killed, the shells do both: one stands behind each process, and acts when the pipe to it closes.

use std::fs::{self, File};
use std::io;
use std::net::{Ipv4Addr, TcpListener};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use chronik_admin_types::v1::NODE_HEALTH;
use chronik_common::admin::{AdminClient, AdminUrl};
use tempfile::TempDir;
use tokio::time::{sleep, timeout};

const NODES: usize = 3;
/// The services of a node that have a port: Kafka, WAL, Raft, admin.
const SERVICES: usize = 4;
/// These ports lie below those that Linux gives to outgoing connections, one of which could otherwise take the port of
/// a node that is dead.
const PORTS: std::ops::Range<u16> = 15_000..19_000;
/// How long the nodes may take to become ready.
const TIMEOUT: Duration = Duration::from_mins(1);
const POLL: Duration = Duration::from_millis(50);
/// Lines of a node's log that are shown when it fails.
const LOG_TAIL: usize = 10;

/// Runs a program until the pipe closes, and ends with the exit status of the program.
const WHILE_WATCHED: &str = r#"
exec 3<&0 </dev/null
"$@" 3<&- &
program=$!
{ read -r _ <&3; kill -9 $program; } 2>/dev/null &
wait $program
status=$?
kill $! 2>/dev/null
exit $status
"#;
/// Removes a folder after the pipe has closed and the processes that write to the folder have been killed.
const SWEEP: &str = r#"read -r _; sleep 1; rm -rf "$1""#;

/// Returns a shell that runs the script and has a pipe to this program. The shell has its own process group,
/// so that the user's Ctrl-C reaches only this program.
fn shell(script: &str) -> Command {
    let mut command = Command::new("/bin/sh");
    command.args(["-c", script, "sh"]).process_group(0).stdin(Stdio::piped());
    command
}

/// The nodes, alive and dead.
pub struct Cluster {
    nodes: Vec<Node>,
    sweeper: Option<Child>,
    server: PathBuf,
    folder: TempDir,
}

struct Node {
    id: i32,
    ports: [u16; SERVICES],
    folder: PathBuf,
    process: Option<Child>,
}

/// Returns the server program: the one that was named, or the one beside this program, or the first on the PATH.
pub fn find_server(named: Option<&Path>) -> Result<PathBuf> {
    const NAME: &str = "chronik-server";
    if let Some(named) = named {
        return named.canonicalize().map_err(|error| anyhow!("{}: {error}", named.display()));
    }
    let beside = std::env::current_exe().ok().and_then(|own| Some(own.parent()?.join(NAME)));
    let path = std::env::var_os("PATH").unwrap_or_default();
    let on_path = std::env::split_paths(&path).map(|folder| folder.join(NAME));
    let found = beside.into_iter().chain(on_path).find(|file| file.is_file());
    found.with_context(|| {
        format!("there is no {NAME} next to this program or on the PATH; specify it with --server")
    })
}

/// Finds ports that nothing listens on, all different.
fn free_ports(count: usize) -> io::Result<Vec<u16>> {
    // Two programs that start at the same moment begin to search at different places.
    let span = PORTS.end - PORTS.start;
    let begin = (std::process::id() * 97 % u32::from(span)) as u16;
    let candidates = (0..span).map(|step| PORTS.start + (begin + step) % span);
    // The ports are held until all are found.
    let held: Vec<_> = candidates
        .filter_map(|port| TcpListener::bind((Ipv4Addr::LOCALHOST, port)).ok())
        .take(count)
        .collect();
    if held.len() < count {
        return Err(io::Error::other("no ports are free"));
    }
    held.iter().map(|listener| Ok(listener.local_addr()?.port())).collect()
}

impl Cluster {
    /// Starts three nodes, and returns when they are ready.
    pub async fn start(server: &Path) -> Result<Self> {
        let folder = tempfile::Builder::new().prefix("chronik-demo-").tempdir()?;
        let ports = free_ports(NODES * SERVICES)?;
        let (of_nodes, _) = ports.as_chunks::<SERVICES>();
        let node = |(id, ports): (i32, &[u16; SERVICES])| {
            let folder = folder.path().join(format!("node{id}"));
            Node { id, ports: *ports, folder, process: None }
        };
        let nodes: Vec<Node> = (1..).zip(of_nodes).map(node).collect();
        let sweeper = shell(SWEEP).arg(folder.path()).stdout(Stdio::null()).stderr(Stdio::null()).spawn()?;
        let mut cluster = Self { nodes, sweeper: Some(sweeper), server: server.to_owned(), folder };
        for node in &cluster.nodes {
            fs::create_dir(&node.folder)?;
            fs::write(node.folder.join("node.toml"), cluster.configuration(node))?;
        }
        for node in &mut cluster.nodes {
            node.start(&cluster.server).map_err(|error| anyhow!("{}: {error}", cluster.server.display()))?;
        }
        match timeout(TIMEOUT, cluster.wait_until_ready()).await {
            Ok(ready) => ready.map(|()| cluster),
            Err(_) => Err(anyhow!("the nodes are not ready after {} s", TIMEOUT.as_secs())),
        }
    }

    fn configuration(&self, node: &Node) -> String {
        let [kafka, _, _, admin] = node.ports;
        let data = toml::Value::from(node.folder.join("data").to_string_lossy().into_owned());
        let peers = self.nodes.iter().map(|peer| {
            let [kafka, wal, raft, _] = peer.ports.map(|port| format!("\"127.0.0.1:{port}\""));
            format!("\n[[peers]]\nid = {}\nkafka = {kafka}\nwal = {wal}\nraft = {raft}\n", peer.id)
        });
        // The files are small because the folder may be in memory. How full this machine's disk is must not affect the
        // demonstration.
        format!(
            "enabled = true\nnode_id = {}\ndata_dir = {}\nreplication_factor = 3\nmin_insync_replicas = 2\n\
             \n[bind]\nkafka = \"127.0.0.1:{kafka}\"\nadmin = \"127.0.0.1:{admin}\"\n\
             \n[health]\ndisk_low_percent = 0\n\
             \n[cluster.storage]\nwal_segment_size = {}\n{}",
            node.id,
            data,
            32 << 20,
            peers.collect::<String>()
        )
    }

    async fn wait_until_ready(&mut self) -> Result<()> {
        let client = |node: &Node| AdminClient::new(vec![node.admin()?], None).map_err(anyhow::Error::msg);
        let clients = self.nodes.iter().map(client).collect::<Result<Vec<_>, _>>()?;
        for client in clients {
            while !client.fetch_current(&NODE_HEALTH, [], &[]).await.is_ok_and(|health| health.healthy) {
                // A node becomes ready only together with the others, so if one has ended, waiting is in vain.
                self.nodes.iter_mut().try_for_each(Node::check_running)?;
                sleep(POLL).await;
            }
        }
        Ok(())
    }

    /// Returns the folder in which the nodes keep everything.
    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// Returns the addresses of the nodes for Kafka clients.
    pub fn addresses(&self) -> Vec<String> {
        self.nodes.iter().map(|node| format!("127.0.0.1:{}", node.ports[0])).collect()
    }

    /// Returns a client for the admin API, with the key that the nodes have generated.
    pub fn client(&self) -> Result<AdminClient> {
        let Some(first) = self.nodes.first() else { bail!("there are no nodes") };
        let key = fs::read_to_string(first.folder.join("data/admin.key"))?;
        let key =
            key.parse().map_err(|error| anyhow!("cannot read the admin API key of the nodes: {error}"))?;
        let urls = self.nodes.iter().map(Node::admin).collect::<Result<_, _>>()?;
        AdminClient::new(urls, Some(key)).map_err(anyhow::Error::msg)
    }

    /// Returns the ids of the nodes that run, or of those that do not.
    pub fn nodes(&mut self, running: bool) -> Vec<i32> {
        self.nodes.iter_mut().filter_map(|node| (node.is_running() == running).then_some(node.id)).collect()
    }

    /// Kills a node as `kill -9` does.
    pub fn kill(&mut self, id: i32) {
        if let Some(node) = self.nodes.iter_mut().find(|node| node.id == id) {
            node.kill();
        }
    }

    /// Starts a node again that was killed.
    pub fn restart(&mut self, id: i32) -> Result<()> {
        let Some(node) = self.nodes.iter_mut().find(|node| node.id == id) else { return Ok(()) };
        node.start(&self.server).map_err(|error| anyhow!("node {id} failed to start: {error}"))
    }

    /// Kills all nodes and removes what they have written.
    pub fn close(&mut self) {
        self.nodes.iter_mut().for_each(Node::kill);
        // If this fails, dropping the folder tries again.
        let _ = fs::remove_dir_all(self.folder.path());
        if let Some(mut sweeper) = self.sweeper.take() {
            let _ = sweeper.kill();
            let _ = sweeper.wait();
        }
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.close();
    }
}

impl Node {
    fn admin(&self) -> Result<AdminUrl> {
        format!("http://127.0.0.1:{}", self.ports[3]).parse::<AdminUrl>().map_err(anyhow::Error::msg)
    }

    fn log(&self) -> PathBuf {
        self.folder.join("node.log")
    }

    /// Whether the node's process is running. It may have ended by itself.
    fn is_running(&mut self) -> bool {
        self.process.as_mut().is_some_and(|process| matches!(process.try_wait(), Ok(None)))
    }

    fn start(&mut self, server: &Path) -> io::Result<()> {
        if self.is_running() {
            return Ok(());
        }
        let log = File::options().create(true).append(true).open(self.log())?;
        let mut command = shell(WHILE_WATCHED);
        command.arg(server).args(["start", "--config"]).arg(self.folder.join("node.toml"));
        // The nodes must not take settings from this program's environment.
        command.env_clear().current_dir(&self.folder).stdout(log.try_clone()?).stderr(log);
        self.process = Some(command.spawn()?);
        Ok(())
    }

    fn kill(&mut self) {
        if let Some(mut process) = self.process.take() {
            // The shell kills the node when the pipe closes, as `kill -9` does.
            drop(process.stdin.take());
            // This fails only if the process has been waited for already.
            let _ = process.wait();
        }
    }

    fn check_running(&mut self) -> Result<()> {
        let ended = self.process.as_mut().and_then(|process| process.try_wait().ok().flatten());
        let Some(status) = ended else { return Ok(()) };
        let log = fs::read_to_string(self.log()).unwrap_or_default();
        let lines: Vec<&str> = log.lines().collect();
        let tail = lines[lines.len().saturating_sub(LOG_TAIL)..].join("\n");
        Err(anyhow!("node {} exited unexpectedly ({status}):\n{tail}", self.id))
    }
}
