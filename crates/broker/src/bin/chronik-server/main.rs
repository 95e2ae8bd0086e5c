//! `chronik-server`: the broker's command line.

mod development;
mod logging;
mod probe;
mod rejoin;

use std::io::ErrorKind;
use std::num::NonZeroUsize;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use chronik_broker::{Host, IS_OPTIMISED, MarkAction, Mistake, Resources, SnapshotUse, StartError};
use chronik_common::admin::command::ClusterCommand;
use chronik_config::{CLUSTER_CONFIG_FILE, ConfigError, Environment, Flags, NodeConfig, load, settings};
use chronik_util::blocking;
use chronik_util::retry::Backoff;
use clap::{Args, Parser, Subcommand};
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;
use tracing::{error, info, warn};

use crate::development::{Development, Format};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// The commit that this program was built from.
const COMMIT: &str = match option_env!("CHRONIK_BUILD_COMMIT") {
    Some(commit) => commit,
    None => {
        git_version::git_version!(args = ["--always", "--abbrev=40", "--exclude=*"], fallback = "unknown")
    }
};

const UNOPTIMISED: &str = "this build is unoptimised, and therefore slow: before you measure or deploy, run `cargo build --release`";

/// Exit code of a node that must not start with its configuration.
const INVALID_CONFIGURATION: u8 = 2;
/// Exit code of a node that was removed from its cluster or replaced: a supervisor need not start it again.
const RETIRED: u8 = 3;
/// The exit code of a check that cannot tell whether the node will work.
const UNCERTAIN: u8 = 10;

/// A Kafka-compatible streaming broker, clustered by Raft.
#[derive(Parser)]
#[command(name = "chronik-server", version, arg_required_else_help = true)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Start this node. Without any configuration: a standalone node on localhost:9092.
    Start(StartOptions),
    /// Start a cluster node from /etc/chronik/chronik.toml, or inspect or change a running cluster.
    Cluster {
        #[command(subcommand)]
        command: Option<ClusterCommand>,
    },
    /// Recover from this node's copy of the metadata after most nodes were permanently lost. The node must be stopped.
    ///
    /// Run it as the user that the node runs as, with the node's configuration.
    RecoverMetadata(RecoverArgs),
    /// Roll the cluster back: declare that the disks of all nodes were restored from snapshots.
    ///
    /// Run it on every node while that node is stopped, as its user and with its configuration. Then start the nodes.
    MarkRestored(RollbackArgs),
    /// Make a new cluster of copies of another cluster's disks.
    ///
    /// Run it on every copy before it starts, as the node's user and with the clone's addresses in the configuration.
    MarkCloned(MarkArgs),
    /// Exit with 0 if the node is ready, and with 1 if not. The node needs a `probe_port`.
    Probe(StartArgs),
    /// Print the version.
    Version {
        /// Print the commit that this program was built from instead.
        #[arg(long)]
        commit: bool,
    },
}

#[derive(Args)]
struct StartOptions {
    /// Run a node for a laptop or a test: on 127.0.0.1, with the schema registry, and in a temporary directory unless --data-dir names one.
    #[arg(long, conflicts_with_all = ["config", "node_id", "bind", "advertise", "check"])]
    dev: bool,
    /// With --dev: the Kafka port, or 0 for a free one. The other ports are then free ones, instead of 10001 and 8081.
    #[arg(long, requires = "dev")]
    port: Option<u16>,
    /// With --dev: the format in which the node prints its addresses once it is ready.
    #[arg(short, long, requires = "dev", value_enum, ignore_case = true, value_name = "FORMAT")]
    output: Option<Format>,
    /// Check the configuration, the certificates, the host and the data directory, and exit with 2 at a mistake. Nothing is started.
    #[arg(long)]
    check: bool,
    #[command(flatten)]
    node: StartArgs,
}

#[derive(Args)]
struct RecoverArgs {
    /// Nodes whose disks are permanently lost; they are removed from the cluster, and must never start with those disks again.
    #[arg(long, value_name = "IDS", value_delimiter = ',')]
    lost: Vec<i32>,
    /// Continue without the lost nodes. Without this flag, the command only describes this node's copy.
    #[arg(long)]
    accept_loss: bool,
    #[command(flatten)]
    node: StartArgs,
}

