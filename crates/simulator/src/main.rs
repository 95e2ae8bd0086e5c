//! Whole clusters in one process: real nodes on simulated disks and a simulated network, in virtual time, with faults.
//!
//! A run follows from its seed alone: the same seed gives the same trace, to the byte. Each node is the code
//! that `chronik-server` runs, from the Kafka adapter inwards; only sockets, disks, clocks and random numbers
//! are simulated.
//!
//! - [`cluster`]: the machines and their time; [`machine`]: a disk, a clock and a process; [`network`]: what is between them.
//! - [`combined`]: the run that combines [`parts`], and notes their [`activity`]. [`settings`]: those of the nodes.
//! - [`clients`]: what clients do, and the history that they write. [`nemesis`]: what breaks. [`judge`]: what must hold.
//! - [`liveness`]: lasting faults of one node, during which the others must serve; [`drive`]: the speed of a disk.
//! - [`health`]: compares the reported health with the outcome of client operations.
//! - [`slow_nodes`]: a run that checks when slow nodes lose and regain their leaderships.
//! - [`pressure`]: a run that checks latency, elections and round trips with finite [`resources`].
//! - [`repair`]: runs in which the cluster must repair itself, and survive the loss of a rack.
//! - [`ambush`]: faults in the middle of each step of a transaction.
//! - [`store`]: the object store; [`link`]: the network of a cluster link; [`clocks`]: wrong dates and idle days.
//! - [`histories`]: a run that rolls back and clones whole clusters from [`snapshots`].
//! - [`verdicts`]: a run that checks a link's verdicts against [`kafka_model`], a source with Kafka's faults.
//! - [`sweep`]: each kind of [`damage`] to each kind of file.
//! - [`admin`]: each operation of the admin API during changes of leader, and with a node down.
//! - [`memory`]: a run that checks the growth of the nodes' heap over days of churn.
//! - [`commands`]: the rule that every command's success is complete. [`mount_points`]: a start without a volume.
//! - [`errors`]: the errors that a node may log.
//! - [`system`]: the clock and the random numbers of everything else in this process.

#![allow(clippy::expect_used, clippy::panic, reason = "whoever simulates wants to know at once")]

mod activity;
mod admin;
mod ambush;
mod arguments;
mod clients;
mod clocks;
mod cluster;
mod combined;
mod commands;
mod damage;
mod dns;
mod drive;
mod errors;
mod health;
mod histories;
mod judge;
mod kafka_model;
mod link;
mod liveness;
mod machine;
mod memory;
mod mount_points;
mod nemesis;
mod network;
mod parts;
mod pressure;
mod repair;
mod resources;
mod run;
mod settings;
mod slow_nodes;
mod snapshots;
mod store;
mod sweep;
mod system;
mod trace;
mod verdicts;
mod volumes;

use std::fs::File;
use std::panic;
use std::path::Path;
use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use clap::Parser;
use tracing_subscriber::Layer;
use tracing_subscriber::filter::LevelFilter;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;

use arguments::Args;
use combined::coverage;
use run::processor_time;
use trace::Trace;

#[global_allocator]
static ALLOCATOR: memory::CountingAllocator = memory::CountingAllocator;

/// The most CPU time that one step of a simulation, or its judgement, may take.
const STEP_CPU_LIMIT: Duration = Duration::from_mins(1);
/// How often the progress is checked, and after how many checks a simulation that takes no CPU time is blocked.
const WATCH_INTERVAL: Duration = Duration::from_secs(30);
const BLOCKED_AFTER_CHECKS: u32 = 20;

/// Whether anything has panicked. A node would continue without the task that did.
static HAS_PANICKED: AtomicBool = AtomicBool::new(false);

fn main() -> ExitCode {
    let args = Args::parse();
    if args.list_parts {
        print!("{}", coverage::list());
        return ExitCode::SUCCESS;
    }
    if let Some(path) = &args.missing_pairs {
        return report_missing_pairs(path);
    }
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
    let (plan, trace) = (args.plan(), Trace::new(file));
    let mut parts = None;
    let (line, mut findings) = if args.repair || args.racks {
        repair::run(plan, &trace, args.racks)
    } else if args.slow_nodes {
        slow_nodes::run(plan, &trace)
    } else if args.pressure {
        pressure::run(plan.seed, &trace)
    } else if args.sweep {
        sweep::run(plan, &trace)
    } else if args.admin {
        admin::run(plan, &trace)
    } else if args.histories {
        histories::run(plan, &trace)
    } else if args.memory {
        memory::run(plan, &trace)
    } else if args.verdicts {
        verdicts::run(plan, &trace)
    } else {
        let scenario = args.scenario().unwrap_or_else(|error| error.exit());
        parts = Some(scenario.parts.clone());
        combined::run(scenario, &trace)
    };
    findings.extend(commands::false_successes());
    findings.extend(errors::unexpected());
    findings.extend(HAS_PANICKED.load(Ordering::Relaxed).then(|| "A task has panicked.".to_owned()));
    let (is_good, activity) = (findings.is_empty(), activity::take());
    // The errors and panics are not known to the run itself.
    let mut report = vec![if is_good { line } else { line.replacen(": good", ": BAD", 1) }];
    report.extend(
        parts.iter().filter(|_| !(is_good && args.quiet)).map(|it| coverage::describe(it, &activity)),
    );
    println!("{}", [report, findings].concat().join("\n"));
    if !is_good {
        print_repeat_command();
        return ExitCode::FAILURE;
    }
    if let (Some(path), Some(parts)) = (&args.pairs, &parts) {
        coverage::record(path, parts, &activity).expect("the file of pairs can be written");
    }
    ExitCode::SUCCESS
}

fn report_missing_pairs(path: &Path) -> ExitCode {
    let recorded = std::fs::read_to_string(path).expect("the file of pairs can be read");
    let (missing, all) = (coverage::missing(&recorded), coverage::combinable().count());
    println!(
        "In {} runs, {} of {all} pairs were active together.",
        recorded.lines().count(),
        all - missing.len()
    );
    for pair in &missing {
        println!("missing: {pair}");
    }
    if missing.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

fn print_repeat_command() {
    let command: Vec<String> = std::env::args().filter(|argument| argument != "--quiet").collect();
    println!("To see it again: {} --trace trace.txt", command.join(" "));
}

/// Ends the process if the virtual time stands still. A busy machine may give a simulation little CPU time.
fn watch() {
    let (mut virtual_time, mut cpu_time, mut checks) = (system::now(), processor_time(), 0);
    while processor_time() < cpu_time + STEP_CPU_LIMIT && checks < BLOCKED_AFTER_CHECKS {
        std::thread::sleep(WATCH_INTERVAL);
        checks += 1;
        if system::now() != virtual_time {
            (virtual_time, cpu_time, checks) = (system::now(), processor_time(), 0);
        }
    }
    println!("The virtual time stands still: a node works without end, or is blocked.");
    print_repeat_command();
    std::process::exit(2);
}
