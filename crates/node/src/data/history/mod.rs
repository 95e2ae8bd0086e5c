//! The history of the cluster, in the topic [`CLUSTER_HISTORY`], which the metadata leader creates. This module writes it.
//!
//! The node that carries out a change, deletes records or finds corruption notes it in the [`Recorder`];
//! [`watching`] adds what happens to the cluster. From the recorder, entries go to the topic's leader as soon
//! as there is one. [`reading`] reads the topic.
//!
//! Must never: keep a change waiting until its entry is in the topic.

mod acl_changes;
mod observed;
mod reading;
mod starting;
mod watching;

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::v1::{Difference, Event, EventKind, Object};
use chronik_util::retry::Backoff;
use kafka_protocol::error::ResponseError;
use parking_lot::Mutex;
use tokio::time::Instant;
use tracing::{debug, info};

use crate::base::context::Context;
use crate::base::tasks::Task;
use crate::data::records::Records;
use chronik_cluster::now_ms;
use chronik_history::{Deletions, Entry, Recorder, entry};
use chronik_kafka::backend::Failure;
use chronik_metadata::{Assignment, BrokerId, CLUSTER_HISTORY, Command, MetadataImage, Topic};
use chronik_raft::{GroupId, METADATA_GROUP};
use chronik_status::views::METADATA_NAME;

use observed::Observations;

/// How long a quorum may take to commit a batch.
const TIMEOUT: Duration = Duration::from_secs(10);
/// The pause before a failed write, or the creation of the topic, is tried again.
const PAUSE: Duration = Duration::from_millis(500);
/// How long the creation of the topic waits until there are as many nodes as the topic is to have replicas. The nodes of a new
/// cluster join one by one.
const FOR_NODES: Duration = Duration::from_mins(5);
/// How long it waits for the other nodes of a cluster with racks. One of them may be the only node of its rack.
const RACKS_TIMEOUT: Duration = Duration::from_secs(30);
/// The topic's settings until an operator changes them: it keeps 90 days, or 1 GiB. Its batches may be larger than those of
/// clients.
const SETTINGS: [(&str, &str); 3] =
    [("retention.ms", "7776000000"), ("retention.bytes", "1073741824"), ("max.message.bytes", "8388608")];

/// Writes and reads the history of the cluster, on this node.
pub struct History {
    context: Arc<Context>,
    records: Arc<Records>,
    /// Collects the events of this node's services until they are written.
    pub recorder: Arc<Recorder>,
    observations: Mutex<Observations>,
    deletions: Mutex<Deletions>,
    /// The replicas on this node that are known to be corrupt.
    corrupt: Mutex<HashSet<GroupId>>,
    started: Instant,
}

impl History {
    /// Creates the service that writes the events which `recorder` collects.
    pub fn new(context: Arc<Context>, records: Arc<Records>, recorder: Arc<Recorder>) -> Self {
        Self {
            context,
            records,
            recorder,
            observations: Mutex::new(Observations::new()),
            deletions: Mutex::default(),
            corrupt: Mutex::default(),
            started: Instant::now(),
        }
    }
}

/// Whether the topic waits for further nodes than the `available` ones, of the `expected` ones.
fn waits_for_nodes(
    available: usize,
    expected: usize,
    replicas: usize,
    has_racks: bool,
    waited: Duration,
) -> bool {
    (available < replicas && waited < FOR_NODES)
        || (has_racks && available < expected && waited < RACKS_TIMEOUT)
}

fn has_racks(image: &MetadataImage) -> bool {
    image.brokers().values().any(|broker| broker.rack.is_some())
}

/// Places the topic on the last nodes, with the very last one leading. The first topics that users create are then placed as if
/// this one did not exist. If nodes have racks, the placement is automatic.
fn place(image: &MetadataImage, nodes: Vec<BrokerId>, replication_factor: i16) -> Assignment {
    if has_racks(image) {
        return Assignment::Automatic { partitions: 1, replication_factor };
    }
    let others = nodes.len().saturating_sub(usize::try_from(replication_factor).unwrap_or(0));
    let (last, rest) =
        nodes[others..].split_last().map_or((None, &[][..]), |(last, rest)| (Some(last), rest));
    Assignment::Explicit(vec![last.into_iter().chain(rest).copied().collect()])
}

