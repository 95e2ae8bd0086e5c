//! The stretches of a partition's log: listed and written here, whoever needs them.
//!
//! Must never: let a stretch have a name that does not say what it has.

use bytes::Bytes;
use uuid::Uuid;

use crate::coverage::Part;
use crate::names;
use crate::object::{ObjectBuilder, Run};
use crate::store::{Object, Store, StoreError};

/// An object with successive records of one partition, which stays.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Stretch {
    /// What its name says of it.
    pub part: Part,
    /// The object.
    pub object: Object,
}

impl Store {
    /// Lists the stretches of a partition's log, by their first offsets.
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

    /// Like [`Self::stretches`], without this one and those before it.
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
        let stretch = |object: Object| Some(Stretch { part: names::read_stretch(&object.name)?, object });
        Ok(listed.into_iter().filter_map(stretch).collect())
    }

    /// Writes records, whose batches are in these pieces, as a stretch. Once this returns, the store has it for good.
    ///
    /// # Errors
    /// It may be there all the same.
    pub async fn write_stretch(&self, cluster: &str, run: Run, pieces: Vec<Bytes>) -> Result<(), StoreError> {
        let name = names::stretch(cluster, run.topic, run.partition, run.term, run.first, run.end);
        let mut object = ObjectBuilder::default();
        object.push(run, pieces);
        self.write(&name, object.finish().0).await
    }
}
