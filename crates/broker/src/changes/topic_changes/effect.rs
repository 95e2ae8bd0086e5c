//! The effect of a change of a topic, before it is made: which records are deleted, which groups have not read them, and which
//! clients use the topic at the moment.
//!
//! The leaders of the partitions say which records are deleted, by the rules of retention; every node says which clients it has
//! served lately. One call between nodes carries both questions ([`TopicQuery`]). It is encoded as JSON, because only people
//! ask.
//!
//! Must never: guess. Nodes that do not answer are named, and what they know is missing in the sums.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use chronik_admin_types::v1::{Effect, GroupLoss, TopicClient, TopicClients};
use serde::{Deserialize, Serialize};
use tokio::task::coop::consume_budget;
use tokio::time::Instant;
use uuid::Uuid;

use super::TopicChanges;
use super::clients::{dependants, merged, with_groups};
use super::default_retention::Changes;
use crate::base::context::groups_of;
use crate::base::errors::{ServiceError, topic_named};
use crate::coordinators::groups::unread;
use chronik_cluster::calls::{CALL_TIMEOUT, JsonCall, LeaderCall, Method, Timeouts};
use chronik_cluster::now_ms;
use chronik_coordinator::GroupReport;
use chronik_metadata::{BrokerId, Topic};
use chronik_raft::GroupId;

/// Which records of a topic are deleted.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) enum Removal {
    /// All of them.
    All,
    /// The records that the next retention check deletes if these are the topic's settings.
    Expired(BTreeMap<String, String>),
    /// The records before these offsets, by partition. Older versions do not understand this.
    Before(BTreeMap<i32, i64>),
}

/// What one node asks of another about the topic of this id.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) enum TopicQuery {
    /// Which records are deleted in the partitions that the node leads.
    Losses(Uuid, Removal),
    /// Which clients of the node have used the topic lately.
    Clients(Uuid),
    /// Which records of any topic are deleted after these changes of broker settings. Older versions do not understand
    /// this request.
    LossesByDefaults(Option<BrokerId>, Changes),
    /// Like `LossesByDefaults`, and which of these partitions the response covers. Older versions do not
    /// understand this request.
    LossesByDefaultsIn(Option<BrokerId>, Changes, Vec<GroupId>),
}

/// The answer to a [`TopicQuery`].
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum TopicReply {
    Losses(Vec<Loss>),
    LossesByTopic(Vec<(String, Vec<Loss>)>),
    LossesIn(Vec<(String, Vec<Loss>)>, Vec<GroupId>),
    Clients { clients: Vec<TopicClient>, is_incomplete: bool },
}

impl JsonCall for TopicQuery {
    const METHOD: Method = Method::Effect;
    type Reply = TopicReply;
}

impl LeaderCall for TopicQuery {
    fn for_older_nodes(&self) -> Option<Self> {
        let Self::LossesByDefaultsIn(broker, changes, _) = self else { return None };
        Some(Self::LossesByDefaults(*broker, changes.clone()))
    }
}

/// The records of one partition that are deleted: those from the log start offset up to `until`, which is excluded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Loss {
    pub(crate) partition: i32,
    pub(crate) log_start: i64,
    pub(crate) until: i64,
    pub(crate) bytes: u64,
    /// Records that can be undeleted now, and no longer after a deletion by a shorter retention.
    #[serde(default)]
    pub(crate) forfeited: i64,
}

/// The records of a topic that are deleted.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Losses {
    /// By partition, as their leaders say.
    pub(crate) known: Vec<Loss>,
    /// The partitions whose leader did not answer.
    pub(crate) unknown: Vec<i32>,
}

impl Losses {
    pub(crate) fn records(&self) -> i64 {
        self.known.iter().fold(0, |sum, loss| sum.saturating_add((loss.until - loss.log_start).max(0)))
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.known.iter().fold(0, |sum, loss| sum.saturating_add(loss.bytes))
    }

    /// The groups that have not read all of the deleted records, the greatest loss first.
    pub(super) fn of_groups<'r>(
        &self,
        topic: &str,
        groups: impl IntoIterator<Item = &'r GroupReport>,
    ) -> Vec<GroupLoss> {
        let losses: BTreeMap<i32, &Loss> = self.known.iter().map(|loss| (loss.partition, loss)).collect();
        let lost = |report: &GroupReport| {
            let offsets = report.offsets.iter().filter(|(read, ..)| read == topic);
            let each = offsets.filter_map(|(_, partition, committed)| {
                let loss = losses.get(partition)?;
                Some(unread(*committed, loss.log_start, loss.until))
            });
            each.fold(0, i64::saturating_add)
        };
        let losses = groups.into_iter().map(|r| GroupLoss { group: r.group.clone(), records: lost(r) });
        let mut losses: Vec<GroupLoss> = losses.filter(|loss| loss.records > 0).collect();
        losses.sort_by(|a, b| (Reverse(a.records), &a.group).cmp(&(Reverse(b.records), &b.group)));
        losses
    }
}

