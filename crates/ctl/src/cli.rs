//! The command tree, and the way from a command line to an exit code.

use std::ffi::OsString;
use std::process::ExitCode;
use std::sync::Arc;

use chronik_common::admin::command::{
    CHRONIKCTL, CommandError, CommonArgs, Console, EXIT_CODES, Output, Report, Session, Suggestions,
    Terminal, deliver, is_local_command, supervise,
};
use chronik_config::Environment;
use chronik_util::CommandLine;
use clap::{ArgMatches, CommandFactory, FromArgMatches, Parser, Subcommand};
use clap_complete::CompleteEnv;

use crate::commands::acl::AclCommand;
use crate::commands::apply::{self, ApplyArgs, ExportArgs, FileArgs};
use crate::commands::assess::AssessArgs;
use crate::commands::audit::AuditArgs;
use crate::commands::backup::BackupCommand;
use crate::commands::cert::CertCommand;
use crate::commands::client::ClientCommand;
use crate::commands::cluster::ClusterCommand;
use crate::commands::completions::CompletionsArgs;
use crate::commands::config::ConfigCommand;
use crate::commands::context::{ContextCommand, SELECTION_HELP};
use crate::commands::debug::DebugCommand;
use crate::commands::demo::DemoArgs;
use crate::commands::doctor::{self, DoctorArgs};
use crate::commands::events::EventsArgs;
use crate::commands::group::GroupCommand;
use crate::commands::health::HealthArgs;
use crate::commands::key::KeyCommand;
use crate::commands::link::LinkCommand;
use crate::commands::node::{NodeCommand, restart_plan};
use crate::commands::partition::PartitionCommand;
use crate::commands::promote::PromoteArgs;
use crate::commands::quota::QuotaCommand;
use crate::commands::raft::RaftCommand;
use crate::commands::recover::RecoverArgs;
use crate::commands::restore::RestoreArgs;
use crate::commands::schema::SchemaCommand;
use crate::commands::top::TopArgs;
use crate::commands::topic::{self, TopicCommand};
use crate::commands::traffic::TrafficArgs;
use crate::commands::transaction::TransactionCommand;
use crate::commands::undo::UndoArgs;
use crate::commands::user::UserCommand;
use crate::commands::version::VersionArgs;
use crate::commands::why::WhyArgs;
use crate::support::call::{Call, help_end};
use crate::support::contexts::{self, Contexts, File, InUse, choose, overlay};
use crate::support::help::{self, GLOBAL_FLAGS};
use crate::support::target::Target;
use crate::support::{completion, input};

/// Inspect and manage a Chronik cluster.
#[derive(Debug, Parser)]
#[command(name = "chronikctl", version, after_help = EXIT_CODES, arg_required_else_help = true)]
#[command(mut_subcommands = help::with_global_flags)]
pub struct Cli {
    /// Context to use, instead of the current one
    #[arg(long, global = true, value_name = "NAME", help_heading = GLOBAL_FLAGS, add = completion::contexts())]
    pub context: Option<String>,

    /// What to do.
    #[command(subcommand)]
    pub command: Command,
}

