//! Reads a range of a topic page by page, and prints its records.
//!
//! Each partition has a [`cursor`], which [`bounds`] sets. Partitions take turns ([`pages`]), so records are in order
//! within a partition only. A partition that fails is retried while the others go on ([`outages`]). [`source`] sends the
//! requests, [`output`] writes the records, [`probes`] checks the result, and [`report`] describes it.
//!
//! Must never: print a record twice, pass over offsets without reporting them, or exit with 0 if a requested record may
//! be missing.

mod bounds;
mod cursor;
mod outages;
mod output;
mod pages;
mod probes;
mod report;
mod source;

use std::collections::{BTreeMap, BTreeSet};
use std::io::IsTerminal;
use std::sync::Arc;
use std::time::Instant;

use chronik_admin_types::v1::SearchFilter;
use chronik_common::admin::AdminError;
use chronik_common::admin::command::{CommandError, Console, INTERRUPTED, Report};
use chronik_schema::Decoder;
use chronik_schema::search::Query;
use tokio::time::sleep;

use self::cursor::Cursor;
use self::source::Source;
use super::decode::Failures;
use super::fields::FieldSearch;
use super::print::{PrintArgs, Printer};
use super::range::RangeArgs;
use super::summary::{self, Summary};
use super::{PAUSE, conditions, stdout};
use crate::support::INCOMPLETE;
use crate::support::call::Call;

/// Returns the partitions that are most likely to have matches, given the number of partitions.
pub(crate) type Likely<'a> = &'a dyn Fn(i32) -> BTreeSet<i32>;

/// Why a scan ended before its range did.
enum Stop {
    Limit,
    Interrupted,
    PipeClosed,
    Failed(CommandError),
}

impl<E: Into<CommandError>> From<E> for Stop {
    fn from(error: E) -> Self {
        match error.into() {
            CommandError::Admin(AdminError::Interrupted) => Self::Interrupted,
            error => Self::Failed(error),
        }
    }
}

/// One run of `topic consume` or, with a filter, of `topic search`.
pub(crate) struct Scan<'a> {
    source: Source,
    console: &'a dyn Console,
    range: &'a RangeArgs,
    /// The conditions that the nodes apply.
    filter: Option<SearchFilter>,
    fields: FieldSearch,
    printer: Printer,
    /// Present if the output is decoded.
    decoder: Option<Arc<Decoder>>,
    failures: Failures,
    /// Whether standard error is for programs.
    is_structured: bool,
    partition_count: i32,
    /// The partitions that are read before the others or, with `--quick`, instead of them.
    likely: BTreeSet<i32>,
    cursors: BTreeMap<i32, Cursor>,
    summary: Summary,
    /// Whether offsets that were not read may have requested records.
    is_incomplete: bool,
    last_progress: Instant,
}

impl<'a> Scan<'a> {
    pub(crate) async fn new(
        call: &'a Call<'_>,
        topic: &str,
        range: &'a RangeArgs,
        print: &PrintArgs,
        search: Option<(SearchFilter, Query)>,
    ) -> Result<Self, CommandError> {
        range.check().map_err(CommandError::usage)?;
        let printer = Printer::new(print, call.common.output, topic, std::io::stdout().is_terminal())?;
        let (filter, query) = search.unzip();
        let query = query.unwrap_or_default();
        let decodes = !print.no_decode && (printer.decodes() || !query.is_empty());
        let decoder =
            if decodes { call.decoder(&print.registry, &print.proto).await?.map(Arc::new) } else { None };
        let fields = FieldSearch::new(query, decoder.clone());
        let decoder = decoder.filter(|_| printer.decodes());
        Ok(Self {
            source: Source::new(call.client()?, topic, range),
            console: call.session.console,
            range,
            filter,
            fields,
            printer,
            decoder,
            failures: Failures::default(),
            is_structured: call.common.output.is_structured(),
            partition_count: 0,
            likely: BTreeSet::new(),
            cursors: BTreeMap::new(),
            summary: Summary { topic: topic.to_owned(), ..Summary::default() },
            is_incomplete: false,
            last_progress: Instant::now(),
        })
    }

    /// Reads the partitions of `--partition`, or else all, beginning with the `likely` ones.
    pub(crate) async fn run(mut self, likely: Option<Likely<'_>>) -> Result<Report, CommandError> {
        let (began, interrupted) = (Instant::now(), self.console.interrupted());
        let outcome = tokio::select! {
            // Ctrl-C also ends the reader.
            biased;
            () = interrupted => Err(Stop::Interrupted),
            outcome = self.read(likely) => outcome,
            () = stdout::closed() => Err(Stop::PipeClosed),
        };
        self.summary.elapsed_ms = began.elapsed().as_millis() as u64;
        let mut exit_code =
            if self.is_incomplete || !self.summary.not_compared.is_empty() { INCOMPLETE } else { 0 };
        let has_read_all = outcome.is_ok() && !self.is_incomplete;
        match outcome {
            Err(Stop::Failed(error)) => {
                // The offsets let the user continue where the output has ended.
                if self.summary.records > 0 && !self.is_structured {
                    self.abandon(summary::UNAVAILABLE, "the command has failed");
                    self.report()?;
                }
                return Err(error);
            }
            Err(Stop::PipeClosed) => return Ok(Report::empty(0)),
            Err(Stop::Interrupted) => {
                self.abandon(summary::INTERRUPTED, "the command was interrupted");
                exit_code = INTERRUPTED;
            }
            Err(Stop::Limit) if self.filter.is_some() => self.abandon(summary::LIMIT, "--limit was reached"),
            Err(Stop::Limit) | Ok(()) => {}
        }
        self.report()?;
        let unmatched = self.filter.as_ref().filter(|_| has_read_all && self.summary.records == 0);
        if let Some(ambiguity) =
            unmatched.and_then(|it| conditions::ambiguity(&self.fields.equalities(), &it.headers))
        {
            return Err(CommandError::Usage(ambiguity));
        }
        Ok(Report::empty(exit_code))
    }

    async fn read(&mut self, likely: Option<Likely<'_>>) -> Result<(), Stop> {
        let first = self.first_offsets().await?;
        (self.source.topic_id, self.partition_count) = (Some(first.topic_id.clone()), first.partition_count);
        self.printer.partition_count = Some(first.partition_count);
        self.source.has_extended_reads = first.has_extended_reads;
        // Other leaders would drop the values that they cannot compare, without counting them.
        if let Some(filter) = self.filter.as_mut().filter(|_| first.has_extended_reads) {
            self.fields.add_conditions_to(filter);
        }
        self.likely = likely.map_or_default(|likely| likely(self.partition_count));
        self.select();
        // The first response suffices unless a time has to be looked up.
        let mut known = self.range.since().is_none().then_some(first);
        loop {
            self.resolve(known.take()).await?;
            let has_read = self.read_to_ends().await?;
            if !self.range.follow && !self.retries_remain() {
                self.is_incomplete |= self.summary.not_read.iter().any(|it| it.code == summary::UNLIKELY);
                self.examine_held_back().await;
                self.examine_sample().await;
                return Ok(());
            }
            if !has_read {
                sleep(PAUSE).await;
            }
            if self.range.follow {
                self.poll().await?;
            }
        }
    }
}
