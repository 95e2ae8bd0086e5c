//! The topology of an application: its subtopologies and their topics.

use std::collections::{BTreeSet, HashMap, VecDeque};

use bytes::{BufMut, Bytes, BytesMut};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::streams_group_heartbeat_request::{self as request, Subtopology};
use kafka_protocol::protocol::{Decodable, Encodable, StrBytes};

use super::tasks::{Role, Task};
use crate::consumer::Rejection;
use crate::consumer::records::open;
use crate::records::RecordError;
use crate::wire::WireError;

/// The approximate size of a topic or a setting in a decoded topology and in its layout, without its text.
const ELEMENT_BYTES: usize = 300;

/// A valid topology.
#[derive(Debug)]
pub struct Topology {
    /// Its strings are slices of `record`. The subtopologies are in the order of their numbers.
    message: request::Topology,
    /// `StreamsGroupTopologyValue`, which has the fields of the request.
    record: Bytes,
    /// The position of the subtopology that reads each topic.
    readers: HashMap<StrBytes, usize>,
    bytes: usize,
}

impl PartialEq for Topology {
    fn eq(&self, other: &Self) -> bool {
        self.record == other.record
    }
}

/// Returns the topics that a subtopology reads.
pub fn inputs(subtopology: &Subtopology) -> impl Iterator<Item = &StrBytes> {
    let repartitioned = subtopology.repartition_source_topics.iter().map(|topic| &topic.name);
    subtopology.source_topics.iter().chain(repartitioned).map(|name| &name.0)
}

/// Sorts decimal ids by their value.
fn rank(id: &str) -> (usize, &str) {
    (id.len(), id)
}

fn invalid(message: impl Into<String>) -> Rejection {
    Rejection::new(ResponseError::StreamsInvalidTopology, message)
}

impl Topology {
    /// Checks the topology of a request, and copies it.
    ///
    /// # Errors
    /// `STREAMS_INVALID_TOPOLOGY`, or `INVALID_REQUEST` for a pattern.
    pub fn new(mut message: request::Topology) -> Result<Self, Rejection> {
        message.subtopologies.sort_by(|a, b| rank(&a.subtopology_id).cmp(&rank(&b.subtopology_id)));
        if message.epoch < 0 {
            return Err(invalid("The topology epoch must not be negative."));
        }
        if message.subtopologies.windows(2).any(|pair| pair[0].subtopology_id == pair[1].subtopology_id) {
            return Err(invalid("Two subtopologies have the same id."));
        }
        message.subtopologies.iter().try_for_each(check)?;
        let mut record = BytesMut::new();
        record.put_i16(0);
        message.encode(&mut record, 0).map_err(|error| invalid(error.to_string()))?;
        let topology = Self::decode(record.freeze()).map_err(|error| invalid(error.to_string()))?;
        let sizes = topology.repartition_sizes(&|_| Some(1));
        let mut repartitioned = topology.subtopologies().iter().flat_map(|it| &it.repartition_source_topics);
        if let Some(topic) = repartitioned.find(|topic| !sizes.contains_key(&topic.name.0)) {
            return Err(invalid(format!("No source topic leads to repartition topic {}.", topic.name.0)));
        }
        Ok(topology)
    }

    pub(super) fn decode(record: Bytes) -> Result<Self, RecordError> {
        let mut fields = record.slice_ref(open(&record)?.rest());
        let message =
            request::Topology::decode(&mut fields, 0).map_err(|_| WireError::Truncated("topology"))?;
        let (mut readers, mut elements) = (HashMap::new(), 0);
        for (index, it) in message.subtopologies.iter().enumerate() {
            readers.extend(inputs(it).map(|name| (name.clone(), index)));
            let internal = it.repartition_source_topics.iter().chain(&it.state_changelog_topics);
            elements +=
                1 + it.source_topics.len() + it.repartition_sink_topics.len() + it.copartition_groups.len();
            elements += internal.map(|topic| 1 + topic.topic_configs.len()).sum::<usize>();
        }
        Ok(Self { bytes: 2 * record.len() + elements * ELEMENT_BYTES, message, record, readers })
    }

