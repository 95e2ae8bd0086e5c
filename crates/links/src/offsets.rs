//! Copies the committed offsets of the source's consumer groups, and compares them with those here.
//!
//! Must never: store an offset beyond the copied records. A consumer would find it out of range, and might skip to the end.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chronik_link::inventory::{OffsetDifference, offset_difference};
use chronik_link::omission::Omission;
use chronik_link::selection::matches;
use chronik_link::source::{Offset, Source, SourceError, SourceGroup, Topology};
use chronik_link::views::Round;
use chronik_link::{not_copied, shown};
use chronik_metadata::link::Link;
use chronik_metadata::{CONSUMER_OFFSETS, MetadataImage};
use chronik_raft::GroupId;
use chronik_util::retry::Backoff;
use chronik_util::units::{count, grouped};
use futures::future::join_all;
use futures::{StreamExt, stream};
use tokio::time::Instant;

use super::runs::Gauge;
use super::{Links, share_groups};
use chronik_node::data::group_config;

/// How many groups one request to the source names, and how many such requests are in flight.
const GROUPS_PER_REQUEST: usize = 250;
const REQUESTS_AT_ONCE: usize = 2;
/// Each share group, and the settings of each Streams group, take requests of their own.
const SHARE_GROUPS_AT_ONCE: usize = 16;
/// How many groups are stored or read here at the same time. After as many failures, the others are not tried.
const AT_ONCE: usize = 64;
/// How often offsets that differ are compared again.
const COMPARE_INTERVAL: Duration = Duration::from_millis(500);

/// The groups that have offsets in the topics that were asked for.
pub(super) type Committed = Vec<(SourceGroup, Vec<Offset>)>;
/// The greatest offset that a group can have in each partition.
pub(super) type Ends = BTreeMap<GroupId, i64>;

/// The topics whose group offsets are copied. Those of a topic that was truncated or created again belong to other
/// records.
pub(super) fn intact_topics(image: &MetadataImage, link: &Link, topology: &Topology) -> BTreeSet<String> {
    let intact = image.copied_by(link.id).filter(|(topic, linked)| {
        topology.topics.get(&topic.name).is_some_and(|theirs| theirs.is(linked.source_id))
            && !linked.faults.iter().any(|fault| fault.kind.stops())
    });
    intact.map(|(topic, _)| topic.name.clone()).collect()
}

fn note_failure(object: &str, error: SourceError, round: &mut Round) {
    if error.is_refusal {
        round.not_copied.push(not_copied(object, error));
    } else {
        round.errors.push(shown(format_args!("{object}: {error}")));
    }
}

fn show(gauge: &Gauge, step: &str, done: usize, all: usize) {
    *gauge.lock() = format!("{step}: {} of {}", grouped(done as u64), count(all as u64, "group"));
}

/// Lists the groups that the link selects, in the order of their coordinators.
pub(super) async fn list(
    link: &Link,
    source: &Source,
    topology: &Topology,
    round: &mut Round,
) -> Vec<SourceGroup> {
    let mut groups = Vec::new();
    for listed in join_all(topology.brokers.iter().copied().map(|broker| source.groups(broker))).await {
        let listed = listed.map_err(|error| note_failure("group offsets", error, round)).unwrap_or_default();
        groups.extend(listed.into_iter().filter(|group| matches(&link.options.groups, &group.name)));
    }
    groups
}

/// Reads the offsets that the groups have in these topics. With `stable`, an open transaction is an error.
pub(super) async fn read(
    source: &Source,
    groups: &[SourceGroup],
    topics: &BTreeSet<String>,
    stable: bool,
    gauge: &Gauge,
    round: &mut Round,
) -> Committed {
    let (shares, groups): (Vec<_>, Vec<_>) = groups.iter().cloned().partition(|group| group.is_share_group);
    let (mut committed, mut done) = (read_share_groups(source, shares, topics, stable, round).await, 0);
    let by_broker: Vec<_> = groups.chunk_by(|one, next| one.coordinator == next.coordinator).collect();
    for of_broker in by_broker {
        let requests = of_broker.chunks(GROUPS_PER_REQUEST).map(|batch| async move {
            let names: Vec<String> = batch.iter().map(|group| group.name.clone()).collect();
            (batch, source.committed(batch[0].coordinator, &names, topics, stable).await)
        });
        let mut responses = stream::iter(requests.collect::<Vec<_>>()).buffered(REQUESTS_AT_ONCE);
        while let Some((batch, response)) = responses.next().await {
            let Ok(results) = response.map_err(|error| note_failure("group offsets", error, round)) else {
                break;
            };
            for (group, offsets) in batch.iter().zip(results) {
                match offsets {
                    Ok(offsets) if offsets.is_empty() => {}
                    Ok(offsets) => committed.push((group.clone(), offsets)),
                    Err(error) => note_failure(&format!("group {}", group.name), error, round),
                }
            }
            done += batch.len();
            show(gauge, "Reading the source's offsets", done, groups.len());
        }
    }
    committed
}

