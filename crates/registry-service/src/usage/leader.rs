//! Scans partitions at their leader, on demand and for a limited time. The leader remembers how far it has come, so
//! each record is scanned once, and producing costs nothing.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use chronik_cluster::calls::{LeaderCall, Method, PeerError, json_call};
use chronik_formats::wire::{Field, SchemaId};
use chronik_partition::{LivePartition, ReadError};
use chronik_raft::GroupId;
use chronik_registry::State;
use chronik_util::blocking;
use futures::future::join_all;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, timeout_at};

use super::scan::{Marker, Scan, Span};
use super::versions_of;
use crate::Registry;
use crate::topic::LogId;

/// The bytes of the log that are read at a time.
const SLICE_BYTES: usize = 2 << 20;
const WINDOW_SLICE_BYTES: usize = 128 << 10;
/// How long a leader waits for a read beyond the time of the request.
pub(super) const READ_TIMEOUT: Duration = Duration::from_secs(1);
/// After this time, a scan is repeated if ids that it did not list may have been imported.
const UNLISTED_MAX_AGE: Duration = Duration::from_mins(10);

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct ScanRequest {
    /// In the order in which they are scanned. A range limits the scan, which is then not remembered.
    pub partitions: Vec<(GroupId, Option<Range<i64>>)>,
    /// No further read begins after this time.
    pub time_ms: u64,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct PartitionScan {
    pub spans: Vec<(Field, Marker, Span)>,
    /// The number of offsets that are left.
    pub unscanned: u64,
    /// Whether some records could not be read.
    pub is_damaged: bool,
}

json_call!(Method::ScanSchemaIds, ScanRequest => Vec<(GroupId, PartitionScan)>);
impl LeaderCall for ScanRequest {}

/// The scans of the partitions that this node leads.
#[derive(Default)]
pub(crate) struct Scans {
    remembered: Mutex<BTreeMap<GroupId, Remembered>>,
    /// Held for one slice, so that scans take turns on one thread.
    turn: tokio::sync::Mutex<()>,
}

#[derive(Clone)]
struct Remembered {
    scan: Scan,
    log: Option<LogId>,
    /// How far compaction had come when the scan began.
    compacted: i64,
    began: Instant,
    /// Whether it has reached the end once. Until then it is not repeated, or a long one would never end.
    has_finished: bool,
}

impl Remembered {
    /// Whether this scan can be continued in place of a `new` one.
    fn replaces(&self, new: &Self) -> bool {
        let has_unlisted = self.scan.spans.keys().any(|(_, marker)| *marker == Marker::OtherId);
        let is_outdated =
            self.compacted != new.compacted || has_unlisted && self.began.elapsed() > UNLISTED_MAX_AGE;
        self.log == new.log
            && self.scan.offsets.start <= new.scan.offsets.start
            && !(self.has_finished && is_outdated)
    }
}

impl Registry {
    /// Omits the partitions that this node does not lead.
    pub(crate) async fn scan_here(
        self: Arc<Self>,
        request: ScanRequest,
    ) -> Result<Vec<(GroupId, PartitionScan)>, PeerError> {
        let deadline = Instant::now() + Duration::from_millis(request.time_ms);
        self.scans.remembered.lock().retain(|group, _| self.context.partitions.get(*group).is_some());
        let led = join_all(request.partitions.into_iter().map(async |(group, range)| {
            let partition = self.context.confirmed_leader(group).await?;
            Some((partition.bounds(), partition, range))
        }));
        let led = led.await;
        // This follows the bounds, so the state has every id that was registered before the records were written.
        let state = self.current().await.map_err(PeerError::other)?.state.clone();
        let image = self.context.metadata.image();
        let mut scans = Vec::new();
        for ((start, end), partition, range) in led.into_iter().flatten() {
            let group = partition.id();
            let (scan, end, has_failed) = if let Some(range) = range {
                let (scan, end) = (Scan::from_offset(range.start.max(start)), range.end.min(end));
                let (scan, has_failed) =
                    self.extend(&partition, scan, end, WINDOW_SLICE_BYTES, &state, deadline).await;
                (scan, end, has_failed)
            } else {
                let mut known = self.remembered(&partition, LogId::of(&image, group), start);
                let (scan, has_failed) =
                    self.extend(&partition, known.scan, end, SLICE_BYTES, &state, deadline).await;
                known = Remembered {
                    has_finished: known.has_finished || scan.offsets.end >= end,
                    scan: scan.clone(),
                    ..known
                };
                self.scans.remembered.lock().insert(group, known);
                (scan, end, has_failed)
            };
            let is_restoring = image.partition(group).is_none_or(|(.., it)| !image.is_readable(it));
            let result = PartitionScan {
                spans: scan.spans.into_iter().map(|((field, marker), span)| (field, marker, span)).collect(),
                unscanned: u64::try_from(end - scan.offsets.end).unwrap_or(0),
                is_damaged: has_failed || is_restoring || scan.damaged.is_some(),
            };
            scans.push((group, result));
        }
        Ok(scans)
    }

    fn remembered(&self, partition: &LivePartition, log: Option<LogId>, start: i64) -> Remembered {
        let compacted = partition.clean_range().map_or(0, |_| partition.cleaning().map_or(0, |it| it.below));
        let new = Remembered {
            scan: Scan::from_offset(start),
            log,
            compacted,
            began: Instant::now(),
            has_finished: false,
        };
        let known =
            self.scans.remembered.lock().get(&partition.id()).filter(|known| known.replaces(&new)).cloned();
        let mut remembered = known.unwrap_or(new);
        remembered.scan.trim(start);
        remembered
    }

    /// Continues a scan up to the offset `end`, or until the deadline. Also returns whether a read has failed.
    async fn extend(
        &self,
        partition: &Arc<LivePartition>,
        mut scan: Scan,
        end: i64,
        slice_bytes: usize,
        state: &State,
        deadline: Instant,
    ) -> (Scan, bool) {
        while scan.offsets.end < end && Instant::now() < deadline {
            let from = scan.offsets.end;
            let read =
                async { (self.scans.turn.lock().await, partition.read(from, slice_bytes, true).await) };
            let (slice, _turn) = match timeout_at(deadline + READ_TIMEOUT, read).await {
                Ok((turn, Ok(slice))) if slice.offsets.end > from => (slice, turn),
                Ok((_, Err(ReadError::OutOfRange { log_start_offset, .. }))) if from < log_start_offset => {
                    scan.trim(log_start_offset);
                    continue;
                }
                Ok(_) => return (scan, true),
                Err(_) => break,
            };
            let (mut next, state) = (scan.clone(), state.clone());
            let extended = blocking::run(move || {
                next.extend(&slice, end, &|id: SchemaId| versions_of(&state, id).next().is_some());
                next
            });
            match extended.await {
                Some(next) => scan = next,
                None => return (scan, true),
            }
        }
        (scan, false)
    }
}
