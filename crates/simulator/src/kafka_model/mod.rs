//! A model of three Kafka brokers, as the source of a link. It has the faults that a Chronik source cannot have, and
//! its state is the truth that the link's verdicts are checked against.
//!
//! [`responses`] has what the brokers return, and [`server`] their connections.

mod responses;
pub mod server;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use chronik_log::batch::PREFIX_LEN;
use chronik_log::{BatchBuilder, Marker, Outcome, ProducerEpoch, patched_prefix};
use chronik_metadata::CONSUMER_OFFSETS;
use kafka_protocol::messages::ApiKey;
use parking_lot::Mutex;
use rand::rngs::StdRng;
use rand::seq::IteratorRandom;
use rand::{RngExt, SeedableRng};
use uuid::Uuid;

use crate::system::date_ms;

/// The brokers' ids, which are also their numbers in the network.
pub const BROKERS: [i32; 3] = [901, 902, 903];
const PRODUCER: ProducerEpoch = ProducerEpoch { id: 7, epoch: 0 };
const GROUPS: usize = 5;
const MAX_TOPICS: usize = 5;
const MAX_PARTITIONS: usize = 3;

pub type SharedKafka = Arc<Mutex<Kafka>>;
/// A topic's name and a partition's number.
pub type TopicPartition = (String, usize);

/// A fault that lasts until [`Kafka::repair`].
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// The link's user may not describe this topic, group, or the cluster.
    TopicHidden(String),
    GroupHidden(String),
    ClusterHidden,
    /// The user may describe the topic, and not read it.
    ReadDenied(String),
    /// The broker is not in the metadata, and its partitions have no leader.
    Offline(i32),
    /// The broker does not respond to requests with this API key.
    Silent(i32, i16),
    CoordinatorLoading(i32),
    /// A consumer of this group is still running.
    GroupActive(String),
    /// Leaders and coordinators move between requests.
    LeadersMove,
    /// A quota rejects most fetches.
    Throttled,
    /// All records are in remote storage, and most fetches end before they arrive.
    SlowRemoteStorage,
    /// 1 Mbit/s for all connections together, with 200 ms of latency.
    SlowLine,
}

#[derive(Default)]
pub struct Partition {
    leader: i32,
    epoch: i32,
    pub log_start: usize,
    /// By offset: a batch of one record, with its leader epoch. All of them are acknowledged.
    pub log: Vec<(Bytes, i32)>,
    /// The high watermark, while too few replicas are in sync.
    frozen_at: Option<usize>,
    /// The first offset of the open transaction.
    open_since: Option<usize>,
    /// The first offset and the marker of each aborted transaction.
    aborted: Vec<(usize, usize)>,
}

pub struct Topic {
    id: Uuid,
    pub partitions: Vec<Partition>,
}

pub struct Kafka {
    /// What the names of all topics and groups begin with.
    pub prefix: String,
    topics: BTreeMap<String, Topic>,
    pub groups: BTreeMap<String, BTreeMap<TopicPartition, usize>>,
    /// The offsets of the open transaction.
    pending: Vec<(String, TopicPartition, usize)>,
    faults: BTreeSet<Fault>,
    /// Whether `OffsetFetch` takes one group only.
    is_old: bool,
    random: StdRng,
}

impl Partition {
    fn high_watermark(&self) -> usize {
        self.frozen_at.unwrap_or(self.log.len())
    }

    fn last_stable_offset(&self) -> usize {
        self.high_watermark().min(self.open_since.unwrap_or(usize::MAX))
    }

    fn append(&mut self, batch: &[u8]) {
        let prefix = patched_prefix(batch, self.log.len() as i64, self.epoch).expect("a whole batch");
        self.log.push(([&prefix[..], &batch[PREFIX_LEN..]].concat().into(), self.epoch));
    }

    fn write(&mut self, mut builder: BatchBuilder, random: &mut StdRng) {
        let value = random.random::<[u8; 8]>().repeat(random.random_range(1..1_000));
        builder.push(date_ms(), None, Some(&value));
        self.append(&builder.finish().expect("a record"));
    }

    fn write_in_transaction(&mut self, random: &mut StdRng) {
        self.open_since.get_or_insert(self.log.len());
        self.write(BatchBuilder::transactional(PRODUCER, self.log.len() as i32), random);
    }

