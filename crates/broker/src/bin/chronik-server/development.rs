//! `start --dev`: the directory and the ports of a development node, and the message that it is ready.
//!
//! Must never: start on the directory of another kind of node, or delete a directory that the user has named.

use std::fs::{self, DirBuilder, File, Permissions};
use std::io::{self, Write};
use std::net::{Ipv4Addr, SocketAddr};
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use chronik_admin_types::ADMIN_KEY_FILE;
use chronik_config::{DevelopmentPorts, Environment, NodeConfig, load_development};
use chronik_util::CommandLine;
use clap::ValueEnum;
use serde::Serialize;
use tempfile::TempDir;
use tokio::net::TcpSocket;

/// The file that marks the directory of a development node.
const MARKER: &str = "development";
/// The file that marks a directory as temporary. It holds the directory's path, so it does not mark a copy. Its node holds
/// a lock on it.
const TEMPORARY: &str = "temporary";
const TEMPORARY_PREFIX: &str = "chronik-dev-";

/// The format of the addresses.
#[derive(Debug, Clone, Copy, Default, ValueEnum)]
pub enum Format {
    /// For people
    #[default]
    Text,
    /// One line of JSON
    Json,
}

/// Holds the ports and the temporary directory of a development node.
pub struct Development {
    format: Format,
    _reserved: Vec<TcpSocket>,
    temporary: Option<(TempDir, File)>,
}

#[derive(Serialize)]
struct Addresses<'a> {
    bootstrap_servers: String,
    admin_url: String,
    schema_registry_url: Option<String>,
    /// Absent if the node has the key of `CHRONIK_ADMIN_API_KEY`.
    api_key_file: Option<PathBuf>,
    data_dir: &'a Path,
    pid: u32,
}

impl Development {
    /// Without a `port` the node has the default ones. Otherwise its further ports are free ones.
    pub fn prepare(
        data_dir: Option<PathBuf>,
        port: Option<u16>,
        format: Format,
    ) -> anyhow::Result<(Self, NodeConfig)> {
        let (mut ports, mut reserved) = (DevelopmentPorts::default(), Vec::new());
        if let Some(port) = port {
            let mut free = || reserve_port(&mut reserved).context("cannot find a free port");
            ports = DevelopmentPorts {
                kafka: if port == 0 { free()? } else { port },
                admin: free()?,
                schema_registry: free()?,
            };
        }
        let (dir, temporary) = if let Some(dir) = data_dir {
            keep(&dir).with_context(|| dir.display().to_string())?;
            (std::path::absolute(dir)?, None)
        } else {
            let temporary = create_temporary()
                .context("cannot create a temporary directory; set TMPDIR, or pass --data-dir")?;
            (temporary.0.path().to_owned(), Some(temporary))
        };
        let config = load_development(&dir, ports, &Environment::of_process())?;
        mark(&dir).with_context(|| dir.display().to_string())?;
        Ok((Self { format, _reserved: reserved, temporary }, config))
    }

    /// Whether the directory is deleted with this value.
    pub fn is_temporary(&self) -> bool {
        self.temporary.is_some()
    }

    /// Prints the addresses. A reader that has gone does not stop the node.
    pub fn announce(&self, config: &NodeConfig) {
        let addresses = Addresses {
            bootstrap_servers: config.advertise.kafka.to_string(),
            admin_url: format!("http://{}", config.advertise.admin),
            schema_registry_url: config.registry_listener().map(|it| format!("http://{}", it.advertise)),
            api_key_file: Some(config.data_dir.join(ADMIN_KEY_FILE)).filter(|file| file.exists()),
            data_dir: &config.data_dir,
            pid: std::process::id(),
        };
        let text = match self.format {
            Format::Text => self.describe(&addresses),
            Format::Json => serde_json::to_string(&addresses).unwrap_or_else(|error| error.to_string()),
        };
        drop(writeln!(io::stdout(), "{text}"));
    }

