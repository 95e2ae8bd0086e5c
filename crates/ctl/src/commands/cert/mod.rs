//! `cert`: creates certificates for nodes and clients, without an external CA, a network or other tools.
//!
//! A cluster has two CAs. One signs client-facing certificates. The other signs only those used between
//! nodes, because any holder of such a certificate can request to join the cluster.

mod folder;
mod nodes;
mod rotation;

use std::path::{Path, PathBuf};

use chronik_common::admin::command::{CommandError, Report, require_settings};
use chronik_config::{CLUSTER_CONFIG_FILE, Flags, load};
use chronik_util::screen::{line, visible_lines};
use clap::{Args, Subcommand};
use folder::{Entry, Folder, Keys, Made};
use nodes::Node;

use crate::support::call::{Call, help_end};
use crate::support::files::unusable;

/// The folder in which a node looks for its files, unless the reader of the guide decides otherwise.
pub(crate) const ON_A_HOST: &str = "/etc/chronik/tls";
/// The host name of a node that is the whole cluster.
const THIS_MACHINE: &str = "localhost";

/// The subcommands for certificates.
#[derive(Debug, Clone, Subcommand)]
pub enum CertCommand {
    /// Create certificates for the nodes of a configuration, for hosts or for clients, and the CAs that sign
    /// them
    #[command(
        long_about = "Create certificates for the nodes of a configuration, for hosts or for clients, and the CAs that sign them.\n\nExisting files in the directory, including the CAs, are kept, so the command can be repeated when a node or a client is added."
    )]
    Create(CreateArgs),
    /// Renew all certificates in a directory for the same hosts, or replace their keys and CAs
    #[command(
        long_about = "Renew all certificates in a directory for the same hosts, or replace their keys and CAs.\n\nWithout options, keys and CAs are kept. A certificate is accepted for as long as its CA is trusted, so a leaked key takes three steps: --add-ca, --new-keys and --drop-old-ca. Copy the changed files to all nodes and clients after each step."
    )]
    Renew(RenewArgs),
}

/// The arguments of `cert create`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "cert create --config /etc/chronik/chronik.toml",
    "cert create --host host4.example.com",
    "cert create --client grafana",
]))]
pub struct CreateArgs {
    /// For all nodes in this configuration file; without --host or --client, defaults to the configuration
    /// that other commands use
    #[arg(short, long, value_name = "FILE", conflicts_with = "host")]
    pub config: Option<PathBuf>,

    /// For the node on this host, given as the name or address that other nodes connect to; may be repeated
    #[arg(long, value_name = "NAME")]
    pub host: Vec<String>,

    /// An additional name that clients use for these nodes, such as a load balancer's; may be repeated
    #[arg(long, value_name = "NAME")]
    pub alias: Vec<String>,

    /// For a client with this name; may be repeated
    #[arg(long, value_name = "NAME")]
    pub client: Vec<String>,

    /// Where the files are and come
    #[command(flatten)]
    pub signing: SigningArgs,
}

/// The arguments of `cert renew`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["cert renew", "cert renew --dir /root/chronik-tls --days 90", "cert renew --new-keys"]))]
pub struct RenewArgs {
    /// Create new CAs, and add them to the trusted ones; no certificate is renewed
    #[arg(long, group = "step", conflicts_with = "days")]
    pub add_ca: bool,

    /// Give every certificate a new key; after --add-ca, the new CAs sign from now on
    #[arg(long, group = "step")]
    pub new_keys: bool,

    /// Remove the replaced CAs from the trusted ones; no certificate is renewed
    #[arg(long, group = "step", conflicts_with = "days")]
    pub drop_old_ca: bool,

    /// Where the files are.
    #[command(flatten)]
    pub signing: SigningArgs,
}

/// The arguments shared by the commands that sign certificates.
#[derive(Debug, Clone, Args)]
pub struct SigningArgs {
    /// Directory that holds the CAs and all certificates
    #[arg(long, value_name = "DIR", default_value = "tls")]
    pub dir: PathBuf,

    /// Validity period of the certificates
    #[arg(long, default_value_t = 365, value_parser = clap::value_parser!(u32).range(1..=3650))]
    pub days: u32,
}

impl CertCommand {
    pub(crate) fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        match self {
            Self::Create(args) => args.run(call),
            Self::Renew(args) => args.run(),
        }
    }
}

impl CreateArgs {
    fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let (mut nodes, has_settings) = self.nodes(call)?;
        let mut entries = entries_of(&mut nodes, &self.alias)?;
        for name in &self.client {
            entries.push(Entry::of_client(name)?);
        }
        let folder = Folder(self.signing.dir);
        let made = folder.create(entries, self.signing.days)?;
        folder.complete(&nodes)?;
        let mut text = render_files(&folder, &made, self.signing.days);
        if !nodes.is_empty() {
            text += &configuration(&folder, &nodes, has_settings)?;
        }
        Ok(Report::new(visible_lines(&text).into_owned()))
    }

    /// Also returns whether their configuration already names certificates for all ports.
    fn nodes(&self, call: &Call<'_>) -> Result<(Vec<Node>, bool), CommandError> {
        let is_said = !self.host.is_empty() || !self.client.is_empty();
        if is_said && self.config.is_none() {
            return Ok((nodes::on(&self.host), false));
        }
        self.config.as_deref().map(require_settings).transpose()?;
        let of_the_service = Some(PathBuf::from(CLUSTER_CONFIG_FILE)).filter(|file| file.exists());
        let flags = Flags { config: self.config.clone(), default_config: of_the_service, ..Flags::default() };
        // The key is not needed, and its file may not exist yet.
        let config = load(&flags, &call.session.environment.clone().without("CHRONIK_ADMIN_API_KEY_FILE"))?;
        let has_settings = config.admin_tls.is_some()
            && config.node_tls.is_some()
            && config.kafka_listeners().iter().any(|it| it.tls.is_some());
        Ok((nodes::of(&config), has_settings))
    }
}

