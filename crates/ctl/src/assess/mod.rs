//! `assess`: reads a running Kafka cluster, and reports what of it would work on Chronik.
//!
//! [`ask`] collects the facts over [`broker`]; [`judge`] and [`topics`] are pure and judge them; [`render`] writes the
//! page.
//!
//! Must never: change anything on that Kafka.

mod ask;
mod broker;
mod facts;
mod judge;
mod listeners;
mod needs;
mod render;
mod request_log;
#[cfg(test)]
mod tests;
mod topics;

use std::fs::File;
use std::io::BufReader;
use std::path::PathBuf;

use chronik_common::HostPort;
use chronik_common::admin::command::{CommandError, Output, Report, present};
use clap::Args;

use crate::call::Call;
use crate::kafka::Failure;
use crate::kafka::entry::{EntryArgs, PASSWORD};
use facts::Facts;
use request_log::LoggedRequests;

/// The exit code if something would not work as it is.
const NOT_AS_IT_IS: u8 = 10;

const HELP: &str = "\
It only reads. The user must be allowed to describe everything: what the user may not see is not assessed.

Examples:
  chronikctl assess --bootstrap old-kafka:9092
  chronikctl assess --bootstrap old-kafka:9093 --tls --user admin --password-file admin.password
  chronikctl assess --bootstrap old-kafka:9092 --request-log logs/kafka-request.log
  chronikctl assess --bootstrap old-kafka:9092 -o json | jq '.findings[]'

Environment:
  CHRONIK_KAFKA_PASSWORD  the password of --user

Exit codes:
    0  everything that was seen would work as it is
    1  what answered is not Kafka, or it refused
    2  wrong usage
    3  no answer
    4  it wants TLS or a login, or refuses the one that it got
   10  something would not work as it is";

/// The arguments of `assess`.
#[derive(Debug, Clone, Args)]
#[command(after_help = HELP)]
pub struct AssessArgs {
    /// A broker of that Kafka; it names the others
    #[arg(long, value_name = "HOST:PORT")]
    pub bootstrap: HostPort,

    /// What it takes to come in.
    #[command(flatten)]
    pub entry: EntryArgs,

    /// A request log of that Kafka (kafka-request.log), to find clients that would not work; can be repeated
    #[arg(long, value_name = "FILE")]
    pub request_log: Vec<PathBuf>,

    /// Output format; name: the topics that would work as they are
    #[arg(short, long, value_enum, default_value_t)]
    pub output: Output,
}

impl AssessArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let address = self.bootstrap.to_string();
        let entry =
            self.entry.clone().read(call.session.environment.get(PASSWORD)).map_err(CommandError::Usage)?;
        let requests = self.read_request_logs()?;
        let facts = ask::ask(&address, &entry).await.map_err(|failure| error(&address, &failure))?;
        let assessment = judge::assess(&Facts { requests, ..facts });
        let page = |width| render::render(&assessment, width);
        let text = present(self.output, "Assessment", &assessment, page, || assessment.working_topics())?;
        Ok(Report { text, exit_code: if assessment.is_clear() { 0 } else { NOT_AS_IT_IS } })
    }

    fn read_request_logs(&self) -> Result<Option<LoggedRequests>, CommandError> {
        let mut requests = LoggedRequests::default();
        for path in &self.request_log {
            let read = File::open(path).and_then(|file| requests.read(BufReader::new(file)));
            read.map_err(|error| {
                CommandError::Usage(format!("cannot read --request-log {}: {error}", path.display()))
            })?;
        }
        Ok(Some(requests).filter(|_| !self.request_log.is_empty()))
    }
}

/// Turns a failure to read the Kafka cluster into an error that says what to do.
fn error(address: &str, failure: &Failure) -> CommandError {
    let (exit_code, code, remedy) = match failure {
        Failure::Unreachable(_) | Failure::Late(_) => {
            (3, "unreachable", "check that a broker runs there, and that this machine reaches it")
        }
        Failure::Tls => (4, "unauthorized", "give --tls"),
        Failure::Untrusted(_) => {
            (4, "unauthorized", "check the port, and that --ca-file has the authority that signs for it")
        }
        Failure::Login => (4, "unauthorized", "name a user with --user"),
        Failure::NotLetIn(_) => (4, "unauthorized", "check --user, --sasl and the password"),
        Failure::Closed | Failure::Strange(_) => (
            1,
            "bad_answer",
            "check that it is a port of Kafka for clients, and whether it wants --tls or --user",
        ),
        Failure::Refused(_) => (1, "refused", "see the log of that broker"),
    };
    let text = format!("{address} cannot be assessed: {failure}; {remedy}");
    CommandError::Foreign { text, code, exit_code }
}
