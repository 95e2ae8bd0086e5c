//! `config create`: writes the directory of a secure cluster, and a context for it.
//!
//! | In the directory | Content |
//! |---|---|
//! | `cluster.toml` | The [`Layout`] |
//! | `admin.key` | The first API key |
//! | `tls/` | The CAs and certificates, as `cert create` writes them |
//! | `HOST.tar.gz` | The [`archive`] of each host, which every run writes again from the other files |
//!
//! Must never: replace a key, or the context of another cluster.

use std::fmt::Write as _;
use std::fs::DirBuilder;
use std::io::ErrorKind;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use chronik_admin_types::ADMIN_KEY_FILE;
use chronik_common::admin::command::{CommandError, Output, Report, present};
use chronik_config::{ApiKey, CLUSTER_CONFIG_FILE};
use chronik_util::screen::{line, visible_lines};
use chronik_util::{CommandLine, text_file};
use clap::Args;
use rand::distr::{Alphanumeric, SampleString};
use serde::Serialize;

use super::archive;
use super::layout::{ADMIN_PORT, Host, KAFKA_PORT, Layout, NewHost, RAFT_PORT, WAL_PORT, host_name};
use crate::commands::cert;
use crate::support::call::{Call, help_end};
use crate::support::contexts::{Context, Contexts, File, make_absolute};
use crate::support::files::{Put, put, unusable};

const LAYOUT_FILE: &str = "cluster.toml";
const CA_FILE: &str = "tls/ca.pem";
/// The letters and digits of the first key, which give it 256 bits.
const KEY_LENGTH: usize = 43;

/// The arguments of `config create`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "config create prod --node host1=a --node host2=b --node host3=c",
    "config create prod --node host4=a",
]))]
pub struct CreateArgs {
    /// Name of the context, and of the directory
    #[arg(value_parser = cluster_name)]
    name: String,

    /// A host, by the name or address that nodes and clients connect to, and its rack; may be repeated
    #[arg(long = "node", value_name = "HOST[=RACK]")]
    nodes: Vec<NewHost>,

    /// An additional name that clients use for the nodes, such as a load balancer's; may be repeated
    #[arg(long = "alias", value_name = "NAME", value_parser = host_name)]
    aliases: Vec<String>,

    /// Directory for the cluster's files [default: that of an earlier run, or else NAME]
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,

    /// Validity period of new certificates
    #[arg(long, default_value_t = 365, value_parser = clap::value_parser!(u32).range(1..=3650))]
    days: u32,

    /// Output format
    #[arg(short, long, value_enum, ignore_case = true, default_value_t)]
    output: Output,
}

fn cluster_name(text: &str) -> Result<String, &'static str> {
    let is_valid = text.starts_with(char::is_alphanumeric)
        && text.chars().all(|it| it.is_alphanumeric() || "-_.".contains(it));
    is_valid.then(|| text.to_owned()).ok_or("use letters, digits and - _ . only, and pass a path to --dir")
}

#[derive(Serialize)]
struct Created {
    context: String,
    is_current_context: bool,
    directory: PathBuf,
    hosts: Vec<HostFiles>,
}

#[derive(Serialize)]
struct HostFiles {
    node_id: i32,
    host: String,
    rack: Option<String>,
    archive: PathBuf,
    is_new: bool,
}

impl CreateArgs {
    pub(super) fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let missing_home =
            || CommandError::Usage("cannot locate the contexts file; set HOME or XDG_CONFIG_HOME".into());
        let file = File::of(call.session.environment).ok_or_else(missing_home)?;
        let mut contexts = file.read()?;
        let dir = self.directory(&contexts, call.session.environment.get("HOME"))?;
        let mut layout = read_layout(&dir)?;
        let known = layout.hosts.len();
        layout.add(self.nodes).map_err(CommandError::Usage)?;
        layout.aliases.extend(self.aliases);
        layout.aliases.sort();
        layout.aliases.dedup();
        let archives = write(&dir, &layout, self.days)?;

        let context = contexts.contexts.entry(self.name.clone()).or_insert_with(|| Context {
            api_key_file: Some(dir.join(ADMIN_KEY_FILE)),
            ca_file: Some(dir.join(CA_FILE)),
            ..Context::default()
        });
        let added = if context.admin.is_empty() { &layout.hosts[..] } else { &layout.hosts[known..] };
        context.admin.extend(added.iter().map(|host| format!("https://{}", host.at(ADMIN_PORT))));
        let is_current_context = *contexts.current.get_or_insert_with(|| self.name.clone()) == self.name;
        file.write(&contexts)?;

        let files = |(index, (Host { node_id, name, rack, .. }, archive))| HostFiles {
            node_id,
            host: name,
            rack,
            archive,
            is_new: index >= known,
        };
        let hosts = layout.hosts.into_iter().zip(archives).enumerate().map(files).collect();
        let created = Created { context: self.name, is_current_context, directory: dir, hosts };
        let names = || created.hosts.iter().map(|it| it.archive.display().to_string()).collect();
        present(
            self.output,
            "ClusterFiles",
            &created,
            |_| visible_lines(&created.render()).into_owned(),
            names,
        )
    }

    /// A context of this name must belong to the directory. Otherwise a run elsewhere would begin a second cluster.
    fn directory(&self, contexts: &Contexts, home: Option<&str>) -> Result<PathBuf, CommandError> {
        let context = contexts.contexts.get(&self.name);
        let earlier = context
            .and_then(|it| it.ca_file.as_ref()?.parent()?.parent())
            .filter(|dir| dir.join(LAYOUT_FILE).exists());
        let mut dir =
            self.dir.clone().or(earlier.map(Path::to_owned)).unwrap_or_else(|| self.name.clone().into());
        make_absolute(&mut dir, home)?;
        if context.is_some()
            && earlier.is_none_or(|earlier| earlier.canonicalize().ok() != dir.canonicalize().ok())
        {
            let remove = CommandLine::new("chronikctl context remove").operand(&self.name);
            return Err(CommandError::Usage(format!(
                "the context \"{}\" does not belong to the directory {}; choose another name, or first run {remove}",
                self.name,
                dir.display()
            )));
        }
        Ok(dir)
    }
}

