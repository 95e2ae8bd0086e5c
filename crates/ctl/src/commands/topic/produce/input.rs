//! Reads the input of `topic produce` in portions that fit into one batch, and rejects invalid lines.

use std::time::Duration;

use anyhow::{Result, anyhow, bail};
use chronik_admin_types::v1::ProducerInfo;
use tokio::time::{Instant, timeout, timeout_at};

use super::args::ProduceArgs;
use super::placement::Placement;
use super::report::Failure;
use crate::support::records::lines::{Lines, Next};
use crate::support::records::parse::{LineFormat, Parser};
use crate::support::records::parsed::{Line, Parsed};
use crate::support::records::writer::{batch_capacity, encoded_size};

/// The most records of a portion.
const PORTION_RECORDS: usize = 2_000;
/// How long the first lines of a copy wait for more, because a few keys do not reveal the source's partitioner.
const SOURCE_SAMPLE_TIMEOUT: Duration = Duration::from_secs(1);

/// Collects the lines of a portion.
pub(super) struct Input<'a> {
    args: &'a ProduceArgs,
    producer: &'a ProducerInfo,
    parser: Parser,
    lines: Lines,
    /// The last line, if it did not fit into the previous portion.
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

    /// The first line that is in no portion yet.
    pub(super) fn next_line(&self) -> u64 {
        self.lines.number() + u64::from(self.held.is_none())
    }

    /// Waits for one record, and adds those that have arrived with it. With `linger`, it waits for any record, but
    /// only that long in all, and subtracts the time. The second value is set if the input has ended.
    pub(super) async fn portion(
        &mut self,
        placement: &Placement<'_>,
        mut linger: Option<&mut Duration>,
    ) -> (Vec<Line>, Option<Result<(), Failure>>) {
        let max_bytes = batch_capacity(self.producer);
        let (mut portion, mut bytes) = (Vec::new(), 0);
        let mut deadline = None;
        for _ in 0..PORTION_RECORDS {
            let line = match self.held.take() {
                Some(held) => held,
                None => match self.next(portion.is_empty(), deadline, linger.as_deref_mut()).await {
                    Ok(Next::Line(text)) => match self.line(&text, placement) {
                        Ok(Some(line)) => line,
                        Ok(None) => continue,
                        Err(reason) => {
                            let failure = Failure::invalid_line(self.lines.number(), &reason.to_string());
                            return (portion, Some(Err(failure)));
                        }
                    },
                    Ok(Next::Pending) => break,
                    Ok(Next::End) => return (portion, Some(Ok(()))),
                    Err(reason) => {
                        return (portion, Some(Err(Failure::invalid_line(self.next_line(), &reason))));
                    }
                },
            };
            bytes += encoded_size(&line.record);
            if bytes > max_bytes && !portion.is_empty() {
                self.held = Some(line);
                break;
            }
            if deadline.is_none() && placement.may_adopt_source(&line) {
                deadline = Some(Instant::now() + SOURCE_SAMPLE_TIMEOUT);
            }
            portion.push(line);
        }
        (portion, None)
    }

    async fn next(
        &mut self,
        is_first: bool,
        deadline: Option<Instant>,
        linger: Option<&mut Duration>,
    ) -> Result<Next, String> {
        if let Some(deadline) = deadline {
            return timeout_at(deadline, self.lines.next(true)).await.unwrap_or(Ok(Next::Pending));
        }
        match (self.lines.next(is_first && linger.is_none()).await, linger) {
            (Ok(Next::Pending), Some(linger)) if !linger.is_zero() => {
                let began = Instant::now();
                let next = timeout(*linger, self.lines.next(true)).await;
                *linger = linger.saturating_sub(began.elapsed());
                next.unwrap_or(Ok(Next::Pending))
            }
            (next, _) => next,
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
