//! The arguments that select the records to read.

use anyhow::{Result, bail};
use chronik_admin_types::v1::IsolationLevel;
use chronik_util::input;
use chronik_util::time::Time;
use clap::{Args, ValueEnum, value_parser};

use crate::support::time;

/// Which records are read.
#[derive(Debug, Clone, Args)]
pub struct RangeArgs {
    /// Partitions to read, separated by commas [default: all]
    #[arg(short, long, value_name = "N", value_delimiter = ',', value_parser = value_parser!(i32).range(0..))]
    pub partition: Vec<i32>,

    /// Start at this offset [default: the log start offset]
    #[arg(long, group = "start", value_parser = value_parser!(i64).range(0..))]
    pub offset: Option<i64>,

    /// Start at the first record at or after this time, such as 10m or "2026-11-28 08:00"
    ///
    /// With --until, records with an earlier timestamp are left out too.
    #[arg(long, group = "start", value_name = "TIME", value_parser = time::parse)]
    since: Option<Time>,

    /// Start N records before the end of each partition
    #[arg(long, group = "start", value_name = "N")]
    pub last: Option<u32>,

    /// Stop before this offset [default: the end when the command starts]
    #[arg(long, value_name = "OFFSET", value_parser = value_parser!(i64).range(0..))]
    pub until_offset: Option<i64>,

    /// Read only records with a timestamp before this time
    ///
    /// Timestamps need not rise with the offsets, so the leaders examine the rest of each partition, unless --quick is
    /// given.
    #[arg(long, value_name = "TIME", value_parser = time::parse)]
    until: Option<Time>,

    /// Stop after printing N records
    #[arg(short = 'n', long, value_name = "N", value_parser = value_parser!(u64).range(1..))]
    pub limit: Option<u64>,

    /// Read only the likely places, and exit with 10 if that leaves any offsets out
    ///
    /// With --until, each partition ends at its first record at or after that time. A search for a key reads only the
    /// partitions that the usual partitioners choose for it.
    #[arg(long, conflicts_with = "follow")]
    pub quick: bool,

    /// Wait for new records, also in new partitions, until interrupted
    #[arg(short, long, conflicts_with_all = ["until", "until_offset"])]
    pub follow: bool,

    /// Which records of transactions are read
    #[arg(long, value_enum, value_name = "LEVEL", ignore_case = true, default_value = "read_committed")]
    pub isolation: IsolationArg,

    /// Give up on a partition that is unavailable for this long, and exit with 10; --follow never gives up
    #[arg(long, value_name = "DURATION", default_value = "15s", value_parser = input::seconds)]
    pub timeout: u64,
}

/// Kafka's `isolation.level`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum IsolationArg {
    /// Skip aborted transactions, and stop at the first open one
    #[value(name = "read_committed", alias = "read-committed")]
    ReadCommitted,
    /// Include aborted and open transactions
    #[value(name = "read_uncommitted", alias = "read-uncommitted")]
    ReadUncommitted,
}

impl From<IsolationArg> for IsolationLevel {
    fn from(level: IsolationArg) -> Self {
        match level {
            IsolationArg::ReadCommitted => Self::ReadCommitted,
            IsolationArg::ReadUncommitted => Self::ReadUncommitted,
        }
    }
}

impl RangeArgs {
    /// The time of `--since`, in milliseconds since 1970.
    pub(super) fn since(&self) -> Option<i64> {
        Time::period(self.since, self.until).0
    }

    /// The time of `--until`, in milliseconds since 1970.
    pub(super) fn until(&self) -> Option<i64> {
        Time::period(self.since, self.until).1
    }

    /// Rejects a range that ends before it starts.
    pub(super) fn check(&self) -> Result<()> {
        let is_reversed =
            |start: Option<i64>, end: Option<i64>| start.zip(end).is_some_and(|(start, end)| end < start);
        if is_reversed(self.offset, self.until_offset) {
            bail!("--until-offset is below --offset; swap them");
        }
        if is_reversed(self.since(), self.until()) {
            bail!("--until is earlier than --since; swap them");
        }
        Ok(())
    }
}
