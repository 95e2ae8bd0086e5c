//! Whole clusters in one process: real nodes on simulated disks and a simulated network, in virtual time, with faults.
//!
//! A run follows from its seed alone: the same seed gives the same trace, to the byte. Each node is the code
//! that `chronik-server` runs, from the Kafka adapter inwards; only sockets, disks, clocks and random numbers
//! are simulated.
//!
//! - [`cluster`]: the machines and their time; [`machine`]: a disk, a clock and a process; [`network`]: what is between them.
//! - [`run`]: a run from its beginning to its judgement.
//! - [`clients`]: what clients do, and the history that they write. [`nemesis`]: what breaks. [`judge`]: what must hold.
//! - [`liveness`]: lasting faults of one node, during which the others must serve; [`drive`]: the speed of a disk.
//! - [`health`]: compares the reported health with the outcome of client operations.
//! - [`slow_nodes`]: a run that checks when slow nodes lose and regain their leaderships.
//! - [`pressure`]: a run that checks latency, elections and round trips with finite [`resources`].
//! - [`groups`]: a run that checks the readers and positions of steered consumer groups.
//! - [`shares`]: a run that checks the deliveries and acknowledgements of share groups.
//! - [`repair`]: runs in which the cluster must repair itself, and survive the loss of a rack.
//! - [`ambush`]: faults in the middle of each step of a transaction.
//! - [`archive`]: a run of a cluster and its standby; [`store`]: their object store; [`link`]: a cluster link in
//!   place of the standby.
//! - [`histories`]: a run that rolls back and clones whole clusters from [`snapshots`].
//! - [`expiry`]: a run that checks when the records of slow topics, and their bytes, disappear; [`clocks`]: its
//!   wrong clocks and idle days.
//! - [`verdicts`]: a run that checks a link's verdicts against [`kafka_model`], a source with Kafka's faults.
//! - [`sweep`]: each kind of [`damage`] to each kind of file.
//! - [`admin`]: each operation of the admin API during changes of leader, and with a node down.
//! - [`errors`]: the errors that a node may log.
//! - [`system`]: the clock and the random numbers of everything else in this process.

#![allow(clippy::expect_used, clippy::panic, reason = "whoever simulates wants to know at once")]

mod admin;
mod ambush;
mod archive;
mod clients;
mod clocks;
mod cluster;
mod damage;
mod dns;
mod drive;
mod errors;
mod expiry;
mod groups;
mod health;
mod histories;
mod judge;
mod kafka_model;
mod link;
mod liveness;
mod machine;
mod nemesis;
mod network;
mod pressure;
mod repair;
mod resources;
mod run;
mod shares;
mod slow_nodes;
mod snapshots;
mod store;
mod sweep;
mod system;
mod trace;
mod verdicts;

use std::fs::File;
use std::panic;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use clap::Parser;
use tracing_subscriber::Layer;
use tracing_subscriber::filter::LevelFilter;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;

use run::{Plan, run};
use trace::Trace;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// The longest time that one step of a simulation, or its judgement, may take.
const PATIENCE: Duration = Duration::from_mins(1);

/// Whether anything has panicked. A node would continue without the task that did.
static HAS_PANICKED: AtomicBool = AtomicBool::new(false);

