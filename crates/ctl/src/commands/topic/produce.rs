//! `topic produce`: writes one record for each line of its input.
//!
//! Must never: end without saying which lines were written; write an expired record, or join lines that end in CR,
//! without a confirmation.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, IsTerminal};
use std::path::PathBuf;
use std::pin::pin;
use std::time::Duration;

use anyhow::{Result, anyhow, bail};
use chronik_admin_types::ErrorCode::{AnswerLost, Unreachable};
use chronik_admin_types::v1::{DESCRIBE_TOPIC, NewRecord, ProducerInfo, ProducerRequest, RecordBytes};
use chronik_common::admin::command::{CommandError, INTERRUPTED, Report};
use chronik_common::admin::{AdminClient, AdminError};
use chronik_util::units::{count, grouped};
use chronik_util::{input, now_ms};
use clap::{Args, value_parser};
use serde::Serialize;

use crate::support::call::{Call, help_end};
use crate::support::completion;
use crate::support::confirm::{ChangeArgs, Risk};
use crate::support::records::expiry::Retention;
use crate::support::records::lines::{Lines, Next};
use crate::support::records::parse::{LineArgs, LineFormat, Parser};
use crate::support::records::writer::{Chunk, Incomplete, PartitionSummary, Writer};
use crate::support::records::{cause, notify, partitioner};
use crate::support::table::{Column, known, number, render};

/// The most records and bytes of a chunk. A larger record is a chunk of its own.
const CHUNK_RECORDS: usize = 2_000;
const CHUNK_BYTES: usize = 1 << 20;
/// Upper bounds on what a batch, a record and a header need in addition to keys and values.
const BATCH_OVERHEAD: usize = 61;
const RECORD_OVERHEAD: usize = 36;
const HEADER_OVERHEAD: usize = 10;

/// The arguments of `topic produce`.
#[derive(Debug, Clone, Args)]
#[command(after_help = help_end(&[
    "topic produce orders --key order-17 --header source=manual",
    "topic produce orders --key-separator : --file orders.txt",
    "topic produce orders-copy --format json < orders.jsonl",
]))]
pub struct ProduceArgs {
    /// Name of the topic
    #[arg(add = completion::topics())]
    pub topic: String,

    /// File with one record per line [default: standard input]
    #[arg(long, value_name = "FILE")]
    pub file: Option<PathBuf>,

    /// How lines become records.
    #[command(flatten)]
    pub lines: LineArgs,

    /// Partition of every record [default: that of a JSON line, or else the one that the Java client chooses]
    #[arg(short, long, value_name = "N", value_parser = value_parser!(i32).range(0..))]
    pub partition: Option<i32>,

    /// Ignore the partitions of JSON lines
    #[arg(long, conflicts_with = "partition")]
    pub repartition: bool,

    /// How long to retry a batch; retries never write a record twice
    #[arg(long, value_name = "DURATION", default_value = "30s", value_parser = input::seconds)]
    pub timeout: u64,

    /// Dry-run and confirmation options.
    #[command(flatten)]
    pub change: ChangeArgs,
}

/// The result of the command.
#[derive(Debug, Serialize)]
struct Produced {
    topic: String,
    dry_run: bool,
    records: u64,
    /// How many of them are older than the retention of the topic; absent if none is.
    #[serde(skip_serializing_if = "Option::is_none")]
    expired_records: Option<u64>,
    partitions: Vec<PartitionSummary>,
    /// Present if the command stopped before the end of its input.
    #[serde(skip_serializing_if = "Option::is_none")]
    failure: Option<Failure>,
}

/// Why the command stopped. Every line before `next_line` was written, unless it is in one of the two lists.
#[derive(Debug, Default, Serialize)]
struct Failure {
    code: String,
    message: String,
    not_written_lines: Vec<u64>,
    /// The lines that may have been written.
    unknown_lines: Vec<u64>,
    /// Neither this line nor any later one was written.
    next_line: u64,
    #[serde(skip)]
    exit_code: u8,
}

impl Failure {
    fn interrupted(next_line: u64) -> Self {
        let (code, message) = ("interrupted".into(), "the command was interrupted".into());
        Self { code, message, next_line, exit_code: INTERRUPTED, ..Self::default() }
    }

    fn invalid_line(line: u64, reason: &str) -> Self {
        let message = format!("line {line} cannot be written: {reason}");
        Self { code: "invalid_line".into(), message, next_line: line, exit_code: 2, ..Self::default() }
    }