    fn elect(&mut self, random: &mut StdRng) {
        (self.leader, self.epoch) = (BROKERS[random.random_range(0..BROKERS.len())], self.epoch + 1);
    }
}

impl Kafka {
    pub fn new(prefix: String, seed: u64) -> Self {
        let mut random = StdRng::seed_from_u64(seed);
        let (topics, groups, pending, faults) = Default::default();
        let mut kafka = Self { prefix, topics, groups, pending, faults, is_old: random.random(), random };
        kafka.create(CONSUMER_OFFSETS, MAX_PARTITIONS);
        kafka.create(&kafka.next_topic(), 2);
        kafka
    }

    /// The topics that clients use.
    pub fn topics(&self) -> impl Iterator<Item = (&String, &Topic)> {
        self.topics.iter().filter(|(name, _)| *name != CONSUMER_OFFSETS)
    }

    pub fn next_topic(&self) -> String {
        format!("{}topic-{}", self.prefix, self.topics.len())
    }

    pub fn has_open_transaction(&self) -> bool {
        self.topics.values().flat_map(|topic| &topic.partitions).any(|it| it.open_since.is_some())
    }

    pub fn has_active_group(&self) -> bool {
        self.faults.iter().any(|fault| matches!(fault, Fault::GroupActive(_)))
    }

    /// Creates a topic with a record in each partition. It replaces one of that name.
    pub fn create(&mut self, name: &str, partitions: usize) {
        self.topics
            .insert(name.into(), Topic { id: Uuid::from_u128(self.random.random()), partitions: Vec::new() });
        self.groups.values_mut().for_each(|offsets| offsets.retain(|(topic, _), _| topic != name));
        self.pending.retain(|(_, (topic, _), _)| topic != name);
        (0..partitions).for_each(|_| self.add_partition(name));
    }

    fn add_partition(&mut self, name: &str) {
        let mut partition = Partition::default();
        partition.elect(&mut self.random);
        partition.write(BatchBuilder::new(), &mut self.random);
        self.topics.get_mut(name).expect("the topic exists").partitions.push(partition);
    }

    fn partition(&mut self, (topic, index): &TopicPartition) -> &mut Partition {
        &mut self.topics.get_mut(topic).expect("the topic exists").partitions[*index]
    }

    /// A partition, a group, and random numbers for a change of them.
    fn draw(&mut self) -> (TopicPartition, String, StdRng) {
        let mut random = StdRng::from_rng(&mut self.random);
        let (name, topic) = self.topics().choose(&mut random).expect("there is a topic");
        let at = (name.clone(), random.random_range(0..topic.partitions.len()));
        (at, format!("{}group-{}", self.prefix, random.random_range(0..GROUPS)), random)
    }

    fn commit(&mut self, group: &str, at: &TopicPartition) {
        let end = self.partition(at).high_watermark();
        self.groups.entry(group.into()).or_default().insert(at.clone(), self.random.random_range(0..=end));
    }

    /// Does what a client or an operator would, and describes it.
    pub fn work(&mut self) -> String {
        let (at, group, mut random) = self.draw();
        let action = match random.random_range(0..16) {
            0 if self.topics.len() <= MAX_TOPICS => {
                self.create(&self.next_topic(), 1);
                "creates a topic"
            }
            1 if self.topics[&at.0].partitions.len() < MAX_PARTITIONS => {
                self.add_partition(&at.0);
                "adds a partition"
            }
            2 => {
                let partition = self.partition(&at);
                partition.log_start =
                    random.random_range(partition.log_start..=partition.last_stable_offset());
                "deletes records"
            }
            3..10 => {
                self.commit(&group, &at);
                "commits"
            }
            _ => {
                (0..random.random_range(1..20))
                    .for_each(|_| self.partition(&at).write(BatchBuilder::new(), &mut random));
                "writes"
            }
        };
        format!("{action} ({at:?}, {group})")
    }