/// Runs a cluster in virtual time, injects faults, and checks the responses that its clients got
#[derive(Parser)]
#[command(version)]
#[expect(clippy::struct_excessive_bools, reason = "they are flags")]
struct Args {
    /// The random seed, which determines the whole run
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// How long the cluster runs with random faults, in virtual minutes
    #[arg(long, default_value_t = 10)]
    minutes: u64,
    /// The initial number of nodes
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(i32).range(3..=7))]
    nodes: i32,
    /// The average time between two faults, in virtual seconds; 0 disables faults
    #[arg(long, default_value_t = 20)]
    faults_every: u64,
    /// The number of lasting faults of one node that follow, during which every operation must complete in time
    #[arg(long, default_value_t = 4)]
    liveness_rounds: usize,
    /// The number of rolling restarts and faults that follow, during which health must agree with the clients
    #[arg(long, default_value_t = 0, conflicts_with_all = ["archive", "link"])]
    health_rounds: usize,
    /// In a run without another mode, replace most faults with this one, such as corrupt-messages
    #[arg(long, value_name = "FAULT", hide_possible_values = true)]
    #[arg(conflicts_with_all = ["archive", "link", "expiry", "shares", "repair", "racks", "slow_nodes", "pressure", "groups", "sweep", "admin", "histories", "verdicts"])]
    favour: Option<nemesis::Fault>,
    /// In the end, lose two disks at once: more than the cluster promises to survive
    #[arg(long)]
    beyond: bool,
    /// At first, let each step of a transaction meet each failure, however many minutes that takes
    #[arg(long)]
    ambush: bool,
    /// Steer groups of members that behave like the Java client and librdkafka, and check their readers and positions
    #[arg(long, conflicts_with_all = ["beyond", "ambush", "archive", "link", "expiry"])]
    groups: bool,
    /// Let nodes fail, flap, slow down and fill up, and check the automatic repairs
    #[arg(long, conflicts_with_all = ["beyond", "ambush", "archive", "link", "expiry", "groups", "verdicts", "shares", "nodes"])]
    repair: bool,
    /// Take 3 to 30 nodes in racks through a random history, check their fault tolerance, and stop racks
    #[arg(long, conflicts_with_all = ["beyond", "ambush", "archive", "link", "expiry", "groups", "verdicts", "shares", "nodes", "repair", "slow_nodes", "sweep", "admin"])]
    racks: bool,
    /// Slow down disks and networks, and check when nodes lose and regain their leaderships
    #[arg(long, conflicts_with_all = ["beyond", "ambush", "archive", "link", "expiry", "groups", "verdicts", "repair", "shares", "health_rounds"])]
    slow_nodes: bool,
    /// Load finite links and disks, and check latency, elections, copied bytes and round trips
    #[arg(long, conflicts_with_all = ["beyond", "ambush", "archive", "link", "expiry", "groups", "verdicts", "repair", "shares", "slow_nodes", "sweep", "admin", "racks", "nodes"])]
    pressure: bool,
    /// Cause the random faults with finite links and disks, and omit the liveness rounds
    #[arg(long, conflicts_with_all = ["archive", "link", "expiry", "groups", "verdicts", "repair", "shares", "slow_nodes", "sweep", "admin", "racks", "pressure", "liveness_rounds"])]
    finite: bool,
    /// Run a cluster and its standby with an object store, and check restores and promotions
    #[arg(long, conflicts_with_all = ["beyond", "ambush"])]
    archive: bool,
    /// Run a cluster and another that copies it over a link, and check the copies and their promotion
    #[arg(long, conflicts_with_all = ["beyond", "ambush", "archive"])]
    link: bool,
    /// With --link: also tier the copies, and restore them from the archive
    #[arg(long, requires = "link")]
    restores: bool,
    /// Consume with share groups, and check every delivery; also with --archive or --link
    #[arg(long, conflicts_with_all = ["beyond", "ambush", "restores", "expiry", "groups", "verdicts", "health_rounds"])]
    shares: bool,
    /// With --shares: run a job queue with dead letters and an operator, and audit the fate of every job
    #[arg(long, requires = "shares", conflicts_with_all = ["archive", "link"])]
    jobs: bool,
    /// Write a trickle of records, and check when they become unreadable and when their bytes are gone
    #[arg(long, conflicts_with_all = ["beyond", "ambush", "archive", "link"])]
    expiry: bool,
    /// With --expiry: also set one clock wrong by up to ten years, and let days pass without a write
    #[arg(long, requires = "expiry")]
    clocks: bool,
    /// Migrate from a model of Kafka with faults, and check the verdicts of link verify and link promote
    #[arg(long, conflicts_with_all = ["beyond", "ambush", "archive", "link", "expiry", "groups", "health_rounds"])]
    verdicts: bool,
    /// Damage each kind of file of one node in each way, for --minutes at most, and check every replica
    #[arg(long, conflicts_with_all = ["beyond", "ambush", "archive", "link", "expiry", "groups", "verdicts", "repair", "shares", "slow_nodes", "health_rounds", "nodes", "log"])]
    sweep: bool,
    /// Run each operation of the admin API while leaders change and while a node is down
    #[arg(long, conflicts_with_all = ["beyond", "ambush", "archive", "link", "expiry", "groups", "verdicts", "repair", "shares", "slow_nodes", "sweep", "health_rounds", "nodes"])]
    admin: bool,
    /// Roll back and clone clusters that share an object store, and check that each reads its own records
    #[arg(long, conflicts_with_all = ["beyond", "ambush", "archive", "link", "expiry", "groups", "verdicts", "repair", "shares", "slow_nodes", "sweep", "admin", "racks", "pressure", "finite", "health_rounds", "nodes"])]
    histories: bool,
    /// The number of transactional producers
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u16).range(2..))]
    transactional: u16,
    /// Write everything that clients, operators and faults do into this file
    #[arg(long)]
    trace: Option<PathBuf>,
    /// Write the log of all nodes to standard error, from this level on
    #[arg(long)]
    log: Option<tracing::Level>,
    /// Print only one line if nothing is wrong
    #[arg(long)]
    quiet: bool,
}

