//! The state of the records view, and what its keys do.

use chronik_schema::search::Query;
use chronik_util::CommandLine;

use super::content::Row;
use super::{At, PartitionName, Seek, SeekResult};

/// How many steps are remembered while a record is being read, so that a key that is held down does not overshoot.
const MAX_STEPS: i32 = 8;

/// The records view.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pane {
    /// What the view was opened on.
    pub origin: Seek,
    /// The request whose response is awaited.
    awaited: Option<u64>,
    /// The steps to take after that response: forwards, or backwards if negative.
    steps: i32,
    /// The partition that was last asked for or shown.
    requested: Option<PartitionName>,
    /// The last successful result.
    pub found: Option<SeekResult>,
    /// Why the last request failed.
    pub error: Option<String>,
    /// The rows of the record.
    pub rows: Vec<Row>,
    /// The first row that is shown.
    pub scrolled: usize,
    /// Whether the key and the value are shown in hexadecimal.
    as_hex: bool,
    /// The conditions that a record must meet for the keys to go to it.
    pub conditions: Query,
}

impl Pane {
    pub(crate) fn new(origin: Seek) -> Self {
        let requested = match &origin {
            Seek::Partition(name, _) | Seek::Group(_, Some(name)) => Some(name.clone()),
            _ => None,
        };
        Self {
            origin,
            awaited: None,
            steps: 0,
            requested,
            found: None,
            error: None,
            rows: Vec::new(),
            scrolled: 0,
            as_hex: false,
            conditions: Query::default(),
        }
    }

    /// Whether a record is being read.
    pub fn is_loading(&self) -> bool {
        self.awaited.is_some()
    }

    /// Notes that a request was sent. Responses to earlier ones are ignored from now on.
    pub(crate) fn await_response(&mut self, request: u64) {
        self.awaited = Some(request);
    }

    /// Takes a response, and returns the next record to read if steps are left.
    pub(crate) fn take(
        &mut self,
        request: u64,
        result: Result<SeekResult, String>,
        columns: usize,
    ) -> Option<Seek> {
        self.awaited.take_if(|awaited| *awaited == request)?;
        let steps = std::mem::take(&mut self.steps);
        let mut found = match result {
            Ok(found) => found,
            Err(error) => {
                self.error = Some(error);
                return None;
            }
        };
        self.requested = Some(found.partition.clone());
        let has_moved = found.record.is_some();
        match self.found.take().filter(|before| !has_moved && before.partition == found.partition) {
            // At either end of the partition the record stays on the screen.
            Some(before) => found.record = before.record,
            None => self.scrolled = 0,
        }
        (self.found, self.error) = (Some(found), None);
        self.lay_out(columns);
        if has_moved { self.step(steps) } else { None }
    }

    /// Computes the rows for a width.
    pub(crate) fn lay_out(&mut self, columns: usize) {
        let record = self.found.as_ref().and_then(|found| found.record.as_ref());
        self.rows = record.map_or_default(|record| record.rows(columns, self.as_hex));
    }

    pub(crate) fn toggle_hex(&mut self, columns: usize) {
        (self.as_hex, self.scrolled) = (!self.as_hex, 0);
        self.lay_out(columns);
    }

    /// Scrolls by so many rows, in an area that shows `height` of them.
    pub(crate) fn scroll(&mut self, by: isize, height: usize) {
        let last = self.rows.len().saturating_sub(height);
        self.scrolled = self.scrolled.min(last).saturating_add_signed(by).min(last);
    }

    /// Goes so many records forwards, or backwards if negative. Returns the record to read now.
    pub(crate) fn step(&mut self, by: i32) -> Option<Seek> {
        if by == 0 || self.is_loading() {
            self.steps = (self.steps + by).clamp(-MAX_STEPS, MAX_STEPS);
            return None;
        }
        self.steps = by - by.signum();
        match self.offset() {
            Some(offset) if by > 0 => Some(self.seek(At::After(offset))),
            Some(offset) => Some(self.seek(At::Before(offset))),
            None => Some(self.seek(At::Newest)),
        }
    }

    /// Returns a position in the partition that is shown. If the first request failed, returns that one again.
    pub(crate) fn seek(&self, at: At) -> Seek {
        self.partition().map_or_else(|| self.origin.clone(), |name| self.position(name.clone(), at))
    }

    fn position(&self, name: PartitionName, at: At) -> Seek {
        if self.conditions.is_empty() {
            Seek::Partition(name, at)
        } else {
            Seek::Matching(name, at, self.conditions.clone())
        }
    }

    /// Adds a condition. Returns the newest match that is not after the record on the screen.
    pub(crate) fn require(&mut self, condition: &str) -> anyhow::Result<Seek> {
        self.conditions.add(condition)?;
        Ok(self.seek(self.offset().map_or(At::Newest, |offset| At::Before(offset.saturating_add(1)))))
    }

    /// Removes the conditions, the notes about them, and a search in progress.
    pub(crate) fn clear_conditions(&mut self) {
        (self.conditions, self.awaited, self.steps, self.error) = (Query::default(), None, 0, None);
        if let Some(found) = &mut self.found {
            found.notes.clear();
        }
    }

    /// Returns the same position as the view was opened on, in another partition.
    pub(crate) fn seek_in(&mut self, name: PartitionName) -> Seek {
        self.requested = Some(name.clone());
        match &self.origin {
            Seek::Group(group, _) if self.conditions.is_empty() => Seek::Group(group.clone(), Some(name)),
            _ => self.position(name, At::Newest),
        }
    }

    /// Returns the partition that is shown.
    pub fn partition(&self) -> Option<&PartitionName> {
        self.found.as_ref().map(|found| &found.partition)
    }

    /// Returns the partition that the user went to last, even if it could not be read.
    pub(crate) fn requested_partition(&self) -> Option<PartitionName> {
        self.requested.clone()
    }

    fn offset(&self) -> Option<i64> {
        Some(self.found.as_ref()?.record.as_ref()?.offset)
    }

    /// Returns the command that prints the record.
    pub(crate) fn command(&self) -> Option<String> {
        let (PartitionName { topic, partition }, offset) = (self.partition()?, self.offset()?);
        let command =
            CommandLine::new("chronikctl topic consume").operand(topic).option("--partition", partition);
        Some(command.option("--offset", offset).option("--limit", 1).to_string())
    }
}
