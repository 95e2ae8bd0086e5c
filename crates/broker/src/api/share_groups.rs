//! The settings, sessions and start offsets of share groups, for Kafka clients.

use std::collections::BTreeSet;

use kafka_protocol::error::ResponseError;
use uuid::Uuid;

use crate::Node;
use chronik_kafka::ShareSessions;
use chronik_kafka::backend::{Identity, ShareGroupApi, SharePosition, ShareSettings};
use chronik_node::coordinators::share_partitions::SharePartitions;
use chronik_node::data::group_config;

impl ShareGroupApi for Node {
    fn share_settings(&self, group: &str) -> ShareSettings {
        group_config::share_settings(&self.context.config, &self.context.metadata.image(), group)
    }

    fn share_sessions(&self) -> &ShareSessions {
        &self.consumer_groups.share_sessions
    }

    async fn share_group_partitions(&self, group: String) -> Result<Vec<(Uuid, i32)>, ResponseError> {
        self.consumer_groups.coordinator.share_partitions(&group).await
    }

    async fn share_positions(
        &self,
        group: String,
        partitions: Vec<(Uuid, i32)>,
        with_states: bool,
    ) -> Vec<Result<SharePosition, ResponseError>> {
        let leaders = SharePartitions::new(self.context.clone());
        let described = if with_states {
            leaders.export(&group, &partitions).await
        } else {
            let described = leaders.describe(&group, &partitions).await.into_iter();
            described.map(|result| result.map(|at| (at, None))).collect()
        };
        described
            .into_iter()
            .map(|result| {
                result.map(|(at, state)| SharePosition {
                    start_offset: at.start_offset,
                    leader_epoch: at.leader_epoch,
                    lag: at.lag,
                    state,
                })
            })
            .collect()
    }

    async fn alter_share_offsets(
        &self,
        by: Identity,
        group: String,
        offsets: Vec<((Uuid, i32), i64)>,
    ) -> Result<(), ResponseError> {
        self.consumer_groups.alter_share_offsets(&by, &group, offsets).await
    }

    async fn delete_share_offsets(
        &self,
        by: Identity,
        group: String,
        topics: BTreeSet<Uuid>,
    ) -> Result<BTreeSet<Uuid>, ResponseError> {
        self.consumer_groups.delete_share_offsets(&by, &group, topics).await
    }
}
