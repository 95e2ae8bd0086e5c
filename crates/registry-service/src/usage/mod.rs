//! Finds the schemas that retained records need.
//!
//! - [`leader`] runs the [`scan`] of a partition;
//! - [`deletion`] keeps needed ids from being removed; [`reports`] describes topics and groups.
//!
//! Must never: take an incomplete scan for evidence that an id is unused.

mod deletion;
mod leader;
mod reports;
mod scan;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use chronik_cluster::calls::{CALL_TIMEOUT, Timeouts};
use chronik_formats::wire::{self, Field};
use chronik_metadata::{MetadataImage, SCHEMAS, Topic};
use chronik_raft::GroupId;
use chronik_registry::{Registration, SchemaId, State};

pub(crate) use self::leader::Scans;
use self::leader::{PartitionScan, READ_TIMEOUT, ScanRequest};
use self::scan::Marker;
use crate::Registry;

/// How long the leaders scan for a change or a check.
pub(crate) const SCAN_TIME: Duration = Duration::from_secs(3);

/// The schema ids in the records of some topics.
#[derive(Debug, Default)]
pub(crate) struct IdsInUse {
    /// Each id with the topics that have it. It includes the ids that their schemas refer to.
    pub needed: BTreeMap<SchemaId, BTreeSet<String>>,
    /// The ids that records name themselves.
    pub written: BTreeSet<SchemaId>,
    /// The topics whose records were not all scanned.
    pub incomplete: BTreeSet<String>,
}

/// The versions that an id or a GUID names.
pub(crate) fn versions_of(state: &State, id: wire::SchemaId) -> impl Iterator<Item = &Arc<Registration>> {
    let (by_id, by_guid) = match id {
        wire::SchemaId::Number(number) => (Some(state.with_id(SchemaId(number))), None),
        wire::SchemaId::Guid(guid) => (None, Some(state.with_guid(guid))),
    };
    by_id.into_iter().flatten().chain(by_guid.into_iter().flatten())
}

fn user_topics(image: &MetadataImage) -> impl Iterator<Item = &Arc<Topic>> {
    image.topics().filter(|topic| !topic.internal && topic.name != SCHEMAS)
}

/// The topics whose records can be expected to have a subject's schemas: all, unless it is named after one.
pub(crate) fn topics_of<'a>(image: &'a MetadataImage, subject: &str) -> Vec<&'a Arc<Topic>> {
    match Field::Value.topic_of(subject).or_else(|| Field::Key.topic_of(subject)) {
        Some(name) => image.topic(name).into_iter().collect(),
        None => user_topics(image).collect(),
    }
}

impl Registry {
    /// Returns the scan of each partition, in their order; `None` if its leader did not respond.
    async fn scan(
        &self,
        partitions: Vec<(GroupId, Option<Range<i64>>)>,
        time: Duration,
    ) -> Vec<Option<PartitionScan>> {
        let groups: BTreeMap<usize, GroupId> =
            partitions.iter().map(|(group, _)| *group).enumerate().collect();
        let request = |led: Vec<usize>| ScanRequest {
            partitions: led.into_iter().map(|index| partitions[index].clone()).collect(),
            time_ms: time.as_millis() as u64,
        };
        let outcomes = |_, led: Vec<usize>, reply: Vec<(GroupId, PartitionScan)>| {
            let mut scans = BTreeMap::from_iter(reply);
            led.into_iter().filter_map(|index| Some((index, scans.remove(&groups[&index])?))).collect()
        };
        let timeouts = Timeouts { response: time + READ_TIMEOUT + CALL_TIMEOUT, ..Timeouts::DEFAULT };
        let responses = self.context.caller.call_leaders(&groups, timeouts, request, outcomes).await;
        responses.into_iter().map(|(_, response)| response.ok()).collect()
    }

    /// Scans topics in their order.
    pub(crate) async fn ids_in_use(&self, state: &State, topics: &[&Arc<Topic>], time: Duration) -> IdsInUse {
        let partitions =
            || topics.iter().flat_map(|topic| topic.partitions.iter().map(|it| (&topic.name, it.group)));
        let scans = self.scan(partitions().map(|(_, group)| (group, None)).collect(), time).await;
        let mut ids = IdsInUse::default();
        for ((topic, _), scan) in partitions().zip(scans) {
            if scan.as_ref().is_none_or(|scan| scan.unscanned > 0 || scan.is_damaged) {
                ids.incomplete.insert(topic.clone());
            }
            for (_, marker, _) in scan.iter().flat_map(|scan| &scan.spans) {
                let Marker::Id(id) = *marker else { continue };
                for found in versions_of(state, id) {
                    ids.written.insert(found.id);
                    ids.add(state, found, topic);
                }
            }
        }
        ids
    }
}

impl IdsInUse {
    fn add(&mut self, state: &State, found: &Arc<Registration>, topic: &str) {
        let mut pending = vec![found];
        while let Some(next) = pending.pop() {
            let topics = self.needed.entry(next.id).or_default();
            if !topics.contains(topic) {
                topics.insert(topic.to_owned());
                pending.extend(next.content.references.iter().filter_map(|used| state.at(&used.target())));
            }
        }
    }
}
