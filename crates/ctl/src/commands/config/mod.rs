//! `config`: creates the files of a cluster, shows the configuration of nodes and of `chronikctl`, and changes settings
//! of nodes and topics.

mod archive;
mod create;
mod layout;

use std::collections::BTreeMap;

use chronik_admin_types::v1::{ConfigEntry, ConfigView, NODE_CONFIG};
use chronik_common::admin::command::{CommandError, Report, node_id};
use clap::{Args, Subcommand};
use serde::Serialize;

use self::create::CreateArgs;
use crate::commands::node::settings;
use crate::commands::topic::{alter, setting};
use crate::support::call::{Call, help_end};
use crate::support::completion;
use crate::support::confirm::ChangeArgs;
use crate::support::contexts::{Context, File};
use crate::support::table::{Column, known, prose, render, text};

/// The subcommands for configuration.
#[derive(Debug, Clone, Subcommand)]
pub enum ConfigCommand {
    /// Write the files of a secure cluster for each host, and a context for it
    #[command(
        long_about = "Write the files of a secure cluster for each host, and a context for it.\n\nThe cluster has TLS on all ports, SCRAM, ACLs and the schema registry. Each host gets one archive with its configuration, its certificates and the first API key. The keys of the CAs stay on this machine. The command contacts nothing.\n\nRepeat it with another --node to add a host. No key is replaced."
    )]
    Create(CreateArgs),
    /// Show the configuration of a node, or of chronikctl itself if no node is given
    View(ViewArgs),
    /// List the node settings and topic defaults that are set at run time, and those that can be
    #[command(after_help = help_end(&["config list"]))]
    List,
    /// Change node settings without a restart, topic defaults, or the settings of a topic
    #[command(
        long_about = "Change node settings without a restart, topic defaults, or the settings of a topic.\n\nA node setting applies to all nodes, including those that are down or join later, unless --node is given. It is stored in the cluster and survives restarts. A node's own value takes precedence over the value for all nodes, and both over flags, variables and the file. \"config list\" names the settings that can be changed; the others need a restart.\n\nTopic defaults have Kafka's broker setting names, such as log.retention.ms. They apply to all existing and new topics without a value of their own."
    )]
    Set(SetArgs),
    /// Remove values that were set with "config set"
    Unset(UnsetArgs),
}

/// The arguments of `config view`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&["config view 2 --show-origin", "config view --show-origin"]))]
pub struct ViewArgs {
    /// Id of the node
    #[arg(value_name = "NODE", value_parser = node_id(), add = completion::nodes())]
    pub node_id: Option<i32>,

    /// Show the source of each value
    #[arg(long)]
    pub show_origin: bool,
}

/// Whose settings are changed: those of a node, of a topic, or else of all nodes.
#[derive(Debug, Clone, Args)]
pub struct ScopeArgs {
    /// Only this node, instead of all nodes
    #[arg(long, value_name = "ID", value_parser = node_id(), add = completion::nodes(), conflicts_with = "topic")]
    pub node: Option<i32>,

    /// Topic to configure, instead of the nodes
    #[arg(long, add = completion::topics())]
    pub topic: Option<String>,
}

/// The arguments of `config unset`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "config unset replica_move_rate",
    "config unset log_level --node 2",
    "config unset --topic orders retention.ms",
]))]
pub struct UnsetArgs {
    /// The node or topic.
    #[command(flatten)]
    pub scope: ScopeArgs,

    /// The settings
    #[arg(value_name = "NAME", required = true, add = settings::candidates(""))]
    pub names: Vec<String>,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

/// The arguments of `config set`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "config set replica_move_rate=100MiB",
    "config set log_level=info,coordinator=debug --node 2",
    "config set log.retention.ms=3d --dry-run",
    "config set --topic orders retention.ms=86400000",
]))]
pub struct SetArgs {
    /// The node or topic.
    #[command(flatten)]
    pub scope: ScopeArgs,

    /// The settings
    #[arg(value_name = "NAME=VALUE", required = true, value_parser = setting, add = settings::candidates("="))]
    pub set: Vec<(String, String)>,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

impl ConfigCommand {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        match self {
            Self::Create(args) => args.run(call),
            Self::View(args) => args.run(call).await,
            Self::List => settings::list(call).await,
            Self::Set(args) => {
                let values = args.set.into_iter().map(|(name, value)| (name, Some(value))).collect();
                args.scope.alter(call, args.change, values).await
            }
            Self::Unset(args) => {
                let values = args.names.into_iter().map(|name| (name, None)).collect();
                args.scope.alter(call, args.change, values).await
            }
        }
    }
}

/// The configuration of `chronikctl` itself.
#[derive(Debug, Serialize)]
struct Own {
    entries: Vec<ConfigEntry>,
}

impl ViewArgs {
    async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let Some(id) = self.node_id else {
            let own = Own { entries: own_entries(call) };
            let table = |w| self.table(&own.entries, w);
            return call.report("ClientConfig", &own, table, || names(&own.entries));
        };
        let client = call.client()?;
        let config: ConfigView = client.fetch(&NODE_CONFIG, [&id.to_string()], &[]).await?;
        call.warn_if_stale(&client);
        let table = |width| self.table(&config.entries, width);
        call.report("NodeConfig", &config, table, || names(&config.entries))
    }

    fn table(&self, entries: &[ConfigEntry], width: Option<u16>) -> String {
        table(entries, self.show_origin || width.is_none(), width)
    }
}

