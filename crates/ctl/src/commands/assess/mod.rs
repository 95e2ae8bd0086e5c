//! `assess`: reads a running Kafka cluster, and reports what of it would work on Chronik.
//!
//! [`collect`] collects the facts; [`judge`] and [`topics`] are pure and judge them;
//! [`render`] writes the page.
//!
//! Must never: change anything on that Kafka.

mod collect;
mod facts;
mod finding;
mod judge;
mod listeners;
mod needs;
mod registry;
mod render;
mod request_log;
#[cfg(test)]
mod tests;
mod topics;

use std::fs::File;
use std::path::PathBuf;

use chronik_admin_types::ErrorCode::{BadAnswer, Refused, Unauthorized, Unreachable};
use chronik_client::{Failure, Security};
use chronik_common::admin::command::{CommandError, Output, Report, present};
use clap::Args;
use facts::Facts;
use request_log::LoggedRequests;

use crate::support::call::Call;
use crate::support::kafka::bootstrap::Bootstrap;
use crate::support::kafka::security::{PASSWORD, SecurityArgs};

/// The exit code if something would not work as it is.
const NOT_AS_IT_IS: u8 = 10;

const HELP: &str = "\
This command is read-only. The user needs Describe permission on all resources, and Read on the topic
_schemas; others are not assessed.

Examples:
  chronikctl assess --bootstrap old-kafka:9092
  chronikctl assess --bootstrap old-kafka:9093 --tls --user admin --password-file admin.password
  chronikctl assess --bootstrap old-kafka:9092 --request-log logs/kafka-request.log
  chronikctl assess --bootstrap old-kafka:9092 -o json | jq '.findings[]'

Environment:
  CHRONIK_KAFKA_PASSWORD  the password of --user

Exit codes:
    0  everything that was seen would work as it is
    1  the server is not Kafka, or it rejected a request
    2  invalid usage
    3  no response
    4  the broker requires TLS or authentication, or rejected the credentials
   10  something would not work as it is";

/// The arguments of `assess`.
#[derive(Debug, Clone, Args)]
#[command(after_help = HELP)]
pub struct AssessArgs {
    /// Brokers of the Kafka cluster, separated by commas and tried in order; SSL:// or SASL_SSL:// implies --tls
    #[expect(clippy::doc_markdown, reason = "this is the help text")]
    #[arg(long, value_name = "HOST:PORT")]
    pub bootstrap: Bootstrap,

    /// What it takes to come in.
    #[command(flatten)]
    pub security: SecurityArgs,

    /// A Kafka request log (kafka-request.log), to find incompatible clients; may be repeated
    #[arg(long, value_name = "FILE")]
    pub request_log: Vec<PathBuf>,

    /// Output format; "name" lists the topics that would work unchanged
    #[arg(short, long, value_enum, ignore_case = true, default_value_t)]
    pub output: Output,
}

impl AssessArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let tls = self.security.tls || self.bootstrap.needs_tls;
        let security = SecurityArgs { tls, ..self.security.clone() }
            .read(call.session.environment.get(PASSWORD))
            .map_err(CommandError::usage)?;
        let requests = self.read_request_logs()?;
        let facts = self.collect(&security, call).await?;
        let assessment = judge::assess(&Facts { requests, ..facts });
        let page = |width| render::render(&assessment, width);
        let report = present(self.output, "Assessment", &assessment, page, || assessment.working_topics())?;
        Ok(report.with_exit_code(if assessment.is_clear() { 0 } else { NOT_AS_IT_IS }))
    }

    /// Collects the facts through the first broker that responds.
    async fn collect(&self, security: &Security, call: &Call<'_>) -> Result<Facts, CommandError> {
        let mut addresses = self.bootstrap.addresses.iter().map(ToString::to_string).peekable();
        while let Some(address) = addresses.next() {
            match (collect::collect(&address, security).await, addresses.peek()) {
                (Err(failure @ (Failure::Unreachable(_) | Failure::Late(_))), Some(next)) => {
                    if self.output.is_for_people() {
                        call.note(&format!("{address}: {failure}; trying {next}."));
                    }
                }
                (result, _) => return result.map_err(|failure| error(&address, &failure)),
            }
        }
        Err(CommandError::Usage("--bootstrap names no broker".into()))
    }

    fn read_request_logs(&self) -> Result<Option<LoggedRequests>, CommandError> {
        let mut requests = LoggedRequests::default();
        for path in &self.request_log {
            let read = File::open(path).and_then(|file| requests.read(file));
            read.map_err(|error| {
                CommandError::Usage(format!("cannot read --request-log {}: {error}", path.display()))
            })?;
        }
        Ok((!self.request_log.is_empty()).then_some(requests))
    }
}

/// Turns a failure to read the Kafka cluster into an error that says what to do.
fn error(address: &str, failure: &Failure) -> CommandError {
    let (exit_code, code, remedy) = match failure {
        Failure::Unreachable(_) | Failure::Late(_) => {
            (3, Unreachable, "check that a broker is running there and is reachable from this machine")
        }
        Failure::Tls => (4, Unauthorized, "give --tls"),
        Failure::Untrusted(_) => (
            4,
            Unauthorized,
            "check the port, that the broker's certificate names its host, that --ca-file contains its CA, and that the broker trusts any --cert-file",
        ),
        Failure::Login => (4, Unauthorized, "specify a user with --user"),
        Failure::AuthenticationFailed(_) | Failure::Credentials(_) => {
            (4, Unauthorized, "check --user, --sasl and the password")
        }
        Failure::Closed | Failure::Strange(_) => {
            (1, BadAnswer, "check that this is a Kafka client port, and whether it requires --tls or --user")
        }
        Failure::Refused(_) => (1, Refused, "see the log of that broker"),
    };
    let text = format!("{address} cannot be assessed: {failure}; {remedy}");
    CommandError::Foreign { text, code, exit_code }
}