fn read_layout(dir: &Path) -> Result<Layout, CommandError> {
    let path = dir.join(LAYOUT_FILE);
    let layout: Layout = match text_file::read(&path) {
        Ok(text) => toml::from_str(&text).map_err(|error| unusable(&path, &error))?,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Layout::default()),
        Err(error) => return Err(unusable(&path, &error)),
    };
    match [ADMIN_KEY_FILE, CA_FILE, "tls/nodes-ca.pem"]
        .map(|name| dir.join(name))
        .into_iter()
        .find(|path| !path.exists())
    {
        Some(missing) => {
            Err(unusable(&missing, &"it is missing, and a new one would not fit the other hosts; restore it"))
        }
        None => Ok(layout),
    }
}

/// Returns the paths of the archives. An interrupted run can be repeated.
fn write(dir: &Path, layout: &Layout, days: u32) -> Result<Vec<PathBuf>, CommandError> {
    DirBuilder::new().recursive(true).mode(0o700).create(dir).map_err(|error| unusable(dir, &error))?;
    let names: Vec<_> = layout.hosts.iter().map(|host| host.name.clone()).collect();
    cert::create_for_hosts(dir.join("tls"), &names, &layout.aliases, days)?;
    let key_file = dir.join(ADMIN_KEY_FILE);
    if !key_file.exists() {
        put(&key_file, Alphanumeric.sample_string(&mut rand::rng(), KEY_LENGTH) + "\n", Put::Secret)?;
    }
    let key = text_file::read(&key_file).map_err(|error| unusable(&key_file, &error))?;
    let key: ApiKey = key.parse().map_err(|error| unusable(&key_file, &error))?;
    let text = toml::to_string(layout).map_err(|error| CommandError::Internal(error.to_string()))?;
    put(&dir.join(LAYOUT_FILE), text, Put::Replace)?;
    let write_archive = |host: &Host| {
        // tar and scp take a name with a colon for a file on another host.
        let (path, certificates) =
            (dir.join(format!("{}.tar.gz", host.name.replace(':', "_"))), dir.join("tls").join(&host.name));
        let content = archive::build(&layout.configuration(host), key.reveal(), &certificates);
        put(&path, content.map_err(|error| unusable(&certificates, &error))?, Put::ReplaceSecret)?;
        Ok(path)
    };
    layout.hosts.iter().map(write_archive).collect()
}

impl Created {
    fn render(&self) -> String {
        let mut out =
            format!("The files of the cluster {} are in {}:\n", self.context, self.directory.display());
        let name = |it: &HostFiles| it.archive.file_name().unwrap_or_default().display().to_string();
        let width = self.hosts.iter().map(|it| name(it).len()).fold(ADMIN_KEY_FILE.len(), usize::max);
        let is_first = self.hosts.iter().all(|it| it.is_new);
        for it in &self.hosts {
            let rack = it.rack.as_ref().map_or_default(|rack| format!(", in rack {rack}"));
            let new = if it.is_new && !is_first { " (new)" } else { "" };
            line(&mut out, format_args!("  {:width$}  Node {}{rack}{new}", name(it), it.node_id));
        }
        line(&mut out, format_args!("  {ADMIN_KEY_FILE:width$}  The first API key"));
        line(&mut out, format_args!("  {:width$}  The certificates, and the keys of their CAs", "tls"));
        out += "Keep this directory private, backed up, and off the nodes.\n";
        let Some(example) = self.hosts.iter().find(|it| it.is_new) else { return out };
        if self.hosts.len() < 3 {
            out += "With fewer than three nodes, the cluster does not survive the loss of one.\n";
        }
        let command = |words| {
            let line = CommandLine::new("chronikctl").words(words);
            if self.is_current_context { line } else { line.option("--context", &self.context) }
        };
        let _ = writeln!(
            out,
            "\n1. Open the ports {WAL_PORT} and {RAFT_PORT} to the nodes, {KAFKA_PORT} and 8081 to applications, and {ADMIN_PORT} to operators.\n\
                 2. Install the package on each new host, and copy its archive there. Run this as root, and then delete the copy:\n     \
                 tar -xzf {} -C / && chronik-server start --check --config {CLUSTER_CONFIG_FILE} && systemctl enable --now chronik\n\
                 3. Wait for the cluster:\n     {}",
            name(example),
            command("health --wait")
        );
        if is_first {
            let _ = writeln!(
                out,
                "4. Create a user for each application, and a key for Prometheus:\n     {}\n     {}",
                command("user create orders-service --client-config java"),
                command("key create prometheus --role read")
            );
        }
        out
    }
}