async fn read_share_groups(
    source: &Source,
    groups: Vec<SourceGroup>,
    topics: &BTreeSet<String>,
    is_promotion: bool,
    round: &mut Round,
) -> Committed {
    let read = |group: SourceGroup| async move {
        (group.name.clone(), share_groups::read(source, group, topics, is_promotion).await)
    };
    let (mut responses, mut committed) =
        (stream::iter(groups).map(read).buffered(SHARE_GROUPS_AT_ONCE), Vec::new());
    while let Some((name, response)) = responses.next().await {
        match response {
            Ok((_, offsets)) if offsets.is_empty() => {}
            Ok(group) => committed.push(group),
            Err(error) => note_failure(&format!("group {name}"), error, round),
        }
    }
    committed
}

/// Sends a request for each group, by its index, to its coordinator here. Returns the responses with the indexes.
async fn for_each_group<T, F: Future<Output = anyhow::Result<T>>>(
    groups: &Committed,
    (gauge, step): (&Gauge, &str),
    errors: &mut Vec<String>,
    request: impl FnMut(usize) -> F,
) -> Vec<(usize, T)> {
    let mut responses = stream::iter(0..groups.len()).map(request).buffered(AT_ONCE).enumerate();
    let mut results = Vec::new();
    while let Some((at, response)) = responses.next().await {
        match response {
            Ok(result) => results.push((at, result)),
            Err(_) if at - results.len() == AT_ONCE => {
                errors.push(format!("{} not tried", count((groups.len() - at) as u64, "further group")));
                break;
            }
            Err(error) => errors.push(shown(format_args!("group {}: {error}", groups[at].0.name))),
        }
        show(gauge, step, at + 1, groups.len());
    }
    results
}

impl Links {
    /// The periodic copy.
    pub(super) async fn follow_offsets(
        &self,
        link: &Link,
        source: &Source,
        topology: &Topology,
        round: &mut Round,
    ) {
        let (topics, gauge) =
            (intact_topics(&self.context.metadata.image(), link, topology), Gauge::default());
        if link.options.groups.is_empty() || topics.is_empty() {
            return;
        }
        if topology.topics.get(CONSUMER_OFFSETS).is_some_and(|topic| topic.leaders.contains(&None)) {
            round.errors.push("group offsets: some groups have no coordinator at the source".to_owned());
        }
        let groups = list(link, source, topology, round).await;
        let committed = read(source, &groups, &topics, false, &gauge, round).await;
        if committed.is_empty() {
            return;
        }
        let ends =
            self.gather(link.id).await.reports.values().map(|report| (report.group, report.end)).collect();
        let begun = self.store_offsets(&committed, &ends, false, &gauge, round).await;
        let streams = committed.iter().map(|(group, _)| group);
        let streams = streams.filter(|group| group.is_streams_group && !begun.contains(&group.name));
        let copies: Vec<_> = streams.map(|group| self.copy_streams_settings(source, group)).collect();
        let mut copies = stream::iter(copies).buffered(SHARE_GROUPS_AT_ONCE);
        while let Some(omission) = copies.next().await {
            round.not_copied.extend(omission);
        }
        for group in begun {
            let reason = "it has members or offsets of its own here, which a link never replaces";
            round.not_copied.push(not_copied(format_args!("group {group}"), reason));
        }
    }

    /// Copies the settings of a Streams group that exist here. Its offsets do not depend on them, so a failure is only listed.
    async fn copy_streams_settings(&self, source: &Source, group: &SourceGroup) -> Option<Omission> {
        let copy = async {
            let mut settings = source.group_settings(group).await?;
            settings.retain(|name, _| group_config::names().any(|known| known == name));
            self.store_group_settings(&group.name, &settings).await
        };
        copy.await.err().map(|reason| not_copied(format_args!("settings of group {}", group.name), reason))
    }

