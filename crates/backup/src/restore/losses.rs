//! Names the records that a restore, a standby or a recovery cannot get from the archive, and records that the
//! operator has accepted their loss.
//!
//! Must never: accept the loss of records beyond the last gap that the operator is shown.

use std::ops::Range;

use chronik_admin_types::v1::{RestoreResult, RestoredTopic};
use chronik_archive::gaps::{self, Depth, Gap};
use chronik_archive::search::{Copies, Search};
use chronik_archive::settings::TopicSettings;
use chronik_archive::{Store, StoreError};
use chronik_metadata::{Command, Restoring, SAFEGUARD_LEVEL, is_tiered};
use chronik_raft::GroupId;
use futures::{StreamExt, TryStreamExt, stream};

use super::{AT_ONCE, Goal, TIMEOUT};
use crate::Archive;
use crate::live_log::{ArchivedOffsets, LeaderLog};
use crate::transactions::Plan;
use crate::transactions::gaps::open_at_gaps;
use chronik_node::base::errors::{ServiceError, listed};

/// How many partitions are read at the same time. Each holds one object.
const CONCURRENT_READS: usize = 4;

/// A partition that is to get records from the archive.
pub(crate) struct Demand {
    /// Its name, such as `orders-3`.
    pub(crate) name: String,
    pub(crate) from: Restoring,
    /// The first offset that it lacks.
    pub(crate) first: i64,
}

/// The gaps in the records of one partition.
#[derive(Default)]
pub(crate) struct Loss {
    /// How many records are missing or corrupt.
    pub(crate) records: i64,
    /// The end of the last gap; 0 if there is none.
    pub(crate) end: i64,
    pub(crate) warning: Option<String>,
}

/// The partitions of a topic that is to be restored, and the gaps in their records.
pub(super) struct PlannedTopic {
    pub(super) partitions: Vec<Restoring>,
    pub(super) losses: Vec<Loss>,
}

impl PlannedTopic {
    /// Whether it has lost records, and a listing shows none of them.
    pub(super) fn is_only_corrupt(&self) -> bool {
        self.partitions.iter().all(|from| from.missing == 0)
            && self.losses.iter().any(|loss| loss.records > 0)
    }

    /// Names the partitions whose leaders would stop at a gap.
    pub(super) fn stop_warning(&self, name: &str) -> Option<String> {
        let stopping = self.partitions.iter().zip(&self.losses).filter(|(_, loss)| loss.records > 0);
        let names = listed(stopping.map(|(from, _)| format!("{name}-{}", from.partition)))?;
        Some(format!(
            "these partitions would stop before their corrupt records, and stay unavailable: {names}"
        ))
    }

    pub(super) fn view(&self, name: &str, obstacle: Option<String>) -> RestoredTopic {
        // The first copy of a standby ends before the missing records.
        let records = |(from, loss): (&Restoring, &Loss)| {
            from.end - from.start - if from.follows { 0 } else { loss.records }
        };
        RestoredTopic {
            topic: name.to_owned(),
            partitions: self.partitions.len() as u64,
            records: self.partitions.iter().zip(&self.losses).map(records).sum(),
            missing: self.losses.iter().map(|loss| loss.records).sum(),
            obstacle,
        }
    }
}

/// The loss of each partition. The `plan` supplies the names of transactions.
pub(crate) async fn losses(
    search: &Search,
    demands: &[Demand],
    depth: Depth,
    plan: Option<&Plan>,
) -> Result<Vec<Loss>, StoreError> {
    let searches: Vec<_> = demands.iter().map(|demand| loss(search, demand, depth, plan)).collect();
    let at_once = if depth == Depth::Records { CONCURRENT_READS } else { AT_ONCE };
    stream::iter(searches).buffered(at_once).try_collect().await
}