/// Starts the tasks that find and write the history.
pub fn start_tasks(history: &Arc<History>) {
    let tasks = &history.context.tasks;
    tasks.spawn("cluster events", history, watching::watch_the_cluster);
    tasks.spawn("history", history, record);
    tasks.spawn("start events", history, starting::record_start);
    tasks.spawn("ACL entries", history, acl_changes::record_missing_changes);
    tasks.spawn("repair events", history, record_automation);
    tasks.spawn("purge events", history, record_early_purges);
}

/// Writes the recorder's entries to the topic. What is left at a stop is written after the next start.
async fn record(history: Arc<History>, task: Task) {
    let (mut backoff, mut is_compared) = (Backoff::fixed(PAUSE), false);
    loop {
        if history.history_topic().is_none() {
            history.create_history().await;
            backoff.pause().await;
            continue;
        }
        if !std::mem::replace(&mut is_compared, true) {
            history.drop_recorded_observations().await;
        }
        history.recorder.news().await;
        let describe = |failure: Failure| failure.message.unwrap_or_else(|| failure.error.to_string());
        let result = task.pass(history.write_history()).await.map_err(describe);
        if !task.record(result.map_err(|error| format!("cannot write the cluster history: {error}"))) {
            backoff.pause().await;
        }
    }
}

/// On the metadata leader, records the deleted topics that later deletions have displaced.
async fn record_early_purges(history: Arc<History>, task: Task) {
    let History { context, recorder, .. } = &*history;
    let (mut changes, mut image) = (context.metadata.changes(), context.metadata.image());
    task.succeed();
    while changes.changed().await.is_ok() {
        let earlier = std::mem::replace(&mut image, context.metadata.image());
        for Topic { name, .. } in
            image.displaced_since(&earlier).into_iter().filter(|_| context.leads_metadata())
        {
            let limit = chronik_limits::DELETED_PARTITIONS.name;
            let message = format!("topic {name} can no longer be undeleted: the limit {limit} is reached");
            recorder.record(Entry::Event(recorder.event(Object::Topic(name.clone()), message)));
        }
        task.succeed();
    }
}

/// Turns the records of automatic actions into events.
async fn record_automation(history: Arc<History>, task: Task) {
    let History { context, recorder, .. } = &*history;
    loop {
        task.succeed();
        let (node, message) = context.automation.next_record().await;
        let event = recorder.event(Object::Node(node), message);
        recorder.record(Entry::Event(Event { by: Some("auto_repair".to_owned()), ..event }));
    }
}

impl History {
    /// The topic, if it exists. A topic of that name that is not internal was created by a user before the cluster had a history.
    fn history_topic(&self) -> Option<Arc<Topic>> {
        self.context.metadata.image().topic(CLUSTER_HISTORY).filter(|topic| topic.internal).cloned()
    }

    fn history_group(&self) -> Option<GroupId> {
        Some(self.history_topic()?.partitions.first()?.group)
    }

    /// Creates the topic if this node is the metadata leader.
    async fn create_history(&self) {
        let (metadata, wanted) = (&self.context.metadata, self.context.live_config.get().replication_factor);
        let image = metadata.image();
        if !self.context.leads_metadata() {
            return;
        }
        let unavailable = self.context.unavailable();
        let nodes: Vec<BrokerId> =
            image.brokers().keys().filter(|b| !unavailable.contains(b)).copied().collect();
        // A node that has bootstrapped the cluster is a voter before it registers.
        let voters = self.context.groups.get(METADATA_GROUP).map_or(0, |group| group.voters().len());
        let (expected, replicas) = (voters.max(image.brokers().len()), wanted.unsigned_abs().into());
        if waits_for_nodes(nodes.len(), expected, replicas, has_racks(&image), self.started.elapsed()) {
            return;
        }
        let count = i16::try_from(nodes.len()).unwrap_or(i16::MAX);
        let settings = SETTINGS.map(|(name, value)| (name.to_owned(), value.to_owned()));
        let create = Command::CreateTopic {
            name: CLUSTER_HISTORY.to_owned(),
            id: (self.context.new_id)(),
            assignment: place(&image, nodes, wanted.min(count)),
            config: BTreeMap::from(settings),
            unavailable,
        };
        match metadata.propose(create, TIMEOUT).await {
            Ok(_) => {
                info!(topic = CLUSTER_HISTORY, "audit and cluster events are recorded from now on");
            }
            Err(error) => debug!("cannot create the cluster history topic yet: {error}"),
        }
    }

