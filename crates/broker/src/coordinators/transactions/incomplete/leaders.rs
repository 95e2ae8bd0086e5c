//! The part of the check that reads logs, at their leaders. A reply leaves out the partitions that are not ready.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use chronik_cluster::calls::{JsonCall, LeaderCall, Method};
use chronik_cluster::now_ms;
use chronik_coordinator::Logged;
use chronik_coordinator::transactions::{Transaction, decode_key};
use chronik_log::{BatchHeader, Marker, batches};
use chronik_metadata::Rewind;
use chronik_partition::LivePartition;
use chronik_raft::GroupId;
use serde::{Deserialize, Serialize};

use super::comparison::{Comparison, Discrepancies, Evidence, Serials};
use super::rewinds::{Periods, RewindSearch};
use crate::coordinators::state_topic::visit_batch;
use crate::coordinators::transactions::Transactions;
use crate::data::transaction_registrar::in_doubt;

const READ_BYTES: usize = 1 << 20;
/// The search for a partition's last markers ends after it has read this much.
const SEARCH_BYTES: usize = 16 << 20;

/// Requests the last markers of the transactions that began up to a time, and the ids of the expired producers.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct MarkersRequest(pub(super) Vec<GroupId>, pub(super) i64);

impl JsonCall for MarkersRequest {
    const METHOD: Method = Method::SurvivingMarkers;
    type Reply = BTreeMap<GroupId, (Serials, BTreeSet<i64>)>;
}

impl LeaderCall for MarkersRequest {}

/// Requests a comparison with partitions of `__transaction_state`.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct ComparisonRequest(pub(super) Vec<GroupId>, pub(super) Evidence);

impl JsonCall for ComparisonRequest {
    const METHOD: Method = Method::CompareMarkers;
    type Reply = BTreeMap<GroupId, Discrepancies>;
}

impl LeaderCall for ComparisonRequest {}

/// Requests earlier offsets from partitions of `__consumer_offsets`.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct RewindsRequest(pub(super) Vec<GroupId>, pub(super) Periods);

impl JsonCall for RewindsRequest {
    const METHOD: Method = Method::Rewinds;
    type Reply = BTreeMap<GroupId, Vec<Rewind>>;
}

impl LeaderCall for RewindsRequest {}

impl Transactions {
    /// Responds to a [`MarkersRequest`].
    pub(crate) async fn report_markers(
        self: Arc<Self>,
        MarkersRequest(groups, until_ms): MarkersRequest,
    ) -> Result<BTreeMap<GroupId, (Serials, BTreeSet<i64>)>, String> {
        let mut reply = BTreeMap::new();
        for (partition, recovered_end) in self.ready(&groups).await? {
            let expired = partition.participants().into_iter().filter(|(_, known)| known.last_batch < 0);
            let expired = expired.map(|(producer, _)| producer).collect();
            reply.insert(partition.id(), (last_serials(&partition, recovered_end, until_ms).await, expired));
        }
        Ok(reply)
    }

    /// Responds to a [`ComparisonRequest`].
    pub(crate) async fn report_discrepancies(
        self: Arc<Self>,
        ComparisonRequest(groups, evidence): ComparisonRequest,
    ) -> Result<BTreeMap<GroupId, Discrepancies>, String> {
        let (mut reply, ready) = (BTreeMap::new(), self.ready(&groups).await?);
        let image = self.context.metadata.image();
        let metadata_recovered_ms = image.recovered_from().map_or(i64::MIN, |(_, at_ms)| at_ms);
        let deleted = image.deleted_topics().values().map(|deleted| &deleted.topic.name);
        let deleted: BTreeSet<&str> =
            deleted.chain(image.tombstones().iter().map(|topic| &topic.name)).map(String::as_str).collect();
        let is_lost = |topic: &str, index: i32| {
            !deleted.contains(topic)
                && image.topic(topic).is_none_or(|it| index as usize >= it.partitions.len())
        };
        for (partition, recovered_end) in ready {
            let (mut comparison, (start, end)) = (Comparison::new(&evidence), partition.bounds());
            let mut visit = |header: &BatchHeader, batch: &[u8]| {
                let is_new = recovered_end.is_some_and(|end| header.base_offset >= end);
                visit_batch(batch, &mut |logged| {
                    if let Logged::Record((key, Some(value))) = logged
                        && let (Ok(id), Ok(state)) = (decode_key(key), Transaction::decode(value))
                    {
                        comparison.add(&id, &state, is_new);
                        if state.serial <= metadata_recovered_ms {
                            comparison.add_lost_partitions(&state, is_lost);
                        }
                    }
                });
            };
            read_batches(&partition, start..end, &mut visit).await?;
            reply.insert(partition.id(), comparison.finish(start, recovered_end));
        }
        Ok(reply)
    }

