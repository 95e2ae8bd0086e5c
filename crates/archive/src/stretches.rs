//! The stretches of a partition's log: listed and written here, whoever needs them.
//!
//! Must never: let a stretch have a name that does not say what it has.

use bytes::Bytes;
use uuid::Uuid;

use crate::coverage::Part;
use crate::layout::{CompactedCopy, Layout};
use crate::names;
use crate::object::{ObjectBuilder, Run};
use crate::store::{Object, Store, StoreError};

/// An object with successive records of one partition, which stays.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Stretch {
    /// What its name says of it.
    pub part: Part,
    /// The compacted copy that it belongs to; `None` if it has the records as they were written.
    pub copy: Option<CompactedCopy>,
    /// The object.
    pub object: Object,
}

impl Stretch {
    fn of(object: Object) -> Option<Self> {
        if let Some((part, copy)) = names::read_copy_part(&object.name) {
            return Some(Self { part, copy: Some(copy), object });
        }
        Some(Self { part: names::read_stretch(&object.name)?, copy: None, object })
    }
}

impl Layout {
    /// The layout of these stretches, in their order.
    pub fn of(stretches: &[Stretch]) -> Self {
        Self(stretches.iter().map(|stretch| (stretch.part, stretch.copy)).collect())
    }
}

impl Store {
    /// Lists the stretches of a partition's log, by their first offsets, and then the parts of its compacted copies.
    ///
    /// # Errors
    /// The store does not answer.
    pub async fn stretches(
        &self,
        cluster: &str,
        topic: Uuid,
        partition: i32,
    ) -> Result<Vec<Stretch>, StoreError> {
        self.stretches_after(cluster, topic, partition, None).await
    }

    /// Like [`Self::stretches`], without this original and those before it.
    ///
    /// # Errors
    /// The store does not answer.
    pub async fn stretches_after(
        &self,
        cluster: &str,
        topic: Uuid,
        partition: i32,
        after: Option<Part>,
    ) -> Result<Vec<Stretch>, StoreError> {
        let folder = names::partition_folder(cluster, topic, partition);
        let listed = match after {
            Some(Part { term, first, end }) => {
                let name = names::stretch(cluster, topic, partition, term, first, end);
                self.list_after(&folder, &name).await?
            }
            None => self.list(&folder).await?,
        };
        Ok(listed.into_iter().filter_map(Stretch::of).collect())
    }

    /// Writes records, whose batches are in these pieces, as a stretch. Once this returns, the store has it for good.
    ///
    /// # Errors
    /// It may be there all the same.
    pub async fn write_stretch(&self, cluster: &str, run: Run, pieces: Vec<Bytes>) -> Result<(), StoreError> {
        let name = names::stretch(cluster, run.topic, run.partition, run.term, run.first, run.end);
        self.write_run(&name, run, pieces).await
    }

    /// Writes an object with one run.
    ///
    /// # Errors
    /// It may be there all the same.
    pub async fn write_run(&self, name: &str, run: Run, pieces: Vec<Bytes>) -> Result<(), StoreError> {
        let mut object = ObjectBuilder::default();
        object.push(run, pieces);
        self.write(name, object.finish().0).await
    }
}