/// Returns the values that decide which nodes `chronikctl` asks, and where each was set.
fn own_entries(call: &Call<'_>) -> Vec<ConfigEntry> {
    let environment = call.session.environment;
    let context = call.in_use.map(|in_use| (in_use.name.as_str(), &in_use.context));
    let flag = |name: &str, value: Option<String>| value.map(|value| (value, format!("flag {name}")));
    let from_context = |value: fn(&Context) -> Option<String>| {
        context.and_then(|(name, context)| Some((value(context)?, format!("context \"{name}\""))))
    };
    // The context fills in the variables that are not set: a variable with the context's value was set by the
    // context.
    let variable = |name: &str, below: Option<&(String, String)>| {
        let value = environment.get(name)?.to_owned();
        below.is_none_or(|(of_context, _)| *of_context != value).then(|| (value, format!("variable {name}")))
    };
    let admin_flag = (!call.common.admin.is_empty()).then(|| call.common.admin.join(","));
    let admin_context = from_context(|context| Some(context.admin.join(",")));
    let config = flag("--config", call.common.config.as_ref().map(|path| path.display().to_string()))
        .or_else(|| variable("CHRONIK_CONFIG", None));
    let named_admin = variable("CHRONIK_ADMIN_URL", admin_context.as_ref()).or(admin_context);
    // `--config` takes precedence over the variable and the context.
    let admin =
        flag("--admin", admin_flag).or(named_admin.filter(|_| call.common.config.is_none())).or_else(|| {
            let unusable = |error: &CommandError| call.note(&format!("Warning: {error}"));
            let addresses = call.common.addresses(environment).inspect_err(unusable).ok()?;
            let addresses: Vec<_> = addresses.iter().map(ToString::to_string).collect();
            let origin =
                config.as_ref().map_or("this machine".to_owned(), |(path, _)| format!("file {path}"));
            Some((addresses.join(","), origin))
        });
    let key_flag = call.common.api_key_file.as_ref().map(|path| path.display().to_string());
    let key_file =
        flag("--api-key-file", key_flag).or_else(|| variable("CHRONIK_ADMIN_API_KEY_FILE", None)).or_else(
            || from_context(|context| context.api_key_file.as_ref().map(|path| path.display().to_string())),
        );
    let named = context.map(|(name, _)| {
        let by_flag = call.in_use.is_some_and(|in_use| in_use.named_by_flag);
        let by_variable = environment.get("CHRONIK_CONTEXT") == Some(name);
        let origin = match (by_flag, by_variable) {
            (true, _) => "flag --context",
            (false, true) => "variable CHRONIK_CONTEXT",
            (false, false) => "contexts file",
        };
        (name.to_owned(), origin.to_owned())
    });
    let file = File::of(environment).map(|file| (file.path().display().to_string(), "default".to_owned()));
    [
        ("contexts_file", file),
        ("context", named),
        ("admin", admin),
        ("config", config),
        ("api_key_file", key_file),
    ]
    .into_iter()
    .map(|(name, found)| {
        let (value, origin) =
            found.map_or((None, "not set".to_owned()), |(value, origin)| (Some(value), origin));
        ConfigEntry { name: name.to_owned(), value, origin, secret: false }
    })
    .collect()
}

impl ScopeArgs {
    async fn alter(
        self,
        call: &Call<'_>,
        change: ChangeArgs,
        values: BTreeMap<String, Option<String>>,
    ) -> Result<Report, CommandError> {
        match self.topic {
            Some(topic) => alter(call, change, &topic, None, values).await,
            None => settings::alter(call, change, self.node, values).await,
        }
    }
}

fn names(entries: &[ConfigEntry]) -> Vec<String> {
    entries.iter().map(|entry| entry.name.clone()).collect()
}

const TABLE: [Column; 3] = [text("NAME", 0), prose("VALUE", 0), prose("ORIGIN", 0)];

fn table(entries: &[ConfigEntry], origins: bool, width: Option<u16>) -> String {
    let columns = if origins { &TABLE[..] } else { &TABLE[..2] };
    let rows = entries.iter().map(|entry| {
        let value = if entry.secret {
            "(secret)".to_owned()
        } else {
            known(entry.value.as_ref(), ToString::to_string)
        };
        let mut row = vec![entry.name.clone(), value, entry.origin.clone()];
        row.truncate(columns.len());
        row
    });
    render(columns, rows, width)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::support::table::at_each_width;

    #[test]
    fn origins_are_shown_on_request_and_secrets_never() {
        let entry = |name: &str, value: Option<&str>, origin: &str, secret| ConfigEntry {
            name: name.into(),
            value: value.map(Into::into),
            origin: origin.into(),
            secret,
        };
        let entries = [
            entry("data_dir", Some("/data"), "file /etc/chronik/node1.toml, line 3", false),
            entry("admin_api_key", None, "CHRONIK_ADMIN_API_KEY", true),
            entry("rack", None, "default", false),
        ];
        insta::assert_snapshot!("config_view", at_each_width(|width| table(&entries, false, width)));
        insta::assert_snapshot!("config_view_origin", at_each_width(|width| table(&entries, true, width)));
    }
}
