//! Lists and writes the remote segments of a partition's log.
//!
//! Must never: give a segment a name that does not describe its contents.

use bytes::Bytes;
use uuid::Uuid;

use crate::coverage::Part;
use crate::layout::{CompactedCopy, Layout};
use crate::names;
use crate::object::{ObjectBuilder, Run};
use crate::store::{Object, Store, StoreError};

/// A remote segment: a permanent object with consecutive records of one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RemoteSegment {
    /// The offsets and the term in its name.
    pub part: Part,
    /// The compacted copy that it belongs to; `None` if it has the records as they were written.
    pub copy: Option<CompactedCopy>,
    /// The object.
    pub object: Object,
}

impl RemoteSegment {
    fn of(object: Object) -> Option<Self> {
        // Every segment has a footer. An empty object counts as missing, so that its records are uploaded again.
        if object.size == 0 {
            return None;
        }
        if let Some((part, copy)) = names::read_copy_part(&object.name) {
            return Some(Self { part, copy: Some(copy), object });
        }
        Some(Self { part: names::read_segment(&object.name)?, copy: None, object })
    }
}

impl Layout {
    /// The layout of these segments, in their order.
    pub fn of(segments: &[RemoteSegment]) -> Self {
        Self(segments.iter().map(|segment| (segment.part, segment.copy)).collect())
    }
}

impl Store {
    /// Lists the segments of a partition's log, by their first offsets, and then the parts of its compacted
    /// copies.
    ///
    /// # Errors
    /// The store does not respond.
    pub async fn segments(
        &self,
        cluster: &str,
        topic: Uuid,
        partition: i32,
    ) -> Result<Vec<RemoteSegment>, StoreError> {
        self.segments_after(cluster, topic, partition, None).await
    }

    /// Like [`Self::segments`], without this original and those before it.
    ///
    /// # Errors
    /// The store does not respond.
    pub async fn segments_after(
        &self,
        cluster: &str,
        topic: Uuid,
        partition: i32,
        after: Option<Part>,
    ) -> Result<Vec<RemoteSegment>, StoreError> {
        let folder = names::partition_folder(cluster, topic, partition);
        let listed = match after {
            Some(Part { term, first, end }) => {
                let name = names::segment(cluster, topic, partition, term, first, end);
                self.list_after(&folder, &name).await?
            }
            None => self.list(&folder).await?,
        };
        Ok(listed.into_iter().filter_map(RemoteSegment::of).collect())
    }

    /// Writes records, whose batches are in these pieces, as a segment. Once this returns, the segment is
    /// durable.
    ///
    /// # Errors
    /// The object may have been written despite the error.
    pub async fn write_segment(&self, cluster: &str, run: Run, pieces: Vec<Bytes>) -> Result<(), StoreError> {
        let name = names::segment(cluster, run.topic, run.partition, run.term, run.first, run.end);
        self.write_run(&name, run, pieces).await
    }

    /// Writes an object with one run.
    ///
    /// # Errors
    /// The object may have been written despite the error.
    pub async fn write_run(&self, name: &str, run: Run, pieces: Vec<Bytes>) -> Result<(), StoreError> {
        let mut object = ObjectBuilder::default();
        object.push(run, pieces);
        self.write(name, object.finish().0).await
    }
}