#[derive(Args)]
struct RollbackArgs {
    /// Do not repeat the later revocations and erasures that the archive records.
    #[arg(long, conflicts_with = "cancel")]
    ignore_archive: bool,
    #[command(flatten)]
    mark: MarkArgs,
}

#[derive(Args)]
struct MarkArgs {
    /// Nodes that have no snapshot; the others continue without them.
    #[arg(long, value_name = "IDS", value_delimiter = ',')]
    lost: Vec<i32>,
    /// Continue without everything that came after the snapshots. Without this flag, the command is a preview.
    #[arg(long)]
    accept_loss: bool,
    /// Remove the mark from this node.
    #[arg(long, conflicts_with_all = ["accept_loss", "lost"])]
    cancel: bool,
    #[command(flatten)]
    node: StartArgs,
}

#[derive(Args, Default)]
struct StartArgs {
    /// The configuration file (TOML).
    #[arg(short, long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// This node's data directory.
    #[arg(long, value_name = "DIR")]
    data_dir: Option<PathBuf>,
    /// This node's id.
    #[arg(long, value_name = "ID")]
    node_id: Option<i32>,
    /// The host, or host:port for Kafka clients, to listen on.
    #[arg(long, value_name = "ADDRESS")]
    bind: Option<String>,
    /// The host, or host:port for Kafka clients, to advertise.
    #[arg(long, value_name = "ADDRESS")]
    advertise: Option<String>,
}

fn main() -> ExitCode {
    // Raft groups preallocate queues of megabytes that they hardly touch, and a huge page would make all of that
    // resident.
    chronik_wal::disk::disable_huge_pages();
    let command = match Cli::try_parse() {
        Ok(cli) => cli.command,
        Err(error) if error.kind() == clap::error::ErrorKind::DisplayVersion => {
            Command::Version { commit: false }
        }
        Err(error) => error.exit(),
    };
    match command {
        Command::Version { commit: true } => {
            println!("{COMMIT}");
            ExitCode::SUCCESS
        }
        Command::Version { commit: false } => {
            println!("chronik-server {}", env!("CARGO_PKG_VERSION"));
            if !IS_OPTIMISED {
                // Scripts parse the standard output.
                eprintln!("warning: {UNOPTIMISED}");
            }
            ExitCode::SUCCESS
        }
        Command::Start(options) if options.dev => start_development(options),
        Command::Start(options) if options.check => block_on(Some(NonZeroUsize::MIN), check(options.node)),
        Command::Start(options) => start(options.node, None),
        Command::Probe(args) => {
            let ready = args.load(None).map_err(Into::into).and_then(|config| probe::check(&config));
            ready.map_or_else(|reason| fail(1, &reason.to_string()), |()| ExitCode::SUCCESS)
        }
        Command::RecoverMetadata(args) => block_on(None, recover_metadata(args)),
        Command::MarkRestored(args) => {
            block_on(None, async { mark(args.mark, SnapshotUse::Rollback, args.ignore_archive) })
        }
        Command::MarkCloned(args) => block_on(None, async { mark(args, SnapshotUse::Clone, false) }),
        Command::Cluster { command: None } => start(StartArgs::default(), Some(CLUSTER_CONFIG_FILE.into())),
        Command::Cluster { command: Some(command) } => {
            block_on(None, command.run("chronik-server cluster", &Environment::of_process()))
        }
    }
}

/// Runs `task` on the main runtime, which has this many worker threads, or else one per core.
fn block_on(threads: Option<NonZeroUsize>, task: impl Future<Output = ExitCode>) -> ExitCode {
    let mut builder = tokio::runtime::Builder::new_multi_thread();
    if let Some(threads) = threads {
        builder.worker_threads(threads.get());
    }
    match blocking::configure(&mut builder, Resources::blocking_threads()).enable_all().build() {
        Ok(runtime) => {
            let code = runtime.block_on(task);
            // A name lookup cannot be cancelled, and may wait for a name server for many seconds.
            runtime.shutdown_timeout(Duration::from_secs(1));
            code
        }
        Err(e) => fail(1, &format!("cannot start the runtime: {e}")),
    }
}

