//! The command line.

use std::path::PathBuf;
use std::time::Duration;

use clap::error::ErrorKind;
use clap::{ArgGroup, CommandFactory, Parser};

use crate::combined::scenario::{Preset, Scenario, parts_of};
use crate::nemesis::Fault;
use crate::parts::{Part, Parts};
use crate::run::Plan;

const COMBINED: &str = "The combined run";
const PRESETS: &str = "Presets of the combined run, of which several may be given";
const OTHERS: &str = "Other runs";

/// Runs a cluster in virtual time, injects faults, and checks the responses that its clients got
#[derive(Parser)]
#[command(version)]
#[command(group = ArgGroup::new("preset").multiple(true).conflicts_with("swarm"))]
#[command(group = ArgGroup::new("option").multiple(true))]
#[command(group = ArgGroup::new("basic").multiple(true).conflicts_with_all(["preset", "swarm", "other"]))]
#[command(group = ArgGroup::new("other").conflicts_with_all(["preset", "option"]))]
#[expect(clippy::struct_excessive_bools, reason = "they are flags")]
pub struct Args {
    /// The random seed, which determines the whole run
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// How long the cluster runs with random faults, in virtual minutes
    #[arg(long, default_value_t = 10)]
    minutes: u64,
    /// The initial number of nodes
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(i32).range(3..=7))]
    #[arg(conflicts_with_all = ["repair", "racks", "pressure", "sweep", "admin", "histories"])]
    nodes: i32,
    /// The average time between two faults, in virtual seconds; 0 disables faults
    #[arg(long, default_value_t = 20)]
    faults_every: u64,
    /// Write everything that clients, operators and faults do into this file
    #[arg(long)]
    pub trace: Option<PathBuf>,
    /// Write the log of all nodes to standard error, from this level on
    #[arg(long, conflicts_with = "sweep")]
    pub log: Option<tracing::Level>,
    /// Print only one line if nothing is wrong
    #[arg(long)]
    pub quiet: bool,

    /// Let the seed choose the workloads, commands, faults and settings
    #[arg(long, group = "option", help_heading = COMBINED)]
    swarm: bool,
    /// Add these parts. With --swarm, they replace those that conflict with them
    #[arg(long, value_name = "PARTS", value_delimiter = ',', hide_possible_values = true, group = "option", help_heading = COMBINED)]
    with: Vec<Part>,
    /// Remove these parts, and those that require them
    #[arg(long, value_name = "PARTS", value_delimiter = ',', hide_possible_values = true, group = "option", help_heading = COMBINED)]
    without: Vec<Part>,
    /// List the parts, and the pairs that cannot be combined
    #[arg(long, exclusive = true, help_heading = COMBINED)]
    pub list_parts: bool,
    /// If the run passes, append the pairs of parts that were active together to this file
    #[arg(long, value_name = "FILE", group = "option", help_heading = COMBINED)]
    pub pairs: Option<PathBuf>,
    /// List the pairs that can be combined and are not in this file, and fail if there is one
    #[arg(long, value_name = "FILE", exclusive = true, help_heading = COMBINED)]
    pub missing_pairs: Option<PathBuf>,
    /// Replace most faults with this one, such as corrupt-messages
    #[arg(long, value_name = "FAULT", hide_possible_values = true, group = "option", help_heading = COMBINED)]
    favour: Option<Fault>,
    /// The number of lasting faults of one node that follow, during which every operation must complete in time
    /// [default: 4 without a preset, and with --archive or --link]
    #[arg(long, value_name = "COUNT", group = "option", conflicts_with = "finite", help_heading = COMBINED)]
    liveness_rounds: Option<usize>,
    /// The number of rolling restarts and faults that follow, during which health must agree with the clients
    #[arg(long, value_name = "COUNT", default_value_t = 0, group = "basic", help_heading = COMBINED)]
    health_rounds: usize,
    /// In the end, lose two disks at once: more than the cluster promises to survive
    #[arg(long, group = "basic", help_heading = COMBINED)]
    beyond: bool,
    /// At first, let each step of a transaction meet each failure, however many minutes that takes
    #[arg(long, group = "basic", help_heading = COMBINED)]
    ambush: bool,
    /// The number of transactional producers
    #[arg(long, value_name = "COUNT", default_value_t = 2, value_parser = clap::value_parser!(u16).range(2..))]
    #[arg(group = "option", help_heading = COMBINED)]
    transactional: u16,
    /// The same as --with finite-resources
    #[arg(long, group = "option", help_heading = COMBINED)]
    finite: bool,

    /// Run a cluster and its standby with an object store, and check restores and promotions
    #[arg(long, group = "preset", help_heading = PRESETS)]
    archive: bool,
    /// Run a cluster and another that copies it over a link, and check the copies and their promotion
    #[arg(long, group = "preset", help_heading = PRESETS)]
    link: bool,
    /// With --link: also tier the copies, and restore them from the archive
    #[arg(long, requires = "link", help_heading = PRESETS)]
    restores: bool,
    /// Consume with share groups, and check every delivery
    #[arg(long, group = "preset", help_heading = PRESETS)]
    shares: bool,
    /// With --shares: run a job queue with dead letters and an operator, and audit the fate of every job
    #[arg(long, requires = "shares", help_heading = PRESETS)]
    jobs: bool,
    /// Steer consumer groups and a Streams group, and check their readers and positions
    #[arg(long, group = "preset", help_heading = PRESETS)]
    groups: bool,
    /// Write a trickle of records, and check when they become unreadable and when their bytes are gone
    #[arg(long, group = "preset", help_heading = PRESETS)]
    expiry: bool,
    /// With --expiry: also set one clock wrong by up to ten years, and let days pass without a write
    #[arg(long, requires = "expiry", help_heading = PRESETS)]
    clocks: bool,

    /// Let nodes fail, flap, slow down and fill up, and check the automatic repairs
    #[arg(long, group = "other", help_heading = OTHERS)]
    pub repair: bool,
    /// Take 3 to 30 nodes in racks through a random history, check their fault tolerance, and stop racks
    #[arg(long, group = "other", help_heading = OTHERS)]
    pub racks: bool,
    /// Slow down disks and networks, and check when nodes lose and regain their leaderships
    #[arg(long, group = "other", help_heading = OTHERS)]
    pub slow_nodes: bool,
    /// Load finite links and disks, and check latency, elections, copied bytes and round trips
    #[arg(long, group = "other", help_heading = OTHERS)]
    pub pressure: bool,
    /// Migrate from a model of Kafka with faults, and check the verdicts of link verify and link promote
    #[arg(long, group = "other", help_heading = OTHERS)]
    pub verdicts: bool,
    /// Damage each kind of file of one node in each way, for --minutes at most, and check every replica
    #[arg(long, group = "other", help_heading = OTHERS)]
    pub sweep: bool,
    /// Run each operation of the admin API while leaders change and while a node is down
    #[arg(long, group = "other", help_heading = OTHERS)]
    pub admin: bool,
    /// Roll back and clone clusters that share an object store, and check that each reads its own records
    #[arg(long, group = "other", help_heading = OTHERS)]
    pub histories: bool,
    /// Create and delete topics, groups, producers and connections for as many days as --minutes, and check the heap
    #[arg(long, group = "other", help_heading = OTHERS)]
    pub memory: bool,
}

