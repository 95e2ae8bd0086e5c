//! Adds replicas to internal topics, and to that of the schema registry, if they were created with fewer than the configured replication factor.
//!
//! Must never: undo an operator's choice of replicas or of a replication factor. Removing nodes may depend on it.

use chronik_metadata::{BrokerId, MetadataImage, MoveRequest, OperationKind, Partition, SCHEMAS, Topic};
use chronik_planner::{Goal, plan};
use tracing::info;

use super::Controller;
use crate::ProposalError;
use crate::reports::Reports;
use crate::view::{Condition, INTERNAL_REPLICATION, condition, requests, view};

impl Controller {
    pub(super) async fn replicate_internal_topics(
        &mut self,
        image: &MetadataImage,
        generation: u64,
    ) -> Result<(), ProposalError> {
        let mut available = self.alive(image);
        available.retain(|id| self.liveness.accepts_replicas(*id));
        let state = (generation, available);
        // The rebalance for a node that has joined may have started in this tick.
        if self.internal_topics_replicated.as_ref() == Some(&state)
            || self.metadata.generation() != generation
        {
            return Ok(());
        }
        let configured = self.config.get().replication_factor.unsigned_abs().into();
        let moves = missing_replicas(image, configured, condition(&self.liveness));
        if moves.is_empty() {
            self.internal_topics_replicated = Some(state);
            return Ok(());
        }
        if !moves.iter().flat_map(|it| &it.replicas).all(|id| self.follows_the_metadata(*id)) {
            return Ok(());
        }
        let slots = self.move_slots(image).others;
        if slots > 0 {
            info!(partitions = moves.len().min(slots), "adding the missing replicas of internal topics");
        }
        self.start(moves, slots).await
    }
}

/// Plans the moves that give internal partitions all their replicas. `configured` is the default replication factor.
fn missing_replicas(
    image: &MetadataImage,
    configured: usize,
    condition: impl Fn(BrokerId) -> Condition,
) -> Vec<MoveRequest> {
    let staying = image.brokers().values().filter(|broker| !broker.draining).count();
    let wanted = configured.min(staying.max(INTERNAL_REPLICATION));
    let lacks_replicas = |it: &&Partition| !it.pinned && it.founders.len().max(it.target().len()) < wanted;
    // The name of every internal topic has this prefix.
    let topics = image.topics_from("__").take_while(|topic| topic.name.starts_with("__"));
    let registry = image.topic(SCHEMAS).filter(|_| image.has_schema_registry());
    let topics = topics.filter(|topic| topic.internal).chain(registry);
    let topics = topics.filter(|topic| !has_chosen_factor(image, topic, wanted));
    let groups: Vec<_> =
        topics.flat_map(|topic| &topic.partitions).filter(lacks_replicas).map(|it| it.group).collect();
    if groups.is_empty() {
        return Vec::new();
    }
    let mut view = view(image, condition, None, &Reports::default());
    for partition in view.partitions.iter_mut().filter(|it| groups.contains(&it.group)) {
        partition.wanted = Some(wanted);
    }
    requests(image, plan(&view, Goal::ReplicationFactor).moves)
}

/// Whether the last replication factor that an operator has requested for the topic is below `wanted`.
fn has_chosen_factor(image: &MetadataImage, topic: &Topic, wanted: usize) -> bool {
    let chosen = image.operations().rev().find_map(|operation| match &operation.kind {
        OperationKind::Rebalance { topics, replication_factor, .. } => {
            replication_factor.filter(|_| topics.as_ref().is_none_or(|names| names.contains(&topic.name)))
        }
        _ => None,
    });
    chosen.is_some_and(|factor| usize::from(factor.unsigned_abs()) < wanted)
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use chronik_metadata::{Assignment, CLUSTER_HISTORY, Command, LEVELS, OperationResult, Standing};
    use uuid::Uuid;

    use super::*;
    use crate::admission::tests::registration;

    /// Three nodes. The history, which is group 1, and an ordinary topic have one replica, on node 1.
    fn cluster() -> MetadataImage {
        let mut image = MetadataImage::new();
        for id in 1..=3 {
            image.apply(registration(id, Uuid::from_u128(id as u128), Standing::InitialVoter)).unwrap();
        }
        image.apply(Command::RaiseLevel { level: LEVELS.newest }).unwrap();
        let explicit = Assignment::Explicit(vec![vec![1]]);
        let automatic = Assignment::Automatic { partitions: 1, replication_factor: 1 };
        for (id, name, assignment) in [(11, CLUSTER_HISTORY, explicit), (12, "orders", automatic)] {
            let (id, config, unavailable) = (Uuid::from_u128(id), BTreeMap::new(), BTreeSet::new());
            image
                .apply(Command::CreateTopic { name: name.into(), id, assignment, config, unavailable })
                .unwrap();
        }
        image
    }

    fn planned(image: &MetadataImage, configured: usize, down: &[BrokerId]) -> Vec<(u64, usize)> {
        let condition = |id| Condition { alive: !down.contains(&id), full: false };
        missing_replicas(image, configured, condition)
            .iter()
            .map(|it| (it.group, it.replicas.len()))
            .collect()
    }

    #[test]
    fn an_internal_topic_gets_its_replicas_once_enough_nodes_are_up() {
        let mut image = cluster();
        assert_eq!(planned(&image, 3, &[3]), []);
        assert_eq!(planned(&image, 3, &[]), [(1, 3)]);
        assert_eq!(planned(&image, 5, &[]), [(1, 3)], "the cluster has no more nodes");
        assert_eq!(planned(&image, 1, &[]), []);
        let moves = missing_replicas(&image, 3, |_| Condition { alive: true, full: false });
        image.apply(Command::MoveReplicas { moves }).unwrap();
        assert_eq!(planned(&image, 3, &[]), []);
    }

    #[test]
    fn the_choice_of_an_operator_stays() {
        let mut pinned = cluster();
        pinned.apply(Command::MoveReplicas { moves: vec![MoveRequest::by_operator(1, vec![1])] }).unwrap();
        assert_eq!(planned(&pinned, 3, &[]), []);

        let mut lowered = cluster();
        let (replication_factor, reason) = (Some(1), String::new());
        let kind = OperationKind::Rebalance { topics: None, replication_factor, leaders_only: false, reason };
        lowered.apply(Command::StartOperation { kind, now_ms: 0, partitions: 0, by_operator: true }).unwrap();
        lowered.apply(Command::FinishOperation { id: 1, result: OperationResult::Done, now_ms: 0 }).unwrap();
        assert_eq!(planned(&lowered, 3, &[]), []);
    }
}
