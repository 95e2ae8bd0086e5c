//! Places read replicas: one in each rack that a topic names, for each partition that has no voter there.
//!
//! Must never: move a read replica that is where it belongs, even while its broker is down. Automatic repair
//! decides that.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::broker::{Broker, BrokerId};
use crate::image::{MetadataImage, Topic};
use crate::partition::{GroupId, Partition, Replica, brokers_of};
use crate::topic_config::read_racks;

/// The read replicas that one partition should have.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReadReplicaRequest {
    /// The partition.
    pub group: GroupId,
    /// The read replicas that the partition had when this request was planned.
    pub from: Vec<Replica>,
    /// The brokers. A broker that has a read replica keeps it, unless the replica is lost.
    pub brokers: Vec<BrokerId>,
}

impl Topic {
    /// Whether the topic wants read replicas, or still has some.
    pub fn uses_read_replicas(&self) -> bool {
        !read_racks(&self.config).is_empty() || self.partitions.iter().any(|p| !p.read_replicas.is_empty())
    }
}

impl MetadataImage {
    /// Returns the changes that give partitions the read replicas that their topics ask for. New ones go to the
    /// `available` broker of their rack that has the fewest. Partitions that are moving are left for a later plan.
    pub fn plan_read_replicas(&self, available: &BTreeSet<BrokerId>) -> Vec<ReadReplicaRequest> {
        // The controller plans periodically, and most topics neither want nor have read replicas.
        let topics = self.topics_where(Topic::uses_read_replicas);
        let mut counts: BTreeMap<BrokerId, usize> = BTreeMap::new();
        for replica in topics.iter().flat_map(|topic| &topic.partitions).flat_map(|p| &p.read_replicas) {
            *counts.entry(replica.broker).or_default() += 1;
        }
        let mut requests = Vec::new();
        for topic in topics {
            let racks = read_racks(&topic.config);
            for partition in topic.partitions.iter().filter(|p| p.moving.is_none()) {
                let place = |rack: &&str| self.read_replica_in(rack, partition, available, &mut counts);
                let brokers: Vec<BrokerId> = racks.iter().filter_map(place).collect();
                let from = &partition.read_replicas;
                if brokers != brokers_of(from) || from.iter().any(|replica| self.is_lost(replica)) {
                    requests.push(ReadReplicaRequest { group: partition.group, from: from.clone(), brokers });
                }
            }
        }
        requests
    }

    /// The brokers in the racks that the topic names for its read replicas. They get its voters only if no others can.
    pub fn read_rack_brokers(&self, topic: &Topic) -> Vec<BrokerId> {
        read_racks(&topic.config).into_iter().flat_map(|rack| self.brokers_in(rack)).map(|b| b.id).collect()
    }

    /// The brokers of a rack that are not being removed.
    pub fn brokers_in(&self, rack: &str) -> impl Iterator<Item = &Broker> {
        self.brokers().values().filter(move |broker| broker.rack.as_deref() == Some(rack) && !broker.draining)
    }

    fn read_replica_in(
        &self,
        rack: &str,
        partition: &Partition,
        available: &BTreeSet<BrokerId>,
        counts: &mut BTreeMap<BrokerId, usize>,
    ) -> Option<BrokerId> {
        let brokers = || self.brokers_in(rack).map(|broker| broker.id);
        let holds = |replicas: &[Replica], id: BrokerId| replicas.iter().any(|replica| replica.broker == id);
        if brokers().any(|id| holds(&partition.replicas, id)) {
            return None;
        }
        brokers().find(|id| holds(&partition.read_replicas, *id)).or_else(|| {
            let id =
                brokers().filter(|id| available.contains(id)).min_by_key(|id| counts.get(id).copied())?;
            *counts.entry(id).or_default() += 1;
            Some(id)
        })
    }
}
