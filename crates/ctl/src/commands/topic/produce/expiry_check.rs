//! Obtains the user's confirmation before records are written that the topic's retention would delete at once.

use chronik_admin_types::v1::DESCRIBE_TOPIC;
use chronik_common::admin::AdminClient;
use chronik_util::now_ms;

use super::args::ProduceArgs;
use super::report::Failure;
use crate::support::call::Call;
use crate::support::confirm::Risk;
use crate::support::records::expiry::Retention;
use crate::support::records::parse::LineFormat;
use crate::support::records::writer::Chunk;
use crate::support::records::{cause, notify};

/// Stops before the first expired record, unless the user confirms that it is written.
pub(super) struct ExpiryCheck<'a> {
    call: &'a Call<'a>,
    args: &'a ProduceArgs,
    /// The error is the reason why it is unknown.
    retention: Result<Option<Retention>, String>,
    is_confirmed: bool,
    /// The number of expired records that were written.
    pub written: u64,
}

impl<'a> ExpiryCheck<'a> {
    pub(super) async fn new(call: &'a Call<'a>, args: &'a ProduceArgs, client: &AdminClient) -> Self {
        let mut retention = Ok(None);
        // Only JSON lines have timestamps.
        if args.lines.format == LineFormat::Json {
            let topic = client.fetch(&DESCRIBE_TOPIC, [&args.topic], &[]).await;
            retention = topic.map(|topic| Retention::of(&topic.config)).map_err(|error| cause(&error));
        }
        Self { call, args, retention, is_confirmed: false, written: 0 }
    }

    /// Returns the expired lines of a chunk that begins at `next_line`, if the chunk may be written.
    pub(super) fn check(&mut self, chunk: &Chunk, next_line: u64) -> Result<Vec<u64>, Failure> {
        let (lines, risk) = match &self.retention {
            Ok(None) => return Ok(Vec::new()),
            Ok(Some(retention)) => {
                let lines = retention.expired_lines(chunk, now_ms());
                let risk = lines.iter().min().map(|line| retention.describe(*line));
                (lines, risk)
            }
            Err(reason) => {
                let mut records = chunk.values().flat_map(|(_, records)| records);
                let risk = records.any(|record| record.timestamp_ms.is_some()).then(|| {
                    format!("the records may have expired already, because the topic's retention is unknown: {reason}")
                });
                (Vec::new(), risk)
            }
        };
        if let Some(risk) = risk.filter(|_| !self.is_confirmed) {
            self.confirm(&risk).map_err(|failure| Failure { next_line, ..failure })?;
            self.is_confirmed = true;
        }
        Ok(lines)
    }

    fn confirm(&self, risk: &str) -> Result<(), Failure> {
        let ProduceArgs { topic, file, change, .. } = self.args;
        // Without a file, the reply would be read as a record.
        let prompts = self.call.decides(change) && file.as_ref().is_some_and(|path| path.as_os_str() != "-");
        if !prompts && !change.yes && !change.dry_run {
            return Err(Failure::not_confirmed(format!("{risk}. To write such records anyway, pass --yes")));
        }
        notify(
            self.call.session.console,
            self.call.common.output.is_structured(),
            &format!("Warning: {risk}."),
        );
        if !prompts {
            return Ok(());
        }
        let passed =
            self.call.pass(change, &format!("write expired records to topic {topic}"), Risk::Destructive);
        passed.map_err(|error| Failure {
            exit_code: error.exit_code(),
            ..Failure::not_confirmed("writing expired records was not confirmed".into())
        })
    }
}