    pub(super) fn record(&self) -> &Bytes {
        &self.record
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(super) fn epoch(&self) -> i32 {
        self.message.epoch
    }

    /// The subtopologies.
    pub fn subtopologies(&self) -> &[Subtopology] {
        &self.message.subtopologies
    }

    /// Returns the position of the subtopology with this id.
    pub(super) fn position(&self, id: &str) -> Option<usize> {
        self.subtopologies().binary_search_by(|it| rank(&it.subtopology_id).cmp(&rank(id))).ok()
    }

    /// Returns the position of the subtopology that reads a topic.
    pub(super) fn reader(&self, topic: &StrBytes) -> Option<usize> {
        self.readers.get(topic).copied()
    }

    pub(super) fn input_topics(&self) -> BTreeSet<StrBytes> {
        self.readers.keys().cloned().collect()
    }

    /// Groups those of the sorted tasks that have this role by the id of their subtopology.
    pub fn task_ids<'a>(
        &self,
        tasks: impl Iterator<Item = &'a Task>,
        role: Role,
    ) -> Vec<(StrBytes, Vec<i32>)> {
        let ids: Vec<_> = tasks.filter(|task| task.role == role).map(|task| task.id).collect();
        let named = ids.chunk_by(|a, b| a.0 == b.0).filter_map(|ids| {
            let id = self.subtopologies().get(ids[0].0)?.subtopology_id.clone();
            Some((id, ids.iter().map(|(_, partition)| *partition).collect()))
        });
        named.collect()
    }

    /// Returns the partitions of the repartition topics: the fixed number, or else that of the largest known input of the
    /// first subtopology that writes the topic. Kafka chooses the same numbers, so topics that it has created fit.
    pub(super) fn repartition_sizes(
        &self,
        source: &dyn Fn(&StrBytes) -> Option<i32>,
    ) -> HashMap<StrBytes, i32> {
        let all = self.subtopologies();
        let fixed =
            all.iter().flat_map(|it| &it.repartition_source_topics).filter(|topic| topic.partitions > 0);
        let mut sizes: HashMap<_, _> = fixed.map(|topic| (topic.name.0.clone(), topic.partitions)).collect();
        let (mut pending, mut is_done): (VecDeque<_>, _) = ((0..all.len()).collect(), vec![false; all.len()]);
        let mut waiting: HashMap<&StrBytes, Vec<usize>> = HashMap::new();
        while let Some(index) = pending.pop_front() {
            if is_done[index] {
                continue;
            }
            let it = &all[index];
            let repartitioned = it.repartition_source_topics.iter().map(|topic| &topic.name.0);
            let known = repartitioned.clone().filter_map(|name| sizes.get(name).copied());
            let Some(largest) = it.source_topics.iter().filter_map(|name| source(&name.0)).chain(known).max()
            else {
                repartitioned.for_each(|name| waiting.entry(name).or_default().push(index));
                continue;
            };
            is_done[index] = true;
            for sink in &it.repartition_sink_topics {
                sizes.entry(sink.0.clone()).or_insert(largest);
                pending.extend(waiting.remove(&sink.0).unwrap_or_default());
            }
        }
        sizes
    }
}

fn check(it: &Subtopology) -> Result<(), Rejection> {
    if let Some(topic) = it.state_changelog_topics.iter().find(|topic| topic.partitions != 0) {
        return Err(invalid(format!(
            "Changelog topic {} must not have a number of partitions.",
            topic.name.0
        )));
    }
    if !it.source_topic_regex.is_empty() {
        let message = "Regular expressions for source topics are not supported; name the topics, or set group.protocol=classic.";
        return Err(Rejection::new(ResponseError::InvalidRequest, message));
    }
    let are_within =
        |indexes: &[i16], len| indexes.iter().all(|at| usize::try_from(*at).is_ok_and(|at| at < len));
    let has_valid_groups = it.copartition_groups.iter().all(|group| {
        are_within(&group.source_topics, it.source_topics.len())
            && are_within(&group.repartition_source_topics, it.repartition_source_topics.len())
    });
    let faults = [
        (inputs(it).next().is_none(), "A subtopology has no source topic."),
        (!has_valid_groups, "A copartition group refers to a topic that its subtopology does not read."),
        (
            it.repartition_source_topics.iter().any(|topic| topic.partitions < 0),
            "A repartition topic has a negative number of partitions.",
        ),
    ];
    faults.into_iter().find(|(is_fault, _)| *is_fault).map_or(Ok(()), |(_, message)| Err(invalid(message)))
}