fn fail(code: u8, message: &str) -> ExitCode {
    eprintln!("error: {message}");
    ExitCode::from(code)
}

fn start(args: StartArgs, default_config: Option<PathBuf>) -> ExitCode {
    if let Some(path) = Environment::of_process().get("CHRONIK_ADVERTISE_FILE") {
        let code = block_on(Some(NonZeroUsize::MIN), wait_for_address(path));
        if code != ExitCode::SUCCESS {
            return code;
        }
    }
    let config = match args.load(default_config) {
        Ok(config) => config,
        Err(e) => return fail(e.exit_code(), &e.to_string()),
    };
    // Nothing has been written yet, so the previous version still starts after these errors.
    let errors = start_errors(&config);
    if errors.is_empty() {
        block_on(config.threads, serve(config, None))
    } else {
        fail(INVALID_CONFIGURATION, &errors.join("\nerror: "))
    }
}

fn start_errors(config: &NodeConfig) -> Vec<String> {
    let mut errors: Vec<String> = config.start_errors().iter().map(ToString::to_string).collect();
    if let Some(file) = config.get(&settings::LINK_CREDENTIALS_FILE) {
        errors.extend(
            chronik_link::credentials::check_permissions(file.as_ref()).err().map(|error| error.to_string()),
        );
    }
    errors.extend(development::reject_directory(&config.data_dir));
    errors
}

fn start_development(options: StartOptions) -> ExitCode {
    match Development::prepare(options.node.data_dir, options.port, options.output.unwrap_or_default()) {
        Ok((development, config)) => block_on(config.threads, serve(config, Some(&development))),
        Err(error) => fail(INVALID_CONFIGURATION, &format!("{error:#}")),
    }
}

async fn check(args: StartArgs) -> ExitCode {
    let config = match args.load(None) {
        Ok(config) => config,
        Err(e) => return fail(e.exit_code(), &e.to_string()),
    };
    let mut errors = start_errors(&config);
    let open_ports = config.open_ports().into_iter().map(|port| format!("open to other hosts: {port}"));
    let mut warnings: Vec<String> = config.warnings().map(str::to_owned).chain(open_ports).collect();
    let mut is_uncertain = false;
    for mistake in chronik_broker::check_files(&config).await {
        is_uncertain |= matches!(mistake, Mistake::Uncertain(_));
        match mistake {
            Mistake::Error(text) => errors.push(text),
            Mistake::Uncertain(text) | Mistake::Warning(text) => warnings.push(text),
        }
    }
    for warning in &warnings {
        eprintln!("warning: {warning}");
    }
    if !errors.is_empty() {
        return fail(INVALID_CONFIGURATION, &errors.join("\nerror: "));
    }
    let NodeConfig { node_id, advertise, data_dir, .. } = &config;
    if is_uncertain {
        println!("It is unknown whether node {node_id} can work with these files on this machine.");
        return ExitCode::from(UNCERTAIN);
    }
    println!(
        "The files of node {node_id} are valid. It serves clients at {}, and keeps its data in {}.",
        advertise.kafka,
        data_dir.display()
    );
    ExitCode::SUCCESS
}

/// Waits until the file has content. The port that a container publishes may be known only after it has started.
async fn wait_for_address(path: &str) -> ExitCode {
    let _exit = exit_when(termination(None));
    let is_pending =
        || std::fs::metadata(path).map_or_else(|e| e.kind() == ErrorKind::NotFound, |file| file.len() == 0);
    if is_pending() {
        eprintln!("waiting for the advertised address in {path}");
    }
    Backoff::POLL.until(|| !is_pending()).await;
    ExitCode::SUCCESS
}

impl StartArgs {
    fn load(self, default_config: Option<PathBuf>) -> Result<NodeConfig, ConfigError> {
        let Self { config, data_dir, node_id, bind, advertise } = self;
        let flags = Flags { config, default_config, data_dir, node_id, bind, advertise };
        load(&flags, &Environment::of_process())
    }
}

