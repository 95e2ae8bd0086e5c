//! The commands that `chronikctl` and `chronik-server cluster` share, from the command line to the exit code.
//! One definition gives both programs their parser and their help.
//!
//! Results go to standard output and everything else to standard error. No command decides anything about the
//! cluster: the nodes do.

mod add_node;
mod connection;
mod console;
mod destructive;
mod error;
mod follow;
mod interruption;
mod node_faults;
mod operation;
mod present;
mod rebalance;
mod remove_node;
mod status;
pub mod stdout;
mod suggestions;
mod wait;
mod yaml;

use std::pin::Pin;
use std::process::ExitCode;

use crate::admin::client::{AdminClient, AdminError};
use crate::process::signals;
use crate::process::streams::Stream;
use chronik_config::{Environment, NODE_IDS};
use chronik_util::CommandLine;
use clap::Subcommand;
use clap::builder::RangedI64ValueParser;

pub use crate::process::signals::INTERRUPTED;
pub use add_node::AddNodeArgs;
pub use connection::{CommonArgs, Output, require_settings};
pub use console::{Console, Terminal};
pub use destructive::{agree, cluster_line, needs_yes, start_moves};
pub use error::CommandError;
pub use follow::{FollowArgs, TIMED_OUT, conclude};
pub use interruption::supervise;
pub use node_faults::NodeFaults;
pub use operation::{CancelArgs, ListArgs, OperationCommand, ShowArgs, WatchArgs};
pub use present::present;
pub use rebalance::RebalanceArgs;
pub use remove_node::RemoveNodeArgs;
pub use status::StatusArgs;
pub use suggestions::{Suggestions, is_local_command};

macro_rules! exit_codes {
    () => {
        "\
Exit codes:
    0  the cluster is healthy; the operation is done
    1  a node rejected the request; the operation failed or was cancelled; the response was lost or invalid
    2  invalid usage or configuration
    3  no node could be reached
    4  the admin API key is missing or wrong
   10  the cluster responded but is not healthy; a dry run found a blocker; a result is incomplete
   11  --timeout expired; the operation continues
  130  interrupted by Ctrl-C (143: SIGTERM, 129: SIGHUP); the operation continues
  141  the reader of the output left before the wait had ended"
    };
}

/// The exit codes of all commands, for the end of a help text.
pub const EXIT_CODES: &str = exit_codes!();

/// The variables and exit codes, for the end of a command's help text.
pub const HELP_END: &str = concat!(
    "\
Environment:
  CHRONIK_ADMIN_URL      admin API URLs, separated by commas
  CHRONIK_ADMIN_API_KEY  the admin API key; CHRONIK_ADMIN_API_KEY_FILE: a file that holds it
  CHRONIK_ADMIN_TOKEN    a token instead of a key; CHRONIK_ADMIN_TOKEN_FILE: a file that holds it
  CHRONIK_ADMIN_CA_FILE, CHRONIK_ADMIN_CERT_FILE, CHRONIK_ADMIN_KEY_FILE
                         as --ca-file, --cert-file and --key-file
  CHRONIK_CONFIG         a node's configuration file, as for the server

",
    exit_codes!()
);

/// A command about a cluster.
#[derive(Debug, Clone, Subcommand)]
pub enum ClusterCommand {
    /// Show the nodes, the leader, every partition, and any problems
    Status(StatusArgs),
    /// Invite a node that has not started yet
    AddNode(AddNodeArgs),
    /// Decommission a node: move its replicas away, remove it from the cluster, and wait for completion
    RemoveNode(RemoveNodeArgs),
    /// Spread replicas and leaders evenly over the nodes, and wait for completion
    Rebalance(RebalanceArgs),
    /// List, show, watch and cancel operations, such as replica moves
    Operation {
        /// What to do with it.
        #[command(subcommand)]
        command: OperationCommand,
    },
}

/// The name of the program that has all commands.
pub const CHRONIKCTL: &str = "chronikctl";

/// What a command gets from its caller.
pub struct Session<'s> {
    /// How the user calls this program, such as `chronik-server cluster` or `chronikctl --context prod`.
    pub program: &'s str,
    /// The environment variables.
    pub environment: &'s Environment,
    /// Where the command reports progress and asks questions.
    pub console: &'s dyn Console,
}

