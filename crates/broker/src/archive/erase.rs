//! The archive's part in the [erasure](crate::maintenance::erasure) of deleted topics.

use std::collections::BTreeSet;

use uuid::Uuid;

use super::Archive;
use chronik_archive::gc::erase::{erase, topics_named, with_segments};
use chronik_archive::gc::expired::store_time_ms;
use chronik_archive::{StoreError, names};
use chronik_metadata::MetadataImage;

impl Archive {
    /// Returns a check of whether the uploads have ended that this node has begun so far.
    pub(crate) fn upload_barrier(&self) -> impl Fn() -> bool {
        self.writes.barrier()
    }

    /// Drops this node's cache of remote segments.
    pub(crate) fn drop_cache(&self) {
        self.remote_reader.segments.forget();
    }

    /// Erases all topics whose erasure was requested. Returns where their records may remain.
    pub(crate) async fn erase(&self) -> Result<Option<String>, StoreError> {
        let _write = self.writes.begin();
        let image = self.context.metadata.image();
        let Some(cluster) = self.archived_cluster(&image) else { return Ok(None) };
        let erased = async {
            let store = self.own_store().await?;
            // This upload shows whether the store has the marker now, and whether it is versioned.
            store_time_ms(&store, cluster, (self.context.new_id)()).await?;
            let corrupt = erase(&store, cluster, &image.erased_topics()).await?;
            let of_corrupt = corrupt.first().map(|name| {
                format!("the archive has corrupt shared objects, such as {name} ({} in all)", corrupt.len())
            });
            let folders =
                image.unfinished_erasures().map(|(id, _)| format!("{}/{id}", names::log_folder(cluster)));
            let folders = [names::tail_folder(cluster)].into_iter().chain(folders).collect();
            let name = store.name();
            let of_versions = match store.keeps_versions(folders).await {
                Ok(false) => None,
                Ok(true) => {
                    Some(format!("noncurrent versions in {name}, until a lifecycle rule expires them"))
                }
                Err(cause) => {
                    Some(format!("any noncurrent versions in {name}, which could not be listed: {cause}"))
                }
            };
            Ok::<_, StoreError>(of_corrupt.into_iter().chain(of_versions).reduce(|a, b| format!("{a}; {b}")))
        }
        .await;
        self.record_outcome("erasure", erased.clone().map(drop).map_err(Into::into));
        erased
    }

    /// Clears the error of an erasure that this node no longer attempts.
    pub(crate) fn end_erasure(&self) {
        self.record_outcome("erasure", Ok(()));
    }

    /// The ids of the archived topics of this name that the metadata no longer knows. The search reads all archived
    /// settings, so unless `always` is set, it is skipped if every topic with segments is known.
    pub(crate) async fn forgotten_topics(
        &self,
        image: &MetadataImage,
        name: &str,
        always: bool,
    ) -> Result<BTreeSet<Uuid>, StoreError> {
        let Some(cluster) = self.archived_cluster(image) else { return Ok(BTreeSet::new()) };
        let mut known: BTreeSet<Uuid> = image.topics().map(|topic| topic.id).collect();
        known.extend(image.deleted_topics().keys());
        known.extend(image.tombstones().iter().map(|topic| topic.id));
        let store = self.own_store().await?;
        if !always && with_segments(&store, cluster).await?.is_subset(&known) {
            return Ok(BTreeSet::new());
        }
        Ok(&topics_named(&store, cluster, name).await? - &known)
    }

    fn archived_cluster<'i>(&self, image: &'i MetadataImage) -> Option<&'i str> {
        image.cluster_id().filter(|_| self.context.config.object_store.is_some())
    }
}