    /// Causes a fault, with the change that it keeps from the link, and describes it.
    pub fn fail(&mut self) -> String {
        let (at, group, mut random) = self.draw();
        let (leader, coordinator) =
            (self.partition(&at).leader, self.partition(&offsets_partition(&group)).leader);
        let is_settled = !self.has_open_transaction() && self.partition(&at).frozen_at.is_none();
        let (mut faults, mut action) = (Vec::new(), "has");
        match random.random_range(0..19) {
            0 | 1 => {
                let partition = self.partition(&at);
                partition.frozen_at = Some(partition.high_watermark());
                partition.write(BatchBuilder::new(), &mut random);
                action = "freezes the high watermark";
            }
            2 if is_settled => {
                // The log grows to its old end again, so that only its contents differ.
                let partition = self.partition(&at);
                let is_plain = |(batch, _): &&(Bytes, i32)| Marker::decode(batch).is_none();
                let lost =
                    partition.log[partition.log_start..].iter().rev().take(3).take_while(is_plain).count();
                partition.log.truncate(partition.log.len() - lost);
                partition.elect(&mut random);
                (0..lost).for_each(|_| partition.write(BatchBuilder::new(), &mut random));
                action = "has an unclean election";
            }
            3 => {
                self.create(&at.0, self.topics[&at.0].partitions.len());
                action = "creates the topic again";
            }
            4 => {
                self.partition(&at).write_in_transaction(&mut random);
                action = "leaves a record in a transaction";
            }
            5 => {
                self.partition(&offsets_partition(&group)).write_in_transaction(&mut random);
                self.pending.push((group.clone(), at.clone(), 1));
                action = "leaves an offset in a transaction";
            }
            6 | 7 => {
                faults.push(Fault::TopicHidden(self.next_topic()));
                faults.extend(random.random_ratio(1, 3).then_some(Fault::ClusterHidden));
                self.create(&self.next_topic(), 1);
            }
            8 | 9 => {
                faults.push(Fault::GroupHidden(group.clone()));
                faults.extend(random.random_ratio(1, 3).then_some(Fault::ClusterHidden));
            }
            10 => {
                faults.push([Fault::ReadDenied, Fault::TopicHidden][random.random_range(0..2)](at.0.clone()));
                self.partition(&at).write(BatchBuilder::new(), &mut random);
            }
            11 => {
                faults.push(Fault::Offline(coordinator));
                faults.extend(random.random_bool(0.5).then(|| Fault::TopicHidden(CONSUMER_OFFSETS.into())));
            }
            12 => {
                let api = [ApiKey::Fetch, ApiKey::ListOffsets, ApiKey::ListGroups, ApiKey::OffsetFetch];
                faults.push(Fault::Silent(leader, api[random.random_range(0..api.len())] as i16));
            }
            13 => faults.push(Fault::CoordinatorLoading(coordinator)),
            14 => faults.push(if self.random.random() { Fault::Throttled } else { Fault::SlowRemoteStorage }),
            15 => faults.push(Fault::SlowLine),
            16 => faults.push(Fault::GroupActive(group.clone())),
            _ => faults.push(Fault::LeadersMove),
        }
        if !faults.is_empty() {
            self.commit(&group, &at);
        }
        self.faults.extend(faults);
        format!("{action} {:?} ({at:?}, {group})", self.faults)
    }

    /// Ends the transaction and all faults, except those that only slow the link down.
    pub fn repair(&mut self) {
        self.faults
            .retain(|fault| matches!(fault, Fault::SlowLine | Fault::Throttled | Fault::SlowRemoteStorage));
        let outcome = if self.random.random() { Outcome::Commit } else { Outcome::Abort };
        for partition in self.topics.values_mut().flat_map(|topic| &mut topic.partitions) {
            partition.frozen_at = None;
            if let Some(first) = partition.open_since.take() {
                partition.aborted.extend((outcome == Outcome::Abort).then_some((first, partition.log.len())));
                partition.append(
                    &Marker { producer: PRODUCER, outcome, coordinator_epoch: 0, serial: 0 }
                        .encode(date_ms()),
                );
            }
        }
        for (group, at, offset) in self.pending.drain(..).filter(|_| outcome == Outcome::Commit) {
            self.groups.entry(group).or_default().insert(at, offset);
        }
    }

    /// Runs between two requests.
    fn move_leaders(&mut self) {
        if self.faults.contains(&Fault::LeadersMove) && self.random.random_ratio(1, 40) {
            let all = self.topics.values_mut().flat_map(|topic| &mut topic.partitions);
            all.choose(&mut self.random).expect("there is a partition").elect(&mut self.random);
        }
    }
}

fn offsets_partition(group: &str) -> TopicPartition {
    (CONSUMER_OFFSETS.into(), group.bytes().map(usize::from).sum::<usize>() % MAX_PARTITIONS)
}