impl Session<'_> {
    /// Returns the client of [`CommonArgs::client`].
    ///
    /// # Errors
    /// As [`CommonArgs::client`].
    pub fn client(&self, common: &CommonArgs) -> Result<AdminClient, CommandError> {
        common.client(self.environment)
    }

    /// Returns a command line for the user to run next. It asks the same nodes as the command that was typed.
    pub fn command(&self, words: &str, common: &CommonArgs) -> String {
        let program = if self.program.starts_with(CHRONIKCTL) { self.program } else { CHRONIKCTL };
        format!("{program} {}", CommandLine::parse(words).then(common.as_typed()))
    }

    /// Returns such a command line below a line that states its purpose. The command has a line of its own, so that it
    /// can be selected and copied whole.
    pub fn next(&self, purpose: &str, words: &str, common: &CommonArgs) -> String {
        format!("{purpose}:\n  {}\n", self.command(words, common))
    }
}

/// What a command prints on standard output, and its exit code.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Report {
    /// The text, ending with a newline.
    pub text: String,
    /// See [`EXIT_CODES`].
    pub exit_code: u8,
}

impl Report {
    /// The report of a command that has succeeded.
    pub fn new(text: String) -> Self {
        Self { text, exit_code: 0 }
    }

    /// A report without text.
    pub fn empty(exit_code: u8) -> Self {
        Self { text: String::new(), exit_code }
    }

    /// Replaces the exit code.
    #[must_use]
    pub fn with_exit_code(self, exit_code: u8) -> Self {
        Self { exit_code, ..self }
    }
}

/// A running command. The future is boxed so that both programs share the code that is compiled here.
pub type Running<'s> = Pin<Box<dyn Future<Output = Result<Report, CommandError>> + 's>>;

impl ClusterCommand {
    /// Runs the command, and returns what it prints.
    ///
    /// # Errors
    /// Why the command failed. [`CommandError::exit_code`] gives the exit code for the shell.
    pub fn execute<'s>(self, session: &'s Session<'_>) -> Running<'s> {
        match self {
            Self::Status(args) => Box::pin(async move { args.run(session).await }),
            Self::AddNode(args) => Box::pin(args.run(session)),
            Self::RemoveNode(args) => {
                Box::pin(async move { args.run(&session.client(&args.common)?, session).await })
            }
            Self::Rebalance(args) => {
                Box::pin(async move { args.run(&session.client(&args.common)?, session, args.yes).await })
            }
            Self::Operation { command } => Box::pin(command.run(session)),
        }
    }

    /// The arguments that every command has.
    pub fn common(&self) -> &CommonArgs {
        match self {
            Self::Status(args) => &args.common,
            Self::AddNode(args) => &args.common,
            Self::RemoveNode(args) => &args.common,
            Self::Rebalance(args) => &args.common,
            Self::Operation { command } => command.common(),
        }
    }

    /// Runs the command for this process: data goes to standard output, errors go to standard error, and the exit code
    /// tells the kind of failure.
    pub async fn run(self, program: &str, environment: &Environment) -> ExitCode {
        let terminal = Terminal::of_process();
        let output = self.common().output;
        let trailing = self.common().as_typed();
        terminal.address(Suggestions { trailing, ..Suggestions::default() }, output, false);
        let session = Session { program, environment, console: &terminal };
        let result = supervise(&terminal, self.execute(&session)).await;
        deliver(program, result, output, &terminal)
    }
}

/// Prints the outcome of a command, and returns the exit code of the process. Data goes to standard output; an error
/// goes to standard error, in the format that was asked for. See also [`Terminal::address`]. After a
/// signal, this ends the process.
pub fn deliver(
    program: &str,
    result: Result<Report, CommandError>,
    output: Output,
    terminal: &Terminal,
) -> ExitCode {
    terminal.clear();
    let name = program.split(' ').next().unwrap_or(program);
    let exit_code = match result {
        Ok(report) => print(name, &Report { text: terminal.addressed_report(report.text), ..report }),
        Err(error) => {
            // If standard error is closed, there is nowhere left to report the error.
            let _ = Stream::Error.write(error.render(name, output, &terminal.suggestions()).as_bytes());
            error.exit_code()
        }
    };
    if let Some(signal) = signals::received() {
        signal.exit();
    }
    exit_code.into()
}

/// Prints a report, and returns the exit code. A reader that closes the pipe early, as `head` does, is no failure.
fn print(name: &str, report: &Report) -> u8 {
    let (text, exit_code) = match stdout::write(report.text.as_bytes()) {
        Ok(_) => return report.exit_code,
        // The signal may have ended the reader too, and the user must still learn what was changed.
        Err(CommandError::Admin(AdminError::Interrupted)) => (report.text.clone(), INTERRUPTED),
        Err(error) => (format!("{name}: {error}\n"), error.exit_code()),
    };
    let _ = Stream::Error.write(text.as_bytes());
    exit_code
}

/// Returns the parser for node ids on the command line.
pub fn node_id() -> RangedI64ValueParser<i32> {
    RangedI64ValueParser::new().range(NODE_IDS)
}
