//! A member's share session with one node. It fetches whatever that node claims to lead, so a deposed leader keeps
//! getting requests.
//!
//! It accepts most records. It also releases and rejects some, renews locks, lets them expire, acknowledges too late,
//! and closes its session or its connection while it holds records.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use chronik_broker::Node;
use chronik_kafka::Backend;
use chronik_kafka::share_messages::{ShareAcknowledge, ShareFetch};
use chronik_log::{RecordSet, batches};
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::share_acknowledge_request::{self, AcknowledgePartition, AcknowledgeTopic};
use kafka_protocol::messages::share_fetch_request::{self, FetchPartition, FetchTopic, ForgottenTopic};
use kafka_protocol::messages::share_fetch_response::PartitionData;
use kafka_protocol::messages::{GroupId, ShareAcknowledgeRequest, ShareFetchRequest};
use kafka_protocol::protocol::StrBytes;
use parking_lot::Mutex;
use rand::RngExt;
use tokio::time::sleep;

use super::super::archive::{Record, Records};
use super::super::session::Session;
use super::ledger::{Acknowledgement, Delivery, Holder, LOCK_MS, Outcome};
use super::wire::Wire;
use super::{Group, Partition, SharedNotes, TOPICS};
use crate::activity;
use crate::machine::Endpoint;
use crate::network::MachineId;
use crate::parts::Part;

const CLOSE_EPOCH: i32 = -1;
const MAX_WAIT_MS: i32 = 2_000;
/// Records whose value is a multiple of this are always released.
const POISON: u64 = 13;

/// What the fetchers of a member share.
pub struct Membership {
    pub group: Group,
    pub assigned: Mutex<BTreeSet<Partition>>,
    pub notes: SharedNotes,
}

/// By partition and offset.
type ByOffset<T> = BTreeMap<Partition, BTreeMap<i64, T>>;
type Acknowledgements = ByOffset<(Delivery, Acknowledgement)>;

pub struct Fetcher {
    session: Session,
    membership: Arc<Membership>,
    holder: Holder,
    endpoint: Endpoint,
    version: i16,
    epoch: i32,
    /// The partitions of the share session.
    partitions: BTreeSet<Partition>,
    /// An acquired offset without a record is a gap.
    acquired: ByOffset<(Delivery, Option<Record>)>,
}

impl Fetcher {
    pub fn new(
        mut session: Session,
        membership: Arc<Membership>,
        node: MachineId,
        endpoint: Endpoint,
    ) -> Self {
        let holder = Holder { member: session.name.clone(), node };
        let version = if session.random.random_ratio(1, 4) { 1 } else { 2 };
        let (partitions, acquired) = Default::default();
        Self { session, membership, holder, endpoint, version, epoch: 0, partitions, acquired }
    }

    /// Runs one share session.
    pub async fn run(mut self) {
        let Some(mut wire) = Wire::open(&self.endpoint).await else { return };
        while !self.membership.notes.lock().is_stopping && self.poll(&mut wire).await.is_some() {}
        self.unlock(&self.partitions);
        self.session.trace(format_args!("ends its session with node {}", self.holder.node));
        if self.epoch > 0 && self.session.random.random() {
            self.epoch = CLOSE_EPOCH;
            self.acknowledge(&mut wire, false).await;
        }
    }

    /// `None`: the session ends.
    async fn poll(&mut self, wire: &mut Wire) -> Option<()> {
        self.fetch(wire).await?;
        self.session.rest().await;
        if self.acquired.is_empty() {
            return Some(());
        }
        let lock = Duration::from_millis(LOCK_MS);
        match self.session.random.random_range(0..40) {
            0 | 1 => return None,
            2 => self.acquired.clear(),
            3 => sleep(lock.mul_f64(self.session.random.random_range(0.8..1.2))).await,
            4 | 5 if self.version >= 2 => {
                sleep(lock / 2).await;
                self.acknowledge(wire, true).await?;
                sleep(lock * 3 / 4).await;
            }
            6..20 => self.acknowledge(wire, false).await?,
            _ => {}
        }
        Some(())
    }