fn main() -> ExitCode {
    let args = Args::parse();
    let log = tracing_subscriber::fmt::layer().with_writer(std::io::stderr).with_ansi(false);
    tracing_subscriber::registry()
        .with(errors::layer())
        .with(log.with_filter(LevelFilter::from(args.log)))
        .init();
    system::seed(args.seed);
    std::thread::spawn(watch);
    let usual = panic::take_hook();
    panic::set_hook(Box::new(move |what| {
        HAS_PANICKED.store(true, Ordering::Relaxed);
        usual(what);
    }));
    // The random state of this thread's hash maps was generated before the seed was known: the run gets a
    // thread of its own.
    let simulation = std::thread::Builder::new().stack_size(64 << 20).spawn(move || simulate(&args));
    simulation.expect("a thread").join().unwrap_or(ExitCode::FAILURE)
}

fn simulate(args: &Args) -> ExitCode {
    let file = args.trace.as_ref().map(|path| File::create(path).expect("the trace can be written"));
    let plan = Plan {
        seed: args.seed,
        time: Duration::from_mins(args.minutes),
        nodes: args.nodes,
        faults_every: Some(Duration::from_secs(args.faults_every)).filter(|pause| !pause.is_zero()),
        liveness_rounds: if args.faults_every == 0 || args.finite { 0 } else { args.liveness_rounds },
        health_rounds: args.health_rounds,
        resources: args.finite.then(|| resources::Resources::of(args.seed)),
        favoured: args.favour,
        beyond: args.beyond,
        ambush: args.ambush,
        transactional: args.transactional.into(),
    };
    let trace = Trace::new(file);
    let (line, details, is_good) = if args.archive || args.link || args.expiry {
        let (line, findings) = if args.expiry {
            expiry::run(plan, &trace, args.clocks)
        } else {
            archive::run(plan, &trace, args.link, args.restores, args.shares)
        };
        (line, findings.join("\n"), findings.is_empty())
    } else if args.shares {
        let (line, findings) = shares::run(plan, &trace, args.jobs);
        (line, findings.join("\n"), findings.is_empty())
    } else if args.repair || args.racks {
        let (line, findings) = repair::run(plan, &trace, args.racks);
        (line, findings.join("\n"), findings.is_empty())
    } else if args.slow_nodes {
        let (line, findings) = slow_nodes::run(plan, &trace);
        (line, findings.join("\n"), findings.is_empty())
    } else if args.pressure {
        let (line, findings) = pressure::run(plan.seed, &trace);
        (line, findings.join("\n"), findings.is_empty())
    } else if args.groups {
        let (line, findings) = groups::run(plan, &trace);
        (line, findings.join("\n"), findings.is_empty())
    } else if args.sweep {
        let (line, findings) = sweep::run(plan, &trace);
        (line, findings.join("\n"), findings.is_empty())
    } else if args.admin {
        let (line, findings) = admin::run(plan, &trace);
        (line, findings.join("\n"), findings.is_empty())
    } else if args.histories {
        let (line, findings) = histories::run(plan, &trace);
        (line, findings.join("\n"), findings.is_empty())
    } else if args.verdicts {
        let (line, findings) = verdicts::run(plan, &trace);
        (line, findings.join("\n"), findings.is_empty())
    } else {
        let outcome = run(plan, &trace);
        (outcome.to_string(), outcome.display().to_string(), outcome.is_good())
    };
    let errors = errors::unexpected();
    let is_good = is_good && errors.is_empty() && !HAS_PANICKED.load(Ordering::Relaxed);
    println!("{line}");
    for error in errors {
        println!("{error}");
    }
    if !is_good || !args.quiet {
        println!("{details}");
    }
    if !is_good {
        print_repeat_command();
    }
    if is_good { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

fn print_repeat_command() {
    let command: Vec<String> = std::env::args().filter(|argument| argument != "--quiet").collect();
    println!("To see it again: {} --trace trace.txt", command.join(" "));
}

/// Ends the process if the virtual time stands still: some node is busy without end.
fn watch() {
    loop {
        let before = system::date_ms();
        std::thread::sleep(PATIENCE);
        if system::date_ms() == before {
            println!("The virtual time has stood still for {PATIENCE:?}: a node works without end.");
            print_repeat_command();
            std::process::exit(2);
        }
    }
}