async fn recover_metadata(args: RecoverArgs) -> ExitCode {
    let config = match args.node.load(None) {
        Ok(config) => config,
        Err(e) => return fail(e.exit_code(), &e.to_string()),
    };
    match chronik_broker::recover_metadata(&config, &args.lost, args.accept_loss).await {
        Ok(summary) => {
            print!("{summary}");
            ExitCode::SUCCESS
        }
        Err(e) => fail(1, &e.to_string()),
    }
}

fn mark(args: MarkArgs, purpose: SnapshotUse, ignores_archive: bool) -> ExitCode {
    let config = match args.node.load(None) {
        Ok(config) => config,
        Err(e) => return fail(e.exit_code(), &e.to_string()),
    };
    let action = match (args.cancel, args.accept_loss) {
        (true, _) => MarkAction::Cancel,
        (false, true) => MarkAction::Mark,
        (false, false) => MarkAction::Preview,
    };
    let host = Host::real(NonZeroUsize::MIN).map_err(Into::into);
    match host.and_then(|host| {
        chronik_broker::mark_snapshot(&config, &host, purpose, &args.lost, ignores_archive, action)
    }) {
        Ok(summary) => {
            print!("{summary}");
            ExitCode::SUCCESS
        }
        Err(e) => fail(1, &e.to_string()),
    }
}

async fn serve(config: NodeConfig, development: Option<&Development>) -> ExitCode {
    // A node with a temporary directory must always return, so that the directory is deleted.
    let is_temporary = development.is_some_and(Development::is_temporary);
    let terminated = termination(is_temporary.then(SignalKind::hangup));
    let exit = (!is_temporary).then(|| exit_when(terminated.clone()));
    let (last_lines, log_filter) = logging::begin(&config);
    chronik_util::panics::watch(logging::log_panic);
    chronik_util::invariants::report_to(|violation| error!("please report this bug: {violation}"));
    let threads = config.thread_count();
    info!(node = config.node_id, threads, data_dir = %config.data_dir.display(), commit = %COMMIT, "chronik-server {}", env!("CARGO_PKG_VERSION"));
    if !IS_OPTIMISED {
        warn!("{UNOPTIMISED}");
    }
    for port in config.open_ports() {
        info!(
            "open to other hosts: {port}; if that is intended, set insecure = true; else see security.md in the guide"
        );
    }
    for warning in config.warnings() {
        warn!("{warning}");
    }
    if config.get(&settings::MAINTENANCE_NODE) == config.node_id {
        warn!("maintenance_node names this node, so it neither opens its data nor serves");
        return std::future::pending().await;
    }
    match chronik_broker::check_first_start(&config).await {
        // The exit code lets a supervisor try again, because DNS may be out of date.
        Some(Mistake::Error(text)) => {
            error!("cannot start: {text}");
            return ExitCode::FAILURE;
        }
        Some(Mistake::Uncertain(text) | Mistake::Warning(text)) => warn!("{text}"),
        None => {}
    }
    match rejoin::complete(&config.data_dir, outer_segment_dir(&config).as_deref()) {
        Ok(folders) => {
            for folder in folders {
                warn!(
                            folder = %folder.display(),
                            "joining as a new node; the removed node's data stays in this folder until you delete it"
                );
            }
        }
        Err(e) => {
            error!("cannot set the removed node's data in {} aside: {e}", config.data_dir.display());
            return ExitCode::FAILURE;
        }
    }
    chronik_util::clock::become_node();
    let start = async { chronik_broker::start(config.clone(), Host::real(threads)?, last_lines).await };
    let running = match start.await {
        Ok(running) => running,
        Err(e @ StartError::LostWrites(_)) => return restart(&e),
        Err(e) => {
            let is_port_taken = development.is_some() && matches!(e, StartError::Bind { .. });
            error!(
                "cannot start: {e}{}",
                if is_port_taken { "; with --port 0, the node picks free ports" } else { "" }
            );
            return if matches!(e, StartError::Retired(_)) {
                exit_as_removed(&config)
            } else {
                ExitCode::FAILURE
            };
        }
    };
    if let Some(instance) = config.get(&settings::INSTANCE_ID)
        && let Err(e) = rejoin::record_instance(&config.data_dir, &instance)
    {
        warn!("cannot store instance_id; after a removal, a restart may join again: {e}");
    }
    drop(exit);
    let _log_filter = AbortOnDropHandle::new(tokio::spawn(log_filter.follow(running.config())));
    let _allocator = AbortOnDropHandle::new(tokio::spawn(return_freed_memory()));
    if let Some(development) = development {
        let is_ready =
            Backoff::fixed(Duration::from_millis(1)).until(|| running.node.ports.readiness.get().ok);
        if terminated.run_until_cancelled(is_ready).await.is_some() {
            development.announce(&config);
        }
    }
    let code = tokio::select! {
        () = terminated.cancelled() => {
            info!("stopping");
            ExitCode::SUCCESS
        }
        reason = running.retirement() => {
            error!("stopping: {reason}");
            ExitCode::SUCCESS
        }
        loss = running.loss() => return restart(&loss),
        // The exit code makes the supervisor, such as systemd, start the node again.
        why = running.failure() => {
            error!("stopping; the node must be restarted: {why}");
            ExitCode::FAILURE
        }
    };
    running.stop().await;
    code
}