    async fn write_history(&self) -> Result<(), Failure> {
        let recorder = &self.recorder;
        let unavailable = || Failure::new(ResponseError::NotLeaderOrFollower, "there is no such topic");
        let group = self.history_group().ok_or_else(unavailable)?;
        let mut waiting = recorder.waiting_shared(entry::MOST_AT_ONCE);
        let Some((batch, count)) = entry::batch(&waiting, now_ms()) else { return Ok(()) };
        self.records.append_own(group, batch, TIMEOUT).await?;
        waiting.truncate(count);
        recorder.is_recorded(&waiting);
        Ok(())
    }

    /// Notes how many records retention has deleted from a partition.
    pub fn note_deletion(&self, topic: &str, partition: i32, records: u64) {
        self.deletions.lock().note(topic, partition, records);
    }

    /// Records and logs the deletions that are due: those of a topic once an hour at most.
    pub fn record_deletions(&self) {
        let History { recorder, deletions, .. } = self;
        let due = deletions.lock().due(now_ms(), &recorder.ids());
        for event in due {
            for (topic, records) in &event.records {
                let partitions = event.partitions.get(topic).map(String::as_str);
                info!(topic, partitions, records, "retention deleted records");
            }
            recorder.record(Entry::Event(event));
        }
    }

    /// Records which of this node's replicas are newly corrupt, or have stopped after an error.
    pub fn record_corruption(&self) {
        let corrupt = self.context.partitions.unsound();
        let mut known = self.corrupt.lock();
        let new: Vec<GroupId> = corrupt.difference(&known).copied().collect();
        *known = corrupt;
        drop(known);
        for group in new {
            let node = self.context.id();
            let change = format!("the replica on node {node} is corrupt or has stopped; see the node's log");
            self.record_group_event(EventKind::ReplicaDamaged, group, change);
        }
    }

    /// Records that replicas of a group differ.
    pub fn record_difference(&self, group: GroupId, difference: &Difference) {
        let (what, offset) = (difference.in_words(), difference.from_offset);
        let change = format!("{what} from offset {offset} on, although their checksums are right");
        self.record_group_event(EventKind::ReplicasDiffer, group, change);
    }

    /// Records that the replicas of a group do not differ any more.
    pub fn record_agreement(&self, group: GroupId) {
        let change = "the replicas that differed match again".to_owned();
        self.record_group_event(EventKind::ReplicasAgree, group, change);
    }

    /// Records an event of a partition, or of the metadata. Does nothing if the partition's topic was deleted.
    fn record_group_event(&self, kind: EventKind, group: GroupId, change: String) {
        let Event { object, message, partitions, detail, .. } =
            match self.context.metadata.image().partition(group) {
                Some((topic, index, _)) => {
                    Event::of_partitions([(topic.name.clone(), index.to_string())].into(), change)
                }
                None if group == METADATA_GROUP => {
                    let message = format!("{METADATA_NAME}: {change}");
                    Event { object: Object::Other(METADATA_NAME.to_owned()), message, ..Event::default() }
                }
                None => return,
            };
        let event = self.recorder.event(object, message);
        self.recorder.record(Entry::Event(Event { kind, partitions, detail, ..event }));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn with_racks_the_topic_waits_briefly_for_the_last_node() {
        assert!(waits_for_nodes(3, 4, 3, true, Duration::ZERO));
        assert!(!waits_for_nodes(4, 4, 3, true, Duration::ZERO));
        assert!(!waits_for_nodes(3, 4, 3, false, Duration::ZERO));
        assert!(!waits_for_nodes(3, 4, 3, true, RACKS_TIMEOUT));
        assert!(waits_for_nodes(2, 4, 3, true, RACKS_TIMEOUT));
    }
}
