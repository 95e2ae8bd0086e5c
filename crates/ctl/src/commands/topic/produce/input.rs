//! Reads the input of `topic produce` in portions that fit into one batch, and rejects invalid lines.

use std::time::Duration;

use anyhow::{Result, anyhow, bail};
use chronik_admin_types::v1::{NewRecord, ProducerInfo, RecordBytes};
use tokio::time::{Instant, timeout_at};

use super::args::ProduceArgs;
use super::placement::Placement;
use super::report::Failure;
use crate::support::records::lines::{Lines, Next};
use crate::support::records::parse::{LineFormat, Parser};
use crate::support::records::parsed::{Line, Parsed};

/// The most records and bytes of a chunk. A larger record is a chunk of its own.
const CHUNK_RECORDS: usize = 2_000;
const CHUNK_BYTES: usize = 1 << 20;
/// How long the first lines of a copy wait for more, because a few keys do not reveal the source's partitioner.
const SOURCE_SAMPLE_TIMEOUT: Duration = Duration::from_secs(1);
/// Upper bounds on what a batch, a record and a header need in addition to keys and values.
const BATCH_OVERHEAD: usize = 61;
const RECORD_OVERHEAD: usize = 36;
const HEADER_OVERHEAD: usize = 10;

/// Collects the lines of a chunk.
pub(super) struct Input<'a> {
    args: &'a ProduceArgs,
    producer: &'a ProducerInfo,
    parser: Parser,
    lines: Lines,
    /// The last line, if it did not fit into the previous chunk.
    held: Option<Line>,
    has_warned: bool,
    /// A message for the user that has not been shown yet.
    pub warning: Option<String>,
}

impl<'a> Input<'a> {
    pub(super) fn new(
        args: &'a ProduceArgs,
        producer: &'a ProducerInfo,
        parser: Parser,
        lines: Lines,
    ) -> Self {
        Self { args, producer, parser, lines, held: None, has_warned: false, warning: None }
    }

    /// The first line that is in no chunk yet.
    pub(super) fn next_line(&self) -> u64 {
        self.lines.number() + u64::from(self.held.is_none())
    }

    /// Waits for one record, and adds those that have arrived with it. The second value is set if the input has ended.
    pub(super) async fn chunk(
        &mut self,
        placement: &Placement<'_>,
    ) -> (Vec<Line>, Option<Result<(), Failure>>) {
        let max_bytes = CHUNK_BYTES.min(self.producer.max_message_bytes as usize);
        let (mut chunk, mut bytes) = (Vec::new(), BATCH_OVERHEAD);
        let mut deadline = None;
        for _ in 0..CHUNK_RECORDS {
            let line = match self.held.take() {
                Some(held) => held,
                None => match self.next(chunk.is_empty(), deadline).await {
                    Ok(Next::Line(text)) => match self.line(&text, placement) {
                        Ok(Some(line)) => line,
                        Ok(None) => continue,
                        Err(reason) => {
                            let failure = Failure::invalid_line(self.lines.number(), &reason.to_string());
                            return (chunk, Some(Err(failure)));
                        }
                    },
                    Ok(Next::Pending) => break,
                    Ok(Next::End) => return (chunk, Some(Ok(()))),
                    Err(reason) => {
                        return (chunk, Some(Err(Failure::invalid_line(self.next_line(), &reason))));
                    }
                },
            };
            bytes += encoded_size(&line.record);
            if bytes > max_bytes && !chunk.is_empty() {
                self.held = Some(line);
                break;
            }
            if deadline.is_none() && placement.may_adopt_source(&line) {
                deadline = Some(Instant::now() + SOURCE_SAMPLE_TIMEOUT);
            }
            chunk.push(line);
        }
        (chunk, None)
    }

    async fn next(&mut self, is_first: bool, deadline: Option<Instant>) -> Result<Next, String> {
        match deadline {
            Some(deadline) => timeout_at(deadline, self.lines.next(true)).await.unwrap_or(Ok(Next::Pending)),
            None => self.lines.next(is_first).await,
        }
    }

    /// Parses and checks the line that was read last.
    fn line(&mut self, text: &[u8], placement: &Placement<'_>) -> Result<Option<Line>> {
        if self.args.lines.format == LineFormat::Text && !self.args.change.yes && text.contains(&b'\r') {
            bail!(
                "it contains a carriage return, which does not end a record; convert such line ends with \
                        tr '\\r' '\\n', or pass --yes to keep it in the record"
            );
        }
        let Some(Parsed { record, origin, unverified }) = self.parser.parse(text)? else { return Ok(None) };
        if record.key.is_none() && self.producer.requires_keys {
            bail!("it has no key, which a compacted topic requires; see --key and --key-separator");
        }
        let line = Line { number: self.lines.number(), record, origin };
        if let Some(name) = unverified.filter(|_| !self.has_warned) {
            let risk = format!(
                "{name}_decoded has no checksum, so it may have been edited, but only the field {name} is written"
            );
            if !self.args.change.yes {
                bail!("its field {risk}; remove {name}_decoded, or pass --yes");
            }
            self.has_warned = true;
            self.warning = Some(format!("Warning: from line {} on, {risk}.", line.number));
        }
        if let Some(partition) = placement.prescribed(&line) {
            check_partition(partition, self.producer)
                .map_err(|error| anyhow!("{error}; see --repartition"))?;
        }
        Ok(Some(line))
    }
}

pub(super) fn check_partition(partition: i32, producer: &ProducerInfo) -> Result<()> {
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
