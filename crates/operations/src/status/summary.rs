//! The cluster in a few words, as this node knows it without asking others: health, status and members.

use chronik_admin_types::{
    Health, Member, Members, NodeState, NodeStatus, PartitionStatus, Reason, Role, Status,
};

use super::StatusService;
use chronik_cluster::view::raft_id;
use chronik_log::epochs::leader_epoch;
use chronik_metadata::{Broker, MetadataImage, Partition, Topic, brokers_of};

impl StatusService {
    /// Evaluates the health from this node's own knowledge, without calling another node.
    pub fn health(&self) -> Health {
        let mut reasons = Vec::new();
        let mut reason = |code: &str, message: String| reasons.push(Reason { code: code.into(), message });
        if self.context.metadata.leader().is_none() {
            reason(
                "no_metadata_leader",
                "no node leads the metadata: a majority of the nodes must be up and reach each other".into(),
            );
        }
        let image = self.context.metadata.image();
        let leaderless = image.partitions().filter(|p| self.context.leadership(p.group).is_none()).count();
        if leaderless > 0 {
            reason(
                "leaderless_partitions",
                format!("{leaderless} partitions have no leader: a majority of their replicas must be up"),
            );
        }
        let unsound = self.context.partitions.unsound().len();
        if unsound > 0 {
            reason(
                "damaged_replicas",
                format!(
                    "{unsound} replicas on this node are corrupt or have stopped after an error: see its log, and `chronikctl recover` for partitions without another copy"
                ),
            );
        }
        Health { healthy: reasons.is_empty(), node_id: self.context.id(), reasons }
    }

    /// Returns this node's view of the metadata leader, the nodes and every partition.
    pub fn status(&self) -> Status {
        let image = self.context.metadata.image();
        let leader_id = self.context.metadata.leader();
        Status {
            node_id: self.context.id(),
            leader_id,
            is_leader: leader_id == Some(self.context.id()),
            cluster_id: image.cluster_id().map(str::to_owned),
            feature_level: image.level(),
            nodes: self.node_statuses(&image),
            partitions: image
                .topics()
                .flat_map(|t| (0..).zip(&t.partitions).map(move |(i, p)| (t, i, p)))
                .map(|(topic, index, partition)| self.partition_status(topic, index, partition))
                .collect(),
        }
    }

    /// The members of the cluster, and the nodes that are invited to join.
    fn node_statuses(&self, image: &MetadataImage) -> Vec<NodeStatus> {
        let invited = image.invited().iter().map(|(id, endpoints)| NodeStatus {
            node_id: *id,
            kafka: endpoints.kafka.clone(),
            wal: endpoints.wal.clone(),
            raft: endpoints.raft.clone(),
            admin: Some(endpoints.admin.clone()),
            alive: false,
            rack: None,
            version: String::new(),
            feature_levels: None,
            state: NodeState::Invited,
        });
        let mut nodes: Vec<NodeStatus> =
            image.brokers().values().map(|b| self.node_status(b)).chain(invited).collect();
        nodes.sort_by_key(|n| n.node_id);
        nodes
    }

    fn node_status(&self, broker: &Broker) -> NodeStatus {
        NodeStatus {
            node_id: broker.id,
            kafka: broker.endpoints.kafka.clone(),
            wal: broker.endpoints.wal.clone(),
            raft: broker.endpoints.raft.clone(),
            admin: Some(broker.endpoints.admin.clone()),
            alive: self.context.liveness.is_alive(broker.id),
            rack: broker.rack.clone(),
            version: broker.version.clone(),
            feature_levels: Some(broker.levels),
            state: if broker.draining { NodeState::Draining } else { NodeState::Active },
        }
    }

    fn partition_status(&self, topic: &Topic, index: i32, partition: &Partition) -> PartitionStatus {
        let replicas: Vec<i32> = brokers_of(&partition.replicas);
        let target: Vec<i32> = brokers_of(partition.target());
        let leadership = self.context.leadership(partition.group);
        let isr =
            leadership.as_ref().map(|l| replicas.iter().copied().filter(|b| l.isr.contains(b)).collect());
        let bounds = self.context.partitions.get(partition.group).map(|p| p.bounds());
        PartitionStatus {
            topic: topic.name.clone(),
            partition: index,
            leader: leadership.as_ref().map(|l| l.leader),
            leader_epoch: leadership.map(|l| leader_epoch(l.term)),
            isr: isr.unwrap_or_default(),
            high_watermark: bounds.map(|b| b.1),
            log_start_offset: bounds.map(|b| b.0),
            adding: target.iter().copied().filter(|b| !replicas.contains(b)).collect(),
            removing: replicas.iter().copied().filter(|b| !target.contains(b)).collect(),
            replicas,
        }
    }

    /// Lists the registered nodes with their addresses and their roles in the metadata group.
    pub fn members(&self) -> Members {
        let image = self.context.metadata.image();
        let leader_id = self.context.metadata.leader();
        let voters = self.context.metadata_voters();
        let role = |b: &Broker| match () {
            () if leader_id == Some(b.id) => Role::Leader,
            () if voters.contains(&raft_id(b.metadata_replica())) => Role::Follower,
            () => Role::Learner,
        };
        let member = |b: &Broker| Member {
            node_id: b.id,
            role: role(b),
            kafka: b.endpoints.kafka.clone(),
            wal: b.endpoints.wal.clone(),
            raft: b.endpoints.raft.clone(),
            admin: Some(b.endpoints.admin.clone()),
            alive: self.context.liveness.is_alive(b.id),
        };
        Members {
            cluster_id: image.cluster_id().map(str::to_owned),
            leader_id,
            members: image.brokers().values().map(member).collect(),
        }
    }
}
