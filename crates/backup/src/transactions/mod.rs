//! Keeps transactions whole in a restore, a promotion and a [`recovery`].
//!
//! The node that runs the command makes a [`survey`] of the archive and selects the transactions to abort. It
//! leaves their offsets out, and stores the selection in the metadata. The leaders then replace their commit
//! markers with abort markers, so that all records keep their offsets. A standby waits before a commit marker
//! until no promotion would abort its transaction.
//!
//! Must never: abort a committed transaction without a warning.

pub(super) mod gaps;
mod recovery;
mod surroundings;
pub(super) mod survey;
#[cfg(test)]
mod tests;
mod window;

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use chronik_archive::search::{ArchivedLog, Search};
use chronik_archive::settings::{Settings, TopicSettings};
use chronik_archive::transactions::{Commits, Cut, Dependencies, MAX_LAG_MS};
use chronik_archive::{PartitionKey, Store, StoreError};
use chronik_log::{BatchHeader, Marker, Outcome};
use chronik_metadata::{AbortedAfter, CONSUMER_OFFSETS, TRANSACTION_STATE};

use super::Archive;
use chronik_node::base::errors::listed;
use chronik_node::coordinators::transactions::producer_name;
use survey::Survey;

/// How many partitions are examined at the same time. Each may hold one object.
const AT_ONCE: usize = 8;

/// The transactions that a restore or a promotion aborts.
#[derive(Default)]
pub struct Plan {
    survey: Survey,
    aborted: BTreeMap<PartitionKey, BTreeMap<i64, i64>>,
}

impl Plan {
    /// The transactions to abort in a partition, by producer id.
    pub(super) fn aborted(&self, key: PartitionKey) -> Vec<AbortedAfter> {
        let each = self.aborted.get(&key).into_iter().flatten();
        each.map(|(&producer_id, &serial)| AbortedAfter { producer_id, serial }).collect()
    }

    /// The offset up to which the plan covers a partition. A running cluster may have archived more since.
    pub(super) fn end(&self, key: PartitionKey) -> i64 {
        self.examined_end(key).unwrap_or(i64::MAX)
    }

    /// Like [`Self::end`]; `None` if the partition has no transactions of the archived cluster.
    pub(super) fn examined_end(&self, key: PartitionKey) -> Option<i64> {
        self.survey.end(key)
    }

    /// The transactional ids of these producers; `None` if there are none.
    pub(super) fn names(&self, producers: &BTreeSet<i64>) -> Option<String> {
        let ids = self.survey.ids();
        listed(producers.iter().map(|producer| producer_name(*producer, ids.get(producer).copied())))
    }
}

impl Archive {
    /// Plans the restore of these topics, and adds the warnings. If the cluster [has transactions](has_transactions),
    /// the search must cover all its topics.
    pub(super) async fn plan_transactions(
        &self,
        search: &Search,
        settings: &Settings,
        topics: &[&TopicSettings],
        dependencies: Dependencies,
        warnings: &mut Vec<String>,
    ) -> Result<Plan, StoreError> {
        let mut plan = Plan::default();
        if !has_transactions(settings) {
            return Ok(plan);
        }
        let offsets = settings.topics.iter().find(|topic| topic.name == CONSUMER_OFFSETS);
        let own = topics.iter().copied().chain(offsets).filter(|topic| topic.origin.is_none());
        let restored: Vec<_> = own.flat_map(partitions_of).collect();
        let rough = plan.survey.update(search, &restored, dependencies).await?;
        let mut cut = plan.survey.refine(search, &rough, dependencies).await?;
        cut.doubtful.append(&mut plan.survey.unchecked(cut.since_ms()));
        let aborted = restored.iter().filter_map(|key| cut.aborted.get(key)).flat_map(BTreeMap::keys);
        let aborted: BTreeSet<i64> = aborted.copied().collect();
        plan.aborted = cut.aborted;
        warnings.extend(plan.names(&aborted).map(|names| {
            format!(
                "the last transactions of {names} are aborted together with their offsets, because the archive has only a \
                 part of them or of an earlier one"
            )
        }));
        warnings.extend(plan.names(&cut.doubtful).map(|names| {
            format!(
                "transactions of {names} may be incomplete, because the archive lacks their decision or one of their \
                 partitions; compare their output with their groups' offsets before they start"
            )
        }));
        Ok(plan)
    }
}

/// Whether the archived cluster has had a transactional producer.
pub(super) fn has_transactions(settings: &Settings) -> bool {
    settings.topics.iter().any(|topic| topic.name == TRANSACTION_STATE)
}

fn partitions_of(topic: &TopicSettings) -> impl Iterator<Item = PartitionKey> {
    (0..topic.partitions).map(|index| (topic.id, index))
}

/// The offset up to which a new standby can copy a log that ends at `end` without examining its transactions.
pub(super) async fn settled_end(store: &Store, log: &ArchivedLog, end: i64) -> Result<i64, StoreError> {
    let runs = log.recent(store, 0..end, MAX_LAG_MS).await?;
    let first = runs.iter().find(|run| run.commits.as_ref().is_none_or(|commits| !commits.is_empty()));
    Ok(first.map_or(end, |run| run.offsets.start))
}

/// How a copy treats commit markers.
#[derive(Clone, Copy)]
pub enum CommitRule<'a> {
    /// Those of these transactions become abort markers.
    Abort(&'a [AbortedAfter]),
    /// The copy ends before the first one that the cut does not keep; without a cut, before any.
    Await(Option<&'a Cut>),
}

impl CommitRule<'_> {
    /// Returns the batch to append; `None` if the copy must wait.
    pub(super) fn apply(self, header: &BatchHeader, batch: Bytes) -> Option<Bytes> {
        match self {
            Self::Await(cut) => {
                let is_kept = |commit| cut.is_some_and(|cut| cut.keeps(&commit));
                Commits::of_batch(header, &batch).is_none_or(is_kept).then_some(batch)
            }
            Self::Abort(aborted) if is_aborted(aborted, header, &batch) => Some(
                Marker { outcome: Outcome::Abort, ..Marker::decode(&batch)? }.encode(header.max_timestamp),
            ),
            Self::Abort(_) => Some(batch),
        }
    }
}

/// Whether a batch is the commit marker of one of these transactions.
pub(super) fn is_aborted(aborted: &[AbortedAfter], header: &BatchHeader, batch: &[u8]) -> bool {
    let Ok(at) = aborted.binary_search_by_key(&header.producer_id, |after| after.producer_id) else {
        return false;
    };
    Commits::of_batch(header, batch).is_some_and(|commit| commit.serial > aborted[at].serial)
}