    /// The partitions that the node claims to lead, with their leader epochs.
    async fn led(&self) -> Option<BTreeMap<Partition, i32>> {
        let led = |node: Node| {
            let mut led = BTreeMap::new();
            for topic in TOPICS.into_iter().filter_map(|name| node.topic(name)) {
                let own = (0..).zip(topic.partitions.iter()).filter(|(_, it)| it.leader == Some(node.id()));
                led.extend(own.map(|(index, partition)| ((topic.id, index), partition.leader_epoch)));
            }
            led
        };
        self.endpoint.call(async move |node| led(node)).await
    }

    async fn fetch(&mut self, wire: &mut Wire) -> Option<()> {
        let before = self.led().await?;
        let mut partitions = &*self.membership.assigned.lock() & &before.keys().copied().collect();
        partitions.extend(self.acquired.keys());
        if partitions.is_empty() {
            sleep(Duration::from_secs(1)).await;
            return Some(());
        }
        let forgotten = &self.partitions - &partitions;
        self.unlock(&forgotten);
        self.partitions = partitions;
        let (sent, acknowledgements) = (self.session.now(), self.decide(false));
        let request = self.fetch_request(&acknowledgements, &forgotten);
        let response = wire.call(self.version, &request).await.map(|response| response.base);
        let topics = response.iter().flat_map(|response| &response.responses);
        let results: BTreeMap<_, _> = topics
            .flat_map(|topic| topic.partitions.iter().map(|it| ((topic.topic_id, it.partition_index), it)))
            .collect();
        self.conclude(&acknowledgements, |partition| Some(results.get(partition)?.acknowledge_error_code));
        let after = self.led().await.unwrap_or_default();
        for (partition, data) in results {
            let leader_epoch =
                before.get(&partition).filter(|epoch| after.get(&partition) == Some(epoch)).copied();
            self.receive(partition, data, leader_epoch, sent);
        }
        self.advance(response?.error_code)
    }

    fn fetch_request(
        &mut self,
        acknowledgements: &Acknowledgements,
        forgotten: &BTreeSet<Partition>,
    ) -> ShareFetch {
        let topic = |id: &Partition| {
            let batches = acknowledgements.get(id).into_iter().flat_map(runs).map(|(first, last, types)| {
                share_fetch_request::AcknowledgementBatch::default()
                    .with_first_offset(first)
                    .with_last_offset(last)
                    .with_acknowledge_types(types)
            });
            let partition = FetchPartition::default()
                .with_partition_index(id.1)
                .with_acknowledgement_batches(batches.collect());
            FetchTopic::default().with_topic_id(id.0).with_partitions(vec![partition])
        };
        let forget =
            |id: &Partition| ForgottenTopic::default().with_topic_id(id.0).with_partitions(vec![id.1]);
        let random = &mut self.session.random;
        let max_records = [1, 5, 20, 500][random.random_range(0..4)];
        let base = ShareFetchRequest::default()
            .with_group_id(Some(GroupId(self.membership.group.id().into())))
            .with_member_id(Some(StrBytes::from_string(self.holder.member.to_string())))
            .with_share_session_epoch(self.epoch)
            .with_max_wait_ms(MAX_WAIT_MS)
            .with_min_bytes(1)
            .with_max_bytes(if random.random_ratio(1, 5) { 4_000 } else { 1 << 20 })
            .with_max_records(max_records)
            .with_batch_size(max_records)
            .with_topics(self.partitions.iter().map(topic).collect())
            .with_forgotten_topics_data(forgotten.iter().map(forget).collect());
        ShareFetch { base, acquire_mode: i8::from(self.version >= 2 && random.random()), is_renew_ack: false }
    }

