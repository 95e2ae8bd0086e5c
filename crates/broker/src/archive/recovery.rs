//! What the archive has of partitions that have lost a majority of their disks.
//!
//! Only committed records are archived. So what is there beyond the end of the log that is left was acknowledged.
//!
//! Must never: take another topic's records for those of the partition.

use std::collections::HashMap;

use chronik_archive::StoreError;
use chronik_metadata::{MetadataImage, RECOVER_FROM_ARCHIVE_LEVEL, Restoring};
use chronik_raft::GroupId;

use super::Archive;
use chronik_archive::search::{Copies, Search};

impl Archive {
    /// What partitions can get from the archive whose logs end at these offsets. Nothing if there is none.
    pub(crate) async fn records_after(
        &self,
        image: &MetadataImage,
        ends: &HashMap<GroupId, i64>,
    ) -> Result<HashMap<GroupId, Restoring>, StoreError> {
        let mut found = HashMap::new();
        let has_archive =
            self.context.config.object_store.is_some() && image.level() >= RECOVER_FROM_ARCHIVE_LEVEL;
        let Some(cluster) = image.cluster_id().filter(|_| has_archive && !ends.is_empty()) else {
            return Ok(found);
        };
        let partitions: Vec<_> =
            ends.iter().filter_map(|(group, end)| Some((image.partition(*group)?, *end))).collect();
        let topics = partitions.iter().map(|((topic, ..), _)| topic.id).collect();
        let search = Search::begin(self.store().await?, cluster, &topics, None).await?;
        for ((topic, index, partition), start) in partitions {
            let log = search.log(topic.id, index, Copies::Only(None)).await?;
            let Some(end) = log.end().filter(|end| *end > start) else { continue };
            let missing = log.lacks(&(start..end));
            let (cluster, topic) = (cluster.to_owned(), topic.id);
            let from = Restoring {
                cluster,
                topic,
                partition: index,
                start: 0,
                end,
                missing,
                follows: false,
                copy_ms: None,
                at_ms: None,
            };
            found.insert(partition.group, from);
        }
        Ok(found)
    }
}
