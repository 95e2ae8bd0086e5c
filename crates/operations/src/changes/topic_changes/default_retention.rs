//! The records that retention deletes after a change of the brokers' topic defaults, in all topics that inherit them.

use std::collections::BTreeMap;

use chronik_admin_types::v1::Effect;
use chronik_cluster::calls::{PeerError, Timeouts};
use chronik_metadata::{BrokerId, Command, Topic, deletes_records, retention_bytes, retention_ms};
use chronik_raft::GroupId;

use super::TopicChanges;
use super::effect::Losses;
use crate::changes::topic_query::{BrokerChanges, Loss, Removal, TopicQuery, TopicReply};

/// The topic settings that decide which records retention deletes. Their defaults have the prefix `log.`.
const RETENTION_SETTINGS: [&str; 3] = ["cleanup.policy", "retention.bytes", "retention.ms"];

impl TopicChanges {
    /// The effect of changing the settings of one broker, or of all; `None` if they do not concern retention.
    /// Its unknown partitions belong to any topic, so a number may repeat.
    pub async fn effect_of_defaults(
        &self,
        broker: Option<BrokerId>,
        changes: BrokerChanges,
    ) -> Option<Effect> {
        let mut changed = RETENTION_SETTINGS.to_vec();
        changed.retain(|name| changes.contains_key(&format!("log.{name}")));
        if changed.is_empty() {
            return None;
        }
        let image = self.context.metadata.image();
        let defaults = self.context.topic_defaults();
        let may_lose = |topic: &Topic| {
            let may_delete =
                !topic.config.contains_key("cleanup.policy") || deletes_records(topic, &defaults);
            may_delete && changed.iter().any(|name| !topic.config.contains_key(*name))
        };
        let partitions = image.topics().filter(|topic| may_lose(topic)).flat_map(|topic| &topic.partitions);
        let groups = partitions.map(|partition| (partition.group, partition.group)).collect();
        let request = |led| TopicQuery::LossesByDefaultsIn(broker, changes.clone(), led);
        let calls = self
            .context
            .caller
            .call_leaders(&groups, Timeouts::DEFAULT, request, |_, _, reply| self.losses_by_group(reply));
        let (responses, (reports, silent)) = tokio::join!(calls, self.consumer_groups.group_reports());
        let (losses, unknown) = responses.split();
        let mut missing_nodes = self.context.missing_nodes(&unknown);
        missing_nodes.extend(silent);
        let mut effect = Effect {
            unknown_partitions: unknown.iter().filter_map(|group| Some(image.partition(*group)?.1)).collect(),
            missing_nodes: missing_nodes.into_iter().collect(),
            ..Effect::default()
        };
        let mut by_topic: BTreeMap<String, Losses> = BTreeMap::new();
        for (topic, loss) in losses.into_values().flatten() {
            by_topic.entry(topic).or_default().known.push(loss);
        }
        let mut ranges = Vec::new();
        for (topic, losses) in by_topic {
            effect.records = effect.records.saturating_add(losses.records());
            effect.bytes = effect.bytes.saturating_add(losses.bytes());
            ranges.extend(losses.ranges(&topic, reports.iter().map(|(_, report)| report)));
        }
        (effect.groups, effect.aborted) = self.group_losses(&ranges).await;
        Some(effect)
    }

    /// For each partition that a reply covers, its topic and loss if it has one.
    fn losses_by_group(&self, reply: TopicReply) -> Vec<(GroupId, Option<(String, Loss)>)> {
        let TopicReply::LossesIn(topics, led) = reply else { return Vec::new() };
        let mut by_group = BTreeMap::new();
        for (topic, losses) in topics {
            for loss in losses {
                by_group
                    .insert(self.context.metadata.group_of(&topic, loss.partition), (topic.clone(), loss));
            }
        }
        led.into_iter().map(|group| (group, by_group.remove(&Some(group)))).collect()
    }

    /// The records that are deleted in the partitions that this node leads, by topic.
    pub(super) async fn losses_by_defaults(
        &self,
        broker: Option<BrokerId>,
        changes: BrokerChanges,
    ) -> Result<Vec<(String, Vec<Loss>)>, PeerError> {
        let mut image = (*self.context.metadata.image()).clone();
        image
            .apply(Command::AlterBrokerConfig { broker, changes })
            .map_err(|_| "the settings are not valid")?;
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
        Ok(found)
    }
}