/// A command of `chronikctl`.
#[derive(Debug, Clone, Subcommand)]
pub enum Command {
    /// Those that `chronik-server cluster` has too.
    #[command(flatten)]
    Cluster(ClusterCommand),
    /// Show whether the cluster is healthy, and if not, what is wrong and what to do
    Health(HealthArgs),
    /// Watch the whole cluster on a live dashboard
    Top(TopArgs),
    /// Start three local nodes, kill some, and verify that no records are lost
    Demo(DemoArgs),
    /// List, describe, add, remove, drain and undrain nodes; check whether one can be stopped
    #[command(subcommand)]
    Node(NodeCommand),
    /// Print the order and commands for a rolling restart; nothing is restarted
    #[command(after_help = help_end(&["restart-plan", "restart-plan -o name"]))]
    RestartPlan,
    /// List, describe, create, alter and delete topics; read, search and write their records
    #[command(subcommand)]
    Topic(TopicCommand),
    /// List and describe partitions, transfer their leadership, move their replicas
    #[command(subcommand)]
    Partition(PartitionCommand),
    /// List, describe, reset and delete consumer groups
    #[command(subcommand)]
    Group(GroupCommand),
    /// List, compare, check, register and delete schemas; find them in records
    #[command(subcommand)]
    Schema(SchemaCommand),
    /// List the connections of Kafka clients
    #[command(subcommand)]
    Client(ClientCommand),
    /// Show the bytes written, read and stored by topic or principal, and the traffic between racks
    Traffic(TrafficArgs),
    /// List unfinished transactions, and abort one
    #[command(subcommand)]
    Transaction(TransactionCommand),
    /// List and describe Raft groups, and the lag of their followers
    #[command(subcommand)]
    Raft(RaftCommand),
    /// Recover partitions that have permanently lost a majority of their replicas
    Recover(RecoverArgs),
    /// Show, list and verify backups in the object store
    #[command(subcommand)]
    Backup(BackupCommand),
    /// Restore topics from the archive: one alongside existing topics, or all topics of a lost cluster
    Restore(RestoreArgs),
    /// Promote a standby cluster so that it accepts writes
    Promote(PromoteArgs),
    /// Copy topics from another Kafka-compatible cluster with their offsets; verify and promote them
    #[command(subcommand)]
    Link(LinkCommand),
    /// Show cluster events
    Events(EventsArgs),
    /// Show the audit log: who requested each change, and the result
    Audit(AuditArgs),
    /// Revert an audited change of settings, ACLs, quotas, schemas or group offsets
    ///
    /// Exits with 10 if records or partitions are not as they were before the change, or if that is unknown.
    Undo(UndoArgs),
    /// Show the history of a topic, partition, node or group, with causes
    Why(WhyArgs),
    /// List, create and revoke API keys
    #[command(subcommand)]
    Key(KeyCommand),
    /// List, create and delete users, and change their passwords
    #[command(subcommand)]
    User(UserCommand),
    /// List, set and delete client quotas
    #[command(subcommand)]
    Quota(QuotaCommand),
    /// List, create and delete ACLs for Kafka clients
    #[command(subcommand)]
    Acl(AclCommand),
    /// Print the topics, schemas, users, ACLs, quotas and group settings as a YAML or TOML file
    Export(ExportArgs),
    /// Compare files with the cluster; exit with 10 if they differ
    #[command(after_help = help_end(&["diff -f cluster.yaml", "diff -f teams/payments --prune -o json"]))]
    Diff(FileArgs),
    /// Change topics, schemas, users, ACLs, quotas and group settings to match files
    Apply(ApplyArgs),
    /// Create and renew certificates for nodes and clients
    #[command(subcommand)]
    Cert(CertCommand),
    /// Create the files of a secure cluster; show and change node and topic settings
    #[command(subcommand)]
    Config(ConfigCommand),
    /// Save connection settings for clusters, and switch between them
    #[command(subcommand, after_help = SELECTION_HELP)]
    Context(ContextCommand),
    /// Check configuration, ports, peers, versions, clocks, disks and traffic, and suggest fixes
    Doctor(DoctorArgs),
    /// Collect diagnostics from the nodes
    #[command(subcommand)]
    Debug(DebugCommand),
    /// Check a running Kafka cluster for compatibility with Chronik
    Assess(AssessArgs),
    /// Print a completion script for a shell
    ///
    /// The script calls chronikctl, which must be in PATH. It also completes the names of topics, groups,
    /// nodes, partitions and operations, which it fetches from the cluster.
    Completions(CompletionsArgs),
    /// Print the version of this program
    Version(VersionArgs),
}