/// Replaces this process by a new one if a loss of writes is recorded, so that the node is rebuilt even without a
/// supervisor. Returns the exit code otherwise.
fn restart(cause: &StartError) -> ExitCode {
    if matches!(cause, StartError::LostWrites(_)) {
        error!("restarting: {cause}");
        let execute = |program| std::process::Command::new(program).args(std::env::args_os().skip(1)).exec();
        let error = std::env::current_exe().map_or_else(|error| error, execute);
        error!("cannot restart; start the node again: {error}");
    } else {
        error!("stopping: this node has lost acknowledged writes, and cannot record that: {cause}");
    }
    ExitCode::FAILURE
}

/// The directory of the segments, if it is outside the data directory.
fn outer_segment_dir(config: &NodeConfig) -> Option<PathBuf> {
    config.get(&settings::SEGMENT_DIR).map(PathBuf::from).filter(|dir| !dir.starts_with(&config.data_dir))
}

/// Returns the exit code of a node that was started on the data directory of a removed node.
fn exit_as_removed(config: &NodeConfig) -> ExitCode {
    if config.get(&settings::REJOIN_AFTER_REMOVAL) {
        let instance = config.get(&settings::INSTANCE_ID);
        match rejoin::request(
            &config.data_dir,
            &config.wal_dir,
            outer_segment_dir(config).as_deref(),
            instance.as_deref(),
        ) {
            Ok(true) => {
                warn!(
                    "rejoin_after_removal is set: the next start sets the data aside and joins as a new node"
                );
                return ExitCode::FAILURE;
            }
            Ok(false) => info!("this instance was removed; only one with another instance_id joins again"),
            Err(e) => error!("rejoin_after_removal failed in {}: {e}", config.data_dir.display()),
        }
    }
    RETIRED.into()
}

/// Returns a token that SIGTERM, SIGINT or the further signal cancels. The handlers are installed at once, because the kernel discards
/// these signals for process 1 of a container while it has none.
fn termination(further: Option<SignalKind>) -> CancellationToken {
    let token = CancellationToken::new();
    for mut signal in
        [SignalKind::terminate(), SignalKind::interrupt()].into_iter().chain(further).flat_map(signal)
    {
        let token = token.clone();
        tokio::spawn(async move {
            if signal.recv().await.is_some() {
                token.cancel();
            }
        });
    }
    token
}

/// mimalloc returns freed memory to the kernel only after thousands of further allocations, which an idle node does not make.
async fn return_freed_memory() {
    let mut interval = Backoff::fixed(Duration::from_secs(2));
    loop {
        interval.pause().await;
        mimalloc::collect(false);
    }
}

/// Ends the process when the token is cancelled, until the handle is dropped. A starting node has no clients, and
/// may be busy with its WAL for longer than a supervisor waits.
fn exit_when(terminated: CancellationToken) -> AbortOnDropHandle<()> {
    AbortOnDropHandle::new(tokio::spawn(async move {
        terminated.cancelled().await;
        std::process::exit(0);
    }))
}
