//! Copies the committed offsets of the source's consumer groups.
//!
//! Must never: store an offset beyond the copied records. A consumer would find it out of range, and might skip to the end.

use std::collections::BTreeSet;

use chronik_link::selection::matches;
use chronik_link::source::{Offset, Source, SourceGroup, Topology};
use chronik_link::views::{Reports, Round};
use chronik_link::{not_copied, shown};
use chronik_metadata::CONSUMER_OFFSETS;
use chronik_metadata::link::Link;
use futures::{StreamExt, stream};

use super::Links;

/// How many groups are read from one broker, and stored here, at the same time.
const READ_AT_ONCE: usize = 4;
const STORED_AT_ONCE: usize = 32;

/// The groups that have offsets in the topics that were asked for.
pub(super) type Committed = Vec<(SourceGroup, Vec<Offset>)>;

/// Reads the offsets that the link's groups have in these topics. With `stable`, an open transaction is an error.
pub(super) async fn read(
    link: &Link,
    source: &Source,
    topology: &Topology,
    topics: &BTreeSet<String>,
    stable: bool,
    round: &mut Round,
) -> Committed {
    let mut committed = Vec::new();
    if link.options.groups.is_empty() || topics.is_empty() {
        return committed;
    }
    if topology.topics.get(CONSUMER_OFFSETS).is_some_and(|topic| topic.leaders.contains(&None)) {
        round.errors.push("group offsets: some groups have no coordinator at the source".to_owned());
    }
    for broker in topology.brokers.iter().copied() {
        let groups = source.groups(broker).await.unwrap_or_else(|error| {
            if error.is_refusal {
                round.not_copied.push(not_copied("group offsets", error));
            } else {
                round.errors.push(format!("group offsets: {error}"));
            }
            Vec::new()
        });
        let selected = groups.into_iter().filter(|group| matches(&link.options.groups, &group.name));
        let (share_groups, groups): (Vec<_>, Vec<_>) = selected.partition(|group| group.is_share_group);
        let unsupported = |group: SourceGroup| {
            not_copied(format_args!("group {}", group.name), "share groups are not supported")
        };
        round.not_copied.extend(share_groups.into_iter().map(unsupported));
        let reads = stream::iter(groups).map(|group| async move {
            let offsets = source.committed(broker, &group.name, stable, |topic| topics.contains(topic)).await;
            (group, offsets)
        });
        for (group, offsets) in reads.buffered(READ_AT_ONCE).collect::<Vec<_>>().await {
            match offsets {
                Ok(offsets) if offsets.is_empty() => {}
                Ok(offsets) => committed.push((group, offsets)),
                Err(error) if error.is_refusal => {
                    round.not_copied.push(not_copied(format_args!("group {}", group.name), error));
                }
                Err(error) => round.errors.push(shown(format_args!("group {}: {error}", group.name))),
            }
        }
    }
    committed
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
        let image = self.context.metadata.image();
        // The offsets of a topic that was truncated or created again belong to other records.
        let copied = image.copied_by(link.id).filter(|(topic, linked)| {
            topology.topics.get(&topic.name).is_some_and(|theirs| theirs.is(linked.source_id))
                && !linked.faults.iter().any(|fault| fault.kind.stops())
        });
        let topics = copied.map(|(topic, _)| topic.name.clone()).collect();
        let committed = read(link, source, topology, &topics, false, round).await;
        if !committed.is_empty() {
            let reports = self.gather(link.id).await.reports;
            self.store_offsets(committed, &reports, false, round).await;
        }
    }

    /// Stores offsets, as far as the leaders' `reports` say that the records are here.
    pub(super) async fn store_offsets(
        &self,
        committed: Committed,
        reports: &Reports,
        is_last: bool,
        round: &mut Round,
    ) {
        let limit = |(topic, partition, offset, metadata): Offset| {
            let report = reports.get(&self.context.metadata.group_of(&topic, partition)?)?;
            Some((topic, partition, offset.min(report.end), metadata))
        };
        let limited = committed
            .into_iter()
            .map(|(group, offsets)| (group.name, offsets.into_iter().filter_map(limit).collect()));
        let limited: Vec<(String, Vec<Offset>)> = limited.collect();
        let stores = stream::iter(limited).map(|(group, offsets)| async move {
            let stored = self.consumer_groups.store_linked_offsets(&group, offsets, is_last).await;
            (group, stored)
        });
        for (group, stored) in stores.buffered(STORED_AT_ONCE).collect::<Vec<_>>().await {
            match stored {
                Ok(true) => round.groups += 1,
                Ok(false) => round.not_copied.push(not_copied(
                    format_args!("group {group}"),
                    "it has members or offsets of its own here, which a link never replaces",
                )),
                Err(error) => round.errors.push(shown(format_args!("group {group}: {error}"))),
            }
        }
    }
}