    /// Limits offsets to the `ends`. Leaves out other partitions, those that were promoted in the meantime, and those
    /// in which a share group has not begun.
    fn limited(&self, offsets: &[Offset], ends: &Ends) -> Vec<Offset> {
        let image = self.context.metadata.image();
        let limit = |(name, partition, offset, metadata): &Offset| {
            let topic = image.topic(name)?;
            image.linked(&topic.id).filter(|linked| linked.unsealed.is_none())?;
            let end = ends.get(&topic.partitions.get(*partition as usize)?.group)?;
            Some((name.clone(), *partition, *offset.min(end), metadata.clone()))
        };
        offsets.iter().filter(|(_, _, offset, _)| *offset >= 0).filter_map(limit).collect()
    }

    /// Stores offsets up to the `ends`. Returns the groups that take none, because they have begun here.
    pub(super) async fn store_offsets(
        &self,
        committed: &Committed,
        ends: &Ends,
        is_last: bool,
        gauge: &Gauge,
        round: &mut Round,
    ) -> BTreeSet<String> {
        let store = |at: usize| async move {
            let (group, offsets) = &committed[at];
            let limited = self.limited(offsets, ends);
            if group.is_share_group {
                self.store_share_group(group, offsets, &limited, ends).await
            } else {
                Ok(self.consumer_groups.store_linked_offsets(&group.name, limited, is_last).await?)
            }
        };
        let results = for_each_group(committed, (gauge, "Copying offsets"), &mut round.errors, store).await;
        round.groups += results.iter().filter(|(_, is_stored)| *is_stored).count() as u64;
        let begun = results.into_iter().filter(|(_, is_stored)| !is_stored);
        begun.map(|(at, _)| committed[at].0.name.clone()).collect()
    }

    async fn stored(&self, (group, offsets): &(SourceGroup, Vec<Offset>)) -> anyhow::Result<Vec<Offset>> {
        if group.is_share_group {
            self.stored_start_offsets(&group.name, offsets).await
        } else {
            self.consumer_groups.stored_offsets(&group.name).await
        }
    }

    /// Returns the groups whose offsets here differ from the source's until the `deadline`, and counts the others.
    pub(super) async fn compare_offsets(
        &self,
        source: &Source,
        mut committed: Committed,
        ends: &Ends,
        deadline: Instant,
        gauge: &Gauge,
        round: &mut Round,
    ) -> Vec<(String, OffsetDifference)> {
        for (_, offsets) in &mut committed {
            *offsets = self.limited(offsets, ends);
        }
        let mut backoff = Backoff::fixed(COMPARE_INTERVAL);
        loop {
            let is_last = Instant::now() >= deadline;
            let fetch = |at: usize| self.stored(&committed[at]);
            let mut stored =
                for_each_group(&committed, (gauge, "Comparing offsets"), &mut round.errors, fetch).await;
            let compared = stored.len();
            stored.retain(|(at, here)| offset_difference(here, &committed[*at].1, &[]).is_some());

            // The link may have copied a commit that is newer than the first reading. If this one fails, the first counts.
            let groups: Vec<_> = stored.iter().map(|(at, _)| committed[*at].0.clone()).collect();
            let topics = stored.iter().flat_map(|(at, _)| &committed[*at].1).map(|it| it.0.clone()).collect();
            let latest = read(source, &groups, &topics, false, gauge, &mut Round::default()).await;
            let latest: BTreeMap<_, _> =
                latest.into_iter().map(|(group, offsets)| (group.name, offsets)).collect();
            let (mut differences, mut differing) = (Vec::new(), Vec::new());
            for (at, here) in stored {
                let (group, first) = &committed[at];
                let last = latest.get(&group.name).unwrap_or(first);
                if let Some(difference) = offset_difference(&here, first, last) {
                    differences.push((group.name.clone(), difference));
                    differing.push(committed[at].clone());
                }
            }
            round.groups += (compared - differing.len()) as u64;
            if is_last || differing.is_empty() {
                return differences;
            }
            committed = differing;
            backoff.pause().await;
        }
    }
}