    fn incomplete(
        Incomplete { mut not_written, mut unknown, error }: Incomplete,
        mut next_line: u64,
    ) -> Self {
        not_written.sort_unstable();
        unknown.sort_unstable();
        while not_written.pop_if(|last| *last + 1 == next_line).is_some() {
            next_line -= 1;
        }
        let lines =
            Self { not_written_lines: not_written, unknown_lines: unknown, ..Self::interrupted(next_line) };
        let Some(error) = error else { return lines };
        let (code, message) = match &error {
            AdminError::Refused { problem, .. } | AdminError::Unauthorized { problem, .. } => {
                (problem.code.to_string(), format!("{}; {}", problem.detail, problem.hint))
            }
            AdminError::Unreachable(_) => (Unreachable.to_string(), error.to_string()),
            AdminError::ResponseLost { .. } | AdminError::InvalidResponse { .. } => {
                (AnswerLost.to_string(), cause(&error))
            }
        };
        Self { code, message, exit_code: error.exit_code(), ..lines }
    }

    fn describe(&self) -> String {
        let mut not_written = line_ranges(&self.not_written_lines);
        not_written.push(format!("{} and all after it", self.next_line));
        let unknown = match &self.unknown_lines[..] {
            [] => String::new(),
            lines => format!("\nLines that may have been written: {}.", line_ranges(lines).join(", ")),
        };
        format!("Lines not written: {}.{unknown}", not_written.join(", "))
    }
}

fn line_ranges(lines: &[u64]) -> Vec<String> {
    let range = |run: &[u64]| match run {
        [first, .., last] => format!("{first}-{last}"),
        _ => run.iter().map(u64::to_string).collect(),
    };
    lines.chunk_by(|line, next| line + 1 == *next).map(range).collect()
}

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
        if let Some(partition) = self.partition {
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
        let mut input =
            Input { args: &self, producer: &producer, parser, lines, held: None, sticky: now_ms() as u64 };
        let failure = copy(&mut input, &mut writer, &mut expiry, console.interrupted()).await.err();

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
    input: &mut Input<'_>,
    writer: &mut Writer<'_>,
    expiry: &mut ExpiryCheck<'_>,
    interrupted: impl Future<Output = ()>,
) -> Result<(), Failure> {
    let (mut interrupted, stop) = (pin!(interrupted), writer.stop);
    loop {
        let next_line = input.next_line();
        let (chunk, end) = tokio::select! {
            biased;
            () = &mut interrupted => return Err(Failure::interrupted(next_line)),
            read = input.chunk() => read,
        };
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

/// Stops before the first expired record, unless the user confirms that it is written.
struct ExpiryCheck<'a> {
    call: &'a Call<'a>,
    args: &'a ProduceArgs,
    /// The error is the reason why it is unknown.
    retention: Result<Option<Retention>, String>,
    is_confirmed: bool,
    /// The number of expired records that were written.
    written: u64,
}

impl<'a> ExpiryCheck<'a> {
    async fn new(call: &'a Call<'a>, args: &'a ProduceArgs, client: &AdminClient) -> Self {
        let mut retention = Ok(None);
        // Only JSON lines have timestamps.
        if args.lines.format == LineFormat::Json {
            let topic = client.fetch(&DESCRIBE_TOPIC, [&args.topic], &[]).await;
            retention = topic.map(|topic| Retention::of(&topic.config)).map_err(|error| cause(&error));
        }
        Self { call, args, retention, is_confirmed: false, written: 0 }
    }

    /// Returns the expired lines of a chunk that begins at `next_line`, if the chunk may be written.
    fn check(&mut self, chunk: &Chunk, next_line: u64) -> Result<Vec<u64>, Failure> {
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
        let failure = |message, exit_code| Failure {
            code: "not_confirmed".into(),
            message,
            exit_code,
            ..Failure::default()
        };
        // Without a file, the reply would be read as a record.
        let prompts = self.call.decides(change) && file.as_ref().is_some_and(|path| path.as_os_str() != "-");
        if !prompts && !change.yes && !change.dry_run {
            return Err(failure(format!("{risk}. To write such records anyway, pass --yes"), 2));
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
        passed.map_err(|error| failure("writing expired records was not confirmed".into(), error.exit_code()))
    }
}

/// Collects lines into chunks.
struct Input<'a> {
    args: &'a ProduceArgs,
    producer: &'a ProducerInfo,
    parser: Parser,
    lines: Lines,
    /// The record of the last line, if it did not fit into the previous chunk.
    held: Option<(NewRecord, Option<i32>)>,
    /// Selects the partition of records without a key. As in the Java client, it changes with every batch.
    sticky: u64,
}

impl Input<'_> {
    /// The first line that is in no chunk yet.
    fn next_line(&self) -> u64 {
        self.lines.number() + u64::from(self.held.is_none())
    }

    /// Waits for one record, and adds those that have arrived with it. The second value is set if the input has ended.
    async fn chunk(&mut self) -> (Chunk, Option<Result<(), Failure>>) {
        let max_bytes = CHUNK_BYTES.min(self.producer.max_message_bytes as usize);
        let (mut chunk, mut bytes) = (Chunk::new(), BATCH_OVERHEAD);
        self.sticky = self.sticky.wrapping_add(1);
        let sticky = (self.sticky % self.producer.partition_count.max(1) as u64) as i32;
        for _ in 0..CHUNK_RECORDS {
            let (record, partition) = match self.held.take() {
                Some(held) => held,
                None => match self.lines.next(chunk.is_empty()).await {
                    Ok(Next::Line(line)) => match self.record(&line) {
                        Ok(Some(parsed)) => parsed,
                        Ok(None) => continue,
                        Err(reason) => {
                            return (
                                chunk,
                                Some(Err(Failure::invalid_line(self.lines.number(), &reason.to_string()))),
                            );
                        }
                    },
                    Ok(Next::Pending) => break,
                    Ok(Next::End) => return (chunk, Some(Ok(()))),
                    Err(reason) => {
                        return (chunk, Some(Err(Failure::invalid_line(self.next_line(), &reason))));
                    }
                },
            };
            bytes += encoded_size(&record);
            if bytes > max_bytes && !chunk.is_empty() {
                self.held = Some((record, partition));
                break;
            }
            let (lines, records) = chunk.entry(partition.unwrap_or(sticky)).or_default();
            lines.push(self.lines.number());
            records.push(record);
        }
        (chunk, None)
    }

    /// Returns the record of a line, and its partition unless any will do.
    fn record(&self, line: &[u8]) -> Result<Option<(NewRecord, Option<i32>)>> {
        if self.args.lines.format == LineFormat::Text && !self.args.change.yes && line.contains(&b'\r') {
            bail!(
                "it contains a carriage return, which does not end a record; convert such line ends with \
                        tr '\\r' '\\n', or pass --yes to keep it in the record"
            );
        }
        let Some((record, named)) = self.parser.parse(line)? else { return Ok(None) };
        if record.key.is_none() && self.producer.requires_keys {
            bail!("it has no key, which a compacted topic requires; see --key and --key-separator");
        }
        let by_key = || record.key.as_ref().map(|key| partitioner::java(key, self.producer.partition_count));
        let partition = self.args.partition.or(named.filter(|_| !self.args.repartition)).or_else(by_key);
        if let Some(partition) = partition {
            check_partition(partition, self.producer)
                .map_err(|error| anyhow!("{error}; see --repartition"))?;
        }
        Ok(Some((record, partition)))
    }
}

