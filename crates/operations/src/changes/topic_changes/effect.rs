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
use chronik_node::coordinators::groups::{GroupRange, RecordCount};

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

    /// The deleted offsets of a topic that each of these groups has not committed.
    pub(super) fn ranges<'r>(
        &self,
        topic: &str,
        groups: impl IntoIterator<Item = &'r GroupReport>,
    ) -> Vec<GroupRange<'r>> {
        let losses: BTreeMap<i32, &Loss> = self.known.iter().map(|loss| (loss.partition, loss)).collect();
        let mut ranges = Vec::new();
        for report in groups {
            for (topic, partition, committed) in report.offsets.iter().filter(|(read, ..)| read == topic) {
                let deleted = losses.get(partition).map(|loss| loss.log_start.max(*committed)..loss.until);
                if let Some(offsets) = deleted.filter(|offsets| !offsets.is_empty()) {
                    ranges.push(GroupRange { report, topic, partition: *partition, offsets });
                }
            }
        }
        ranges
    }
}

impl TopicChanges {
    /// The effect of these losses on the dependants of the topic.
    pub(super) async fn effect_of(
        &self,
        losses: &Losses,
        topic: &Topic,
        lookup: &Lookup,
        caller: &Caller,
    ) -> Effect {
        let ranges = losses.ranges(&topic.name, &lookup.groups);
        let (groups, aborted) = self.group_losses(&ranges).await;
        let mut effect = Effect {
            records: losses.records(),
            bytes: losses.bytes(),
            groups,
            aborted,
            unknown_partitions: losses.unknown.clone(),
            clients: lookup.topic_clients(topic),
            missing_nodes: lookup.missing_nodes.clone(),
        };
        visible::hide_dependants(&mut effect, caller);
        effect
    }

    /// The groups that would receive records from these ranges, the greatest loss first, and [`Effect::aborted`].
    pub(super) async fn group_losses(&self, ranges: &[GroupRange<'_>]) -> (Vec<GroupLoss>, Option<i64>) {
        let counts = self.consumer_groups.count_unread(ranges).await;
        let mut by_group = BTreeMap::<&str, RecordCount>::new();
        for (range, count) in ranges.iter().zip(counts) {
            *by_group.entry(&range.report.group).or_default() += count;
        }
        let aborted = by_group.values().filter_map(|count| count.aborted).max();
        let loss = |(group, RecordCount { records, is_upper_bound, .. }): (&str, _)| {
            (records > 0).then(|| GroupLoss { group: group.to_owned(), records, is_upper_bound })
        };
        let mut losses: Vec<_> = by_group.into_iter().filter_map(loss).collect();
        losses.sort_by_key(|loss| Reverse(loss.records));
        (losses, aborted)
    }

    /// The effect of a change that deletes the records in `going`, and otherwise leaves the topic as it is.
    pub(crate) async fn effect(&self, topic: &Topic, going: Option<Removal>, caller: &Caller) -> Effect {
        let losses = OptionFuture::from(going.map(|going| self.losses(topic, going)));
        let (losses, lookup) = tokio::join!(losses, self.dependants_of(TopicChange::none(topic), caller));
        self.effect_of(&losses.unwrap_or_default(), topic, &lookup, caller).await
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
        let ranges = losses.ranges("orders", &groups);
        let by_group: Vec<_> = ranges.into_iter().map(|it| (it.report.group.as_str(), it.offsets)).collect();
        assert_eq!(
            by_group,
            [("behind", 90..100), ("behind", 0..50), ("far behind", 10..100)],
            "what was deleted before is not lost again"
        );
    }
}