    async fn acknowledge(&mut self, wire: &mut Wire, renews: bool) -> Option<()> {
        let acknowledgements = self.decide(renews);
        let topics = acknowledgements.iter().map(|(id, offsets)| {
            let batches = runs(offsets).into_iter().map(|(first, last, types)| {
                share_acknowledge_request::AcknowledgementBatch::default()
                    .with_first_offset(first)
                    .with_last_offset(last)
                    .with_acknowledge_types(types)
            });
            let partition = AcknowledgePartition::default()
                .with_partition_index(id.1)
                .with_acknowledgement_batches(batches.collect());
            AcknowledgeTopic::default().with_topic_id(id.0).with_partitions(vec![partition])
        });
        let base = ShareAcknowledgeRequest::default()
            .with_group_id(Some(GroupId(self.membership.group.id().into())))
            .with_member_id(Some(StrBytes::from_string(self.holder.member.to_string())))
            .with_share_session_epoch(self.epoch)
            .with_topics(topics.collect());
        let response = wire.call(self.version, &ShareAcknowledge { base, is_renew_ack: renews }).await;
        self.conclude(&acknowledgements, |id| {
            let topic = response.as_ref()?.base.responses.iter().find(|topic| topic.topic_id == id.0)?;
            Some(topic.partitions.iter().find(|it| it.partition_index == id.1)?.error_code)
        });
        self.advance(response?.base.error_code)
    }

    fn advance(&mut self, error_code: i16) -> Option<()> {
        self.epoch += 1;
        let Some(error) = ResponseError::try_from_code(error_code) else { return Some(()) };
        self.session.trace(format_args!("gets {error:?} from node {}", self.holder.node));
        None
    }

    fn unlock(&self, partitions: &BTreeSet<Partition>) {
        for partition in partitions {
            self.membership
                .notes
                .lock()
                .queue_at(*partition, self.membership.group)
                .ledger
                .unlock(&self.holder, ..);
        }
    }

    /// Chooses an acknowledgement for each acquired offset.
    fn decide(&mut self, renews: bool) -> Acknowledgements {
        let acquired = if renews { self.acquired.clone() } else { std::mem::take(&mut self.acquired) };
        let (mut all, mut notes) = (Acknowledgements::new(), self.membership.notes.lock());
        for (partition, offsets) in acquired {
            for (offset, (delivery, record)) in offsets {
                let kind = match (record.map(|record| record.value), self.session.random.random_range(0..20))
                {
                    _ if renews => Acknowledgement::Renew,
                    (None, _) => Acknowledgement::Gap,
                    (Some(Some(value)), _) if value.is_multiple_of(POISON) => Acknowledgement::Release,
                    (_, 0 | 1) => Acknowledgement::Release,
                    (_, 2) => Acknowledgement::Reject,
                    _ => Acknowledgement::Accept,
                };
                if !renews {
                    notes
                        .queue_at(partition, self.membership.group)
                        .ledger
                        .unlock(&self.holder, offset..=offset);
                }
                let delivery = Delivery { sent: self.session.now(), ..delivery };
                all.entry(partition).or_default().insert(offset, (delivery, kind));
            }
        }
        all
    }

    /// Notes the outcome of acknowledgements, given the error code of each partition.
    fn conclude(&self, acknowledgements: &Acknowledgements, code: impl Fn(&Partition) -> Option<i16>) {
        let (mut notes, now, node) = (self.membership.notes.lock(), self.session.now(), self.holder.node);
        for (partition, offsets) in acknowledgements {
            let code = code(partition);
            self.session
                .trace(format_args!("acknowledges {:?} of {partition:?} at {node}: {code:?}", runs(offsets)));
            let outcome = match code.map(ResponseError::try_from_code) {
                Some(None) => Outcome::Confirmed,
                Some(Some(ResponseError::InvalidRecordState)) => Outcome::Refused,
                _ => Outcome::Unknown,
            };
            for (offset, (delivery, kind)) in offsets {
                let ledger = &mut notes.queue_at(*partition, self.membership.group).ledger;
                ledger.acknowledge(*offset, delivery, *kind, outcome, now);
                let count = match kind {
                    Acknowledgement::Accept => &mut notes.counts.accepted,
                    Acknowledgement::Release => &mut notes.counts.released,
                    Acknowledgement::Reject => &mut notes.counts.rejected,
                    Acknowledgement::Renew => &mut notes.counts.renewed,
                    Acknowledgement::Gap => continue,
                };
                *count += u64::from(outcome == Outcome::Confirmed);
            }
        }
    }

