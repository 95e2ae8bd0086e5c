//! What the archive has of partitions that have lost a majority of their disks.
//!
//! Only committed records are archived. So what is there beyond the end of the log that is left was acknowledged.
//!
//! Must never: take the records of another topic or history for those of the partition.

use std::collections::hash_map::Entry;
use std::collections::{BTreeMap, BTreeSet, HashMap};

use chronik_archive::{StoreError, settings};
use chronik_metadata::{MetadataImage, RecoverRequest, Restoring};
use chronik_raft::GroupId;

use super::Archive;
use super::restore::corruption_warning;
use super::restore::losses::{Demand, losses};
use super::transactions::Plan;
use chronik_archive::gaps::{Depth, Gap};
use chronik_archive::search::{Copies, Search};
use chronik_node::base::errors::listed;

impl Archive {
    /// What partitions can get from the archive whose logs end at these offsets. Nothing if there is none.
    /// Adds warnings if shared objects are corrupt, or the last objects are missing.
    pub async fn records_after(
        &self,
        image: &MetadataImage,
        ends: &HashMap<GroupId, i64>,
        warnings: &mut Vec<String>,
    ) -> Result<HashMap<GroupId, Restoring>, StoreError> {
        let mut found = HashMap::new();
        let has_archive = self.context.config.object_store.is_some();
        let Some(current) = image.timeline().filter(|_| has_archive && !ends.is_empty()) else {
            return Ok(found);
        };
        let partitions: Vec<_> =
            ends.iter().filter_map(|(group, end)| Some((image.partition(*group)?, *end))).collect();
        let topics = partitions.iter().map(|((topic, ..), _)| topic.id).collect();
        let (store, mut searches) = (self.store().await?, HashMap::new());
        let is_current_own = match self.check_claims(&store, current).await {
            Err(_) if self.fork().is_some() => image.timelines().continues_logs(),
            checked => checked.map(|_| true)?,
        };
        for ((topic, index, partition), start) in partitions {
            let cluster = match image.timelines().source(topic.id, index) {
                Some(source) if source.continues_logs => source.name.as_str(),
                None if is_current_own => current,
                _ => continue,
            };
            let search = match searches.entry(cluster) {
                Entry::Occupied(search) => search.into_mut(),
                Entry::Vacant(search) => {
                    search.insert(Search::begin(store.clone(), cluster, &topics, None).await?)
                }
            };
            let log = search.log(topic.id, index, Copies::Only(None)).await?;
            let known = log.extent(&store).await?.unwrap_or_default();
            if let Some(gap) = Gap::missing(log.end().unwrap_or(0).max(start).max(known.start)..known.end) {
                let name = &topic.name;
                warnings.push(format!("the archive has lost the last records of {name}-{index}: {gap}"));
            }
            let Some(end) = log.end().filter(|end| *end > start) else { continue };
            let missing = log.lacks(&(start..end));
            let (cluster, topic) = (cluster.to_owned(), topic.id);
            let from = Restoring { cluster, topic, partition: index, end, missing, ..Restoring::default() };
            found.insert(partition.group, from);
        }
        warnings.extend(searches.values().filter_map(corruption_warning).collect::<BTreeSet<_>>());
        Ok(found)
    }

    /// Reads the records that these recoveries take from the archive, and names their gaps.
    pub async fn gap_warnings(
        &self,
        image: &MetadataImage,
        requests: &[RecoverRequest],
    ) -> Result<Vec<String>, StoreError> {
        let mut by_timeline = BTreeMap::<&str, Vec<Demand>>::new();
        for request in requests {
            if let Some((from, (topic, index, _))) =
                request.restoring.as_ref().zip(image.partition(request.group))
            {
                let (name, first) = (format!("{}-{index}", topic.name), request.end_offset);
                by_timeline.entry(&from.cluster).or_default().push(Demand {
                    name,
                    from: from.clone(),
                    first,
                });
            }
        }
        let mut warnings = Vec::new();
        for (timeline, demands) in by_timeline {
            let topics = demands.iter().map(|demand| demand.from.topic).collect();
            let search = Search::begin(self.store().await?, timeline, &topics, None).await?;
            let losses = losses(&search, &demands, Depth::Records, Some(&Plan::default())).await?;
            warnings.extend(losses.into_iter().filter_map(|loss| loss.warning));
        }
        Ok(warnings)
    }

    /// Names the archived partitions that a recovered metadata lacks. No recovery restores them.
    pub async fn lost_partition_warnings(&self, image: &MetadataImage) -> Result<Vec<String>, StoreError> {
        if self.context.config.object_store.is_none() || image.recovered_from().is_none() {
            return Ok(Vec::new());
        }
        let earlier = image.timelines().earlier().iter().filter(|it| it.continues_logs).map(|it| &*it.name);
        let mut warnings = Vec::new();
        for timeline in earlier.chain(image.timeline().filter(|_| image.timelines().continues_logs())) {
            let Some(archived) = settings::read(&self.store().await?, timeline, None).await? else {
                continue;
            };
            let lost = archived.topics.iter().filter(|topic| !topic.internal).flat_map(|topic| {
                let is_deleted = image.deleted_topics().contains_key(&topic.id)
                    || image.tombstones().iter().any(|it| it.id == topic.id);
                let known = image.topic_by_id(&topic.id).map_or(0, |it| it.partitions.len() as i32);
                (known..topic.partitions)
                    .filter(move |_| !is_deleted)
                    .map(|index| format!("{}-{index}", topic.name))
            });
            warnings.extend(listed(lost).map(|names| {
                format!(
                    "the recovered metadata lacks {names}, so their records are not recovered, although groups can have \
                     offsets for the input that produced them. Timeline {timeline} has them: before you abandon it, run \
                     chronikctl restore TOPIC --as NAME --cluster-id {timeline}, or restore it into a new cluster"
                )
            }));
        }
        Ok(warnings)
    }
}
