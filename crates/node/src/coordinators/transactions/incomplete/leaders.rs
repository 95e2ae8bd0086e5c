//! The part of the check that reads logs, at their leaders. A reply leaves out the partitions that are not ready.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use chronik_cluster::calls::{LeaderCall, Method, PeerError, json_call};
use chronik_cluster::now_ms;
use chronik_coordinator::Logged;
use chronik_coordinator::transactions::{Transaction, decode_key};
use chronik_log::{BatchHeader, Marker, Participant, batches};
use chronik_metadata::Rewind;
use chronik_partition::LivePartition;
use chronik_raft::GroupId;
use serde::{Deserialize, Serialize};

use super::comparison::{Comparison, Discrepancies, Evidence, Serials};
use super::rewinds::{Periods, RewindSearch};
use super::topics::Topics;
use crate::coordinators::state_topic::visit_batch;
use crate::coordinators::transactions::Transactions;
use crate::data::transaction_registrar::in_doubt;

const READ_BYTES: usize = 1 << 20;
/// The search for a partition's last markers ends after it has read this much.
const SEARCH_BYTES: usize = 16 << 20;

/// Requests the last markers of the transactions that began up to a time.
#[derive(Clone, Serialize, Deserialize)]
pub struct MarkersRequest(pub(super) Vec<GroupId>, pub(super) i64);

json_call!(Method::SurvivingMarkers, MarkersRequest => BTreeMap<GroupId, PartitionMarkers>);

/// The serials, the expired producers and the uncertain ones, as in [`LastMarkers`](super::comparison::LastMarkers).
#[derive(Serialize, Deserialize)]
pub struct PartitionMarkers(
    pub(super) Serials,
    pub(super) BTreeSet<i64>,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")] pub(super) BTreeSet<i64>,
);

impl LeaderCall for MarkersRequest {}

/// Requests a comparison with partitions of `__transaction_state`.
#[derive(Clone, Serialize, Deserialize)]
pub struct ComparisonRequest(pub(super) Vec<GroupId>, pub(super) Evidence);

json_call!(Method::CompareMarkers, ComparisonRequest => BTreeMap<GroupId, Discrepancies>);
impl LeaderCall for ComparisonRequest {}

/// Requests earlier offsets from partitions of `__consumer_offsets`.
#[derive(Clone, Serialize, Deserialize)]
pub struct RewindsRequest(pub(super) Vec<GroupId>, pub(super) Periods);

json_call!(Method::Rewinds, RewindsRequest => BTreeMap<GroupId, Vec<Rewind>>);
impl LeaderCall for RewindsRequest {}

impl Transactions {
    /// Responds to a [`MarkersRequest`].
    pub async fn report_markers(
        self: Arc<Self>,
        MarkersRequest(groups, until_ms): MarkersRequest,
    ) -> Result<BTreeMap<GroupId, PartitionMarkers>, PeerError> {
        let (mut reply, ready) = (BTreeMap::new(), self.ready(&groups).await?);
        let image = self.context.metadata.image();
        // A transaction in doubt may still end with an unknown outcome.
        for (partition, recovered_end) in ready.iter().filter(|(it, _)| in_doubt(&image, it).is_empty()) {
            let participants = self.registrar.recovered_producers.earliest(&image, partition);
            reply.insert(
                partition.id(),
                last_markers(partition, &participants, *recovered_end, until_ms).await,
            );
        }
        Ok(reply)
    }

    /// Responds to a [`ComparisonRequest`].
    pub async fn report_discrepancies(
        self: Arc<Self>,
        ComparisonRequest(groups, evidence): ComparisonRequest,
    ) -> Result<BTreeMap<GroupId, Discrepancies>, PeerError> {
        let (mut reply, ready) = (BTreeMap::new(), self.ready(&groups).await?);
        let image = self.context.metadata.image();
        let topics = Topics::new(&image);
        for (partition, recovered_end) in ready {
            let (mut comparison, (start, end)) = (Comparison::new(&evidence), partition.bounds());
            let mut visit = |header: &BatchHeader, batch: &[u8]| {
                let is_new = recovered_end.is_some_and(|end| header.base_offset >= end);
                visit_batch(batch, &mut |logged| {
                    if let Logged::Record((key, Some(value))) = logged
                        && let (Ok(id), Ok(state)) = (decode_key(key), Transaction::decode(value))
                    {
                        comparison.add(&id, &state, is_new, |commit, at| topics.locate(commit, at));
                    }
                });
            };
            read_batches(&partition, start..end, &mut visit).await?;
            reply.insert(partition.id(), comparison.finish(start, recovered_end));
        }
        Ok(reply)
    }

