//! The voters that the metadata group should have.

use std::collections::BTreeSet;
use std::sync::Arc;

use chronik_metadata::{BrokerId, MetadataImage};
use chronik_planner::metadata_voters;
use chronik_raft::RaftNodeId;
use chronik_raft::liveness::{Impairment, Liveness};
use parking_lot::Mutex;

use crate::view::{Condition, brokers, raft_id};

/// Applies [`metadata_voters`] to this node's view of the cluster. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct VoterSelector {
    /// The nodes that have been missing for the repair time.
    failed: Arc<Mutex<Vec<BrokerId>>>,
}

impl VoterSelector {
    pub(crate) fn set_failed(&self, failed: Vec<BrokerId>) {
        *self.failed.lock() = failed;
    }

    /// Returns the voters that should follow the `current` ones.
    pub fn select(
        &self,
        image: &MetadataImage,
        liveness: &Liveness,
        current: &BTreeSet<RaftNodeId>,
    ) -> Vec<RaftNodeId> {
        // A new voter that cannot catch up would block all further changes.
        let works =
            |id| liveness.is_reachable(id) && !liveness.impairment(id).is_some_and(Impairment::is_stall);
        let brokers = brokers(image, |id| Condition { alive: works(id), full: false });
        let id_of = |id: BrokerId| image.broker(id).map(|broker| raft_id(broker.metadata_replica()));
        let staying = brokers.iter().filter(|broker| !broker.draining).map(|broker| broker.id);
        let voting: Vec<BrokerId> =
            staying.filter(|id| id_of(*id).is_some_and(|id| current.contains(&id))).collect();
        let mut chosen = BTreeSet::from_iter(metadata_voters(&brokers, &voting, &self.failed.lock()));
        let mut unregistered = current.iter().filter(|id| image.has_never_registered(id.broker())).peekable();
        if unregistered.peek().is_some() {
            // The rack of this initial voter is unknown, so all keep their votes.
            chosen.extend(voting);
        }
        chosen.into_iter().filter_map(id_of).chain(unregistered.copied()).collect()
    }
}