/// The commands by subject, in the order of `--help`.
const SUBJECTS: &[(&str, &[&str])] = &[
    (
        "Monitoring",
        &["status", "health", "top", "doctor", "events", "audit", "why", "traffic", "raft", "debug"],
    ),
    ("Topic and client", &["topic", "partition", "group", "schema", "client", "transaction"]),
    ("Node", &["node", "add-node", "remove-node", "rebalance", "operation", "restart-plan"]),
    ("Configuration", &["config", "export", "diff", "apply", "undo"]),
    ("Security", &["user", "acl", "quota", "key", "cert"]),
    ("Backup and recovery", &["backup", "restore", "promote", "recover"]),
    ("Migration", &["assess", "link"]),
    ("Local", &["demo", "context", "completions", "version", "help"]),
];

/// Returns the command tree, with its help grouped by subject.
pub fn command() -> clap::Command {
    help::with_subjects(Cli::command(), SUBJECTS)
}

/// Responds to a shell that requests candidates through the variable `COMPLETE`, and then ends the process.
pub fn complete_if_requested() {
    CompleteEnv::with_factory(|| completion::with_all_candidates(command())).complete();
}

/// Runs a command line and prints the result: data goes to standard output, errors go to standard error, and the exit
/// code tells the kind of failure. `commit` is the one that the program was built from.
pub fn run(arguments: Vec<OsString>, environment: Environment, commit: &str) -> ExitCode {
    match tokio::runtime::Builder::new_current_thread().enable_all().build() {
        Ok(runtime) => runtime.block_on(parse_and_run(arguments, environment, commit)),
        Err(error) => {
            eprintln!("{CHRONIKCTL}: cannot start the async runtime: {error}");
            ExitCode::from(1)
        }
    }
}

async fn parse_and_run(arguments: Vec<OsString>, environment: Environment, commit: &str) -> ExitCode {
    let matches = command().get_matches_from(topic::as_kafka_sets(help::with_global_flags_last(arguments)));
    let common = common_args(&matches);
    let output = common.output;
    let terminal = Terminal::of_process();
    let report_conversions =
        || input::conversions(innermost(&matches)).iter().for_each(|line| terminal.note(line));
    // Scripts parse standard error after a failure, so it must then hold nothing but the error.
    let has_structured_errors = output.is_structured();
    if !has_structured_errors {
        report_conversions();
    }
    let result = match Cli::from_arg_matches(&matches) {
        Ok(cli) => {
            let command = cli.execute(common, is_local(&matches), environment, &terminal, commit);
            supervise(&terminal, Box::pin(command)).await
        }
        Err(error) => error.exit(),
    };
    if has_structured_errors && result.is_ok() {
        report_conversions();
    }
    deliver(CHRONIKCTL, result, output, &terminal)
}

fn innermost(matches: &ArgMatches) -> &ArgMatches {
    matches.subcommand().map_or(matches, |(_, below)| innermost(below))
}

/// Whether the command calls no cluster.
fn is_local(matches: &ArgMatches) -> bool {
    matches.subcommand().is_some_and(|(name, below)| is_local_command(name, below.subcommand_name()))
}

/// Returns the global flags. A local command has at most an output format, whatever its other flags are called.
fn common_args(matches: &ArgMatches) -> CommonArgs {
    let leaf = innermost(matches);
    if is_local(matches) {
        let output = leaf.try_get_one::<Output>("output").ok().flatten().copied().unwrap_or_default();
        return CommonArgs { output, ..CommonArgs::default() };
    }
    CommonArgs::from_arg_matches(leaf).unwrap_or_else(|error| error.exit())
}

/// Returns how suggested commands get these flags. The command tree is built only if there are any.
fn suggestions(leading: CommandLine, trailing: CommandLine) -> Suggestions {
    let has_flags = [&leading, &trailing].into_iter().any(|flags| *flags != CommandLine::default());
    Suggestions { leading, trailing, commands: has_flags.then(|| Arc::new(Cli::command())) }
}

