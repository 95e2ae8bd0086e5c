//! The records that retention deletes after a change of the brokers' topic defaults, in all topics that inherit them.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use chronik_common::admin::v1::{Effect, GroupLoss};
use chronik_metadata::{BrokerId, Command, retention_bytes, retention_ms};
use futures::future::join_all;

use super::TopicChanges;
use super::effect::{Loss, Losses, Removal, TopicQuery, TopicReply};

/// The broker settings that decide which records retention deletes.
const RETENTION_SETTINGS: [&str; 3] = ["log.cleanup.policy", "log.retention.bytes", "log.retention.ms"];

/// Broker settings by name; `None` removes one.
pub(super) type Changes = BTreeMap<String, Option<String>>;

impl TopicChanges {
    /// The effect of changing the settings of one broker, or of all; `None` if they do not concern retention.
    pub(crate) async fn effect_of_defaults(
        &self,
        broker: Option<BrokerId>,
        changes: Changes,
    ) -> Option<Effect> {
        if !RETENTION_SETTINGS.iter().any(|name| changes.contains_key(*name)) {
            return None;
        }
        let image = self.context.metadata.image();
        let calls = image.brokers().keys().map(|node| {
            let query = TopicQuery::LossesByDefaults(broker, changes.clone());
            async move { (*node, self.query_topic(*node, query).await) }
        });
        let (replies, (reports, missing_nodes)) =
            tokio::join!(join_all(calls), self.consumer_groups.group_reports());
        let mut effect = Effect { missing_nodes, ..Effect::default() };
        let mut by_topic: BTreeMap<String, BTreeMap<i32, Loss>> = BTreeMap::new();
        for (node, reply) in replies {
            let Some(TopicReply::LossesByTopic(topics)) = reply else {
                effect.missing_nodes.push(node);
                continue;
            };
            for (topic, losses) in topics {
                by_topic
                    .entry(topic)
                    .or_default()
                    .extend(losses.into_iter().map(|loss| (loss.partition, loss)));
            }
        }
        effect.missing_nodes.sort_unstable();
        effect.missing_nodes.dedup();
        let mut by_group: BTreeMap<String, i64> = BTreeMap::new();
        for (topic, known) in by_topic {
            let losses = Losses { known: known.into_values().collect(), unknown: Vec::new() };
            effect.records = effect.records.saturating_add(losses.records());
            effect.bytes = effect.bytes.saturating_add(losses.bytes());
            for GroupLoss { group, records } in
                losses.of_groups(&topic, reports.iter().map(|(_, report)| report))
            {
                let sum = by_group.entry(group).or_default();
                *sum = sum.saturating_add(records);
            }
        }
        effect.groups = by_group.into_iter().map(|(group, records)| GroupLoss { group, records }).collect();
        effect.groups.sort_by_key(|loss| Reverse(loss.records));
        Some(effect)
    }

    /// The records that are deleted in the partitions that this node leads, by topic; `None` if the metadata rejects
    /// the changes.
    pub(super) async fn losses_by_defaults(
        &self,
        broker: Option<BrokerId>,
        changes: Changes,
    ) -> Option<Vec<(String, Vec<Loss>)>> {
        let mut image = (*self.context.metadata.image()).clone();
        image.apply(Command::AlterBrokerConfig { broker, changes }).ok()?;
        let before = self.context.topic_defaults();
        let after = before.at(&image, Some(self.context.id()));
        let topics: Vec<_> = image.topics().cloned().collect();
        let mut found = Vec::new();
        for topic in topics {
            let (ms, bytes) = (retention_ms(&topic, &after), retention_bytes(&topic, &after));
            if (ms, bytes) == (retention_ms(&topic, &before), retention_bytes(&topic, &before)) {
                continue;
            }
            let text = |limit: Option<u64>| limit.map_or_else(|| "-1".to_owned(), |limit| limit.to_string());
            let limits = [
                ("cleanup.policy".to_owned(), "delete".to_owned()),
                ("retention.ms".to_owned(), text(ms)),
                ("retention.bytes".to_owned(), text(bytes)),
            ];
            let config = topic.config.clone().into_iter().chain(limits).collect();
            let mut losses = self.losses_here(topic.id, Removal::Expired(config)).await;
            losses.retain(|loss| loss.until > loss.log_start);
            if !losses.is_empty() {
                found.push((topic.name.clone(), losses));
            }
        }
        Some(found)
    }
}
