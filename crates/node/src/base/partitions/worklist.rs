//! Selects the partitions that a periodic task must visit, so that idle partitions cost it nothing.
//!
//! Must never: miss a change of a partition's state.

use std::collections::BTreeSet;
use std::future::ready;
use std::sync::{Arc, Weak};

use chronik_partition::LivePartition;
use chronik_raft::{Group, GroupId};
use futures::{StreamExt, stream};
use parking_lot::Mutex;

use super::Partitions;

type Ids = Mutex<BTreeSet<GroupId>>;

/// The partitions of one task. At first it has all of them.
pub struct Worklist {
    partitions: Partitions,
    ids: Arc<Ids>,
    all_lists: Worklists,
}

/// The worklists of a node. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct Worklists(Arc<Mutex<Vec<Weak<Ids>>>>);

impl Worklists {
    pub(crate) fn create(&self, partitions: &Partitions) -> Worklist {
        let mut lists = self.0.lock();
        let ids = Arc::new(Mutex::new(partitions.all().iter().map(|partition| partition.id()).collect()));
        lists.push(Arc::downgrade(&ids));
        Worklist { partitions: partitions.clone(), ids, all_lists: self.clone() }
    }
}

impl Worklist {
    /// Returns the partitions that have started or applied an entry since the last call, and those that had work then.
    /// `has_work` must not become true for a partition that applies no entry.
    pub fn due(&self, has_work: impl Fn(&LivePartition) -> bool) -> Vec<Arc<LivePartition>> {
        let mut lists = self.all_lists.0.lock();
        let changed = self.partitions.take_changed();
        lists.retain(|list| list.upgrade().inspect(|ids| ids.lock().extend(&changed)).is_some());
        drop(lists);
        let mut due = Vec::new();
        self.ids.lock().retain(|id| {
            self.partitions.get(*id).inspect(|it| due.push(it.clone())).is_some_and(|it| has_work(&it))
        });
        due
    }

    /// Like [`Self::due`], for the work of leaders. A follower becomes a ready leader only by applying an entry.
    pub fn due_for_leader(&self) -> Vec<Arc<LivePartition>> {
        let follows = |group: Arc<Group>| group.leader().is_some_and(|(_, leader)| leader != group.me());
        self.due(|partition| !partition.group().is_some_and(follows))
    }
}

/// Does the work for each item, for so many at a time. An error stops no other item; the first one is returned.
pub async fn for_each<T, F>(items: Vec<T>, at_once: usize, work: impl Fn(T) -> F) -> anyhow::Result<()>
where
    F: Future<Output = anyhow::Result<()>>,
{
    let results = stream::iter(items).map(work).buffer_unordered(at_once);
    results.fold(Ok(()), |first, result| ready(first.and(result))).await
}