async fn loss(
    search: &Search,
    Demand { name, from, first }: &Demand,
    depth: Depth,
    plan: Option<&Plan>,
) -> Result<Loss, StoreError> {
    let (store, key) = (&search.store, (from.topic, from.partition));
    let mut offsets: Range<i64> = *first..from.end;
    if !from.follows && (offsets.is_empty() || depth == Depth::Listing && from.missing == 0) {
        return Ok(Loss::default());
    }
    let mut log = search.log(key.0, key.1, Copies::Only(from.copy_ms)).await?;
    if from.follows {
        // A standby also needs the later records, and takes them from a compacted copy if it must.
        offsets.end = offsets.end.max(log.extent(store).await?.unwrap_or_default().end);
        offsets.start = offsets.start.max(log.began(store, *first).await?).min(offsets.end);
        if log.lacks(&offsets) > 0 {
            log = search.log(key.0, key.1, Copies::Best).await?;
        }
    }
    let gaps = gaps::find(search, key, &log, offsets, depth).await?;
    let (Some(last), Some(all)) = (gaps.last(), listed(gaps.iter().map(Gap::to_string))) else {
        // The partition has records whose tombstones the copy may no longer have.
        let misses_deletions = from.follows
            && *first > from.start
            && log.copy.is_some_and(|copy| Some(copy.ms) != from.copy_ms && copy.tombstones > *first);
        let warning = misses_deletions.then(|| {
            format!("the records of {name} from offset {first} on were compacted before they were copied, so deleted keys may remain")
        });
        return Ok(Loss { warning, ..Loss::default() });
    };
    let mut warning = format!("the archive has lost records of {name}: {all}");
    if let Some(plan) = plan
        && let Some(names) = plan.names(&open_at_gaps(store, &log, from.start, &gaps).await?)
    {
        warning = format!(
            "{warning}; transactions of that time may be incomplete: those of {names} are open at the gap, and are aborted \
             in this partition even if they were committed; read_uncommitted returns their records"
        );
    }
    Ok(Loss { records: gaps.iter().map(|gap| gap.lost).sum(), end: last.offsets.end, warning: Some(warning) })
}

/// Extends a partition's records to those that its live leader has tiered. The archive may have lost every trace of them.
pub(super) fn include_tiered(from: &mut Restoring, tiered: &ArchivedOffsets) {
    if tiered.settled > from.end.max(tiered.start) {
        from.missing += tiered.settled - from.end.max(tiered.start);
        if tiered.start >= from.end {
            (from.start, from.missing) = (tiered.start, tiered.settled - tiered.start);
        }
        from.end = tiered.settled;
    }
}

impl Archive {
    /// Whether the leaders of restored partitions stop at gaps, and the metadata can record their acceptance.
    pub(crate) fn stops_at_gaps(&self) -> bool {
        self.context.metadata.image().level() >= SAFEGUARD_LEVEL
    }

    /// Finds the gaps in the records that the `partitions` of a topic are to get.
    pub(super) async fn plan_topic(
        &self,
        search: &Search,
        topic: &TopicSettings,
        partitions: Vec<Restoring>,
        goal: Goal<'_>,
        depth: Depth,
    ) -> Result<PlannedTopic, StoreError> {
        // Such a topic is not restored, whatever the operator accepts.
        if topic.inherits_from.is_some() || self.context.metadata.image().erased_topics().contains(&topic.id)
        {
            let losses =
                partitions.iter().map(|from| Loss { records: from.missing, ..Loss::default() }).collect();
            return Ok(PlannedTopic { partitions, losses });
        }
        let demand = |from: &Restoring| Demand {
            name: format!("{}-{}", topic.name, from.partition),
            from: from.clone(),
            first: from.start,
        };
        let demands: Vec<_> = partitions.iter().map(demand).collect();
        let plan = if let Goal::Restore(plan) = goal { Some(plan) } else { None };
        Ok(PlannedTopic { losses: losses(search, &demands, depth, plan).await?, partitions })
    }

    /// The offsets that each partition of a live tiered topic relies on the archive to have. They are 0 for a partition whose
    /// leader does not respond: a restore must work when the original is unavailable.
    pub(super) async fn tiered_offsets(&self, topic: &TopicSettings) -> Vec<ArchivedOffsets> {
        let image = self.context.metadata.image();
        let live = image.topic_by_id(&topic.id).filter(|live| is_tiered(live));
        let query = async |group: GroupId| {
            self.context.leadership(group)?;
            LeaderLog { context: &self.context, group }.archived_offsets().await.ok()
        };
        let queries: Vec<_> =
            live.iter().flat_map(|live| &live.partitions).map(|it| query(it.group)).collect();
        stream::iter(queries).buffered(AT_ONCE).map(Option::unwrap_or_default).collect().await
    }