    /// Responds to a [`RewindsRequest`].
    pub(crate) async fn report_rewinds(
        self: Arc<Self>,
        RewindsRequest(groups, periods): RewindsRequest,
    ) -> Result<BTreeMap<GroupId, Vec<Rewind>>, String> {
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
    async fn ready(&self, groups: &[GroupId]) -> Result<Vec<(Arc<LivePartition>, Option<i64>)>, String> {
        let image = self.context.current_image().await.map_err(|error| error.message)?;
        let ready = |group: &GroupId| {
            let (_, _, assigned) = image.partition(*group).filter(|(_, _, it)| it.restoring.is_none())?;
            let partition = self.context.partitions.get(*group).filter(|it| it.ready_term().is_some())?;
            let recovery = image.unchecked_recovery(assigned, now_ms());
            Some((partition, recovery.map(|it| it.reused_from.unwrap_or(it.end_offset))))
        };
        Ok(groups.iter().filter_map(ready).collect())
    }
}

/// The serial of each producer's last marker before the recovery. The partition's state has it unless the producer
/// has written since; then the log is searched backwards.
async fn last_serials(partition: &Arc<LivePartition>, recovered_end: Option<i64>, until_ms: i64) -> Serials {
    let (mut serials, mut wanted) = (Serials::new(), BTreeSet::new());
    for (producer, known) in partition.participants().into_iter().filter(|(_, known)| known.ended > 0) {
        if known.ended > until_ms || recovered_end.is_some_and(|end| known.last_batch >= end) {
            wanted.insert(producer);
        } else {
            serials.insert(producer, known.ended);
        }
    }
    let (start, end) = partition.bounds();
    let start = start.max(partition.local_log_start_offset());
    let (mut end, mut span, mut bytes) = (recovered_end.unwrap_or(end).min(end), 16_i64, 0);
    while start < end && !wanted.is_empty() && bytes < SEARCH_BYTES {
        let from = start.max(end - span);
        let mut visit = |header: &BatchHeader, batch: &[u8]| {
            bytes += batch.len();
            if header.is_control()
                && wanted.contains(&header.producer_id)
                && let Some(marker) = Marker::decode(batch).filter(|it| (1..=until_ms).contains(&it.serial))
            {
                serials.insert(header.producer_id, marker.serial);
            }
        };
        // A damaged log must not prevent the check. Without a marker, more transactions are reported.
        if let Err(error) = read_batches(partition, from..end, &mut visit).await {
            tracing::warn!(group = partition.id(), "cannot read the markers before a recovery: {error}");
            break;
        }
        wanted.retain(|producer| !serials.contains_key(producer));
        (end, span) = (from, span.saturating_mul(2));
    }
    serials
}

async fn read_batches(
    partition: &LivePartition,
    Range { start: mut at, end }: Range<i64>,
    visit: &mut (dyn FnMut(&BatchHeader, &[u8]) + Send),
) -> Result<(), String> {
    while at < end {
        let slice = partition.read_kept(at..end, READ_BYTES).await.map_err(|error| error.to_string())?;
        if slice.offsets.end <= at {
            return Err(format!("the batch at offset {at} is unreadable"));
        }
        let records = slice.pieces.concat();
        for (header, range) in batches(&records).flatten().filter(|(header, _)| header.base_offset < end) {
            visit(&header, &records[range]);
        }
        at = slice.offsets.end;
    }
    Ok(())
}