impl Args {
    pub fn plan(&self) -> Plan {
        Plan {
            seed: self.seed,
            time: Duration::from_mins(self.minutes),
            nodes: self.nodes,
            faults_every: Some(Duration::from_secs(self.faults_every)).filter(|pause| !pause.is_zero()),
        }
    }

    /// The scenario of a combined run.
    pub fn scenario(&self) -> Result<Scenario, clap::Error> {
        let error = |message: String| Self::command().error(ErrorKind::ArgumentConflict, message);
        let added = self.with.iter().copied().chain(self.finite.then_some(Part::FiniteResources));
        let parts = if self.swarm {
            Parts::of(added).with_compatible(Parts::draw(self.seed).iter())
        } else {
            parts_of(&self.presets(), added, self.seed)
        };
        let parts = parts.without(&self.without);
        if let Some((one, other, reason)) = parts.conflict() {
            return Err(error(format!("{one} cannot be combined with {other}: {reason}")));
        }
        if !parts.iter().any(Part::is_workload) {
            return Err(error("the run has no workload; add one with --with".into()));
        }
        let mut scenario = Scenario::new(self.plan(), parts, !self.swarm);
        if let Some(fault) = self.favour {
            scenario.favour(fault);
        }
        if let Some(rounds) = self.liveness_rounds.filter(|_| self.faults_every > 0) {
            scenario.liveness_rounds = rounds;
        }
        scenario.load.transactional = self.transactional.into();
        Ok(Scenario {
            health_rounds: self.health_rounds,
            beyond: self.beyond,
            ambush: self.ambush,
            ..scenario
        })
    }

    fn presets(&self) -> Vec<Preset> {
        let flags = [
            (self.archive, Preset::Archive),
            (self.link, Preset::Link),
            (self.restores, Preset::LinkRestores),
            (self.shares && !self.jobs, Preset::Shares),
            (self.jobs, Preset::Jobs),
            (self.groups, Preset::Groups),
            (self.expiry, Preset::Expiry),
            (self.clocks, Preset::Clocks),
        ];
        let presets: Vec<_> =
            flags.into_iter().filter(|(is_set, _)| *is_set).map(|(_, preset)| preset).collect();
        if presets.is_empty() { vec![Preset::Basic] } else { presets }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parts(line: &str) -> Result<Parts, clap::Error> {
        let args = Args::try_parse_from(["simulator"].into_iter().chain(line.split_whitespace()))?;
        Ok(args.scenario()?.parts)
    }

    #[test]
    fn presets_and_parts_are_combined_unless_they_conflict() {
        let both = parts("--groups --shares --with wrong-clocks --without streams").unwrap();
        assert!(both.has(Part::ConsumerGroups) && both.has(Part::Shares) && !both.has(Part::Streams));
        assert!(parts("--archive --link").unwrap_err().to_string().contains("one second cluster"));
        assert!(parts("--sweep --link").is_err() && parts("--swarm --without records,table").is_ok());
    }

    #[test]
    fn every_run_of_the_list_of_seeds_has_valid_options() {
        for line in include_str!("../../../tests/seeds.txt").lines().filter(|line| line.starts_with("--")) {
            assert!(parts(line).is_ok(), "{line}");
        }
    }
}
