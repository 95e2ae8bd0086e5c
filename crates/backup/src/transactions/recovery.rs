//! Applies the plan of a restore to the records that a recovery takes from the archive.
//!
//! The plan applies as a whole or not at all, because a transaction that stays may depend on an aborted one.
//!
//! Must never: abort a transaction whose commit marker a surviving log has.

use std::collections::{BTreeMap, HashMap};

use chronik_archive::search::{Copies, Search};
use chronik_archive::transactions::{Commits, Dependencies};
use chronik_archive::{PartitionKey, StoreError, settings};
use chronik_metadata::{CONSUMER_OFFSETS, MetadataImage, RecoverRequest, Restoring};

use super::window::read_facts;
use super::{Plan, has_transactions};
use crate::Archive;
use crate::restore::offsets::repeats_aborted;
use crate::restore::searched;

/// The archive's view of the transactions in a recovery.
#[derive(Default)]
pub struct ArchivedTransactions {
    /// The transactional ids, by producer id.
    pub ids: HashMap<i64, String>,
    /// Warnings for the operator, such as about transactions that may be incomplete.
    pub warnings: Vec<String>,
}

impl Archive {
    /// Adds the transactions to abort to the requests. After an error or a cancellation, these are unchanged.
    pub async fn plan_recovered_transactions(
        &self,
        image: &MetadataImage,
        requests: &mut [RecoverRequest],
    ) -> Result<ArchivedTransactions, StoreError> {
        let mut result = ArchivedTransactions::default();
        let Some(source) = requests.iter().find_map(|it| it.restoring.clone()) else { return Ok(result) };
        let store = self.store().await?;
        let Some(settings) = settings::read(&store, &source.cluster, None).await?.filter(has_transactions)
        else {
            return Ok(result);
        };
        let topics: Vec<_> = settings.topics.iter().filter(|topic| !topic.internal).collect();
        let search = Search::begin(store, &source.cluster, &searched(&settings, &topics), None).await?;
        let plan = self
            .plan_transactions(&search, &settings, &topics, Dependencies::All, &mut result.warnings)
            .await?;
        result.ids = plan.survey.ids().into_iter().map(|(producer, id)| (producer, id.to_owned())).collect();

        let key = |it: &RecoverRequest| image.partition(it.group).map(|(topic, index, _)| (topic.id, index));
        let recovered = requests.iter().filter_map(|request| Some((key(request)?, request))).collect();
        if !plan.aborted.is_empty() && !plan.fits(image, &search, &recovered).await? {
            let producers = plan.aborted.values().flat_map(BTreeMap::keys).copied().collect();
            result.warnings = Vec::from_iter(plan.names(&producers).map(|names| {
                format!(
                    "the last transactions of {names} may be incomplete: the archive has only a part of them, and \
                     surviving records prevent their abort"
                )
            }));
            return Ok(result);
        }
        for request in requests {
            if let Some((topic, partition)) = key(request).filter(|key| plan.aborted.contains_key(key)) {
                // A log that gets no records may still end within an aborted transaction.
                let nothing =
                    Restoring { topic, partition, end: request.end_offset, missing: 0, ..source.clone() };
                request.restoring.get_or_insert(nothing).aborted = plan.aborted((topic, partition));
            }
        }
        Ok(result)
    }
}

impl Plan {
    /// Whether the plan has seen all surviving transactions, and the recovery copies all markers that it replaces.
    pub(super) async fn fits(
        &self,
        image: &MetadataImage,
        search: &Search,
        recovered: &BTreeMap<PartitionKey, &RecoverRequest>,
    ) -> Result<bool, StoreError> {
        let ends_at = |key: &PartitionKey, end: i64| {
            recovered.get(key).map(|it| it.restoring.as_ref().map_or(it.end_offset, |from| from.end) == end)
        };
        // The records that only a surviving log has may include a commit marker whose decision is lost.
        let has_other_end =
            |key: &PartitionKey| self.survey.end(*key).is_some_and(|end| ends_at(key, end) == Some(false));
        if self.survey.coordinator_ends().any(|(key, end)| ends_at(&key, end) != Some(true))
            || recovered.keys().any(has_other_end)
        {
            return Ok(false);
        }
        for (key, kept) in &self.aborted {
            let Some(request) = recovered.get(key).filter(|_| ends_at(key, self.end(*key)) == Some(true))
            else {
                return Ok(false);
            };
            let is_aborted = |it: &Commits| kept.get(&it.producer).is_some_and(|last| it.serial > *last);
            let first = self.survey.commits(*key).into_iter().find(|(_, commits)| is_aborted(commits));
            let Some((from, _)) = first else { continue };
            let log = search.log(key.0, key.1, Copies::Only(None)).await?;
            let surviving: Vec<Commits> = read_facts(&search.store, &log, from..request.end_offset).await?;
            let has_offsets = image.topic(CONSUMER_OFFSETS).is_some_and(|topic| topic.id == key.0);
            if surviving.iter().any(is_aborted)
                || has_offsets && repeats_aborted(&search.store, &log, &self.aborted(*key)).await?
            {
                return Ok(false);
            }
        }
        Ok(true)
    }
}
