//! `topic produce`: writes one record for each line of its input.
//!
//! [`input`] reads the lines of a chunk, and [`placement`] chooses their partitions with the result of [`recognition`].
//! [`expiry_check`] and [`order_check`] find records that need a confirmation, and [`report`] states the outcome.
//!
//! Must never: end without saying which lines were written; write an expired record, or join lines that end in CR,
//! without a confirmation.

mod args;
mod expiry_check;
mod input;
mod order_check;
mod placement;
mod recognition;
mod report;

use std::cell::Cell;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, IsTerminal};
use std::pin::pin;
use std::time::Duration;

use chronik_admin_types::v1::ProducerRequest;
use chronik_common::admin::command::{CommandError, Report};
use chronik_util::now_ms;

use crate::support::call::Call;
use crate::support::confirm::Risk;
use crate::support::records::lines::Lines;
use crate::support::records::notify;
use crate::support::records::parse::Parser;
use crate::support::records::writer::{Incomplete, Writer};

pub use args::ProduceArgs;
use expiry_check::ExpiryCheck;
use input::{Input, check_partition};
use placement::Placement;
use report::{Failure, Produced, describe};

impl ProduceArgs {
    pub(crate) async fn run(self, call: &Call<'_>) -> Result<Report, CommandError> {
        let parser = Parser::new(&self.lines).map_err(CommandError::usage)?;
        let file = self.file.as_ref().filter(|path| path.as_os_str() != "-").map(|path| {
            File::open(path)
                .map_err(|error| CommandError::Usage(format!("cannot read {}: {error}", path.display())))
        });
        let (file, client, console) = (file.transpose()?, call.client()?, call.session.console);
        call.pass(&self.change, &format!("write records to topic {}", self.topic), Risk::Harmless)?;
        let producer =
            client.new_producer(&self.topic, &ProducerRequest { dry_run: self.change.dry_run }).await?;
        if let Some(partition) = self.placement.partition {
            check_partition(partition, &producer).map_err(CommandError::usage)?;
        }

        let mut expiry = ExpiryCheck::new(call, &self, &client).await;
        let stop = Cell::new(false);
        let mut writer = Writer {
            client: &client,
            topic: &self.topic,
            producer: &producer,
            reason: self.change.reason.clone(),
            timeout: Duration::from_secs(self.timeout),
            stop: &stop,
            written: BTreeMap::new(),
        };
        if file.is_none() && io::stdin().is_terminal() {
            console.note("Type one record per line; Ctrl-D ends the input.");
        }
        let lines = file.map_or_else(|| Lines::new(io::stdin()), Lines::new);
        let mut input = Input::new(&self, &producer, parser, lines);
        let mut placement =
            Placement::new(&self.placement, self.partitioner, &producer, self.change.yes, now_ms() as u64);
        let failure = copy(call, &mut input, &mut placement, &mut writer, &mut expiry).await.err();

        let partitions: Vec<_> = writer.written.into_values().collect();
        let records = partitions.iter().map(|written| written.records).sum();
        let produced = Produced {
            topic: self.topic.clone(),
            dry_run: self.change.dry_run,
            records,
            expired_records: Some(expiry.written).filter(|records| *records > 0),
            partitions,
            failure,
        };
        if let Some(failure) = produced.failure.as_ref().filter(|_| !call.common.output.is_structured()) {
            console.note(&format!("chronikctl: {}", failure.message));
        }
        let names =
            || produced.partitions.iter().map(|one| format!("{}-{}", self.topic, one.partition)).collect();
        let report = call.report("RecordsProduced", &produced, |width| describe(&produced, width), names)?;
        Ok(report.with_exit_code(produced.failure.map_or(0, |failure| failure.exit_code)))
    }
}

/// Writes the whole input, or stops at the first failure.
async fn copy(
    call: &Call<'_>,
    input: &mut Input<'_>,
    placement: &mut Placement<'_>,
    writer: &mut Writer<'_>,
    expiry: &mut ExpiryCheck<'_>,
) -> Result<(), Failure> {
    let (console, is_structured) = (call.session.console, call.common.output.is_structured());
    let (mut interrupted, stop) = (pin!(console.interrupted()), writer.stop);
    loop {
        let next_line = input.next_line();
        let prepared = async {
            let (lines, end) = input.chunk(placement).await;
            recognition::learn(writer, placement, &lines).await?;
            Ok((placement.place(lines)?, end))
        };
        let (chunk, end) = tokio::select! {
            biased;
            () = &mut interrupted => return Err(Failure::interrupted(next_line)),
            prepared = prepared => prepared.map_err(|failure: Failure| Failure { next_line, ..failure })?,
        };
        for note in input.warning.take().iter().chain(placement.new_notes()) {
            notify(console, is_structured, note);
        }
        let mut expired = expiry.check(&chunk, next_line)?;
        let mut write = pin!(writer.write(chunk));
        let written = tokio::select! {
            biased;
            written = &mut write => written,
            () = &mut interrupted => {
                // The requests in flight are awaited, so that their outcome is known.
                stop.set(true);
                write.await
            }
        };
        if let Err(Incomplete { not_written, unknown, .. }) = &written {
            expired.retain(|line| !not_written.contains(line) && !unknown.contains(line));
        }
        expiry.written += expired.len() as u64;
        let next_line = match &end {
            Some(Err(failure)) => failure.next_line,
            _ => input.next_line(),
        };
        written.map_err(|incomplete| Failure::incomplete(incomplete, next_line))?;
        match end {
            Some(end) => return end,
            None if stop.get() => return Err(Failure::interrupted(next_line)),
            None => {}
        }
    }
}