impl TopicChanges {
    /// The effect of a change of the topic that deletes the records in `going`.
    pub(crate) async fn effect(&self, topic: &Topic, going: Option<Removal>) -> Effect {
        self.effect_and_forfeited(topic, going).await.0
    }

    /// Like [`Self::effect`], with the sum of [`Loss::forfeited`].
    pub(super) async fn effect_and_forfeited(&self, topic: &Topic, going: Option<Removal>) -> (Effect, i64) {
        let losses = async {
            match going {
                Some(going) => self.losses(topic, going).await,
                None => Losses::default(),
            }
        };
        let (losses, (clients, reports, missing_nodes)) = tokio::join!(losses, self.users_of(topic));
        let forfeited = losses.known.iter().fold(0, |sum, loss| loss.forfeited.saturating_add(sum));
        let effect = Effect {
            records: losses.records(),
            bytes: losses.bytes(),
            groups: losses.of_groups(&topic.name, &reports),
            unknown_partitions: losses.unknown,
            clients,
            missing_nodes,
        };
        (effect, forfeited)
    }

    /// Asks the leaders of the topic's partitions which records are deleted.
    pub(crate) async fn losses(&self, topic: &Topic, going: Removal) -> Losses {
        let request = |_| TopicQuery::Losses(topic.id, going.clone());
        let by_partition = |_, _, reply| match reply {
            TopicReply::Losses(losses) => losses.into_iter().map(|loss| (loss.partition, loss)).collect(),
            _ => Vec::new(),
        };
        let (known, unknown) = self
            .context
            .caller
            .call_leaders(&groups_of(topic), Timeouts::DEFAULT, request, by_partition)
            .await
            .split();
        Losses { known: known.into_values().collect(), unknown }
    }

    pub(crate) async fn topic_clients(&self, topic: String) -> Result<TopicClients, ServiceError> {
        let image = self.context.metadata.image();
        let (clients, _, missing_nodes) = self.users_of(topic_named(&image, &topic)?).await;
        Ok(TopicClients { topic, clients, missing_nodes })
    }

    /// The clients that have used a topic lately, all consumer groups, and the nodes whose answers are missing or incomplete.
    async fn users_of(&self, topic: &Topic) -> (Vec<TopicClient>, Vec<GroupReport>, Vec<BrokerId>) {
        let image = self.context.metadata.image();
        let calls = self.context.caller.call_nodes(
            self.context.members(),
            TopicQuery::Clients(topic.id),
            CALL_TIMEOUT,
        );
        let (replies, (reports, silent)) = tokio::join!(calls, self.consumer_groups.group_reports());
        let (mut clients, mut missing) = (Vec::new(), BTreeSet::from_iter(silent));
        for (node, reply) in replies {
            let Ok(TopicReply::Clients { clients: its, is_incomplete }) = reply else {
                missing.insert(node);
                continue;
            };
            clients.extend(its);
            if is_incomplete {
                missing.insert(node);
            }
        }
        let reports: Vec<GroupReport> = reports.into_iter().map(|(_, report)| report).collect();
        clients.extend(dependants(&image, topic, &reports));
        let clients = with_groups(merged(clients), &topic.name, &reports);
        (clients, reports, missing.into_iter().collect())
    }

    /// Responds as the leader of partitions, or as the node of clients.
    pub(crate) async fn handle_topic_query(self: Arc<Self>, call: TopicQuery) -> Result<TopicReply, String> {
        Ok(match call {
            TopicQuery::LossesByDefaults(broker, changes) => {
                TopicReply::LossesByTopic(self.losses_by_defaults(broker, changes).await?)
            }
            TopicQuery::LossesByDefaultsIn(broker, changes, groups) => {
                let (losses, led) =
                    self.context.while_leading(groups, self.losses_by_defaults(broker, changes)).await;
                TopicReply::LossesIn(losses?, led)
            }
            TopicQuery::Losses(topic, going) => TopicReply::Losses(self.confirmed_losses(topic, going).await),
            TopicQuery::Clients(topic) => {
                let recent = self.clients.of(topic, Instant::now());
                let clients = recent.clients.into_iter().map(super::clients::shown).collect();
                TopicReply::Clients { clients, is_incomplete: recent.is_incomplete }
            }
        })
    }

    /// Like [`Self::losses_here`], without the partitions in which this node cannot confirm that it leads.
    async fn confirmed_losses(&self, topic: Uuid, going: Removal) -> Vec<Loss> {
        let groups: Vec<_> = (0..i32::MAX).map_while(|index| self.context.group_of(&topic, index)).collect();
        let confirmed = self.context.confirm_leaderships(groups.clone()).await;
        let mut losses = self.losses_here(topic, going).await;
        losses.retain(|loss| {
            groups.get(loss.partition as usize).is_some_and(|group| confirmed.contains(group))
        });
        losses
    }