impl Cli {
    async fn execute(
        self,
        common: CommonArgs,
        is_local: bool,
        environment: Environment,
        terminal: &Terminal,
        commit: &str,
    ) -> Result<Report, CommandError> {
        let nodes_are_named = !common.admin.is_empty() || common.config.is_some();
        // The local commands must work with a broken context too, because one of them repairs it.
        let in_use = if is_local { None } else { self.context_in_use(nodes_are_named, &environment)? };
        let environment = match (&in_use, &self.context) {
            (Some(in_use), _) => overlay(environment, in_use)?,
            // `context login` and `context logout` choose their context themselves.
            (None, Some(name)) => environment.without("CHRONIK_CONTEXT").or("CHRONIK_CONTEXT", name),
            (None, None) => environment,
        };
        let program = contexts::program(in_use.as_ref());
        let session = Session { program: &program, environment: &environment, console: terminal };
        let flags = if nodes_are_named { common.as_typed() } else { CommandLine::default() };
        let suggestions = suggestions(contexts::flag(in_use.as_ref()), flags);
        // These print text that users have written, such as the reason of a change.
        let is_verbatim = matches!(self.command, Command::Audit(_) | Command::Why(_) | Command::Export(_));
        terminal.address(suggestions.clone(), common.output, is_verbatim);
        let target = Target::new(suggestions);
        let call = Call { session: &session, in_use: in_use.as_ref(), common, target };
        let result = self.command.execute(&call, commit).await;
        if result.is_ok() {
            call.target.announce(terminal);
        }
        result
    }

    fn context_in_use(
        &self,
        nodes_are_named: bool,
        environment: &Environment,
    ) -> Result<Option<InUse>, CommandError> {
        let contexts = match File::of(environment) {
            Some(file) => file.read()?,
            None => Contexts::default(),
        };
        let named = nodes_are_named
            || environment.get("CHRONIK_ADMIN_URL").is_some()
            || environment.get("CHRONIK_CONFIG").is_some();
        choose(&contexts, self.context.as_deref(), environment.get("CHRONIK_CONTEXT"), named)
    }
}

impl Command {
    async fn execute(self, call: &Call<'_>, commit: &str) -> Result<Report, CommandError> {
        match self {
            Self::Cluster(command) => command.run(call).await,
            Self::Health(args) => args.run(call).await,
            Self::Top(args) => args.run(call).await,
            Self::Demo(args) => args.run(call).await,
            Self::Node(command) => command.run(call).await,
            Self::RestartPlan => restart_plan::run(call).await,
            Self::Topic(command) => command.run(call).await,
            Self::Partition(command) => command.run(call).await,
            Self::Group(command) => command.run(call).await,
            Self::Schema(command) => command.run(call).await,
            Self::Client(command) => command.run(call).await,
            Self::Transaction(command) => command.run(call).await,
            Self::Raft(command) => command.run(call).await,
            Self::Recover(args) => args.run(call).await,
            Self::Backup(command) => command.run(call).await,
            Self::Restore(args) => args.run(call).await,
            Self::Promote(args) => args.run(call).await,
            Self::Link(command) => command.run(call).await,
            Self::Events(args) => args.run(call).await,
            Self::Audit(args) => args.run(call).await,
            Self::Undo(args) => args.run(call).await,
            Self::Why(args) => args.run(call).await,
            Self::Key(command) => command.run(call).await,
            Self::User(command) => command.run(call).await,
            Self::Quota(command) => command.run(call).await,
            Self::Acl(command) => command.run(call).await,
            Self::Export(args) => args.run(call).await,
            Self::Diff(source) => apply::diff(call, &source).await,
            Self::Apply(args) => args.run(call).await,
            Self::Cert(command) => command.run(call),
            Self::Config(command) => command.run(call).await,
            Self::Context(command) => command.run(call).await,
            Self::Traffic(args) => args.run(call).await,
            Self::Doctor(args) => doctor::run(call, args).await,
            Self::Debug(command) => command.run(call).await,
            Self::Assess(args) => args.run(call).await,
            Self::Completions(args) => Ok(args.run()),
            Self::Version(args) => Ok(args.run(commit)),
        }
    }
}