/// Adds the aliases to the nodes, and returns their certificates.
fn entries_of(nodes: &mut [Node], aliases: &[String]) -> Result<Vec<Entry>, CommandError> {
    let mut entries = Vec::new();
    for node in nodes {
        for alias in aliases {
            node.clients_reach_it_by(alias);
        }
        entries.extend(Entry::of_node(node)?);
    }
    Ok(entries)
}

/// Creates the missing CAs and certificates of these hosts, each in the directory of its name.
pub(crate) fn create_for_hosts(
    dir: PathBuf,
    hosts: &[String],
    aliases: &[String],
    days: u32,
) -> Result<(), CommandError> {
    let (folder, mut nodes) = (Folder(dir), nodes::on(hosts));
    folder.create(entries_of(&mut nodes, aliases)?, days)?;
    folder.complete(&nodes)
}

impl RenewArgs {
    fn run(self) -> Result<Report, CommandError> {
        let SigningArgs { dir, days } = self.signing;
        let folder = Folder(dir);
        let text = if self.add_ca {
            rotation::add_authorities(&folder)?
        } else if self.new_keys {
            rotation::replace_keys(&folder, days)?
        } else if self.drop_old_ca {
            rotation::drop_old_authorities(&folder)?
        } else {
            format!(
                "Renewed for {days} days, in {}: {}.\nCopy them to where they are used. The keys are unchanged, and no node needs a restart.\n",
                folder.0.display(),
                folder.renew(days, Keys::Keep)?.join(", ")
            )
        };
        Ok(Report::new(visible_lines(&text).into_owned()))
    }
}

/// Reports which files exist, and which of them must be kept away from others.
fn render_files(folder: &Folder, made: &Made, days: u32) -> String {
    let mut out = String::new();
    let dir = folder.0.display();
    for (when, names) in
        [(format!("New in {dir}, for {days} days"), &made.new), (format!("Unchanged in {dir}"), &made.kept)]
    {
        if !names.is_empty() {
            line(&mut out, format_args!("{when}:"));
            for name in names {
                line(&mut out, format_args!("  {name}"));
            }
        }
    }
    if made.authorities.is_empty() {
        return out;
    }
    out += "\nNew CAs:\n";
    for (file, does) in &made.authorities {
        line(&mut out, format_args!("  {:<12}  {does}", format!("{file}.pem")));
    }
    let keys: Vec<_> = made.authorities.iter().map(|(file, _)| format!("{dir}/{file}.key")).collect();
    out += "\n";
    line(
        &mut out,
        format_args!("Keep {} away from the nodes, and a copy in a safe place.", keys.join(" and ")),
    );
    out += "Anyone who has a CA key can issue certificates that the cluster trusts.\n";
    out
}

/// Returns what has to be added to the configuration of the nodes.
fn configuration(folder: &Folder, nodes: &[Node], has_settings: bool) -> Result<String, CommandError> {
    let mut out = String::new();
    let is_here = matches!(nodes, [node] if node.name == THIS_MACHINE);
    let place = if is_here {
        let place = folder.0.join(THIS_MACHINE);
        std::path::absolute(&place).map_err(|error| unusable(&place, &error))?
    } else {
        out += "\nCopy each host's directory to that host, readable only by the node's user:\n";
        for node in nodes {
            line(&mut out, format_args!("  {}/{}  to {ON_A_HOST}", folder.0.display(), node.name));
        }
        PathBuf::from(ON_A_HOST)
    };
    if has_settings {
        return Ok(out);
    }
    out += "\nThen add the following to each node's configuration. To migrate a running cluster\nstep by step, see \"TLS between nodes\" in the guide's security.md.\n\n";
    Ok(out + &settings(&place))
}

/// Returns the settings for TLS on all ports of a node whose files are in `place`, and for authentication of
/// Kafka clients.
pub(crate) fn settings(place: &Path) -> String {
    let file = |name: &str| toml::Value::from(place.join(name).display().to_string());
    let (server, server_key) = (file("server.pem"), file("server.key"));
    let (node, node_key, nodes_ca) = (file("node.pem"), file("node.key"), file("nodes-ca.pem"));
    format!(
        "[admin_tls]\ncert_file = {server}\nkey_file = {server_key}\n\n\
         [node_tls]\ncert_file = {node}\nkey_file = {node_key}\nca_file = {nodes_ca}\n\n\
         [[listeners]]\nname = \"default\"\ntls = {{ cert_file = {server}, key_file = {server_key} }}\n\
         sasl = [\"SCRAM-SHA-512\", \"PLAIN\"]\n"
    )
}

#[cfg(test)]
mod tests;