    /// The records that are deleted in the partitions that this node leads.
    pub(super) async fn losses_here(&self, topic: Uuid, going: Removal) -> Vec<Loss> {
        let image = self.context.metadata.image();
        let Some(topic) = image.topic_by_id(&topic) else { return Vec::new() };
        let altered = match &going {
            Removal::All | Removal::Before(_) => None,
            Removal::Expired(config) => {
                let (name, partitions) = (topic.name.clone(), Vec::new());
                let Topic { id, internal, .. } = **topic;
                Some(Topic { name, id, internal, partitions, config: config.clone() })
            }
        };
        let now = now_ms();
        let mut losses = Vec::new();
        for (partition, known) in (0..).zip(&topic.partitions) {
            // There may be thousands of partitions: let other tasks use this thread in between.
            consume_budget().await;
            // A leader that has not caught up with its own term does not know the high watermark yet.
            let Some(led) = self.context.partitions.get(known.group).filter(|p| p.ready_term().is_some())
            else {
                continue;
            };
            let (log_start, high_watermark) = led.bounds();
            let until = match (&going, &altered) {
                (Removal::Before(offsets), _) => offsets
                    .get(&partition)
                    .map_or(log_start, |offset| high_watermark.min(*offset).max(log_start)),
                (_, None) => high_watermark,
                (_, Some(altered)) => self.context.expired(&led, altered, now).await,
            };
            let replaced = led.deleted().filter(|earlier| !earlier.by_retention && until > log_start);
            losses.push(Loss {
                partition,
                log_start,
                until,
                bytes: led.bytes_from(log_start).saturating_sub(led.bytes_from(until)),
                forfeited: replaced.map_or(0, |earlier| log_start - earlier.from),
            });
        }
        losses
    }
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::v1::{AlterTopicRequest, DeleteTopicRequest};

    use super::*;
    use crate::test_node::{TEST_TIMEOUT, TestNode};

    fn group(name: &str, offsets: &[(&str, i32, i64)]) -> GroupReport {
        GroupReport {
            group: name.into(),
            state: "Empty".into(),
            offsets: offsets.iter().map(|(topic, p, offset)| ((*topic).to_owned(), *p, *offset)).collect(),
            ..GroupReport::default()
        }
    }

    #[test]
    fn a_group_loses_what_goes_and_it_has_not_read() {
        let loss =
            |partition, log_start, until| Loss { partition, log_start, until, bytes: 10, forfeited: 0 };
        let losses = Losses { known: vec![loss(0, 10, 100), loss(1, 0, 50)], unknown: vec![2] };
        assert_eq!((losses.records(), losses.bytes()), (140, 20));
        let groups = [
            group("done", &[("orders", 0, 100), ("orders", 1, 70)]),
            group("behind", &[("orders", 0, 90), ("orders", 1, 0), ("orders", 2, 0), ("payments", 0, 0)]),
            group("far behind", &[("orders", 0, 0)]),
        ];
        let lost = losses.of_groups("orders", &groups);
        let by_group: Vec<_> = lost.iter().map(|loss| (loss.group.as_str(), loss.records)).collect();
        assert_eq!(
            by_group,
            [("far behind", 90), ("behind", 60)],
            "what was deleted before is not lost again"
        );
    }

    #[tokio::test]
    async fn a_dry_run_reports_what_retention_deletes() {
        let alone =
            TestNode::start(|config| config.upkeep.retention_check_interval = TEST_TIMEOUT * 360).await;
        let topic = alone.topic("orders", "-1").await;
        for timestamp in [1_000, 2_000, now_ms()] {
            alone.append(topic, timestamp).await;
        }
        let before = alone.partition(topic).log_bytes();
        let alter = async |dry_run| {
            let config = BTreeMap::from([("retention.ms".to_owned(), Some("60000".to_owned()))]);
            let request = AlterTopicRequest { config, dry_run, ..AlterTopicRequest::default() };
            alone.node().topic_changes.alter_topic("orders".into(), request).await.unwrap()
        };
        let effect = alter(true).await.effect.unwrap();
        alone.node().maintenance.enforce_retention().await.unwrap();
        assert_eq!(alone.partition(topic).bounds(), (0, 3), "a dry run changes nothing");
        alter(false).await;
        alone.node().maintenance.enforce_retention().await.unwrap();
        assert_eq!((effect.records, alone.partition(topic).bounds()), (2, (2, 3)));
        assert_eq!(effect.bytes, before - alone.partition(topic).log_bytes());
        let deleted = alone
            .node()
            .topic_changes
            .delete_topic("orders".into(), DeleteTopicRequest::default())
            .await
            .unwrap();
        assert_eq!(deleted.message, "topic orders deleted: 1 record in 1 partition");
        alone.stop().await;
    }
}