    fn receive(&mut self, partition: Partition, data: &PartitionData, leader_epoch: Option<i32>, sent: u64) {
        let (mut notes, group, node) =
            (self.membership.notes.lock(), self.membership.group, self.holder.node);
        if let Some(error) = ResponseError::try_from_code(data.error_code) {
            return self.session.trace(format_args!("gets {error:?} for {partition:?} at {node}"));
        }
        let bytes = data.records.as_deref().unwrap_or_default();
        let records = records_in(bytes);
        for (header, _) in batches(bytes).flatten() {
            let offsets = header.base_offset..=header.base_offset + i64::from(header.last_offset_delta);
            notes
                .queue_at(partition, group)
                .gaps
                .extend(offsets.filter(|offset| !records.contains_key(offset)));
        }
        for range in &data.acquired_records {
            let (offsets, count) = (range.first_offset..=range.last_offset, range.delivery_count);
            self.session.trace(format_args!(
                "acquires {offsets:?} of {partition:?} at {node} in epoch {leader_epoch:?}, delivery {count}"
            ));
            // A run has only one of these parts.
            [Part::Shares, Part::Jobs].into_iter().for_each(activity::note);
            let delivery = Delivery { holder: self.holder.clone(), leader_epoch, count, sent };
            for offset in offsets {
                let record = records.get(&offset).copied();
                self.acquired.entry(partition).or_default().insert(offset, (delivery.clone(), record));
                let Some(record) = record else {
                    notes.finding.get_or_insert(format!(
                        "Offset {offset} of {partition:?} is acquired without a record."
                    ));
                    continue;
                };
                let queue = notes.queue_at(partition, group);
                queue.delivered.insert(offset, record);
                if group == Group::Committed && queue.ledger.is_early(offset, &delivery, self.session.now()) {
                    notes.finding.get_or_insert(format!(
                        "Offset {offset} of {partition:?} is delivered during its retry delay."
                    ));
                } else if let Err(wrong) = queue.ledger.deliver(offset, delivery.clone(), self.session.now())
                {
                    notes
                        .finding
                        .get_or_insert(format!("In group {group:?} and partition {partition:?}, {wrong}."));
                }
            }
        }
    }
}

/// The first and last offset of each run of consecutive offsets, with one type for all or for each of them.
fn runs(offsets: &BTreeMap<i64, (Delivery, Acknowledgement)>) -> Vec<(i64, i64, Vec<i8>)> {
    let all: Vec<_> = offsets.iter().map(|(offset, (_, kind))| (*offset, *kind as i8)).collect();
    let batch = |run: &[(i64, i8)]| {
        let types = if run.iter().all(|(_, kind)| *kind == run[0].1) { &run[..1] } else { run };
        (run[0].0, run[run.len() - 1].0, types.iter().map(|(_, kind)| *kind).collect())
    };
    all.chunk_by(|one, next| one.0 + 1 == next.0).map(batch).collect()
}

fn records_in(bytes: &[u8]) -> Records {
    let mut records = Records::new();
    for (header, range) in batches(bytes).flatten().filter(|(header, _)| !header.is_control()) {
        let set = RecordSet::open(&bytes[range], usize::MAX).expect("a node delivers valid batches");
        for record in set.iter().flatten() {
            let offset = header.base_offset + i64::from(record.offset_delta);
            records.extend(Record::parse(record.key, record.value).map(|record| (offset, record)));
        }
    }
    records
}
