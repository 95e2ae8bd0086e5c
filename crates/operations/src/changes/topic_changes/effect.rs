//! The effect of a change of a topic, before it is made: which records are deleted, which groups have not read them, and which
//! clients use the topic at the moment.
//!
//! The leaders of the partitions report which records are deleted, by the rules of retention. The groups and clients are those of
//! the lookup of dependants.
//!
//! Must never: guess. Nodes that do not answer are named, and what they know is missing in the sums.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use chronik_admin_types::v1::{Effect, GroupLoss, TopicClients};
use futures::future::OptionFuture;
use tokio::task::coop::consume_budget;
use uuid::Uuid;

use super::TopicChanges;
use crate::changes::dependants::{Changes, Lookup, TopicChange};
use crate::changes::topic_query::{Loss, Removal, TopicQuery, TopicReply};
use crate::changes::visible;
use chronik_cluster::calls::{PeerError, Timeouts};
use chronik_cluster::now_ms;
use chronik_coordinator::GroupReport;
use chronik_metadata::Topic;
use chronik_node::base::caller::Caller;
use chronik_node::base::context::groups_of;
use chronik_node::base::errors::{ServiceError, topic_named};
use chronik_node::coordinators::groups::unread;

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

    /// The sum of [`Loss::forfeited`].
    pub(super) fn forfeited(&self) -> i64 {
        self.known.iter().fold(0, |sum, loss| loss.forfeited.saturating_add(sum))
    }

    /// The effect of these losses on the dependants of the topic.
    pub(super) fn effect(&self, topic: &Topic, lookup: &Lookup, caller: &Caller) -> Effect {
        let mut effect = Effect {
            records: self.records(),
            bytes: self.bytes(),
            groups: self.of_groups(&topic.name, &lookup.groups),
            unknown_partitions: self.unknown.clone(),
            clients: lookup.topic_clients(topic),
            missing_nodes: lookup.missing_nodes.clone(),
        };
        visible::hide_dependants(&mut effect, caller);
        effect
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
    /// The effect of a change that deletes the records in `going`, and otherwise leaves the topic as it is.
    pub(crate) async fn effect(&self, topic: &Topic, going: Option<Removal>, caller: &Caller) -> Effect {
        let losses = OptionFuture::from(going.map(|going| self.losses(topic, going)));
        let (losses, lookup) = tokio::join!(losses, self.dependants_of(TopicChange::none(topic), caller));
        losses.unwrap_or_default().effect(topic, &lookup, caller)
    }

    /// The lookup behind every preview of one topic.
    pub(super) async fn dependants_of(&self, change: TopicChange<'_>, caller: &Caller) -> Lookup {
        self.dependants.find(Changes::of_topic(change), caller).await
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

    /// Lists a topic's recent clients that the caller may see, and the nodes that did not respond.
    pub async fn topic_clients(&self, topic: String, caller: &Caller) -> Result<TopicClients, ServiceError> {
        let image = self.context.metadata.image();
        let found = topic_named(&image, &topic, caller)?;
        let lookup = self.dependants_of(TopicChange::none(found), caller).await;
        let mut clients = lookup.topic_clients(found);
        visible::clients(&mut clients, caller);
        Ok(TopicClients { clients, missing_nodes: lookup.missing_nodes, topic })
    }

    /// Responds as the leader of partitions, or as the node of clients.
    pub async fn handle_topic_query(self: Arc<Self>, call: TopicQuery) -> Result<TopicReply, PeerError> {
        Ok(match call {
            TopicQuery::LossesByDefaultsIn(broker, changes, groups) => {
                let (losses, led) =
                    self.context.while_leading(groups, self.losses_by_defaults(broker, changes)).await;
                TopicReply::LossesIn(losses?, led)
            }
            TopicQuery::Losses(topic, going) => TopicReply::Losses(self.confirmed_losses(topic, going).await),
            TopicQuery::Clients(topic) => self.dependants.clients_here(topic),
            TopicQuery::AllClients => self.dependants.all_clients_here(),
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
            Removal::All | Removal::Before(_) | Removal::ArrivedBefore(_) => None,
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
            let Some(led) = self.context.partitions.ready_leader(known.group) else { continue };
            let (log_start, high_watermark) = led.bounds();
            let until = match (&going, &altered) {
                (Removal::Before(offsets), _) => offsets
                    .get(&partition)
                    .map_or(log_start, |offset| high_watermark.min(*offset).max(log_start)),
                (Removal::ArrivedBefore(ms), _) => match led.first_undated_since(*ms, now).await {
                    Ok(offset) => offset.unwrap_or(high_watermark),
                    Err(_) => continue,
                },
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
    use super::*;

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
}