    fn describe(&self, addresses: &Addresses<'_>) -> String {
        let Addresses { bootstrap_servers, admin_url, schema_registry_url, api_key_file, data_dir, .. } =
            addresses;
        let command = CommandLine::new("chronikctl top").option("--admin", admin_url);
        let command =
            api_key_file.iter().fold(command, |line, file| line.option("--api-key-file", file.display()));
        format!(
            "This development node is ready. Do not use it for data that matters.\n\n  Kafka            {bootstrap_servers}\n  Schema registry  {}\n  Admin API        {admin_url}\n  Data             {}{}\n\nEvery command of chronikctl reaches it with these flags:\n  {command}",
            schema_registry_url.as_deref().unwrap_or_default(),
            data_dir.display(),
            if self.is_temporary() { " (deleted when the node stops)" } else { "" },
        )
    }
}

/// Returns the error for a node without `--dev` in the directory of a development node.
pub fn reject_directory(dir: &Path) -> Option<String> {
    let text =
        "holds the data of a development node; start it with --dev --data-dir, or use another directory";
    dir.join(MARKER).exists().then(|| format!("{} {text}", dir.display()))
}

/// The kernel gives the port of a bound socket to no other program. With `SO_REUSEADDR`, the node can still listen on it.
fn reserve_port(reserved: &mut Vec<TcpSocket>) -> io::Result<u16> {
    let socket = TcpSocket::new_v4()?;
    socket.set_reuseaddr(true)?;
    socket.bind(SocketAddr::from((Ipv4Addr::LOCALHOST, 0)))?;
    let port = socket.local_addr()?.port();
    reserved.push(socket);
    Ok(port)
}

/// The user may name the temporary directory of a node that was killed.
fn keep(dir: &Path) -> anyhow::Result<()> {
    if dir.exists() && !dir.is_dir() {
        bail!("it is not a directory; pass a directory to --data-dir");
    }
    if dir.join(MARKER).exists() && dir.join(TEMPORARY).exists() {
        fs::remove_file(dir.join(TEMPORARY))?;
    }
    Ok(())
}

fn is_abandoned(dir: &Path) -> io::Result<bool> {
    let marker = dir.join(TEMPORARY);
    let is_original = fs::read(&marker)? == dir.canonicalize()?.as_os_str().as_encoded_bytes();
    Ok(is_original && File::open(marker)?.try_lock().is_ok())
}

fn mark(dir: &Path) -> anyhow::Result<()> {
    if dir.join(MARKER).exists() {
        return Ok(());
    }
    DirBuilder::new().recursive(true).mode(0o700).create(dir)?;
    if ["identity.json", "directory.json", "wal"].iter().any(|name| dir.join(name).exists()) {
        bail!("it holds the data of a node that ran without --dev; omit --dev, or use another directory");
    }
    Ok(fs::write(dir.join(MARKER), "This directory belongs to a node that was started with --dev.\n")?)
}

/// Also deletes the directories of this user's nodes that were killed.
fn create_temporary() -> io::Result<(TempDir, File)> {
    for entry in fs::read_dir(std::env::temp_dir())?.flatten() {
        if entry.file_name().to_string_lossy().starts_with(TEMPORARY_PREFIX)
            && is_abandoned(&entry.path()).unwrap_or(false)
        {
            // Another starting node may be deleting it too.
            drop(fs::remove_dir_all(entry.path()));
        }
    }
    let dir = tempfile::Builder::new()
        .prefix(TEMPORARY_PREFIX)
        .permissions(Permissions::from_mode(0o700))
        .tempdir()?;
    // The file gets its name only once it is locked.
    let mut file = tempfile::NamedTempFile::new_in(dir.path())?;
    file.write_all(dir.path().canonicalize()?.as_os_str().as_encoded_bytes())?;
    file.as_file().lock()?;
    let lock = file.persist(dir.path().join(TEMPORARY))?;
    Ok((dir, lock))
}