    /// Lets these partitions skip their gaps up to these offsets.
    pub(crate) async fn accept_gaps(&self, mut partitions: Vec<(GroupId, i64)>) -> Result<(), ServiceError> {
        partitions.retain(|(_, below)| *below > 0);
        if !partitions.is_empty() {
            self.context.metadata.propose(Command::AcceptGaps { partitions }, TIMEOUT).await?;
        }
        Ok(())
    }

    /// The losses among the records that this standby has not copied yet, by partition.
    pub(crate) async fn standby_losses(
        &self,
        search: &Search,
        plan: Option<&Plan>,
    ) -> Result<Vec<(GroupId, Loss)>, StoreError> {
        let image = self.context.metadata.image();
        let all: Vec<_> = image.restores().collect();
        let logs = self.consumer_groups.readable_offsets(&all).await;
        let demand = |group: GroupId| {
            let (topic, index, partition) = image.partition(group)?;
            let from = partition.restoring.clone().filter(|from| from.follows)?;
            let first = logs.get(&group).map_or(0, |log| log.end).max(from.start);
            Some((group, Demand { name: format!("{}-{index}", topic.name), from, first }))
        };
        let (groups, demands): (Vec<_>, Vec<_>) = all.into_iter().filter_map(demand).unzip();
        Ok(groups.into_iter().zip(losses(search, &demands, Depth::Records, plan).await?).collect())
    }

    /// Names the gaps before this standby, and lets it skip them.
    pub(super) async fn accept_standby_gaps(
        &self,
        store: Store,
        cluster: String,
        dry_run: bool,
    ) -> Result<RestoreResult, ServiceError> {
        let mut search = Search::new(store, &cluster);
        search.refresh(|_, _| true).await?;
        let losses = self.standby_losses(&search, Some(&Plan::default())).await?;
        if !dry_run {
            self.accept_gaps(losses.iter().map(|(group, loss)| (*group, loss.end)).collect()).await?;
        }
        let warnings = losses.into_iter().filter_map(|(_, loss)| loss.warning).collect();
        Ok(RestoreResult { cluster, warnings, ..RestoreResult::default() })
    }
}

#[cfg(test)]
mod tests {
    use chronik_archive::{CompactedCopy, Moment, ObjectBuilder, Run, names};
    use chronik_log::BatchBuilder;
    use uuid::Uuid;

    use super::*;

    #[tokio::test]
    async fn a_standby_that_has_missed_tombstones_is_not_complete() {
        let (store, topic, mut object) = (Store::in_memory(), Uuid::from_u128(7), ObjectBuilder::default());
        let copy = CompactedCopy { term: 1, ms: 1, start: 0, end: 9, cleaned: 9, tombstones: 5 };
        let mut write = async |name: String, first, end| {
            let moments = vec![Moment(1, end)];
            let run = Run {
                topic,
                partition: 0,
                term: 1,
                first,
                end,
                log_start: 0,
                moments,
                at: 0,
                bytes: 0,
                crc: 0,
            };
            let mut batch = BatchBuilder::new();
            batch.push(1, None, Some(b"value"));
            object.push(run, vec![batch.finish().unwrap()]);
            store.write(&name, std::mem::take(&mut object).finish().0).await.unwrap();
        };
        write(names::copy_part("c", topic, 0, &copy, 0, 9), 0, 9).await;
        write(names::segment("c", topic, 0, 1, 9, 10), 9, 10).await;
        let search = Search::begin(store.clone(), "c", &[topic].into(), None).await.unwrap();
        let from = serde_json::json!({ "cluster": "c", "topic": topic, "partition": 0, "start": 0, "end": 0, "follows": true });
        for (first, is_named) in [(0, false), (4, true), (5, false)] {
            let demand =
                Demand { name: "users-0".into(), from: serde_json::from_value(from.clone()).unwrap(), first };
            let found = loss(&search, &demand, Depth::Listing, None).await.unwrap();
            assert_eq!(found.warning.is_some(), is_named, "{first}: {:?}", found.warning);
        }
    }
}