fn check_partition(partition: i32, producer: &ProducerInfo) -> Result<()> {
    if (0..producer.partition_count).contains(&partition) {
        return Ok(());
    }
    Err(anyhow!(
        "the topic has no partition {partition}: its partitions are 0 to {}",
        producer.partition_count - 1
    ))
}

/// Returns an upper bound on the bytes of a record in a batch.
fn encoded_size(record: &NewRecord) -> usize {
    let length = |part: &Option<RecordBytes>| part.as_deref().map_or(0, <[u8]>::len);
    let headers =
        record.headers.iter().map(|header| HEADER_OVERHEAD + header.key.len() + length(&header.value));
    RECORD_OVERHEAD + length(&record.key) + length(&record.value) + headers.sum::<usize>()
}

const TABLE: [Column; 4] =
    [number("PARTITION", 0), number("RECORDS", 0), number("FIRST OFFSET", 0), number("LAST OFFSET", 0)];

fn describe(produced: &Produced, width: Option<u16>) -> String {
    let verb = if produced.dry_run { "Would write" } else { "Wrote" };
    let mut text = format!("{verb} {} to topic {}.\n", count(produced.records, "record"), produced.topic);
    if let Some(expired) = produced.expired_records {
        text = format!("{text}Already expired: {}.\n", count(expired, "record"));
    }
    let row = |written: &PartitionSummary| {
        let offset = |offset| known(offset, |offset: i64| offset.to_string());
        let PartitionSummary { partition, records, first_offset, last_offset } = *written;
        vec![partition.to_string(), grouped(records), offset(first_offset), offset(last_offset)]
    };
    if produced.records > 0 {
        text += &render(&TABLE, produced.partitions.iter().map(row), width);
    }
    if let Some(failure) = &produced.failure {
        text.push('\n');
        text += &failure.describe();
        text.push('\n');
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_names_every_line_that_is_missing_or_in_doubt() {
        let incomplete =
            Incomplete { not_written: vec![9, 10, 2, 3, 4, 6], unknown: vec![7, 5], error: None };
        assert_eq!(
            Failure::incomplete(incomplete, 11).describe(),
            "Lines not written: 2-4, 6, 9 and all after it.\nLines that may have been written: 5, 7."
        );
    }
}