    /// Responds to a [`RewindsRequest`].
    pub async fn report_rewinds(
        self: Arc<Self>,
        RewindsRequest(groups, periods): RewindsRequest,
    ) -> Result<BTreeMap<GroupId, Vec<Rewind>>, PeerError> {
        let mut reply = BTreeMap::new();
        for (partition, _) in self.ready(&groups).await? {
            // A transaction in doubt may still commit offsets.
            if in_doubt(&self.context.metadata.image(), &partition).is_empty() {
                let (mut search, (start, end)) = (RewindSearch::default(), partition.bounds());
                read_batches(&partition, start..end, &mut |_, batch| search.add(batch, &periods)).await?;
                reply.insert(partition.id(), search.finish());
            }
        }
        Ok(reply)
    }

    /// The partitions that this node leads and that have their records, each with its end at an unchecked recovery.
    async fn ready(&self, groups: &[GroupId]) -> Result<Vec<(Arc<LivePartition>, Option<i64>)>, PeerError> {
        let image = self.context.current_image().await.map_err(PeerError::other)?;
        let ready = |group: &GroupId| {
            let (_, _, assigned) = image.partition(*group).filter(|(_, _, it)| it.restoring.is_none())?;
            let partition = self.context.partitions.ready_leader(*group)?;
            let recovery = image.unchecked_recovery(assigned, now_ms());
            Some((partition, recovery.map(|it| it.reused_from.unwrap_or(it.end_offset))))
        };
        Ok(groups.iter().filter_map(ready).collect())
    }
}

/// Finds each producer's last marker before the recovery. The `participants` have it unless the producer had written
/// again; then the log is searched backwards.
async fn last_markers(
    partition: &Arc<LivePartition>,
    participants: &[(i64, Participant)],
    recovered_end: Option<i64>,
    until_ms: i64,
) -> PartitionMarkers {
    let (mut serials, mut wanted) = (Serials::new(), BTreeSet::new());
    for &(producer, known) in participants.iter().filter(|(_, known)| known.ended > 0) {
        if known.ended > until_ms || recovered_end.is_some_and(|end| known.last_batch >= end) {
            wanted.insert(producer);
        } else {
            serials.insert(producer, known.ended);
        }
    }
    let mut uncertain = wanted.clone();
    let (start, end) = partition.bounds();
    let start = start.max(partition.local_log_start_offset());
    let (mut end, mut span, mut bytes) = (recovered_end.unwrap_or(end).min(end), 16_i64, 0);
    // The last batch from which compaction has removed something. It may have been a marker.
    let mut last_gap = None;
    while start < end && !wanted.is_empty() && bytes < SEARCH_BYTES {
        let (from, mut found) = (start.max(end - span), BTreeMap::new());
        let mut visit = |header: &BatchHeader, batch: &[u8]| {
            bytes += batch.len();
            if header.count <= header.last_offset_delta {
                last_gap = last_gap.max(Some(header.base_offset));
            } else if header.is_control()
                && wanted.contains(&header.producer_id)
                && let Some(marker) = Marker::decode(batch).filter(|it| (1..=until_ms).contains(&it.serial))
            {
                found.insert(header.producer_id, (marker.serial, header.base_offset));
            }
        };
        // A damaged log must not prevent the check.
        if let Err(error) = read_batches(partition, from..end, &mut visit).await {
            tracing::warn!(group = partition.id(), "cannot read the markers before a recovery: {error}");
            break;
        }
        for (producer, (serial, offset)) in found {
            serials.insert(producer, serial);
            wanted.remove(&producer);
            if last_gap < Some(offset) {
                uncertain.remove(&producer);
            }
        }
        (end, span) = (from, span.saturating_mul(2));
    }
    if end == 0 && last_gap.is_none() {
        uncertain.clear();
    }
    let expired = participants.iter().filter(|(_, known)| known.last_batch < 0);
    PartitionMarkers(serials, expired.map(|(producer, _)| *producer).collect(), uncertain)
}

async fn read_batches(
    partition: &LivePartition,
    Range { start: mut at, end }: Range<i64>,
    visit: &mut (dyn FnMut(&BatchHeader, &[u8]) + Send),
) -> Result<(), PeerError> {
    while at < end {
        let slice = partition.read_kept(at..end, READ_BYTES).await.map_err(PeerError::other)?;
        if slice.offsets.end <= at {
            return Err(PeerError::Other(format!("the batch at offset {at} is unreadable")));
        }
        let records = slice.pieces.concat();
        for (header, range) in batches(&records).flatten().filter(|(header, _)| header.base_offset < end) {
            visit(&header, &records[range]);
        }
        at = slice.offsets.end;
    }
    Ok(())
}
